// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum d3a1a8ea: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 0ec7a 101ef 1571a 25d8a 683ca 72848 80ffd a05f9 a6243
// c1707 c9cad ccc40 d41c4 d41e1
// Transitions without a test: none.
// Fingerprints of the code that no test checks: fd491 439f0 67728
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { handoffModel as model } from "../coverage/models/handoff.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({
  fields: ["checked", "failures", "pauseMs", "sent", "total"], calls: true, blockSideEffects: true,
});

describe("handoff", () => {
  it("starts", () => {
    startChart(model).is("idle", { context: { total: 0, checked: 0, sent: 0, pauseMs: 0, failures: 0 } });
  });

  it("goes from idle through comparing and backOff to stopped on due, compared and stop", () => {
    const chart = startChart(model);
    chart.send("due", { to: "comparing", does: ["compare"] });
    chart.send("compared:equal", { to: "releasing", does: ["release"] });
    chart.send("failed", { to: "backOff", now: { failures: 1 } });
    chart.send("stop", { to: "stopped", status: "done" });
    chart.ignore("acknowledged:batch", "compared:equal", "due", "exhausted", "failed", "outdated", "released", "stop");
  });

  it("goes from idle through comparing and releasing to stopped on outdated, compared and stop", () => {
    const chart = startChart(model);
    chart.send("outdated", { to: "comparing", does: ["compare"] });
    chart.send("compared:different", { to: "sending", does: ["sendBatch"], now: { total: 3 } });
    chart.send("acknowledged:batch", { to: "pausing", now: { checked: 2, sent: 1, pauseMs: 5 } });
    chart.advance(5, { to: "sending", does: ["sendBatch"] });
    chart.send("exhausted", { to: "releasing", does: ["release"], now: { checked: 3 } });
    chart.send("released", { to: "idle" });
    chart.ignore("acknowledged:batch", "compared:equal", "exhausted", "failed", "released");
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from comparing through backOff to stopped on failed, 100 ms and stop", () => {
    const chart = startChart(model).after("due");
    chart.send("failed", { to: "backOff", now: { failures: 1 } });
    chart.advance(100, { to: "comparing", does: ["compare"] });
    chart.ignore("acknowledged:batch", "due", "exhausted", "released");
    chart.send("failed", { to: "backOff", now: { failures: 2 } });
    chart.ignore("acknowledged:batch", "compared:equal", "due", "exhausted", "failed", "released");
    chart.send("outdated", { to: "comparing", does: ["compare"] });
    chart.send("outdated", { does: ["compare"] });
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from comparing through sending and releasing to stopped on compared, failed and stop", () => {
    const chart = startChart(model).after("due");
    chart.send("compared:different", { to: "sending", does: ["sendBatch"], now: { total: 3 } });
    chart.send("failed", { to: "backOff", now: { failures: 1 } });
    chart.send("outdated", { to: "comparing", does: ["compare"] });
    chart.send("compared:equal", { to: "releasing", does: ["release"], now: { checked: 3, failures: 0 } });
    chart.ignore("acknowledged:batch", "compared:equal", "due", "exhausted");
    chart.send("outdated", { to: "comparing", does: ["compare"] });
    chart.send("compared:different", { to: "sending", does: ["sendBatch"], now: { checked: 0 } });
    chart.ignore("compared:equal", "due", "released");
    chart.send("outdated", { to: "comparing", does: ["compare"] });
    chart.send("compared:equal", { to: "releasing", does: ["release"], now: { checked: 3 } });
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from sending to stopped on stop", () => {
    const chart = startChart(model).after("due", "compared:different");
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from sending through pausing and comparing to stopped on acknowledged, outdated and stop", () => {
    const chart = startChart(model).after("due", "compared:different");
    chart.send("acknowledged:batch", { to: "pausing", now: { checked: 2, sent: 1, pauseMs: 5 } });
    chart.ignore("acknowledged:batch", "compared:equal", "due", "exhausted", "failed", "released");
    chart.send("outdated", { to: "comparing", does: ["compare"] });
    chart.send("compared:different", { to: "sending", does: ["sendBatch"], now: { checked: 0, sent: 0 } });
    chart.send("acknowledged:batch", { to: "pausing", now: { checked: 2, sent: 1 } });
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("returns to pausing through sending on 5 ms and acknowledged", () => {
    const chart = startChart(model).after("due", "compared:different", "acknowledged:batch");
    chart.advance(5, { to: "sending", does: ["sendBatch"] });
    chart.send("acknowledged:batch", { to: "pausing", now: { checked: 3, sent: 2 } });
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - (root) on outdated; to comparing
// - (root) on stop; to stopped
// - idle on due
// - comparing on compared failed
// - sending on acknowledged exhausted failed
// - pausing on after(pause)
// - releasing on released failed
// - backOff on after(retry)
