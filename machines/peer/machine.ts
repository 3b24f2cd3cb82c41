/**
 * The peer: the lifecycle of one member of an ensemble. Source: riak_ensemble "Peer states"; PROTOCOL R1-R21.
 *
 *   setup -> probe -> election -> prepare -> prelead -> leading       a peer that becomes leader
 *            probe | pending | election -> prefollow -> following     a peer that follows one
 *            any -> repair -> exchange -> following                  a peer that has lost data: it copies a leader (decision 0015)
 *
 * This file is the chart; election.ts and leading.ts have its larger parts. The other files have events, guards, changes and effects.
 * Effects are named actions with plain data. Without a host (`machine.provide`) they do nothing.
 */
import * as change from "./context.ts";
import * as effect from "./effects.ts";
import { election, prefollow, prelead, prepare } from "./election.ts";
import { leading } from "./leading.ts";
import {
  acceptCommitActions,
  on,
  peerSetup,
  promiseActions,
  refuseCommit,
  refuseNewEpoch,
  refusePrepare,
  removal,
  repeatPromise,
  startExchange,
} from "./setup.ts";
import type { AnswerParams } from "./types.ts";

export const peerMachine = peerSetup.createMachine({
  id: "peer",
  context: ({ input }) => change.initialContext(input),
  initial: "setup",
  // What any state does unless it says otherwise.
  on: {
    probe: { actions: [{ type: "answer", params: on<"probe", AnswerParams>(effect.answerProbe) }] },
    exchange: {
      actions: [{ type: "answer", params: on<"exchange", AnswerParams>((c, e) => effect.answerExchange(c, e)) }],
    },
    prepare: [
      repeatPromise,
      { guard: "mayPromise", target: ".prefollow", actions: [...promiseActions] },
      { actions: [refusePrepare] },
    ],
    newEpoch: { actions: [refuseNewEpoch] },
    commit: [
      removal,
      { guard: "mayAcceptCommit", target: ".following", actions: [...acceptCommitActions] },
      { actions: [refuseCommit] },
    ],
    reply: { guard: "isAwaitedReply", actions: ["collectReply"] },
    higherEpochSeen: { actions: ["noteHigherEpoch"] },
    leasePromiseEnded: { actions: ["clearLeasePromise"] },
    settingsChanged: { actions: ["takeSettings"] },
    treeCorrupted: { target: ".repair", meta: { kind: "fault" } },
    backendReset: { target: ".probe", meta: { kind: "fault" } },
    removed: { target: ".stopped", actions: ["notifyRemoved"] },
    stop: { target: ".stopped" },
  },
  states: {
    /** Reads what the disk holds. Source: riak_ensemble "Setup state". */
    setup: {
      description: "reads what the disk holds",
      entry: ["open"],
      on: {
        ready: {
          target: "probe",
          actions: [
            "load",
            {
              type: "promiseLease",
              params: ({ context }) => ({ id: context.leasePromise?.id ?? 0, ms: context.restartWaitMs }),
            },
          ],
        },
        // Nothing is answered before the promise is known.
        probe: { actions: [] },
        exchange: { actions: [] },
        prepare: { actions: [] },
        newEpoch: { actions: [] },
        commit: { actions: [] },
        treeCorrupted: { actions: [] },
        backendReset: { actions: [] },
      },
    },

    /** Asks who leads before disturbing anybody. Source: riak_ensemble "Probe state". */
    probe: {
      description: "asks who leads",
      entry: ["forgetLeader"],
      initial: "deciding",
      states: {
        deciding: {
          always: [
            { guard: "isRemoved", target: "#peer.stopped", actions: ["notifyRemoved"] },
            { guard: "isPending", target: "#peer.pending" },
            { target: "asking" },
          ],
        },
        asking: {
          entry: ["askProbe"],
          exit: ["closeRound"],
          after: { quorumTimeout: { actions: ["giveUpRound"] } },
          on: {
            quorumMet: [
              { guard: "isOutsider", target: "deciding", actions: ["noteProbedFacts"] },
              { guard: "hasLeader", target: "#peer.following", actions: ["noteProbedFacts", "followProbedLeader"] },
              { guard: "hasLostTrust", target: "#peer.exchange", actions: ["noteProbedFacts"] },
              { target: "#peer.election", actions: ["noteProbedFacts"] },
            ],
            timeout: { target: "delaying", actions: ["noteProbedFacts"] },
          },
        },
        delaying: { after: { probeDelay: { target: "deciding" } } },
      },
    },

    /** In no view: waits to be taken in. Source: riak_ensemble "Pending state". */
    pending: {
      description: "waits to be taken in",
      after: {
        pendingTimeout: [
          // This peer once had a leader, and may have been removed since. Only a probe can show that (PROTOCOL P13).
          { guard: "hasHadLeader", target: "#peer.probe.asking", actions: ["forgetProbedFact"] },
          { target: "probe", actions: ["forgetProbedFact"] },
        ],
      },
      on: {
        prepare: [
          repeatPromise,
          { guard: "mayPromise", target: "prefollow", actions: [...promiseActions] },
          { actions: [refusePrepare] },
        ],
        commit: [
          removal,
          { guard: "mayAcceptCommit", target: "following", actions: [...acceptCommitActions] },
          { actions: [refuseCommit] },
        ],
      },
    },

    /** No leader is known. It waits, or promises to follow a candidate: see election.ts. */
    election,
    prefollow,

    /** Replicates for a leader. Source: riak_ensemble "Following state". */
    following: {
      description: "replicates for a leader",
      type: "parallel",
      tags: ["replicating"],
      exit: ["cancelExchange"],
      on: {
        // A removal is taken by what is inside (leader), which is always active.
        commit: [
          { guard: "mayAcceptCommit", target: "following", reenter: true, actions: [...acceptCommitActions] },
          { guard: "isStaleCommit", actions: [refuseCommit] },
          { actions: [] },
        ],
        leaderGone: [{ guard: "isLeaderGone", target: "probe" }, { actions: [] }],
        handover: [
          { guard: "isNamedSuccessor", target: "prepare", actions: ["dropLeasePromise"] },
          { guard: "isFromLeader", target: "election", actions: ["dropLeasePromise"] },
          { actions: [] },
        ],
      },
      states: {
        leader: {
          initial: "inContact",
          states: {
            inContact: {
              after: { followerTimeout: { target: "#peer.probe" } },
              on: {
                // A probe may have named this leader. Without the pause, the next probe names it again at once.
                leaderGone: { guard: "isLeaderGone", target: "#peer.probe.delaying" },
                commit: [
                  removal,
                  { guard: "mayBeCarried", target: "carried", actions: [...acceptCommitActions] },
                  { guard: "isHeartbeat", target: "inContact", reenter: true, actions: [...acceptCommitActions] },
                ],
              },
            },
            /** Beats of its leader's node stand for the next commits, and grant the lease. The host says when they have ended. */
            carried: {
              entry: ["joinBeats"],
              exit: ["leaveBeats"],
              on: {
                commit: [
                  removal,
                  { guard: "mayBeCarried", target: "carried", reenter: true, actions: [...acceptCommitActions] },
                  { guard: "isHeartbeat", target: "inContact", actions: [...acceptCommitActions] },
                ],
                // What is on disk must cover the lease that is granted: the next commit sees to it.
                settingsChanged: { target: "inContact", actions: ["takeSettings"] },
                // It may promise another candidate from now on.
                leasePromiseEnded: { target: "inContact", actions: ["clearLeasePromise"] },
              },
            },
          },
        },
        /** Copies the leader, as soon as that serves. */
        tree: {
          initial: "exchanging",
          states: {
            exchanging: {
              tags: ["exchanging"],
              entry: ["nextJob", "beginCopy", startExchange("copy")],
              on: {
                exchangeComplete: [
                  { guard: "isCurrentJob", target: "ready", actions: ["endCopy", "saveRecord"] },
                  { actions: [] },
                ],
                exchangeFailed: [{ guard: "isCurrentJob", target: "waiting" }, { actions: [] }],
                commit: { guard: "mustCopyAgain", target: "exchanging", reenter: true },
                objectsDamaged: { target: "exchanging", reenter: true },
              },
            },
            waiting: { tags: ["exchanging"], after: { probeDelay: { target: "exchanging" } } },
            ready: {
              on: {
                commit: { guard: "mustCopyAgain", target: "exchanging" },
                objectsDamaged: { target: "exchanging" },
                writesMissed: { target: "exchanging" },
              },
            },
          },
        },
      },
    },

    /** Stands for election: see election.ts. */
    prepare,
    prelead,

    /** Serves, and changes the members: see leading.ts. */
    leading,

    /** Reads all that is stored, and restores what can be restored from it. Source: riak_ensemble "Repair state". */
    repair: {
      description: "checks and restores its own data",
      entry: ["forgetCopy", "nextJob", { type: "startRepair", params: ({ context }) => ({ job: context.job }) }],
      on: {
        repairComplete: [
          { guard: "isRepaired", target: "probe" },
          { guard: "isCurrentJob", target: "exchange", actions: ["distrust", "saveRecord"] },
          { actions: [] },
        ],
        prepare: { actions: [refusePrepare] },
        // Its promises count, whatever its data is worth (PROTOCOL R21): or else a leader with one member down would lose its quorum.
        commit: [{ guard: "mayAcceptCommit", actions: [...acceptCommitActions] }, { actions: [refuseCommit] }],
        exchange: {
          actions: [{ type: "answer", params: on<"exchange", AnswerParams>((c, e) => effect.nack(c, e, "untrusted")) }],
        },
        treeCorrupted: { actions: [] },
      },
    },

    /** Has lost data, and found no leader to copy. Source: riak_ensemble "Exchange state", which compares with others here. */
    exchange: {
      description: "waits for a leader to copy",
      after: { probeDelay: { target: "probe" } },
    },

    stopped: { type: "final", entry: ["close"] },
  },
});

export type PeerMachine = typeof peerMachine;
