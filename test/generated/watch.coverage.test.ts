// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum 8a09c284: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 08286 10378 19e26 23969 26c01 2b3f9 34239 3f477 447ca
// 4656d 50f65 5b0e7 63c90 7192f 71d4b 72fae 77f5d 81832 8a0bb 8db9b 908e6 93476 93d64 95a39 a03c0 a6110 de110 e02db
// e9f2e
// Transitions without a test: none.
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { watchModel as model } from "../coverage/models/watch.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({ fields: ["hasGap", "isUrgent"], calls: true, blockSideEffects: true });
const toLiveResting = ["behind", "inherited", "replayed:sameLeader", "caughtUp", "confirmed:listed"];
const toRenewing = ["behind", "due", "inherited", "replayed:sameLeader", "caughtUp", "confirmed:listed"];
const toLiveListing = ["behind", "due", "inherited", "replayed:sameLeader", "caughtUp", "gap"];

describe("watch", () => {
  it("starts", () => {
    startChart(model).is("registering", { does: ["renew"], context: { hasGap: false, isUrgent: false } });
  });

  it("goes from registering through retrying.resting and inheriting to closed on failed, due and close", () => {
    const chart = startChart(model);
    chart.send("failed", { to: "retrying.resting", calls: [["after", "restOfInterval"]] });
    chart.send("due", { to: "registering", does: ["renew"] });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
    chart.ignore(
      "behind", "caughtUp", "close", "compared", "confirmed:listed", "due", "failed", "gap", "historyLost",
      "incomplete", "inherited", "late", "listed", "replayed:sameLeader",
    );
  });

  it("goes from registering to closed on close", () => {
    const chart = startChart(model);
    chart.ignore(
      "caughtUp", "compared", "confirmed:listed", "gap", "historyLost", "incomplete", "inherited", "late", "listed",
      "replayed:sameLeader",
    );
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from registering to settling on behind, incomplete and compared", () => {
    const chart = startChart(model);
    chart.send("due", { now: { isUrgent: true } });
    chart.send("failed", { does: ["renew"], calls: [["after", "restOfInterval"]], now: { isUrgent: false } });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("incomplete", { to: "retrying.listing", does: ["endCheck", "listVersions"] });
    chart.send("listed", { to: "retrying.resting", calls: [["after", "restOfInterval"]] });
    chart.advance(1000, { to: "registering", does: ["renew"] });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("replayed:newLeader", { to: "searching", does: ["findOldWrites"] });
    chart.send("compared", { to: "settling", does: ["settle"] });
  });

  it("goes from registering through inheriting and retrying.resting to closed on behind, failed and close", () => {
    const chart = startChart(model);
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("failed", { to: "retrying.resting", calls: [["after", "restOfInterval"]] });
    chart.ignore(
      "behind", "caughtUp", "compared", "confirmed:listed", "failed", "gap", "historyLost", "incomplete", "inherited",
      "late", "listed", "replayed:sameLeader",
    );
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from inheriting to live.listing on failed, behind and confirmed", () => {
    const chart = startChart(model).after("behind");
    chart.ignore(
      "behind", "caughtUp", "compared", "confirmed:listed", "gap", "historyLost", "late", "listed",
      "replayed:sameLeader",
    );
    chart.send("due", { now: { isUrgent: true } });
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "restOfInterval"]], now: { isUrgent: false },
    });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("replayed:sameLeader", { to: "settling", does: ["settle"] });
    chart.send("caughtUp", { to: "live.listing", does: ["passChanges", "endCheck", "listVersions"] });
    chart.send("confirmed:listed", { to: "live.resting", does: ["endCheck"], calls: [["after", "renewInterval"]] });
    chart.send("confirmed:unlisted", { to: "live.listing", does: ["endCheck", "listVersions"] });
    chart.send("gap", { now: { hasGap: true } });
  });

  it("goes from inheriting through replaying and settling to closed on inherited, historyLost and close", () => {
    const chart = startChart(model).after("behind");
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("historyLost", { to: "comparing", does: ["compareAll"] });
    chart.send("compared", { to: "settling", does: ["settle"] });
    chart.ignore(
      "behind", "compared", "confirmed:listed", "gap", "historyLost", "inherited", "late", "listed",
      "replayed:sameLeader",
    );
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from inheriting to closed on incomplete, failed and close", () => {
    const chart = startChart(model).after("behind");
    chart.send("incomplete", { to: "retrying.listing", does: ["endCheck", "listVersions"] });
    chart.send("failed", { to: "retrying.resting", calls: [["after", "restOfInterval"]] });
    chart.send("due", { to: "registering", does: ["renew"] });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("incomplete", { to: "retrying.listing", does: ["endCheck", "listVersions"] });
    chart.ignore(
      "behind", "caughtUp", "compared", "confirmed:listed", "gap", "historyLost", "incomplete", "inherited", "late",
      "replayed:sameLeader",
    );
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from replaying to closed on close", () => {
    const chart = startChart(model).after("behind", "inherited");
    chart.ignore("behind", "caughtUp", "compared", "confirmed:listed", "gap", "inherited", "late", "listed");
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from retrying.listing to registering on failed, behind and inherited", () => {
    const chart = startChart(model).after("behind", "incomplete");
    chart.send("due", { now: { isUrgent: true } });
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "restOfInterval"]], now: { isUrgent: false },
    });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("due", { now: { isUrgent: true } });
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "restOfInterval"]], now: { isUrgent: false },
    });
  });

  it("goes from replaying to registering on failed, due and listed", () => {
    const chart = startChart(model).after("behind", "inherited");
    chart.send("failed", { to: "retrying.resting", calls: [["after", "restOfInterval"]] });
    chart.send("due", { to: "registering", does: ["renew"] });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("incomplete", { to: "retrying.listing", does: ["endCheck", "listVersions"] });
    chart.send("due", { now: { isUrgent: true } });
    chart.send("listed", {
      to: "registering", does: ["renew"], calls: [["after", "restOfInterval"]], now: { isUrgent: false },
    });
  });

  it("goes from comparing to closed on close", () => {
    const chart = startChart(model).after("behind", "inherited", "historyLost");
    chart.ignore(
      "behind", "caughtUp", "confirmed:listed", "gap", "historyLost", "inherited", "late", "listed",
      "replayed:sameLeader",
    );
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from replaying through searching to closed on replayed and close", () => {
    const chart = startChart(model).after("behind", "inherited");
    chart.send("replayed:newLeader", { to: "searching", does: ["findOldWrites"] });
    chart.ignore(
      "behind", "caughtUp", "confirmed:listed", "gap", "historyLost", "inherited", "late", "listed",
      "replayed:sameLeader",
    );
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from comparing to retrying.resting on failed, behind and historyLost", () => {
    const chart = startChart(model).after("behind", "inherited", "historyLost");
    chart.send("due", { now: { isUrgent: true } });
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "restOfInterval"]], now: { isUrgent: false },
    });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("historyLost", { to: "comparing", does: ["compareAll"] });
    chart.send("failed", { to: "retrying.resting", calls: [["after", "restOfInterval"]] });
  });

  it("goes from comparing to settling on incomplete, failed and replayed", () => {
    const chart = startChart(model).after("behind", "inherited", "historyLost");
    chart.send("incomplete", { to: "retrying.listing", does: ["endCheck", "listVersions"] });
    chart.send("due", { now: { isUrgent: true } });
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "restOfInterval"]], now: { isUrgent: false },
    });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("replayed:sameLeader", { to: "settling", does: ["settle"] });
    chart.send("due", { now: { isUrgent: true } });
  });

  it("goes from replaying to retrying.listing on replayed, failed and incomplete", () => {
    const chart = startChart(model).after("behind", "inherited");
    chart.send("replayed:sameLeader", { to: "settling", does: ["settle"] });
    chart.send("failed", { to: "retrying.resting", calls: [["after", "restOfInterval"]] });
    chart.send("due", { to: "registering", does: ["renew"] });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("replayed:sameLeader", { to: "settling", does: ["settle"] });
    chart.send("incomplete", { to: "retrying.listing", does: ["endCheck", "listVersions"] });
  });

  it("goes from searching to retrying.resting on failed, behind and replayed", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:newLeader");
    chart.send("due", { now: { isUrgent: true } });
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "restOfInterval"]], now: { isUrgent: false },
    });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("replayed:newLeader", { to: "searching", does: ["findOldWrites"] });
    chart.send("failed", { to: "retrying.resting", calls: [["after", "restOfInterval"]] });
  });

  it("goes from searching to retrying.listing on incomplete", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:newLeader");
    chart.send("incomplete", { to: "retrying.listing", does: ["endCheck", "listVersions"] });
  });

  it("goes from settling through live.listing and live.resting to renewing on caughtUp, behind and due", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:sameLeader");
    chart.send("caughtUp", { to: "live.listing", does: ["passChanges", "endCheck", "listVersions"] });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("replayed:sameLeader", { to: "settling", does: ["settle"] });
    chart.send("caughtUp", { to: "live.listing", does: ["passChanges", "endCheck", "listVersions"] });
    chart.send("failed", { to: "live.resting", calls: [["after", "renewInterval"]] });
    chart.send("due", { to: "renewing", does: ["renew"] });
  });

  it("goes from live.listing through live.resting to retrying.resting on listed and gap", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:sameLeader", "caughtUp");
    chart.send("listed", { to: "live.resting", calls: [["after", "renewInterval"]] });
    chart.send("gap", { to: "retrying.resting", calls: [["after", "restOfInterval"]] });
  });

  it("goes from live.listing to closed on close", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:sameLeader", "caughtUp");
    chart.ignore("caughtUp", "compared", "historyLost", "incomplete", "inherited", "late", "replayed:sameLeader");
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from inheriting to live.listing on inherited, replayed and caughtUp", () => {
    const chart = startChart(model).after("behind");
    chart.send("due", { now: { isUrgent: true } });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("replayed:sameLeader", { to: "settling", does: ["settle"] });
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "restOfInterval"]], now: { isUrgent: false },
    });
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
    chart.send("inherited", { to: "replaying", does: ["replay"] });
    chart.send("replayed:sameLeader", { to: "settling", does: ["settle"] });
    chart.send("caughtUp", { to: "live.listing", does: ["passChanges", "endCheck", "listVersions"] });
    chart.send("confirmed:unlisted", { does: ["endCheck", "listVersions"] });
  });

  it("goes from live.listing through renewing and rechecking to inheriting on confirmed, late and behind", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:sameLeader", "caughtUp");
    chart.send("due", { now: { isUrgent: true } });
    chart.send("confirmed:listed", {
      to: "renewing", does: ["endCheck", "renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false },
    });
    chart.send("late", { to: "awaiting" });
    chart.advance(100, { to: "rechecking", does: ["recheck"] });
    chart.ignore(
      "caughtUp", "compared", "historyLost", "incomplete", "inherited", "late", "listed", "replayed:sameLeader",
    );
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
  });

  it("goes from live.listing to inheriting on confirmed, 1000 ms and behind", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:sameLeader", "caughtUp");
    chart.send("confirmed:listed", { to: "live.resting", does: ["endCheck"], calls: [["after", "renewInterval"]] });
    chart.advance(1000, { to: "renewing", does: ["renew"] });
    chart.ignore("caughtUp", "compared", "historyLost", "incomplete", "inherited", "listed", "replayed:sameLeader");
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
  });

  it("goes from live.resting to inheriting on behind", () => {
    const chart = startChart(model).after(...toLiveResting);
    chart.ignore(
      "caughtUp", "compared", "historyLost", "incomplete", "inherited", "late", "listed", "replayed:sameLeader",
    );
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
  });

  it("goes from settling through live.listing and renewing to closed on caughtUp, failed and close", () => {
    const chart = startChart(model).after("behind", "due", "inherited", "replayed:sameLeader");
    chart.send("caughtUp", { to: "live.listing", does: ["passChanges", "endCheck", "listVersions"] });
    chart.send("failed", {
      to: "renewing", does: ["renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false },
    });
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from live.listing through renewing and live.resting to closed on listed, confirmed and close", () => {
    const chart = startChart(model).after("behind", "due", "inherited", "replayed:sameLeader", "caughtUp");
    chart.send("listed", {
      to: "renewing", does: ["renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false },
    });
    chart.send("confirmed:listed", { to: "live.resting", does: ["endCheck"], calls: [["after", "renewInterval"]] });
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from live.resting through renewing to live.listing on due and confirmed", () => {
    const chart = startChart(model).after(...toLiveResting);
    chart.send("confirmed:listed", { does: ["endCheck"], calls: [["after", "renewInterval"]] });
    chart.send("failed", { calls: [["after", "renewInterval"]] });
    chart.send("due", { to: "renewing", does: ["renew"] });
    chart.send("confirmed:unlisted", { to: "live.listing", does: ["endCheck", "listVersions"] });
  });

  it("goes from live.listing to retrying.resting on confirmed", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:sameLeader", "caughtUp");
    chart.send("gap", { now: { hasGap: true } });
    chart.send("confirmed:listed", {
      to: "retrying.resting", does: ["endCheck"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false },
    });
  });

  it("goes from live.listing to retrying.resting on failed", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:sameLeader", "caughtUp", "gap");
    chart.send("failed", {
      to: "retrying.resting", calls: [["after", "renewInterval"], ["after", "restOfInterval"]], now: { hasGap: false },
    });
  });

  it("goes from live.listing to retrying.resting on listed", () => {
    const chart = startChart(model).after("behind", "inherited", "replayed:sameLeader", "caughtUp", "gap");
    chart.send("listed", {
      to: "retrying.resting", calls: [["after", "renewInterval"], ["after", "restOfInterval"]], now: { hasGap: false },
    });
  });

  it("goes from live.listing through renewing to live.resting on confirmed and failed", () => {
    const chart = startChart(model).after("behind", "due", "inherited", "replayed:sameLeader", "caughtUp");
    chart.send("confirmed:listed", {
      to: "renewing", does: ["endCheck", "renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false },
    });
    chart.send("due", { now: { isUrgent: true } });
    chart.send("confirmed:listed", {
      does: ["endCheck", "renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false },
    });
    chart.send("failed", { to: "live.resting", calls: [["after", "renewInterval"]] });
  });

  it("goes from renewing to retrying.resting on confirmed", () => {
    const chart = startChart(model).after(...toRenewing);
    chart.send("gap", { now: { hasGap: true } });
    chart.send("confirmed:listed", {
      to: "retrying.resting", does: ["endCheck"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false },
    });
  });

  it("goes from live.listing to registering on confirmed", () => {
    const chart = startChart(model).after("behind", "due", "inherited", "replayed:sameLeader", "caughtUp");
    chart.send("gap", { now: { hasGap: true } });
    chart.send("confirmed:listed", {
      to: "registering", does: ["endCheck", "renew"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false, isUrgent: false },
    });
  });

  it("goes from live.listing to registering on failed", () => {
    const chart = startChart(model).after(...toLiveListing);
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false, isUrgent: false },
    });
  });

  it("goes from live.listing to registering on listed", () => {
    const chart = startChart(model).after(...toLiveListing);
    chart.send("listed", {
      to: "registering", does: ["renew"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false, isUrgent: false },
    });
  });

  it("goes from renewing through awaiting to inheriting on late and behind", () => {
    const chart = startChart(model).after(...toRenewing);
    chart.send("late", { to: "awaiting" });
    chart.ignore(
      "caughtUp", "compared", "historyLost", "incomplete", "inherited", "late", "listed", "replayed:sameLeader",
    );
    chart.send("behind", { to: "inheriting", does: ["holdChanges", "inherit"] });
  });

  it("goes from renewing to retrying.resting on failed", () => {
    const chart = startChart(model).after(...toRenewing, "due");
    chart.send("failed", { does: ["renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false } });
    chart.send("gap", { now: { hasGap: true } });
    chart.send("failed", {
      to: "retrying.resting", calls: [["after", "renewInterval"], ["after", "restOfInterval"]], now: { hasGap: false },
    });
  });

  it("goes from awaiting to closed on close", () => {
    const chart = startChart(model).after(...toRenewing, "late");
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from awaiting to live.resting on confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "late");
    chart.send("confirmed:listed", { to: "live.resting", does: ["endCheck"], calls: [["after", "renewInterval"]] });
  });

  it("goes from awaiting to live.listing on confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "late");
    chart.send("confirmed:unlisted", { to: "live.listing", does: ["endCheck", "listVersions"] });
  });

  it("goes from awaiting to renewing on confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "late");
    chart.send("due", { now: { isUrgent: true } });
    chart.send("confirmed:listed", {
      to: "renewing", does: ["endCheck", "renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false },
    });
  });

  it("goes from awaiting to live.resting on failed", () => {
    const chart = startChart(model).after(...toRenewing, "late");
    chart.send("failed", { to: "live.resting", calls: [["after", "renewInterval"]] });
  });

  it("goes from awaiting to retrying.resting on confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "late");
    chart.send("gap", { now: { hasGap: true } });
    chart.send("confirmed:listed", {
      to: "retrying.resting", does: ["endCheck"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false },
    });
  });

  it("goes from renewing to registering on confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "due");
    chart.send("gap", { now: { hasGap: true } });
    chart.send("confirmed:listed", {
      to: "registering", does: ["endCheck", "renew"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false, isUrgent: false },
    });
  });

  it("goes from renewing to registering on failed", () => {
    const chart = startChart(model).after(...toRenewing, "due", "gap");
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false, isUrgent: false },
    });
  });

  it("returns to renewing through awaiting on late and failed", () => {
    const chart = startChart(model).after(...toRenewing, "due");
    chart.send("late", { to: "awaiting" });
    chart.send("failed", {
      to: "renewing", does: ["renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false },
    });
  });

  it("goes from renewing through awaiting to retrying.resting on late and failed", () => {
    const chart = startChart(model).after(...toRenewing, "gap");
    chart.send("late", { to: "awaiting" });
    chart.send("failed", {
      to: "retrying.resting", calls: [["after", "renewInterval"], ["after", "restOfInterval"]], now: { hasGap: false },
    });
  });

  it("goes from awaiting through rechecking to closed on 100 ms and close", () => {
    const chart = startChart(model).after(...toRenewing, "late");
    chart.advance(100, { to: "rechecking", does: ["recheck"] });
    chart.send("close", { to: "closed", status: "done", does: ["stopWaiting"] });
  });

  it("goes from rechecking to live.resting on confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "late", "100 ms");
    chart.send("confirmed:listed", { to: "live.resting", does: ["endCheck"], calls: [["after", "renewInterval"]] });
  });

  it("goes from rechecking to live.listing on confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "late", "100 ms");
    chart.send("confirmed:unlisted", { to: "live.listing", does: ["endCheck", "listVersions"] });
  });

  it("goes from rechecking to renewing on confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "late", "100 ms");
    chart.send("due", { now: { isUrgent: true } });
    chart.send("confirmed:listed", {
      to: "renewing", does: ["endCheck", "renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false },
    });
  });

  it("goes from rechecking to live.resting on failed", () => {
    const chart = startChart(model).after(...toRenewing, "late", "100 ms");
    chart.send("failed", { to: "live.resting", calls: [["after", "renewInterval"]] });
  });

  it("goes from rechecking to retrying.resting on confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "late", "100 ms");
    chart.send("gap", { now: { hasGap: true } });
    chart.send("confirmed:listed", {
      to: "retrying.resting", does: ["endCheck"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false },
    });
  });

  it("goes from renewing through awaiting to registering on late and confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "due", "gap");
    chart.send("late", { to: "awaiting" });
    chart.send("confirmed:listed", {
      to: "registering", does: ["endCheck", "renew"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false, isUrgent: false },
    });
  });

  it("goes from awaiting to registering on failed", () => {
    const chart = startChart(model).after(...toRenewing, "due", "gap", "late");
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false, isUrgent: false },
    });
  });

  it("goes from awaiting through rechecking to renewing on 100 ms and failed", () => {
    const chart = startChart(model).after(...toRenewing, "due", "late");
    chart.advance(100, { to: "rechecking", does: ["recheck"] });
    chart.send("failed", {
      to: "renewing", does: ["renew"], calls: [["after", "renewInterval"]], now: { isUrgent: false },
    });
  });

  it("goes from awaiting through rechecking to retrying.resting on 100 ms and failed", () => {
    const chart = startChart(model).after(...toRenewing, "gap", "late");
    chart.advance(100, { to: "rechecking", does: ["recheck"] });
    chart.send("failed", {
      to: "retrying.resting", calls: [["after", "renewInterval"], ["after", "restOfInterval"]], now: { hasGap: false },
    });
  });

  it("goes from awaiting through rechecking to registering on 100 ms and confirmed", () => {
    const chart = startChart(model).after(...toRenewing, "due", "gap", "late");
    chart.advance(100, { to: "rechecking", does: ["recheck"] });
    chart.send("confirmed:listed", {
      to: "registering", does: ["endCheck", "renew"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false, isUrgent: false },
    });
  });

  it("goes from rechecking to registering on failed", () => {
    const chart = startChart(model).after(...toRenewing, "due", "gap", "late", "100 ms");
    chart.send("failed", {
      to: "registering", does: ["renew"], calls: [["after", "renewInterval"], ["after", "restOfInterval"]],
      now: { hasGap: false, isUrgent: false },
    });
  });

  it("goes from live.resting to renewing on 1000 ms, with confirmed (listed)", () => {
    const chart = startChart(model).after(
      "behind", "due", "failed", "behind", "inherited", "replayed:sameLeader", "caughtUp", "confirmed:listed",
    );
    chart.advance(1, {});
    chart.send("confirmed:listed", { does: ["endCheck"], calls: [["after", "renewInterval"]] });
    chart.advance(1000, { to: "renewing", does: ["renew"] });
  });

  it("goes from live.resting to renewing on 1000 ms, with failed", () => {
    const chart = startChart(model).after(
      "behind", "inherited", "replayed:sameLeader", "caughtUp", "behind", "inherited", "replayed:sameLeader",
      "caughtUp", "failed",
    );
    chart.advance(1, {});
    chart.send("failed", { calls: [["after", "renewInterval"]] });
    chart.advance(1000, { to: "renewing", does: ["renew"] });
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - (root) on due
// - (root) on close; to closed
// - registering on behind failed
// - catchingUp on incomplete; to retrying.listing
// - catchingUp on failed; to retrying
// - catchingUp.inheriting on inherited
// - catchingUp.replaying on replayed historyLost
// - catchingUp.searching on compared
// - catchingUp.comparing on compared
// - catchingUp.settling on caughtUp
// - live on gap
// - live on confirmed; to live.listing live.resting
// - live on behind; to catchingUp
// - live on failed; to live.resting
// - live.listing on listed
// - live.resting on after(renewInterval)
// - live.renewing on late
// - live.awaiting on after(changeDelay)
// - live.rechecking
// - retrying.listing on listed failed
// - retrying.resting on after(restOfInterval)
