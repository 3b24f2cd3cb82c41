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
 * order. Effects are named actions with plain data; without a host they do nothing.
 */
import { assign, setup } from "quorate-xstate";
import type { ClusterState } from "#protocol/cluster/cluster-state";
import type { ErrorCode } from "#common/errors";
import { ignore } from "../ignore.ts";
import {
  accept,
  adopt,
  answerOk,
  begin,
  beginEnable,
  beginJoin,
  isCurrentJoin,
  isLeavingBy,
  isMemberOf,
  isNews,
  isOwnPlace,
  isRemovedBy,
  isStaying,
  isTaken,
  isTarget,
  joinClusterOf,
  joinParams,
  joinWhatIsThere,
  makeCluster,
  markRemoved,
  merge,
  noteAnswer,
  propose,
  refuse,
  refuseCall,
  refuseSecondJoin,
  removedMessage,
  takeRecord,
} from "./context.ts";
import { clusterToJoin, haveAllAccepted, mayAccept, mayPropose, describeBlocker, withAnswer } from "./first-start.ts";
import type {
  CallAnswerParams,
  AskClusterParams,
  JoinParams,
  ManagerContext,
  ManagerEvent,
  ManagerEventOf,
  ManagerInput,
  WaitParams,
} from "./types.ts";

interface ManagerArgs {
  readonly context: ManagerContext;
  readonly event: ManagerEvent;
}

/** Narrows the event; the chart names these only where that event occurs. */
function on<T extends ManagerEvent["type"], R>(run: (context: ManagerContext, event: ManagerEventOf<T>) => R) {
  return ({ context, event }: ManagerArgs): R => run(context, event as ManagerEventOf<T>);
}

/** For the events that bring a cluster state. */
function withState<R>(run: (context: ManagerContext, state: ClusterState) => R) {
  return on<"gossiped" | "reported", R>((context, { state }) => run(context, state));
}

