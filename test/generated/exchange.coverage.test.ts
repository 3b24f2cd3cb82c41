// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum a7432ec2: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 05cee 06c80 162dd 174e0 2bd7d 4c0c1 64375 6cbd5 6f9fa
// 7c071 806a3 810f6 81394 85b40 8b3c9 946e9 95f21 96822 9f44a a8583 aa0d1 b2127 b343a b57d8 b698d c9a7f d47ab d6596
// da1ba dffdf f2b23 f5373 f5fde f6231 f984e
// Transitions without a test: none.
// Fingerprints of the code that no test checks: 4c701 1c5d7 4a4ac 5459a 629fd 73490 81326 bae0f d5843 da849 f265c
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { exchangeModel as model } from "../coverage/models/exchange.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({
  fields: [
    "answers", "base", "bytes", "damaged", "deleted", "ensemble", "epoch", "firstReq", "input", "joined", "pages",
    "peers", "pulled", "reason", "remote", "req", "self", "sync", "timeoutMs", "trusted", "views", "wanted",
    {
      comparison: ["answers", "bytes", "pullsOnly", { open: ["indices", "level"] }],
      offers: ["copiedEpoch", "reapFloor"], question: ["indices", "level"],
      round: ["nacks", "replies", "req", "valid", { electorate: ["members", "required", "self", "selfBit", "views"] }],
      surplus: ["key", { ballot: ["epoch", "seq"] }],
    },
  ],
  calls: true, blockSideEffects: true,
});
const hash = new Uint8Array([3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3]);
const objectsK1 = { key: "k1", ballot: { epoch: 1, seq: 3 }, hash, value: null, version: "1.3" };
const objectsK2 = { key: "k2", ballot: { epoch: 1, seq: 3 }, hash, value: null, version: "1.3" };
const askFetch = { req: 18, to: ["b"], ask: { type: "fetch", epoch: 5, keys: ["k1", "k2"] } };
const round = {
  req: 11, electorate: { self: "a", members: ["b"], views: [1], selfBit: 0, required: "quorum" }, valid: 0, nacks: 0,
  replies: [],
};
const surplus = [{ key: "k8", ballot: { epoch: 1, seq: 1 } }, { key: "k9", ballot: { epoch: 1, seq: 1 } }];
const comparison = { pullsOnly: false, open: [{ level: 0, indices: [0] }], answers: 0, bytes: 0 };
const toReading = [
  "reply:yesOfB", "upperVerified", "reply:pages", "pagesRead:nothing", "reply:pages", "pagesRead:nothing",
  "reply:pages",
];
const toQuestioning = [
  ...toReading, "pagesRead:nothing", "reply:pages", "pagesRead:nothing", "reply:pages", "pagesRead:nothing",
];
const toQuestioningByPagesRead = [
  "reply:yesOfC", "upperVerified", "reply:pages", "pagesRead:nothing", "reply:pages", "pagesRead:nothing",
  "reply:pages", "pagesRead:nothing",
];
const toFetching = [
  ...toQuestioningByPagesRead, "reply:pages", "pagesRead:nothing", "reply:pages", "pagesRead:nothing", "reply:pages",
  "pagesRead:nothing",
];

