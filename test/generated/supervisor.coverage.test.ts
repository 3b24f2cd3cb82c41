// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum 52abfd45: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 01395 044fb 0779a 19205 28e45 334a1 3da1a 5488c 65e77
// 7bd66 88e65 8a897 9b746 a2b99 a8ba5 ad54b b4ca0 b5ea9 b6a8d cc17e cf59b d5a70 d75b2 d95f3 dc105 dc40d
// Transitions without a test: none.
// Fingerprints of the code that no test checks: cf3d3 17cf9 b6c4a da7ae
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { supervisorModel as model } from "../coverage/models/supervisor.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({
  fields: ["children", "failures", "from", "reason", "running", { settings: ["restartMaxMs", "restartMinMs"] }],
  calls: true, blockSideEffects: true,
});
const toRestartingHalting = ["childStarted:next", "childStarted:next", "childStarted:next", "childFailed:last"];

describe("supervisor", () => {
  it("starts", () => {
    startChart(model).is("starting", {
      does: [["startChild", { child: "one" }]],
      context: {
        children: ["one", "two", "three"], settings: { restartMinMs: 100, restartMaxMs: 1000 }, running: 0, from: 0,
        failures: 0, reason: "",
      },
    });
  });

  it("goes from starting through backOff to stopped on childFailed and stop", () => {
    const chart = startChart(model);
    chart.send("childFailed:first", { to: "backOff", now: { failures: 1, reason: "test" } });
    chart.send("stop", { to: "stopped", status: "done" });
    chart.ignore("childFailed:first", "childStarted:next", "childStopped:awaited", "stop");
  });

  it("goes from starting to stopped on childFailed, childStopped and stop", () => {
    const chart = startChart(model);
    chart.send("childStarted:next", { does: [["startChild", { child: "two" }]], now: { running: 1 } });
    chart.send("childFailed:first", {
      to: "restarting.halting", does: [["stopChild", { child: "one" }]], now: { failures: 1, reason: "test" },
    });
    chart.send("childStopped:awaited", { to: "backOff", now: { running: 0 } });
    chart.send("childFailed:last", {});
    chart.send("childFailed:stranger", {});
    chart.advance(100, { to: "starting", does: [["startChild", { child: "one" }]] });
    chart.send("childStarted:other", {});
    chart.send("childFailed:stranger", {});
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from starting to stopped on childFailed, 100 ms and childStopped", () => {
    const chart = startChart(model);
    chart.ignore("childStopped:awaited");
    chart.send("childFailed:last", { to: "backOff", now: { failures: 1, reason: "test" } });
    chart.ignore("childStarted:next", "childStopped:awaited");
    chart.send("childFailed:first", {});
    chart.advance(100, { to: "starting", does: [["startChild", { child: "one" }]] });
    chart.send("childStarted:next", { does: [["startChild", { child: "two" }]], now: { running: 1 } });
    chart.send("stop", { to: "stopping.halting", does: [["stopChild", { child: "one" }]] });
    chart.send("childStopped:awaited", { to: "stopped", status: "done", now: { running: 0 } });
  });

  it("goes from starting to stopping.halting on childFailed and stop", () => {
    const chart = startChart(model).after("childStarted:next");
    chart.send("childFailed:last", { to: "backOff", now: { from: 1, failures: 1, reason: "test" } });
    chart.send("childFailed:first", {
      to: "restarting.halting", does: [["stopChild", { child: "one" }]], now: { from: 0 },
    });
    chart.send("childStopped:other", {});
    chart.send("childFailed:first", {});
    chart.send("childFailed:stranger", {});
    chart.send("stop", { to: "stopping.halting", does: [["stopChild", { child: "one" }]] });
    chart.send("childStopped:other", {});
    chart.ignore("childFailed:first", "childStarted:next", "stop");
  });

  it("goes from starting to stopping.halting on childStarted, childFailed and stop", () => {
    const chart = startChart(model).after("childStarted:next");
    chart.send("childStarted:next", { does: [["startChild", { child: "three" }]], now: { running: 2 } });
    chart.send("childStarted:next", { to: "running", now: { running: 3 } });
    chart.send("childFailed:last", {
      to: "restarting.halting", does: [["stopChild", { child: "three" }]],
      now: { from: 2, failures: 1, reason: "test" },
    });
    chart.send("childFailed:first", { now: { from: 0 } });
    chart.send("childStopped:awaited", { does: [["stopChild", { child: "two" }]], now: { running: 2 } });
    chart.ignore("childStarted:next");
    chart.send("childFailed:last", {});
    chart.send("stop", { to: "stopping.halting", does: [["stopChild", { child: "two" }]] });
    chart.send("childStopped:awaited", { does: [["stopChild", { child: "one" }]], now: { running: 1 } });
  });

  it("goes from backOff to stopping.halting on stop", () => {
    const chart = startChart(model).after("childStarted:next", "childFailed:last");
    chart.send("stop", { to: "stopping.halting", does: [["stopChild", { child: "one" }]], now: { from: 0 } });
  });

  it("goes from running to stopping.halting on stop", () => {
    const chart = startChart(model).after("childStarted:next", "childStarted:next", "childStarted:next");
    chart.send("childFailed:stranger", {});
    chart.send("stop", { to: "stopping.halting", does: [["stopChild", { child: "three" }]] });
  });

  it("goes from running to restarting.halting on childFailed", () => {
    const chart = startChart(model).after("childStarted:next", "childStarted:next", "childStarted:next");
    chart.advance(1000, {});
    chart.ignore("childStarted:next", "childStopped:awaited");
    chart.send("childFailed:first", {
      to: "restarting.halting", does: [["stopChild", { child: "three" }]], now: { failures: 1, reason: "test" },
    });
  });

  it("goes from backOff through starting to stopping.halting on 100 ms and stop", () => {
    const chart = startChart(model).after("childStarted:next", "childFailed:last");
    chart.advance(100, { to: "starting", does: [["startChild", { child: "two" }]] });
    chart.send("stop", { to: "stopping.halting", does: [["stopChild", { child: "one" }]], now: { from: 0 } });
  });

  it("goes from starting to running on childFailed, childStopped and childStarted", () => {
    const chart = startChart(model).after("childStarted:next", "childFailed:last", "100 ms");
    chart.send("childFailed:first", {
      to: "restarting.halting", does: [["stopChild", { child: "one" }]], now: { from: 0, failures: 2 },
    });
    chart.send("childStopped:awaited", { to: "backOff", now: { running: 0 } });
    chart.advance(200, { to: "starting", does: [["startChild", { child: "one" }]] });
    chart.send("childStarted:next", { does: [["startChild", { child: "two" }]], now: { running: 1 } });
    chart.send("childStarted:next", { does: [["startChild", { child: "three" }]], now: { running: 2 } });
    chart.send("childStarted:next", { to: "running", now: { running: 3 } });
    chart.advance(1000, { now: { failures: 0, reason: "" } });
  });

  it("goes from restarting.halting to stopping.halting on stop", () => {
    const chart = startChart(model).after(...toRestartingHalting);
    chart.send("stop", { to: "stopping.halting", does: [["stopChild", { child: "three" }]], now: { from: 0 } });
  });

  it("goes from restarting.halting to stopping.halting on childStopped, 100 ms and stop", () => {
    const chart = startChart(model).after(...toRestartingHalting);
    chart.send("childStopped:awaited", { to: "backOff", now: { running: 2 } });
    chart.advance(100, { to: "starting", does: [["startChild", { child: "three" }]] });
    chart.send("childStarted:next", { to: "running", now: { running: 3 } });
    chart.send("stop", { to: "stopping.halting", does: [["stopChild", { child: "three" }]], now: { from: 0 } });
  });

  it("goes from starting through running to restarting.halting on childStarted and childFailed", () => {
    const chart = startChart(model).after("childStarted:next", "childFailed:last", "100 ms");
    chart.send("childStarted:next", { does: [["startChild", { child: "three" }]], now: { running: 2 } });
    chart.send("childStarted:next", { to: "running", now: { running: 3 } });
    chart.send("childFailed:first", {
      to: "restarting.halting", does: [["stopChild", { child: "three" }]], now: { from: 0, failures: 2 },
    });
  });

  it("goes from backOff to starting on 100 ms", () => {
    const chart = startChart(model).after("childFailed:first");
    chart.advance(1, {});
    chart.send("childFailed:first", {});
    chart.advance(100, { to: "starting", does: [["startChild", { child: "one" }]] });
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - starting on childStarted childFailed stop
// - running on childFailed stop after(settled)
// - restarting on childFailed
// - restarting on stop; to stopping
// - restarting.halting on childStopped
// - backOff on childFailed stop after(backOff)
// - stopping.halting on childStopped