const managerSetup = setup({
  types: {
    context: {} as ManagerContext,
    events: {} as ManagerEvent,
    input: {} as ManagerInput,
    tags: {} as "member",
  },
  delays: {
    gossipInterval: ({ context }) => context.settings.gossipMs,
    /** How long other nodes have to say that the cluster exists already. */
    surveyTime: ({ context }) => context.settings.quorumTimeoutMs,
    /** How long the node waits for further answers, once it has those that it needs. */
    lastAnswerTime: ({ context }) => context.settings.quorumTimeoutMs / 8,
    callTimeout: ({ context }) => context.change?.timeoutMs ?? 0,
  },
  guards: {
    isRemovedRecord: on<"loaded", boolean>((_, { record }) => record?.phase === "removed"),
    isMemberRecord: on<"loaded", boolean>((_, { record }) => record?.phase === "member"),
    isSelf: on<"join", boolean>((context, { target }) => target === context.self),
    /** Its first members are known, by its options or because it has accepted a proposal of theirs. */
    isFirstStart: on<"loaded", boolean>((_, { members, record }) => members.length > 0 || record?.phase === "accepted"),
    hasFirstMembers: ({ context }) => context.members.length > 0,
    mayJoin: ({ context }) => clusterToJoin(context) !== undefined,
    mayPropose: ({ context }) => mayPropose(context),
    haveAllAccepted: ({ context }) => haveAllAccepted(context),
    completes: on<"clusterAnswered", boolean>((context, { answer }) => haveAllAccepted(withAnswer(context, answer))),
    isLastAnswer: on<"clusterAnswered", boolean>((context, { answer }) => {
      const after = withAnswer(context, answer);
      return mayPropose(after) || clusterToJoin(after) !== undefined;
    }),
    isProposal: on<"clusterAnswered", boolean>((context, { answer }) => mayAccept(context, answer)),
    hasTakenIn: on<"clusterAnswered", boolean>((context, { answer }) => isMemberOf(context, answer.state)),
    isOwnPlace: on<"clusterAnswered", boolean>(isOwnPlace),
    isTaken: on<"clusterAnswered", boolean>(isTaken),
    isTargetEnabled: on<"clusterAnswered", boolean>(
      (context, event) => isTarget(context, event) && event.answer.state?.enabled === true,
    ),
    isTarget: on<"clusterAnswered", boolean>(isTarget),
    isTakenIn: on<"joinAnswered", boolean>(
      (context, event) => isCurrentJoin(context, event) && event.code === "ok" && isMemberOf(context, event.state),
    ),
    isInDoubt: on<"joinAnswered", boolean>(
      (context, event) => isCurrentJoin(context, event) && (event.code === "ok" || event.code === "UNKNOWN_OUTCOME"),
    ),
    isCurrentJoin: on<"joinAnswered", boolean>(isCurrentJoin),
    isFirstJoin: on<"joinAnswered", boolean>(
      (context, event) => isCurrentJoin(context, event) && context.members.length > 0,
    ),
    namesSelf: withState((context, state) => isMemberOf(context, state)),
    removesSelf: withState(isRemovedBy),
    isStaying: ({ context }) => isStaying(context),
    marksLeaving: withState(isLeavingBy),
    isNews: withState(isNews),
  },
  actions: {
    // effects: carried out by the host
    load: () => {},
    save: () => {},
    /** Starts and stops peers by difference against what the state wants; after `save`. */
    apply: () => {},
    answer: (_: unknown, _params: CallAnswerParams) => {},
    askCluster: (_: unknown, _params: AskClusterParams) => {},
    askRoot: (_: unknown, _params: JoinParams) => {},
    /** Sends the accepted proposal, if any, to the other first members. Runs after `save`. */
    notifyMembers: () => {},
    reportWait: (_: unknown, _params: WaitParams) => {},
    gossip: () => {},
    /** Tells others at once what this node alone knows. */
    spread: (_: unknown, _params: { readonly state: ClusterState }) => {},
    reportRemoval: () => {},
    close: () => {},

    // changes
    takeRecord: assign(on<"loaded", Partial<ManagerContext>>(takeRecord)),
    takeSettings: assign(on<"settingsChanged", Partial<ManagerContext>>((_, { settings }) => ({ settings }))),
    beginEnable: assign(on<"enable", Partial<ManagerContext>>(beginEnable)),
    beginJoin: assign(on<"join", Partial<ManagerContext>>(beginJoin)),
    joinCluster: assign(
      on<"clusterAnswered", Partial<ManagerContext>>((context, { answer }) => joinClusterOf(context, answer)),
    ),
    joinWhatIsThere: assign(({ context }) => joinWhatIsThere(context)),
    noteAnswer: assign(on<"clusterAnswered", Partial<ManagerContext>>(noteAnswer)),
    propose: assign(({ context }) => propose(context)),
    accept: assign(on<"clusterAnswered", Partial<ManagerContext>>(accept)),
    begin: assign(({ context }) => begin(context)),
    makeCluster: assign(({ context }) => makeCluster(context)),
    adopt: assign(withState(adopt)),
    adoptCluster: assign(
      on<"clusterAnswered", Partial<ManagerContext>>((context, { answer }) =>
        answer.state === null ? {} : adopt(context, answer.state),
      ),
    ),
    adoptAnswer: assign(
      on<"joinAnswered", Partial<ManagerContext>>((context, { state }) =>
        state === null ? {} : adopt(context, state),
      ),
    ),
    merge: assign(withState(merge)),
    markRemoved: assign(({ context }) => markRemoved(context)),
    endChange: assign({ change: null, answers: [] }),
  },
});

// Shared pieces -------------------------------------------------------------------------------------------------------

const confirmChange = { type: "answer", params: ({ context }: ManagerArgs) => answerOk(context) } as const;

/** Answers the call whose change is under way with an error. */
function failChange(code: ErrorCode, message: (context: ManagerContext) => string) {
  return {
    type: "answer",
    params: ({ context }: ManagerArgs): CallAnswerParams => refuse(context, code, message(context)),
  } as const;
}

