// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum 891f907b: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 06908 07164 14812 656e3 683ca 6f421 94193 bec4d c0abe
// d3f7a d41c4 d5e91 d9b62 f543f fefee
// Transitions without a test: none.
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { leaseModel as model } from "../coverage/models/lease.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({ fields: ["durationMs", "renewals"], calls: true, blockSideEffects: true });

describe("lease", () => {
  it("starts", () => {
    startChart(model).is("vacant", { context: { durationMs: 0, renewals: 0 } });
  });

  it("goes from vacant through carried and held to stopped on carried, granted and stop", () => {
    const chart = startChart(model);
    chart.send("carried", { to: "carried", tags: ["valid"] });
    chart.send("granted:short", { to: "held", now: { durationMs: 100, renewals: 1 } });
    chart.send("granted:long", { now: { durationMs: 250, renewals: 2 } });
    chart.send("stop", { to: "stopped", status: "done", tags: [] });
    chart.ignore("carried", "granted:short", "released", "stop");
  });

  it("goes from vacant through lapsed and carried to held on granted, 100 ms and released", () => {
    const chart = startChart(model);
    chart.send("released", {});
    chart.send("granted:short", { to: "held", tags: ["valid"], now: { durationMs: 100, renewals: 1 } });
    chart.advance(100, { to: "lapsed", tags: [] });
    chart.send("granted:short", { to: "held", tags: ["valid"], now: { renewals: 2 } });
    chart.send("carried", { to: "carried" });
    chart.send("carried", {});
    chart.send("granted:long", { to: "held", now: { durationMs: 250, renewals: 3 } });
    chart.send("released", { to: "vacant", tags: [] });
    chart.send("granted:short", { to: "held", tags: ["valid"], now: { durationMs: 100, renewals: 4 } });
    chart.send("granted:short", { now: { renewals: 5 } });
  });

  it("goes from vacant through held and carried to stopped on granted, carried and stop", () => {
    const chart = startChart(model);
    chart.send("granted:long", { to: "held", tags: ["valid"], now: { durationMs: 250, renewals: 1 } });
    chart.send("carried", { to: "carried" });
    chart.send("released", { to: "vacant", tags: [] });
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from carried to stopped on stop", () => {
    const chart = startChart(model).after("carried");
    chart.send("stop", { to: "stopped", status: "done", tags: [] });
  });

  it("goes from vacant through lapsed and carried to held on granted, 100 ms and released, with granted (long)", () => {
    const chart = startChart(model);
    chart.send("granted:short", { to: "held", tags: ["valid"], now: { durationMs: 100, renewals: 1 } });
    chart.advance(100, { to: "lapsed", tags: [] });
    chart.send("carried", { to: "carried", tags: ["valid"] });
    chart.send("granted:short", { to: "held", now: { renewals: 2 } });
    chart.advance(100, { to: "lapsed", tags: [] });
    chart.send("released", { to: "vacant" });
    chart.send("granted:short", { to: "held", tags: ["valid"], now: { renewals: 3 } });
    chart.advance(100, { to: "lapsed", tags: [] });
    chart.send("granted:long", { to: "held", tags: ["valid"], now: { durationMs: 250, renewals: 4 } });
  });

  it("goes from lapsed to stopped on stop", () => {
    const chart = startChart(model).after("granted:short", "100 ms");
    chart.send("stop", { to: "stopped", status: "done" });
  });

  it("goes from held to lapsed on 100 ms", () => {
    const chart = startChart(model).after("carried", "granted:short");
    chart.advance(1, {});
    chart.send("granted:short", { now: { renewals: 2 } });
    chart.advance(100, { to: "lapsed", tags: [] });
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - (root) on stop; to stopped
// - vacant on granted carried released
// - held on granted carried released after(leaseDuration)
// - carried on granted carried released
// - lapsed on granted carried released
