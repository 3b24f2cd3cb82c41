// Written by `quorate coverage test/coverage/models --out test/generated --conditions quorate-source`
// Checksum fd6efb33: format this file as you like, but keep your own tests in another.
// A failing test says that the chart has changed, not that the change is wrong.
// Fingerprints, with which --check notices an edited transition: 03f5f 06458 089d5 0d1d1 0d905 144d6 1652b 17769 1a91c
// 1ad2d 1ae2b 204d8 228ab 27475 27e0f 289f2 296c3 2a377 2a4ae 2a782 2b2a5 2f806 2fba4 2fdf2 30a77 33496 35a38 35e4c
// 377aa 393dd 3bccb 3d2dc 3dc6e 40b18 41c08 42f4a 450fa 46c34 47885 47ca2 47e7a 49b8f 49d5c 4a100 4b21b 4c1da 4cc50
// 4d622 4da62 4e4f2 4eda9 5053a 583a4 59fcc 5bd83 5dcd7 6219b 65681 65a5a 67695 68fe8 69899 6c835 6e695 6f617 6fa17
// 70760 70c4a 7183a 71859 74554 77836 79e84 7ea9d 7f871 7ffc6 80a0e 84c31 85305 85369 85488 85bf4 8601f 87856 878d5
// 87973 8a280 8a6d7 8bbee 8ce3c 8e79f 9034c 90ac3 913d9 92762 931e8 9334d 94c4d 9c892 9cca4 9cf23 9f250 a2843 a3a3e
// a4804 a5538 a69f0 a8b59 a9c71 abe3b ad52b aead0 aee52 b03d2 b27b2 b61d0 b6654 bcbf8 bda22 be5ce c0b0f c109d c4951
// c86aa cbdba d153b d25ff d9d5f dfa66 e0dfe e12d2 e3286 e5e4a e6171 e8cfe e8dec e914d e9903 ec401 ee26f ee9cc f07cc
// f188d f415c f614f f6592 f7156 fac34 fd0df fd67c
// Transitions without a test:
// - leading.commit.committing --quorumMet--> (no target)
// Fingerprints of the code that no test checks: c31a9 345ae 3b7b9 5becf 9b53c d41c4 f2f77
import { startChartWith } from "quorate/coverage";
import { describe, it } from "vitest";
import { peerModel as model } from "../coverage/models/peer.js";

