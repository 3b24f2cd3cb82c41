// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum 4e6ff941: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 18f45 3b039 3fced 5346c 60700 68e8e 6b642 6c6b7 6e5d6
// 743c8 814f0 82465 84939 933e9 a7f7e ba15f ba593 d41c4 e8bff ff055
// Transitions without a test: none.
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { transactionModel as model } from "../coverage/models/transaction.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({ fields: [], calls: true, blockSideEffects: true });

describe("transaction", () => {
  it("starts", () => {
    startChart(model).is("running", { does: ["runWork"] });
  });

  it("goes from running to failed on interrupted", () => {
    const chart = startChart(model);
    chart.send("interrupted", { to: "failed", status: "done", does: ["endAttempt"] });
    chart.ignore("accepted", "conflict", "interrupted", "queued", "requestFailed", "returned", "threw");
  });

  it("goes from running through committing to committed on returned and accepted", () => {
    const chart = startChart(model);
    chart.send("returned", { to: "committing", does: ["endAttempt", "sendCommit"] });
    chart.send("accepted", { to: "committed", status: "done" });
    chart.ignore("accepted", "conflict", "interrupted", "queued", "requestFailed", "returned", "threw");
  });

  it("goes from running through validating and pausing to failed on threw, conflict and interrupted", () => {
    const chart = startChart(model);
    chart.send("threw", { to: "validating", does: ["endAttempt", "sendCheck"] });
    chart.send("conflict", { to: "pausing" });
    chart.send("interrupted", { to: "failed", status: "done" });
  });

  it("goes from running through committing and asking to failed on returned, queued and requestFailed", () => {
    const chart = startChart(model);
    chart.ignore("accepted", "conflict", "queued", "requestFailed");
    chart.send("returned", { to: "committing", does: ["endAttempt", "sendCommit"] });
    chart.send("queued", { to: "waiting" });
    chart.advance(10, { to: "asking", does: ["askForTurn"] });
    chart.send("requestFailed", { to: "failed", status: "done" });
  });

  it("goes from committing through pausing and running to failed on conflict, 10 ms and requestFailed", () => {
    const chart = startChart(model).after("returned");
    chart.send("conflict", { to: "pausing" });
    chart.advance(10, { to: "running", does: ["runWork"] });
    chart.send("returned", { to: "committing", does: ["endAttempt", "sendCommit"] });
    chart.send("requestFailed", { to: "failed", status: "done" });
  });

  it("goes from validating to failed on accepted", () => {
    const chart = startChart(model).after("threw");
    chart.send("accepted", { to: "failed", status: "done" });
  });

  it("goes from validating through waiting to failed on queued and interrupted", () => {
    const chart = startChart(model).after("threw");
    chart.send("queued", { to: "waiting" });
    chart.send("interrupted", { to: "failed", status: "done" });
  });

  it("goes from validating to failed on requestFailed", () => {
    const chart = startChart(model).after("threw");
    chart.send("requestFailed", { to: "failed", status: "done" });
  });

  it("goes from committing through pausing and asking to running on conflict, 10 ms and accepted", () => {
    const chart = startChart(model).after("returned");
    chart.ignore("interrupted", "returned", "threw");
    chart.send("conflict", { to: "pausing" });
    chart.ignore("accepted", "conflict", "queued", "requestFailed", "returned", "threw");
    chart.advance(10, { to: "running", does: ["runWork"] });
    chart.send("threw", { to: "validating", does: ["endAttempt", "sendCheck"] });
    chart.ignore("interrupted", "returned", "threw");
    chart.send("queued", { to: "waiting" });
    chart.ignore("accepted", "conflict", "queued", "requestFailed", "returned", "threw");
    chart.advance(10, { to: "asking", does: ["askForTurn"] });
    chart.send("accepted", { to: "running", does: ["runWork"] });
  });

  it("goes from committing through asking and running to waiting on queued, 10 ms and returned", () => {
    const chart = startChart(model).after("returned");
    chart.send("queued", { to: "waiting" });
    chart.advance(10, { to: "asking", does: ["askForTurn"] });
    chart.send("conflict", { to: "pausing" });
    chart.advance(10, { to: "running", does: ["runWork"] });
    chart.send("returned", { to: "committing", does: ["endAttempt", "sendCommit"] });
    chart.send("queued", { to: "waiting" });
    chart.advance(10, { to: "asking", does: ["askForTurn"] });
    chart.send("queued", { to: "waiting" });
  });

  it("ignores interrupted, returned and threw in asking", () => {
    const chart = startChart(model).after("returned", "queued", "10 ms");
    chart.ignore("interrupted", "returned", "threw");
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - running on returned threw interrupted
// - committing on accepted conflict queued requestFailed
// - validating on accepted conflict queued requestFailed
// - pausing on interrupted after(conflictPause)
// - waiting on interrupted after(conflictPause)
// - asking on accepted conflict queued requestFailed
