// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum bab3da45: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 00ab8 07b85 0cf0f 11311 1a1d0 48c18 5afd6 6ec81 76875
// 880c2 8d35b 931a1 c33d2 ee389 f4282
// Transitions without a test: none.
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { requestModel as model } from "../coverage/models/request.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({
  fields: [
    "down", "first", "formerList", "n", "op", "outcome", "primaries", "req", "required", "timeoutMs",
    {
      list: ["fallback", "node", "partition"],
      replies: [
        "fallback", "node", "partition", { body: ["kind", "reason", "value", { stamp: ["count", "ms", "writer"] }] },
      ],
      ring: ["owners", "partitions", "version"],
    },
  ],
  calls: true, blockSideEffects: true,
});
const body = { kind: "found", value: new Uint8Array([1]), stamp: { ms: 1, count: 0, writer: "c" } };
const repliesError = { partition: 0, node: "n4", fallback: true, body: { kind: "error", reason: "storage", stamp: null } };
const repliesOk = { partition: 1, node: "n2", fallback: false, body: { kind: "ok" } };
const ring = { version: 1, partitions: 8, owners: ["n1", "n2", "n3", "n4", "n1", "n2", "n3", "n4"] };
const repliesN1 = { partition: 0, node: "n1", fallback: false, body };
const sendAfterBegin = {
  req: 7,
  to: [
    { partition: 0, node: "n1", fallback: false }, { partition: 1, node: "n2", fallback: false },
    { partition: 2, node: "n3", fallback: false },
  ],
};
const sendAfterBeginInWaiting = {
  req: 7,
  to: [
    { partition: 0, node: "n4", fallback: true }, { partition: 1, node: "n2", fallback: false },
    { partition: 2, node: "n3", fallback: false },
  ],
};
const contextAfterReplyOkInStop = {
  req: 7, op: "get", ring, first: 0, n: 3, required: 2, primaries: 1, down: ["n1", "n2"], timeoutMs: 1000,
  list: [
    { partition: 0, node: "n4", fallback: true }, { partition: 1, node: "n3", fallback: true },
    { partition: 2, node: "n3", fallback: false },
  ],
  formerList: [],
  replies: [
    repliesError, { partition: 1, node: "n3", fallback: true, body: { kind: "notFound", stamp: null } },
    { partition: 2, node: "n3", fallback: false, body: { kind: "notFound", stamp: null } },
  ],
  outcome: "met",
};
const repair = {
  req: 7,
  to: [
    { partition: 1, node: "n2", fallback: false, body: { kind: "notFound", stamp: null } },
    { partition: 2, node: "n3", fallback: false, body: { kind: "notFound", stamp: null } },
  ],
  body,
};
const contextAfterReplyOk = {
  req: 7, op: "get", ring, first: 0, n: 3, required: 2, primaries: 1, down: [], timeoutMs: 1000,
  list: [
    { partition: 0, node: "n1", fallback: false }, { partition: 1, node: "n2", fallback: false },
    { partition: 2, node: "n3", fallback: false },
  ],
  formerList: [],
  replies: [repliesN1, { partition: 1, node: "n2", fallback: false, body: { kind: "notFound", stamp: null } }],
  outcome: "met",
};
const contextAfterReplyOkInRepair = {
  req: 7, op: "get", ring, first: 0, n: 3, required: 2, primaries: 1, down: ["n2"], timeoutMs: 1000,
  list: [
    { partition: 0, node: "n1", fallback: false }, { partition: 1, node: "n4", fallback: true },
    { partition: 2, node: "n3", fallback: false },
  ],
  formerList: [],
  replies: [repliesN1, { partition: 1, node: "n4", fallback: true, body: { kind: "notFound", stamp: null } }],
  outcome: "met",
};
const respondAfterReplyOk = {
  context: {
    req: 7, op: "get", ring, first: 0, n: 3, required: 2, primaries: 1, down: ["n2", "n4"], timeoutMs: 1000,
    list: [
      { partition: 0, node: "n1", fallback: false }, { partition: 1, node: "n3", fallback: true },
      { partition: 2, node: "n3", fallback: false },
    ],
    formerList: [],
    replies: [repliesN1, { partition: 1, node: "n3", fallback: true, body: { kind: "notFound", stamp: null } }],
    outcome: "met",
  },
};

