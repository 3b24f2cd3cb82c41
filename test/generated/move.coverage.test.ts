// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum a116f108: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 05261 06104 06e98 0a95d 2656b 29e1a 31275 342d8 38908
// 409fa 434f2 504bb 52166 57686 58922 61005 683ca 6edcb 6ffab 731c5 7346a 78089 7f0e2 8f8c6 9d8ea 9df33 ad952 b78b8
// c33aa d36d8 d41c4 f1dc5 fa57a
// Transitions without a test: none.
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { moveModel as model } from "../coverage/models/move.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({ fields: [], calls: true, blockSideEffects: true });

describe("move", () => {
  it("starts", () => {
    startChart(model).is("checking", { does: ["withdraw"] });
  });

  it("goes from checking to abandoned on surveyed", () => {
    const chart = startChart(model);
    chart.send("surveyed:blocked", { to: "abandoned", status: "done", does: ["withdraw"] });
    chart.ignore("changed", "refused", "stop", "surveyed:due", "unanswered");
  });

  it("goes from checking through requesting and switching to done on surveyed", () => {
    const chart = startChart(model);
    chart.send("surveyed:due", { to: "requesting", does: ["request"] });
    chart.send("surveyed:leaderless", { to: "checking", does: ["withdraw"] });
    chart.send("surveyed:proposed", { to: "copying" });
    chart.send("surveyed:leaderless", { to: "checking", does: ["withdraw"] });
    chart.send("surveyed:joint", { to: "switching" });
    chart.send("surveyed:leaderless", { to: "checking", does: ["withdraw"] });
    chart.send("surveyed:done", { to: "done", status: "done", does: ["withdraw"] });
    chart.ignore("changed", "refused", "stop", "surveyed:due", "unanswered");
  });

  it("goes from checking to stopped on stop", () => {
    const chart = startChart(model);
    chart.send("stop", { to: "stopped", status: "done", does: ["withdraw"] });
    chart.ignore("changed", "refused", "stop", "surveyed:due", "unanswered");
  });

  it("goes from checking to abandoned on 10000 ms", () => {
    const chart = startChart(model);
    chart.send("surveyed:leaderless", {});
    chart.advance(10000, { to: "abandoned", status: "done", does: ["withdraw"] });
  });

  it("goes from checking through requesting to abandoned on surveyed", () => {
    const chart = startChart(model);
    chart.ignore("changed", "refused", "unanswered");
    chart.send("surveyed:due", { to: "requesting", does: ["request"] });
    chart.send("surveyed:blocked", { to: "abandoned", status: "done", does: ["withdraw"] });
  });

  it("goes from requesting through copying to abandoned on surveyed", () => {
    const chart = startChart(model).after("surveyed:due");
    chart.send("surveyed:proposed", { to: "copying" });
    chart.send("surveyed:due", { to: "abandoned", status: "done", does: ["withdraw"] });
  });

  it("goes from requesting through switching to abandoned on surveyed", () => {
    const chart = startChart(model).after("surveyed:due");
    chart.send("surveyed:joint", { to: "switching" });
    chart.send("surveyed:due", { to: "abandoned", status: "done", does: ["withdraw"] });
  });

  it("goes from requesting to done on surveyed", () => {
    const chart = startChart(model).after("surveyed:due");
    chart.send("surveyed:done", { to: "done", status: "done", does: ["withdraw"] });
  });

  it("goes from checking through copying to abandoned on surveyed", () => {
    const chart = startChart(model);
    chart.send("surveyed:proposed", { to: "copying" });
    chart.send("surveyed:blocked", { to: "abandoned", status: "done", does: ["withdraw"] });
  });

  it("goes from copying through switching to abandoned on surveyed", () => {
    const chart = startChart(model).after("surveyed:proposed");
    chart.send("surveyed:joint", { to: "switching" });
    chart.send("surveyed:blocked", { to: "abandoned", status: "done", does: ["withdraw"] });
  });

  it("goes from copying to done on surveyed", () => {
    const chart = startChart(model).after("surveyed:proposed");
    chart.send("surveyed:done", { to: "done", status: "done", does: ["withdraw"] });
  });

  it("goes from checking through switching to done on surveyed", () => {
    const chart = startChart(model);
    chart.send("surveyed:joint", { to: "switching" });
    chart.send("surveyed:done", { to: "done", status: "done", does: ["withdraw"] });
  });

  it("goes from requesting to done on changed", () => {
    const chart = startChart(model).after("surveyed:due");
    chart.send("surveyed:due", {});
    chart.send("changed", { to: "done", status: "done", does: ["withdraw"] });
  });

  it("goes from copying to abandoned on refused", () => {
    const chart = startChart(model).after("surveyed:proposed");
    chart.send("surveyed:proposed", {});
    chart.send("refused", { to: "abandoned", status: "done", does: ["withdraw"] });
  });

  it("goes from switching to done on changed", () => {
    const chart = startChart(model).after("surveyed:joint");
    chart.send("surveyed:proposed", {});
    chart.send("changed", { to: "done", status: "done", does: ["withdraw"] });
  });

  it("goes from requesting through checking to abandoned on unanswered, surveyed and refused", () => {
    const chart = startChart(model).after("surveyed:due");
    chart.send("unanswered", { to: "checking", does: ["withdraw"] });
    chart.send("surveyed:due", { to: "requesting", does: ["request"] });
    chart.send("refused", { to: "abandoned", status: "done", does: ["withdraw"] });
  });

  it("goes from copying to done on changed", () => {
    const chart = startChart(model).after("surveyed:proposed");
    chart.send("changed", { to: "done", status: "done", does: ["withdraw"] });
  });

  it("goes from switching to abandoned on refused", () => {
    const chart = startChart(model).after("surveyed:joint");
    chart.send("refused", { to: "abandoned", status: "done", does: ["withdraw"] });
  });

  it("goes from copying to stopped on stop", () => {
    const chart = startChart(model).after("surveyed:proposed");
    chart.ignore("unanswered");
    chart.send("stop", { to: "stopped", status: "done", does: ["withdraw"] });
  });

  it("goes from switching to stopped on stop", () => {
    const chart = startChart(model).after("surveyed:joint");
    chart.ignore("unanswered");
    chart.send("stop", { to: "stopped", status: "done", does: ["withdraw"] });
  });

  it("goes from requesting to stopped on stop", () => {
    const chart = startChart(model).after("surveyed:due");
    chart.send("stop", { to: "stopped", status: "done", does: ["withdraw"] });
  });

  it("stays in switching on surveyed", () => {
    const chart = startChart(model).after("surveyed:joint");
    chart.send("surveyed:joint", {});
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - (root) on stop; to stopped
// - checking on surveyed after(leaderless)
// - requesting on changed refused unanswered surveyed
// - copying on changed refused surveyed
// - switching on changed refused surveyed
