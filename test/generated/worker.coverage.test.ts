// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum 8c026f23: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 0ad63 22b80 3702e 52121 6f348 73860 8eb08 906ad d41c4
// d8d87 db231
// Transitions without a test: none.
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { workerModel as model } from "../coverage/models/worker.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({ fields: [], calls: true, blockSideEffects: true });

describe("worker", () => {
  it("starts", () => {
    startChart(model).is("opening", { does: ["openSession"] });
  });

  it("goes from opening through pausing to stopped on failed and stop", () => {
    const chart = startChart(model);
    chart.send("failed", { to: "pausing" });
    chart.send("stop", { to: "stopped", status: "done" });
    chart.ignore("drained", "failed", "opened", "sessionLost", "stop");
  });

  it("goes from opening through working to stopped on opened, sessionLost and stop", () => {
    const chart = startChart(model);
    chart.send("opened", { to: "working", does: ["takeJobs"] });
    chart.send("sessionLost", { to: "opening", does: ["takeNoEffects", "abortEffects", "openSession"] });
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from opening through working and draining to stopped on opened, stop and drained", () => {
    const chart = startChart(model);
    chart.ignore("drained", "sessionLost");
    chart.send("opened", { to: "working", does: ["takeJobs"] });
    chart.send("stop", { to: "draining", does: ["takeNoEffects", "awaitJobs"] });
    chart.send("drained", { to: "stopped", status: "done", does: ["abortEffects"] });
  });

  it("goes from pausing through opening and draining to stopped on 500 ms, failed and sessionLost", () => {
    const chart = startChart(model).after("failed");
    chart.advance(500, { to: "opening", does: ["openSession"] });
    chart.send("failed", { to: "pausing" });
    chart.ignore("drained", "failed", "opened", "sessionLost");
    chart.advance(500, { to: "opening", does: ["openSession"] });
    chart.send("opened", { to: "working", does: ["takeJobs"] });
    chart.ignore("drained", "failed", "opened");
    chart.send("stop", { to: "draining", does: ["takeNoEffects", "awaitJobs"] });
    chart.send("sessionLost", { to: "stopped", status: "done", does: ["abortEffects"] });
  });

  it("goes from working through draining to stopped on stop and 5000 ms", () => {
    const chart = startChart(model).after("opened");
    chart.send("stop", { to: "draining", does: ["takeNoEffects", "awaitJobs"] });
    chart.advance(5000, { to: "stopped", status: "done", does: ["abortEffects"] });
  });

  it("ignores failed, opened and stop in draining", () => {
    const chart = startChart(model).after("opened", "stop");
    chart.ignore("failed", "opened", "stop");
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - opening on opened failed stop
// - pausing on stop after(retryPause)
// - working on sessionLost stop
// - draining on drained sessionLost after(grace)
