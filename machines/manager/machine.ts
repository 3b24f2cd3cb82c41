/**
 * The manager: how a node comes to be in a cluster, and leaves it. Source: riak_ensemble "Cluster membership", "Manager".
 *
 *   loading -> forming  -> enabled                  the first members are named: they make the cluster together, or join the one there is
 *   loading -> disabled -> enabling -> enabled      the first node makes the cluster alone
 *                       -> joining  -> enabled      any other asks the root ensemble to be taken in
 *   enabled -> leaving -> removed                   the root ensemble moves its peers away, then takes it out
 *              leaving -> enabled                   an operator has cancelled the removal
 *
 * What it knows is durable before it is acted on: `save` stands before `apply` and `answer`, and the host's outbox keeps that
 * order.
 *
 * setup.ts names the guards, changes and effects. effects.ts has the effects with their parameters, and transitions.ts
 * the transitions that several states share.
 */
import { ignore } from "../ignore.ts";
import type { StateOf } from "../states.ts";
import { joinParams, refuse, refuseSecondJoin } from "./context.ts";
import type { CallAnswerParams, JoinParams } from "./types.ts";
import { askAll, askTarget, confirmChange, failChange, refuseEnabled, reportRefusal } from "./effects.ts";
import { type ManagerArgs, managerSetup, on } from "./setup.ts";
import {
  allAccepted,
  busyRefusal,
  loadingRefusal,
  merged,
  mergedReport,
  proposeOrAsk,
  removal,
  removedRefusal,
  resting,
  selfJoinRefusal,
  takenIn,
} from "./transitions.ts";