// The tests ignore logging, and context fields that are added later.
const startChart = startChartWith({
  fields: [
    "epochSeen", "expectedReplyKind", "job", "leader", "leaderContactAt", "nextReq", "restartWaitMs", "seed", "self",
    "trusted",
    {
      copy: ["completeSeq", "runningSeq"],
      fact: [
        "epoch", "leader", "seq", "views",
        {
          joined: ["peer", { vsn: ["epoch", "seq"] }], pendVsn: ["epoch", "seq"],
          pending: ["views", { vsn: ["epoch", "seq"] }], viewVsn: ["epoch", "seq"],
        },
      ],
      leadership: [
        "askedReq", "askedSeq", "change", "committedSeq", "plan", "removalNoticesLeft", "removedPeers", "silentNodes",
        "silentPeers", "synced", "watchedReq",
        { ackedSeqByPeer: ["b", "c", "d", "z"], copied: ["b", "c", "d"], granted: ["b", "c", "d", "z"] },
      ],
      leasePromise: ["id", "to"],
      probedFact: [
        "epoch", "leader", "seq", "views",
        {
          joined: ["peer", { vsn: ["epoch", "seq"] }], pendVsn: ["epoch", "seq"],
          pending: ["views", { vsn: ["epoch", "seq"] }], viewVsn: ["epoch", "seq"],
        },
      ],
      promised: ["candidate", "epoch"],
      round: [
        "nacks", "req", "valid",
        {
          electorate: ["members", "required", "self", "selfBit", "views"],
          replies: [
            "epoch", "from",
            {
              body: [
                "copied", "kind", "leader", "leaderAgeMs", "leaseMs", "seq", "trusted",
                {
                  fact: [
                    "epoch", "leader", "seq", "views",
                    {
                      joined: ["peer", { vsn: ["epoch", "seq"] }], pendVsn: ["epoch", "seq"],
                      pending: ["views", { vsn: ["epoch", "seq"] }], viewVsn: ["epoch", "seq"],
                    },
                  ],
                },
              ],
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
const answerChangeUnavailable = { id: 9, code: "UNAVAILABLE", message: "the change was cancelled: nothing was changed" };
const answerLease = { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "lease" } };
const answerUntrusted = { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "untrusted" } };
const askNewEpoch = { req: 105, to: ["b", "c"], ask: { type: "newEpoch", epoch: 2 } };
const joined = [{ peer: "a", vsn: { epoch: 1, seq: 1 } }, { peer: "d", vsn: { epoch: 1, seq: 2 } }];
const askCommitAfterLeaseLostCurrent = {
  type: "commit",
  fact: {
    epoch: 2, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
    joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
};
const askCommitAfterReplyVote = {
  type: "commit",
  fact: {
    epoch: 2, seq: 1, leader: "a", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
};
const askCommitAfterTimer = {
  type: "commit",
  fact: {
    epoch: 1, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
    joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
};
const askCommitAfterTimerInSyncing = {
  type: "commit",
  fact: {
    epoch: 4, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
    joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
};
const askCommitAfterUpdateMembersWithdraw = {
  type: "commit",
  fact: {
    epoch: 2, seq: 3, leader: "a", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 2, seq: 3 }, views: [] },
  },
};
const bodyProbedAfterProbeFromB = {
  kind: "probed",
  fact: {
    epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
  leader: "", leaderAgeMs: 0, trusted: true,
};
const bodyProbedAfterProbeFromBInElection = {
  kind: "probed",
  fact: {
    epoch: 0, seq: 0, leader: "", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
    joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
  leader: "", leaderAgeMs: 0, trusted: true,
};
const bodyProbedAfterProbeFromBInExchange = {
  kind: "probed",
  fact: {
    epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
  leader: "b", leaderAgeMs: 0, trusted: false,
};
const bodyProbedAfterProbeFromBInPending = {
  kind: "probed",
  fact: {
    epoch: 0, seq: 0, leader: "", views: [["b", "c"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
    joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
  leader: "", leaderAgeMs: 0, trusted: true,
};
const bodyProbedAfterProbeFromBInPrefollow = {
  kind: "probed",
  fact: {
    epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
  leader: "", leaderAgeMs: 0, trusted: false,
};
const bodyProbedAfterProbeFromBInPrepare = {
  kind: "probed",
  fact: {
    epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
  leader: "", leaderAgeMs: 0, trusted: true,
};
const bodyProbedAfterProbeFromBInSyncing = {
  kind: "probed",
  fact: {
    epoch: 1, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
    joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
  leader: "a", leaderAgeMs: 0, trusted: true,
};
const bodyProbedAfterReplyVote = {
  kind: "probed",
  fact: {
    epoch: 1, seq: 1, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
  leader: "", leaderAgeMs: 0, trusted: true,
};
const bodyPromiseAfterPrepareRepeatedInExchange = {
  kind: "promise",
  fact: {
    epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
};
const bodyPromiseAfterReplyPromiseElsewhereInPrepare = {
  kind: "promise",
  fact: {
    epoch: 1, seq: 2, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
};
const factAfterReplyLateOfThird = {
  epoch: 2, seq: 3, leader: "a", views: [["b", "c"], ["a", "b", "c"]], viewVsn: { epoch: 2, seq: 3 },
  pendVsn: { epoch: 2, seq: 2 }, joined: [],
  pending: { vsn: { epoch: 2, seq: 2 }, views: [["b", "c"], ["a", "b", "c"]] },
};
const factAfterReplyVote = {
  epoch: 2, seq: 1, leader: "a", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
  joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
  pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
};
const answerAfterPrepareHigher = {
  to: "b", req: 7, epoch: 1,
  body: {
    kind: "promise",
    fact: {
      epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
      pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
    },
  },
};
const askAfterReplyVote = {
  req: 111, to: ["b", "c"],
  ask: {
    type: "commit",
    fact: {
      epoch: 3, seq: 1, leader: "a", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
      pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
    },
  },
};
const askAfterTimer = {
  req: 108, to: ["b", "c"],
  ask: {
    type: "commit",
    fact: {
      epoch: 2, seq: 2, leader: "a", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
      pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 2, seq: 2 }, views: [] },
    },
  },
};
const askCommitAfterReplyCopiedB = {
  type: "commit",
  fact: {
    epoch: 2, seq: 2, leader: "a", views: [["a", "b", "d"]], viewVsn: { epoch: 2, seq: 2 },
    pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
    pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
  },
};
const askCommitAfterReplyCopiedNewcomer = {
  type: "commit",
  fact: {
    epoch: 2, seq: 2, leader: "a", views: [["a", "b", "d"], ["a", "b", "c"]], viewVsn: { epoch: 2, seq: 2 },
    pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
    pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
  },
};
const askCommitAfterReplyCopiedThird = {
  type: "commit",
  fact: {
    epoch: 2, seq: 4, leader: "a", views: [["b", "c"]], viewVsn: { epoch: 2, seq: 4 }, pendVsn: { epoch: 2, seq: 2 },
    joined: [], pending: { vsn: { epoch: 2, seq: 2 }, views: [["b", "c"], ["a", "b", "c"]] },
  },
};
const askCommitAfterReplyLateOfThird = {
  type: "commit",
  fact: {
    epoch: 2, seq: 3, leader: "a", views: [["a", "b", "d"]], viewVsn: { epoch: 2, seq: 3 },
    pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
    pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
  },
};
const askCommitAfterReplyVoteInSyncing = {
  type: "commit",
  fact: {
    epoch: 2, seq: 1, leader: "a", views: [["a", "b", "d"], ["a", "b", "c"]], viewVsn: { epoch: 1, seq: 2 },
    pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
    pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
  },
};
const askCommitAfterReplyVoteOfThird = {
  type: "commit",
  fact: {
    epoch: 3, seq: 1, leader: "a", views: [["b", "c"], ["a", "b", "c"]], viewVsn: { epoch: 2, seq: 3 },
    pendVsn: { epoch: 2, seq: 2 }, joined: [],
    pending: { vsn: { epoch: 2, seq: 2 }, views: [["b", "c"], ["a", "b", "c"]] },
  },
};
const askCommitAfterUpdateMembersLeave = {
  type: "commit",
  fact: {
    epoch: 2, seq: 2, leader: "a", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [],
    pending: { vsn: { epoch: 2, seq: 2 }, views: [["b", "c"], ["a", "b", "c"]] },
  },
};
const askCommitAfterUpdateMembersReplaceThird = {
  type: "commit",
  fact: {
    epoch: 2, seq: 2, leader: "a", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "d", vsn: { epoch: 2, seq: 2 } }],
    pending: { vsn: { epoch: 2, seq: 2 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
  },
};
const bodyProbedAfterProbeFromBInInContact = {
  kind: "probed",
  fact: {
    epoch: 1, seq: 2, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
    pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
  },
  leader: "b", leaderAgeMs: 0, trusted: false,
};
const bodyProbedAfterReplyTakingIn = {
  kind: "probed",
  fact: {
    epoch: 1, seq: 3, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [],
    pending: { vsn: { epoch: 1, seq: 3 }, views: [["a", "b", "c"], ["b", "c", "d"]] },
  },
  leader: "", leaderAgeMs: 10, trusted: true,
};
const bodyPromiseAfterPrepareHigher = {
  kind: "promise",
  fact: {
    epoch: 1, seq: 2, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
    pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
};
const bodyPromiseAfterPrepareHigherInPrefollow = {
  kind: "promise",
  fact: {
    epoch: 0, seq: 0, leader: "", views: [["b", "c"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
    joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
  },
};
const bodyPromiseAfterPrepareRepeated = {
  kind: "promise",
  fact: {
    epoch: 2, seq: 1, leader: "b", views: [["a", "b", "d"], ["a", "b", "c"]], viewVsn: { epoch: 1, seq: 2 },
    pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
    pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
  },
};
const bodyPromiseAfterReplyPromiseElsewhere = {
  kind: "promise",
  fact: {
    epoch: 1, seq: 2, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
    pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
    pending: { vsn: { epoch: 1, seq: 1 }, views: [] },
  },
};
const repliesAfterReplyPromiseElsewhere = {
  from: "b", epoch: 1,
  body: {
    kind: "promise",
    fact: {
      epoch: 0, seq: 1, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
      pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
    },
  },
};
const answerAfterPrepareHigherInPrefollow = {
  to: "b", req: 7, epoch: 2,
  body: {
    kind: "promise",
    fact: {
      epoch: 1, seq: 4, leader: "b", views: [["a", "b", "d"]], viewVsn: { epoch: 1, seq: 4 },
      pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
      pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
    },
  },
};
const answerAfterProbeFromB = {
  to: "b", req: 7, epoch: 1,
  body: {
    kind: "probed",
    fact: {
      epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
      pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
      pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
    },
    leader: "b", leaderAgeMs: 0, trusted: false,
  },
};
const askAfterReplyVoteInSyncing = {
  req: 110, to: ["b", "d", "c"],
  ask: {
    type: "commit",
    fact: {
      epoch: 2, seq: 1, leader: "a", views: [["a", "b", "d"]], viewVsn: { epoch: 1, seq: 3 },
      pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
      pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
    },
  },
};
const toDelaying = [
  "ready:alone", "129 ms", "reply:lateOfB", "updateMembers:withdraw", "prepare:taken", "reply:late",
  "exchangeFailed:current",
];
const toPrefollow = [
  "ready:trusted", "commit:newEpoch", "commit:addedAgain", "commit:ofSecondLeader", "prepare:higher",
];
const toInContact = ["ready:trusted", "reply:takingBack", "commit:newEpoch", "commit:again"];
const toAsking = [
  "ready:trusted", "reply:wrongKind", "reply:refusalOfThird", "100 ms", "settingsChanged:shorterLease",
  "settingsChanged:noLease",
];
const toSyncing = [
  "ready:alone", "129 ms", "exchangeComplete:current", "leaseLost:current", "leaseLost:earlier",
  "exchangeComplete:earlier", "exchangeFailed:earlier",
];
const toSyncingByCommitDue = [
  "ready:alone", "129 ms", "updateMembers:leave", "updateMembers:unknown", "commitDue:silent",
];
const toInContactByExchangeComplete = ["ready:trusted", "reply:vote", "commit:replaces", "exchangeComplete:current"];
const toAskingByCommit = ["ready:trusted", "reply:vote", "commit:addedAgain", "backendReset", "commit:ofSecondLeader"];
const toPrepare = ["ready:trusted", "reply:takingBack", "commit:replaces", "handover:toMe"];
const toInContactIn4Steps = ["ready:trusted", "40 ms", "commit:newEpoch", "exchangeComplete:current"];
const toPrefollowByPrepare = [
  "ready:trusted", "40 ms", "commit:again", "commit:replaces", "prepare:higher", "prepare:taken",
];
const toInContactByCommit = [
  "ready:untrusted", "reply:refusal", "reply:voteOfThird", "commit:newEpoch", "exchangeComplete:current",
  "commit:stale",
];
const toAskingByReply = ["ready:trusted", "reply:claim", "handover:toMe", "reply:promiseAddedAgain"];
const toLeaderCarried = [
  "ready:trusted", "reply:claim", "exchangeComplete:current", "commit:next", "exchangeComplete:current", "commit:next",
];
const toRepair = [
  "ready:trusted", "reply:claim", "handover:toMe", "commit:addedAgain", "commit:replaces", "treeCorrupted:damage",
];
const toSyncingByCommit = [
  "ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote", "prepare:taken", "probe:fromB", "reply:vote",
  "updateMembers:replaceThird", "commit:again",
];
const toInContactIn5Steps = ["ready:trusted", "reply:claim", "handover:toMe", "reply:vote", "commit:replaces"];
const toPrepareByHandover = ["ready:outsider", "prepare:higher", "newEpoch:promised", "handover:toMe"];
const toElection = ["ready:outsider", "prepare:higher", "newEpoch:promised", "handover:toOther"];
const toDelayingByLeaderGone = ["ready:outsider", "prepare:higher", "newEpoch:promised", "leaderGone:leader"];
const toSyncingByReply = ["ready:trusted", "commit:replaces", "handover:toMe", "reply:vote", "reply:vote"];
const toInContactByNewEpoch = [
  "ready:trusted", "commit:replaces", "commit:replaces", "prepare:higher", "newEpoch:promised",
];
const toLeaderCarriedByObjectsDamaged = [
  "ready:trusted", "commit:newEpoch", "exchangeComplete:current", "commit:next", "objectsDamaged:known",
];
const toSyncingIn5Steps = ["ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote", "reply:vote"];
const toPending = ["ready:trusted", "treeCorrupted:damage", "commit:withoutMe", "backendReset"];
const toAskingBy1000Ms = ["ready:outsider", "treeCorrupted:damage", "commit:newEpoch", "backendReset", "1000 ms"];
const toPrelead = [
  "ready:trusted", "commit:replaces", "commit:replaces", "commit:replaces", "handover:toMe", "reply:vote",
];
const toPreleadByReply = ["ready:trusted", "commit:replaces", "commit:replaces", "handover:toMe", "reply:vote"];
const toSyncingIn8Steps = [...toSyncingIn5Steps, "updateMembers:leave", "reply:vote", "reply:lateOfThird"];
const toPreleadIn11Steps = [...toSyncingIn8Steps, "leaseLost:current", "reply:vote", "reply:voteOfThird"];
const toSyncingIn11Steps = [...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird", "reply:vote"];
const toLeadingTreeReady = [
  ...toSyncingIn5Steps, "exchangeComplete:current", "updateMembers:leave", "reply:vote", "reply:lateOfThird",
];

describe("peer", () => {
  it("starts", () => {
    startChart(model).is("setup", {
      does: ["open"],
      context: {
        self: "a",
        settings: {
          tickMs: 100, leaseMs: 300, clockDrift: 0.01, followerTimeoutMs: 450, electionJitterMs: 200,
          prefollowTimeoutMs: 200, pendingTimeoutMs: 1000, probeDelayMs: 100, quorumTimeoutMs: 40, changeTimeoutMs: 20,
          gossipMs: 1000, ringPartitions: 64,
        },
        promised: { epoch: 0, candidate: "" },
        fact: {
          epoch: 0, seq: 0, leader: "", views: [[]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
          joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        trusted: false, restartWaitMs: 0, probedFact: null, epochSeen: 0, leader: "", leaderContactAt: 0,
        leasePromise: null, round: null, expectedReplyKind: "probed", job: 0, nextReq: 100, seed: 1,
        leadership: {
          ackedSeqByPeer: {}, copied: {}, synced: false, askedReq: 0, askedSeq: 0, committedSeq: 0, change: 0,
          removedPeers: [], removalNoticesLeft: 0, granted: {}, silentNodes: [], watchedReq: 0, silentPeers: [],
        },
        copy: { runningSeq: 0, completeSeq: 0 },
      },
    });
  });

  it("goes from setup through election to syncing and stable on ready and 129 ms", () => {
    const chart = startChart(model);
    chart.send("ready:alone", {
      to: "election", does: [["promiseLease", { id: 0, ms: 0 }], ["ask", { req: 101, to: [], ask: { type: "probe" } }]],
      now: {
        "fact.views": [["a"]], trusted: true,
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
          joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        nextReq: 102, seed: 1015568748,
      },
    });
    chart.advance(129, {
      to: ["syncing", "commit.carried", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["ask", { req: 102, to: [], ask: { type: "prepare", epoch: 1 } }], "saveRecord",
        ["ask", { req: 103, to: [], ask: { type: "newEpoch", epoch: 1 } }], "saveRecord", ["lead", { epoch: 1 }],
        ["startExchange", { job: 104, epoch: 1, sync: true, views: [["a"]], joined: [], trusted: true }],
        ["ask", { req: 105, to: [], ask: askCommitAfterTimer }], ["renewLease", { req: 105, grantMs: 300 }],
        "carryLease",
      ],
      now: {
        promised: { epoch: 1, candidate: "a" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "a", probedFact: null,
        epochSeen: 1, leader: "a", expectedReplyKind: "granted", job: 104, nextReq: 106, "leadership.askedReq": 105,
        "leadership.askedSeq": 1, "leadership.committedSeq": 1,
      },
    });
    chart.send("reply:lateOfB", {
      now: { "leadership.ackedSeqByPeer.b": 1, "leadership.copied.b": 1, "leadership.granted.b": 105 },
    });
  });

  it("goes from syncing and stable to delaying on exchangeFailed", () => {
    const chart = startChart(model).after("ready:alone", "129 ms", "reply:lateOfB");
    chart.send("updateMembers:withdraw", {
      does: [
        [
          "answerChange",
          {
            id: 10, code: "INVALID_ARGUMENT",
            message: "there is nothing to change: name at least one peer to add or remove",
          },
        ],
      ],
    });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("reply:late", {});
    chart.send("exchangeFailed:current", {
      to: "delaying", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { leader: "" },
    });
  });

  it("goes from delaying through election to stopped on backendReset and stop", () => {
    const chart = startChart(model).after(...toDelaying);
    chart.send("backendReset", {
      to: "election", does: [["ask", { req: 106, to: [], ask: { type: "probe" } }]],
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
          joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        expectedReplyKind: "probed", nextReq: 107, seed: 1586005467,
      },
    });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from setup through pending to stopped on ready and commit", () => {
    const chart = startChart(model);
    chart.send("ready:outsider", {
      to: "pending", does: [["promiseLease", { id: 0, ms: 0 }]],
      now: { "fact.views": [["b", "c"]], trusted: true, nextReq: 101 },
    });
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 101 }, nextReq: 102,
      },
    });
    chart.ignore(
      "backendReset", "commit:newEpoch", "commitDue:silent", "drained:done", "exchange:sync",
      "exchangeComplete:current", "exchangeFailed:current", "handover:toMe", "higherEpochSeen:higher",
      "leaderGone:leader", "leaseLost:current", "leasePromiseEnded:earlier", "newEpoch:promised",
      "objectsDamaged:known", "prepare:higher", "probe:fromB", "ready:trusted", "repairComplete:whole", "reply:lateOfB",
    );
  });

  it("ignores settingsChanged, stepDown and writesMissed in stopped", () => {
    const chart = startChart(model).after("ready:outsider", "commit:newEpoch");
    chart.ignore(
      "settingsChanged:shorterLease", "stepDown:handingOver", "stop", "treeCorrupted:damage",
      "updateMembers:replaceThird", "writesMissed:known",
    );
  });

  it("changes epochSeen and settings on higherEpochSeen and settingsChanged in setup", () => {
    const chart = startChart(model);
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 1 } });
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("commit:next", {});
    chart.send("exchange:sync", {});
    chart.send("newEpoch:promised", {});
    chart.send("prepare:higher", {});
    chart.send("probe:fromB", {});
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("treeCorrupted:damage", {});
    chart.send("reply:lateOfThird", {});
  });

  it("stays in setup on backendReset, commit and newEpoch", () => {
    const chart = startChart(model);
    chart.send("backendReset", {});
    chart.send("commit:again", {});
    chart.send("commit:replaces", {});
    chart.send("commit:addedAgain", {});
    chart.send("commit:stale", {});
    chart.send("commit:forged", {});
    chart.send("exchange:copy", {});
    chart.send("exchange:stale", {});
    chart.send("higherEpochSeen:same", {});
    chart.send("newEpoch:stale", {});
  });

  it("goes from setup through asking to stopped on ready and reply", () => {
    const chart = startChart(model);
    chart.send("newEpoch:foreign", {});
    chart.send("newEpoch:ofRival", {});
    chart.send("ready:untrusted", {
      to: "asking",
      does: [["promiseLease", { id: 0, ms: 0 }], ["ask", { req: 101, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        "fact.views": [["a", "b", "c"]],
        round: {
          req: 101, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 102,
      },
    });
    chart.send("reply:elsewhere", {
      to: "stopped", status: "done", does: ["notifyRemoved", "close"],
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("goes from setup to stopped on stop", () => {
    const chart = startChart(model);
    chart.send("settingsChanged:noLease", { now: { "settings.leaseMs": 0 } });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "repairComplete:whole",
    );
    chart.send("reply:lateOfB", {});
    chart.send("reply:late", {});
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("commit:newEpoch", {});
    chart.send("prepare:taken", {});
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from setup through asking to stopped on ready and commit", () => {
    const chart = startChart(model);
    chart.send("commit:withoutMe", {});
    chart.send("ready:trusted", {
      to: "asking",
      does: [["promiseLease", { id: 100, ms: 90 }], ["ask", { req: 101, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        "fact.views": [["a", "b", "c"]], trusted: true, restartWaitMs: 90, leasePromise: { to: "", id: 100 },
        round: {
          req: 101, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 102,
      },
    });
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.views": [["b", "c", "d"]], restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 102 }, round: null, nextReq: 103,
      },
    });
  });

  it("goes from setup through asking to inContact and exchanging on ready and commit", () => {
    const chart = startChart(model);
    chart.send("ready:trusted", {
      to: "asking",
      does: [["promiseLease", { id: 100, ms: 90 }], ["ask", { req: 101, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        "fact.views": [["a", "b", "c"]], trusted: true, restartWaitMs: 90, leasePromise: { to: "", id: 100 },
        round: {
          req: 101, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 102,
      },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 102 }, round: null,
        job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
  });

  it("goes from inContact and exchanging to prefollow on prepare, with commit (withoutMe)", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch");
    chart.send("commit:addedAgain", {
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 2 } }], trusted: false,
        "leasePromise.id": 104, job: 105, nextReq: 106, "copy.runningSeq": 2,
      },
    });
    chart.send("commit:ofSecondLeader", {});
    chart.send("prepare:higher", {
      to: "prefollow", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareHigher }],
      ],
      now: { "promised.epoch": 2, epochSeen: 2, leader: "" },
    });
    chart.send("prepare:higher", {
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 3, body: bodyPromiseAfterPrepareHigher }]],
      now: { "promised.epoch": 3, epochSeen: 3 },
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 3, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prefollow to inContact and exchanging on newEpoch", () => {
    const chart = startChart(model).after(...toPrefollow, "prepare:higher", "commit:withoutMe");
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 106, epoch: 3, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
            trusted: false,
          },
        ],
      ],
      now: { leader: "b", job: 106, nextReq: 107, "copy.runningSeq": 0 },
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 3, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:newEpoch", {
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 4, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 108, epoch: 4, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "promised.epoch": 4, "fact.epoch": 4, "fact.seq": 1, epochSeen: 4, "leasePromise.id": 107, job: 108,
        nextReq: 109, "copy.runningSeq": 1,
      },
    });
  });

  it("goes from pending through prefollow to repair on prepare, newEpoch and treeCorrupted", () => {
    const chart = startChart(model).after("ready:outsider");
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 1, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 0 } }], epochSeen: 1,
      },
    });
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("prepare:repeated", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
    });
    chart.send("newEpoch:ofRival", {
      to: "pending", does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:repeated", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
    });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 101 }]], now: { job: 101, nextReq: 102 },
    });
  });

  it("changes fact and nextReq on commit in repair", () => {
    const chart = startChart(model).after(
      "ready:outsider", "prepare:higher", "newEpoch:stale", "prepare:repeated", "newEpoch:ofRival", "commit:forged",
      "prepare:repeated", "prepare:taken", "treeCorrupted:damage",
    );
    chart.send("commit:next", {
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606, leader: "b",
        leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
  });

  it("goes from asking through pending to inContact and exchanging on reply and commit", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("reply:takingBack", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [],
          pending: { vsn: { epoch: 0, seq: 1 }, views: [["a", "b", "c"], ["b", "c", "d"]] },
        },
        round: null,
      },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("commit:again", {
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: { "leasePromise.id": 104, nextReq: 105 },
    });
  });

  it("goes from inContact and exchanging through prepare and asking to exchange on handover and reply", () => {
    const chart = startChart(model).after(...toInContact);
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 105, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 105, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 106,
      },
    });
    chart.send("reply:promiseAddedAgain", {
      to: "asking", does: ["saveRecord", ["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        "fact.seq": 2, "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 2 } }], trusted: false, "round.req": 106,
        expectedReplyKind: "probed", nextReq: 107,
      },
    });
    chart.send("reply:stranger", {});
    chart.send("reply:vote", {
      to: "exchange",
      now: {
        probedFact: {
          epoch: 1, seq: 2, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("goes from exchange through inContact and exchanging to election on commit and handover", () => {
    const chart = startChart(model).after(
      ...toInContact, "handover:toMe", "reply:promiseAddedAgain", "reply:stranger", "reply:vote",
    );
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 108, epoch: 3, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        promised: { epoch: 3, candidate: "b" }, "fact.epoch": 3, "fact.seq": 1, probedFact: null, epochSeen: 3,
        leader: "b", leasePromise: { to: "b", id: 107 }, job: 108, nextReq: 109,
      },
    });
    chart.send("handover:toMe", {
      to: "election", tags: [], does: ["cancelExchange"], now: { leasePromise: null, seed: 1015568748 },
    });
  });

  it("goes from asking through delaying to prefollow on 40 ms and prepare", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("prepare:higher", { does: [["answer", answerLease]] });
    chart.advance(40, {
      to: "delaying",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:sync", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:higher", {
      to: "prefollow", does: ["saveRecord", ["answer", answerAfterPrepareHigher]],
      now: { promised: { epoch: 1, candidate: "b" }, epochSeen: 1 },
    });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prefollow to inContact and exchanging on commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "prepare:higher", "40 ms", "commit:forged", "exchange:sync", "leasePromiseEnded:current",
      "newEpoch:promised", "prepare:higher", "prepare:taken",
    );
    chart.send("commit:next", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606, probedFact: null,
        leader: "b", leaderContactAt: 40, leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104,
        "copy.runningSeq": 1,
      },
    });
  });

  it("changes epochSeen and round on reply in asking", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("reply:higherRefusal", { now: { epochSeen: 1, "round.nacks": 2 } });
    chart.send("reply:oldClaim", {});
    chart.send("reply:lateOfThird", {});
    chart.send("reply:claimOfMe", {});
    chart.send("reply:addedAgain", {});
    chart.send("reply:grown", {});
    chart.send("reply:refusal", {});
    chart.send("reply:wrongKind", {});
    chart.send("probe:fromB", { does: [["answer", { to: "b", req: 7, epoch: 0, body: bodyProbedAfterProbeFromB }]] });
  });

  it("goes from asking through election to stopped on reply and commit", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("reply:addedAgain", {
      to: "election",
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 0, seq: 1 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null, seed: 1015568748,
      },
    });
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.views": [["b", "c", "d"]], restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
  });

  it("stays in pending on commit, 1000 ms and backendReset", () => {
    const chart = startChart(model).after("ready:outsider");
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.advance(1000, {});
    chart.send("commit:again", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "ready:trusted", "repairComplete:whole",
    );
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
    chart.send("reply:late", {});
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("backendReset", {});
  });

  it("goes from pending to stopped on commit, with commit (next)", () => {
    const chart = startChart(model).after("ready:outsider", "commit:stale", "1000 ms", "commit:again");
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
    chart.send("reply:late", {});
    chart.send("backendReset", {});
    chart.send("commit:next", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leaderContactAt: 1000,
        leasePromise: { to: "b", id: 101 }, nextReq: 102,
      },
    });
  });

  it("goes from asking to following.tree.ready on reply, commit and exchangeComplete, with handover (stale)", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("commit:again", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("reply:oldClaim", {
      to: "election",
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null, seed: 1015568748,
      },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("handover:stale", {});
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
  });

  it("goes from inContact through leader.carried to inContact and exchanging on commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "commit:again", "leasePromiseEnded:earlier", "reply:oldClaim", "commit:newEpoch",
      "handover:stale", "exchangeComplete:current",
    );
    chart.send("commit:again", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 1 } }],
        "joinBeats",
      ],
      now: { "leasePromise.id": 104, nextReq: 105 },
    });
    chart.send("commit:addedAgain", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "leaveBeats", "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        [
          "startExchange",
          {
            job: 106, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 2 } }], trusted: false,
        "leasePromise.id": 105, job: 106, nextReq: 107, copy: { runningSeq: 2, completeSeq: 0 },
      },
    });
    chart.send("prepare:repeated", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: bodyPromiseAfterPrepareHigher }]],
    });
  });

  it("goes from asking to election on reply", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("reply:claimOfMe", {
      to: "election",
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null, seed: 1015568748,
      },
    });
    chart.send("prepare:higher", { does: [["answer", answerLease]] });
    chart.advance(129, { now: { seed: 1586005467 } });
    chart.send("commit:again", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "ready:trusted", "repairComplete:whole",
    );
    chart.send("reply:lateOfB", {});
  });

  it("stays in election on reply", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claimOfMe", "prepare:higher", "129 ms", "commit:again", "commit:stale", "commit:forged",
      "prepare:taken",
    );
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
  });

  it("goes from asking through inContact and exchanging to waiting on commit and exchangeFailed", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "ready:trusted", "repairComplete:whole",
    );
    chart.send("reply:lateOfB", {});
    chart.send("reply:late", {});
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("backendReset", {
      does: [["ask", { req: 102, to: ["b", "c"], ask: { type: "probe" } }]], now: { "round.req": 102, nextReq: 103 },
    });
    chart.send("commit:next", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 104, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 103 }, round: null,
        job: 104, nextReq: 105, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:earlier", {});
    chart.send("exchangeFailed:current", { to: "waiting" });
    chart.send("leaderGone:other", {});
    chart.send("handover:foreign", {});
  });

  it("changes nextReq and epochSeen on backendReset and higherEpochSeen in election", () => {
    const chart = startChart(model).after("ready:alone");
    chart.send("reply:late", {});
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("backendReset", {
      does: [["ask", { req: 102, to: [], ask: { type: "probe" } }]], now: { nextReq: 103, seed: 1586005467 },
    });
    chart.send("exchange:sync", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 1 } });
    chart.send("higherEpochSeen:same", {});
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("goes from asking to inContact and exchanging on commit, with commit (replaces)", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("commit:replaces", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 102 }, round: null,
        job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
  });

  it("changes fact and copy on commit in inContact and exchanging", () => {
    const chart = startChart(model).after("ready:trusted", "commit:replaces");
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 1, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 }, "leasePromise.id": 104, job: 105, nextReq: 106, "copy.runningSeq": 2,
      },
    });
    chart.send("exchangeFailed:earlier", {});
    chart.send("commit:next", {
      does: [
        "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 0 } }],
      ],
      now: { "fact.seq": 3, "leasePromise.id": 106, nextReq: 107 },
    });
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 4, copied: 0 } }],
      ],
      now: { "fact.seq": 4, "fact.views.length": 1, "fact.viewVsn.seq": 4, "leasePromise.id": 107, nextReq: 108 },
    });
    chart.send("commit:forged", {});
  });

  it("goes from inContact and exchanging to asking on handover, prepare and 200 ms", () => {
    const chart = startChart(model).after(
      "ready:trusted", "commit:replaces", "commit:replaces", "exchangeFailed:earlier", "commit:next", "commit:replaces",
      "commit:forged",
    );
    chart.send("handover:toOther", {
      to: "election", tags: [], does: ["cancelExchange"], now: { leasePromise: null, seed: 1015568748 },
    });
    chart.send("prepare:higher", {
      to: "prefollow", does: ["saveRecord", ["answer", answerAfterPrepareHigherInPrefollow]],
      now: { "promised.epoch": 2, epochSeen: 2, leader: "" },
    });
    chart.advance(200, {
      to: "asking", does: [["ask", { req: 108, to: ["b", "d"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 108, electorate: { self: "a", members: ["a", "b", "d"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 109,
      },
    });
  });

  it("goes from asking to inContact and exchanging on commit, with objectsDamaged (known)", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("commit:addedAgain", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }], restartWaitMs: 306.06060606060606, epochSeen: 1,
        leader: "b", leasePromise: { to: "b", id: 102 }, round: null, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("objectsDamaged:known", {
      does: [
        [
          "startExchange",
          {
            job: 104, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: { job: 104, nextReq: 105 },
    });
    chart.ignore("commitDue:silent", "drained:done", "leaseLost:current", "ready:trusted");
  });

  it("goes from inContact and exchanging to stopped on commit, with commit (withoutMe)", () => {
    const chart = startChart(model).after("ready:trusted", "commit:addedAgain", "objectsDamaged:known");
    chart.ignore("repairComplete:whole", "stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done", tags: [],
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        "cancelExchange", "notifyRemoved", "close",
      ],
      now: { "fact.seq": 2, "fact.views": [["b", "c", "d"]], "leasePromise.id": 105, nextReq: 106 },
    });
  });

  it("changes epochSeen and leasePromise on higherEpochSeen and leasePromiseEnded in asking", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:sync", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 1 } });
    chart.send("higherEpochSeen:same", {});
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("goes from asking to election on reply and backendReset", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("reply:vote", {
      to: "election",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null, seed: 1015568748,
      },
    });
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 102, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 102, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 103,
      },
    });
    chart.send("reply:grown", {
      to: "election",
      now: {
        "probedFact.seq": 1, "probedFact.leader": "b", "probedFact.views.0.3": "e", round: null, seed: 1586005467,
      },
    });
  });

  it("goes from election through asking to inContact and exchanging on backendReset, reply and commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "newEpoch:foreign", "newEpoch:ofRival", "reply:vote", "backendReset", "reply:grown",
    );
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 103, to: ["b", "c", "e"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 103,
          electorate: { self: "a", members: ["a", "b", "c", "e"], views: [15], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 104,
      },
    });
    chart.send("reply:vote", {
      now: { "round.valid": 2, "round.replies.0": { from: "b", epoch: 0, body: bodyProbedAfterProbeFromB } },
    });
    chart.send("reply:voteOfThird", { to: "election", now: { round: null, seed: 2165703038 } });
    chart.send("commit:next", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 105, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 104 }, job: 105, nextReq: 106, "copy.runningSeq": 1,
      },
    });
  });

  it("returns to asking through delaying on reply and 100 ms", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("reply:wrongKind", { now: { "round.nacks": 2 } });
    chart.send("reply:refusalOfThird", {
      to: "delaying",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.advance(100, {
      to: "asking", does: [["ask", { req: 102, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 102, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 103,
      },
    });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("settingsChanged:noLease", {
      now: { "settings.leaseMs": 0, "settings.quorumTimeoutMs": 40, "settings.changeTimeoutMs": 20 },
    });
  });

  it("returns to asking through inContact and exchanging on commit and 450 ms", () => {
    const chart = startChart(model).after(...toAsking);
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 100, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 0 } }],
        ["startExchange", { job: 104, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", probedFact: null,
        epochSeen: 1, leader: "b", leaderContactAt: 100, round: null, job: 104, nextReq: 105, "copy.runningSeq": 1,
      },
    });
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.advance(450, {
      to: "asking", tags: [], does: ["cancelExchange", ["ask", { req: 105, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 105, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 106,
      },
    });
  });

  it("goes from asking to exchange on reply, with reply (addedAgain)", () => {
    const chart = startChart(model).after(...toAsking, "commit:newEpoch", "commit:stale", "450 ms");
    chart.send("reply:addedAgain", {
      to: "exchange",
      now: {
        probedFact: {
          epoch: 1, seq: 2, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("goes from asking to stopped on stop", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("stop", { to: "stopped", status: "done", does: ["close"], now: { round: null } });
  });

  it("returns to asking through repair and exchange on treeCorrupted, repairComplete and 100 ms", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 102 }]], now: { round: null, job: 102, nextReq: 103 },
    });
    chart.send("repairComplete:whole", {
      to: "asking", does: [["ask", { req: 103, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 103, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 104,
      },
    });
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 104 }]], now: { round: null, job: 104, nextReq: 105 },
    });
    chart.send("repairComplete:earlier", {});
    chart.send("repairComplete:lossy", { to: "exchange", does: ["saveRecord"], now: { trusted: false } });
    chart.advance(100, {
      to: "asking", does: [["ask", { req: 105, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 105, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 106,
      },
    });
  });

  it("goes from asking to exchange on reply, with reply (lateOfThird)", () => {
    const chart = startChart(model).after(
      "ready:trusted", "treeCorrupted:damage", "repairComplete:whole", "treeCorrupted:damage", "repairComplete:earlier",
      "repairComplete:lossy", "100 ms",
    );
    chart.send("reply:oldClaim", {
      to: "exchange",
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "ready:trusted", "repairComplete:whole",
    );
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
  });

  it("goes from setup through asking and prefollow to stopped on ready, prepare and commit", () => {
    const chart = startChart(model);
    chart.send("ready:untrusted", {
      to: "asking",
      does: [["promiseLease", { id: 0, ms: 0 }], ["ask", { req: 101, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        "fact.views": [["a", "b", "c"]],
        round: {
          req: 101, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 102,
      },
    });
    chart.send("prepare:higher", {
      to: "prefollow", does: ["saveRecord", ["answer", answerAfterPrepareHigher]],
      now: { promised: { epoch: 1, candidate: "b" }, epochSeen: 1, round: null },
    });
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.views": [["b", "c", "d"]],
        restartWaitMs: 306.06060606060606, leader: "b", leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
  });

  it("goes from asking to exchange on reply and backendReset", () => {
    const chart = startChart(model).after("ready:untrusted");
    chart.send("reply:claimOfMe", {
      to: "exchange",
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("reply:late", {});
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 102, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 102, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 103,
      },
    });
    chart.send("reply:grown", { to: "exchange", now: { round: null } });
  });

  it("goes from exchange through asking to inContact and exchanging on backendReset, reply and commit", () => {
    const chart = startChart(model).after("ready:untrusted", "reply:claimOfMe", "reply:late");
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 102, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 102, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 103,
      },
    });
    chart.send("reply:grown", { to: "exchange", now: { round: null } });
    chart.send("commit:next", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 104, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: false }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 103 }, job: 104, nextReq: 105, "copy.runningSeq": 1,
      },
    });
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
    chart.send("reply:late", {});
  });

  it("goes from inContact and exchanging to asking on backendReset", () => {
    const chart = startChart(model).after(
      "ready:untrusted", "reply:claimOfMe", "reply:late", "backendReset", "reply:grown", "commit:next", "reply:lateOfB",
      "reply:lateOfThird", "reply:late",
    );
    chart.send("backendReset", {
      to: "asking", tags: [], does: ["cancelExchange", ["ask", { req: 105, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 105, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 106,
      },
    });
  });

  it("goes from pending to stopped on commit, with commit (withoutMe)", () => {
    const chart = startChart(model).after("ready:outsider");
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.views.0.2": "d", restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 101 }, nextReq: 102,
      },
    });
  });

  it("changes epochSeen on higherEpochSeen in pending", () => {
    const chart = startChart(model).after("ready:outsider");
    chart.send("exchange:sync", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 1 } });
    chart.send("higherEpochSeen:same", {});
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("goes from pending to stopped on stop", () => {
    const chart = startChart(model).after("ready:outsider");
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("probe:fromB", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: bodyProbedAfterProbeFromBInPending }]],
    });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("settingsChanged:noLease", {
      now: { "settings.leaseMs": 0, "settings.quorumTimeoutMs": 40, "settings.changeTimeoutMs": 20 },
    });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from election to repair on treeCorrupted", () => {
    const chart = startChart(model).after("ready:alone");
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("probe:fromB", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: bodyProbedAfterProbeFromBInElection }]],
    });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 102 }]], now: { job: 102, nextReq: 103 },
    });
    chart.send("exchange:sync", { does: [["answer", answerUntrusted]] });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("treeCorrupted:damage", {});
  });

  it("goes from pending to inContact and exchanging on commit, with higherEpochSeen (same)", () => {
    const chart = startChart(model).after("ready:trusted", "reply:takingBack");
    chart.send("prepare:higher", { does: [["answer", answerLease]] });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:next", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("exchange:sync", { does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "exchanging" } }]] });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 2 } });
    chart.send("higherEpochSeen:same", {});
  });

  it("stays in repair on commit, prepare and reply", () => {
    const chart = startChart(model).after("ready:trusted", "treeCorrupted:damage");
    chart.send("commit:again", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:higher", { does: [["answer", answerLease]] });
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "ready:trusted",
    );
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
    chart.send("reply:late", {});
  });

  it("returns to syncing through leading.tree.ready on exchangeComplete and leaseLost", () => {
    const chart = startChart(model).after("ready:alone", "129 ms");
    chart.send("exchangeComplete:current", {
      to: "leading.tree.ready", tags: ["serving"], now: { "leadership.synced": true },
    });
    chart.send("leaseLost:current", {
      to: "syncing", tags: ["exchanging", "syncing"],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        "saveRecord", ["ask", { req: 106, to: [], ask: { type: "prepare", epoch: 2 } }], "saveRecord",
        ["ask", { req: 107, to: [], ask: { type: "newEpoch", epoch: 2 } }], "saveRecord", ["lead", { epoch: 2 }],
        ["startExchange", { job: 108, epoch: 2, sync: true, views: [["a"]], joined: [], trusted: true }],
        ["ask", { req: 109, to: [], ask: askCommitAfterLeaseLostCurrent }], ["renewLease", { req: 109, grantMs: 300 }],
        "carryLease",
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, epochSeen: 2, job: 108, nextReq: 110, "leadership.synced": false,
        "leadership.askedReq": 109,
      },
    });
    chart.send("leaseLost:earlier", {});
    chart.send("exchangeComplete:earlier", {});
    chart.send("exchangeFailed:earlier", {});
  });

  it("returns to syncing and stable through election on higherEpochSeen and 111 ms", () => {
    const chart = startChart(model).after(...toSyncing);
    chart.send("higherEpochSeen:higher", {
      to: "election", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 110, to: [], ask: { type: "probe" } }],
      ],
      now: {
        probedFact: {
          epoch: 2, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
          joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        epochSeen: 3, leader: "", expectedReplyKind: "probed", nextReq: 111, seed: 1586005467,
      },
    });
    chart.advance(111, {
      to: ["syncing", "commit.carried", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["ask", { req: 111, to: [], ask: { type: "prepare", epoch: 4 } }], "saveRecord",
        ["ask", { req: 112, to: [], ask: { type: "newEpoch", epoch: 4 } }], "saveRecord", ["lead", { epoch: 4 }],
        ["startExchange", { job: 113, epoch: 4, sync: true, views: [["a"]], joined: [], trusted: true }],
        ["ask", { req: 114, to: [], ask: askCommitAfterTimerInSyncing }], ["renewLease", { req: 114, grantMs: 300 }],
        "carryLease",
      ],
      now: {
        "promised.epoch": 4, "fact.epoch": 4, probedFact: null, epochSeen: 4, leader: "a", expectedReplyKind: "granted",
        job: 113, nextReq: 115, "leadership.askedReq": 114,
      },
    });
  });

  it("stays in syncing and stable on higherEpochSeen", () => {
    const chart = startChart(model).after(...toSyncing, "higherEpochSeen:higher", "111 ms");
    chart.send("higherEpochSeen:same", {});
  });

  it("changes nextReq and leadership on commitDue in syncing and stable", () => {
    const chart = startChart(model).after("ready:alone", "129 ms");
    chart.send("updateMembers:leave", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "INVALID_ARGUMENT",
            message: "a view is never empty: an ensemble without members could never change again",
          },
        ],
      ],
    });
    chart.send("updateMembers:unknown", {
      does: [["answerChange", { id: 9, code: "NOT_A_MEMBER", message: "z is not a member: a are" }]],
    });
    chart.send("commitDue:silent", {
      does: [
        ["ask", { req: 106, to: [], ask: askCommitAfterTimer }], ["renewLease", { req: 106, grantMs: 300 }],
        "carryLease",
      ],
      now: { nextReq: 107, "leadership.askedReq": 106, "leadership.silentNodes": ["c"] },
    });
  });

  it("returns to syncing and stable through election on stepDown and 111 ms", () => {
    const chart = startChart(model).after(...toSyncingByCommitDue);
    chart.send("stepDown:handingOver", {
      to: "election", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["handOver", { epoch: 1, successor: "b" }], ["ask", { req: 107, to: [], ask: { type: "probe" } }],
      ],
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
          joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        leader: "", expectedReplyKind: "probed", nextReq: 108, seed: 1586005467,
      },
    });
    chart.advance(111, {
      to: ["syncing", "commit.carried", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["ask", { req: 108, to: [], ask: { type: "prepare", epoch: 2 } }], "saveRecord",
        ["ask", { req: 109, to: [], ask: { type: "newEpoch", epoch: 2 } }], "saveRecord", ["lead", { epoch: 2 }],
        ["startExchange", { job: 110, epoch: 2, sync: true, views: [["a"]], joined: [], trusted: true }],
        ["ask", { req: 111, to: [], ask: askCommitAfterLeaseLostCurrent }], ["renewLease", { req: 111, grantMs: 300 }],
        "carryLease",
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, probedFact: null, epochSeen: 2, leader: "a", expectedReplyKind: "granted",
        job: 110, nextReq: 112, "leadership.askedReq": 111, "leadership.silentNodes": [],
      },
    });
  });

  it("goes from syncing and stable to election on backendReset", () => {
    const chart = startChart(model).after(...toSyncingByCommitDue, "stepDown:handingOver", "111 ms");
    chart.send("commitDue:unequal", {
      does: [
        ["ask", { req: 112, to: [], ask: askCommitAfterLeaseLostCurrent }], ["renewLease", { req: 112, grantMs: 300 }],
        "carryLease",
      ],
      now: { nextReq: 113, "leadership.askedReq": 112 },
    });
    chart.send("updateMembers:replaceThird", {
      does: [["answerChange", { id: 9, code: "NOT_A_MEMBER", message: "c is not a member: a are" }]],
    });
    chart.send("backendReset", {
      to: "election", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 113, to: [], ask: { type: "probe" } }],
      ],
      now: {
        probedFact: {
          epoch: 2, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
          joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        leader: "", expectedReplyKind: "probed", nextReq: 114, seed: 2165703038,
      },
    });
  });

  it("goes from inContact and exchanging through prepare to stopped on handover and reply", () => {
    const chart = startChart(model).after("ready:trusted", "commit:replaces");
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 104, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 104, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 105,
      },
    });
    chart.send("reply:promiseElsewhere", {
      does: [["ask", { req: 104, to: ["d"], ask: { type: "prepare", epoch: 2 } }]],
      now: {
        "round.electorate.members": ["b", "c", "d", "a"], "round.electorate.selfBit": 8, "round.valid": 1,
        "round.replies.0": { from: "b", epoch: 2, body: bodyPromiseAfterReplyPromiseElsewhere },
      },
    });
    chart.send("reply:voteOfThird", {
      to: "stopped", status: "done", does: ["notifyRemoved", "close"],
      now: {
        probedFact: {
          epoch: 1, seq: 2, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
          pending: { vsn: { epoch: 1, seq: 1 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("goes from asking to inContact and exchanging on reply", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("reply:claim", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [["startExchange", { job: 102, epoch: 0, sync: false, views: [["b"]], joined: [], trusted: true }]],
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        leader: "b", round: null, job: 102, nextReq: 103,
      },
    });
    chart.send("commit:newEpoch", {
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 104, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leasePromise: { to: "b", id: 103 }, job: 104,
        nextReq: 105, "copy.runningSeq": 1,
      },
    });
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("stays in inContact and exchanging on newEpoch and prepare", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "commit:newEpoch", "leasePromiseEnded:current", "leasePromiseEnded:earlier",
      "newEpoch:promised", "newEpoch:stale", "newEpoch:foreign",
    );
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from asking to inContact and exchanging on treeCorrupted, repairComplete and commit", () => {
    const chart = startChart(model).after("ready:untrusted");
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 102 }]], now: { round: null, job: 102, nextReq: 103 },
    });
    chart.send("repairComplete:whole", { to: "exchange", does: ["saveRecord"] });
    chart.send("commit:again", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("commit:replaces", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 104, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 103 }, job: 104,
        nextReq: 105, "copy.runningSeq": 1,
      },
    });
    chart.send("commit:next", {
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
      ],
      now: { "fact.seq": 2, "leasePromise.id": 105, nextReq: 106 },
    });
  });

  it("goes from inContact and exchanging to stopped on stop", () => {
    const chart = startChart(model).after(
      "ready:untrusted", "treeCorrupted:damage", "repairComplete:whole", "commit:again", "commit:replaces",
      "commit:next",
    );
    chart.send("probe:fromB", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: bodyProbedAfterProbeFromBInInContact }]],
    });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("stop", { to: "stopped", status: "done", tags: [], does: ["cancelExchange", "close"] });
  });

  it("returns to prefollow through pending on backendReset and prepare", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher");
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "ready:trusted", "repairComplete:whole",
    );
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
    chart.send("reply:late", {});
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("backendReset", { to: "pending" });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { "promised.epoch": 2, epochSeen: 2 },
    });
  });

  it("goes from prefollow through pending to stopped on backendReset, prepare and commit", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher", "commit:forged");
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
    chart.send("reply:late", {});
    chart.send("backendReset", { to: "pending" });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { "promised.epoch": 2, epochSeen: 2 },
    });
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "promised.epoch": 3, "fact.epoch": 3, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606,
        epochSeen: 3, leader: "b", leasePromise: { to: "b", id: 101 }, nextReq: 102,
      },
    });
  });

  it("goes from asking to delaying on reply", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:claim", {});
    chart.send("reply:elsewhere", {});
    chart.send("reply:takingBack", {});
    chart.send("reply:refusalOfThird", {
      to: "delaying",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "ready:trusted", "repairComplete:whole",
    );
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
    chart.send("reply:late", {});
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
  });

  it("returns to repair through asking and exchanging on backendReset, commit and treeCorrupted", () => {
    const chart = startChart(model).after("ready:trusted", "treeCorrupted:damage");
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 103, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 103, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 104,
      },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 105, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 104 }, round: null,
        job: 105, nextReq: 106, "copy.runningSeq": 1,
      },
    });
    chart.send("treeCorrupted:damage", {
      to: "repair", tags: [], does: ["cancelExchange", ["startRepair", { job: 106 }]], now: { job: 106, nextReq: 107 },
    });
    chart.send("commit:ofSecondLeader", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("returns to repair through asking and exchanging on backendReset, commit and treeCorrupted, with commit (ofSecondLeader)", () => {
    const chart = startChart(model).after("ready:trusted", "treeCorrupted:damage");
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 103, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 103, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 104,
      },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 105, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 104 }, round: null,
        job: 105, nextReq: 106, "copy.runningSeq": 1,
      },
    });
    chart.send("treeCorrupted:damage", {
      to: "repair", tags: [], does: ["cancelExchange", ["startRepair", { job: 106 }]], now: { job: 106, nextReq: 107 },
    });
    chart.send("commit:ofSecondLeader", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("changes leasePromise and trusted on commit in repair", () => {
    const chart = startChart(model).after(
      "ready:trusted", "treeCorrupted:damage", "backendReset", "commit:newEpoch", "treeCorrupted:damage",
      "commit:ofSecondLeader",
    );
    chart.send("commit:again", {
      does: [
        "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: { "leasePromise.id": 107, nextReq: 108 },
    });
    chart.send("commit:newEpoch", {
      does: [
        "saveRecord", ["promiseLease", { id: 108, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: { "promised.epoch": 2, "fact.epoch": 2, epochSeen: 2, "leasePromise.id": 108, nextReq: 109 },
    });
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 109, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
      ],
      now: {
        "fact.seq": 2, "fact.joined": [{ peer: "d", vsn: { epoch: 2, seq: 2 } }],
        "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        "leasePromise.id": 109, nextReq: 110,
      },
    });
    chart.send("commit:addedAgain", {
      does: [
        "saveRecord", ["promiseLease", { id: 110, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 0 } }],
      ],
      now: {
        "fact.seq": 3, "fact.joined.0.peer": "a", "fact.joined.0.vsn.seq": 3, trusted: false, "leasePromise.id": 110,
        nextReq: 111,
      },
    });
  });

  it("goes from asking to following.tree.ready on reply, commit and exchangeComplete, with commit (replaces)", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("reply:vote", {
      to: "election",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null, seed: 1015568748,
      },
    });
    chart.send("commit:replaces", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
  });

  it("goes from following.tree.ready to exchanging on commit, with commit (replaces)", () => {
    const chart = startChart(model).after(...toInContactByExchangeComplete);
    chart.send("commit:replaces", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 1, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 }, "leasePromise.id": 104, job: 105, nextReq: 106,
        copy: { runningSeq: 2, completeSeq: 0 },
      },
    });
  });

  it("goes from inContact and exchanging to election on handover", () => {
    const chart = startChart(model).after(...toInContactByExchangeComplete, "commit:replaces");
    chart.send("commit:newEpoch", {
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 107, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, "fact.seq": 1, epochSeen: 2, "leasePromise.id": 106, job: 107,
        nextReq: 108, "copy.runningSeq": 1,
      },
    });
    chart.send("handover:toOther", {
      to: "election", tags: [], does: ["cancelExchange"], now: { leasePromise: null, seed: 1586005467 },
    });
    chart.send("prepare:repeated", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareRepeated }]],
    });
  });

  it("goes from election to inContact and exchanging on commit, with commit (again)", () => {
    const chart = startChart(model).after(
      ...toInContactByExchangeComplete, "commit:replaces", "commit:newEpoch", "handover:toOther", "prepare:repeated",
    );
    chart.send("commit:again", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 108, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 109, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: { leasePromise: { to: "b", id: 108 }, job: 109, nextReq: 110 },
    });
  });

  it("goes from election through inContact and exchanging to asking on commit and backendReset", () => {
    const chart = startChart(model).after("ready:trusted", "reply:vote");
    chart.send("commit:addedAgain", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }], restartWaitMs: 306.06060606060606, probedFact: null,
        epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("backendReset", {
      to: "asking", tags: [], does: ["cancelExchange", ["ask", { req: 104, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 104, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 105,
      },
    });
    chart.send("commit:ofSecondLeader", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("goes from asking to following.tree.ready on commit and exchangeComplete", () => {
    const chart = startChart(model).after(...toAskingByCommit);
    chart.send("commit:again", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 106, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", "leasePromise.id": 105, round: null, job: 106, nextReq: 107 },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
  });

  it("returns to following.tree.ready through exchanging on commit and exchangeComplete", () => {
    const chart = startChart(model).after(...toAskingByCommit, "commit:again", "exchangeComplete:current");
    chart.send("commit:newEpoch", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 108, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, epochSeen: 2, "leasePromise.id": 107, job: 108, nextReq: 109,
        "copy.completeSeq": 0,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
  });

  it("goes from following.tree.ready to exchanging on commit, after commit (newEpoch) and exchangeComplete (current)", () => {
    const chart = startChart(model).after(
      ...toAskingByCommit, "commit:again", "exchangeComplete:current", "commit:newEpoch", "exchangeComplete:current",
    );
    chart.send("commit:addedAgain", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 109, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        [
          "startExchange",
          {
            job: 110, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 2, seq: 2 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.joined.0.vsn": { epoch: 2, seq: 2 }, trusted: false, "leasePromise.id": 109, job: 110,
        nextReq: 111, copy: { runningSeq: 2, completeSeq: 0 },
      },
    });
  });

  it("returns to election through inContact and exchanging on commit and handover", () => {
    const chart = startChart(model).after("ready:trusted", "reply:vote");
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
    chart.send("settingsChanged:noLease", { now: { "settings.leaseMs": 0 } });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", probedFact: null,
        epochSeen: 1, leader: "b", job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("commit:again", {
      does: [
        "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 0 } }],
      ],
      now: { nextReq: 105 },
    });
    chart.send("handover:toOther", { to: "election", tags: [], does: ["cancelExchange"], now: { seed: 1586005467 } });
    chart.send("commit:ofSecondLeader", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("goes from election through prepare to asking on 111 ms and 40 ms", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:vote", "leasePromiseEnded:current", "settingsChanged:noLease", "commit:newEpoch",
      "commit:again", "handover:toOther", "commit:ofSecondLeader",
    );
    chart.advance(111, {
      to: "prepare", does: ["saveRecord", ["ask", { req: 105, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }]],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "",
        round: {
          req: 105, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 106,
      },
    });
    chart.advance(40, {
      to: "asking", does: [["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        "round.req": 106, expectedReplyKind: "probed", nextReq: 107,
      },
    });
  });

  it("returns to exchanging on exchangeComplete, writesMissed and 100 ms", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim");
    chart.send("prepare:higher", { does: [["answer", answerLease]] });
    chart.send("settingsChanged:noLease", { now: { "settings.leaseMs": 0 } });
    chart.send("exchangeComplete:current", { to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"] });
    chart.send("writesMissed:known", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [["startExchange", { job: 103, epoch: 0, sync: false, views: [["b"]], joined: [], trusted: true }]],
      now: { job: 103, nextReq: 104 },
    });
    chart.send("exchangeComplete:current", { to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"] });
    chart.ignore("exchangeComplete:current", "exchangeFailed:current");
    chart.send("objectsDamaged:known", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [["startExchange", { job: 104, epoch: 0, sync: false, views: [["b"]], joined: [], trusted: true }]],
      now: { job: 104, nextReq: 105 },
    });
    chart.send("exchangeFailed:current", { to: "waiting" });
    chart.ignore("objectsDamaged:known");
    chart.advance(100, {
      to: "exchanging",
      does: [["startExchange", { job: 105, epoch: 0, sync: false, views: [["b"]], joined: [], trusted: true }]],
      now: { job: 105, nextReq: 106 },
    });
  });

  it("goes from pending through inContact and exchanging to prepare on commit and handover", () => {
    const chart = startChart(model).after("ready:trusted", "reply:takingBack");
    chart.send("commit:replaces", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 104, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 104, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 105,
      },
    });
  });

  it("goes from prepare through prelead and proposed to idle on reply", () => {
    const chart = startChart(model).after(...toPrepare);
    chart.send("reply:vote", {
      to: "prelead", does: ["saveRecord", ["ask", askNewEpoch]],
      now: { "round.req": 105, expectedReplyKind: "ok", nextReq: 106 },
    });
    chart.send("reply:vote", {
      to: ["syncing", "committing", "proposed"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange",
          {
            job: 106, epoch: 2, sync: true, views: [["a", "b", "c"]],
            joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }], trusted: true,
          },
        ],
        ["ask", { req: 107, to: ["b", "c", "d"], ask: { type: "commit", fact: factAfterReplyVote } }],
      ],
      now: {
        "fact.epoch": 2, "fact.leader": "a", leader: "a", "round.req": 107, expectedReplyKind: "granted", job: 106,
        nextReq: 108, "leadership.askedReq": 107, "leadership.askedSeq": 1, "leadership.watchedReq": 107,
      },
    });
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 107, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 1, "leadership.committedSeq": 1, "leadership.granted.b": 107,
      },
    });
  });

  it("goes from idle and proposed to committing and joint on reply", () => {
    const chart = startChart(model).after(...toPrepare, "reply:vote", "reply:vote", "reply:vote");
    chart.send("reply:copiedNewcomer", {
      to: ["committing", "joint"],
      does: ["saveRecord", ["ask", { req: 108, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedNewcomer }]],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 },
        round: {
          req: 108,
          electorate: { self: "a", members: ["a", "b", "d", "c"], views: [7, 11], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 109, "leadership.ackedSeqByPeer.d": 1, "leadership.copied.d": 1, "leadership.askedReq": 108,
        "leadership.askedSeq": 2, "leadership.granted.d": 107,
      },
    });
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:stranger", { now: { "leadership.ackedSeqByPeer.z": 2, "leadership.granted.z": 108 } });
  });

  it("goes from pending to leader.carried on commit and exchangeComplete", () => {
    const chart = startChart(model).after("ready:trusted", "reply:takingBack");
    chart.send("commit:addedAgain", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }], restartWaitMs: 306.06060606060606, probedFact: null,
        epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
    chart.send("commit:next", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 2, "leasePromise.id": 104, nextReq: 105 },
    });
  });

  it("goes from leader.carried and following.tree.ready to stopped on commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:takingBack", "commit:addedAgain", "exchangeComplete:current", "commit:next",
    );
    chart.send("commit:again", {
      does: [
        "leaveBeats", "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        "joinBeats",
      ],
      now: { "leasePromise.id": 105, nextReq: 106 },
    });
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done", tags: [],
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 1 } }],
        "leaveBeats", "cancelExchange", "notifyRemoved", "close",
      ],
      now: { "fact.seq": 3, "fact.views": [["b", "c", "d"]], "leasePromise.id": 106, nextReq: 107 },
    });
  });

  it("goes from pending through prefollow to asking on 1000 ms, prepare and backendReset", () => {
    const chart = startChart(model).after("ready:trusted", "reply:takingBack");
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
    chart.advance(1000, {
      to: "asking", does: [["ask", { req: 102, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        probedFact: null,
        round: {
          req: 102, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 103,
      },
    });
    chart.send("prepare:higher", {
      to: "prefollow", does: ["saveRecord", ["answer", answerAfterPrepareHigher]],
      now: { promised: { epoch: 1, candidate: "b" }, epochSeen: 1, round: null },
    });
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 103, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 103, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 104,
      },
    });
    chart.send("prepare:repeated", { does: [["answer", answerAfterPrepareHigher]] });
  });

  it("goes from asking through exchange to inContact and exchanging on reply and commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:takingBack", "leasePromiseEnded:current", "1000 ms", "prepare:higher", "backendReset",
      "prepare:repeated",
    );
    chart.send("reply:addedAgain", {
      to: "exchange",
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("commit:addedAgain", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
        trusted: false, restartWaitMs: 306.06060606060606, probedFact: null, leader: "b", leaderContactAt: 1000,
        leasePromise: { to: "b", id: 104 }, job: 105, nextReq: 106, "copy.runningSeq": 1,
      },
    });
  });

  it("goes from repair through pending to stopped on backendReset and commit", () => {
    const chart = startChart(model).after("ready:trusted", "treeCorrupted:damage");
    chart.send("commit:withoutMe", {
      does: [
        "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.views": [["b", "c", "d"]], restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 103 }, nextReq: 104,
      },
    });
    chart.send("backendReset", { to: "pending", now: { leader: "" } });
    chart.send("commit:ofSecondLeader", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("commit:again", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: { leader: "b", "leasePromise.id": 104, nextReq: 105 },
    });
  });

  it("changes epochSeen and leasePromise on higherEpochSeen and leasePromiseEnded in repair", () => {
    const chart = startChart(model).after("ready:trusted", "treeCorrupted:damage");
    chart.send("exchange:copy", { does: [["answer", answerUntrusted]] });
    chart.send("exchange:stale", { does: [["answer", answerUntrusted]] });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 1 } });
    chart.send("higherEpochSeen:same", {});
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from repair to stopped on stop", () => {
    const chart = startChart(model).after("ready:trusted", "treeCorrupted:damage");
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("probe:fromB", { does: [["answer", { to: "b", req: 7, epoch: 0, body: bodyProbedAfterProbeFromB }]] });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("settingsChanged:noLease", {
      now: { "settings.leaseMs": 0, "settings.quorumTimeoutMs": 40, "settings.changeTimeoutMs": 20 },
    });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from asking to following.tree.ready on 40 ms, commit and exchangeComplete", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.advance(40, {
      to: "delaying",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b", leaderContactAt: 40,
        leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
  });

  it("goes from inContact and following.tree.ready to prepare on handover", () => {
    const chart = startChart(model).after(...toInContactIn4Steps);
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
      ],
      now: {
        "fact.seq": 2, "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 2 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 2 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        "leasePromise.id": 104, nextReq: 105,
      },
    });
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:ofSecondLeader", {});
    chart.send("commit:forged", {});
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 105, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 105, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 106, "copy.completeSeq": 0,
      },
    });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
    );
  });

  it("stays in prepare on reply, with reply (stranger)", () => {
    const chart = startChart(model).after(
      ...toInContactIn4Steps, "commit:replaces", "commit:stale", "commit:ofSecondLeader", "commit:forged",
      "handover:toMe",
    );
    chart.ignore(
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "ready:trusted", "repairComplete:whole",
    );
    chart.send("reply:stranger", {});
  });

  it("goes from delaying through inContact and election to stopped on commit and handover", () => {
    const chart = startChart(model).after("ready:trusted", "40 ms");
    chart.send("commit:next", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b", leaderContactAt: 40,
        leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("handover:toOther", {
      to: "election", tags: [], does: ["cancelExchange"], now: { leasePromise: null, seed: 1015568748 },
    });
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: { "fact.seq": 2, "fact.views": [["b", "c", "d"]], leasePromise: { to: "b", id: 104 }, nextReq: 105 },
    });
  });

  it("goes from delaying to inContact and exchanging on commit", () => {
    const chart = startChart(model).after("ready:trusted", "40 ms");
    chart.send("commit:again", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("commit:replaces", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b", leaderContactAt: 40,
        leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
  });

  it("goes from inContact and exchanging to prefollow on prepare, with prepare (taken)", () => {
    const chart = startChart(model).after("ready:trusted", "40 ms", "commit:again", "commit:replaces");
    chart.send("prepare:higher", {
      to: "prefollow", tags: [],
      does: [
        "cancelExchange", "saveRecord",
        [
          "answer",
          {
            to: "b", req: 7, epoch: 2,
            body: {
              kind: "promise",
              fact: {
                epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
                pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
                pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
              },
            },
          },
        ],
      ],
      now: { "promised.epoch": 2, epochSeen: 2, leader: "" },
    });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prefollow through inContact and exchanging to waiting on commit and exchangeFailed", () => {
    const chart = startChart(model).after(...toPrefollowByPrepare);
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 3, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "promised.epoch": 3, "fact.epoch": 3, epochSeen: 3, leader: "b", "leasePromise.id": 104, job: 105, nextReq: 106,
      },
    });
    chart.send("exchangeFailed:current", { to: "waiting" });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "leaseLost:current",
      "ready:trusted", "repairComplete:whole", "stepDown:handingOver", "updateMembers:replaceThird",
      "writesMissed:known",
    );
  });

  it("goes from waiting to exchanging on commit", () => {
    const chart = startChart(model).after(...toPrefollowByPrepare, "commit:newEpoch", "exchangeFailed:current");
    chart.send("commit:newEpoch", {
      to: "exchanging",
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 4, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 107, epoch: 4, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: { "promised.epoch": 4, "fact.epoch": 4, epochSeen: 4, "leasePromise.id": 106, job: 107, nextReq: 108 },
    });
  });

  it("goes from delaying through inContact and exchanging to stopped on commit and leaderGone", () => {
    const chart = startChart(model).after("ready:trusted", "40 ms");
    chart.send("commit:addedAgain", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }], restartWaitMs: 306.06060606060606, probedFact: null,
        epochSeen: 1, leader: "b", leaderContactAt: 40, leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104,
        "copy.runningSeq": 1,
      },
    });
    chart.send("leaderGone:leader", { to: "delaying", tags: [], does: ["cancelExchange"], now: { leader: "" } });
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: { "fact.seq": 2, "fact.views": [["b", "c", "d"]], leader: "b", "leasePromise.id": 104, nextReq: 105 },
    });
  });

  it("changes epochSeen on higherEpochSeen in delaying", () => {
    const chart = startChart(model).after("ready:trusted", "40 ms");
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 1 } });
    chart.send("higherEpochSeen:same", {});
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("goes from delaying to stopped on stop", () => {
    const chart = startChart(model).after("ready:trusted", "40 ms");
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:higher", { does: [["answer", answerLease]] });
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("probe:fromB", { does: [["answer", { to: "b", req: 7, epoch: 0, body: bodyProbedAfterProbeFromB }]] });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("settingsChanged:noLease", {
      now: { "settings.leaseMs": 0, "settings.quorumTimeoutMs": 40, "settings.changeTimeoutMs": 20 },
    });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from delaying through repair to pending on treeCorrupted and repairComplete", () => {
    const chart = startChart(model).after("ready:trusted", "40 ms");
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 102 }]], now: { job: 102, nextReq: 103 },
    });
    chart.send("commit:newEpoch", {
      does: [
        "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b", leaderContactAt: 40,
        leasePromise: { to: "b", id: 103 }, nextReq: 104,
      },
    });
    chart.send("prepare:higher", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("prepare:repeated", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:withoutMe", {
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
      ],
      now: { "fact.seq": 2, "fact.views": [["b", "c", "d"]], "leasePromise.id": 104, nextReq: 105 },
    });
    chart.send("repairComplete:whole", { to: "pending", now: { leader: "" } });
  });

  it("goes from pending to asking on 1000 ms, with reply (takingIn)", () => {
    const chart = startChart(model).after(
      "ready:trusted", "40 ms", "treeCorrupted:damage", "commit:newEpoch", "prepare:higher", "prepare:repeated",
      "commit:withoutMe", "repairComplete:whole",
    );
    chart.advance(1000, {
      to: "asking", does: [["ask", { req: 105, to: ["b", "c", "d"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 105, electorate: { self: "a", members: ["b", "c", "d"], views: [7], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 106,
      },
    });
    chart.send("reply:takingIn", {
      now: { "round.valid": 1, "round.replies.0": { from: "b", epoch: 1, body: bodyProbedAfterReplyTakingIn } },
    });
  });

  it("goes from prefollow through inContact and election to exchange on commit, handover and 129 ms", () => {
    const chart = startChart(model).after("ready:untrusted", "prepare:higher");
    chart.send("commit:again", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:replaces", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        restartWaitMs: 306.06060606060606, leader: "b", leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104,
        "copy.runningSeq": 1,
      },
    });
    chart.send("handover:toMe", {
      to: "election", tags: [], does: ["cancelExchange"], now: { leasePromise: null, seed: 1015568748 },
    });
    chart.advance(129, { to: "exchange" });
  });

  it("goes from exchange through delaying to inContact and exchanging on commit and leaderGone", () => {
    const chart = startChart(model).after(
      "ready:untrusted", "prepare:higher", "commit:again", "commit:replaces", "handover:toMe", "129 ms",
    );
    chart.send("commit:again", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: { leaderContactAt: 129, leasePromise: { to: "b", id: 104 }, job: 105, nextReq: 106 },
    });
    chart.send("leaderGone:leader", { to: "delaying", tags: [], does: ["cancelExchange"], now: { leader: "" } });
    chart.send("commit:again", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 107, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: { leader: "b", "leasePromise.id": 106, job: 107, nextReq: 108 },
    });
  });

  it("goes from prefollow to following.tree.ready on commit and exchangeComplete", () => {
    const chart = startChart(model).after("ready:untrusted", "prepare:higher");
    chart.send("commit:addedAgain", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 103, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
        restartWaitMs: 306.06060606060606, leader: "b", leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104,
        "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"],
      now: { trusted: true, "copy.completeSeq": 1 },
    });
  });

  it("goes from following.tree.ready through exchanging to stopped on commit and exchangeComplete", () => {
    const chart = startChart(model).after(
      "ready:untrusted", "prepare:higher", "commit:addedAgain", "exchangeComplete:current",
    );
    chart.send("commit:addedAgain", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.joined.0.vsn.seq": 2, trusted: false, "leasePromise.id": 104, job: 105, nextReq: 106,
        copy: { runningSeq: 2, completeSeq: 0 },
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"],
      now: { trusted: true, "copy.completeSeq": 2 },
    });
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done", tags: [],
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 2 } }],
        "cancelExchange", "notifyRemoved", "close",
      ],
      now: { "fact.seq": 3, "fact.views": [["b", "c", "d"]], "leasePromise.id": 106, nextReq: 107 },
    });
  });

  it("goes from prefollow to asking on newEpoch", () => {
    const chart = startChart(model).after("ready:untrusted", "prepare:higher");
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("exchange:sync", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "untrusted" } }]],
    });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 2 } });
    chart.send("higherEpochSeen:same", {});
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("newEpoch:foreign", {
      to: "asking",
      does: [
        ["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }],
        ["ask", { req: 102, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: {
        round: {
          req: 102, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 103,
      },
    });
  });

  it("goes from prefollow through asking to inContact and exchanging on newEpoch and reply", () => {
    const chart = startChart(model).after("ready:untrusted", "prepare:higher");
    chart.send("newEpoch:ofRival", {
      to: "asking",
      does: [
        ["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }],
        ["ask", { req: 102, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: {
        round: {
          req: 102, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 103,
      },
    });
    chart.send("reply:claim", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: false }]],
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        leader: "b", round: null, job: 103, nextReq: 104,
      },
    });
    chart.send("commit:next", {
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606, probedFact: null,
        leasePromise: { to: "b", id: 104 }, nextReq: 105,
      },
    });
  });

  it("goes from exchanging through following.tree.ready to prepare on exchangeComplete and handover", () => {
    const chart = startChart(model).after(
      "ready:untrusted", "prepare:higher", "newEpoch:ofRival", "reply:claim", "commit:next",
    );
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { trusted: true },
    });
    chart.send("commit:next", {
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
      ],
      now: { "fact.seq": 2, "leasePromise.id": 105, nextReq: 106 },
    });
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 106, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 106, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 107,
      },
    });
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
  });

  it("goes from prefollow to stopped on stop", () => {
    const chart = startChart(model).after("ready:untrusted", "prepare:higher");
    chart.send("prepare:higher", {
      does: [
        "saveRecord",
        [
          "answer",
          {
            to: "b", req: 7, epoch: 2,
            body: {
              kind: "promise",
              fact: {
                epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
                pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
              },
            },
          },
        ],
      ],
      now: { "promised.epoch": 2, epochSeen: 2 },
    });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("probe:fromB", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: bodyProbedAfterProbeFromBInPrefollow }]],
    });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("goes from prefollow to stopped on treeCorrupted, repairComplete and commit", () => {
    const chart = startChart(model).after("ready:untrusted", "prepare:higher");
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 102 }]], now: { job: 102, nextReq: 103 },
    });
    chart.send("repairComplete:whole", { to: "exchange", does: ["saveRecord"] });
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.views": [["b", "c", "d"]],
        restartWaitMs: 306.06060606060606, leader: "b", leasePromise: { to: "b", id: 103 }, nextReq: 104,
      },
    });
  });

  it("goes from asking to exchange on reply, with leasePromiseEnded (earlier)", () => {
    const chart = startChart(model).after("ready:untrusted");
    chart.send("reply:vote", {
      to: "exchange",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:sync", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 1 } });
    chart.send("higherEpochSeen:same", {});
    chart.send("leasePromiseEnded:earlier", {});
  });

  it("goes from exchange to following.tree.ready on prepare, newEpoch and exchangeComplete", () => {
    const chart = startChart(model).after("ready:untrusted", "reply:vote");
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:higher", {
      to: "prefollow", does: ["saveRecord", ["answer", answerAfterPrepareHigher]],
      now: { promised: { epoch: 1, candidate: "b" }, epochSeen: 1 },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "ok" } }],
        ["startExchange", { job: 102, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: false }],
      ],
      now: { leader: "b", job: 102, nextReq: 103 },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { trusted: true },
    });
  });

  it("goes from following.tree.ready to exchanging on commit, after newEpoch (promised) and exchangeComplete (current)", () => {
    const chart = startChart(model).after(
      "ready:untrusted", "reply:vote", "newEpoch:promised", "newEpoch:stale", "newEpoch:foreign", "newEpoch:ofRival",
      "prepare:higher", "newEpoch:promised", "exchangeComplete:current",
    );
    chart.send("commit:addedAgain", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 104, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
        trusted: false, restartWaitMs: 306.06060606060606, probedFact: null, leasePromise: { to: "b", id: 103 },
        job: 104, nextReq: 105, "copy.runningSeq": 1,
      },
    });
  });

  it("goes from exchange to inContact and exchanging on commit", () => {
    const chart = startChart(model).after("ready:untrusted", "reply:vote");
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 0, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("probe:fromB", {
      does: [["answer", { to: "b", req: 7, epoch: 0, body: bodyProbedAfterProbeFromBInPrefollow }]],
    });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("settingsChanged:noLease", {
      now: { "settings.leaseMs": 0, "settings.quorumTimeoutMs": 40, "settings.changeTimeoutMs": 20 },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: false }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", probedFact: null,
        epochSeen: 1, leader: "b", job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("commit:newEpoch", {
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 0 } }],
        ["startExchange", { job: 105, epoch: 2, sync: false, views: [["b"]], joined: [], trusted: false }],
      ],
      now: { "promised.epoch": 2, "fact.epoch": 2, epochSeen: 2, job: 105, nextReq: 106 },
    });
  });

  it("goes from exchanging through following.tree.ready to leader.carried on exchangeComplete and commit, with commit (again)", () => {
    const chart = startChart(model).after(
      "ready:untrusted", "reply:vote", "prepare:taken", "probe:fromB", "settingsChanged:shorterLease",
      "settingsChanged:noLease", "commit:newEpoch", "commit:newEpoch",
    );
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"],
      now: { trusted: true, "copy.completeSeq": 1 },
    });
    chart.send("commit:again", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 1 } }],
        "joinBeats",
      ],
      now: { nextReq: 107 },
    });
  });

  it("goes from exchange to stopped on stop", () => {
    const chart = startChart(model).after("ready:untrusted", "reply:vote");
    chart.send("stop", { to: "stopped", status: "done", does: ["close"] });
  });

  it("returns to exchange through repair on treeCorrupted and repairComplete", () => {
    const chart = startChart(model).after("ready:untrusted", "reply:vote");
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 102 }]], now: { job: 102, nextReq: 103 },
    });
    chart.send("settingsChanged:noLease", { now: { "settings.leaseMs": 0 } });
    chart.send("commit:newEpoch", {
      does: [
        "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 0 } }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", probedFact: null,
        epochSeen: 1, leader: "b", nextReq: 104,
      },
    });
    chart.send("repairComplete:whole", { to: "exchange", does: ["saveRecord"] });
    chart.send("commit:ofSecondLeader", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:repeated", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: bodyPromiseAfterPrepareRepeatedInExchange }]],
    });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("probe:fromB", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: bodyProbedAfterProbeFromBInExchange }]],
    });
  });

  it("goes from asking to following.tree.ready on reply, commit and exchangeComplete, with commit (stale)", () => {
    const chart = startChart(model).after("ready:untrusted");
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {
      to: "exchange",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: false }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 102 }, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"],
      now: { trusted: true, "copy.completeSeq": 1 },
    });
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from inContact through leader.carried and exchanging to prepare on commit and handover", () => {
    const chart = startChart(model).after(...toInContactByCommit);
    chart.send("commit:next", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 2, "leasePromise.id": 104, nextReq: 105 },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "leaveBeats", "cancelExchange", "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 106, epoch: 2, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, "fact.seq": 1, epochSeen: 2, "leasePromise.id": 105, job: 106,
        nextReq: 107, "copy.completeSeq": 0,
      },
    });
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 107, to: ["b", "c"], ask: { type: "prepare", epoch: 3 } }],
      ],
      now: {
        promised: { epoch: 3, candidate: "a" }, epochSeen: 3, leader: "", leasePromise: null,
        round: {
          req: 107, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 108,
      },
    });
  });

  it("stays in prepare on reply, with reply (late)", () => {
    const chart = startChart(model).after(...toInContactByCommit, "commit:next", "commit:newEpoch", "handover:toMe");
    chart.send("reply:late", {});
  });

  it("goes from prefollow to stopped on commit", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher");
    chart.send("commit:next", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606, leader: "b",
        leasePromise: { to: "b", id: 101 }, nextReq: 102,
      },
    });
  });

  it("goes from prefollow through pending to repair on newEpoch, prepare and treeCorrupted", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher");
    chart.send("newEpoch:foreign", {
      to: "pending", does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { "promised.epoch": 2, epochSeen: 2 },
    });
    chart.advance(200, { to: "pending" });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 101 }]], now: { job: 101, nextReq: 102 },
    });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from election through repair to syncing and stable on treeCorrupted, backendReset and 89 ms", () => {
    const chart = startChart(model).after("ready:alone");
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 102 }]], now: { job: 102, nextReq: 103 },
    });
    chart.send("backendReset", {
      to: "election", does: [["ask", { req: 103, to: [], ask: { type: "probe" } }]],
      now: { nextReq: 104, seed: 1586005467 },
    });
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 104 }]], now: { job: 104, nextReq: 105 },
    });
    chart.send("repairComplete:whole", {
      to: "election", does: [["ask", { req: 105, to: [], ask: { type: "probe" } }]],
      now: { nextReq: 106, seed: 2165703038 },
    });
    chart.advance(89, {
      to: ["syncing", "commit.carried", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["ask", { req: 106, to: [], ask: { type: "prepare", epoch: 1 } }], "saveRecord",
        ["ask", { req: 107, to: [], ask: { type: "newEpoch", epoch: 1 } }], "saveRecord", ["lead", { epoch: 1 }],
        ["startExchange", { job: 108, epoch: 1, sync: true, views: [["a"]], joined: [], trusted: true }],
        ["ask", { req: 109, to: [], ask: askCommitAfterTimer }], ["renewLease", { req: 109, grantMs: 300 }],
        "carryLease",
      ],
      now: {
        promised: { epoch: 1, candidate: "a" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "a", probedFact: null,
        epochSeen: 1, leader: "a", expectedReplyKind: "granted", job: 108, nextReq: 110, "leadership.askedReq": 109,
        "leadership.askedSeq": 1, "leadership.committedSeq": 1,
      },
    });
    chart.send("exchange:sync", { does: [["answer", { to: "a", req: 7, epoch: 1, body: { kind: "exchanging" } }]] });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("changes promised and leadership on leaseLost in syncing and stable", () => {
    const chart = startChart(model).after(
      "ready:alone", "treeCorrupted:damage", "backendReset", "treeCorrupted:damage", "repairComplete:whole", "89 ms",
      "exchange:sync", "exchange:copy",
    );
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("leaseLost:current", {
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        "saveRecord", ["ask", { req: 110, to: [], ask: { type: "prepare", epoch: 2 } }], "saveRecord",
        ["ask", { req: 111, to: [], ask: { type: "newEpoch", epoch: 2 } }], "saveRecord", ["lead", { epoch: 2 }],
        ["startExchange", { job: 112, epoch: 2, sync: true, views: [["a"]], joined: [], trusted: true }],
        ["ask", { req: 113, to: [], ask: askCommitAfterLeaseLostCurrent }], ["renewLease", { req: 113, grantMs: 300 }],
        "carryLease",
      ],
      now: { "promised.epoch": 2, "fact.epoch": 2, epochSeen: 2, job: 112, nextReq: 114, "leadership.askedReq": 113 },
    });
  });

  it("changes leadership and settings on reply and settingsChanged in syncing and stable", () => {
    const chart = startChart(model).after("ready:alone", "129 ms");
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "a", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("probe:fromB", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: bodyProbedAfterProbeFromBInSyncing }]],
    });
    chart.send("reply:lateOfThird", {
      now: { "leadership.ackedSeqByPeer.c": 1, "leadership.copied.c": 1, "leadership.granted.c": 105 },
    });
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
  });

  it("goes from syncing and stable to stopped on stop", () => {
    const chart = startChart(model).after("ready:alone", "129 ms");
    chart.send("stop", {
      to: "stopped", status: "done", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        "close",
      ],
    });
  });

  it("goes from syncing and stable to exchange on treeCorrupted, repairComplete and backendReset", () => {
    const chart = startChart(model).after("ready:alone", "129 ms");
    chart.send("treeCorrupted:damage", {
      to: "repair", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["startRepair", { job: 106 }],
      ],
      now: { job: 106, nextReq: 107 },
    });
    chart.send("repairComplete:lossy", { to: "exchange", does: ["saveRecord"], now: { trusted: false } });
    chart.send("backendReset", {
      does: [["ask", { req: 107, to: [], ask: { type: "probe" } }]],
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
          joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        leader: "", expectedReplyKind: "probed", nextReq: 108,
      },
    });
    chart.advance(100, { does: [["ask", { req: 108, to: [], ask: { type: "probe" } }]], now: { nextReq: 109 } });
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 109 }]], now: { job: 109, nextReq: 110 },
    });
    chart.send("backendReset", {
      to: "exchange", does: [["ask", { req: 110, to: [], ask: { type: "probe" } }]], now: { nextReq: 111 },
    });
  });

  it("goes from inContact and exchanging through prepare and asking to pending on handover and reply", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim");
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 103, to: ["b", "c"], ask: { type: "prepare", epoch: 1 } }],
      ],
      now: {
        promised: { epoch: 1, candidate: "a" }, epochSeen: 1, leader: "", leasePromise: null,
        round: {
          req: 103, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 104,
      },
    });
    chart.send("reply:promiseAddedAgain", {
      to: "asking", does: ["saveRecord", ["ask", { req: 104, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "a", vsn: { epoch: 0, seq: 1 } }], trusted: false,
        probedFact: null, "round.req": 104, expectedReplyKind: "probed", nextReq: 105,
      },
    });
    chart.send("reply:takingBack", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 1, seq: 2, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 0, seq: 1 } }],
          pending: { vsn: { epoch: 1, seq: 2 }, views: [["a", "b", "c"], ["b", "c", "d"]] },
        },
        round: null,
      },
    });
  });

  it("goes from pending to following.tree.ready on commit and exchangeComplete", () => {
    const chart = startChart(model).after(...toAskingByReply, "reply:takingBack");
    chart.send("commit:next", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        [
          "startExchange",
          {
            job: 106, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 0, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 2, restartWaitMs: 306.06060606060606, probedFact: null, leader: "b",
        leasePromise: { to: "b", id: 105 }, job: 106, nextReq: 107, "copy.runningSeq": 2,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"],
      now: { trusted: true, "copy.completeSeq": 2 },
    });
  });

  it("goes from inContact and following.tree.ready to prefollow on prepare", () => {
    const chart = startChart(model).after(
      ...toAskingByReply, "reply:takingBack", "commit:next", "exchangeComplete:current",
    );
    chart.send("prepare:higher", {
      to: "prefollow", tags: [],
      does: [
        "cancelExchange", "saveRecord",
        [
          "answer",
          {
            to: "b", req: 7, epoch: 2,
            body: {
              kind: "promise",
              fact: {
                epoch: 1, seq: 2, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
                pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 0, seq: 1 } }],
                pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
              },
            },
          },
        ],
      ],
      now: { promised: { epoch: 2, candidate: "b" }, epochSeen: 2, leader: "", "copy.completeSeq": 0 },
    });
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
  });

  it("goes from leading.tree.ready and stable to delaying on exchangeFailed", () => {
    const chart = startChart(model).after("ready:alone", "129 ms", "exchangeComplete:current");
    chart.ignore("exchangeComplete:current");
    chart.send("exchange:sync", { does: [["answer", { to: "a", req: 7, epoch: 1, body: { kind: "exchanging" } }]] });
    chart.ignore(
      "drained:done", "handover:toMe", "leaderGone:leader", "objectsDamaged:known", "ready:trusted",
      "repairComplete:whole", "writesMissed:known",
    );
    chart.send("exchange:copy", { does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "exchanging" } }]] });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("exchangeFailed:current", {
      to: "delaying", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { leader: "" },
    });
  });

  it("goes from leading.tree.ready and stable through delaying to election on exchangeFailed and 100 ms", () => {
    const chart = startChart(model).after("ready:alone", "129 ms", "exchangeComplete:current");
    chart.send("exchange:sync", { does: [["answer", { to: "a", req: 7, epoch: 1, body: { kind: "exchanging" } }]] });
    chart.send("exchange:copy", { does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "exchanging" } }]] });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("exchangeFailed:current", {
      to: "delaying", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { leader: "" },
    });
    chart.advance(100, {
      to: "election", does: [["ask", { req: 106, to: [], ask: { type: "probe" } }]],
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "a", views: [["a"]], viewVsn: { epoch: 0, seq: 0 }, pendVsn: { epoch: 0, seq: 0 },
          joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        expectedReplyKind: "probed", nextReq: 107, seed: 1586005467,
      },
    });
  });

  it("goes from prefollow through inContact and exchanging to stopped on newEpoch and commit", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher");
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 101, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", job: 101, nextReq: 102 },
    });
    chart.send("commit:next", {
      to: "stopped", status: "done", tags: [],
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "cancelExchange", "notifyRemoved", "close",
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606,
        leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
  });

  it("goes from inContact and exchanging to stopped on commit, with commit (newEpoch)", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher", "newEpoch:promised");
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done", tags: [],
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "cancelExchange", "notifyRemoved", "close",
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606,
        epochSeen: 2, leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
  });

  it("goes from inContact and exchanging through prepare to asking on handover and backendReset", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch");
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 104, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 104, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 105,
      },
    });
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 105, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { "round.req": 105, expectedReplyKind: "probed", nextReq: 106 },
    });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prepare through asking to election on backendReset and reply", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 105, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { "round.req": 105, expectedReplyKind: "probed", nextReq: 106 },
    });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("reply:vote", {
      to: "election",
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null, seed: 1015568748,
      },
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("returns to prepare through inContact and exchanging on commit and handover", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 106, epoch: 3, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 3, candidate: "b" }, "fact.epoch": 3, epochSeen: 3, leader: "b",
        leasePromise: { to: "b", id: 105 }, round: null, job: 106, nextReq: 107,
      },
    });
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 107, to: ["b", "c"], ask: { type: "prepare", epoch: 4 } }],
      ],
      now: {
        promised: { epoch: 4, candidate: "a" }, epochSeen: 4, leader: "", leasePromise: null,
        round: {
          req: 107, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 108,
      },
    });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 4, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:again", {
      does: [["answer", { to: "b", req: 7, epoch: 4, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 4, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("stays in prepare on commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "commit:newEpoch", "handover:toMe", "commit:newEpoch", "handover:toMe", "commit:next",
      "commit:again", "commit:replaces",
    );
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 4, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 4, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("changes epochSeen on higherEpochSeen in prepare", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:sync", { does: [["answer", { to: "a", req: 7, epoch: 2, body: { kind: "exchanging" } }]] });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 3 } });
    chart.send("higherEpochSeen:same", {});
  });

  it("goes from prepare to prefollow on prepare", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "a", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 3, body: bodyPromiseAfterPrepareRepeatedInExchange }]],
      now: { promised: { epoch: 3, candidate: "b" }, epochSeen: 3, round: null },
    });
  });

  it("changes round on reply in prepare", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("probe:fromB", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: bodyProbedAfterProbeFromBInPrepare }]],
    });
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:vote", {});
    chart.send("reply:promiseAddedAgain", {});
    chart.send("reply:higherRefusal", {});
    chart.send("reply:wrongKind", {});
  });

  it("goes from prepare to stopped on stop", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"], now: { round: null } });
  });

  it("goes from prepare through repair to exchange on treeCorrupted and repairComplete", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 105 }]], now: { round: null, job: 105, nextReq: 106 },
    });
    chart.send("repairComplete:lossy", { to: "exchange", does: ["saveRecord"], now: { trusted: false } });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from inContact and exchanging to prefollow on leaderGone, backendReset and prepare", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch");
    chart.send("leaderGone:leader", { to: "delaying", tags: [], does: ["cancelExchange"], now: { leader: "" } });
    chart.send("commit:ofSecondLeader", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:repeated", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: bodyPromiseAfterPrepareRepeatedInExchange }]],
    });
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 104, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 104, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 105,
      },
    });
    chart.send("reply:vote", {
      to: "election",
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null, seed: 1015568748,
      },
    });
    chart.advance(129, { now: { seed: 1586005467 } });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareRepeatedInExchange }]],
      now: { "promised.epoch": 2, epochSeen: 2 },
    });
  });

  it("goes from exchanging through following.tree.ready to leader.carried on exchangeComplete and commit, with commit (next)", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim");
    chart.send("exchangeComplete:current", { to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"] });
    chart.send("commit:next", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 104, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leasePromise: { to: "b", id: 103 }, job: 104,
        nextReq: 105, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
    chart.send("commit:next", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 2, "leasePromise.id": 105, nextReq: 106 },
    });
  });

  it("goes from leader.carried through inContact and asking to pending on commit, backendReset and reply", () => {
    const chart = startChart(model).after(...toLeaderCarried);
    chart.send("commit:replaces", {
      to: "inContact",
      does: [
        "leaveBeats", "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 1 } }],
      ],
      now: {
        "fact.seq": 3, "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 3 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 3 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        "leasePromise.id": 106, nextReq: 107,
      },
    });
    chart.send("backendReset", {
      to: "asking", tags: [], does: ["cancelExchange", ["ask", { req: 107, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 107, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 108,
      },
    });
    chart.send("reply:takingBack", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 1, seq: 4, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 3 } }],
          pending: { vsn: { epoch: 1, seq: 4 }, views: [["a", "b", "c"], ["b", "c", "d"]] },
        },
        round: null,
      },
    });
  });

  it("goes from pending to inContact and exchanging on commit, with commit (again)", () => {
    const chart = startChart(model).after(...toLeaderCarried, "commit:replaces", "backendReset", "reply:takingBack");
    chart.send("commit:again", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 108, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 1 } }],
        [
          "startExchange",
          {
            job: 109, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 3 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        probedFact: null, leader: "b", "leasePromise.id": 108, job: 109, nextReq: 110,
        copy: { runningSeq: 3, completeSeq: 0 },
      },
    });
  });

  it("goes from exchanging to leader.carried on exchangeFailed, commit and exchangeComplete", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim");
    chart.send("exchangeFailed:current", { to: "waiting" });
    chart.send("commit:next", {
      to: "exchanging",
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 104, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leasePromise: { to: "b", id: 103 }, job: 104,
        nextReq: 105, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
    chart.send("commit:next", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 2, "leasePromise.id": 105, nextReq: 106 },
    });
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from leader.carried and following.tree.ready through asking to exchange on leaderGone and reply", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "exchangeFailed:current", "commit:next", "exchangeComplete:current",
      "commit:next", "commit:stale",
    );
    chart.send("leaderGone:leader", {
      to: "asking", tags: [],
      does: ["leaveBeats", "cancelExchange", ["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 106, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 107,
      },
    });
    chart.send("reply:addedAgain", {
      to: "exchange",
      now: {
        probedFact: {
          epoch: 1, seq: 3, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 3 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
  });

  it("goes from waiting through exchanging to prepare on commit and handover", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "exchangeFailed:current");
    chart.send("commit:replaces", {
      to: "exchanging",
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 104, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        restartWaitMs: 306.06060606060606, probedFact: null, epochSeen: 1, leasePromise: { to: "b", id: 103 }, job: 104,
        nextReq: 105, "copy.runningSeq": 1,
      },
    });
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 105, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 105, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 106,
      },
    });
  });

  it("goes from prepare through prelead and asking to inContact and exchanging on reply and 40 ms", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "exchangeFailed:current", "commit:replaces", "handover:toMe",
    );
    chart.send("reply:vote", {
      to: "prelead", does: ["saveRecord", ["ask", { req: 106, to: ["b", "c"], ask: { type: "newEpoch", epoch: 2 } }]],
      now: { "round.req": 106, expectedReplyKind: "ok", nextReq: 107 },
    });
    chart.advance(40, {
      to: "asking", does: [["ask", { req: 107, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { "round.req": 107, expectedReplyKind: "probed", nextReq: 108 },
    });
    chart.send("reply:claim", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        [
          "startExchange",
          {
            job: 108, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        probedFact: {
          epoch: 2, seq: 2, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
          pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        },
        leader: "b", round: null, job: 108, nextReq: 109, "copy.runningSeq": 0,
      },
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from waiting to inContact on commit, exchangeComplete and leasePromiseEnded", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "exchangeFailed:current");
    chart.send("commit:addedAgain", {
      to: "exchanging",
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 104, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }], restartWaitMs: 306.06060606060606, probedFact: null,
        epochSeen: 1, leasePromise: { to: "b", id: 103 }, job: 104, nextReq: 105, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
    chart.send("commit:next", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 2, "leasePromise.id": 105, nextReq: 106 },
    });
    chart.send("leasePromiseEnded:current", {
      to: "inContact", does: ["leaveBeats"], now: { restartWaitMs: 0, leasePromise: null },
    });
  });

  it("returns to inContact through leader.carried on commit and settingsChanged", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "exchangeFailed:current", "commit:addedAgain", "exchangeComplete:current",
      "commit:next", "leasePromiseEnded:current",
    );
    chart.send("commit:next", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 3, restartWaitMs: 306.06060606060606, leasePromise: { to: "b", id: 106 }, nextReq: 107 },
    });
    chart.send("settingsChanged:shorterLease", {
      to: "inContact", does: ["leaveBeats"],
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
  });

  it("goes from prepare to leader.carried on commit and exchangeComplete", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe");
    chart.send("commit:next", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 105, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606, probedFact: null,
        leader: "b", leasePromise: { to: "b", id: 104 }, round: null, job: 105, nextReq: 106, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
    chart.send("commit:next", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 2, "leasePromise.id": 106, nextReq: 107 },
    });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "leaseLost:current",
      "ready:trusted", "repairComplete:whole", "stepDown:handingOver", "updateMembers:replaceThird",
    );
  });

  it("changes fact and nextReq on commit in leader.carried and following.tree.ready", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "handover:toMe", "commit:next", "exchangeComplete:current", "commit:next",
    );
    chart.send("commit:next", {
      does: [
        "leaveBeats", "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 3, "leasePromise.id": 107, nextReq: 108 },
    });
    chart.send("commit:ofSecondLeader", {});
    chart.send("commit:forged", {});
    chart.send("leaderGone:other", {});
  });

  it("goes from prepare to inContact and exchanging on commit", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe");
    chart.send("commit:replaces", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        restartWaitMs: 306.06060606060606, probedFact: null, leader: "b", leasePromise: { to: "b", id: 104 },
        round: null, job: 105, nextReq: 106, "copy.runningSeq": 1,
      },
    });
  });

  it("goes from exchanging through following.tree.ready to election on exchangeComplete and handover", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe", "commit:replaces");
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        [
          "startExchange",
          {
            job: 107, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 1, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 }, "leasePromise.id": 106, job: 107, nextReq: 108, "copy.runningSeq": 2,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 2 },
    });
    chart.send("commit:next", {
      does: [
        "saveRecord", ["promiseLease", { id: 108, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 2 } }],
      ],
      now: { "fact.seq": 3, "leasePromise.id": 108, nextReq: 109 },
    });
    chart.send("handover:toOther", {
      to: "election", tags: [], does: ["cancelExchange"], now: { leasePromise: null, seed: 1015568748 },
    });
  });

  it("goes from election to inContact and exchanging on commit, with commit (newEpoch)", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "handover:toMe", "commit:replaces", "commit:replaces", "exchangeComplete:current",
      "commit:next", "handover:toOther",
    );
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 109, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 110, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        promised: { epoch: 2, candidate: "b" }, "fact.epoch": 2, "fact.seq": 1, epochSeen: 2,
        leasePromise: { to: "b", id: 109 }, job: 110, nextReq: 111, copy: { runningSeq: 1, completeSeq: 0 },
      },
    });
  });

  it("goes from prepare through inContact and exchanging to repair on commit and treeCorrupted", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe");
    chart.send("commit:addedAgain", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
        trusted: false, restartWaitMs: 306.06060606060606, probedFact: null, leader: "b",
        leasePromise: { to: "b", id: 104 }, round: null, job: 105, nextReq: 106, "copy.runningSeq": 1,
      },
    });
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
      ],
      now: {
        "fact.seq": 2, "fact.joined.1": { peer: "d", vsn: { epoch: 1, seq: 2 } },
        "fact.pending": { vsn: { epoch: 1, seq: 2 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        "leasePromise.id": 106, nextReq: 107,
      },
    });
    chart.send("treeCorrupted:damage", {
      to: "repair", tags: [], does: ["cancelExchange", ["startRepair", { job: 107 }]], now: { job: 107, nextReq: 108 },
    });
  });

  it("goes from repair through asking to pending on backendReset and reply", () => {
    const chart = startChart(model).after(...toRepair);
    chart.send("commit:newEpoch", {
      does: [
        "saveRecord", ["promiseLease", { id: 108, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "b" }, "fact.epoch": 2, "fact.seq": 1, epochSeen: 2, "leasePromise.id": 108,
        nextReq: 109,
      },
    });
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 109, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 109, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "probed", nextReq: 110,
      },
    });
    chart.send("reply:takingBack", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 2, seq: 2, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined,
          pending: { vsn: { epoch: 2, seq: 2 }, views: [["a", "b", "c"], ["b", "c", "d"]] },
        },
        round: null,
      },
    });
  });

  it("goes from pending to prefollow on prepare", () => {
    const chart = startChart(model).after(...toRepair, "commit:newEpoch", "backendReset", "reply:takingBack");
    chart.send("prepare:higher", {
      to: "prefollow",
      does: [
        "saveRecord",
        [
          "answer",
          {
            to: "b", req: 7, epoch: 3,
            body: {
              kind: "promise",
              fact: {
                epoch: 2, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
                pendVsn: { epoch: 0, seq: 0 }, joined,
                pending: { vsn: { epoch: 1, seq: 2 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
              },
            },
          },
        ],
      ],
      now: { "promised.epoch": 3, epochSeen: 3 },
    });
  });

  it("goes from prepare to stopped on commit, with commit (withoutMe)", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe");
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.views": [["b", "c", "d"]],
        restartWaitMs: 306.06060606060606, probedFact: null, leader: "b", leasePromise: { to: "b", id: 104 },
        round: null, nextReq: 105,
      },
    });
  });

  it("goes from repair through exchange to stopped on repairComplete, treeCorrupted and commit", () => {
    const chart = startChart(model).after("ready:trusted", "treeCorrupted:damage");
    chart.send("repairComplete:lossy", { to: "exchange", does: ["saveRecord"], now: { trusted: false } });
    chart.send("prepare:higher", { does: [["answer", answerLease]] });
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 103 }]], now: { job: 103, nextReq: 104 },
    });
    chart.send("commit:withoutMe", {
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        "fact.views": [["b", "c", "d"]], restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b",
        leasePromise: { to: "b", id: 104 }, nextReq: 105,
      },
    });
    chart.send("repairComplete:whole", { to: "exchange", does: ["saveRecord"] });
    chart.send("commit:ofSecondLeader", {
      does: [["answer", { to: "c", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("commit:again", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: { "leasePromise.id": 105, nextReq: 106 },
    });
  });

  it("goes from asking to following.tree.ready on reply, commit and exchangeComplete, with settingsChanged (noLease)", () => {
    const chart = startChart(model).after("ready:untrusted");
    chart.send("reply:takingBack", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [],
          pending: { vsn: { epoch: 0, seq: 1 }, views: [["a", "b", "c"], ["b", "c", "d"]] },
        },
        round: null,
      },
    });
    chart.send("settingsChanged:noLease", { now: { "settings.leaseMs": 0 } });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: false }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", probedFact: null,
        epochSeen: 1, leader: "b", job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"],
      now: { trusted: true, "copy.completeSeq": 1 },
    });
  });

  it("returns to inContact through leader.carried on commit and leasePromiseEnded", () => {
    const chart = startChart(model).after(
      "ready:untrusted", "reply:takingBack", "settingsChanged:noLease", "commit:newEpoch", "exchangeComplete:current",
    );
    chart.send("commit:again", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 1 } }],
        "joinBeats",
      ],
      now: { nextReq: 105 },
    });
    chart.send("commit:again", {
      does: [
        "leaveBeats", "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 1 } }],
        "joinBeats",
      ],
      now: { nextReq: 106 },
    });
    chart.send("leasePromiseEnded:earlier", { to: "inContact", does: ["leaveBeats"] });
  });

  it("goes from inContact and exchanging through prefollow to pending on backendReset, prepare and 450 ms", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher", "newEpoch:promised");
    chart.send("backendReset", { to: "pending", tags: [], does: ["cancelExchange"], now: { leader: "" } });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { "promised.epoch": 2, epochSeen: 2 },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 102, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", job: 102, nextReq: 103 },
    });
    chart.send("commit:forged", {});
    chart.advance(450, { to: "pending", tags: [], does: ["cancelExchange"], now: { leader: "" } });
  });

  it("goes from pending through repair and exchange to stopped on treeCorrupted, repairComplete and commit", () => {
    const chart = startChart(model).after("ready:outsider");
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 101 }]], now: { job: 101, nextReq: 102 },
    });
    chart.send("repairComplete:lossy", { to: "exchange", does: ["saveRecord"], now: { trusted: false } });
    chart.send("backendReset", { to: "pending" });
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 102 }]], now: { job: 102, nextReq: 103 },
    });
    chart.send("repairComplete:whole", { to: "exchange", does: ["saveRecord"] });
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 103 }, nextReq: 104,
      },
    });
  });

  it("goes from exchange to stopped on commit", () => {
    const chart = startChart(model).after("ready:outsider", "treeCorrupted:damage", "repairComplete:lossy");
    chart.send("commit:next", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
  });

  it("goes from exchange to following.tree.ready on 100 ms, prepare and exchangeComplete", () => {
    const chart = startChart(model).after("ready:outsider", "treeCorrupted:damage", "repairComplete:lossy");
    chart.advance(100, { to: "pending" });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 1, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 0 } }], epochSeen: 1,
      },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 102, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
            trusted: false,
          },
        ],
      ],
      now: { leader: "b", leaderContactAt: 100, job: 102, nextReq: 103 },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { trusted: true },
    });
  });

  it("goes from inContact and following.tree.ready to stopped on commit", () => {
    const chart = startChart(model).after(
      "ready:outsider", "treeCorrupted:damage", "repairComplete:lossy", "100 ms", "prepare:higher", "newEpoch:promised",
      "exchangeComplete:current",
    );
    chart.send("commit:next", {
      to: "stopped", status: "done", tags: [],
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "cancelExchange", "notifyRemoved", "close",
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606,
        leasePromise: { to: "b", id: 103 }, nextReq: 104,
      },
    });
  });

  it("goes from asking through prefollow and election to exchange on prepare, newEpoch and 129 ms", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
    chart.send("prepare:higher", {
      to: "prefollow", does: ["saveRecord", ["answer", answerAfterPrepareHigher]],
      now: { promised: { epoch: 1, candidate: "b" }, epochSeen: 1, round: null },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "ok" } }],
        ["startExchange", { job: 102, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: { leader: "b", job: 102, nextReq: 103 },
    });
    chart.send("commit:addedAgain", {
      does: [
        "saveRecord", ["promiseLease", { id: 103, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 104, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
        trusted: false, restartWaitMs: 306.06060606060606, leasePromise: { to: "b", id: 103 }, job: 104, nextReq: 105,
        "copy.runningSeq": 1,
      },
    });
    chart.send("handover:toMe", {
      to: "election", tags: [], does: ["cancelExchange"], now: { leasePromise: null, seed: 1015568748 },
    });
    chart.advance(129, { to: "exchange" });
  });

  it("stays in exchange on probe", () => {
    const chart = startChart(model).after(
      "ready:trusted", "leasePromiseEnded:current", "prepare:higher", "newEpoch:promised", "commit:addedAgain",
      "handover:toMe", "129 ms",
    );
    chart.send("probe:fromB", { does: [["answer", answerAfterProbeFromB]] });
  });

  it("goes from prepare through prelead to asking on reply and backendReset", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("reply:vote", {
      to: "prelead", does: ["saveRecord", ["ask", askNewEpoch]],
      now: { "round.req": 105, expectedReplyKind: "ok", nextReq: 106 },
    });
    chart.ignore(
      "commitDue:silent", "drained:done", "exchangeComplete:current", "exchangeFailed:current", "handover:toMe",
      "leaderGone:leader", "leaseLost:current", "objectsDamaged:known", "ready:trusted", "repairComplete:whole",
    );
    chart.send("reply:stranger", {});
    chart.send("reply:lateOfB", {});
    chart.send("reply:lateOfThird", {});
    chart.send("reply:late", {});
    chart.ignore("stepDown:handingOver", "updateMembers:replaceThird", "writesMissed:known");
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { "round.req": 106, expectedReplyKind: "probed", nextReq: 107 },
    });
  });

  it("goes from prepare to stopped on 40 ms", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("reply:promiseElsewhere", {
      does: [["ask", { req: 104, to: ["d"], ask: { type: "prepare", epoch: 2 } }]],
      now: {
        "round.electorate.members": ["b", "c", "d", "a"], "round.electorate.selfBit": 8, "round.valid": 1,
        "round.replies.0": { from: "b", epoch: 2, body: bodyPromiseAfterReplyPromiseElsewhereInPrepare },
      },
    });
    chart.send("reply:vote", {});
    chart.send("reply:refusalOfThird", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {});
    chart.advance(40, {
      to: "stopped", status: "done", does: ["notifyRemoved", "close"],
      now: {
        probedFact: {
          epoch: 1, seq: 2, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("returns to prelead through inContact and prepare on commit, handover and reply", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote");
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 107, epoch: 3, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 3, candidate: "b" }, "fact.epoch": 3, epochSeen: 3, leader: "b",
        leasePromise: { to: "b", id: 106 }, round: null, job: 107, nextReq: 108,
      },
    });
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 108, to: ["b", "c"], ask: { type: "prepare", epoch: 4 } }],
      ],
      now: {
        promised: { epoch: 4, candidate: "a" }, epochSeen: 4, leader: "", leasePromise: null,
        round: {
          req: 108, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 109,
      },
    });
    chart.send("reply:vote", {
      to: "prelead", does: ["saveRecord", ["ask", { req: 109, to: ["b", "c"], ask: { type: "newEpoch", epoch: 4 } }]],
      now: { "round.req": 109, expectedReplyKind: "ok", nextReq: 110 },
    });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 4, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("stays in prelead on commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote", "commit:newEpoch", "handover:toMe",
      "reply:vote", "commit:next",
    );
    chart.send("commit:again", {
      does: [["answer", { to: "b", req: 7, epoch: 4, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 4, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("stays in prelead on commit and exchange", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote");
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("exchange:sync", { does: [["answer", { to: "a", req: 7, epoch: 2, body: { kind: "exchanging" } }]] });
    chart.send("exchange:copy", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("changes epochSeen on higherEpochSeen in prelead", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote");
    chart.send("exchange:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("higherEpochSeen:higher", { now: { epochSeen: 3 } });
    chart.send("higherEpochSeen:same", {});
    chart.send("leasePromiseEnded:earlier", {});
    chart.send("newEpoch:promised", {
      does: [["answer", { to: "a", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prelead to following.tree.ready on prepare, newEpoch and exchangeComplete", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote");
    chart.send("newEpoch:foreign", {
      does: [["answer", { to: "c", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("newEpoch:ofRival", {
      does: [["answer", { to: "c", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 3, body: bodyPromiseAfterPrepareRepeatedInExchange }]],
      now: { promised: { epoch: 3, candidate: "b" }, epochSeen: 3, round: null },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "ok" } }],
        ["startExchange", { job: 106, epoch: 3, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: { leader: "b", job: 106, nextReq: 107, "copy.runningSeq": 0 },
    });
    chart.send("exchangeComplete:current", { to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"] });
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 3, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prelead through syncing and stable to proposed on reply and updateMembers", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote");
    chart.send("prepare:taken", {
      does: [["answer", { to: "c", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("probe:fromB", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: bodyProbedAfterProbeFromBInPrepare }]],
    });
    chart.send("reply:vote", {
      to: ["syncing", "committing", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange", { job: 106, epoch: 2, sync: true, views: [["a", "b", "c"]], joined: [], trusted: true },
        ],
        ["ask", { req: 107, to: ["b", "c"], ask: askCommitAfterReplyVote }],
      ],
      now: {
        "fact.epoch": 2, "fact.leader": "a", leader: "a", "round.req": 107, expectedReplyKind: "granted", job: 106,
        nextReq: 108, "leadership.askedReq": 107, "leadership.askedSeq": 1,
      },
    });
    chart.send("updateMembers:replaceThird", {
      to: "proposed",
      does: ["saveRecord", ["ask", { req: 108, to: ["b", "c", "d"], ask: askCommitAfterUpdateMembersReplaceThird }]],
      now: {
        "fact.seq": 2, "fact.joined": [{ peer: "d", vsn: { epoch: 2, seq: 2 } }],
        "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["a", "b", "d"], ["a", "b", "c"]] }, "round.req": 108,
        nextReq: 109, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.change": 9,
        "leadership.watchedReq": 107,
      },
    });
    chart.send("commit:again", {
      does: [["answer", { to: "a", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("goes from proposed to stable on updateMembers", () => {
    const chart = startChart(model).after(...toSyncingByCommit);
    chart.send("updateMembers:withdraw", {
      to: "stable",
      does: [
        ["answerChange", answerChangeUnavailable], ["answerChange", { id: 10, code: "ok", message: "" }], "saveRecord",
        ["ask", { req: 109, to: ["b", "c"], ask: askCommitAfterUpdateMembersWithdraw }],
      ],
      now: {
        "fact.seq": 3, "fact.joined": [], "fact.pending.vsn.seq": 3, "fact.pending.views": [], "round.req": 109,
        nextReq: 110, "leadership.askedReq": 109, "leadership.askedSeq": 3, "leadership.change": 0,
        "leadership.removedPeers": ["d"], "leadership.removalNoticesLeft": 12,
      },
    });
  });

  it("goes from prelead through syncing and stable to idle on reply", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote");
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:vote", {});
    chart.send("reply:higherRefusal", {});
    chart.send("reply:wrongKind", {});
    chart.send("reply:voteOfThird", {
      to: ["syncing", "committing", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange", { job: 106, epoch: 2, sync: true, views: [["a", "b", "c"]], joined: [], trusted: true },
        ],
        ["ask", { req: 107, to: ["b", "c"], ask: askCommitAfterReplyVote }],
      ],
      now: {
        "fact.epoch": 2, "fact.leader": "a", leader: "a", "round.req": 107, "round.nacks": 0,
        expectedReplyKind: "granted", job: 106, nextReq: 108, "leadership.askedReq": 107, "leadership.askedSeq": 1,
      },
    });
    chart.send("reply:copiedB", {
      to: "idle", does: [["renewLease", { req: 107, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 1, "leadership.copied.b": 1, "leadership.committedSeq": 1,
        "leadership.granted.b": 107,
      },
    });
  });

  it("goes from prelead to stopped on stop", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote");
    chart.send("settingsChanged:shorterLease", {
      now: { "settings.leaseMs": 250, "settings.quorumTimeoutMs": 300, "settings.changeTimeoutMs": 5000 },
    });
    chart.send("stop", { to: "stopped", status: "done", does: ["close"], now: { round: null } });
  });

  it("goes from prelead through repair and asking to election on treeCorrupted, backendReset and reply", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote");
    chart.send("treeCorrupted:damage", {
      to: "repair", does: [["startRepair", { job: 106 }]], now: { round: null, job: 106, nextReq: 107 },
    });
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 107, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 107, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "probed", nextReq: 108,
      },
    });
    chart.send("reply:vote", {
      to: "election",
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null, seed: 1015568748,
      },
    });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prepare through prelead and stable to proposed on reply and updateMembers", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe");
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {
      to: "prelead", does: ["saveRecord", ["ask", askNewEpoch]],
      now: { "round.req": 105, "round.nacks": 0, expectedReplyKind: "ok", nextReq: 106 },
    });
    chart.send("reply:vote", {
      to: ["syncing", "committing", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange", { job: 106, epoch: 2, sync: true, views: [["a", "b", "c"]], joined: [], trusted: true },
        ],
        ["ask", { req: 107, to: ["b", "c"], ask: askCommitAfterReplyVote }],
      ],
      now: {
        "fact.epoch": 2, "fact.leader": "a", leader: "a", "round.req": 107, expectedReplyKind: "granted", job: 106,
        nextReq: 108, "leadership.askedReq": 107, "leadership.askedSeq": 1,
      },
    });
    chart.send("updateMembers:leave", {
      to: "proposed",
      does: ["saveRecord", ["ask", { req: 108, to: ["b", "c"], ask: askCommitAfterUpdateMembersLeave }]],
      now: {
        "fact.seq": 2, "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["b", "c"], ["a", "b", "c"]] },
        "round.req": 108, nextReq: 109, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.change": 9,
        "leadership.watchedReq": 107,
      },
    });
    chart.send("reply:lateOfB", {
      now: { "leadership.ackedSeqByPeer.b": 2, "leadership.copied.b": 2, "leadership.granted.b": 107 },
    });
  });

  it("goes from syncing and proposed through asking to inContact and exchanging on commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "commit:newEpoch", "handover:toMe", "reply:refusal", "reply:voteOfThird", "reply:vote",
      "updateMembers:leave", "reply:lateOfB",
    );
    chart.send("commit:newEpoch", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }],
        ["ask", { req: 109, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { epochSeen: 3, leader: "", "round.req": 109, expectedReplyKind: "probed", nextReq: 110 },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 110, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 111, epoch: 3, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        promised: { epoch: 3, candidate: "b" }, "fact.epoch": 3, "fact.seq": 1, "fact.leader": "b", leader: "b",
        leasePromise: { to: "b", id: 110 }, round: null, job: 111, nextReq: 112,
      },
    });
  });

  it("goes from prepare through asking to pending on reply", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:refusal");
    chart.send("reply:refusalOfThird", {
      to: "asking", does: [["ask", { req: 105, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        "round.req": 105, "round.nacks": 0, expectedReplyKind: "probed", nextReq: 106,
      },
    });
    chart.send("reply:takingBack", {
      to: "pending",
      now: {
        "probedFact.epoch": 2, "probedFact.seq": 2, "probedFact.views": [["b", "c", "d"]],
        "probedFact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["a", "b", "c"], ["b", "c", "d"]] }, round: null,
      },
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prepare to exchanging on reply, commit and objectsDamaged", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe");
    chart.send("reply:vote", {
      to: "prelead", does: ["saveRecord", ["ask", { req: 104, to: ["b", "c"], ask: { type: "newEpoch", epoch: 1 } }]],
      now: { probedFact: null, "round.req": 104, expectedReplyKind: "ok", nextReq: 105 },
    });
    chart.send("commit:next", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 106, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606, leader: "b",
        leasePromise: { to: "b", id: 105 }, round: null, job: 106, nextReq: 107, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
    chart.send("commit:next", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 2, "leasePromise.id": 107, nextReq: 108 },
    });
    chart.send("objectsDamaged:known", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [["startExchange", { job: 108, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }]],
      now: { job: 108, nextReq: 109, copy: { runningSeq: 2, completeSeq: 0 } },
    });
  });

  it("goes from leader.carried to inContact on commit, after commit (next) and objectsDamaged (known)", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "handover:toMe", "reply:vote", "commit:next", "exchangeComplete:current",
      "commit:next", "objectsDamaged:known",
    );
    chart.send("commit:again", {
      to: "inContact",
      does: [
        "leaveBeats", "saveRecord", ["promiseLease", { id: 109, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
      ],
      now: { "leasePromise.id": 109, nextReq: 110 },
    });
  });

  it("goes from prelead to inContact and exchanging on commit", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe", "reply:vote");
    chart.send("commit:replaces", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 106, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
        "fact.pending": { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        restartWaitMs: 306.06060606060606, leader: "b", leasePromise: { to: "b", id: 105 }, round: null, job: 106,
        nextReq: 107, "copy.runningSeq": 1,
      },
    });
  });

  it("goes from inContact and exchanging to prepare on handover", () => {
    const chart = startChart(model).after(...toInContactIn5Steps);
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        [
          "startExchange",
          {
            job: 108, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 1, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 }, "leasePromise.id": 107, job: 108, nextReq: 109, "copy.runningSeq": 2,
      },
    });
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 109, to: ["b", "d", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        "promised.epoch": 2, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 109,
          electorate: { self: "a", members: ["a", "b", "d", "c"], views: [7, 11], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 110,
      },
    });
  });

  it("goes from prepare through prelead to syncing and joint on reply", () => {
    const chart = startChart(model).after(...toInContactIn5Steps, "commit:replaces", "handover:toMe");
    chart.send("reply:vote", {
      to: "prelead",
      does: ["saveRecord", ["ask", { req: 110, to: ["b", "d", "c"], ask: { type: "newEpoch", epoch: 2 } }]],
      now: { "round.req": 110, expectedReplyKind: "ok", nextReq: 111 },
    });
    chart.send("reply:vote", {
      to: ["syncing", "committing", "joint"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange",
          {
            job: 111, epoch: 2, sync: true, views: [["a", "b", "c"]],
            joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }], trusted: true,
          },
        ],
        ["ask", { req: 112, to: ["b", "d", "c"], ask: askCommitAfterReplyVoteInSyncing }],
      ],
      now: {
        "fact.epoch": 2, "fact.seq": 1, "fact.leader": "a", leader: "a", "round.req": 112, expectedReplyKind: "granted",
        job: 111, nextReq: 113, "leadership.askedReq": 112, "leadership.askedSeq": 1, "leadership.watchedReq": 112,
      },
    });
    chart.send("updateMembers:replaceThird", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
  });

  it("goes from prelead to inContact and exchanging on commit, with commit (addedAgain)", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe", "reply:vote");
    chart.send("commit:addedAgain", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 105, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 106, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }],
        trusted: false, restartWaitMs: 306.06060606060606, leader: "b", leasePromise: { to: "b", id: 105 }, round: null,
        job: 106, nextReq: 107, "copy.runningSeq": 1,
      },
    });
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
      ],
      now: {
        "fact.seq": 2, "fact.joined.1": { peer: "d", vsn: { epoch: 1, seq: 2 } },
        "fact.pending": { vsn: { epoch: 1, seq: 2 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        "leasePromise.id": 107, nextReq: 108,
      },
    });
  });

  it("returns to inContact and exchanging through asking and pending on backendReset, reply and commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "handover:toMe", "reply:vote", "commit:addedAgain", "commit:replaces",
    );
    chart.send("backendReset", {
      to: "asking", tags: [], does: ["cancelExchange", ["ask", { req: 108, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 108, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "probed", nextReq: 109,
      },
    });
    chart.send("reply:takingBack", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 1, seq: 3, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined,
          pending: { vsn: { epoch: 1, seq: 3 }, views: [["a", "b", "c"], ["b", "c", "d"]] },
        },
        round: null,
      },
    });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 109, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 110, epoch: 2, sync: false, views: [["b"]], joined, trusted: false }],
      ],
      now: {
        promised: { epoch: 2, candidate: "b" }, "fact.epoch": 2, "fact.seq": 1, probedFact: null, epochSeen: 2,
        leader: "b", "leasePromise.id": 109, job: 110, nextReq: 111,
      },
    });
  });

  it("goes from prelead to stopped on commit", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe", "reply:vote");
    chart.send("commit:withoutMe", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", "fact.views": [["b", "c", "d"]],
        restartWaitMs: 306.06060606060606, leader: "b", leasePromise: { to: "b", id: 105 }, round: null, nextReq: 106,
      },
    });
  });

  it("goes from prepare through asking to exchange on reply and backendReset", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe");
    chart.send("reply:promiseElsewhere", {
      does: [["ask", { req: 103, to: ["d"], ask: { type: "prepare", epoch: 1 } }]],
      now: {
        "round.electorate.members": ["b", "c", "d", "a"], "round.electorate.selfBit": 8, "round.valid": 1,
        "round.replies.0": repliesAfterReplyPromiseElsewhere,
      },
    });
    chart.send("reply:voteOfThird", {
      to: "asking", does: [["ask", { req: 104, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        "round.req": 104, "round.electorate.members": ["a", "b", "c"], "round.electorate.selfBit": 1, "round.valid": 0,
        "round.replies": [], expectedReplyKind: "probed", nextReq: 105,
      },
    });
    chart.send("reply:addedAgain", {
      to: "exchange",
      now: { "probedFact.epoch": 1, "probedFact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 1 } }], round: null },
    });
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 105, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 105, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 106,
      },
    });
    chart.send("reply:elsewhere", { to: "exchange", now: { round: null } });
  });

  it("returns to exchange through asking on backendReset and reply", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "handover:toMe", "reply:promiseElsewhere", "reply:voteOfThird",
      "reply:addedAgain", "backendReset", "reply:elsewhere",
    );
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 106, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 107,
      },
    });
    chart.send("reply:takingBack", { to: "exchange", now: { round: null } });
  });

  it("returns to asking through election on reply and backendReset", () => {
    const chart = startChart(model).after("ready:trusted");
    chart.send("reply:grown", {
      to: "election",
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["a", "b", "c", "e"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null, seed: 1015568748,
      },
    });
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 102, to: ["b", "c", "e"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 102,
          electorate: { self: "a", members: ["a", "b", "c", "e"], views: [15], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 103,
      },
    });
    chart.send("reply:vote", {
      now: { "round.valid": 2, "round.replies.0": { from: "b", epoch: 0, body: bodyProbedAfterProbeFromB } },
    });
    chart.send("reply:refusalOfThird", { now: { "round.nacks": 4 } });
    chart.send("reply:voteOfThird", {});
  });

  it("goes from exchanging through following.tree.ready to stopped on exchangeComplete and commit", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher", "newEpoch:promised");
    chart.send("exchangeComplete:current", { to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"] });
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done", tags: [],
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "cancelExchange", "notifyRemoved", "close",
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606,
        epochSeen: 2, leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
  });

  it("goes from inContact and exchanging to following.tree.ready on handover, backendReset and exchangeComplete", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher", "newEpoch:promised");
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 102, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "",
        round: {
          req: 102, electorate: { self: "a", members: ["b", "c"], views: [3], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 103,
      },
    });
    chart.send("backendReset", { to: "pending", now: { round: null } });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 3, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { promised: { epoch: 3, candidate: "b" }, epochSeen: 3 },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 103, epoch: 3, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", job: 103, nextReq: 104 },
    });
    chart.send("exchangeComplete:current", { to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"] });
  });

  it("stays in inContact and following.tree.ready on commit", () => {
    const chart = startChart(model).after(
      ...toPrepareByHandover, "backendReset", "prepare:higher", "newEpoch:promised", "exchangeComplete:current",
    );
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 3, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prepare to stopped on commit, with commit (newEpoch)", () => {
    const chart = startChart(model).after(...toPrepareByHandover);
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 3, candidate: "b" }, "fact.epoch": 3, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 3, leader: "b", leasePromise: { to: "b", id: 103 }, round: null,
        nextReq: 104,
      },
    });
  });

  it("goes from prepare to inContact and exchanging on reply, prepare and newEpoch, with reply (refusal)", () => {
    const chart = startChart(model).after(...toPrepareByHandover);
    chart.send("reply:refusal", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 3, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { promised: { epoch: 3, candidate: "b" }, epochSeen: 3 },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 103, epoch: 3, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", job: 103, nextReq: 104 },
    });
  });

  it("goes from inContact and exchanging through prepare to pending on handover and reply", () => {
    const chart = startChart(model).after(
      ...toPrepareByHandover, "reply:refusal", "prepare:higher", "newEpoch:promised",
    );
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 104, to: ["b", "c"], ask: { type: "prepare", epoch: 4 } }],
      ],
      now: {
        promised: { epoch: 4, candidate: "a" }, epochSeen: 4, leader: "",
        round: {
          req: 104, electorate: { self: "a", members: ["b", "c"], views: [3], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 105,
      },
    });
    chart.send("reply:higherRefusal", { to: "pending", now: { epochSeen: 5, round: null } });
  });

  it("goes from prepare to inContact and exchanging on reply, prepare and newEpoch, with reply (wrongKind)", () => {
    const chart = startChart(model).after(...toPrepareByHandover);
    chart.send("reply:wrongKind", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 3, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { promised: { epoch: 3, candidate: "b" }, epochSeen: 3 },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 103, epoch: 3, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", job: 103, nextReq: 104 },
    });
  });

  it("goes from inContact and exchanging through prepare to pending on handover and 40 ms", () => {
    const chart = startChart(model).after(
      ...toPrepareByHandover, "reply:wrongKind", "prepare:higher", "newEpoch:promised",
    );
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 104, to: ["b", "c"], ask: { type: "prepare", epoch: 4 } }],
      ],
      now: {
        promised: { epoch: 4, candidate: "a" }, epochSeen: 4, leader: "",
        round: {
          req: 104, electorate: { self: "a", members: ["b", "c"], views: [3], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 105,
      },
    });
    chart.advance(40, { to: "pending", now: { round: null } });
  });

  it("goes from inContact and exchanging to stopped on handover, backendReset and commit", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher", "newEpoch:promised");
    chart.send("handover:toOther", { to: "election", tags: [], does: ["cancelExchange"], now: { seed: 1015568748 } });
    chart.send("backendReset", { to: "pending", now: { leader: "" } });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { "promised.epoch": 2, epochSeen: 2 },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 102, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", job: 102, nextReq: 103 },
    });
    chart.send("handover:toOther", { to: "election", tags: [], does: ["cancelExchange"], now: { seed: 1586005467 } });
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "promised.epoch": 3, "fact.epoch": 3, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606,
        epochSeen: 3, leasePromise: { to: "b", id: 103 }, nextReq: 104,
      },
    });
  });

  it("goes from election to stopped on commit", () => {
    const chart = startChart(model).after(...toElection);
    chart.send("commit:next", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606,
        leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
  });

  it("goes from election through prepare to pending on 129 ms and reply", () => {
    const chart = startChart(model).after(...toElection);
    chart.send("commit:forged", {
      does: [["answer", { to: "b", req: 7, epoch: 1, body: { kind: "nack", reason: "state" } }]],
    });
    chart.advance(129, {
      to: "prepare", does: ["saveRecord", ["ask", { req: 102, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }]],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "",
        round: {
          req: 102, electorate: { self: "a", members: ["b", "c"], views: [3], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 103,
      },
    });
    chart.send("reply:vote", {
      now: {
        "round.valid": 1, "round.replies.0": { from: "b", epoch: 2, body: bodyPromiseAfterPrepareHigherInPrefollow },
      },
    });
    chart.send("reply:voteOfThird", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("goes from inContact and exchanging to stopped on leaderGone, backendReset and commit", () => {
    const chart = startChart(model).after("ready:outsider", "prepare:higher", "newEpoch:promised");
    chart.send("leaderGone:leader", { to: "delaying", tags: [], does: ["cancelExchange"], now: { leader: "" } });
    chart.send("backendReset", { to: "pending" });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { "promised.epoch": 2, epochSeen: 2 },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 102, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", job: 102, nextReq: 103 },
    });
    chart.send("leaderGone:leader", { to: "delaying", tags: [], does: ["cancelExchange"], now: { leader: "" } });
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "promised.epoch": 3, "fact.epoch": 3, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606,
        epochSeen: 3, leader: "b", leasePromise: { to: "b", id: 103 }, nextReq: 104,
      },
    });
  });

  it("goes from delaying to stopped on commit, with commit (next)", () => {
    const chart = startChart(model).after(...toDelayingByLeaderGone);
    chart.send("commit:next", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", restartWaitMs: 306.06060606060606, leader: "b",
        leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
  });

  it("returns to delaying through pending and exchanging on 100 ms, prepare and leaderGone", () => {
    const chart = startChart(model).after(...toDelayingByLeaderGone);
    chart.advance(100, { to: "pending" });
    chart.send("prepare:higher", {
      to: "prefollow",
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 2, body: bodyPromiseAfterPrepareHigherInPrefollow }]],
      now: { "promised.epoch": 2, epochSeen: 2 },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 102, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", leaderContactAt: 100, job: 102, nextReq: 103 },
    });
    chart.send("leaderGone:leader", { to: "delaying", tags: [], does: ["cancelExchange"], now: { leader: "" } });
    chart.send("commit:next", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.send("commit:withoutMe", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prepare through prelead to syncing and proposed on reply", () => {
    const chart = startChart(model).after("ready:trusted", "commit:replaces", "handover:toMe");
    chart.send("reply:vote", {
      to: "prelead", does: ["saveRecord", ["ask", askNewEpoch]],
      now: { "round.req": 105, expectedReplyKind: "ok", nextReq: 106 },
    });
    chart.send("reply:vote", {
      to: ["syncing", "committing", "proposed"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange",
          {
            job: 106, epoch: 2, sync: true, views: [["a", "b", "c"]],
            joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }], trusted: true,
          },
        ],
        ["ask", { req: 107, to: ["b", "c", "d"], ask: { type: "commit", fact: factAfterReplyVote } }],
      ],
      now: {
        "fact.epoch": 2, "fact.leader": "a", leader: "a", "round.req": 107, expectedReplyKind: "granted", job: 106,
        nextReq: 108, "leadership.askedReq": 107, "leadership.askedSeq": 1, "leadership.watchedReq": 107,
      },
    });
    chart.send("updateMembers:replaceThird", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
  });

  it("goes from proposed to stable on 20 ms", () => {
    const chart = startChart(model).after(...toSyncingByReply, "updateMembers:replaceThird");
    chart.send("commit:stale", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
    chart.advance(20, {
      to: "stable",
      does: [
        [
          "answerChange",
          {
            id: 0, code: "UNAVAILABLE",
            message: "the change was abandoned, because b, d did not respond in time: nothing was changed. For a member behind a very slow link, raise changeTimeoutMs",
          },
        ],
        "saveRecord", ["ask", askAfterTimer],
      ],
      now: {
        "fact.seq": 2, "fact.joined": [], "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [] }, "round.req": 108,
        nextReq: 109, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.removedPeers": ["d"],
        "leadership.removalNoticesLeft": 12,
      },
    });
  });

  it("goes from syncing and stable to asking on 40 ms", () => {
    const chart = startChart(model).after(...toSyncingByReply, "updateMembers:replaceThird", "commit:stale", "20 ms");
    chart.advance(40, {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 109, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { leader: "", "round.req": 109, expectedReplyKind: "probed", nextReq: 110 },
    });
    chart.send("commit:again", {
      does: [["answer", { to: "a", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("goes from syncing and proposed through asking to election on backendReset and reply", () => {
    const chart = startChart(model).after(...toSyncingByReply);
    chart.ignore(
      "drained:done", "handover:toMe", "leaderGone:leader", "objectsDamaged:known", "ready:trusted",
      "repairComplete:whole", "writesMissed:known",
    );
    chart.send("commitDue:silent", { now: { "leadership.silentNodes": ["c"] } });
    chart.send("backendReset", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 108, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { leader: "", "round.req": 108, expectedReplyKind: "probed", nextReq: 109 },
    });
    chart.send("reply:vote", {
      to: "election", now: { probedFact: factAfterReplyVote, round: null, seed: 1015568748 },
    });
    chart.send("commit:again", {
      does: [["answer", { to: "a", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("returns to inContact and exchanging through prefollow on prepare and newEpoch", () => {
    const chart = startChart(model).after("ready:trusted", "commit:replaces", "commit:replaces");
    chart.send("prepare:higher", {
      to: "prefollow", tags: [],
      does: [
        "cancelExchange", "saveRecord",
        [
          "answer",
          {
            to: "b", req: 7, epoch: 2,
            body: {
              kind: "promise",
              fact: {
                epoch: 1, seq: 2, leader: "b", views: [["a", "b", "d"], ["a", "b", "c"]], viewVsn: { epoch: 1, seq: 2 },
                pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
                pending: { vsn: { epoch: 1, seq: 1 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
              },
            },
          },
        ],
      ],
      now: { "promised.epoch": 2, epochSeen: 2, leader: "" },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "ok" } }],
        [
          "startExchange",
          {
            job: 106, epoch: 2, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: { leader: "b", job: 106, nextReq: 107, "copy.runningSeq": 0 },
    });
  });

  it("goes from exchanging to following.tree.ready on exchangeComplete", () => {
    const chart = startChart(model).after(...toInContactByNewEpoch);
    chart.send("commit:newEpoch", {
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 108, epoch: 3, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "promised.epoch": 3, "fact.epoch": 3, "fact.seq": 1, epochSeen: 3, "leasePromise.id": 107, job: 108,
        nextReq: 109, "copy.runningSeq": 1,
      },
    });
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 109, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
      ],
      now: { "fact.seq": 2, "fact.views.length": 1, "fact.viewVsn.epoch": 3, "leasePromise.id": 109, nextReq: 110 },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
  });

  it("goes from inContact to leader.carried on commit", () => {
    const chart = startChart(model).after(
      ...toInContactByNewEpoch, "commit:newEpoch", "commit:replaces", "exchangeComplete:current",
    );
    chart.send("commit:replaces", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 110, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 1 } }],
        "joinBeats",
      ],
      now: {
        "fact.seq": 3, "fact.pending": { vsn: { epoch: 3, seq: 3 }, views: [] }, "leasePromise.id": 110, nextReq: 111,
      },
    });
  });

  it("goes from exchanging to inContact on exchangeComplete, commit and objectsDamaged", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch");
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { "copy.completeSeq": 1 },
    });
    chart.send("commit:next", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 1 } }],
        "joinBeats",
      ],
      now: { "fact.seq": 2, "leasePromise.id": 104, nextReq: 105 },
    });
    chart.send("objectsDamaged:known", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [["startExchange", { job: 105, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }]],
      now: { job: 105, nextReq: 106, copy: { runningSeq: 2, completeSeq: 0 } },
    });
    chart.ignore("writesMissed:known");
    chart.send("commit:next", {
      to: "inContact",
      does: [
        "leaveBeats", "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 0 } }],
      ],
      now: { "fact.seq": 3, "leasePromise.id": 106, nextReq: 107 },
    });
  });

  it("goes from leader.carried to asking on commit, handover and backendReset", () => {
    const chart = startChart(model).after(...toLeaderCarriedByObjectsDamaged);
    chart.send("commit:next", {
      to: "inContact",
      does: [
        "leaveBeats", "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 0 } }],
      ],
      now: { "fact.seq": 3, "leasePromise.id": 106, nextReq: 107 },
    });
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 107, to: ["b", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 107, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 108,
      },
    });
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 108, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { "round.req": 108, expectedReplyKind: "probed", nextReq: 109 },
    });
  });

  it("goes from asking to delaying on 40 ms, with commit (replaces)", () => {
    const chart = startChart(model).after(
      ...toLeaderCarriedByObjectsDamaged, "commit:next", "handover:toMe", "backendReset",
    );
    chart.advance(40, {
      to: "delaying",
      now: {
        probedFact: {
          epoch: 1, seq: 3, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("commit:replaces", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from asking to delaying on 40 ms, with commit (addedAgain)", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "backendReset");
    chart.advance(40, {
      to: "delaying",
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
    chart.send("commit:addedAgain", {
      does: [["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "epoch" } }]],
    });
  });

  it("goes from prelead through syncing and stable to asking on reply and commit", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote");
    chart.send("reply:vote", {
      to: ["syncing", "committing", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange", { job: 106, epoch: 2, sync: true, views: [["a", "b", "c"]], joined: [], trusted: true },
        ],
        ["ask", { req: 107, to: ["b", "c"], ask: askCommitAfterReplyVote }],
      ],
      now: {
        "fact.epoch": 2, "fact.leader": "a", leader: "a", "round.req": 107, expectedReplyKind: "granted", job: 106,
        nextReq: 108, "leadership.askedReq": 107, "leadership.askedSeq": 1,
      },
    });
    chart.send("commit:forged", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }],
        ["ask", { req: 108, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { epochSeen: 3, leader: "", "round.req": 108, expectedReplyKind: "probed", nextReq: 109 },
    });
  });

  it("goes from asking through inContact and exchanging to repair on reply and treeCorrupted", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps, "commit:forged");
    chart.send("reply:claim", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [["startExchange", { job: 109, epoch: 2, sync: false, views: [["b"]], joined: [], trusted: true }]],
      now: {
        probedFact: {
          epoch: 2, seq: 2, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        leader: "b", round: null, job: 109, nextReq: 110,
      },
    });
    chart.send("commit:again", {});
    chart.send("treeCorrupted:damage", {
      to: "repair", tags: [], does: ["cancelExchange", ["startRepair", { job: 110 }]], now: { job: 110, nextReq: 111 },
    });
    chart.send("commit:again", {
      does: [["answer", { to: "a", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("goes from syncing and stable through asking to pending on higherEpochSeen and reply", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("commitDue:unequal", {});
    chart.send("higherEpochSeen:higher", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 108, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { epochSeen: 3, leader: "", "round.req": 108, expectedReplyKind: "probed", nextReq: 109 },
    });
    chart.send("reply:takingBack", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 2, seq: 2, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [],
          pending: { vsn: { epoch: 2, seq: 2 }, views: [["a", "b", "c"], ["b", "c", "d"]] },
        },
        round: null,
      },
    });
    chart.send("commit:again", {
      does: [["answer", { to: "a", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }]],
    });
  });

  it("returns to syncing and stable through prepare and prelead on leaseLost and reply", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("leaseLost:current", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        "saveRecord", ["ask", { req: 108, to: ["b", "c"], ask: { type: "prepare", epoch: 3 } }],
      ],
      now: {
        "promised.epoch": 3, epochSeen: 3, leader: "", "round.req": 108, expectedReplyKind: "promise", nextReq: 109,
      },
    });
    chart.send("reply:vote", {
      to: "prelead", does: ["saveRecord", ["ask", { req: 109, to: ["b", "c"], ask: { type: "newEpoch", epoch: 3 } }]],
      now: { "round.req": 109, expectedReplyKind: "ok", nextReq: 110 },
    });
    chart.send("reply:vote", {
      to: ["syncing", "committing", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 3 }],
        [
          "startExchange", { job: 110, epoch: 3, sync: true, views: [["a", "b", "c"]], joined: [], trusted: true },
        ],
        ["ask", askAfterReplyVote],
      ],
      now: {
        "fact.epoch": 3, leader: "a", "round.req": 111, expectedReplyKind: "granted", job: 110, nextReq: 112,
        "leadership.askedReq": 111,
      },
    });
  });

  it("goes from syncing and stable to prefollow on prepare", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps, "leaseLost:current", "reply:vote", "reply:vote");
    chart.send("prepare:higher", {
      to: "prefollow", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        "saveRecord",
        [
          "answer",
          {
            to: "b", req: 7, epoch: 4,
            body: {
              kind: "promise",
              fact: {
                epoch: 3, seq: 1, leader: "a", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
                pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
              },
            },
          },
        ],
      ],
      now: { promised: { epoch: 4, candidate: "b" }, epochSeen: 4, leader: "", round: null },
    });
  });

  it("goes from syncing and stable to asking on reply, with reply (higherRefusal)", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("reply:higherRefusal", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 108, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { epochSeen: 3, leader: "", "round.req": 108, expectedReplyKind: "probed", nextReq: 109 },
    });
  });

  it("goes from committing to committing and proposed on reply and updateMembers", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("reply:wrongKind", { now: { "round.nacks": 2 } });
    chart.send("reply:vote", { now: { "leadership.ackedSeqByPeer.b": 1, "leadership.granted.b": 107 } });
    chart.send("reply:copiedThird", {
      to: "idle", does: [["renewLease", { req: 107, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.c": 1, "leadership.copied.c": 1, "leadership.committedSeq": 1,
        "leadership.granted.c": 107,
      },
    });
    chart.send("reply:lateOfB", { to: "commit.carried", does: ["carryLease"], now: { "leadership.copied.b": 1 } });
    chart.send("updateMembers:replaceThird", {
      to: ["committing", "proposed"],
      does: ["saveRecord", ["ask", { req: 108, to: ["b", "c", "d"], ask: askCommitAfterUpdateMembersReplaceThird }]],
      now: {
        "fact.seq": 2, "fact.joined": [{ peer: "d", vsn: { epoch: 2, seq: 2 } }],
        "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        round: {
          req: 108, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 109, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.change": 9,
        "leadership.watchedReq": 107,
      },
    });
  });

  it("goes from syncing and stable to asking on stepDown", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("stepDown:handingOver", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["handOver", { epoch: 2, successor: "b" }], ["ask", { req: 108, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { leader: "", "round.req": 108, expectedReplyKind: "probed", nextReq: 109 },
    });
  });

  it("goes from prelead to asking on reply, with reply (refusalOfThird)", () => {
    const chart = startChart(model).after(
      "ready:trusted", "commit:newEpoch", "handover:toMe", "reply:vote", "reply:refusal",
    );
    chart.send("reply:refusalOfThird", {
      to: "asking", does: [["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { "round.req": 106, "round.nacks": 0, expectedReplyKind: "probed", nextReq: 107 },
    });
  });

  it("goes from proposed to joint on reply, with updateMembers (withdraw)", () => {
    const chart = startChart(model).after(...toSyncingByReply);
    chart.send("reply:copiedNewcomer", {
      now: { "leadership.ackedSeqByPeer.d": 1, "leadership.copied.d": 1, "leadership.granted.d": 107 },
    });
    chart.advance(20, { now: { "leadership.silentPeers": ["b"] } });
    chart.send("reply:vote", {
      to: "joint",
      does: [
        ["renewLease", { req: 107, grantMs: 300 }], "saveRecord",
        ["ask", { req: 108, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedNewcomer }],
      ],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 }, "round.req": 108, "round.electorate.members": ["a", "b", "d", "c"],
        "round.electorate.views.1": 11, nextReq: 109, "leadership.ackedSeqByPeer.b": 1, "leadership.askedReq": 108,
        "leadership.askedSeq": 2, "leadership.committedSeq": 1, "leadership.granted.b": 107,
      },
    });
    chart.ignore(
      "drained:done", "handover:toMe", "leaderGone:leader", "objectsDamaged:known", "ready:trusted",
      "repairComplete:whole", "writesMissed:known",
    );
    chart.send("updateMembers:withdraw", {
      does: [
        [
          "answerChange",
          {
            id: 10, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
  });

  it("stays in syncing and joint on updateMembers", () => {
    const chart = startChart(model).after(...toSyncingByReply, "reply:copiedNewcomer", "20 ms", "reply:vote");
    chart.send("updateMembers:withdraw", {
      does: [
        [
          "answerChange",
          {
            id: 10, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
    chart.send("updateMembers:leave", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
  });

  it("goes from syncing through leading.tree.ready to idle on exchangeComplete and reply", () => {
    const chart = startChart(model).after(...toSyncingByReply);
    chart.send("updateMembers:leave", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
    chart.send("updateMembers:unknown", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
    chart.send("exchangeComplete:current", {
      to: "leading.tree.ready", tags: ["serving"], now: { "leadership.synced": true },
    });
    chart.ignore("exchangeComplete:current");
    chart.send("reply:copiedB", {
      to: "idle", does: [["renewLease", { req: 107, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 1, "leadership.copied.b": 1, "leadership.committedSeq": 1,
        "leadership.granted.b": 107,
      },
    });
    chart.send("commitDue:silent", { now: { "leadership.silentNodes": ["c"] } });
  });

  it("goes from prelead through syncing and proposed to idle on reply", () => {
    const chart = startChart(model).after("ready:trusted", "commit:replaces", "handover:toMe", "reply:vote");
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {
      to: ["syncing", "committing", "proposed"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange",
          {
            job: 106, epoch: 2, sync: true, views: [["a", "b", "c"]],
            joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }], trusted: true,
          },
        ],
        ["ask", { req: 107, to: ["b", "c", "d"], ask: { type: "commit", fact: factAfterReplyVote } }],
      ],
      now: {
        "fact.epoch": 2, "fact.leader": "a", leader: "a", "round.req": 107, "round.nacks": 0,
        expectedReplyKind: "granted", job: 106, nextReq: 108, "leadership.askedReq": 107, "leadership.askedSeq": 1,
        "leadership.watchedReq": 107,
      },
    });
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 107, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 1, "leadership.committedSeq": 1, "leadership.granted.b": 107,
      },
    });
    chart.ignore(
      "drained:done", "handover:toMe", "leaderGone:leader", "objectsDamaged:known", "ready:trusted",
      "repairComplete:whole", "writesMissed:known",
    );
  });

  it("goes from idle and proposed through committing and stable to idle on updateMembers and reply", () => {
    const chart = startChart(model).after(
      "ready:trusted", "commit:replaces", "handover:toMe", "reply:vote", "reply:refusal", "reply:voteOfThird",
      "reply:vote",
    );
    chart.send("updateMembers:withdraw", {
      to: ["committing", "stable"],
      does: [
        [
          "answerChange", { id: 0, code: "UNAVAILABLE", message: "the change was cancelled: nothing was changed" },
        ],
        ["answerChange", { id: 10, code: "ok", message: "" }], "saveRecord", ["ask", askAfterTimer],
      ],
      now: {
        "fact.seq": 2, "fact.joined": [], "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [] },
        round: {
          req: 108, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 109, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.removedPeers": ["d"],
        "leadership.removalNoticesLeft": 12,
      },
    });
    chart.send("reply:copiedB", {
      to: "idle", does: [["renewLease", { req: 108, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 2, "leadership.copied.b": 2, "leadership.committedSeq": 2,
        "leadership.removalNoticesLeft": 11, "leadership.granted.b": 108,
      },
    });
    chart.send("commitDue:silent", { now: { "leadership.silentNodes": ["c"] } });
  });

  it("goes from pending through asking to stopped on 1000 ms, backendReset and commit", () => {
    const chart = startChart(model).after(...toPending);
    chart.advance(1000, {
      to: "asking", does: [["ask", { req: 104, to: ["b", "c", "d"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 104, electorate: { self: "a", members: ["b", "c", "d"], views: [7], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 105,
      },
    });
    chart.send("backendReset", { to: "pending", now: { round: null } });
    chart.advance(1000, {
      to: "asking", does: [["ask", { req: 105, to: ["b", "c", "d"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 105, electorate: { self: "a", members: ["b", "c", "d"], views: [7], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 106,
      },
    });
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, epochSeen: 2, leader: "b", leaderContactAt: 2000, "leasePromise.id": 106,
        round: null, nextReq: 107,
      },
    });
  });

  it("goes from asking to stopped on commit, with commit (next)", () => {
    const chart = startChart(model).after(...toPending, "1000 ms");
    chart.send("commit:next", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: { "fact.seq": 2, leader: "b", leaderContactAt: 1000, "leasePromise.id": 105, round: null, nextReq: 106 },
    });
  });

  it("goes from asking to stopped on commit, with commit (again)", () => {
    const chart = startChart(model).after(...toPending, "1000 ms");
    chart.send("commit:again", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: { leader: "b", leaderContactAt: 1000, "leasePromise.id": 105, round: null, nextReq: 106 },
    });
  });

  it("goes from prepare to pending on reply", () => {
    const chart = startChart(model).after(...toPrepareByHandover);
    chart.send("reply:vote", {
      now: {
        "round.valid": 1, "round.replies.0": { from: "b", epoch: 2, body: bodyPromiseAfterPrepareHigherInPrefollow },
      },
    });
    chart.send("reply:refusalOfThird", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 0, seq: 0, leader: "", views: [["b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 1, seq: 0 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("goes from repair through pending and asking to delaying on backendReset, 1000 ms and reply", () => {
    const chart = startChart(model).after("ready:outsider", "treeCorrupted:damage");
    chart.send("commit:newEpoch", {
      does: [
        "saveRecord", ["promiseLease", { id: 102, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b",
        restartWaitMs: 306.06060606060606, epochSeen: 1, leader: "b", leasePromise: { to: "b", id: 102 }, nextReq: 103,
      },
    });
    chart.send("backendReset", { to: "pending", now: { leader: "" } });
    chart.advance(1000, {
      to: "asking", does: [["ask", { req: 103, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 103, electorate: { self: "a", members: ["b", "c"], views: [3], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 104,
      },
    });
    chart.send("reply:refusal", {
      to: "delaying",
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("goes from delaying to stopped on commit, with commit (again)", () => {
    const chart = startChart(model).after(...toAskingBy1000Ms, "reply:refusal");
    chart.send("commit:again", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: { probedFact: null, leader: "b", leaderContactAt: 1000, "leasePromise.id": 104, nextReq: 105 },
    });
  });

  it("goes from asking through pending to delaying on reply, backendReset and 1000 ms", () => {
    const chart = startChart(model).after(...toAskingBy1000Ms);
    chart.send("reply:higherRefusal", {
      to: "delaying",
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        epochSeen: 2, round: null,
      },
    });
    chart.send("backendReset", { to: "pending" });
    chart.advance(1000, {
      to: "asking", does: [["ask", { req: 104, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        probedFact: null,
        round: {
          req: 104, electorate: { self: "a", members: ["b", "c"], views: [3], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 105,
      },
    });
    chart.send("reply:wrongKind", {
      to: "delaying",
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("returns to committing through idle and commit.carried on reply, commitDue and 100 ms", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("reply:copiedB", {
      to: "idle", does: [["renewLease", { req: 107, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 1, "leadership.copied.b": 1, "leadership.committedSeq": 1,
        "leadership.granted.b": 107,
      },
    });
    chart.send("commitDue:silent", {
      to: "commit.carried", does: ["carryLease"], now: { "leadership.silentNodes": ["c"] },
    });
    chart.send("commitDue:silent", {
      to: "committing", does: [["ask", { req: 108, to: ["b", "c"], ask: askCommitAfterReplyVote }]],
      now: {
        round: {
          req: 108, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 109, "leadership.askedReq": 108,
      },
    });
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 108, grantMs: 300 }]],
      now: { round: null, "leadership.copied.b": 0, "leadership.granted.b": 108 },
    });
    chart.advance(100, {
      to: "committing", does: [["ask", { req: 109, to: ["b", "c"], ask: askCommitAfterReplyVote }]],
      now: {
        round: {
          req: 109, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 110, "leadership.askedReq": 109,
      },
    });
  });

  it("goes from inContact and exchanging through prepare to prelead on handover and reply, with commit (replaces)", () => {
    const chart = startChart(model).after("ready:trusted", "commit:replaces", "commit:replaces");
    chart.send("commit:replaces", {
      does: [
        "saveRecord", ["promiseLease", { id: 106, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 0 } }],
      ],
      now: { "fact.seq": 3, "fact.views.length": 1, "fact.viewVsn.seq": 3, "leasePromise.id": 106, nextReq: 107 },
    });
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 107, to: ["b", "d"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 107, electorate: { self: "a", members: ["a", "b", "d"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 108,
      },
    });
    chart.send("reply:vote", {
      to: "prelead", does: ["saveRecord", ["ask", { req: 108, to: ["b", "d"], ask: { type: "newEpoch", epoch: 2 } }]],
      now: { "round.req": 108, expectedReplyKind: "ok", nextReq: 109 },
    });
  });

  it("goes from prelead to syncing and settling on reply", () => {
    const chart = startChart(model).after(...toPrelead);
    chart.send("reply:vote", {
      to: ["syncing", "committing", "settling"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange",
          {
            job: 109, epoch: 2, sync: true, views: [["a", "b", "d"]],
            joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }], trusted: true,
          },
        ],
        ["ask", askAfterReplyVoteInSyncing],
      ],
      now: {
        "fact.epoch": 2, "fact.seq": 1, "fact.leader": "a", leader: "a", "round.req": 110, expectedReplyKind: "granted",
        job: 109, nextReq: 111, "leadership.askedReq": 110, "leadership.askedSeq": 1,
      },
    });
  });

  it("goes from settling to stable on reply, with reply (vote)", () => {
    const chart = startChart(model).after(...toPrelead, "reply:vote");
    chart.send("reply:vote", {
      to: "stable",
      does: [
        ["renewLease", { req: 110, grantMs: 300 }], ["answerChange", { id: 0, code: "ok", message: "" }], "saveRecord",
        [
          "ask",
          {
            req: 111, to: ["b", "d"],
            ask: {
              type: "commit",
              fact: {
                epoch: 2, seq: 2, leader: "a", views: [["a", "b", "d"]], viewVsn: { epoch: 1, seq: 3 },
                pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
                pending: { vsn: { epoch: 2, seq: 2 }, views: [] },
              },
            },
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [] }, "round.req": 111, nextReq: 112,
        "leadership.ackedSeqByPeer.b": 1, "leadership.askedReq": 111, "leadership.askedSeq": 2,
        "leadership.committedSeq": 1, "leadership.removedPeers": ["c"], "leadership.removalNoticesLeft": 12,
        "leadership.granted.b": 110,
      },
    });
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:refusal", {});
  });

  it("returns to exchanging through following.tree.ready on exchangeComplete and commit", () => {
    const chart = startChart(model).after(...toInContactByNewEpoch);
    chart.send("exchangeComplete:current", { to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"] });
    chart.send("commit:newEpoch", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 3, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        [
          "startExchange",
          {
            job: 108, epoch: 3, sync: false, views: [["b"]], joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
            trusted: true,
          },
        ],
      ],
      now: {
        "promised.epoch": 3, "fact.epoch": 3, "fact.seq": 1, epochSeen: 3, "leasePromise.id": 107, job: 108,
        nextReq: 109, "copy.runningSeq": 1,
      },
    });
  });

  it("goes from asking through pending and exchanging to waiting on reply, prepare and exchangeFailed", () => {
    const chart = startChart(model).after("ready:trusted", "leasePromiseEnded:current");
    chart.send("reply:takingBack", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 0, seq: 1, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [],
          pending: { vsn: { epoch: 0, seq: 1 }, views: [["a", "b", "c"], ["b", "c", "d"]] },
        },
        round: null,
      },
    });
    chart.send("prepare:higher", {
      to: "prefollow", does: ["saveRecord", ["answer", answerAfterPrepareHigher]],
      now: { promised: { epoch: 1, candidate: "b" }, epochSeen: 1 },
    });
    chart.send("newEpoch:promised", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "ok" } }],
        ["startExchange", { job: 102, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: { leader: "b", job: 102, nextReq: 103 },
    });
    chart.send("exchangeFailed:current", { to: "waiting" });
  });

  it("goes from inContact and waiting to prepare on handover", () => {
    const chart = startChart(model).after(
      "ready:trusted", "leasePromiseEnded:current", "reply:takingBack", "prepare:higher", "newEpoch:promised",
      "exchangeFailed:current",
    );
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 103, to: ["b", "c", "d"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "",
        round: {
          req: 103,
          electorate: { self: "a", members: ["a", "b", "c", "d"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 104,
      },
    });
  });

  it("goes from exchanging to waiting on exchangeFailed", () => {
    const chart = startChart(model).after(...toLeaderCarriedByObjectsDamaged);
    chart.send("exchangeFailed:current", { to: "waiting" });
    chart.ignore("objectsDamaged:known");
  });

  it("goes from committing through idle to committing and proposed on reply and updateMembers", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:higherRefusal", {});
    chart.send("reply:voteOfThird", {
      to: "idle", does: [["renewLease", { req: 107, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.c": 1, "leadership.committedSeq": 1, "leadership.granted.c": 107,
      },
    });
    chart.send("updateMembers:replaceThird", {
      to: ["committing", "proposed"],
      does: ["saveRecord", ["ask", { req: 108, to: ["b", "c", "d"], ask: askCommitAfterUpdateMembersReplaceThird }]],
      now: {
        "fact.seq": 2, "fact.joined": [{ peer: "d", vsn: { epoch: 2, seq: 2 } }],
        "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["a", "b", "d"], ["a", "b", "c"]] },
        round: {
          req: 108, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 109, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.change": 9,
        "leadership.watchedReq": 107,
      },
    });
  });

  it("goes from syncing and proposed through repair to exchange on treeCorrupted and repairComplete", () => {
    const chart = startChart(model).after(...toSyncingByReply);
    chart.send("treeCorrupted:damage", {
      to: "repair", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["startRepair", { job: 108 }],
      ],
      now: { round: null, job: 108, nextReq: 109 },
    });
    chart.send("reply:copiedNewcomer", {});
    chart.send("repairComplete:lossy", { to: "exchange", does: ["saveRecord"], now: { trusted: false } });
    chart.send("reply:copiedNewcomer", {});
  });

  it("goes from committing through proposed to idle on reply and updateMembers", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 107, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 1, "leadership.committedSeq": 1, "leadership.granted.b": 107,
      },
    });
    chart.send("updateMembers:leave", {
      to: ["committing", "proposed"],
      does: ["saveRecord", ["ask", { req: 108, to: ["b", "c"], ask: askCommitAfterUpdateMembersLeave }]],
      now: {
        "fact.seq": 2, "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["b", "c"], ["a", "b", "c"]] },
        round: {
          req: 108, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 109, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.change": 9,
        "leadership.watchedReq": 107,
      },
    });
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 108, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 2, "leadership.committedSeq": 2, "leadership.granted.b": 108,
      },
    });
  });

  it("goes from idle and proposed through committing and joint to asking on reply", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps, "reply:vote", "updateMembers:leave", "reply:vote");
    chart.send("reply:lateOfThird", {
      to: ["committing", "joint"],
      does: [
        "saveRecord", ["ask", { req: 109, to: ["b", "c"], ask: { type: "commit", fact: factAfterReplyLateOfThird } }],
      ],
      now: {
        "fact.seq": 3, "fact.views": [["b", "c"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 3 },
        "fact.pendVsn": { epoch: 2, seq: 2 },
        round: {
          req: 109, electorate: { self: "a", members: ["b", "c", "a"], views: [3, 7], selfBit: 4, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 110, "leadership.ackedSeqByPeer.c": 2, "leadership.copied.c": 2, "leadership.askedReq": 109,
        "leadership.askedSeq": 3, "leadership.granted.c": 108, "leadership.watchedReq": 108,
      },
    });
    chart.send("reply:refusal", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 110, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { leader: "", "round.req": 110, expectedReplyKind: "probed", nextReq: 111 },
    });
  });

  it("goes from idle to committing and proposed on reply, commitDue and updateMembers", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps, "reply:copiedB");
    chart.send("reply:lateOfThird", {
      to: "commit.carried", does: ["carryLease"],
      now: { "leadership.ackedSeqByPeer.c": 1, "leadership.copied.c": 1, "leadership.granted.c": 107 },
    });
    chart.send("commitDue:unequal", {
      to: "committing", does: [["ask", { req: 108, to: ["b", "c"], ask: askCommitAfterReplyVote }]],
      now: {
        round: {
          req: 108, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 109, "leadership.askedReq": 108,
      },
    });
    chart.send("reply:copiedB", {
      to: "commit.carried", does: [["renewLease", { req: 108, grantMs: 300 }], "carryLease"],
      now: { round: null, "leadership.granted.b": 108 },
    });
    chart.send("updateMembers:leave", {
      to: ["committing", "proposed"],
      does: ["saveRecord", ["ask", { req: 109, to: ["b", "c"], ask: askCommitAfterUpdateMembersLeave }]],
      now: {
        "fact.seq": 2, "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["b", "c"], ["a", "b", "c"]] },
        round: {
          req: 109, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 110, "leadership.askedReq": 109, "leadership.askedSeq": 2, "leadership.change": 9,
        "leadership.watchedReq": 108,
      },
    });
  });

  it("goes from committing to commit.carried on reply, with reply (copiedThird)", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps, "reply:refusal");
    chart.send("reply:copiedB", {
      now: { "leadership.ackedSeqByPeer.b": 1, "leadership.copied.b": 1, "leadership.granted.b": 107 },
    });
    chart.send("reply:copiedThird", {
      to: "commit.carried", does: [["renewLease", { req: 107, grantMs: 300 }], "carryLease"],
      now: {
        round: null, "leadership.ackedSeqByPeer.c": 1, "leadership.copied.c": 1, "leadership.committedSeq": 1,
        "leadership.granted.c": 107,
      },
    });
  });

  it("goes from syncing and stable to asking on reply, with reply (refusalOfThird)", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps, "reply:refusal");
    chart.send("reply:refusalOfThird", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 108, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { leader: "", "round.req": 108, "round.nacks": 0, expectedReplyKind: "probed", nextReq: 109 },
    });
  });

  it("goes from inContact and exchanging through prepare to prelead on handover and reply", () => {
    const chart = startChart(model).after("ready:trusted", "commit:replaces", "commit:replaces");
    chart.send("handover:toMe", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "saveRecord", ["ask", { req: 106, to: ["b", "d", "c"], ask: { type: "prepare", epoch: 2 } }],
      ],
      now: {
        promised: { epoch: 2, candidate: "a" }, epochSeen: 2, leader: "", leasePromise: null,
        round: {
          req: 106,
          electorate: { self: "a", members: ["a", "b", "d", "c"], views: [7, 11], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "promise", nextReq: 107,
      },
    });
    chart.send("reply:vote", {
      to: "prelead",
      does: ["saveRecord", ["ask", { req: 107, to: ["b", "d", "c"], ask: { type: "newEpoch", epoch: 2 } }]],
      now: { "round.req": 107, expectedReplyKind: "ok", nextReq: 108 },
    });
  });

  it("goes from prelead through syncing and joint to leading.tree.ready on reply and exchangeComplete", () => {
    const chart = startChart(model).after(...toPreleadByReply);
    chart.send("reply:vote", {
      to: ["syncing", "committing", "joint"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange",
          {
            job: 108, epoch: 2, sync: true, views: [["a", "b", "c"]],
            joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }], trusted: true,
          },
        ],
        ["ask", { req: 109, to: ["b", "d", "c"], ask: askCommitAfterReplyVoteInSyncing }],
      ],
      now: {
        "fact.epoch": 2, "fact.seq": 1, "fact.leader": "a", leader: "a", "round.req": 109, expectedReplyKind: "granted",
        job: 108, nextReq: 110, "leadership.askedReq": 109, "leadership.askedSeq": 1, "leadership.watchedReq": 109,
      },
    });
    chart.send("updateMembers:unknown", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
    chart.advance(20, { now: { "leadership.silentPeers": ["b", "d"] } });
    chart.send("exchangeComplete:current", {
      to: "leading.tree.ready", tags: ["serving"], now: { "leadership.synced": true },
    });
  });

  it("goes from joint to settling on reply, after 20 ms and exchangeComplete (current)", () => {
    const chart = startChart(model).after(
      ...toPreleadByReply, "reply:vote", "updateMembers:unknown", "20 ms", "exchangeComplete:current",
    );
    chart.send("reply:copiedB", {
      to: "settling",
      does: [
        ["renewLease", { req: 109, grantMs: 300 }], "saveRecord",
        ["ask", { req: 110, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedB }],
      ],
      now: {
        "fact.seq": 2, "fact.views.length": 1, "fact.viewVsn.epoch": 2, "round.req": 110,
        "round.electorate.members.length": 3, "round.electorate.views": [7], nextReq: 111,
        "leadership.ackedSeqByPeer.b": 1, "leadership.copied.b": 1, "leadership.askedReq": 110,
        "leadership.askedSeq": 2, "leadership.committedSeq": 1, "leadership.granted.b": 109,
      },
    });
  });

  it("changes round on reply in prelead", () => {
    const chart = startChart(model).after(...toPreleadByReply);
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {
      now: { "round.valid": 4, "round.replies": [{ from: "d", epoch: 2, body: { kind: "ok" } }] },
    });
    chart.send("reply:refusalOfThird", {});
  });

  it("goes from proposed through joint and leading.tree.ready to idle on reply and exchangeComplete", () => {
    const chart = startChart(model).after(...toSyncingByReply, "reply:copiedNewcomer");
    chart.send("reply:copiedB", {
      to: "joint",
      does: [
        ["renewLease", { req: 107, grantMs: 300 }], "saveRecord",
        ["ask", { req: 108, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedNewcomer }],
      ],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 }, "round.req": 108, "round.electorate.members": ["a", "b", "d", "c"],
        "round.electorate.views.1": 11, nextReq: 109, "leadership.ackedSeqByPeer.b": 1, "leadership.copied.b": 1,
        "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.committedSeq": 1, "leadership.granted.b": 107,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "leading.tree.ready", tags: ["serving"], now: { "leadership.synced": true },
    });
    chart.ignore("exchangeComplete:current");
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 108, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 2, "leadership.copied.b": 0, "leadership.committedSeq": 2,
        "leadership.granted.b": 108,
      },
    });
    chart.ignore("exchangeComplete:current");
  });

  it("goes from committing through idle to committing and settling on reply", () => {
    const chart = startChart(model).after(
      ...toSyncingByReply, "reply:copiedNewcomer", "reply:copiedB", "exchangeComplete:current",
    );
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 108, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 2, "leadership.copied.b": 0, "leadership.committedSeq": 2,
        "leadership.granted.b": 108,
      },
    });
    chart.send("reply:lateOfThird", {
      to: ["committing", "settling"],
      does: ["saveRecord", ["ask", { req: 109, to: ["b", "d", "c"], ask: askCommitAfterReplyLateOfThird }]],
      now: {
        "fact.seq": 3, "fact.views.length": 1, "fact.viewVsn.seq": 3,
        round: {
          req: 109, electorate: { self: "a", members: ["a", "b", "d"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 110, "leadership.ackedSeqByPeer.d": 2, "leadership.copied.d": 2, "leadership.askedReq": 109,
        "leadership.askedSeq": 3, "leadership.granted.d": 108,
      },
    });
  });

  it("goes from asking to pending on reply", () => {
    const chart = startChart(model).after(...toPending, "1000 ms");
    chart.send("reply:vote", {
      now: { "round.valid": 1, "round.replies.0": { from: "b", epoch: 1, body: bodyProbedAfterReplyVote } },
    });
    chart.send("reply:voteOfThird", {
      to: "pending",
      now: {
        probedFact: {
          epoch: 1, seq: 1, leader: "b", views: [["b", "c", "d"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [], pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        round: null,
      },
    });
  });

  it("goes from asking to exchanging on commit, exchangeComplete and objectsDamaged", () => {
    const chart = startChart(model).after("ready:untrusted");
    chart.send("settingsChanged:noLease", { now: { "settings.leaseMs": 0 } });
    chart.send("commit:newEpoch", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 0 } }],
        ["startExchange", { job: 103, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: false }],
      ],
      now: {
        promised: { epoch: 1, candidate: "b" }, "fact.epoch": 1, "fact.seq": 1, "fact.leader": "b", epochSeen: 1,
        leader: "b", round: null, job: 103, nextReq: 104, "copy.runningSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"],
      now: { trusted: true, "copy.completeSeq": 1 },
    });
    chart.send("commit:again", {
      to: "leader.carried",
      does: [
        "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 1 } }],
        "joinBeats",
      ],
      now: { nextReq: 105 },
    });
    chart.send("objectsDamaged:known", {
      to: "exchanging", tags: ["exchanging", "replicating"],
      does: [["startExchange", { job: 105, epoch: 1, sync: false, views: [["b"]], joined: [], trusted: true }]],
      now: { job: 105, nextReq: 106, "copy.completeSeq": 0 },
    });
  });

  it("goes from leader.carried to inContact on commit, after commit (again) and objectsDamaged (known)", () => {
    const chart = startChart(model).after(
      "ready:untrusted", "settingsChanged:noLease", "commit:newEpoch", "exchangeComplete:current", "commit:again",
      "objectsDamaged:known",
    );
    chart.send("commit:again", {
      to: "inContact",
      does: [
        "leaveBeats", "saveRecord", ["promiseLease", { id: 0, ms: 0 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 0, seq: 1, copied: 0 } }],
      ],
      now: { nextReq: 107 },
    });
  });

  it("stays in syncing and settling on updateMembers, with updateMembers (replaceThird)", () => {
    const chart = startChart(model).after(...toPrelead, "reply:vote");
    chart.send("updateMembers:replaceThird", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
    chart.ignore(
      "drained:done", "handover:toMe", "leaderGone:leader", "objectsDamaged:known", "ready:trusted",
      "repairComplete:whole", "writesMissed:known",
    );
  });

  it("goes from settling to stable on reply, with reply (copiedB)", () => {
    const chart = startChart(model).after(...toPrelead, "reply:vote", "updateMembers:replaceThird");
    chart.send("reply:copiedB", {
      to: "stable",
      does: [
        ["renewLease", { req: 110, grantMs: 300 }], ["answerChange", { id: 0, code: "ok", message: "" }], "saveRecord",
        [
          "ask",
          {
            req: 111, to: ["b", "d"],
            ask: {
              type: "commit",
              fact: {
                epoch: 2, seq: 2, leader: "a", views: [["a", "b", "d"]], viewVsn: { epoch: 1, seq: 3 },
                pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
                pending: { vsn: { epoch: 2, seq: 2 }, views: [] },
              },
            },
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [] }, "round.req": 111, nextReq: 112,
        "leadership.ackedSeqByPeer.b": 1, "leadership.copied.b": 1, "leadership.askedReq": 111,
        "leadership.askedSeq": 2, "leadership.committedSeq": 1, "leadership.removedPeers": ["c"],
        "leadership.removalNoticesLeft": 12, "leadership.granted.b": 110,
      },
    });
  });

  it("goes from proposed to joint on reply, with reply (voteOfThird)", () => {
    const chart = startChart(model).after(...toSyncingByReply);
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:vote", { now: { "leadership.ackedSeqByPeer.b": 1, "leadership.granted.b": 107 } });
    chart.send("reply:lateOfB", {});
    chart.send("reply:copiedNewcomer", {
      now: { "leadership.ackedSeqByPeer.d": 1, "leadership.copied.d": 1, "leadership.granted.d": 107 },
    });
    chart.send("reply:voteOfThird", {
      to: "joint",
      does: [
        ["renewLease", { req: 107, grantMs: 300 }], "saveRecord",
        ["ask", { req: 108, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedNewcomer }],
      ],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 }, "round.req": 108, "round.electorate.members": ["a", "b", "d", "c"],
        "round.electorate.views.1": 11, "round.nacks": 0, nextReq: 109, "leadership.ackedSeqByPeer.c": 1,
        "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.committedSeq": 1, "leadership.granted.c": 107,
      },
    });
  });

  it("stays in syncing and settling on updateMembers, with updateMembers (unknown)", () => {
    const chart = startChart(model).after(...toPrelead, "reply:vote");
    chart.send("updateMembers:withdraw", {
      does: [
        [
          "answerChange",
          {
            id: 10, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
    chart.send("updateMembers:leave", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
    chart.send("updateMembers:unknown", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
  });

  it("goes from prelead through syncing and settling to leading.tree.ready on reply and exchangeComplete", () => {
    const chart = startChart(model).after(...toPrelead);
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {
      to: ["syncing", "committing", "settling"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 2 }],
        [
          "startExchange",
          {
            job: 109, epoch: 2, sync: true, views: [["a", "b", "d"]],
            joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }], trusted: true,
          },
        ],
        ["ask", askAfterReplyVoteInSyncing],
      ],
      now: {
        "fact.epoch": 2, "fact.seq": 1, "fact.leader": "a", leader: "a", "round.req": 110, "round.nacks": 0,
        expectedReplyKind: "granted", job: 109, nextReq: 111, "leadership.askedReq": 110, "leadership.askedSeq": 1,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "leading.tree.ready", tags: ["serving"], now: { "leadership.synced": true },
    });
    chart.ignore("exchangeComplete:current");
  });

  it("changes round and leadership on reply in syncing and joint, with reply (copiedThird)", () => {
    const chart = startChart(model).after(...toPreleadByReply, "reply:vote");
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {
      now: {
        "round.valid": 4,
        "round.replies": [{ from: "d", epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "leadership.ackedSeqByPeer.d": 1, "leadership.granted.d": 109,
      },
    });
    chart.send("reply:refusalOfThird", {});
    chart.send("reply:copiedThird", { now: { "leadership.copied.d": 1 } });
  });

  it("goes from proposed to joint on reply, with reply (copiedThird)", () => {
    const chart = startChart(model).after(...toSyncingByReply, "reply:refusal");
    chart.send("reply:copiedNewcomer", {
      now: { "leadership.ackedSeqByPeer.d": 1, "leadership.copied.d": 1, "leadership.granted.d": 107 },
    });
    chart.send("reply:copiedThird", {
      to: "joint",
      does: [
        ["renewLease", { req: 107, grantMs: 300 }], "saveRecord",
        ["ask", { req: 108, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedNewcomer }],
      ],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 }, "round.req": 108, "round.electorate.members": ["a", "b", "d", "c"],
        "round.electorate.views.1": 11, "round.nacks": 0, nextReq: 109, "leadership.ackedSeqByPeer.c": 1,
        "leadership.copied.c": 1, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.committedSeq": 1,
        "leadership.granted.c": 107,
      },
    });
  });

  it("goes from asking to election on reply, exchangeComplete and backendReset", () => {
    const chart = startChart(model).after(...toAskingByReply);
    chart.send("reply:claim", {
      to: ["inContact", "exchanging"], tags: ["exchanging", "replicating"],
      does: [
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 0, seq: 1 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        probedFact: {
          epoch: 1, seq: 2, leader: "b", views: [["a", "b", "c"]], viewVsn: { epoch: 0, seq: 0 },
          pendVsn: { epoch: 0, seq: 0 }, joined: [{ peer: "a", vsn: { epoch: 0, seq: 1 } }],
          pending: { vsn: { epoch: 0, seq: 0 }, views: [] },
        },
        leader: "b", round: null, job: 105, nextReq: 106,
      },
    });
    chart.send("exchangeComplete:current", {
      to: "following.tree.ready", tags: ["replicating"], does: ["saveRecord"], now: { trusted: true },
    });
    chart.send("backendReset", {
      to: "asking", tags: [], does: ["cancelExchange", ["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 106, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 107,
      },
    });
    chart.send("reply:elsewhere", { to: "election", now: { round: null, seed: 1015568748 } });
  });

  it("returns to election through asking on backendReset and reply", () => {
    const chart = startChart(model).after(
      ...toAskingByReply, "reply:claim", "exchangeComplete:current", "backendReset", "reply:elsewhere",
    );
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 107, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 107, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 108,
      },
    });
    chart.send("reply:takingBack", { to: "election", now: { round: null, seed: 1586005467 } });
  });

  it("goes from pending to asking on 1000 ms, with probe (fromB)", () => {
    const chart = startChart(model).after(...toPending);
    chart.send("leasePromiseEnded:current", { now: { restartWaitMs: 0, leasePromise: null } });
    chart.advance(1000, {
      to: "asking", does: [["ask", { req: 104, to: ["b", "c", "d"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 104, electorate: { self: "a", members: ["b", "c", "d"], views: [7], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 105,
      },
    });
    chart.send("reply:refusal", { now: { "round.nacks": 1 } });
    chart.send("probe:fromB", { does: [["answer", { to: "b", req: 7, epoch: 1, body: bodyProbedAfterReplyVote }]] });
  });

  it("goes from stable through proposed and idle to committing and joint on updateMembers and reply", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("updateMembers:leave", {
      to: "proposed",
      does: ["saveRecord", ["ask", { req: 108, to: ["b", "c"], ask: askCommitAfterUpdateMembersLeave }]],
      now: {
        "fact.seq": 2, "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["b", "c"], ["a", "b", "c"]] },
        "round.req": 108, nextReq: 109, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.change": 9,
        "leadership.watchedReq": 107,
      },
    });
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {
      to: "idle", does: [["renewLease", { req: 108, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.c": 2, "leadership.committedSeq": 2, "leadership.granted.c": 108,
      },
    });
    chart.send("reply:lateOfB", {
      to: ["committing", "joint"],
      does: [
        "saveRecord", ["ask", { req: 109, to: ["b", "c"], ask: { type: "commit", fact: factAfterReplyLateOfThird } }],
      ],
      now: {
        "fact.seq": 3, "fact.views": [["b", "c"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 3 },
        "fact.pendVsn": { epoch: 2, seq: 2 },
        round: {
          req: 109, electorate: { self: "a", members: ["b", "c", "a"], views: [3, 7], selfBit: 4, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 110, "leadership.ackedSeqByPeer.b": 2, "leadership.copied.b": 2, "leadership.askedReq": 109,
        "leadership.askedSeq": 3, "leadership.granted.b": 108, "leadership.watchedReq": 108,
      },
    });
  });

  it("changes round and leadership on reply in syncing and joint, after reply (lateOfB)", () => {
    const chart = startChart(model).after(
      ...toSyncingIn5Steps, "updateMembers:leave", "reply:refusal", "reply:voteOfThird", "reply:lateOfB",
    );
    chart.send("reply:vote", {
      now: {
        "round.valid": 1,
        "round.replies": [{ from: "b", epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 0 } }],
        "leadership.ackedSeqByPeer.b": 3, "leadership.copied.b": 0, "leadership.granted.b": 109,
      },
    });
  });

  it("goes from committing through idle to leading.tree.ready and settling on reply and exchangeComplete", () => {
    const chart = startChart(model).after(...toPreleadByReply, "reply:vote");
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 109, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 1, "leadership.committedSeq": 1, "leadership.granted.b": 109,
      },
    });
    chart.send("reply:lateOfThird", {
      now: { "leadership.ackedSeqByPeer.d": 1, "leadership.copied.d": 1, "leadership.granted.d": 109 },
    });
    chart.send("exchangeComplete:current", {
      to: ["leading.tree.ready", "committing", "settling"], tags: ["serving"],
      does: ["saveRecord", ["ask", { req: 110, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedB }]],
      now: {
        "fact.seq": 2, "fact.views.length": 1, "fact.viewVsn.epoch": 2,
        round: {
          req: 110, electorate: { self: "a", members: ["a", "b", "d"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 111, "leadership.synced": true, "leadership.askedReq": 110, "leadership.askedSeq": 2,
      },
    });
  });

  it("goes from committing through idle to committing and joint on reply", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps, "updateMembers:leave");
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 108, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 2, "leadership.committedSeq": 2, "leadership.granted.b": 108,
      },
    });
    chart.send("reply:lateOfThird", {
      to: ["committing", "joint"],
      does: [
        "saveRecord", ["ask", { req: 109, to: ["b", "c"], ask: { type: "commit", fact: factAfterReplyLateOfThird } }],
      ],
      now: {
        "fact.seq": 3, "fact.views": [["b", "c"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 3 },
        "fact.pendVsn": { epoch: 2, seq: 2 },
        round: {
          req: 109, electorate: { self: "a", members: ["b", "c", "a"], views: [3, 7], selfBit: 4, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 110, "leadership.ackedSeqByPeer.c": 2, "leadership.copied.c": 2, "leadership.askedReq": 109,
        "leadership.askedSeq": 3, "leadership.granted.c": 108, "leadership.watchedReq": 108,
      },
    });
  });

  it("goes from syncing and joint to asking on reply", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps);
    chart.send("reply:wrongKind", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 110, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { leader: "", "round.req": 110, expectedReplyKind: "probed", nextReq: 111 },
    });
  });

  it("goes from settling to stable on reply, with reply (voteOfThird)", () => {
    const chart = startChart(model).after(...toPrelead, "reply:vote");
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {
      to: "stable",
      does: [
        ["renewLease", { req: 110, grantMs: 300 }], ["answerChange", { id: 0, code: "ok", message: "" }], "saveRecord",
        [
          "ask",
          {
            req: 111, to: ["b", "d"],
            ask: {
              type: "commit",
              fact: {
                epoch: 2, seq: 2, leader: "a", views: [["a", "b", "d"]], viewVsn: { epoch: 1, seq: 3 },
                pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
                pending: { vsn: { epoch: 2, seq: 2 }, views: [] },
              },
            },
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [] }, "round.req": 111, "round.nacks": 0,
        nextReq: 112, "leadership.ackedSeqByPeer.d": 1, "leadership.askedReq": 111, "leadership.askedSeq": 2,
        "leadership.committedSeq": 1, "leadership.removedPeers": ["c"], "leadership.removalNoticesLeft": 12,
        "leadership.granted.d": 110,
      },
    });
  });

  it("goes from settling to stable on reply, with reply (copiedThird)", () => {
    const chart = startChart(model).after(...toPrelead, "reply:vote", "reply:refusal");
    chart.send("reply:copiedThird", {
      to: "stable",
      does: [
        ["renewLease", { req: 110, grantMs: 300 }], ["answerChange", { id: 0, code: "ok", message: "" }], "saveRecord",
        [
          "ask",
          {
            req: 111, to: ["b", "d"],
            ask: {
              type: "commit",
              fact: {
                epoch: 2, seq: 2, leader: "a", views: [["a", "b", "d"]], viewVsn: { epoch: 1, seq: 3 },
                pendVsn: { epoch: 1, seq: 1 }, joined: [{ peer: "d", vsn: { epoch: 1, seq: 1 } }],
                pending: { vsn: { epoch: 2, seq: 2 }, views: [] },
              },
            },
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [] }, "round.req": 111, "round.nacks": 0,
        nextReq: 112, "leadership.ackedSeqByPeer.d": 1, "leadership.copied.d": 1, "leadership.askedReq": 111,
        "leadership.askedSeq": 2, "leadership.committedSeq": 1, "leadership.removedPeers": ["c"],
        "leadership.removalNoticesLeft": 12, "leadership.granted.d": 110,
      },
    });
  });

  it("goes from syncing to committing and settling on exchangeComplete, reply and 20 ms", () => {
    const chart = startChart(model).after(...toPreleadByReply, "reply:vote");
    chart.send("exchangeComplete:current", {
      to: "leading.tree.ready", tags: ["serving"], now: { "leadership.synced": true },
    });
    chart.send("reply:copiedB", {
      to: "idle", does: [["renewLease", { req: 109, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 1, "leadership.copied.b": 1, "leadership.committedSeq": 1,
        "leadership.granted.b": 109,
      },
    });
    chart.advance(20, {
      to: ["committing", "settling"],
      does: ["saveRecord", ["ask", { req: 110, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedB }]],
      now: {
        "fact.seq": 2, "fact.views.length": 1, "fact.viewVsn.epoch": 2,
        round: {
          req: 110, electorate: { self: "a", members: ["a", "b", "d"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 111, "leadership.askedReq": 110, "leadership.askedSeq": 2, "leadership.silentPeers": ["d"],
      },
    });
  });

  it("goes from joint to settling on reply, with reply (lateOfThird)", () => {
    const chart = startChart(model).after(...toPreleadByReply, "reply:vote", "exchangeComplete:current");
    chart.send("reply:lateOfThird", {
      now: { "leadership.ackedSeqByPeer.d": 1, "leadership.copied.d": 1, "leadership.granted.d": 108 },
    });
    chart.send("reply:vote", {
      to: "settling",
      does: [
        ["renewLease", { req: 109, grantMs: 300 }], "saveRecord",
        ["ask", { req: 110, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedB }],
      ],
      now: {
        "fact.seq": 2, "fact.views.length": 1, "fact.viewVsn.epoch": 2, "round.req": 110,
        "round.electorate.members.length": 3, "round.electorate.views": [7], nextReq: 111,
        "leadership.ackedSeqByPeer.b": 1, "leadership.askedReq": 110, "leadership.askedSeq": 2,
        "leadership.committedSeq": 1, "leadership.granted.b": 109,
      },
    });
  });

  it("goes from idle and joint to committing and settling on reply", () => {
    const chart = startChart(model).after(...toPreleadByReply, "reply:vote", "reply:vote", "reply:lateOfThird");
    chart.send("reply:lateOfB", {
      to: ["committing", "settling"],
      does: ["saveRecord", ["ask", { req: 110, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedB }]],
      now: {
        "fact.seq": 2, "fact.views.length": 1, "fact.viewVsn.epoch": 2,
        round: {
          req: 110, electorate: { self: "a", members: ["a", "b", "d"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 111, "leadership.copied.b": 1, "leadership.askedReq": 110, "leadership.askedSeq": 2,
      },
    });
  });

  it("goes from committing to commit.carried on reply, with reply (voteOfThird)", () => {
    const chart = startChart(model).after(
      ...toSyncingIn5Steps, "reply:copiedB", "commitDue:silent", "commitDue:silent",
    );
    chart.send("reply:refusal", { now: { "round.nacks": 2 } });
    chart.send("reply:voteOfThird", {
      to: "commit.carried", does: [["renewLease", { req: 108, grantMs: 300 }], "carryLease"],
      now: { round: null, "leadership.ackedSeqByPeer.c": 1, "leadership.granted.c": 108 },
    });
  });

  it("changes round and leadership on reply in syncing and joint, after reply (lateOfThird)", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps);
    chart.send("reply:vote", {
      now: {
        "round.valid": 1,
        "round.replies": [{ from: "b", epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 0 } }],
        "leadership.ackedSeqByPeer.b": 3, "leadership.granted.b": 109,
      },
    });
    chart.send("reply:vote", {});
  });

  it("goes from syncing and joint through prepare to asking on leaseLost and reply", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps);
    chart.send("leaseLost:current", {
      to: "prepare", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        "saveRecord", ["ask", { req: 110, to: ["b", "c"], ask: { type: "prepare", epoch: 3 } }],
      ],
      now: {
        "promised.epoch": 3, epochSeen: 3, leader: "", "round.req": 110, expectedReplyKind: "promise", nextReq: 111,
      },
    });
    chart.send("reply:refusal", {
      to: "asking", does: [["ask", { req: 111, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { probedFact: factAfterReplyLateOfThird, "round.req": 111, expectedReplyKind: "probed", nextReq: 112 },
    });
  });

  it("goes from prepare to asking on reply, with reply (higherRefusal)", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "leaseLost:current");
    chart.send("reply:higherRefusal", {
      to: "asking", does: [["ask", { req: 111, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        probedFact: factAfterReplyLateOfThird, epochSeen: 4, "round.req": 111, expectedReplyKind: "probed",
        nextReq: 112,
      },
    });
  });

  it("goes from prepare to asking on reply, with reply (wrongKind)", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "leaseLost:current");
    chart.send("reply:wrongKind", {
      to: "asking", does: [["ask", { req: 111, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { probedFact: factAfterReplyLateOfThird, "round.req": 111, expectedReplyKind: "probed", nextReq: 112 },
    });
  });

  it("goes from syncing and joint through asking to election on backendReset and reply", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps);
    chart.send("backendReset", {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 110, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { leader: "", "round.req": 110, expectedReplyKind: "probed", nextReq: 111 },
    });
    chart.send("reply:vote", {
      now: {
        "round.valid": 1,
        "round.replies.0": {
          from: "b", epoch: 2,
          body: { kind: "probed", fact: factAfterReplyLateOfThird, leader: "", leaderAgeMs: 0, trusted: true },
        },
      },
    });
    chart.send("reply:voteOfThird", {
      to: "election", now: { probedFact: factAfterReplyLateOfThird, round: null, seed: 1015568748 },
    });
  });

  it("goes from joint to settling on reply", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps);
    chart.send("reply:copiedB", {
      now: {
        "round.valid": 1,
        "round.replies": [{ from: "b", epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 3 } }],
        "leadership.ackedSeqByPeer.b": 3, "leadership.copied.b": 3, "leadership.granted.b": 109,
      },
    });
    chart.send("reply:copiedThird", {
      to: "settling",
      does: [
        ["renewLease", { req: 109, grantMs: 300 }], "saveRecord",
        ["ask", { req: 110, to: ["b", "c"], ask: askCommitAfterReplyCopiedThird }],
      ],
      now: {
        "fact.seq": 4, "fact.views.length": 1, "fact.viewVsn.seq": 4,
        round: {
          req: 110, electorate: { self: "a", members: ["b", "c"], views: [3], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 111, "leadership.ackedSeqByPeer.c": 3, "leadership.copied.c": 3, "leadership.askedReq": 110,
        "leadership.askedSeq": 4, "leadership.committedSeq": 3, "leadership.granted.c": 109,
      },
    });
  });

  it("goes from syncing and settling to pending on backendReset", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.send("backendReset", {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { leader: "", round: null },
    });
  });

  it("goes from syncing and settling to pending on commit, with commit (newEpoch)", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.send("commit:newEpoch", {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }],
      ],
      now: { epochSeen: 3, leader: "", round: null },
    });
  });

  it("goes from syncing and settling to pending on commit, with commit (forged)", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.send("commit:forged", {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "nack", reason: "state" } }],
      ],
      now: { epochSeen: 3, leader: "", round: null },
    });
  });

  it("goes from syncing and settling to pending on higherEpochSeen", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.send("higherEpochSeen:higher", {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { epochSeen: 3, leader: "", round: null },
    });
  });

  it("goes from syncing and settling to pending on reply, with reply (refusal)", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.send("reply:refusal", {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { leader: "", round: null },
    });
  });

  it("goes from syncing and settling to pending on reply, with reply (higherRefusal)", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.send("reply:higherRefusal", {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { epochSeen: 3, leader: "", round: null },
    });
  });

  it("goes from syncing and settling to pending on reply, with reply (wrongKind)", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.send("reply:wrongKind", {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { leader: "", round: null },
    });
  });

  it("goes from syncing and settling to pending on stepDown", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.send("stepDown:handingOver", {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["handOver", { epoch: 2, successor: "b" }],
      ],
      now: { leader: "", round: null },
    });
  });

  it("goes from syncing and settling to pending on 40 ms", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.advance(40, {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { leader: "", round: null },
    });
  });

  it("goes from prepare through prelead to asking on reply", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "leaseLost:current");
    chart.send("reply:vote", {
      now: {
        "round.valid": 1,
        "round.replies.0": { from: "b", epoch: 3, body: { kind: "promise", fact: factAfterReplyLateOfThird } },
      },
    });
    chart.send("reply:voteOfThird", {
      to: "prelead", does: ["saveRecord", ["ask", { req: 111, to: ["b", "c"], ask: { type: "newEpoch", epoch: 3 } }]],
      now: { "round.req": 111, "round.valid": 0, "round.replies": [], expectedReplyKind: "ok", nextReq: 112 },
    });
    chart.send("reply:refusal", {
      to: "asking", does: [["ask", { req: 112, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { "round.req": 112, expectedReplyKind: "probed", nextReq: 113 },
    });
  });

  it("goes from prelead to asking on reply, with reply (higherRefusal)", () => {
    const chart = startChart(model).after(...toPreleadIn11Steps);
    chart.send("reply:higherRefusal", {
      to: "asking", does: [["ask", { req: 112, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { epochSeen: 4, "round.req": 112, expectedReplyKind: "probed", nextReq: 113 },
    });
  });

  it("goes from prelead to asking on reply, with reply (wrongKind)", () => {
    const chart = startChart(model).after(...toPreleadIn11Steps);
    chart.send("reply:wrongKind", {
      to: "asking", does: [["ask", { req: 112, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { "round.req": 112, expectedReplyKind: "probed", nextReq: 113 },
    });
  });

  it("goes from committing and settling to idle and leaving on reply, with reply (copiedThird)", () => {
    const chart = startChart(model).after(...toSyncingIn8Steps, "reply:copiedB", "reply:copiedThird");
    chart.send("reply:vote", {
      now: {
        "round.valid": 1,
        "round.replies": [{ from: "b", epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 4, copied: 0 } }],
        "leadership.ackedSeqByPeer.b": 4, "leadership.copied.b": 0, "leadership.granted.b": 110,
      },
    });
    chart.send("reply:copiedThird", {
      to: ["idle", "leaving"], does: [["renewLease", { req: 110, grantMs: 300 }], "drain"],
      now: {
        round: null, "leadership.ackedSeqByPeer.c": 4, "leadership.copied.c": 4, "leadership.committedSeq": 4,
        "leadership.granted.c": 110,
      },
    });
  });

  it("goes from syncing and settling to pending on reply, with reply (refusalOfThird)", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps);
    chart.send("reply:refusalOfThird", {
      to: "pending", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 9, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
      ],
      now: { leader: "", round: null },
    });
  });

  it("goes from committing and settling through idle and leaving to stopped on reply and drained", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps);
    chart.send("reply:voteOfThird", {
      to: ["idle", "leaving"], does: [["renewLease", { req: 110, grantMs: 300 }], "drain"],
      now: {
        round: null, "leadership.ackedSeqByPeer.c": 4, "leadership.copied.c": 0, "leadership.committedSeq": 4,
        "leadership.granted.c": 110,
      },
    });
    chart.send("drained:done", {
      to: "stopped", status: "done", tags: [],
      does: [
        "cancelExchange", "resign", ["answerChange", { id: 9, code: "ok", message: "" }],
        ["handOver", { epoch: 2, successor: "b" }], "notifyRemoved", "close",
      ],
    });
  });

  it("stays in syncing and leaving on updateMembers, with updateMembers (replaceThird)", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.send("updateMembers:replaceThird", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
  });

  it("goes from syncing and leaving to stopped on 80 ms", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.advance(80, {
      to: "stopped", status: "done", tags: [],
      does: [
        "cancelExchange", "resign", ["answerChange", { id: 9, code: "ok", message: "" }],
        ["handOver", { epoch: 2, successor: "b" }], "notifyRemoved", "close",
      ],
    });
  });

  it("ignores handover in syncing and leaving", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.ignore("handover:toMe");
  });

  it("ignores leaderGone in syncing and leaving", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.ignore("leaderGone:leader");
  });

  it("ignores objectsDamaged in syncing and leaving", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.ignore("objectsDamaged:known");
  });

  it("ignores ready in syncing and leaving", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.ignore("ready:trusted");
  });

  it("ignores repairComplete in syncing and leaving", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.ignore("repairComplete:whole");
  });

  it("ignores writesMissed in syncing and leaving", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.ignore("writesMissed:known");
  });

  it("goes from prelead to syncing and joint on reply", () => {
    const chart = startChart(model).after(...toPreleadIn11Steps);
    chart.send("reply:vote", {
      now: { "round.valid": 1, "round.replies": [{ from: "b", epoch: 3, body: { kind: "ok" } }] },
    });
    chart.send("reply:voteOfThird", {
      to: ["syncing", "committing", "joint"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["lead", { epoch: 3 }],
        [
          "startExchange", { job: 112, epoch: 3, sync: true, views: [["a", "b", "c"]], joined: [], trusted: true },
        ],
        ["ask", { req: 113, to: ["b", "c"], ask: askCommitAfterReplyVoteOfThird }],
      ],
      now: {
        "fact.epoch": 3, "fact.seq": 1, leader: "a", "round.req": 113, "round.valid": 0, "round.replies": [],
        expectedReplyKind: "granted", job: 112, nextReq: 114, "leadership.ackedSeqByPeer": {}, "leadership.copied": {},
        "leadership.askedReq": 113, "leadership.askedSeq": 1, "leadership.committedSeq": 0, "leadership.change": 0,
        "leadership.granted": {}, "leadership.watchedReq": 113,
      },
    });
  });

  it("stays in syncing and leaving on updateMembers, with updateMembers (withdraw)", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.send("updateMembers:withdraw", {
      does: [
        [
          "answerChange",
          {
            id: 10, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
  });

  it("stays in syncing and leaving on updateMembers, with updateMembers (leave)", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.send("updateMembers:leave", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
  });

  it("stays in syncing and leaving on updateMembers, with updateMembers (unknown)", () => {
    const chart = startChart(model).after(...toSyncingIn11Steps, "reply:voteOfThird");
    chart.send("updateMembers:unknown", {
      does: [
        [
          "answerChange",
          {
            id: 9, code: "CHANGE_IN_PROGRESS",
            message: "another change of the members is under way: wait until it has ended",
          },
        ],
      ],
    });
  });

  it("goes from syncing to committing and joint on exchangeComplete, updateMembers and reply", () => {
    const chart = startChart(model).after(...toSyncingIn5Steps);
    chart.send("exchangeComplete:current", {
      to: "leading.tree.ready", tags: ["serving"], now: { "leadership.synced": true },
    });
    chart.send("updateMembers:leave", {
      to: "proposed",
      does: ["saveRecord", ["ask", { req: 108, to: ["b", "c"], ask: askCommitAfterUpdateMembersLeave }]],
      now: {
        "fact.seq": 2, "fact.pending": { vsn: { epoch: 2, seq: 2 }, views: [["b", "c"], ["a", "b", "c"]] },
        "round.req": 108, nextReq: 109, "leadership.askedReq": 108, "leadership.askedSeq": 2, "leadership.change": 9,
        "leadership.watchedReq": 107,
      },
    });
    chart.send("reply:vote", {
      to: "idle", does: [["renewLease", { req: 108, grantMs: 300 }]],
      now: {
        round: null, "leadership.ackedSeqByPeer.b": 2, "leadership.committedSeq": 2, "leadership.granted.b": 108,
      },
    });
    chart.send("reply:lateOfThird", {
      to: ["committing", "joint"],
      does: [
        "saveRecord", ["ask", { req: 109, to: ["b", "c"], ask: { type: "commit", fact: factAfterReplyLateOfThird } }],
      ],
      now: {
        "fact.seq": 3, "fact.views": [["b", "c"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 3 },
        "fact.pendVsn": { epoch: 2, seq: 2 },
        round: {
          req: 109, electorate: { self: "a", members: ["b", "c", "a"], views: [3, 7], selfBit: 4, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 110, "leadership.ackedSeqByPeer.c": 2, "leadership.copied.c": 2, "leadership.askedReq": 109,
        "leadership.askedSeq": 3, "leadership.granted.c": 108, "leadership.watchedReq": 108,
      },
    });
  });

  it("goes from joint to settling on reply, with reply (vote), after reply (lateOfThird)", () => {
    const chart = startChart(model).after(...toLeadingTreeReady);
    chart.send("reply:copiedB", {
      now: {
        "round.valid": 1,
        "round.replies": [{ from: "b", epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 3, copied: 3 } }],
        "leadership.ackedSeqByPeer.b": 3, "leadership.copied.b": 3, "leadership.granted.b": 109,
      },
    });
    chart.send("reply:copiedThird", {
      to: "settling",
      does: [
        ["renewLease", { req: 109, grantMs: 300 }], "saveRecord",
        ["ask", { req: 110, to: ["b", "c"], ask: askCommitAfterReplyCopiedThird }],
      ],
      now: {
        "fact.seq": 4, "fact.views.length": 1, "fact.viewVsn.seq": 4,
        round: {
          req: 110, electorate: { self: "a", members: ["b", "c"], views: [3], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 111, "leadership.ackedSeqByPeer.c": 3, "leadership.copied.c": 3, "leadership.askedReq": 110,
        "leadership.askedSeq": 4, "leadership.committedSeq": 3, "leadership.granted.c": 109,
      },
    });
    chart.send("reply:vote", {
      now: {
        "round.valid": 1,
        "round.replies": [{ from: "b", epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 4, copied: 0 } }],
        "leadership.ackedSeqByPeer.b": 4, "leadership.copied.b": 0, "leadership.granted.b": 110,
      },
    });
  });

  it("goes from committing and settling to idle and leaving on reply, with reply (voteOfThird)", () => {
    const chart = startChart(model).after(...toLeadingTreeReady, "reply:copiedB", "reply:copiedThird", "reply:vote");
    chart.send("reply:voteOfThird", {
      to: ["idle", "leaving"], does: [["renewLease", { req: 110, grantMs: 300 }], "drain"],
      now: {
        round: null, "leadership.ackedSeqByPeer.c": 4, "leadership.copied.c": 0, "leadership.committedSeq": 4,
        "leadership.granted.c": 110,
      },
    });
    chart.ignore("exchangeComplete:current");
  });

  it("goes from prepare through asking to stopped on backendReset and reply", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe");
    chart.send("backendReset", {
      to: "asking", does: [["ask", { req: 104, to: ["b", "c"], ask: { type: "probe" } }]],
      now: { "round.req": 104, expectedReplyKind: "probed", nextReq: 105 },
    });
    chart.send("reply:elsewhere", {
      to: "stopped", status: "done", does: ["notifyRemoved", "close"],
      now: { "probedFact.epoch": 1, "probedFact.views": [["b", "c", "d"]], round: null },
    });
  });

  it("goes from inContact and exchanging to stopped on treeCorrupted, backendReset and commit", () => {
    const chart = startChart(model).after("ready:trusted", "reply:claim", "handover:toMe", "commit:addedAgain");
    chart.send("treeCorrupted:damage", {
      to: "repair", tags: [], does: ["cancelExchange", ["startRepair", { job: 106 }]], now: { job: 106, nextReq: 107 },
    });
    chart.send("commit:withoutMe", {
      does: [
        "saveRecord", ["promiseLease", { id: 107, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
      ],
      now: { "fact.seq": 2, "fact.views": [["b", "c", "d"]], "leasePromise.id": 107, nextReq: 108 },
    });
    chart.send("backendReset", { to: "pending", now: { leader: "" } });
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 2, candidate: "b" }, "fact.epoch": 2, "fact.seq": 1, epochSeen: 2, leader: "b",
        "leasePromise.id": 108, nextReq: 109,
      },
    });
  });

  it("goes from pending through asking to stopped on 1000 ms and commit", () => {
    const chart = startChart(model).after(
      "ready:trusted", "reply:claim", "handover:toMe", "commit:addedAgain", "treeCorrupted:damage", "commit:withoutMe",
      "backendReset",
    );
    chart.advance(1000, {
      to: "asking", does: [["ask", { req: 108, to: ["b", "c", "d"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 108, electorate: { self: "a", members: ["b", "c", "d"], views: [7], selfBit: 0, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        expectedReplyKind: "probed", nextReq: 109,
      },
    });
    chart.send("commit:newEpoch", {
      to: "stopped", status: "done",
      does: [
        "saveRecord",
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        "notifyRemoved", "close",
      ],
      now: {
        promised: { epoch: 2, candidate: "b" }, "fact.epoch": 2, "fact.seq": 1, epochSeen: 2, leader: "b",
        leaderContactAt: 1000, "leasePromise.id": 109, round: null, nextReq: 110,
      },
    });
  });

  it("goes from election to syncing and stable on 89 ms", () => {
    const chart = startChart(model).after(...toDelaying, "backendReset");
    chart.advance(1, {});
    chart.send("backendReset", {
      does: [["ask", { req: 107, to: [], ask: { type: "probe" } }]], now: { nextReq: 108, seed: 2165703038 },
    });
    chart.advance(89, {
      to: ["syncing", "commit.carried", "stable"], tags: ["exchanging", "syncing"],
      does: [
        "saveRecord", ["ask", { req: 108, to: [], ask: { type: "prepare", epoch: 2 } }], "saveRecord",
        ["ask", { req: 109, to: [], ask: { type: "newEpoch", epoch: 2 } }], "saveRecord", ["lead", { epoch: 2 }],
        ["startExchange", { job: 110, epoch: 2, sync: true, views: [["a"]], joined: [], trusted: true }],
        ["ask", { req: 111, to: [], ask: askCommitAfterLeaseLostCurrent }], ["renewLease", { req: 111, grantMs: 300 }],
        "carryLease",
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, probedFact: null, epochSeen: 2, leader: "a", expectedReplyKind: "granted",
        job: 110, nextReq: 112, "leadership.ackedSeqByPeer": {}, "leadership.copied": {}, "leadership.askedReq": 111,
        "leadership.granted": {},
      },
    });
  });

  it("goes from inContact and exchanging to asking on 450 ms, with commit (newEpoch)", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch");
    chart.advance(1, {});
    chart.send("commit:newEpoch", {
      does: [
        "cancelExchange", "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 2, body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } }],
        ["startExchange", { job: 105, epoch: 2, sync: false, views: [["b"]], joined: [], trusted: true }],
      ],
      now: {
        "promised.epoch": 2, "fact.epoch": 2, epochSeen: 2, leaderContactAt: 1, "leasePromise.id": 104, job: 105,
        nextReq: 106,
      },
    });
    chart.advance(450, {
      to: "asking", tags: [], does: ["cancelExchange", ["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 106, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 107,
      },
    });
  });

  it("goes from inContact and exchanging to asking on 450 ms, with commit (addedAgain)", () => {
    const chart = startChart(model).after("ready:trusted", "commit:newEpoch", "1 ms");
    chart.send("commit:addedAgain", {
      does: [
        "saveRecord", ["promiseLease", { id: 104, ms: 300 }],
        ["answer", { to: "b", req: 7, epoch: 1, body: { kind: "granted", leaseMs: 300, seq: 2, copied: 0 } }],
        [
          "startExchange",
          {
            job: 105, epoch: 1, sync: false, views: [["b"]], joined: [{ peer: "a", vsn: { epoch: 1, seq: 2 } }],
            trusted: false,
          },
        ],
      ],
      now: {
        "fact.seq": 2, "fact.joined": [{ peer: "a", vsn: { epoch: 1, seq: 2 } }], trusted: false, leaderContactAt: 1,
        "leasePromise.id": 104, job: 105, nextReq: 106, "copy.runningSeq": 2,
      },
    });
    chart.advance(450, {
      to: "asking", tags: [], does: ["cancelExchange", ["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        leader: "",
        round: {
          req: 106, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 107,
      },
    });
  });

  it("goes from prefollow to asking on 200 ms", () => {
    const chart = startChart(model).after(...toPrefollow);
    chart.advance(1, {});
    chart.send("prepare:higher", {
      does: ["saveRecord", ["answer", { to: "b", req: 7, epoch: 3, body: bodyPromiseAfterPrepareHigher }]],
      now: { "promised.epoch": 3, epochSeen: 3 },
    });
    chart.advance(200, {
      to: "asking", does: [["ask", { req: 106, to: ["b", "c"], ask: { type: "probe" } }]],
      now: {
        round: {
          req: 106, electorate: { self: "a", members: ["a", "b", "c"], views: [7], selfBit: 1, required: "quorum" },
          valid: 0, nacks: 0, replies: [],
        },
        nextReq: 107,
      },
    });
  });

  it("goes from proposed through stable to asking on updateMembers and 40 ms", () => {
    const chart = startChart(model).after(...toSyncingByCommit);
    chart.advance(1, {});
    chart.send("updateMembers:withdraw", {
      to: "stable",
      does: [
        ["answerChange", answerChangeUnavailable], ["answerChange", { id: 10, code: "ok", message: "" }], "saveRecord",
        ["ask", { req: 109, to: ["b", "c"], ask: askCommitAfterUpdateMembersWithdraw }],
      ],
      now: {
        "fact.seq": 3, "fact.joined": [], "fact.pending.vsn.seq": 3, "fact.pending.views": [], "round.req": 109,
        nextReq: 110, "leadership.askedReq": 109, "leadership.askedSeq": 3, "leadership.change": 0,
        "leadership.removedPeers": ["d"], "leadership.removalNoticesLeft": 12,
      },
    });
    chart.advance(40, {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 110, to: ["b", "c"], ask: { type: "probe" } }],
      ],
      now: { leader: "", "round.req": 110, expectedReplyKind: "probed", nextReq: 111 },
    });
  });

  it("goes from proposed through joint to asking on reply and 20 ms", () => {
    const chart = startChart(model).after(...toSyncingByReply, "reply:copiedNewcomer", "20 ms");
    chart.advance(1, {});
    chart.send("reply:vote", {
      to: "joint",
      does: [
        ["renewLease", { req: 107, grantMs: 300 }], "saveRecord",
        ["ask", { req: 108, to: ["b", "d", "c"], ask: askCommitAfterReplyCopiedNewcomer }],
      ],
      now: {
        "fact.seq": 2, "fact.views": [["a", "b", "d"], ["a", "b", "c"]], "fact.viewVsn": { epoch: 2, seq: 2 },
        "fact.pendVsn": { epoch: 1, seq: 1 }, "round.req": 108, "round.electorate.members": ["a", "b", "d", "c"],
        "round.electorate.views.1": 11, nextReq: 109, "leadership.ackedSeqByPeer.b": 1, "leadership.askedReq": 108,
        "leadership.askedSeq": 2, "leadership.committedSeq": 1, "leadership.granted.b": 107,
      },
    });
    chart.advance(20, { now: { "leadership.watchedReq": 108, "leadership.silentPeers": [] } });
    chart.advance(20, {
      to: "asking", tags: [],
      does: [
        "cancelExchange", "resign",
        [
          "answerChange",
          {
            id: 0, code: "UNKNOWN_OUTCOME",
            message: "the leader left while the change was under way; the next one may go on with it: look at the views",
          },
        ],
        ["ask", { req: 109, to: ["b", "d", "c"], ask: { type: "probe" } }],
      ],
      now: { leader: "", "round.req": 109, expectedReplyKind: "probed", nextReq: 110 },
    });
  });
});

// The events of each state, with which --check notices a handler that has moved:
// - (root) on probe; not in setup
// - (root) on exchange; not in setup leading.tree.ready repair
// - (root) on prepare; to prefollow; not in setup pending election prefollow repair
// - (root) on newEpoch; not in setup prefollow
// - (root) on commit; to following; not in setup pending election following.leader.inContact following.leader.carried
//   following.tree.exchanging following.tree.waiting following.tree.ready leading.tree.syncing leading.tree.ready
//   leading.commit.committing leading.commit.idle leading.commit.carried leading.views.stable leading.views.proposed
//   leading.views.joint leading.views.settling leading.views.leaving repair
// - (root) on reply; not in setup probe.delaying pending election prefollow following.leader.inContact
//   following.leader.carried following.tree.exchanging following.tree.waiting following.tree.ready
//   leading.tree.syncing leading.tree.ready leading.commit.committing leading.commit.idle leading.commit.carried
//   leading.views.stable leading.views.proposed leading.views.joint leading.views.settling leading.views.leaving
//   repair exchange
// - (root) on higherEpochSeen; not in leading.tree.syncing leading.tree.ready leading.commit.committing
//   leading.commit.idle leading.commit.carried leading.views.stable leading.views.proposed leading.views.joint
//   leading.views.settling leading.views.leaving
// - (root) on leasePromiseEnded settingsChanged; not in following.leader.carried
// - (root) on treeCorrupted; to repair; not in setup repair
// - (root) on backendReset; to probe; not in setup
// - (root) on removed stop; to stopped
// - setup on ready probe exchange prepare newEpoch commit treeCorrupted backendReset
// - probe.asking on quorumMet timeout after(quorumTimeout)
// - probe.delaying on after(probeDelay)
// - pending on prepare commit after(pendingTimeout)
// - election on prepare commit after(electionTimeout)
// - prefollow on newEpoch prepare after(prefollowTimeout)
// - following on commit; to following
// - following on leaderGone; to probe; not in following.leader.inContact
// - following on handover; to prepare election
// - following.leader.inContact on leaderGone commit after(followerTimeout)
// - following.leader.carried on commit settingsChanged leasePromiseEnded
// - following.tree.exchanging on exchangeComplete exchangeFailed commit objectsDamaged
// - following.tree.waiting on after(probeDelay)
// - following.tree.ready on commit objectsDamaged writesMissed
// - prepare on quorumMet timeout after(quorumTimeout)
// - prelead on quorumMet timeout after(quorumTimeout)
// - leading on commit higherEpochSeen stepDown; to probe
// - leading on reply
// - leading on commitDue; not in leading.commit.carried
// - leading on leaseLost; to prepare
// - leading on exchangeFailed; to probe.delaying
// - leading.tree.syncing on exchangeComplete
// - leading.tree.ready on exchange
// - leading.commit.committing on quorumMet timeout factChanged after(quorumTimeout)
// - leading.commit.idle on factChanged after(tick)
// - leading.commit.carried on commitDue
// - leading.views.stable on updateMembers
// - leading.views.proposed on updateMembers after(changeTimeout)
// - leading.views.joint on updateMembers after(changeTimeout)
// - leading.views.settling on updateMembers
// - leading.views.leaving on drained updateMembers after(drainTimeout)
// - repair on repairComplete prepare commit exchange treeCorrupted
// - exchange on after(probeDelay)