describe("exchange", () => {
  it("starts with follower", () => {
    startChart(model, "follower").is("asking", {
      does: [["ask", { req: 11, to: ["b"], ask: { type: "exchange", epoch: 5, sync: false, joined: [] } }]],
      context: {
        self: "a", ensemble: "demo", views: [["b"]], epoch: 5, sync: false, joined: [], trusted: true, damaged: [],
        timeoutMs: 1000, pages: 2, firstReq: 10, round, peers: [], offers: [], base: 0, comparison, question: null,
        wanted: [], surplus: [], req: 11, pulled: 0, deleted: 0, answers: 0, bytes: 0, reason: "", remote: null,
      },
    });
  });

  it("starts with untrusted", () => {
    startChart(model, "untrusted").is("asking", {
      does: [["ask", { req: 11, to: ["b"], ask: { type: "exchange", epoch: 5, sync: false, joined: [] } }]],
      context: {
        self: "a", ensemble: "demo", views: [["b"]], epoch: 5, sync: false, joined: [], trusted: false, damaged: [],
        timeoutMs: 1000, pages: 2, firstReq: 10, round, peers: [], offers: [], base: 0, comparison, question: null,
        wanted: [], surplus: [], req: 11, pulled: 0, deleted: 0, answers: 0, bytes: 0, reason: "", remote: null,
      },
    });
  });

  it("starts with sync", () => {
    startChart(model, "sync").is("asking", {
      does: [["ask", { req: 11, to: ["b", "c"], ask: { type: "exchange", epoch: 5, sync: true, joined: [] } }]],
      context: {
        self: "a", ensemble: "demo", views: [["a", "b", "c"]], epoch: 5, sync: true, joined: [], trusted: true,
        damaged: [], timeoutMs: 1000, pages: 2, firstReq: 10,
        round: {
          req: 11, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        peers: [], offers: [], base: 0, comparison, question: null, wanted: [], surplus: [], req: 11, pulled: 0,
        deleted: 0, answers: 0, bytes: 0, reason: "", remote: null,
      },
    });
  });

  it("starts with alone", () => {
    startChart(model, "alone").is("verifying", {
      does: [["ask", { req: 11, to: [], ask: { type: "exchange", epoch: 5, sync: true, joined: [] } }], "verifyUpper"],
      context: {
        self: "a", ensemble: "demo", views: [["a"]], epoch: 5, sync: true, joined: [], trusted: true, damaged: [],
        timeoutMs: 1000, pages: 2, firstReq: 10, round: null, peers: [], offers: [], base: 0, comparison,
        question: null, wanted: [], surplus: [], req: 11, pulled: 0, deleted: 0, answers: 0, bytes: 0, reason: "",
        remote: null,
      },
    });
  });

  it("goes from asking through verifying and reading to complete on reply, upperVerified and pagesRead", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:yesOfB", {
      to: "verifying", does: ["verifyUpper"],
      now: { round: null, peers: ["b"], offers: [{ copiedEpoch: 0, reapFloor: 2 }] },
    });
    chart.send("upperVerified", {
      to: "questioning",
      does: [["ask", { req: 12, to: ["b"], ask: { type: "tree", epoch: 5, level: 0, indices: [0] } }]],
      now: { "comparison.pullsOnly": true, question: { level: 0, indices: [0] }, req: 12 },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 0, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:same", {
      to: "complete", status: "done",
      now: {
        peers: [], offers: [], comparison: { pullsOnly: true, open: [], answers: 1, bytes: 18 }, answers: 1, bytes: 18,
        remote: null,
      },
    });
    chart.ignore(
      "corrupted:ownPage", "failed:host", "pagesRead:nothing", "reply:yesOfB", "stored:all", "surplusDeleted",
      "upperVerified",
    );
  });

  it("goes from verifying to corrupted on corrupted", () => {
    const chart = startChart(model, "alone");
    chart.send("corrupted:ownPage", { to: "corrupted", status: "done", now: { reason: "test" } });
    chart.ignore(
      "corrupted:ownPage", "failed:host", "pagesRead:nothing", "reply:yesOfB", "stored:all", "surplusDeleted",
      "upperVerified",
    );
  });

  it("goes from asking to failed on reply, with reply (late)", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:late", {});
    chart.send("reply:otherEpochOfB", {
      to: "failed", status: "done", now: { "round.nacks": 1, reason: "the leader does not serve yet" },
    });
    chart.ignore(
      "corrupted:ownPage", "failed:host", "pagesRead:nothing", "reply:yesOfB", "stored:all", "surplusDeleted",
      "upperVerified",
    );
  });

  it("goes from asking to failed on failed", () => {
    const chart = startChart(model, "follower");
    chart.send("failed:host", { to: "failed", status: "done", now: { reason: "test" } });
  });

  it("goes from asking to failed on reply, with reply (noOfB)", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:yesOfC", {});
    chart.send("reply:noOfB", {
      to: "failed", status: "done", now: { "round.nacks": 1, reason: "the leader does not serve yet" },
    });
  });

  it("goes from asking to failed on reply, with reply (objects)", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:noOfC", {});
    chart.send("reply:objects", {
      to: "failed", status: "done", now: { "round.nacks": 1, reason: "the leader does not serve yet" },
    });
  });

  it("goes from asking to failed on reply, with reply (firstObject)", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:firstObject", {
      to: "failed", status: "done", now: { "round.nacks": 1, reason: "the leader does not serve yet" },
    });
  });

  it("goes from asking to failed on reply, with reply (lostObject)", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:lostObject", {
      to: "failed", status: "done", now: { "round.nacks": 1, reason: "the leader does not serve yet" },
    });
  });

  it("goes from asking to failed on reply, with reply (noObject)", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:noObject", {
      to: "failed", status: "done", now: { "round.nacks": 1, reason: "the leader does not serve yet" },
    });
  });

  it("goes from asking to failed on reply, with reply (partlyLost)", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:partlyLost", {
      to: "failed", status: "done", now: { "round.nacks": 1, reason: "the leader does not serve yet" },
    });
  });

  it("goes from asking to failed on reply, with reply (objectsOfUntrusted)", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:objectsOfUntrusted", {
      to: "failed", status: "done", now: { "round.nacks": 1, reason: "the leader does not serve yet" },
    });
  });

  it("goes from asking to failed on 1000 ms", () => {
    const chart = startChart(model, "follower");
    chart.send("reply:stranger", {});
    chart.send("reply:objectsOfWrongPartner", {});
    chart.send("reply:lostObjectOfWrongPartner", {});
    chart.advance(1000, { to: "failed", status: "done", now: { reason: "the leader does not serve yet" } });
  });

  it("goes from asking to corrupted on corrupted", () => {
    const chart = startChart(model, "follower");
    chart.ignore("pagesRead:nothing", "stored:all", "surplusDeleted", "upperVerified");
    chart.send("corrupted:ownPage", { to: "corrupted", status: "done", now: { reason: "test" } });
  });

  it("goes from asking through verifying to failed on reply and 1000 ms", () => {
    const chart = startChart(model, "sync");
    chart.send("reply:yesOfC", {
      to: "verifying", does: ["verifyUpper"],
      now: { round: null, peers: ["c"], offers: [{ copiedEpoch: 0, reapFloor: 2 }] },
    });
    chart.advance(1000, { to: "failed", status: "done", now: { reason: "no answer in time" } });
  });

  it("goes from asking to failed on reply, given sync", () => {
    const chart = startChart(model, "sync");
    chart.send("reply:otherEpochOfB", { now: { "round.nacks": 2 } });
    chart.send("reply:noOfC", {
      to: "failed", status: "done", now: { "round.nacks": 6, reason: "no quorum of trusted members answered" },
    });
  });

  it("goes from asking through verifying to failed on reply and failed", () => {
    const chart = startChart(model, "sync");
    chart.send("reply:noOfB", { now: { "round.nacks": 2 } });
    chart.send("reply:yesOfB", {});
    chart.send("reply:objects", {});
    chart.send("reply:firstObject", {});
    chart.send("reply:lostObject", {});
    chart.send("reply:noObject", {});
    chart.send("reply:partlyLost", {});
    chart.send("reply:objectsOfUntrusted", {});
    chart.send("reply:yesOfC", {
      to: "verifying", does: ["verifyUpper"],
      now: { round: null, peers: ["c"], offers: [{ copiedEpoch: 0, reapFloor: 2 }] },
    });
    chart.ignore("pagesRead:nothing", "reply:yesOfB", "stored:all", "surplusDeleted");
    chart.send("failed:host", { to: "failed", status: "done", now: { reason: "test" } });
  });

  it("goes from verifying to complete on upperVerified", () => {
    const chart = startChart(model, "alone");
    chart.send("upperVerified", { to: "complete", status: "done" });
  });

  it("goes from questioning to failed on reply, with reply (noPages)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:noPages", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (pagesOfWrongPartner)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:pagesOfWrongPartner", {});
    chart.send("reply:noOfB", { to: "failed", status: "done", now: { reason: "b refused: epoch" } });
  });

  it("goes from questioning to failed on reply, with reply (tooManyPages)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:tooManyPages", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (segmentsTooEarly)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:late", {});
    chart.send("reply:segmentsTooEarly", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on 1000 ms", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.advance(1000, { to: "failed", status: "done", now: { reason: "no answer in time" } });
  });

  it("goes from questioning to corrupted on corrupted", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.ignore("pagesRead:nothing", "stored:all", "surplusDeleted", "upperVerified");
    chart.send("corrupted:ownPage", { to: "corrupted", status: "done", now: { reason: "test" } });
  });

  it("goes from questioning to failed on failed", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("failed:host", { to: "failed", status: "done", now: { reason: "test" } });
  });

  it("goes from questioning to failed on reply, with reply (yesOfC)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:yesOfC", {});
    chart.send("reply:otherEpochOfB", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (objects)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:noOfC", {});
    chart.send("reply:objects", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (firstObject)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:firstObject", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (lostObject)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:lostObject", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (noObject)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:noObject", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (partlyLost)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:partlyLost", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (objectsOfUntrusted)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:objectsOfUntrusted", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("returns to questioning through reading on reply and pagesRead, with pagesRead (older)", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified");
    chart.send("reply:stranger", {});
    chart.send("reply:objectsOfWrongPartner", {});
    chart.send("reply:lostObjectOfWrongPartner", {});
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 0, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 13, to: ["b"], ask: { type: "tree", epoch: 5, level: 1, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 1, "comparison.answers": 1, "comparison.bytes": 18, "question.level": 1, req: 13,
        answers: 1, bytes: 18, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 1, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:older", {
      to: "questioning",
      does: [["ask", { req: 14, to: ["b"], ask: { type: "tree", epoch: 5, level: 2, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 2, "comparison.answers": 2, "comparison.bytes": 36, "question.level": 2, req: 14,
        answers: 2, bytes: 36, remote: null,
      },
    });
  });

  it("goes from verifying through questioning to failed on upperVerified and reply", () => {
    const chart = startChart(model, "sync").after("reply:yesOfC");
    chart.send("upperVerified", {
      to: "questioning",
      does: [["ask", { req: 12, to: ["c"], ask: { type: "tree", epoch: 5, level: 0, indices: [0] } }]],
      now: { "comparison.pullsOnly": true, question: { level: 0, indices: [0] }, req: 12 },
    });
    chart.send("reply:yesOfB", {});
    chart.send("reply:yesOfC", { to: "failed", status: "done", now: { reason: "c refused" } });
  });

  it("goes from questioning to failed on reply, given sync", () => {
    const chart = startChart(model, "sync").after("reply:yesOfC", "upperVerified");
    chart.send("reply:otherEpochOfB", {});
    chart.send("reply:noOfB", {});
    chart.send("reply:noOfC", { to: "failed", status: "done", now: { reason: "c refused: epoch" } });
  });

  it("goes from reading through questioning to failed on pagesRead, reply and 1000 ms", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified", "reply:pages");
    chart.send("pagesRead:more", {
      to: "questioning",
      does: [["ask", { req: 13, to: ["b"], ask: { type: "tree", epoch: 5, level: 1, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 1, "comparison.answers": 1, "comparison.bytes": 18, "question.level": 1, req: 13,
        answers: 1, bytes: 18, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 1, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:muchMore", {
      to: "questioning",
      does: [["ask", { req: 14, to: ["b"], ask: { type: "tree", epoch: 5, level: 2, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 2, "comparison.answers": 2, "comparison.bytes": 36, "question.level": 2, req: 14,
        answers: 2, bytes: 36, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 2, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.advance(1000, { to: "failed", status: "done", now: { reason: "no answer in time" } });
  });

  it("goes from reading to corrupted on corrupted", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified", "reply:pages");
    chart.ignore("reply:yesOfB", "stored:all", "surplusDeleted", "upperVerified");
    chart.send("corrupted:ownPage", { to: "corrupted", status: "done", now: { reason: "test" } });
  });

  it("goes from reading to failed on failed", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified", "reply:pages");
    chart.send("failed:host", { to: "failed", status: "done", now: { reason: "test" } });
  });

  it("returns to reading through questioning on pagesRead and reply, given follower", () => {
    const chart = startChart(model, "follower").after("reply:yesOfB", "upperVerified", "reply:pages");
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 13, to: ["b"], ask: { type: "tree", epoch: 5, level: 1, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 1, "comparison.answers": 1, "comparison.bytes": 18, "question.level": 1, req: 13,
        answers: 1, bytes: 18, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 1, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 14, to: ["b"], ask: { type: "tree", epoch: 5, level: 2, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 2, "comparison.answers": 2, "comparison.bytes": 36, "question.level": 2, req: 14,
        answers: 2, bytes: 36, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 2, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 15, to: ["b"], ask: { type: "tree", epoch: 5, level: 3, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 3, "comparison.answers": 3, "comparison.bytes": 54, "question.level": 3, req: 15,
        answers: 3, bytes: 54, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 3, indices: [0] } }]], now: { remote: "inner" },
    });
  });

  it("goes from reading through questioning to failed on pagesRead and reply", () => {
    const chart = startChart(model, "follower").after(...toReading, "pagesRead:nothing", "reply:pages");
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 16, to: ["b"], ask: { type: "tree", epoch: 5, level: 4, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 4, "comparison.answers": 4, "comparison.bytes": 72, "question.level": 4, req: 16,
        answers: 4, bytes: 72, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 4, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 17, to: ["b"], ask: { type: "tree", epoch: 5, level: 5, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 5, "comparison.answers": 5, "comparison.bytes": 90, "question.level": 5, req: 17,
        answers: 5, bytes: 90, remote: null,
      },
    });
    chart.send("reply:noSegments", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (otherSegment)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning);
    chart.send("reply:otherSegment", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (pagesTooLate)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning);
    chart.send("reply:pagesTooLate", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning to failed on reply, with reply (yesOfB)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning);
    chart.send("reply:yesOfB", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from questioning through reading to complete on reply and pagesRead", () => {
    const chart = startChart(model, "follower").after(...toQuestioning);
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 5, indices: [0] } }]], now: { remote: "segments" },
    });
    chart.send("pagesRead:more", {
      to: "complete", status: "done",
      now: {
        peers: [], offers: [], comparison: { pullsOnly: true, open: [], answers: 6, bytes: 182 }, answers: 6,
        bytes: 182, remote: null,
      },
    });
  });

  it("goes from reading to complete on pagesRead, with pagesRead (muchMore)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages");
    chart.send("pagesRead:muchMore", {
      to: "complete", status: "done",
      now: {
        peers: [], offers: [], comparison: { pullsOnly: true, open: [], answers: 6, bytes: 182 }, answers: 6,
        bytes: 182, remote: null,
      },
    });
  });

  it("goes from asking through verifying and questioning to reading on reply, upperVerified and pagesRead, given untrusted", () => {
    const chart = startChart(model, "untrusted");
    chart.send("reply:yesOfB", {
      to: "verifying", does: ["verifyUpper"],
      now: { round: null, peers: ["b"], offers: [{ copiedEpoch: 0, reapFloor: 2 }] },
    });
    chart.send("upperVerified", {
      to: "questioning",
      does: [["ask", { req: 12, to: ["b"], ask: { type: "tree", epoch: 5, level: 0, indices: [0] } }]],
      now: { question: { level: 0, indices: [0] }, req: 12 },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 0, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 13, to: ["b"], ask: { type: "tree", epoch: 5, level: 1, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 1, "comparison.answers": 1, "comparison.bytes": 18, "question.level": 1, req: 13,
        answers: 1, bytes: 18, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 1, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 14, to: ["b"], ask: { type: "tree", epoch: 5, level: 2, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 2, "comparison.answers": 2, "comparison.bytes": 36, "question.level": 2, req: 14,
        answers: 2, bytes: 36, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 2, indices: [0] } }]], now: { remote: "inner" },
    });
  });

  it("returns to reading through questioning on pagesRead and reply, given untrusted", () => {
    const chart = startChart(model, "untrusted").after(...toReading);
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 15, to: ["b"], ask: { type: "tree", epoch: 5, level: 3, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 3, "comparison.answers": 3, "comparison.bytes": 54, "question.level": 3, req: 15,
        answers: 3, bytes: 54, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 3, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 16, to: ["b"], ask: { type: "tree", epoch: 5, level: 4, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 4, "comparison.answers": 4, "comparison.bytes": 72, "question.level": 4, req: 16,
        answers: 4, bytes: 72, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 4, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 17, to: ["b"], ask: { type: "tree", epoch: 5, level: 5, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 5, "comparison.answers": 5, "comparison.bytes": 90, "question.level": 5, req: 17,
        answers: 5, bytes: 90, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 5, indices: [0] } }]], now: { remote: "segments" },
    });
  });

  it("goes from reading to deleting on pagesRead", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages");
    chart.send("pagesRead:aroundReapFloor", {
      to: "deleting", does: [["deleteSurplus", { surplus: [{ key: "k8", ballot: { epoch: 5, seq: 2 } }] }]],
      now: {
        peers: [], offers: [], comparison: { pullsOnly: false, open: [], answers: 6, bytes: 182 },
        surplus: [{ key: "k8", ballot: { epoch: 5, seq: 2 } }], answers: 6, bytes: 182, remote: null,
      },
    });
  });

  it("goes from reading to fetching on pagesRead", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages");
    chart.send("pagesRead:older", {
      to: "fetching", does: [["ask", askFetch]],
      now: {
        comparison: { pullsOnly: false, open: [], answers: 6, bytes: 182 }, wanted: ["k1", "k2"], req: 18, answers: 6,
        bytes: 182, remote: null,
      },
    });
  });

  it("goes from asking through verifying and questioning to reading on reply, upperVerified and pagesRead, given sync", () => {
    const chart = startChart(model, "sync");
    chart.send("reply:yesOfB", {
      to: "verifying", does: ["verifyUpper"],
      now: { round: null, peers: ["b"], offers: [{ copiedEpoch: 0, reapFloor: 2 }] },
    });
    chart.send("upperVerified", {
      to: "questioning",
      does: [["ask", { req: 12, to: ["b"], ask: { type: "tree", epoch: 5, level: 0, indices: [0] } }]],
      now: { "comparison.pullsOnly": true, question: { level: 0, indices: [0] }, req: 12 },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 0, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 13, to: ["b"], ask: { type: "tree", epoch: 5, level: 1, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 1, "comparison.answers": 1, "comparison.bytes": 18, "question.level": 1, req: 13,
        answers: 1, bytes: 18, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 1, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 14, to: ["b"], ask: { type: "tree", epoch: 5, level: 2, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 2, "comparison.answers": 2, "comparison.bytes": 36, "question.level": 2, req: 14,
        answers: 2, bytes: 36, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 2, indices: [0] } }]], now: { remote: "inner" },
    });
  });

  it("returns to reading through questioning on pagesRead and reply, given sync", () => {
    const chart = startChart(model, "sync").after(...toReading);
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 15, to: ["b"], ask: { type: "tree", epoch: 5, level: 3, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 3, "comparison.answers": 3, "comparison.bytes": 54, "question.level": 3, req: 15,
        answers: 3, bytes: 54, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 3, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 16, to: ["b"], ask: { type: "tree", epoch: 5, level: 4, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 4, "comparison.answers": 4, "comparison.bytes": 72, "question.level": 4, req: 16,
        answers: 4, bytes: 72, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 4, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 17, to: ["b"], ask: { type: "tree", epoch: 5, level: 5, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 5, "comparison.answers": 5, "comparison.bytes": 90, "question.level": 5, req: 17,
        answers: 5, bytes: 90, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 5, indices: [0] } }]], now: { remote: "segments" },
    });
  });

  it("goes from reading to complete on pagesRead, with pagesRead (newerInLeader)", () => {
    const chart = startChart(model, "sync").after(...toQuestioning, "reply:pages");
    chart.send("pagesRead:newerInLeader", {
      to: "complete", status: "done",
      now: {
        peers: [], offers: [], comparison: { pullsOnly: true, open: [], answers: 6, bytes: 182 }, answers: 6,
        bytes: 182, remote: null,
      },
    });
  });

  it("goes from reading through fetching to storing on pagesRead and reply", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages");
    chart.send("pagesRead:nothing", {
      to: "fetching", does: [["ask", askFetch]],
      now: {
        comparison: { pullsOnly: true, open: [], answers: 6, bytes: 182 }, wanted: ["k1", "k2"], req: 18, answers: 6,
        bytes: 182, remote: null,
      },
    });
    chart.send("reply:firstObject", { to: "storing", does: [["store", { objects: [objectsK1] }]] });
  });

  it("goes from fetching to failed on reply, with reply (noObject)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:noObject", {
      to: "failed", status: "done", now: { reason: "b lost an object that its tree lists" },
    });
  });

  it("goes from fetching to failed on reply, with reply (yesOfB)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:yesOfB", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("stays in fetching on reply, with reply (lostObjectOfWrongPartner)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:lostObjectOfWrongPartner", {});
  });

  it("stays in fetching on reply, with reply (late)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:late", {});
  });

  it("goes from fetching to failed on reply, with reply (partlyLost)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:partlyLost", {
      to: "failed", status: "done", now: { reason: "b lost an object that its tree lists" },
    });
  });

  it("goes from fetching to failed on reply, with reply (objectsOfUntrusted)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:objectsOfUntrusted", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from fetching to failed on 1000 ms", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.advance(1000, { to: "failed", status: "done", now: { reason: "no answer in time" } });
  });

  it("ignores pagesRead in fetching", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.ignore("pagesRead:nothing");
  });

  it("ignores stored in fetching", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.ignore("stored:all");
  });

  it("ignores surplusDeleted in fetching", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.ignore("surplusDeleted");
  });

  it("ignores upperVerified in fetching", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.ignore("upperVerified");
  });

  it("goes from fetching to corrupted on corrupted", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("corrupted:ownPage", { to: "corrupted", status: "done", now: { reason: "test" } });
  });

  it("goes from fetching to failed on failed", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("failed:host", { to: "failed", status: "done", now: { reason: "test" } });
  });

  it("stays in fetching on reply, with reply (yesOfC)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:yesOfC", {});
  });

  it("goes from fetching to failed on reply, with reply (otherEpochOfB)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:otherEpochOfB", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from fetching to failed on reply, with reply (noOfB)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:noOfB", { to: "failed", status: "done", now: { reason: "b refused: epoch" } });
  });

  it("stays in fetching on reply, with reply (noOfC)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:noOfC", {});
  });

  it("goes from fetching to failed on reply, with reply (pages)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:pages", { to: "failed", status: "done", now: { reason: "b refused" } });
  });

  it("goes from fetching to failed on reply, with reply (lostObject)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:lostObject", {
      to: "failed", status: "done", now: { reason: "b lost an object that its tree lists" },
    });
  });

  it("stays in fetching on reply, with reply (stranger)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:stranger", {});
  });

  it("stays in fetching on reply, with reply (pagesOfWrongPartner)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:pagesOfWrongPartner", {});
  });

  it("stays in fetching on reply, with reply (objectsOfWrongPartner)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:objectsOfWrongPartner", {});
  });

  it("goes from reading through deleting to complete on pagesRead and surplusDeleted, with pagesRead (more)", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages");
    chart.send("pagesRead:more", {
      to: "deleting", does: [["deleteSurplus", { surplus: [{ key: "k9", ballot: { epoch: 1, seq: 1 } }] }]],
      now: {
        peers: [], offers: [], comparison: { pullsOnly: false, open: [], answers: 6, bytes: 182 },
        surplus: [{ key: "k9", ballot: { epoch: 1, seq: 1 } }], answers: 6, bytes: 182, remote: null,
      },
    });
    chart.send("surplusDeleted", { to: "complete", status: "done", now: { surplus: [], deleted: 1 } });
  });

  it("goes from reading through deleting to complete on pagesRead and surplusDeleted, with pagesRead (muchMore)", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages");
    chart.send("pagesRead:muchMore", {
      to: "deleting", does: [["deleteSurplus", { surplus }]],
      now: {
        comparison: { pullsOnly: false, open: [], answers: 6, bytes: 182 }, surplus, answers: 6, bytes: 182,
        remote: null,
      },
    });
    chart.send("surplusDeleted", {
      to: "complete", status: "done", now: { peers: [], offers: [], surplus: [], deleted: 2 },
    });
  });

  it("goes from deleting to failed on 1000 ms", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages", "pagesRead:more");
    chart.advance(1000, { to: "failed", status: "done", now: { reason: "no answer in time" } });
  });

  it("ignores pagesRead in deleting", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages", "pagesRead:more");
    chart.ignore("pagesRead:nothing");
  });

  it("ignores reply in deleting", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages", "pagesRead:more");
    chart.ignore("reply:yesOfB");
  });

  it("ignores stored in deleting", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages", "pagesRead:more");
    chart.ignore("stored:all");
  });

  it("ignores upperVerified in deleting", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages", "pagesRead:more");
    chart.ignore("upperVerified");
  });

  it("goes from deleting to corrupted on corrupted", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages", "pagesRead:more");
    chart.send("corrupted:ownPage", { to: "corrupted", status: "done", now: { reason: "test" } });
  });

  it("goes from deleting to failed on failed", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages", "pagesRead:more");
    chart.send("failed:host", { to: "failed", status: "done", now: { reason: "test" } });
  });

  it("returns to questioning through reading on reply and pagesRead, given sync", () => {
    const chart = startChart(model, "sync").after("reply:yesOfC", "upperVerified");
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 0, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 13, to: ["c"], ask: { type: "tree", epoch: 5, level: 1, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 1, "comparison.answers": 1, "comparison.bytes": 18, "question.level": 1, req: 13,
        answers: 1, bytes: 18, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 1, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 14, to: ["c"], ask: { type: "tree", epoch: 5, level: 2, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 2, "comparison.answers": 2, "comparison.bytes": 36, "question.level": 2, req: 14,
        answers: 2, bytes: 36, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 2, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 15, to: ["c"], ask: { type: "tree", epoch: 5, level: 3, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 3, "comparison.answers": 3, "comparison.bytes": 54, "question.level": 3, req: 15,
        answers: 3, bytes: 54, remote: null,
      },
    });
  });

  it("goes from questioning through reading to fetching on reply and pagesRead", () => {
    const chart = startChart(model, "sync").after(...toQuestioningByPagesRead);
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 3, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 16, to: ["c"], ask: { type: "tree", epoch: 5, level: 4, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 4, "comparison.answers": 4, "comparison.bytes": 72, "question.level": 4, req: 16,
        answers: 4, bytes: 72, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 4, indices: [0] } }]], now: { remote: "inner" },
    });
    chart.send("pagesRead:nothing", {
      to: "questioning",
      does: [["ask", { req: 17, to: ["c"], ask: { type: "tree", epoch: 5, level: 5, indices: [0] } }]],
      now: {
        "comparison.open.0.level": 5, "comparison.answers": 5, "comparison.bytes": 90, "question.level": 5, req: 17,
        answers: 5, bytes: 90, remote: null,
      },
    });
    chart.send("reply:pages", {
      to: "reading", does: [["readPages", { question: { level: 5, indices: [0] } }]], now: { remote: "segments" },
    });
    chart.send("pagesRead:nothing", {
      to: "fetching", does: [["ask", { req: 18, to: ["c"], ask: { type: "fetch", epoch: 5, keys: ["k1", "k2"] } }]],
      now: {
        comparison: { pullsOnly: true, open: [], answers: 6, bytes: 182 }, wanted: ["k1", "k2"], req: 18, answers: 6,
        bytes: 182, remote: null,
      },
    });
    chart.send("reply:yesOfB", {});
  });

  it("goes from fetching to failed on reply, with reply (yesOfC)", () => {
    const chart = startChart(model, "sync").after(...toFetching);
    chart.send("reply:yesOfC", { to: "failed", status: "done", now: { reason: "c refused" } });
  });

  it("stays in fetching on reply, with reply (otherEpochOfB)", () => {
    const chart = startChart(model, "sync").after(...toFetching);
    chart.send("reply:otherEpochOfB", {});
  });

  it("stays in fetching on reply, with reply (noOfB)", () => {
    const chart = startChart(model, "sync").after(...toFetching);
    chart.send("reply:noOfB", {});
  });

  it("goes from fetching to failed on reply, with reply (noOfC)", () => {
    const chart = startChart(model, "sync").after(...toFetching);
    chart.send("reply:noOfC", { to: "failed", status: "done", now: { reason: "c refused: epoch" } });
  });

  it("goes from fetching through storing to failed on reply and 1000 ms", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages", "pagesRead:nothing");
    chart.send("reply:objects", { to: "storing", does: [["store", { objects: [objectsK1, objectsK2] }]] });
    chart.advance(1000, { to: "failed", status: "done", now: { reason: "no answer in time" } });
  });

  it("ignores pagesRead in storing", () => {
    const chart = startChart(model, "follower").after(
      ...toQuestioning, "reply:pages", "pagesRead:nothing", "reply:objects",
    );
    chart.ignore("pagesRead:nothing");
  });

  it("ignores reply in storing", () => {
    const chart = startChart(model, "follower").after(
      ...toQuestioning, "reply:pages", "pagesRead:nothing", "reply:objects",
    );
    chart.ignore("reply:yesOfB");
  });

  it("ignores surplusDeleted in storing", () => {
    const chart = startChart(model, "follower").after(
      ...toQuestioning, "reply:pages", "pagesRead:nothing", "reply:objects",
    );
    chart.ignore("surplusDeleted");
  });

  it("ignores upperVerified in storing", () => {
    const chart = startChart(model, "follower").after(
      ...toQuestioning, "reply:pages", "pagesRead:nothing", "reply:objects",
    );
    chart.ignore("upperVerified");
  });

  it("goes from storing to corrupted on corrupted", () => {
    const chart = startChart(model, "follower").after(
      ...toQuestioning, "reply:pages", "pagesRead:nothing", "reply:objects",
    );
    chart.send("corrupted:ownPage", { to: "corrupted", status: "done", now: { reason: "test" } });
  });

  it("goes from storing to failed on failed", () => {
    const chart = startChart(model, "follower").after(
      ...toQuestioning, "reply:pages", "pagesRead:nothing", "reply:objects",
    );
    chart.send("failed:host", { to: "failed", status: "done", now: { reason: "test" } });
  });

  it("goes from reading through fetching and storing to complete on pagesRead, reply and stored, with pagesRead (newerInFollower)", () => {
    const chart = startChart(model, "follower").after(...toQuestioning, "reply:pages");
    chart.send("pagesRead:newerInFollower", {
      to: "fetching", does: [["ask", { req: 18, to: ["b"], ask: { type: "fetch", epoch: 5, keys: ["k1"] } }]],
      now: {
        comparison: { pullsOnly: true, open: [], answers: 6, bytes: 182 }, wanted: ["k1"], req: 18, answers: 6,
        bytes: 182, remote: null,
      },
    });
    chart.send("reply:objects", { to: "storing", does: [["store", { objects: [objectsK1] }]] });
    chart.send("stored:first", {
      to: "complete", status: "done", now: { peers: [], offers: [], wanted: [], pulled: 1 },
    });
  });

  it("goes from reading through fetching and storing to complete on pagesRead, reply and stored, with stored (all)", () => {
    const chart = startChart(model, "untrusted").after(...toQuestioning, "reply:pages");
    chart.send("pagesRead:nothing", {
      to: "fetching", does: [["ask", askFetch]],
      now: {
        comparison: { pullsOnly: false, open: [], answers: 6, bytes: 182 }, wanted: ["k1", "k2"], req: 18, answers: 6,
        bytes: 182, remote: null,
      },
    });
    chart.send("reply:objects", { to: "storing", does: [["store", { objects: [objectsK1, objectsK2] }]] });
    chart.send("stored:first", {
      to: "fetching", does: [["ask", { req: 19, to: ["b"], ask: { type: "fetch", epoch: 5, keys: ["k2"] } }]],
      now: { wanted: ["k2"], req: 19, pulled: 1 },
    });
    chart.send("reply:objects", { to: "storing", does: [["store", { objects: [objectsK2] }]] });
    chart.send("stored:all", { to: "complete", status: "done", now: { peers: [], offers: [], wanted: [], pulled: 2 } });
  });

  it("stays in asking on reply", () => {
    const chart = startChart(model, "sync");
    chart.send("reply:stranger", {});
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - (root) on failed; to failed
// - (root) on corrupted; to corrupted
// - asking on reply quorumMet timeout after(exchangeTimeout)
// - verifying on upperVerified after(exchangeTimeout)
// - comparing.questioning on reply after(exchangeTimeout)
// - comparing.reading on pagesRead after(exchangeTimeout)
// - pulling.fetching on reply after(exchangeTimeout)
// - pulling.storing on stored after(exchangeTimeout)
// - deleting on surplusDeleted after(exchangeTimeout)