/** Answers a new call with an error, and begins no change. */
function rejectCall(code: ErrorCode, message: (context: ManagerContext) => string) {
  return {
    type: "answer",
    params: on<"enable" | "join", CallAnswerParams>((context, event) => refuseCall(event, code, message(context))),
  } as const;
}

const clusterOf = (context: ManagerContext): string => context.record?.state?.id ?? "";
const refuseSelf = rejectCall("INVALID_ARGUMENT", ({ self }) => `node ${self} cannot join itself; name another node`);
const refuseBusy = rejectCall(
  "CHANGE_IN_PROGRESS",
  ({ self }) => `node ${self} is busy with another change; ask again`,
);
const refuseEnabled = rejectCall(
  "ALREADY_ENABLED",
  (context) => `node ${context.self} is in cluster ${clusterOf(context)}`,
);
const refuseRemoved = rejectCall("NOT_A_MEMBER", (context) => removedMessage(context.self, clusterOf(context)));
const refuseLoading = rejectCall("UNAVAILABLE", ({ self }) => `node ${self} is starting; ask again`);

const busyRefusal = {
  actions: [refuseBusy],
  description: "It refuses the call, because another change is under way.",
} as const;

const loadingRefusal = {
  actions: [refuseLoading],
  description: "It refuses the call, because it is still starting.",
} as const;

const removedRefusal = {
  actions: [refuseRemoved],
  description: "It refuses the call, because it was removed.",
} as const;

const selfJoinRefusal = { guard: "isSelf", actions: [refuseSelf], description: "It refuses to join itself." } as const;

const takenIn = {
  guard: "namesSelf",
  target: "#manager.enabled",
  actions: ["adopt", "save", "apply"],
  description: "Another node's cluster state lists it as a member.",
} as const;
const removal = {
  guard: "removesSelf",
  target: "#manager.removed",
  actions: ["merge", "markRemoved", "save", "apply"],
  description: "The root ensemble has taken it out of the cluster.",
} as const;
const merged = {
  guard: "isNews",
  actions: ["merge", "save", "apply"],
  description: "Another node has sent a newer cluster state, so it starts and stops its peers to match.",
} as const;
const spreadNews = { type: "spread", params: withState((_, state) => ({ state })) } as const;
const mergedReport = {
  guard: "isNews",
  actions: ["merge", "save", "apply", spreadNews],
  description: "One of its own peers has news, which it saves and tells the other nodes.",
} as const;
const askAll = { type: "askCluster", params: { node: "" } } as const;
const allAccepted = {
  guard: "haveAllAccepted",
  target: "#manager.enabled",
  actions: ["begin", "save", "apply"],
  description: "All first members have accepted the proposal, so the cluster exists.",
} as const;
const proposeOrAsk = [
  {
    guard: "mayPropose",
    target: "#manager.forming",
    reenter: true,
    actions: ["propose", "save"],
    description: "No first member is in a cluster, so it proposes a new one.",
  },
  {
    target: "#manager.forming",
    reenter: true,
    actions: [
      { type: "reportWait", params: ({ context }: ManagerArgs): WaitParams => ({ reason: describeBlocker(context) }) },
    ],
    description: "There is no cluster to join yet, so it asks again.",
  },
] as const;
/** A first member has no caller to tell, so it reports the refusal and tries again. */
const reportRefusal = {
  type: "reportWait",
  params: on<"joinAnswered", WaitParams>((_, { message }) => ({ reason: message })),
} as const;
const askTarget = {
  type: "askCluster",
  params: ({ context }: ManagerArgs): AskClusterParams => ({ node: context.change?.target ?? "" }),
} as const;

const resting = managerSetup.createStateConfig({
  meta: { purpose: "The node sends its cluster state to other nodes at intervals." },
  entry: ["gossip"],
  after: {
    gossipInterval: {
      target: "resting",
      reenter: true,
      description: "It is time to send its cluster state to other nodes.",
    },
  },
});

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
