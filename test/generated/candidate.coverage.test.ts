// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum 80ef1744: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 20281 3e7de 4a82d 4c023 78fc9 88469 906ad 9bd98 d41c4
// f518c
// Transitions without a test: none.
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { candidateModel as model } from "../coverage/models/candidate.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({ fields: [], calls: true, blockSideEffects: true });

describe("candidate", () => {
  it("starts", () => {
    startChart(model).is("campaigning", { does: ["campaign"] });
  });

  it("goes from campaigning through leading and pausing to stopped on elected, failed and stop", () => {
    const chart = startChart(model);
    chart.send("elected", { to: "leading", does: ["startWork"] });
    chart.send("failed", { to: "pausing" });
    chart.send("stop", { to: "stopped", status: "done" });
    chart.ignore("elected", "failed", "stop", "termEnded");
  });

  it("goes from campaigning through pausing to stopped on failed, 1000 ms and stop", () => {
    const chart = startChart(model);
    chart.send("failed", { to: "pausing" });
    chart.advance(1000, { to: "campaigning", does: ["campaign"] });
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from campaigning through leading and resigning to stopped on elected, stop and termEnded", () => {
    const chart = startChart(model);
    chart.ignore("termEnded");
    chart.send("elected", { to: "leading", does: ["startWork"] });
    chart.send("stop", { to: "resigning", does: ["interruptWork"] });
    chart.send("termEnded", { to: "stopped", status: "done" });
  });

  it("goes from leading through campaigning and pausing to resigning on termEnded, elected and stop", () => {
    const chart = startChart(model).after("elected");
    chart.send("termEnded", { to: "campaigning", does: ["campaign"] });
    chart.send("elected", { to: "leading", does: ["startWork"] });
    chart.ignore("elected");
    chart.send("failed", { to: "pausing" });
    chart.ignore("elected", "failed", "termEnded");
    chart.advance(1000, { to: "campaigning", does: ["campaign"] });
    chart.send("elected", { to: "leading", does: ["startWork"] });
    chart.send("stop", { to: "resigning", does: ["interruptWork"] });
    chart.ignore("elected", "failed", "stop");
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - campaigning on elected failed stop
// - pausing on stop after(retryPause)
// - leading on termEnded failed stop
// - resigning on termEnded
