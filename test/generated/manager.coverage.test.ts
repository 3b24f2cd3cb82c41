// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum a6eb4717: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 00c83 0e795 11711 1c633 1c9bf 1e287 1e89e 24ed6 29a30
// 2d3f0 31015 32f9b 3600b 367f7 3973b 39c7e 3c1a0 3ca00 3d7c4 4224d 426bc 47de8 499f6 4dd18 4e014 52ad4 5a2ec 663bc
// 683ca 6af3a 6c9e3 6dcd5 75591 75812 7c16a 84cf2 8bb6b 8d5a5 8dd71 8df8f 8fe67 92f6e 931b0 94b40 961c9 98f30 99047
// 9b664 9f4d9 9ffa6 a6dee aa7b0 b1ff0 b6854 bb570 be52a c12f0 c143c c8529 cc553 d1d83 d40a8 d7233 dafe6 dba16 df080
// e04da e1bc0 e2e76 e3ad1 ecbf6 ede50 f78ef fa440
// Transitions without a test: none.
// Fingerprints of the code that no test checks: edf8b 0cd1f 8c2eb da7ae
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { managerModel as model } from "../coverage/models/manager.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({
  fields: [
    "features", "instance", "members", "newId", "self",
    {
      answers: [
        "instance", "members", "name",
        {
          state: [
            "enabled", "features", "id", "pending", "removed",
            {
              ensembles: ["created", "deleted", "leader", "name", "options", "views", { vsn: ["epoch", "seq"] }],
              members: [
                "access",
                {
                  nodes: ["incarnation", "instance", "leaving", "name"],
                  ring: ["owners", "partitions", "spacing", "version"], vsn: ["epoch", "seq"],
                },
              ],
            },
          ],
        },
      ],
      change: [
        "req", "target", "timeoutMs",
        {
          known: [
            "enabled", "features", "id", "pending", "removed",
            {
              ensembles: ["created", "deleted", "leader", "name", "options", "views", { vsn: ["epoch", "seq"] }],
              members: [
                "access",
                {
                  nodes: ["incarnation", "instance", "leaving", "name"],
                  ring: ["owners", "partitions", "spacing", "version"], vsn: ["epoch", "seq"],
                },
              ],
            },
          ],
        },
      ],
      record: [
        "phase",
        {
          state: [
            "enabled", "features", "id", "pending",
            {
              ensembles: ["created", "deleted", "leader", "name", "options", "views", { vsn: ["epoch", "seq"] }],
              members: [
                "access",
                {
                  nodes: ["incarnation", "instance", "leaving", "name"],
                  ring: ["owners", "partitions", "spacing", "version"], vsn: ["epoch", "seq"],
                },
              ],
              removed: ["incarnation", "name"],
            },
          ],
        },
      ],
      settings: [
        "changeTimeoutMs", "clockDrift", "electionJitterMs", "followerTimeoutMs", "gossipMs", "leaseMs",
        "pendingTimeoutMs", "prefollowTimeoutMs", "probeDelayMs", "quorumTimeoutMs", "ringPartitions", "tickMs",
      ],
    },
  ],
  calls: true, blockSideEffects: true,
});
const answerAlreadyEnabled = {
  req: 5, code: "ALREADY_ENABLED",
  message: "n2 is in a cluster cluster3 already: a cluster is enabled once, join n2 instead",
};
const answerInvalidArgument = { req: 6, code: "INVALID_ARGUMENT", message: "node n1 cannot join itself; name another node" };
const answerNotAMember = {
  req: 6, code: "NOT_A_MEMBER",
  message: "node n1 was removed from cluster cluster2: it holds nothing that counts any more. If a newer directory has replaced this one, put that back. Otherwise start it with an empty data directory",
};
const answerNotEnabled = { req: 6, code: "NOT_ENABLED", message: "node n2 is in no cluster: enable it first" };
const answerUnavailable = { req: 6, code: "UNAVAILABLE", message: "node n1 is starting; ask again" };
const nodesN0 = { name: "n0", incarnation: 1, instance: "00000000", leaving: false };
const nodesN1 = { name: "n1", incarnation: 1, instance: "11111111", leaving: false };
const nodesN2 = { name: "n2", incarnation: 1, instance: "22222222", leaving: false };
const ownersAfterClusterAnsweredAccepted = [
  "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1",
  "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2",
  "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1", "n2", "n1",
  "n2", "n1", "n2", "n1", "n2", "n1", "n2",
];
const ownersAfterClusterAnsweredProposal = [
  "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0",
  "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1",
  "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0", "n1", "n0",
  "n1", "n0", "n1", "n0", "n1", "n0", "n1",
];
const answersN3 = { name: "n3", instance: "22222222", members: [], state: null };
const ensemblesRoot = {
  name: "root", vsn: { epoch: 0, seq: 0 }, leader: "", views: [["n2"]], created: ["n2"], options: "{}", deleted: false,
};
const ensemblesAfterClusterAnsweredAccepted = [
  {
    name: "root", vsn: { epoch: 0, seq: 0 }, leader: "", views: [["n1", "n2"]], created: ["n1", "n2"], options: "{}",
    deleted: false,
  },
];
const ensemblesAfterClusterAnsweredProposal = [
  {
    name: "root", vsn: { epoch: 0, seq: 0 }, leader: "", views: [["n0", "n1"]], created: ["n0", "n1"], options: "{}",
    deleted: false,
  },
];
const ensemblesAfterTimer = [
  {
    name: "root", vsn: { epoch: 0, seq: 0 }, leader: "", views: [["n1"]], created: ["n1"], options: "{}",
    deleted: false,
  },
];
const known = {
  id: "cluster3", enabled: true,
  members: {
    vsn: { epoch: 1, seq: 2 }, nodes: [{ name: "n1", incarnation: 1, instance: "00000000", leaving: false }, nodesN2],
    ring: { version: 1, partitions: 64, owners: Array.from({ length: 64 }, () => ("n2")), spacing: 3 }, access: [],
  },
  ensembles: [ensemblesRoot], pending: [], removed: [], features: [],
};
const stateAfterClusterAnsweredProposal = {
  id: "cluster6", enabled: false,
  members: {
    vsn: { epoch: 0, seq: 1 }, nodes: [nodesN0, nodesN1],
    ring: { version: 1, partitions: 64, owners: ownersAfterClusterAnsweredProposal, spacing: 3 }, access: [],
  },
  ensembles: ensemblesAfterClusterAnsweredProposal, pending: [], removed: [], features: [],
};
const stateAfterClusterAnsweredProposalForOthe = {
  id: "cluster6", enabled: false,
  members: {
    vsn: { epoch: 0, seq: 1 }, nodes: [nodesN0, { name: "n1", incarnation: 1, instance: "99999999", leaving: false }],
    ring: { version: 1, partitions: 64, owners: ownersAfterClusterAnsweredProposal, spacing: 3 }, access: [],
  },
  ensembles: ensemblesAfterClusterAnsweredProposal, pending: [], removed: [], features: [],
};
const stateAfterGossipedEnsemble = {
  id: "cluster2", enabled: true,
  members: {
    vsn: { epoch: 1, seq: 2 }, nodes: [nodesN1, nodesN2],
    ring: { version: 1, partitions: 64, owners: Array.from({ length: 64 }, () => ("n2")), spacing: 3 }, access: [],
  },
  ensembles: [
    {
      name: "orders", vsn: { epoch: 1, seq: 1 }, leader: "n2", views: [["n2"]], created: ["n2"], options: "{}",
      deleted: false,
    },
  ],
  pending: [], removed: [], features: [],
};
const stateAfterGossipedLeaving = {
  id: "cluster2", enabled: true,
  members: {
    vsn: { epoch: 1, seq: 3 }, nodes: [{ name: "n1", incarnation: 1, instance: "11111111", leaving: true }, nodesN2],
    ring: { version: 1, partitions: 64, owners: Array.from({ length: 64 }, () => ("n2")), spacing: 3 }, access: [],
  },
  ensembles: [ensemblesRoot], pending: [], removed: [], features: [],
};
const stateAfterGossipedNamed = {
  id: "cluster2", enabled: true,
  members: {
    vsn: { epoch: 1, seq: 2 }, nodes: [nodesN1, nodesN2],
    ring: { version: 1, partitions: 64, owners: Array.from({ length: 64 }, () => ("n2")), spacing: 3 }, access: [],
  },
  ensembles: [ensemblesRoot], pending: [], removed: [], features: [],
};
const stateAfterGossipedStaying = {
  id: "cluster2", enabled: true,
  members: {
    vsn: { epoch: 1, seq: 4 }, nodes: [nodesN1, nodesN2],
    ring: { version: 1, partitions: 64, owners: Array.from({ length: 64 }, () => ("n2")), spacing: 3 }, access: [],
  },
  ensembles: [ensemblesRoot], pending: [], removed: [], features: [],
};
const stateAfterReportedEnsemble = {
  id: "cluster2", enabled: true,
  members: {
    vsn: { epoch: 1, seq: 2 }, nodes: [nodesN1, nodesN2],
    ring: { version: 1, partitions: 64, owners: Array.from({ length: 64 }, () => ("n2")), spacing: 3 }, access: [],
  },
  ensembles: [
    {
      name: "orders", vsn: { epoch: 1, seq: 2 }, leader: "n2", views: [["n2"]], created: ["n2"], options: "{}",
      deleted: false,
    },
  ],
  pending: [], removed: [], features: [],
};
const stateAfterTimer = {
  id: "cluster1", enabled: false,
  members: {
    vsn: { epoch: 0, seq: 1 }, nodes: [nodesN1],
    ring: { version: 1, partitions: 64, owners: Array.from({ length: 64 }, () => ("n1")) }, access: [],
  },
  ensembles: ensemblesAfterTimer, pending: [], removed: [], features: [],
};
const stateAfterTimerInEnabledResting = {
  id: "cluster1", enabled: true,
  members: {
    vsn: { epoch: 0, seq: 1 }, nodes: [nodesN1],
    ring: { version: 1, partitions: 64, owners: Array.from({ length: 64 }, () => ("n1")) }, access: [],
  },
  ensembles: ensemblesAfterTimer, pending: [], removed: [], features: [],
};
const stateAfterTimerInFormingAsking = {
  id: "cluster1", enabled: false,
  members: {
    vsn: { epoch: 0, seq: 1 }, nodes: [nodesN1, nodesN2],
    ring: { version: 1, partitions: 64, owners: ownersAfterClusterAnsweredAccepted }, access: [],
  },
  ensembles: ensemblesAfterClusterAnsweredAccepted, pending: [], removed: [], features: [],
};
const stateCluster3 = {
  id: "cluster3", enabled: true,
  members: {
    vsn: { epoch: 1, seq: 2 }, nodes: [nodesN2],
    ring: { version: 1, partitions: 64, owners: Array.from({ length: 64 }, () => ("n2")), spacing: 3 }, access: [],
  },
  ensembles: [ensemblesRoot], pending: [], removed: [], features: [],
};
const stateCluster5 = {
  id: "cluster5", enabled: false,
  members: {
    vsn: { epoch: 0, seq: 1 }, nodes: [nodesN1, nodesN2],
    ring: { version: 1, partitions: 64, owners: ownersAfterClusterAnsweredAccepted, spacing: 3 }, access: [],
  },
  ensembles: ensemblesAfterClusterAnsweredAccepted, pending: [], removed: [], features: [],
};
const change = { req: 0, target: "n2", known: stateCluster3 };
const recordCluster5 = { phase: "accepted", state: stateCluster5 };
const recordCluster6 = { phase: "accepted", state: stateAfterClusterAnsweredProposal };
const spread = { state: stateAfterReportedEnsemble };
const toAnswered = ["loaded:second", "clusterAnswered:otherCluster", "clusterAnswered:proposal"];
const toAwaiting = ["loaded:nothing", "enable:first", "clusterAnswered:lostPlace", "joinAnswered:withoutMe"];