describe("request", () => {
  it("starts with quorum", () => {
    startChart(model, "quorum").is("init", {
      context: {
        req: 7, op: "put", ring, first: 0, n: 3, required: 2, primaries: 1, down: [], timeoutMs: 1000, list: [],
        formerList: [], replies: [], outcome: "open",
      },
    });
  });

  it("starts with firstDown", () => {
    startChart(model, "firstDown").is("init", {
      context: {
        req: 7, op: "put", ring, first: 0, n: 3, required: 2, primaries: 1, down: ["n1"], timeoutMs: 1000, list: [],
        formerList: [], replies: [], outcome: "open",
      },
    });
  });

  it("starts with all", () => {
    startChart(model, "all").is("init", {
      context: {
        req: 7, op: "put", ring, first: 0, n: 3, required: 3, primaries: 2, down: [], timeoutMs: 1000, list: [],
        formerList: [], replies: [], outcome: "open",
      },
    });
  });

  it("starts with read", () => {
    startChart(model, "read").is("init", {
      context: {
        req: 7, op: "get", ring, first: 0, n: 3, required: 2, primaries: 1, down: [], timeoutMs: 1000, list: [],
        formerList: [], replies: [], outcome: "open",
      },
    });
  });

  it("goes from init through waiting to stop on begin and reply, given quorum", () => {
    const chart = startChart(model, "quorum");
    chart.send("begin", {
      to: "waiting", does: [["send", sendAfterBegin]],
      now: {
        list: [
          { partition: 0, node: "n1", fallback: false }, { partition: 1, node: "n2", fallback: false },
          { partition: 2, node: "n3", fallback: false },
        ],
      },
    });
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 0, node: "n4", fallback: true }] }]],
      now: { down: ["n1"], "list.0.node": "n4", "list.0.fallback": true },
    });
    chart.send("reply:ok", { now: { replies: [{ partition: 0, node: "n4", fallback: true, body: { kind: "ok" } }] } });
    chart.send("reply:ok", { to: "stop", status: "done", now: { "replies.1": repliesOk, outcome: "met" } });
    chart.ignore("begin", "nodeGone:asked", "reply:ok");
  });

  it("goes from init through waiting to stop on begin and reply, with reply (refusal)", () => {
    const chart = startChart(model, "all");
    chart.ignore("nodeGone:asked", "reply:ok");
    chart.send("begin", {
      to: "waiting", does: [["send", sendAfterBegin]],
      now: {
        list: [
          { partition: 0, node: "n1", fallback: false }, { partition: 1, node: "n2", fallback: false },
          { partition: 2, node: "n3", fallback: false },
        ],
      },
    });
    chart.send("reply:refusal", {
      to: "stop", status: "done",
      now: {
        replies: [{ partition: 0, node: "n1", fallback: false, body: { kind: "error", reason: "storage", stamp: null } }],
        outcome: "outOfReach",
      },
    });
  });

  it("goes from init through waiting to timeout on begin and 1000 ms", () => {
    const chart = startChart(model, "read");
    chart.send("begin", {
      to: "waiting", does: [["send", sendAfterBegin]],
      now: {
        list: [
          { partition: 0, node: "n1", fallback: false }, { partition: 1, node: "n2", fallback: false },
          { partition: 2, node: "n3", fallback: false },
        ],
      },
    });
    chart.send("reply:toAnother", {});
    chart.send("reply:ofStranger", {});
    chart.advance(1000, { to: "timeout", status: "done", now: { outcome: "timeout" } });
    chart.ignore("begin", "nodeGone:asked", "reply:ok");
  });

  it("goes from waiting to stop on nodeGone, with reply (refusal)", () => {
    const chart = startChart(model, "quorum").after("begin");
    chart.send("nodeGone:other", { now: { down: ["n9"] } });
    chart.ignore("begin");
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 0, node: "n4", fallback: true }] }]],
      now: { "down.1": "n1", "list.0.node": "n4", "list.0.fallback": true },
    });
    chart.send("reply:refusal", { now: { replies: [repliesError] } });
    chart.send("nodeGone:asked", {
      to: "stop", status: "done", does: [["send", { req: 7, to: [{ partition: 1, node: "n3", fallback: true }] }]],
      now: { "down.2": "n2", "list.1.node": "n3", "list.1.fallback": true, outcome: "outOfReach" },
    });
  });

  it("goes from init through waiting to stop on begin and reply, given firstDown", () => {
    const chart = startChart(model, "firstDown");
    chart.send("begin", {
      to: "waiting", does: [["send", sendAfterBeginInWaiting]],
      now: {
        list: [
          { partition: 0, node: "n4", fallback: true }, { partition: 1, node: "n2", fallback: false },
          { partition: 2, node: "n3", fallback: false },
        ],
      },
    });
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 0, node: "n2", fallback: true }] }]],
      now: { "down.1": "n4", "list.0.node": "n2" },
    });
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 0, node: "n3", fallback: true }] }]],
      now: { "down.2": "n2", "list.0.node": "n3" },
    });
    chart.send("nodeGone:asked", {
      now: {
        "down.3": "n3",
        replies: [{ partition: 0, node: "n3", fallback: true, body: { kind: "error", reason: "offline", stamp: null } }],
      },
    });
    chart.send("reply:ok", { now: { "replies.1": repliesOk } });
    chart.send("reply:ok", {
      to: "stop", status: "done",
      now: { "replies.2": { partition: 2, node: "n3", fallback: false, body: { kind: "ok" } }, outcome: "met" },
    });
  });

  it("goes from waiting to stop on nodeGone, with reply (ok), after begin", () => {
    const chart = startChart(model, "firstDown").after("begin");
    chart.send("reply:ok", { now: { replies: [{ partition: 0, node: "n4", fallback: true, body: { kind: "ok" } }] } });
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 1, node: "n3", fallback: true }] }]],
      now: { "down.1": "n2", "list.1.node": "n3", "list.1.fallback": true },
    });
    chart.send("reply:ok", {
      now: { "replies.1": { partition: 1, node: "n3", fallback: true, body: { kind: "ok" } } },
    });
    chart.send("nodeGone:asked", {
      to: "stop", status: "done", does: [["send", { req: 7, to: [{ partition: 2, node: "n4", fallback: true }] }]],
      now: { "down.2": "n3", "list.2.node": "n4", "list.2.fallback": true, outcome: "outOfReach" },
    });
  });

  it("goes from waiting through repair to stop on reply and 500 ms", () => {
    const chart = startChart(model, "read").after("begin");
    chart.send("reply:ok", { now: { "replies.0": repliesN1 } });
    chart.send("reply:ok", {
      to: "repair", does: [["respond", { context: contextAfterReplyOk }]],
      now: {
        "replies.1": { partition: 1, node: "n2", fallback: false, body: { kind: "notFound", stamp: null } },
        outcome: "met",
      },
    });
    chart.send("reply:toAnother", {});
    chart.send("reply:ofStranger", {});
    chart.advance(500, {
      to: "stop", status: "done",
      does: [
        [
          "repair",
          {
            req: 7, to: [{ partition: 1, node: "n2", fallback: false, body: { kind: "notFound", stamp: null } }], body,
          },
        ],
      ],
    });
  });

  it("goes from repair to stop on reply", () => {
    const chart = startChart(model, "read").after("begin", "reply:ok", "reply:ok");
    chart.ignore("begin", "nodeGone:asked");
    chart.send("reply:ok", {
      to: "stop", status: "done", does: [["repair", repair]],
      now: { "replies.2": { partition: 2, node: "n3", fallback: false, body: { kind: "notFound", stamp: null } } },
    });
  });

  it("goes from waiting to stop on reply", () => {
    const chart = startChart(model, "read").after("begin");
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 0, node: "n4", fallback: true }] }]],
      now: { down: ["n1"], "list.0.node": "n4", "list.0.fallback": true },
    });
    chart.send("reply:refusal", { now: { replies: [repliesError] } });
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 1, node: "n3", fallback: true }] }]],
      now: { "down.1": "n2", "list.1.node": "n3", "list.1.fallback": true },
    });
    chart.send("reply:ok", {
      now: { "replies.1": { partition: 1, node: "n3", fallback: true, body: { kind: "notFound", stamp: null } } },
    });
    chart.send("reply:ok", {
      to: "stop", status: "done", does: [["respond", { context: contextAfterReplyOkInStop }]],
      now: {
        "replies.2": { partition: 2, node: "n3", fallback: false, body: { kind: "notFound", stamp: null } },
        outcome: "met",
      },
    });
  });

  it("goes from waiting through repair to stop on reply, with reply (refusal)", () => {
    const chart = startChart(model, "read").after("begin", "reply:ok");
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 1, node: "n4", fallback: true }] }]],
      now: { down: ["n2"], "list.1.node": "n4", "list.1.fallback": true },
    });
    chart.send("reply:ok", {
      to: "repair", does: [["respond", { context: contextAfterReplyOkInRepair }]],
      now: {
        "replies.1": { partition: 1, node: "n4", fallback: true, body: { kind: "notFound", stamp: null } },
        outcome: "met",
      },
    });
    chart.send("reply:refusal", {
      to: "stop", status: "done",
      now: {
        "replies.2": { partition: 2, node: "n3", fallback: false, body: { kind: "error", reason: "storage", stamp: null } },
      },
    });
  });

  it("changes replies and list on reply and nodeGone in waiting", () => {
    const chart = startChart(model, "read").after("begin", "nodeGone:asked");
    chart.send("reply:ok", { now: { "replies.0": { partition: 0, node: "n4", fallback: true, body } } });
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 1, node: "n3", fallback: true }] }]],
      now: { "down.1": "n2", "list.1.node": "n3", "list.1.fallback": true },
    });
    chart.send("reply:ok", {
      now: { "replies.1": { partition: 1, node: "n3", fallback: true, body: { kind: "notFound", stamp: null } } },
    });
  });

  it("goes from waiting through repair to stop on reply, after nodeGone (asked)", () => {
    const chart = startChart(model, "read").after("begin", "reply:ok", "nodeGone:asked");
    chart.send("nodeGone:asked", {
      does: [["send", { req: 7, to: [{ partition: 1, node: "n3", fallback: true }] }]],
      now: { "down.1": "n4", "list.1.node": "n3" },
    });
    chart.send("reply:ok", {
      to: "repair", does: [["respond", respondAfterReplyOk]],
      now: {
        "replies.1": { partition: 1, node: "n3", fallback: true, body: { kind: "notFound", stamp: null } },
        outcome: "met",
      },
    });
    chart.send("reply:ok", {
      to: "stop", status: "done",
      does: [
        [
          "repair",
          {
            req: 7, to: [{ partition: 2, node: "n3", fallback: false, body: { kind: "notFound", stamp: null } }], body,
          },
        ],
      ],
      now: { "replies.2": { partition: 2, node: "n3", fallback: false, body: { kind: "notFound", stamp: null } } },
    });
  });

  it("changes replies on reply in waiting", () => {
    const chart = startChart(model, "firstDown").after("begin", "nodeGone:asked");
    chart.send("reply:refusal", {
      now: {
        replies: [{ partition: 0, node: "n2", fallback: true, body: { kind: "error", reason: "storage", stamp: null } }],
      },
    });
  });

  it("goes from waiting to stop on nodeGone, after nodeGone (asked)", () => {
    const chart = startChart(model, "firstDown").after("begin", "nodeGone:asked");
    chart.send("reply:ok", { now: { replies: [{ partition: 0, node: "n2", fallback: true, body: { kind: "ok" } }] } });
    chart.send("reply:ok", { now: { "replies.1": repliesOk } });
    chart.send("nodeGone:asked", {
      to: "stop", status: "done", does: [["send", { req: 7, to: [{ partition: 2, node: "n2", fallback: true }] }]],
      now: { "down.2": "n3", "list.2.node": "n2", "list.2.fallback": true, outcome: "outOfReach" },
    });
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - init on begin
// - waiting on reply nodeGone after(requestTimeout)
// - repair on reply after(lateReplies)
