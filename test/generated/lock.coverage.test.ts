// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum 5f3945f3: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 02748 02a24 18dd5 215ad 24e76 32f26 3b109 40736 50af5
// 6630e 7b9a6 7d65c 88cdc 9f765 aa232 b21bf b403b b9b31 bcae6 d41c4 e982b f9f5d
// Transitions without a test: none.
// Fingerprints of the code that no test checks: 14d7e 3dfbd
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { lockModel as model } from "../coverage/models/lock.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({ fields: ["failures", "token"], calls: true, blockSideEffects: true });

describe("lock", () => {
  it("starts", () => {
    startChart(model).is("claiming.asking", { does: ["askForLock"], context: { token: null, failures: 0 } });
  });

  it("goes from claiming.asking to released on release, failed and refused", () => {
    const chart = startChart(model);
    chart.send("release", { to: "releasing.asking", does: ["askForRelease"] });
    chart.send("failed", { to: "releasing.pausing", now: { failures: 1 } });
    chart.send("refused", { to: "released", status: "done" });
    chart.ignore(
      "failed", "granted:now", "leaderChanged", "queued", "refused", "release", "released", "revoked:now",
      "sessionEnded", "taken",
    );
  });

  it("goes from claiming.asking through held and revoked to lost on granted, revoked and sessionEnded", () => {
    const chart = startChart(model);
    chart.send("granted:now", { to: "held", tags: ["held"], now: { token: [1, 7] } });
    chart.send("revoked:now", { to: "revoked", tags: [] });
    chart.send("sessionEnded", { to: "lost", status: "done" });
    chart.ignore(
      "failed", "granted:now", "leaderChanged", "queued", "refused", "release", "released", "revoked:now",
      "sessionEnded", "taken",
    );
  });

  it("goes from claiming.asking through waiting to refused on queued, leaderChanged and taken", () => {
    const chart = startChart(model);
    chart.send("queued", { to: "waiting" });
    chart.send("leaderChanged", { to: "claiming.asking", does: ["askForLock"] });
    chart.send("taken", { to: "refused", status: "done" });
    chart.ignore(
      "failed", "granted:now", "leaderChanged", "queued", "refused", "release", "released", "revoked:now",
      "sessionEnded", "taken",
    );
  });

  it("goes from claiming.asking through claiming.pausing to refused on failed and refused", () => {
    const chart = startChart(model);
    chart.send("failed", { to: "claiming.pausing", now: { failures: 1 } });
    chart.send("refused", { to: "refused", status: "done" });
  });

  it("goes from claiming.asking through releasing.asking to released on revoked and released", () => {
    const chart = startChart(model);
    chart.send("revoked:now", { to: "releasing.asking", does: ["askForRelease"] });
    chart.send("released", { to: "released", status: "done" });
  });

  it("goes from claiming.asking to lost on sessionEnded", () => {
    const chart = startChart(model);
    chart.send("sessionEnded", { to: "lost", status: "done" });
  });

  it("goes from claiming.asking to refused on refused", () => {
    const chart = startChart(model);
    chart.ignore("leaderChanged", "released");
    chart.send("refused", { to: "refused", status: "done" });
  });

  it("goes from claiming.pausing to released on 20 ms, failed and sessionEnded", () => {
    const chart = startChart(model).after("failed");
    chart.advance(20, { to: "claiming.asking", does: ["askForLock"] });
    chart.send("failed", { to: "claiming.pausing", now: { failures: 2 } });
    chart.ignore("failed", "leaderChanged", "queued", "released", "taken");
    chart.send("granted:now", { to: "held", tags: ["held"], now: { token: [1, 7], failures: 0 } });
    chart.send("release", { to: "releasing.asking", tags: [], does: ["askForRelease"] });
    chart.send("sessionEnded", { to: "released", status: "done" });
  });

  it("goes from held to lost on sessionEnded", () => {
    const chart = startChart(model).after("granted:now");
    chart.send("sessionEnded", { to: "lost", status: "done", tags: [] });
  });

  it("goes from held through revoked and releasing.asking to released on revoked, release and refused", () => {
    const chart = startChart(model).after("granted:now");
    chart.ignore("failed", "granted:now", "leaderChanged", "queued", "refused", "released", "taken");
    chart.send("revoked:now", { to: "revoked", tags: [] });
    chart.send("release", { to: "releasing.asking", does: ["askForRelease"] });
    chart.ignore("granted:now", "leaderChanged", "queued", "release", "revoked:now", "taken");
    chart.send("refused", { to: "released", status: "done" });
  });

  it("goes from waiting through held and releasing.pausing to released on granted, revoked and released", () => {
    const chart = startChart(model).after("queued");
    chart.ignore("failed", "queued", "released", "taken");
    chart.send("granted:now", { to: "held", tags: ["held"], now: { token: [1, 7] } });
    chart.send("revoked:now", { to: "revoked", tags: [] });
    chart.advance(3000, { to: "releasing.asking", does: ["askForRelease"] });
    chart.send("failed", { to: "releasing.pausing", now: { failures: 1 } });
    chart.advance(20, { to: "releasing.asking", does: ["askForRelease"] });
    chart.send("failed", { to: "releasing.pausing", now: { failures: 2 } });
    chart.ignore("failed", "granted:now", "leaderChanged", "queued", "release", "revoked:now", "taken");
    chart.send("released", { to: "released", status: "done" });
  });

  it("goes from claiming.pausing to released on release, failed and sessionEnded", () => {
    const chart = startChart(model).after("failed");
    chart.send("release", { to: "releasing.asking", does: ["askForRelease"], now: { failures: 0 } });
    chart.send("failed", { to: "releasing.pausing", now: { failures: 1 } });
    chart.send("sessionEnded", { to: "released", status: "done" });
  });

  it("goes from claiming.pausing to releasing.asking on revoked", () => {
    const chart = startChart(model).after("failed");
    chart.send("revoked:now", { to: "releasing.asking", does: ["askForRelease"], now: { failures: 0 } });
  });

  it("goes from claiming.pausing to lost on sessionEnded", () => {
    const chart = startChart(model).after("failed");
    chart.send("sessionEnded", { to: "lost", status: "done" });
  });

  it("goes from waiting to refused on refused", () => {
    const chart = startChart(model).after("queued");
    chart.send("refused", { to: "refused", status: "done" });
  });

  it("goes from waiting to releasing.asking on release", () => {
    const chart = startChart(model).after("queued");
    chart.send("release", { to: "releasing.asking", does: ["askForRelease"] });
  });

  it("goes from waiting to releasing.asking on revoked", () => {
    const chart = startChart(model).after("queued");
    chart.send("revoked:now", { to: "releasing.asking", does: ["askForRelease"] });
  });

  it("goes from waiting to lost on sessionEnded", () => {
    const chart = startChart(model).after("queued");
    chart.send("sessionEnded", { to: "lost", status: "done" });
  });

  it("ignores failed, granted and taken in revoked", () => {
    const chart = startChart(model).after("granted:now", "revoked:now");
    chart.ignore("failed", "granted:now", "leaderChanged", "queued", "refused", "released", "revoked:now", "taken");
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - claiming on granted; to held
// - claiming on release revoked; to releasing
// - claiming on refused; to refused
// - claiming on sessionEnded; to lost
// - claiming.asking on queued taken failed
// - claiming.pausing on after(retryPause)
// - claiming.waiting on leaderChanged
// - held on release revoked sessionEnded
// - revoked on release sessionEnded after(grace)
// - releasing on released refused sessionEnded; to released
// - releasing.asking on failed
// - releasing.pausing on after(retryPause)
