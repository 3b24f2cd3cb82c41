/**
 * The leading state. Source: riak_ensemble "Leading state", "Modifying ensembles"; PROTOCOL R6, R12-R14, R16, R20, R25.
 *
 *   tree     nothing is served before the sync
 *   commit   tells a quorum of the fact, whenever it changes and each tick, unless beats do that; lives without one only for a round
 *   views    stable -> proposed -> joint -> settling -> stable: one change of the members at a time;
 *            settling -> leaving -> (stopped) where the leader is not one of the new members
 *
 * Leaving it, for whatever reason, ends its rounds at once (PROTOCOL R6).
 */
import { ignore } from "../ignore.ts";
import * as effect from "./effects.ts";
import * as members from "./members.ts";
import { on, peerSetup, refuseCommit, startExchange, type PeerArgs } from "./setup.ts";
import type { AnswerParams, ChangeAnswer } from "./types.ts";
import { commitRefusal, roundTimeout } from "./transitions.ts";

const refuseChange = {
  type: "answerChange",
  params: on<"updateMembers", ChangeAnswer>(members.rejectChangeReason),
} as const;
const confirmWithdrawal = {
  type: "answerChange",
  params: on<"updateMembers", ChangeAnswer>(members.withdrawalDone),
} as const;
const answerChange = (answer: (context: PeerArgs["context"]) => ChangeAnswer) =>
  ({ type: "answerChange", params: ({ context }: PeerArgs) => answer(context) }) as const;

const handOverOutside = {
  type: "handOver",
  params: ({ context }: PeerArgs) => ({ epoch: context.promised.epoch, successor: members.successorOf(context) }),
} as const;

const secondChangeRefusal = {
  actions: [refuseChange],
  description: "It refuses a second change of members while one is under way.",
} as const;

const commitNewFact = {
  target: "committing",
  description: "The membership has changed, so it tells the followers at once.",
} as const;

/** PROTOCOL R16, R20: nothing is served before the sync. */
const tree = peerSetup.createStateConfig({
  meta: { purpose: "The leader tracks whether it has every acknowledged write." },
  initial: "syncing",
  states: {
    syncing: {
      meta: { purpose: "The new leader runs an exchange with a majority, before it serves any client." },
      tags: ["syncing", "exchanging"],
      entry: ["nextJob", startExchange("sync")],
      on: {
        exchangeComplete: [
          {
            guard: "isCurrentJob",
            target: "ready",
            actions: ["noteSync"],
            description:
              "It has compared its data with a majority, so it has every acknowledged write and serves clients.",
          },
          ignore,
        ],
      },
    },
    /** From now on it holds all that was ever acknowledged. */
    ready: {
      meta: { purpose: "The leader has every acknowledged write, and serves clients." },
      tags: ["serving"],
      on: {
        exchange: {
          actions: [
            {
              type: "answer",
              params: on<"exchange", AnswerParams>((context, event) => effect.answerExchange(context, event, true)),
            },
          ],
          description: "A follower asks to copy its data, and it answers.",
        },
      },
    },
  },
});