describe("manager", () => {
  it("starts", () => {
    startChart(model).is("loading", {
      does: ["load"],
      context: {
        self: "n1", instance: "11111111", newId: "cluster1", features: [],
        settings: {
          tickMs: 100, leaseMs: 300, clockDrift: 0.01, followerTimeoutMs: 450, electionJitterMs: 200,
          prefollowTimeoutMs: 200, pendingTimeoutMs: 1000, probeDelayMs: 100, quorumTimeoutMs: 300,
          changeTimeoutMs: 5000, gossipMs: 4000, ringPartitions: 64,
        },
        members: [], record: null, change: null, answers: [],
      },
    });
  });

  it("goes from loading through forming.asking and removed to stopped on loaded, clusterAnswered and stop", () => {
    const chart = startChart(model);
    chart.send("loaded:alone", {
      to: "forming.asking", does: [["askCluster", { node: "" }], "notifyMembers"], now: { members: ["n1"] },
    });
    chart.send("clusterAnswered:accepted", {
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1"], state: stateCluster5 } },
    });
    chart.send("clusterAnswered:none", { to: "answered", now: { "answers.0.state": null } });
    chart.advance(37.5, {
      to: "forming.asking", does: ["save", ["askCluster", { node: "" }], "notifyMembers"],
      now: { record: { phase: "accepted", state: stateAfterTimer }, answers: [] },
    });
    chart.send("clusterAnswered:takenIn", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: {
        "record.phase": "member", "record.state.enabled": true, "record.state.members.vsn": { epoch: 1, seq: 2 },
        "record.state.members.nodes.1": nodesN2,
        "record.state.members.ring.owners": Array.from({ length: 64 }, () => ("n2")),
        "record.state.members.ring.spacing": 3, "record.state.ensembles.0.views": [["n2"]],
        "record.state.ensembles.0.created": ["n2"],
      },
    });
    chart.send("gossiped:leaving", {
      to: "leaving.resting", does: ["save", "apply", "gossip"],
      now: { "record.state.members.vsn.seq": 3, "record.state.members.nodes.0.leaving": true },
    });
    chart.send("gossiped:staying", {
      to: "enabled.resting", does: ["save", "apply", "gossip"],
      now: { "record.state.members.vsn.seq": 4, "record.state.members.nodes.0.leaving": false },
    });
    chart.send("gossiped:removal", {
      to: "removed", tags: [], does: ["save", "apply", "reportRemoval"],
      now: { "record.phase": "removed", "record.state.removed": [{ name: "n1", incarnation: 1 }] },
    });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
    chart.ignore("clusterAnswered:otherCluster");
  });

  it("ignores enable, gossiped and stop in stopped", () => {
    const chart = startChart(model).after(
      "loaded:alone", "clusterAnswered:accepted", "clusterAnswered:none", "37.5 ms", "clusterAnswered:takenIn",
      "gossiped:leaving", "gossiped:staying", "gossiped:removal", "stop",
    );
    chart.ignore(
      "enable:first", "gossiped:named", "join:toN2", "joinAnswered:takenIn", "loaded:nothing", "reported:nothingNew",
      "settingsChanged:slowerGossip", "stop",
    );
  });

  it("goes from loading through disabled to enabled.resting on loaded and gossiped", () => {
    const chart = startChart(model);
    chart.send("loaded:nothing", { to: "disabled" });
    chart.send("gossiped:named", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed } },
    });
    chart.send("gossiped:foreign", {});
    chart.send("join:toN2", {
      does: [["answer", { req: 6, code: "ALREADY_MEMBER", message: "n1 is in the cluster of n2 already" }]],
    });
    chart.send("reported:nothingNew", {});
    chart.send("gossiped:ensemble", {
      does: ["save", "apply"],
      now: {
        "record.state.ensembles.0.name": "orders", "record.state.ensembles.0.vsn": { epoch: 1, seq: 1 },
        "record.state.ensembles.0.leader": "n2", "record.state.ensembles.1": ensemblesRoot,
      },
    });
    chart.send("join:toItself", { does: [["answer", answerInvalidArgument]] });
    chart.send("reported:ensemble", {
      does: ["save", "apply", ["spread", spread]], now: { "record.state.ensembles.0.vsn.seq": 2 },
    });
    chart.send("enable:first", {
      does: [["answer", { req: 5, code: "ALREADY_ENABLED", message: "node n1 is in cluster cluster2" }]],
    });
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
  });

  it("goes from loading to stopped on loaded, clusterAnswered and stop", () => {
    const chart = startChart(model);
    chart.send("loaded:accepted", {
      to: "forming.asking", does: [["askCluster", { node: "" }], "notifyMembers"],
      now: { members: ["n1", "n2"], record: recordCluster5 },
    });
    chart.advance(300, {
      does: [
        ["reportWait", { reason: "n2 did not answer. The first start needs all of n1, n2" }],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
    });
    chart.send("clusterAnswered:accepted", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true },
    });
    chart.send("gossiped:nothingNew", {});
    chart.advance(4000, { does: ["gossip"] });
    chart.ignore("clusterAnswered:otherCluster", "joinAnswered:takenIn", "loaded:nothing");
    chart.send("gossiped:named", {
      does: ["save", "apply"],
      now: {
        "record.state.members.vsn": { epoch: 1, seq: 2 },
        "record.state.members.ring.owners": Array.from({ length: 64 }, () => ("n2")),
        "record.state.ensembles.0.views": [["n2"]], "record.state.ensembles.0.created": ["n2"],
      },
    });
    chart.send("gossiped:staying", { does: ["save", "apply"], now: { "record.state.members.vsn.seq": 4 } });
    chart.send("gossiped:leaving", {});
    chart.send("stop", { to: "stopped", status: "done", tags: [], does: ["close"] });
  });

  it("goes from loading through enabled.resting and leaving.resting to removed on loaded and gossiped", () => {
    const chart = startChart(model);
    chart.send("loaded:member", {
      to: "enabled.resting", tags: ["member"], does: ["apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed } },
    });
    chart.send("gossiped:leaving", {
      to: "leaving.resting", does: ["save", "apply", "gossip"],
      now: { "record.state.members.vsn.seq": 3, "record.state.members.nodes.0.leaving": true },
    });
    chart.send("gossiped:removal", {
      to: "removed", tags: [], does: ["save", "apply", "reportRemoval"],
      now: { "record.phase": "removed", "record.state.removed": [{ name: "n1", incarnation: 1 }] },
    });
    chart.send("enable:first", {
      does: [
        [
          "answer",
          {
            req: 5, code: "NOT_A_MEMBER",
            message: "node n1 was removed from cluster cluster2: it holds nothing that counts any more. If a newer directory has replaced this one, put that back. Otherwise start it with an empty data directory",
          },
        ],
      ],
    });
    chart.send("join:toN2", { does: [["answer", answerNotAMember]] });
    chart.ignore(
      "clusterAnswered:otherCluster", "gossiped:named", "joinAnswered:takenIn", "loaded:nothing", "reported:nothingNew",
    );
    chart.send("join:toItself", { does: [["answer", answerNotAMember]] });
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
  });

  it("goes from loading to removed on loaded", () => {
    const chart = startChart(model);
    chart.send("loaded:removed", {
      to: "removed", does: ["reportRemoval"], now: { record: { phase: "removed", state: stateAfterGossipedNamed } },
    });
  });

  it("goes from loading to leaving.resting on loaded, clusterAnswered and gossiped", () => {
    const chart = startChart(model);
    chart.send("enable:first", {
      does: [["answer", { req: 5, code: "UNAVAILABLE", message: "node n1 is starting; ask again" }]],
    });
    chart.send("join:toN2", { does: [["answer", answerUnavailable]] });
    chart.send("loaded:first", {
      to: "forming.asking", does: [["askCluster", { node: "" }], "notifyMembers"], now: { members: ["n1", "n2"] },
    });
    chart.send("clusterAnswered:otherCluster", {
      to: "answered",
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: stateCluster3 } },
    });
    chart.advance(37.5, { to: "requesting", does: [["askRoot", { req: 0, known: stateCluster3 }]], now: { change } });
    chart.send("joinAnswered:takenIn", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 0, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed }, change: null, answers: [] },
    });
    chart.send("gossiped:leaving", {
      to: "leaving.resting", does: ["save", "apply", "gossip"],
      now: { "record.state.members.vsn.seq": 3, "record.state.members.nodes.0.leaving": true },
    });
    chart.send("gossiped:named", {});
    chart.send("reported:nothingNew", {});
    chart.send("reported:ensemble", {
      does: ["save", "apply", ["spread", spread]],
      now: {
        "record.state.ensembles.0.name": "orders", "record.state.ensembles.0.vsn": { epoch: 1, seq: 2 },
        "record.state.ensembles.0.leader": "n2", "record.state.ensembles.1": ensemblesRoot,
      },
    });
  });

  it("goes from loading to leaving.resting on loaded, 300 ms and gossiped", () => {
    const chart = startChart(model);
    chart.send("loaded:second", {
      to: "forming.asking", does: [["askCluster", { node: "" }], "notifyMembers"], now: { members: ["n0", "n1"] },
    });
    chart.send("clusterAnswered:proposal", {
      does: ["save", "notifyMembers"],
      now: {
        record: recordCluster6,
        "answers.0": { name: "n0", instance: "00000000", members: ["n0", "n1"], state: stateAfterClusterAnsweredProposal },
      },
    });
    chart.advance(300, {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
    chart.send("join:toN2", {
      does: [
        [
          "answer",
          {
            req: 6, code: "ALREADY_ENABLED",
            message: "n1 is in cluster cluster6, and n2 is not: a node is in one cluster, so let n2 join n1",
          },
        ],
      ],
    });
    chart.send("gossiped:leaving", {
      to: "leaving.resting", does: ["save", "apply", "gossip"],
      now: {
        "record.state.members.vsn": { epoch: 1, seq: 3 },
        "record.state.members.nodes": [{ name: "n1", incarnation: 1, instance: "11111111", leaving: true }, nodesN2],
        "record.state.members.ring.owners": Array.from({ length: 64 }, () => ("n2")),
        "record.state.ensembles.0.views": [["n2"]], "record.state.ensembles.0.created": ["n2"],
      },
    });
  });

  it("stays in leaving.resting on enable, join and gossiped", () => {
    const chart = startChart(model).after(
      "loaded:second", "clusterAnswered:proposal", "300 ms", "join:toN2", "gossiped:leaving",
    );
    chart.send("enable:first", {
      does: [
        [
          "answer", { req: 5, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("join:toN2", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.advance(4000, { does: ["gossip"] });
    chart.ignore("clusterAnswered:otherCluster", "joinAnswered:takenIn", "loaded:nothing");
    chart.send("gossiped:foreign", {});
    chart.send("gossiped:nothingNew", {});
  });

  it("goes from loading through forming.asking and leaving.resting to stopped on loaded, gossiped and stop", () => {
    const chart = startChart(model);
    chart.send("loaded:acceptedWithOtherOptions", {
      to: "forming.asking", does: [["askCluster", { node: "" }], "notifyMembers"],
      now: { members: ["n1", "n2"], record: recordCluster5 },
    });
    chart.send("gossiped:named", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: {
        "record.phase": "member", "record.state.enabled": true, "record.state.members.vsn": { epoch: 1, seq: 2 },
        "record.state.members.ring.owners": Array.from({ length: 64 }, () => ("n2")),
        "record.state.ensembles.0.views": [["n2"]], "record.state.ensembles.0.created": ["n2"],
      },
    });
    chart.send("gossiped:leaving", {
      to: "leaving.resting", does: ["save", "apply", "gossip"],
      now: { "record.state.members.vsn.seq": 3, "record.state.members.nodes.0.leaving": true },
    });
    chart.send("gossiped:ensemble", {
      does: ["save", "apply"],
      now: {
        "record.state.ensembles.0.name": "orders", "record.state.ensembles.0.vsn": { epoch: 1, seq: 1 },
        "record.state.ensembles.0.leader": "n2", "record.state.ensembles.1": ensemblesRoot,
      },
    });
    chart.send("gossiped:leaving", {});
    chart.send("join:toItself", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
    chart.send("stop", { to: "stopped", status: "done", tags: [], does: ["close"] });
  });

  it("goes from loading to stopped on stop", () => {
    const chart = startChart(model);
    chart.ignore("clusterAnswered:otherCluster", "gossiped:named", "joinAnswered:takenIn", "reported:ensemble");
    chart.send("join:toItself", { does: [["answer", answerUnavailable]] });
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from forming.asking to enabled.resting on clusterAnswered, with clusterAnswered (ofItself)", () => {
    const chart = startChart(model).after("loaded:alone");
    chart.advance(300, {
      does: ["save", ["askCluster", { node: "" }], "notifyMembers"],
      now: { record: { phase: "accepted", state: stateAfterTimer } },
    });
    chart.send("clusterAnswered:ofItself", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true },
    });
  });

  it("goes from disabled through joining.asking to enabled.resting on join and gossiped", () => {
    const chart = startChart(model).after("loaded:nothing");
    chart.send("join:toN2", {
      to: "joining.asking", does: [["askCluster", { node: "n2" }]],
      now: { change: { req: 6, target: "n2", known: null, timeoutMs: 2500 } },
    });
    chart.send("gossiped:named", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 6, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed }, change: null },
    });
  });

  it("goes from forming.asking through answered to enabled.resting on clusterAnswered", () => {
    const chart = startChart(model).after("loaded:alone");
    chart.send("clusterAnswered:ofStranger", { to: "answered", now: { answers: [answersN3] } });
    chart.send("gossiped:foreign", {});
    chart.send("clusterAnswered:otherCluster", {
      now: {
        "answers.0.name": "n2", "answers.0.members": ["n1"], "answers.0.state": stateCluster3, "answers.1": answersN3,
      },
    });
    chart.send("clusterAnswered:lostPlace", {
      now: {
        "answers.0.state.members.nodes": [{ name: "n1", incarnation: 1, instance: "00000000", leaving: false }, nodesN2],
      },
    });
    chart.send("clusterAnswered:ofItself", {});
    chart.send("enable:first", {
      does: [
        [
          "answer", { req: 5, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("join:toN2", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.ignore("joinAnswered:takenIn", "loaded:nothing", "reported:ensemble");
    chart.send("clusterAnswered:takenIn", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed }, answers: [] },
    });
  });

  it("goes from disabled to enabled.resting on enable, clusterAnswered and gossiped", () => {
    const chart = startChart(model).after("loaded:nothing");
    chart.send("gossiped:foreign", {});
    chart.send("enable:first", {
      to: "enabling", does: [["askCluster", { node: "" }]],
      now: { change: { req: 5, target: "", known: null, timeoutMs: 2500 } },
    });
    chart.send("clusterAnswered:lostPlace", {
      to: "requesting", does: [["askRoot", { req: 5, known, timeoutMs: 2500 }]],
      now: { "change.target": "n2", "change.known": known },
    });
    chart.send("joinAnswered:refused", {
      to: "disabled", does: [["answer", { req: 5, code: "UNAVAILABLE", message: "test" }]], now: { change: null },
    });
    chart.send("join:toItself", { does: [["answer", answerInvalidArgument]] });
    chart.ignore("clusterAnswered:otherCluster", "joinAnswered:takenIn", "loaded:nothing", "reported:ensemble");
    chart.send("gossiped:ensemble", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedEnsemble } },
    });
  });

  it("goes from loading to forming.asking on loaded", () => {
    const chart = startChart(model);
    chart.send("loaded:first", {
      to: "forming.asking", does: [["askCluster", { node: "" }], "notifyMembers"], now: { members: ["n1", "n2"] },
    });
    chart.send("clusterAnswered:noneWithoutMembers", {
      now: { answers: [{ name: "n2", instance: "22222222", members: [], state: null }] },
    });
    chart.advance(300, {
      does: [
        [
          "reportWait",
          {
            reason: "n2 was started with the members (none), this node with n1, n2: name the same ones everywhere",
          },
        ],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:noneWithOtherMembers", {
      now: { answers: [{ name: "n2", instance: "22222222", members: ["n2", "n3"], state: null }] },
    });
    chart.send("clusterAnswered:ofStranger", { now: { "answers.1": answersN3 } });
    chart.advance(300, {
      does: [
        [
          "reportWait",
          {
            reason: "n2 was started with the members n2, n3, this node with n1, n2: name the same ones everywhere",
          },
        ],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:ofItself", {});
  });

  it("returns to forming.asking through answered on clusterAnswered and 37.5 ms, with clusterAnswered (lostPlace)", () => {
    const chart = startChart(model).after(
      "loaded:first", "clusterAnswered:noneWithoutMembers", "300 ms", "clusterAnswered:noneWithOtherMembers",
      "clusterAnswered:ofStranger", "300 ms", "clusterAnswered:ofItself",
    );
    chart.ignore("joinAnswered:takenIn", "loaded:nothing", "reported:ensemble");
    chart.send("clusterAnswered:lostPlace", {
      to: "answered", now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: known } },
    });
    chart.send("clusterAnswered:accepted", {
      now: {
        "answers.0.state.id": "cluster5", "answers.0.state.enabled": false,
        "answers.0.state.members.vsn": { epoch: 0, seq: 1 }, "answers.0.state.members.nodes.0.instance": "11111111",
        "answers.0.state.members.ring.owners": ownersAfterClusterAnsweredAccepted,
        "answers.0.state.ensembles.0.views": [["n1", "n2"]], "answers.0.state.ensembles.0.created": ["n1", "n2"],
      },
    });
    chart.advance(37.5, {
      to: "forming.asking",
      does: [
        ["reportWait", { reason: "waiting for n1 to make the cluster" }], ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
  });

  it("goes from forming.asking to answered on clusterAnswered, with clusterAnswered (proposal)", () => {
    const chart = startChart(model).after("loaded:second");
    chart.send("clusterAnswered:proposalForOtherDirectory", {
      now: {
        "answers.0": {
          name: "n0", instance: "00000000", members: ["n0", "n1"], state: stateAfterClusterAnsweredProposalForOthe,
        },
      },
    });
    chart.advance(300, {
      does: [
        [
          "reportWait",
          {
            reason: "a data directory was lost during the first start. Nothing was stored by then: empty the directories of n0, n1, and start them again",
          },
        ],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:proposalWithOtherMembers", {
      now: {
        "answers.0": { name: "n0", instance: "00000000", members: ["n0", "n3"], state: stateAfterClusterAnsweredProposal },
      },
    });
    chart.send("clusterAnswered:takenIn", {
      to: "answered",
      now: {
        "answers.1": { name: "n2", instance: "22222222", members: ["n0", "n1"], state: stateAfterGossipedNamed },
      },
    });
    chart.send("clusterAnswered:proposal", {
      does: ["save", "notifyMembers"], now: { record: recordCluster6, "answers.0.members.1": "n1" },
    });
  });

  it("goes from answered to enabled.resting on 37.5 ms", () => {
    const chart = startChart(model).after(
      "loaded:second", "clusterAnswered:proposalForOtherDirectory", "300 ms",
      "clusterAnswered:proposalWithOtherMembers", "clusterAnswered:takenIn", "clusterAnswered:proposal",
    );
    chart.advance(37.5, {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from forming.asking to enabled.resting on gossiped, with gossiped (ensemble)", () => {
    const chart = startChart(model).after("loaded:second");
    chart.send("clusterAnswered:noneOfProposer", {
      now: { answers: [{ name: "n0", instance: "00000000", members: ["n0", "n1"], state: null }] },
    });
    chart.advance(300, {
      does: [
        ["reportWait", { reason: "waiting for n0 to make the cluster" }], ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:none", {
      now: { answers: [{ name: "n2", instance: "22222222", members: ["n0", "n1"], state: null }] },
    });
    chart.send("enable:first", {
      does: [
        [
          "answer", { req: 5, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("gossiped:foreign", {});
    chart.send("gossiped:ensemble", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedEnsemble }, answers: [] },
    });
  });

  it("goes from forming.asking through enabled.resting to leaving.resting on gossiped", () => {
    const chart = startChart(model).after("loaded:accepted");
    chart.send("clusterAnswered:otherCluster", {
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: stateCluster3 } },
    });
    chart.advance(300, {
      does: [
        [
          "reportWait",
          { reason: "there are two clusters of this name: n2 is in cluster3, this node helps to make cluster5" },
        ],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("gossiped:nothingNew", {});
    chart.send("clusterAnswered:lostPlace", {
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: known } },
    });
    chart.send("gossiped:leaving", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: {
        "record.phase": "member", "record.state.enabled": true, "record.state.members.vsn": { epoch: 1, seq: 3 },
        "record.state.members.nodes.0.leaving": true,
        "record.state.members.ring.owners": Array.from({ length: 64 }, () => ("n2")),
        "record.state.ensembles.0.views": [["n2"]], "record.state.ensembles.0.created": ["n2"], answers: [],
      },
    });
    chart.send("gossiped:named", { to: "leaving.resting", does: ["save", "apply", "gossip"] });
  });

  it("goes from disabled through enabled.resting to leaving.resting on gossiped", () => {
    const chart = startChart(model).after("loaded:nothing");
    chart.send("gossiped:leaving", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedLeaving } },
    });
    chart.send("gossiped:foreign", { to: "leaving.resting", does: ["save", "apply", "gossip"] });
  });

  it("goes from disabled to enabled.resting on gossiped", () => {
    const chart = startChart(model).after("loaded:nothing");
    chart.send("gossiped:staying", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedStaying } },
    });
  });

  it("goes from disabled to stopped on stop", () => {
    const chart = startChart(model).after("loaded:nothing");
    chart.send("gossiped:removal", {});
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from forming.asking to enabled.resting on gossiped, with gossiped (staying)", () => {
    const chart = startChart(model).after("loaded:first");
    chart.send("gossiped:staying", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedStaying } },
    });
  });

  it("goes from forming.asking to stopped on stop", () => {
    const chart = startChart(model).after("loaded:first");
    chart.send("gossiped:removal", {});
    chart.send("join:toN2", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("join:toItself", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("returns to forming.asking through answered on clusterAnswered and 37.5 ms, with clusterAnswered (ofStranger)", () => {
    const chart = startChart(model).after("loaded:first");
    chart.advance(300, {
      does: [
        ["reportWait", { reason: "n2 did not answer. The first start needs all of n1, n2" }],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
    });
    chart.send("clusterAnswered:ofStranger", { now: { answers: [answersN3] } });
    chart.advance(300, {
      does: [
        ["reportWait", { reason: "n2 did not answer. The first start needs all of n1, n2" }],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:otherCluster", {
      to: "answered",
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: stateCluster3 } },
    });
    chart.send("clusterAnswered:none", { now: { "answers.0.state": null } });
    chart.send("clusterAnswered:ofStranger", { now: { "answers.1": answersN3 } });
    chart.advance(37.5, {
      to: "forming.asking", does: ["save", ["askCluster", { node: "" }], "notifyMembers"],
      now: { record: { phase: "accepted", state: stateAfterTimerInFormingAsking }, answers: [] },
    });
    chart.send("clusterAnswered:none", {
      now: { answers: [{ name: "n2", instance: "22222222", members: ["n1", "n2"], state: null }] },
    });
    chart.advance(300, {
      does: [
        ["reportWait", { reason: "waiting for n1 to make the cluster" }], ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
  });

  it("goes from forming.asking through answered to enabled.resting on clusterAnswered and gossiped, with gossiped (named)", () => {
    const chart = startChart(model).after("loaded:alone");
    chart.send("clusterAnswered:ofItself", { to: "answered" });
    chart.send("gossiped:named", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed } },
    });
  });

  it("goes from disabled through enabling to enabled.resting on enable, clusterAnswered and gossiped", () => {
    const chart = startChart(model).after("loaded:nothing");
    chart.send("enable:first", {
      to: "enabling", does: [["askCluster", { node: "" }]],
      now: { change: { req: 5, target: "", known: null, timeoutMs: 2500 } },
    });
    chart.send("clusterAnswered:clusterOfStranger", {
      to: "disabled",
      does: [
        [
          "answer",
          {
            req: 5, code: "ALREADY_ENABLED",
            message: "n3 is in a cluster cluster4 already: a cluster is enabled once, join n3 instead",
          },
        ],
      ],
      now: { change: null },
    });
    chart.send("enable:first", {
      to: "enabling", does: [["askCluster", { node: "" }]],
      now: { change: { req: 5, target: "", known: null, timeoutMs: 2500 } },
    });
    chart.send("clusterAnswered:clusterOfItself", {});
    chart.send("gossiped:named", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed }, change: null },
    });
  });

  it("goes from joining.asking to enabled.resting on clusterAnswered, join and 300 ms", () => {
    const chart = startChart(model).after("loaded:nothing", "join:toN2");
    chart.send("clusterAnswered:accepted", {
      to: "disabled", does: [["answer", answerNotEnabled]], now: { change: null },
    });
    chart.send("join:toN2", {
      to: "joining.asking", does: [["askCluster", { node: "n2" }]],
      now: { change: { req: 6, target: "n2", known: null, timeoutMs: 2500 } },
    });
    chart.send("clusterAnswered:otherCluster", {
      to: "requesting", does: [["askRoot", { req: 6, known: stateCluster3, timeoutMs: 2500 }]],
      now: { "change.known": stateCluster3 },
    });
    chart.send("joinAnswered:withoutMe", { to: "awaiting" });
    chart.advance(2500, {
      to: "disabled",
      does: [
        [
          "answer",
          {
            req: 6, code: "UNKNOWN_OUTCOME",
            message: "it is not known whether n1 was taken in; if it was, it will notice by itself. Joining again is safe",
          },
        ],
      ],
      now: { change: null },
    });
    chart.send("enable:first", {
      to: "enabling", does: [["askCluster", { node: "" }]],
      now: { change: { req: 5, target: "", known: null, timeoutMs: 2500 } },
    });
    chart.send("gossiped:foreign", {});
    chart.advance(300, {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 5, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterTimerInEnabledResting }, change: null },
    });
  });

  it("goes from joining.asking through disabled to enabling on 2500 ms, enable and clusterAnswered", () => {
    const chart = startChart(model).after("loaded:nothing", "join:toN2");
    chart.send("clusterAnswered:clusterOfStranger", {});
    chart.send("gossiped:foreign", {});
    chart.advance(2500, {
      to: "disabled",
      does: [
        [
          "answer", { req: 6, code: "UNAVAILABLE", message: "node n2 did not answer: is it up, and its name right?" },
        ],
      ],
      now: { change: null },
    });
    chart.send("enable:first", {
      to: "enabling", does: [["askCluster", { node: "" }]],
      now: { change: { req: 5, target: "", known: null, timeoutMs: 2500 } },
    });
    chart.send("clusterAnswered:accepted", {
      to: "disabled",
      does: [
        [
          "answer",
          {
            req: 5, code: "ALREADY_ENABLED",
            message: "n2 is in a cluster cluster5 already: a cluster is enabled once, join n2 instead",
          },
        ],
      ],
      now: { change: null },
    });
    chart.send("enable:first", {
      to: "enabling", does: [["askCluster", { node: "" }]],
      now: { change: { req: 5, target: "", known: null, timeoutMs: 2500 } },
    });
    chart.send("clusterAnswered:none", {});
  });

  it("stays in enabling on enable", () => {
    const chart = startChart(model).after(
      "loaded:nothing", "join:toN2", "clusterAnswered:clusterOfStranger", "gossiped:foreign", "2500 ms", "enable:first",
      "clusterAnswered:accepted", "enable:first", "clusterAnswered:none",
    );
    chart.send("enable:first", {
      does: [
        [
          "answer", { req: 5, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
  });

  it("goes from enabling through disabled to joining.asking on clusterAnswered and join", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first");
    chart.send("join:toN2", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.ignore("joinAnswered:takenIn", "loaded:nothing", "reported:ensemble");
    chart.send("clusterAnswered:otherCluster", {
      to: "disabled", does: [["answer", answerAlreadyEnabled]], now: { change: null },
    });
    chart.send("join:toN2", {
      to: "joining.asking", does: [["askCluster", { node: "n2" }]],
      now: { change: { req: 6, target: "n2", known: null, timeoutMs: 2500 } },
    });
    chart.send("enable:first", {
      does: [
        [
          "answer", { req: 5, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
  });

  it("goes from enabling to awaiting on clusterAnswered, join and joinAnswered", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first", "join:toN2");
    chart.send("clusterAnswered:otherCluster", {
      to: "disabled", does: [["answer", answerAlreadyEnabled]], now: { change: null },
    });
    chart.send("join:toN2", {
      to: "joining.asking", does: [["askCluster", { node: "n2" }]],
      now: { change: { req: 6, target: "n2", known: null, timeoutMs: 2500 } },
    });
    chart.send("enable:first", {
      does: [
        [
          "answer", { req: 5, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("join:toN2", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.ignore("joinAnswered:takenIn", "loaded:nothing", "reported:ensemble");
    chart.send("clusterAnswered:lostPlace", {
      to: "requesting", does: [["askRoot", { req: 6, known, timeoutMs: 2500 }]], now: { "change.known": known },
    });
    chart.send("joinAnswered:earlier", {});
    chart.send("joinAnswered:inDoubtWithMe", { to: "awaiting" });
  });

  it("goes from forming.asking to enabled.resting on clusterAnswered, with clusterAnswered (otherCluster)", () => {
    const chart = startChart(model).after("loaded:second", "clusterAnswered:proposal");
    chart.send("clusterAnswered:otherCluster", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from enabling to enabled.resting on clusterAnswered, joinAnswered and gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first");
    chart.send("clusterAnswered:takenIn", {
      to: "requesting", does: [["askRoot", { req: 5, known: stateAfterGossipedNamed, timeoutMs: 2500 }]],
      now: { "change.target": "n2", "change.known": stateAfterGossipedNamed },
    });
    chart.send("joinAnswered:inDoubt", { to: "awaiting" });
    chart.ignore("clusterAnswered:otherCluster", "joinAnswered:takenIn", "loaded:nothing", "reported:ensemble");
    chart.send("enable:first", {
      does: [
        [
          "answer", { req: 5, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("gossiped:named", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 5, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed }, change: null },
    });
  });

  it("goes from enabling through disabled to enabled.resting on clusterAnswered, enable and gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first");
    chart.send("clusterAnswered:proposal", {
      to: "disabled",
      does: [
        [
          "answer",
          {
            req: 5, code: "ALREADY_ENABLED",
            message: "n0 is in a cluster cluster6 already: a cluster is enabled once, join n0 instead",
          },
        ],
      ],
      now: { change: null },
    });
    chart.send("enable:first", {
      to: "enabling", does: [["askCluster", { node: "" }]],
      now: { change: { req: 5, target: "", known: null, timeoutMs: 2500 } },
    });
    chart.send("clusterAnswered:ofItself", {});
    chart.send("clusterAnswered:ofStranger", {});
    chart.send("gossiped:ensemble", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedEnsemble }, change: null },
    });
  });

  it("goes from enabling through enabled.resting to leaving.resting on gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first");
    chart.send("gossiped:leaving", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedLeaving }, change: null },
    });
    chart.send("gossiped:nothingNew", { to: "leaving.resting", does: ["save", "apply", "gossip"] });
  });

  it("goes from enabling to enabled.resting on gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first");
    chart.send("gossiped:staying", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedStaying }, change: null },
    });
  });

  it("goes from enabling to stopped on stop", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first");
    chart.send("gossiped:removal", {});
    chart.send("join:toItself", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from enabled.resting to leaving.resting on gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "gossiped:leaving");
    chart.send("gossiped:ensemble", {
      to: "leaving.resting", does: ["save", "apply", "gossip"],
      now: {
        "record.state.ensembles.0.name": "orders", "record.state.ensembles.0.vsn": { epoch: 1, seq: 1 },
        "record.state.ensembles.0.leader": "n2", "record.state.ensembles.1": ensemblesRoot,
      },
    });
  });

  it("goes from joining.asking through requesting to enabled.resting on clusterAnswered and gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "join:toN2");
    chart.send("clusterAnswered:takenIn", {
      to: "requesting", does: [["askRoot", { req: 6, known: stateAfterGossipedNamed, timeoutMs: 2500 }]],
      now: { "change.known": stateAfterGossipedNamed },
    });
    chart.ignore("clusterAnswered:otherCluster", "loaded:nothing", "reported:ensemble");
    chart.send("enable:first", {
      does: [
        [
          "answer", { req: 5, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("gossiped:named", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 6, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed }, change: null },
    });
  });

  it("goes from joining.asking through disabled to enabled.resting on clusterAnswered, join and gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "join:toN2");
    chart.send("clusterAnswered:proposal", {});
    chart.send("clusterAnswered:none", { to: "disabled", does: [["answer", answerNotEnabled]], now: { change: null } });
    chart.send("join:toN2", {
      to: "joining.asking", does: [["askCluster", { node: "n2" }]],
      now: { change: { req: 6, target: "n2", known: null, timeoutMs: 2500 } },
    });
    chart.send("clusterAnswered:ofItself", {});
    chart.send("clusterAnswered:ofStranger", {});
    chart.send("gossiped:ensemble", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 6, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedEnsemble }, change: null },
    });
  });

  it("goes from joining.asking to enabled.resting on gossiped, with gossiped (leaving)", () => {
    const chart = startChart(model).after("loaded:nothing", "join:toN2");
    chart.send("gossiped:leaving", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 6, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedLeaving }, change: null },
    });
  });

  it("goes from joining.asking to enabled.resting on gossiped, with gossiped (staying)", () => {
    const chart = startChart(model).after("loaded:nothing", "join:toN2");
    chart.send("gossiped:staying", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 6, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedStaying }, change: null },
    });
  });

  it("goes from joining.asking to stopped on stop", () => {
    const chart = startChart(model).after("loaded:nothing", "join:toN2");
    chart.send("gossiped:removal", {});
    chart.send("join:toItself", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from forming.asking through answered to enabled.resting on clusterAnswered and gossiped, with gossiped (ensemble)", () => {
    const chart = startChart(model).after("loaded:first");
    chart.send("clusterAnswered:otherCluster", {
      to: "answered",
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: stateCluster3 } },
    });
    chart.send("gossiped:ensemble", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedEnsemble }, answers: [] },
    });
  });

  it("goes from answered to enabled.resting on gossiped, with gossiped (leaving)", () => {
    const chart = startChart(model).after("loaded:first", "clusterAnswered:otherCluster");
    chart.send("gossiped:leaving", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedLeaving }, answers: [] },
    });
  });

  it("goes from answered to enabled.resting on gossiped, with gossiped (staying)", () => {
    const chart = startChart(model).after("loaded:first", "clusterAnswered:otherCluster");
    chart.send("gossiped:staying", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedStaying }, answers: [] },
    });
  });

  it("goes from answered to stopped on stop", () => {
    const chart = startChart(model).after("loaded:first", "clusterAnswered:otherCluster");
    chart.send("gossiped:removal", {});
    chart.send("join:toItself", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("returns to forming.asking on clusterAnswered, 37.5 ms and joinAnswered", () => {
    const chart = startChart(model).after("loaded:first");
    chart.send("clusterAnswered:accepted", {
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: stateCluster5 } },
    });
    chart.advance(300, {
      does: [
        ["reportWait", { reason: "waiting for n1 to make the cluster" }], ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:ofStranger", { now: { answers: [answersN3] } });
    chart.send("clusterAnswered:none", {
      to: "answered", now: { "answers.0.name": "n2", "answers.0.members": ["n1", "n2"], "answers.1": answersN3 },
    });
    chart.send("clusterAnswered:accepted", { now: { "answers.0.state": stateCluster5 } });
    chart.advance(37.5, {
      to: "forming.asking",
      does: [
        ["reportWait", { reason: "waiting for n1 to make the cluster" }], ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:otherCluster", {
      to: "answered",
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: stateCluster3 } },
    });
    chart.advance(37.5, { to: "requesting", does: [["askRoot", { req: 0, known: stateCluster3 }]], now: { change } });
    chart.send("joinAnswered:refused", {
      to: "forming.asking", does: [["reportWait", { reason: "test" }], ["askCluster", { node: "" }], "notifyMembers"],
      now: { change: null, answers: [] },
    });
  });

  it("goes from forming.asking to enabled.resting on clusterAnswered, with clusterAnswered (lostPlace)", () => {
    const chart = startChart(model).after("loaded:second", "clusterAnswered:proposal");
    chart.send("clusterAnswered:lostPlace", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from forming.asking to enabled.resting on clusterAnswered, with clusterAnswered (proposal)", () => {
    const chart = startChart(model).after("loaded:second", "clusterAnswered:proposal");
    chart.send("clusterAnswered:proposal", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from forming.asking to enabled.resting on clusterAnswered, with clusterAnswered (none)", () => {
    const chart = startChart(model).after("loaded:second", "clusterAnswered:proposal");
    chart.send("clusterAnswered:none", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from forming.asking to enabled.resting on clusterAnswered, with clusterAnswered (ofStranger)", () => {
    const chart = startChart(model).after("loaded:second", "clusterAnswered:proposal");
    chart.send("clusterAnswered:ofStranger", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from forming.asking to enabled.resting on clusterAnswered, 37.5 ms and gossiped, with joinAnswered (earlier)", () => {
    const chart = startChart(model).after("loaded:second");
    chart.send("clusterAnswered:otherCluster", {
      to: "answered",
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n0", "n1"], state: stateCluster3 } },
    });
    chart.send("clusterAnswered:accepted", {
      now: {
        "answers.0.state.id": "cluster5", "answers.0.state.enabled": false,
        "answers.0.state.members.vsn": { epoch: 0, seq: 1 }, "answers.0.state.members.nodes": [nodesN1, nodesN2],
        "answers.0.state.members.ring.owners": ownersAfterClusterAnsweredAccepted,
        "answers.0.state.ensembles.0.views": [["n1", "n2"]], "answers.0.state.ensembles.0.created": ["n1", "n2"],
      },
    });
    chart.advance(37.5, {
      to: "forming.asking",
      does: [
        ["reportWait", { reason: "n0 did not answer. The first start needs all of n0, n1" }],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:otherCluster", {
      to: "answered",
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n0", "n1"], state: stateCluster3 } },
    });
    chart.advance(37.5, { to: "requesting", does: [["askRoot", { req: 0, known: stateCluster3 }]], now: { change } });
    chart.send("joinAnswered:earlier", {});
    chart.send("gossiped:foreign", {});
    chart.send("gossiped:ensemble", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 0, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedEnsemble }, change: null, answers: [] },
    });
  });

  it("goes from enabling through requesting to enabled.resting on clusterAnswered and gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first");
    chart.send("clusterAnswered:lostPlace", {
      to: "requesting", does: [["askRoot", { req: 5, known, timeoutMs: 2500 }]],
      now: { "change.target": "n2", "change.known": known },
    });
    chart.send("gossiped:leaving", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 5, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedLeaving }, change: null },
    });
  });

  it("goes from requesting to enabled.resting on gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first", "clusterAnswered:lostPlace");
    chart.send("gossiped:staying", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 5, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedStaying }, change: null },
    });
  });

  it("goes from requesting to enabled.resting on joinAnswered", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first", "clusterAnswered:lostPlace");
    chart.send("gossiped:removal", {});
    chart.send("join:toN2", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("join:toItself", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("joinAnswered:takenIn", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 5, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedNamed }, change: null },
    });
  });

  it("goes from requesting to stopped on stop", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first", "clusterAnswered:lostPlace");
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("returns to forming.asking through answered and awaiting on clusterAnswered, 37.5 ms and 0 ms", () => {
    const chart = startChart(model).after("loaded:first", "clusterAnswered:accepted");
    chart.send("clusterAnswered:proposal", {
      now: {
        "answers.0.name": "n0", "answers.0.instance": "00000000", "answers.0.state.id": "cluster6",
        "answers.0.state.members.nodes": [nodesN0, nodesN1],
        "answers.0.state.members.ring.owners": ownersAfterClusterAnsweredProposal,
        "answers.0.state.ensembles.0.views": [["n0", "n1"]], "answers.0.state.ensembles.0.created": ["n0", "n1"],
        "answers.1": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: stateCluster5 },
      },
    });
    chart.advance(300, {
      does: [
        ["reportWait", { reason: "waiting for n1 to make the cluster" }], ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:otherCluster", {
      to: "answered",
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: stateCluster3 } },
    });
    chart.advance(37.5, { to: "requesting", does: [["askRoot", { req: 0, known: stateCluster3 }]], now: { change } });
    chart.send("joinAnswered:withoutMe", { to: "awaiting" });
    chart.advance(0, {
      to: "forming.asking", does: [["askCluster", { node: "" }], "notifyMembers"], now: { change: null, answers: [] },
    });
  });

  it("goes from answered to enabled.resting on clusterAnswered, with clusterAnswered (otherCluster)", () => {
    const chart = startChart(model).after("loaded:second", "clusterAnswered:otherCluster");
    chart.send("clusterAnswered:proposal", {
      does: ["save", "notifyMembers"],
      now: {
        record: recordCluster6, "answers.0.name": "n0", "answers.0.instance": "00000000",
        "answers.0.state.id": "cluster6", "answers.0.state.enabled": false,
        "answers.0.state.members.vsn": { epoch: 0, seq: 1 }, "answers.0.state.members.nodes": [nodesN0, nodesN1],
        "answers.0.state.members.ring.owners": ownersAfterClusterAnsweredProposal,
        "answers.0.state.ensembles.0.views": [["n0", "n1"]], "answers.0.state.ensembles.0.created": ["n0", "n1"],
        "answers.1": { name: "n2", instance: "22222222", members: ["n0", "n1"], state: stateCluster3 },
      },
    });
    chart.send("clusterAnswered:otherCluster", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from answered to enabled.resting on clusterAnswered, with clusterAnswered (lostPlace)", () => {
    const chart = startChart(model).after(...toAnswered);
    chart.send("clusterAnswered:lostPlace", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from answered to enabled.resting on clusterAnswered, with clusterAnswered (accepted)", () => {
    const chart = startChart(model).after(...toAnswered);
    chart.send("clusterAnswered:accepted", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from answered to enabled.resting on clusterAnswered, with clusterAnswered (proposal), after clusterAnswered (proposal)", () => {
    const chart = startChart(model).after(...toAnswered);
    chart.send("clusterAnswered:proposal", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from answered to enabled.resting on clusterAnswered, with clusterAnswered (none)", () => {
    const chart = startChart(model).after(...toAnswered);
    chart.send("clusterAnswered:none", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from answered to enabled.resting on clusterAnswered, with clusterAnswered (ofItself)", () => {
    const chart = startChart(model).after(...toAnswered);
    chart.send("clusterAnswered:ofItself", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from answered to enabled.resting on clusterAnswered, with clusterAnswered (ofStranger)", () => {
    const chart = startChart(model).after(...toAnswered);
    chart.send("clusterAnswered:ofStranger", {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("stays in answered on gossiped", () => {
    const chart = startChart(model).after(...toAnswered);
    chart.send("gossiped:nothingNew", {});
  });

  it("goes from forming.asking to enabled.resting on 300 ms", () => {
    const chart = startChart(model).after("loaded:second");
    chart.send("clusterAnswered:accepted", {
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n0", "n1"], state: stateCluster5 } },
    });
    chart.send("clusterAnswered:proposal", {
      does: ["save", "notifyMembers"],
      now: {
        record: recordCluster6, "answers.0.name": "n0", "answers.0.instance": "00000000",
        "answers.0.state.id": "cluster6", "answers.0.state.members.nodes": [nodesN0, nodesN1],
        "answers.0.state.members.ring.owners": ownersAfterClusterAnsweredProposal,
        "answers.0.state.ensembles.0.views": [["n0", "n1"]], "answers.0.state.ensembles.0.created": ["n0", "n1"],
        "answers.1": { name: "n2", instance: "22222222", members: ["n0", "n1"], state: stateCluster5 },
      },
    });
    chart.advance(300, {
      to: "enabled.resting", tags: ["member"], does: ["save", "apply", "gossip"],
      now: { "record.phase": "member", "record.state.enabled": true, answers: [] },
    });
  });

  it("goes from forming.asking to answered on clusterAnswered, with clusterAnswered (accepted)", () => {
    const chart = startChart(model).after("loaded:second", "clusterAnswered:proposalForOtherDirectory");
    chart.send("clusterAnswered:accepted", {
      now: { "answers.1": { name: "n2", instance: "22222222", members: ["n0", "n1"], state: stateCluster5 } },
    });
    chart.advance(300, {
      does: [
        [
          "reportWait",
          {
            reason: "a data directory was lost during the first start. Nothing was stored by then: empty the directories of n0, n1, and start them again",
          },
        ],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
    chart.send("clusterAnswered:proposalForOtherDirectory", {
      now: {
        "answers.0": {
          name: "n0", instance: "00000000", members: ["n0", "n1"], state: stateAfterClusterAnsweredProposalForOthe,
        },
      },
    });
    chart.send("clusterAnswered:otherCluster", {
      to: "answered",
      now: { "answers.1": { name: "n2", instance: "22222222", members: ["n0", "n1"], state: stateCluster3 } },
    });
    chart.send("clusterAnswered:accepted", {
      now: {
        "answers.1.state.id": "cluster5", "answers.1.state.enabled": false,
        "answers.1.state.members.vsn": { epoch: 0, seq: 1 }, "answers.1.state.members.nodes": [nodesN1, nodesN2],
        "answers.1.state.members.ring.owners": ownersAfterClusterAnsweredAccepted,
        "answers.1.state.ensembles.0.views": [["n1", "n2"]], "answers.1.state.ensembles.0.created": ["n1", "n2"],
      },
    });
  });

  it("goes from answered to forming.asking on 37.5 ms", () => {
    const chart = startChart(model).after(
      "loaded:second", "clusterAnswered:proposalForOtherDirectory", "clusterAnswered:accepted", "300 ms",
      "clusterAnswered:proposalForOtherDirectory", "clusterAnswered:otherCluster", "clusterAnswered:accepted",
    );
    chart.advance(37.5, {
      to: "forming.asking",
      does: [
        [
          "reportWait",
          {
            reason: "a data directory was lost during the first start. Nothing was stored by then: empty the directories of n0, n1, and start them again",
          },
        ],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
  });

  it("goes from forming.asking to enabled.resting on clusterAnswered, 37.5 ms and gossiped, with joinAnswered (withoutMe)", () => {
    const chart = startChart(model).after("loaded:alone");
    chart.send("clusterAnswered:otherCluster", {
      to: "answered", now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1"], state: stateCluster3 } },
    });
    chart.advance(37.5, { to: "requesting", does: [["askRoot", { req: 0, known: stateCluster3 }]], now: { change } });
    chart.send("joinAnswered:refused", {
      to: "forming.asking", does: [["reportWait", { reason: "test" }], ["askCluster", { node: "" }], "notifyMembers"],
      now: { change: null, answers: [] },
    });
    chart.send("clusterAnswered:otherCluster", {
      to: "answered", now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1"], state: stateCluster3 } },
    });
    chart.advance(37.5, { to: "requesting", does: [["askRoot", { req: 0, known: stateCluster3 }]], now: { change } });
    chart.send("joinAnswered:withoutMe", { to: "awaiting" });
    chart.send("gossiped:foreign", {});
    chart.send("gossiped:ensemble", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 0, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedEnsemble }, change: null, answers: [] },
    });
  });

  it("goes from requesting through awaiting to enabled.resting on joinAnswered and gossiped", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first", "clusterAnswered:lostPlace");
    chart.send("joinAnswered:withoutMe", { to: "awaiting" });
    chart.send("gossiped:leaving", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 5, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedLeaving }, change: null },
    });
  });

  it("goes from awaiting to enabled.resting on gossiped", () => {
    const chart = startChart(model).after(...toAwaiting);
    chart.send("gossiped:staying", {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 5, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterGossipedStaying }, change: null },
    });
  });

  it("goes from awaiting to stopped on stop", () => {
    const chart = startChart(model).after(...toAwaiting);
    chart.send("gossiped:removal", {});
    chart.send("join:toN2", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("join:toItself", {
      does: [
        [
          "answer", { req: 6, code: "CHANGE_IN_PROGRESS", message: "node n1 is busy with another change; ask again" },
        ],
      ],
    });
    chart.send("settingsChanged:slowerGossip", { now: { "settings.gossipMs": 6000 } });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("returns to forming.asking through answered on clusterAnswered and 37.5 ms, after clusterAnswered (noneOfProposer)", () => {
    const chart = startChart(model).after("loaded:second", "clusterAnswered:noneOfProposer");
    chart.send("clusterAnswered:otherCluster", {
      to: "answered",
      now: { "answers.1": { name: "n2", instance: "22222222", members: ["n0", "n1"], state: stateCluster3 } },
    });
    chart.send("clusterAnswered:none", { now: { "answers.1.state": null } });
    chart.advance(37.5, {
      to: "forming.asking",
      does: [
        ["reportWait", { reason: "waiting for n0 to make the cluster" }], ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
  });

  it("goes from requesting through awaiting to forming.asking on joinAnswered and 0 ms", () => {
    const chart = startChart(model).after("loaded:alone", "clusterAnswered:otherCluster", "37.5 ms");
    chart.send("joinAnswered:withoutMe", { to: "awaiting" });
    chart.advance(0, {
      to: "forming.asking", does: [["askCluster", { node: "" }], "notifyMembers"], now: { change: null, answers: [] },
    });
  });

  it("goes from enabling through disabled to enabled.resting on clusterAnswered, enable and 300 ms", () => {
    const chart = startChart(model).after("loaded:nothing", "enable:first");
    chart.send("clusterAnswered:otherCluster", {
      to: "disabled", does: [["answer", answerAlreadyEnabled]], now: { change: null },
    });
    chart.send("enable:first", {
      to: "enabling", does: [["askCluster", { node: "" }]],
      now: { change: { req: 5, target: "", known: null, timeoutMs: 2500 } },
    });
    chart.advance(300, {
      to: "enabled.resting", tags: ["member"],
      does: ["save", "apply", ["answer", { req: 5, code: "ok", message: "" }], "gossip"],
      now: { record: { phase: "member", state: stateAfterTimerInEnabledResting }, change: null },
    });
    chart.send("gossiped:foreign", {});
  });

  it("returns to forming.asking through answered on clusterAnswered and 37.5 ms, with clusterAnswered (accepted), after loaded (first)", () => {
    const chart = startChart(model).after("loaded:first");
    chart.send("clusterAnswered:none", {
      to: "answered", now: { answers: [{ name: "n2", instance: "22222222", members: ["n1", "n2"], state: null }] },
    });
    chart.advance(37.5, {
      to: "forming.asking", does: ["save", ["askCluster", { node: "" }], "notifyMembers"],
      now: { record: { phase: "accepted", state: stateAfterTimerInFormingAsking }, answers: [] },
    });
    chart.send("clusterAnswered:accepted", {
      now: { "answers.0": { name: "n2", instance: "22222222", members: ["n1", "n2"], state: stateCluster5 } },
    });
    chart.advance(300, {
      does: [
        [
          "reportWait",
          {
            reason: "a data directory was lost during the first start. Nothing was stored by then: empty the directories of n1, n2, and start them again",
          },
        ],
        ["askCluster", { node: "" }], "notifyMembers",
      ],
      now: { answers: [] },
    });
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - (root) on settingsChanged
// - (root) on stop; to stopped
// - loading on loaded enable join
// - disabled on enable join gossiped
// - enabling on clusterAnswered enable join gossiped after(surveyTime)
// - forming on clusterAnswered gossiped; to enabled
// - forming on enable join
// - forming.asking on clusterAnswered after(surveyTime)
// - forming.answered on after(lastAnswerTime)
// - joining on enable join
// - joining on gossiped; to enabled
// - joining.asking on clusterAnswered after(callTimeout)
// - joining.requesting on joinAnswered
// - joining.awaiting on after(callTimeout)
// - enabled on enable join reported
// - enabled on gossiped; to removed leaving
// - enabled.resting on after(gossipInterval)
// - leaving on enable join reported
// - leaving on gossiped; to removed
// - leaving.resting on after(gossipInterval)
// - removed on enable join