export const managerMachine = managerSetup.createMachine({
  id: "manager",
  meta: {
    purpose: "Each node has one manager, which joins the cluster and starts the peers that the node should run.",
  },
  context: ({ input }) => ({ ...input, members: [], record: null, change: null, answers: [] }),
  initial: "loading",
  on: {
    settingsChanged: { actions: ["takeSettings"], description: "It adopts the changed settings." },
    stop: { target: ".stopped", description: "Its node stops it." },
  },
  states: {
    /** Reads what the disk holds. */
    loading: {
      description: "reads what the disk holds",
      meta: { purpose: "The node reads from disk whether it belongs to a cluster." },
      entry: ["load"],
      on: {
        loaded: [
          {
            guard: "isRemovedRecord",
            target: "removed",
            actions: ["takeRecord"],
            description: "Its disk says that it was removed from the cluster.",
          },
          {
            guard: "isMemberRecord",
            target: "enabled",
            actions: ["takeRecord", "apply"],
            description: "Its disk says that it is a member, so it starts its peers.",
          },
          {
            guard: "isFirstStart",
            target: "forming",
            actions: ["takeRecord"],
            description: "Its disk names no cluster, so it asks the other nodes whether there is one.",
          },
          { target: "disabled", description: "Its disk names no cluster, so it waits to be told which one to join." },
        ],
        enable: loadingRefusal,
        join: loadingRefusal,
      },
    },

    /** In no cluster. */
    disabled: {
      description: "in no cluster",
      meta: { purpose: "The node is in no cluster, and waits for a call to create or join one." },
      // Entry comes after the answers, which name the call.
      entry: ["endChange"],
      on: {
        enable: {
          target: "enabling",
          actions: ["beginEnable"],
          description: "It was asked to create a cluster, and first looks for an existing one.",
        },
        join: [
          selfJoinRefusal,
          {
            target: "joining",
            actions: ["beginJoin"],
            description: "It was told to join another node, and asks which cluster that one is in.",
          },
        ],
        // The answer to an earlier request to join was lost.
        gossiped: [takenIn, ignore],
      },
    },

    /** A cluster is enabled once: looks for one of this name before it makes it. Source: riak_ensemble "Cluster activation". */
    enabling: {
      description: "looks for a cluster before making one",
      meta: { purpose: "The node makes sure that no cluster of this name exists, before it creates one." },
      entry: [askAll],
      after: {
        surveyTime: {
          target: "enabled",
          actions: ["makeCluster", "save", "apply", confirmChange],
          description: "No node has reported a cluster, so it creates one.",
        },
      },
      on: {
        clusterAnswered: [
          {
            guard: "isOwnPlace",
            target: "joining.requesting",
            actions: ["joinCluster"],
            description: "The cluster exists and lists its name, so it asks for its place back.",
          },
          {
            guard: "isTaken",
            target: "disabled",
            actions: [
              {
                type: "answer",
                params: on<"clusterAnswered", CallAnswerParams>((context, { answer }) =>
                  refuse(
                    context,
                    "ALREADY_ENABLED",
                    `${answer.name} is in a cluster ${answer.state?.id} already: a cluster is enabled once, join ${answer.name} instead`,
                  ),
                ),
              },
            ],
            description: "The cluster exists already, so it creates no second one.",
          },
          ignore,
        ],
        enable: busyRefusal,
        join: busyRefusal,
        gossiped: [takenIn, ignore],
      },
    },

    /** See first-start.ts. Asks everybody again and again until there is a cluster. */
    forming: {
      description: "makes the cluster with the other first members, or joins it",
      meta: {
        purpose: "The node creates the cluster together with the other first members, or finds the existing one.",
      },
      // A node that was started earlier hears of this one without asking again.
      entry: ["endChange", askAll, "notifyMembers"],
      initial: "asking",
      states: {
        asking: {
          meta: { purpose: "The node waits for the others to say which cluster they are in." },
          after: { surveyTime: [allAccepted, ...proposeOrAsk] },
          on: {
            clusterAnswered: {
              guard: "isLastAnswer",
              target: "answered",
              actions: ["noteAnswer"],
              description: "It has the answers that it needs, and waits briefly for others.",
            },
          },
        },
        answered: {
          meta: { purpose: "The node waits briefly for late answers, which could reveal a second cluster." },
          after: {
            lastAnswerTime: [
              allAccepted,
              {
                guard: "mayJoin",
                target: "#manager.joining.requesting",
                actions: ["joinWhatIsThere"],
                description: "The cluster exists, so it asks the root ensemble to admit it.",
              },
              ...proposeOrAsk,
            ],
          },
        },
      },
      on: {
        clusterAnswered: [
          {
            guard: "hasTakenIn",
            target: "enabled",
            actions: ["adoptCluster", "save", "apply"],
            description: "Another node's cluster state lists it as a member.",
          },
          { ...allAccepted, guard: "completes" },
          {
            guard: "isProposal",
            actions: ["accept", "save", "notifyMembers"],
            description: "It accepts the first member's proposal of a cluster.",
          },
          { actions: ["noteAnswer"], description: "It notes another node's answer." },
        ],
        enable: busyRefusal,
        join: busyRefusal,
        gossiped: [takenIn, ignore],
      },
    },

    /** Source: riak_ensemble "Adding a node". */
    joining: {
      description: "asks to be taken in",
      meta: { purpose: "The node asks to become a member of an existing cluster." },
      initial: "asking",
      on: {
        enable: busyRefusal,
        join: busyRefusal,
        gossiped: [{ ...takenIn, actions: ["adopt", "save", "apply", confirmChange] }, ignore],
      },
      states: {
        /** Which cluster is the other node in? */
        asking: {
          meta: { purpose: "The node asks another one which cluster that is in." },
          entry: [askTarget],
          after: {
            callTimeout: {
              target: "#manager.disabled",
              actions: [
                failChange(
                  "UNAVAILABLE",
                  ({ change }) => `node ${change?.target} did not answer: is it up, and its name right?`,
                ),
              ],
              description: "The other node has not answered in time.",
            },
          },
          on: {
            clusterAnswered: [
              {
                guard: "isTargetEnabled",
                target: "requesting",
                actions: ["joinCluster"],
                description: "The other node has named its cluster, so it asks the root ensemble to admit it.",
              },
              {
                guard: "isTarget",
                target: "#manager.disabled",
                actions: [
                  failChange("NOT_ENABLED", ({ change }) => `node ${change?.target} is in no cluster: enable it first`),
                ],
                description: "The other node is in no cluster.",
              },
              ignore,
            ],
          },
        },
        /** The root ensemble decides. */
        requesting: {
          meta: { purpose: "The node waits for the root ensemble, which decides by consensus who is a member." },
          entry: [{ type: "askRoot", params: ({ context }: ManagerArgs): JoinParams => joinParams(context) }],
          on: {
            joinAnswered: [
              {
                guard: "isTakenIn",
                target: "#manager.enabled",
                actions: ["adoptAnswer", "save", "apply", confirmChange],
                description: "The root ensemble has admitted it, so it saves the cluster state and can run peers.",
              },
              { guard: "isInDoubt", target: "awaiting", description: "The reply leaves open whether it was admitted." },
              {
                guard: "isFirstJoin",
                target: "#manager.forming",
                actions: [reportRefusal],
                description: "It was not admitted, and will try again.",
              },
              {
                guard: "isCurrentJoin",
                target: "#manager.disabled",
                actions: [
                  {
                    type: "answer",
                    params: on<"joinAnswered", CallAnswerParams>((context, { code, message }) =>
                      refuse(context, code === "ok" ? "UNKNOWN_OUTCOME" : code, message),
                    ),
                  },
                ],
                description: "It was not admitted, and tells the caller why.",
              },
              ignore,
            ],
          },
        },
        /** The outcome is unknown. Gossip shows an admission, and the request is not repeated (PROTOCOL R9). */
        awaiting: {
          meta: { purpose: "The node waits for gossip to show whether it was admitted." },
          after: {
            callTimeout: [
              {
                guard: "hasFirstMembers",
                target: "#manager.forming",
                description: "No gossip has listed it as a member, so it tries again.",
              },
              {
                target: "#manager.disabled",
                actions: [
                  failChange(
                    "UNKNOWN_OUTCOME",
                    ({ self }) =>
                      `it is not known whether ${self} was taken in; if it was, it will notice by itself. Joining again is safe`,
                  ),
                ],
                description: "No gossip has listed it as a member, so it reports an unknown outcome.",
              },
            ],
          },
        },
      },
    },

    /** A member: knows the cluster, runs its peers, tells others. */
    enabled: {
      description: "a member of a cluster",
      meta: { purpose: "The node is a member, and runs the peers that the cluster state assigns to it." },
      tags: ["member"],
      entry: ["endChange"],
      initial: "resting",
      on: {
        enable: { actions: [refuseEnabled], description: "It answers that it is in a cluster already." },
        join: [
          selfJoinRefusal,
          {
            actions: [{ type: "answer", params: on<"join", CallAnswerParams>(refuseSecondJoin) }],
            description: "It answers that it is in a cluster already.",
          },
        ],
        gossiped: [
          removal,
          {
            guard: "marksLeaving",
            target: "leaving",
            actions: ["merge", "save", "apply"],
            description: "The root ensemble has begun to remove it, and moves its peers away first.",
          },
          merged,
          ignore,
        ],
        reported: [mergedReport, ignore],
      },
      states: { resting },
    },

    /** Still a member, but its peers are being moved away. Source: riak_ensemble "Removing a node", which has no such state. */
    leaving: {
      description: "its peers are being moved away",
      meta: { purpose: "The node stays a member until its peers have moved to other nodes." },
      tags: ["member"],
      initial: "resting",
      on: {
        enable: busyRefusal,
        join: busyRefusal,
        gossiped: [removal, merged, ignore],
        reported: [mergedReport, ignore],
      },
      always: { guard: "isStaying", target: "enabled", description: "Its removal was cancelled." },
      states: { resting },
    },

    /** The removal is permanent for this data directory (PROTOCOL P13). */
    removed: {
      description: "was removed: fenced",
      meta: { purpose: "The node was removed, and its data directory can never take part again." },
      entry: ["reportRemoval"],
      on: {
        enable: removedRefusal,
        join: removedRefusal,
      },
    },

    stopped: { meta: { purpose: "The node has shut down." }, type: "final", entry: ["close"] },
  },
});

export type ManagerMachine = typeof managerMachine;
export type ManagerState = StateOf<ManagerMachine>;