/** PROTOCOL R14: commits flow as soon as the epoch is won, and at once when the fact changes. */
const commit = peerSetup.createStateConfig({
  meta: { purpose: "The leader keeps proving that a majority follows it." },
  initial: "committing",
  states: {
    committing: {
      meta: { purpose: "The leader has sent a heartbeat, and waits for a majority to acknowledge it." },
      entry: ["askCommit"],
      after: { quorumTimeout: roundTimeout },
      on: {
        quorumMet: [
          {
            guard: "isAskedRound",
            target: "idle",
            actions: [
              "noteCommitted",
              {
                type: "renewLease",
                params: on<"quorumMet", { req: number; grantMs: number }>((context, event) => ({
                  req: event.req,
                  grantMs: effect.grantedLeaseMs(context, event.replies),
                })),
              },
            ],
            description: "A majority has acknowledged its heartbeat, which renews its lease.",
          },
          ignore,
        ],
        timeout: {
          target: "#peer.probe",
          description: "No majority has acknowledged its heartbeat, so it stops leading.",
        },
        // The open round has an outdated fact. The leader still notes its replies, but does not wait for its quorum.
        factChanged: { ...commitNewFact, reenter: true },
      },
    },
    idle: {
      meta: { purpose: "The leader waits until the next heartbeat is due." },
      always: {
        guard: "isCarried",
        target: "carried",
        description: "Its followers are up to date, so the beats between the nodes can replace its heartbeats.",
      },
      after: { tick: { target: "committing", description: "The next heartbeat is due." } },
      on: {
        factChanged: commitNewFact,
      },
    },
    /** Beats between the nodes stand for its commits. */
    carried: {
      meta: { purpose: "The beats between the nodes renew the leader's lease." },
      entry: ["carryLease"],
      // A new fact also ends this state here, before the event `factChanged` arrives.
      always: {
        guard: "isNotCarried",
        target: "idle",
        description: "The beats between the nodes no longer suffice, so it returns to its own heartbeats.",
      },
      on: {
        commitDue: {
          target: "committing",
          actions: ["noteSilentNodes"],
          description: "The beats between the nodes no longer suffice, so it returns to its own heartbeats.",
        },
      },
    },
  },
});

/** The stages of a change of members. A new leader continues at the stage of the fact that it has adopted. */
const views = peerSetup.createStateConfig({
  meta: { purpose: "The leader changes the members, one change at a time." },
  initial: "stable",
  states: {
    stable: {
      meta: { purpose: "No change of members is under way." },
      always: [
        {
          guard: "isProposed",
          target: "proposed",
          description: "It continues the change of members that an earlier leader began.",
        },
        {
          guard: "isJoint",
          target: "joint",
          description: "It continues the change of members that an earlier leader began.",
        },
        {
          guard: "isSettling",
          target: "settling",
          description: "It continues the change of members that an earlier leader began.",
        },
      ],
      on: {
        updateMembers: [
          {
            guard: "mayChange",
            target: "proposed",
            actions: ["propose", "saveRecord", "raiseFactChanged"],
            description: "It was asked to change the members, and proposes the new ones.",
          },
          { actions: [refuseChange], description: "It refuses a change of members that is not valid." },
        ],
      },
    },
    /** PROTOCOL R25: the old view alone decides while the new members copy the data. That may take any time, as long as they reply. */
    proposed: {
      meta: { purpose: "The old members still decide alone, while the new ones copy the data." },
      entry: ["watchMembers"],
      always: {
        guard: "isProposalTaken",
        target: "joint",
        actions: ["takeJointViews", "saveRecord", "raiseFactChanged"],
        description: "The new members have the data, so old and new members now decide together.",
      },
      after: {
        changeTimeout: [
          {
            guard: "mustAbandon",
            target: "stable",
            actions: [answerChange(members.changeAbandoned), "endChange", "saveRecord", "raiseFactChanged"],
            description: "The new members do not answer, so it abandons the change.",
          },
          {
            target: "proposed",
            reenter: true,
            actions: ["noteSilentPeers"],
            description: "The new members are not ready yet, so it goes on waiting.",
          },
        ],
      },
      on: {
        updateMembers: [
          {
            guard: "isWithdrawal",
            target: "stable",
            actions: [
              answerChange(members.changeWithdrawn),
              confirmWithdrawal,
              "endChange",
              "saveRecord",
              "raiseFactChanged",
            ],
            description: "The change of members was cancelled.",
          },
          secondChangeRefusal,
        ],
      },
    },
    /** Everything needs a quorum of both views. PROTOCOL R12: the new one stands alone when a quorum of it has copied the leader. */
    joint: {
      meta: { purpose: "Each decision needs a majority of both the old and the new members." },
      entry: ["watchMembers"],
      always: {
        guard: "isNewViewReady",
        target: "settling",
        actions: ["takeNewView", "saveRecord", "raiseFactChanged"],
        description: "A majority of the new members is up to date, so they can decide alone.",
      },
      after: {
        changeTimeout: {
          target: "joint",
          reenter: true,
          actions: ["noteSilentPeers"],
          description: "The new members are not ready yet, so it goes on waiting.",
        },
      },
      on: {
        updateMembers: secondChangeRefusal,
      },
    },
    /** PROTOCOL R14: both views count until the commit of [new] has its quorum. */
    settling: {
      meta: { purpose: "The leader waits until a majority has stored the new list of members." },
      always: [
        {
          guard: "isOutside",
          target: "leaving",
          description: "The new members are in force, and it is not one of them.",
        },
        {
          guard: "isNewViewCommitted",
          target: "stable",
          actions: [answerChange(members.changeDone), "endChange", "saveRecord", "raiseFactChanged"],
          description: "A majority has stored the new list of members, so the change is done.",
        },
      ],
      on: {
        updateMembers: secondChangeRefusal,
      },
    },
    /**
     * Begins nothing more, and ends what it has begun: the new members acknowledge that as they would for any leader of this epoch.
     * Then it hands over, and is no peer any more.
     */
    leaving: {
      meta: { purpose: "The leader is no longer a member, and finishes its requests before it hands over." },
      entry: ["drain"],
      after: {
        drainTimeout: {
          target: "#peer.stopped",
          actions: [handOverOutside, "notifyRemoved"],
          description: "Its last requests take too long, so it hands over now.",
        },
      },
      on: {
        drained: {
          target: "#peer.stopped",
          actions: [handOverOutside, "notifyRemoved"],
          description: "Its last requests are done, so it hands over.",
        },
        updateMembers: secondChangeRefusal,
      },
    },
  },
});

