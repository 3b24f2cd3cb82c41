// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum 11de9977: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 0462c 0f449 3231b 3e8c2 50ad1 5ef22 66263 bcb68 d41c4
// Transitions without a test: none.
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { sessionModel as model } from "../coverage/models/session.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({ fields: ["leftMs"], calls: true, blockSideEffects: true });

describe("session", () => {
  it("starts", () => {
    startChart(model).is("opening", { context: { leftMs: 0 } });
  });

  it("goes from opening to ended on end", () => {
    const chart = startChart(model);
    chart.send("end", { to: "ended", status: "done", does: ["giveSignal"] });
    chart.ignore("end", "renewed:long", "revoked:now");
  });

  it("goes from opening through alive and revoked to ended on renewed, revoked and end", () => {
    const chart = startChart(model);
    chart.send("renewed:long", { to: "alive", tags: ["alive"], now: { leftMs: 9800 } });
    chart.send("revoked:now", { to: "revoked", tags: [], does: ["giveSignal"] });
    chart.send("end", { to: "ended", status: "done", does: ["giveSignal"] });
  });

  it("goes from opening through alive to expired on renewed and 500 ms", () => {
    const chart = startChart(model);
    chart.send("renewed:short", { to: "alive", tags: ["alive"], now: { leftMs: 500 } });
    chart.advance(500, { to: "expired", status: "done", tags: [], does: ["giveSignal"] });
    chart.ignore("end", "renewed:long", "revoked:now");
  });

  it("goes from opening through alive to ended on renewed and end", () => {
    const chart = startChart(model);
    chart.ignore("revoked:now");
    chart.send("renewed:long", { to: "alive", tags: ["alive"], now: { leftMs: 9800 } });
    chart.send("end", { to: "ended", status: "done", tags: [], does: ["giveSignal"] });
  });

  it("goes from alive through revoked to ended on revoked and 3000 ms", () => {
    const chart = startChart(model).after("renewed:long");
    chart.send("renewed:long", {});
    chart.send("renewed:short", { now: { leftMs: 500 } });
    chart.send("revoked:now", { to: "revoked", tags: [], does: ["giveSignal"] });
    chart.advance(3000, { to: "ended", status: "done", does: ["askForEnd", "giveSignal"] });
  });

  it("ignores renewed and revoked in revoked", () => {
    const chart = startChart(model).after("renewed:long", "revoked:now");
    chart.ignore("renewed:long", "revoked:now");
  });

  it("goes from alive to expired on 9800 ms", () => {
    const chart = startChart(model).after("renewed:long");
    chart.advance(1, {});
    chart.send("renewed:long", {});
    chart.advance(9800, { to: "expired", status: "done", tags: [], does: ["giveSignal"] });
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - opening on renewed end
// - alive on renewed revoked end after(timeLeft)
// - revoked on end after(grace)
