// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum 36f5599e: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 5970e 6137d 6643c 683ca 9e614 a6461 d41c4 fdff0
// Transitions without a test: none.
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { livenessModel as model } from "../coverage/models/liveness.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({ fields: [], calls: true, blockSideEffects: true });

describe("liveness", () => {
  it("starts", () => {
    startChart(model).is("unused");
  });

  it("goes from unused through answering to stopped on began and stop", () => {
    const chart = startChart(model);
    chart.send("began", { to: "answering" });
    chart.send("stop", { to: "stopped", status: "done" });
    chart.ignore("answered", "began", "ended", "stop", "unanswered", "undelivered");
  });

  it("goes from unused to stopped on stop", () => {
    const chart = startChart(model);
    chart.ignore("answered", "ended", "unanswered", "undelivered");
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from answering through silent and unused to stopped on unanswered, answered and stop", () => {
    const chart = startChart(model).after("began");
    chart.send("unanswered", { to: "silent", tags: ["silent"], does: ["notifyLeaders"] });
    chart.send("answered", { to: "answering", tags: [], does: ["notifyLeaders"] });
    chart.send("ended", { to: "unused" });
    chart.send("began", { to: "answering" });
    chart.send("undelivered", { to: "silent", tags: ["silent"], does: ["notifyLeaders"] });
    chart.send("ended", { to: "unused", tags: [] });
    chart.send("began", { to: "answering" });
    chart.ignore("answered", "began");
    chart.send("unanswered", { to: "silent", tags: ["silent"], does: ["notifyLeaders"] });
    chart.ignore("began", "unanswered", "undelivered");
    chart.send("stop", { to: "stopped", status: "done", tags: [] });
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - (root) on stop; to stopped
// - unused on began
// - answering on unanswered undelivered ended
// - silent on answered ended