export const leading = peerSetup.createStateConfig({
  description: "serves clients",
  meta: { purpose: "The peer orders all reads and writes of its ensemble, for as long as a majority follows it." },
  type: "parallel",
  entry: ["beginEpoch", "saveRecord", { type: "lead", params: ({ context }) => ({ epoch: context.promised.epoch }) }],
  exit: ["closeRound", "cancelExchange", "resign", answerChange(members.changeLeft)],
  on: {
    commit: [
      {
        guard: "isHigherCommit",
        target: "#peer.probe",
        actions: ["noteCommitEpoch", refuseCommit],
        description: "It has heard from a newer leader, so it stops leading.",
      },
      commitRefusal,
    ],
    reply: [
      {
        guard: "isAwaitedGrant",
        actions: ["noteGrant", "collectReply"],
        description: "It counts a follower's acknowledgement towards a majority.",
      },
      {
        guard: "isAwaitedReply",
        actions: ["collectReply"],
        description: "It counts a reply towards the majority that it needs.",
      },
      { guard: "isGrant", actions: ["noteGrant"], description: "It notes a late acknowledgement of its heartbeat." },
    ],
    higherEpochSeen: [
      {
        guard: "isAboveEpoch",
        target: "#peer.probe",
        actions: ["noteHigherEpoch"],
        description: "Another member knows a newer epoch, so it stops leading.",
      },
      ignore,
    ],
    commitDue: { actions: ["noteSilentNodes"], description: "It notes which nodes are silent." },
    leaseLost: [
      {
        guard: "isThisEpoch",
        target: "#peer.prepare",
        description: "Its lease has run out without a majority to renew it, so it must stand for election again.",
      },
      ignore,
    ],
    // The peer pauses first, because without a quorum of trusted members the next leader fails as well.
    exchangeFailed: [
      {
        guard: "isCurrentJob",
        target: "#peer.probe.delaying",
        description: "It could not compare its data with a majority, so it stops leading.",
      },
      ignore,
    ],
    stepDown: {
      target: "#peer.probe",
      actions: [
        {
          type: "handOver",
          params: on<"stepDown", { epoch: number; successor: string }>((context, event) => ({
            epoch: context.promised.epoch,
            successor: event.successor,
          })),
        },
      ],
      description: "It was asked to step down, and hands over.",
    },
  },
  states: { tree, commit, views },
});
