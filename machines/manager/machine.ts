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
import type { ClusterState } from "../protocol/cluster/cluster-state.ts";
import type { ErrorCode } from "#common/errors";
import * as c from "./context.ts";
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
    /** All that matter have answered. Others that are up have answered by then, too. */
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
    hasTakenIn: on<"clusterAnswered", boolean>((context, { answer }) => c.isMemberOf(context, answer.state)),
    isOwnPlace: on<"clusterAnswered", boolean>(c.isOwnPlace),
    isTaken: on<"clusterAnswered", boolean>(c.isTaken),
    isTargetEnabled: on<"clusterAnswered", boolean>(
      (context, event) => c.isTarget(context, event) && event.answer.state?.enabled === true,
    ),
    isTarget: on<"clusterAnswered", boolean>(c.isTarget),
    isTakenIn: on<"joinAnswered", boolean>(
      (context, event) => c.isCurrentJoin(context, event) && event.code === "ok" && c.isMemberOf(context, event.state),
    ),
    isInDoubt: on<"joinAnswered", boolean>(
      (context, event) => c.isCurrentJoin(context, event) && (event.code === "ok" || event.code === "UNKNOWN_OUTCOME"),
    ),
    isCurrentJoin: on<"joinAnswered", boolean>(c.isCurrentJoin),
    isFirstJoin: on<"joinAnswered", boolean>(
      (context, event) => c.isCurrentJoin(context, event) && context.members.length > 0,
    ),
    namesSelf: withState((context, state) => c.isMemberOf(context, state)),
    removesSelf: withState(c.isRemovedBy),
    isStaying: ({ context }) => c.isStaying(context),
    marksLeaving: withState(c.isLeavingBy),
    isNews: withState(c.isNews),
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
    takeRecord: assign(on<"loaded", Partial<ManagerContext>>(c.takeRecord)),
    takeSettings: assign(on<"settingsChanged", Partial<ManagerContext>>((_, { settings }) => ({ settings }))),
    beginEnable: assign(on<"enable", Partial<ManagerContext>>(c.beginEnable)),
    beginJoin: assign(on<"join", Partial<ManagerContext>>(c.beginJoin)),
    joinCluster: assign(
      on<"clusterAnswered", Partial<ManagerContext>>((context, { answer }) => c.joinClusterOf(context, answer)),
    ),
    joinWhatIsThere: assign(({ context }) => c.joinWhatIsThere(context)),
    noteAnswer: assign(on<"clusterAnswered", Partial<ManagerContext>>(c.noteAnswer)),
    propose: assign(({ context }) => c.propose(context)),
    accept: assign(on<"clusterAnswered", Partial<ManagerContext>>(c.accept)),
    begin: assign(({ context }) => c.begin(context)),
    makeCluster: assign(({ context }) => c.makeCluster(context)),
    adopt: assign(withState(c.adopt)),
    adoptCluster: assign(
      on<"clusterAnswered", Partial<ManagerContext>>((context, { answer }) =>
        answer.state === null ? {} : c.adopt(context, answer.state),
      ),
    ),
    adoptAnswer: assign(
      on<"joinAnswered", Partial<ManagerContext>>((context, { state }) =>
        state === null ? {} : c.adopt(context, state),
      ),
    ),
    merge: assign(withState(c.merge)),
    markRemoved: assign(({ context }) => c.markRemoved(context)),
    endChange: assign({ change: null, answers: [] }),
  },
});

// Shared pieces -------------------------------------------------------------------------------------------------------

const answerOk = { type: "answer", params: ({ context }: ManagerArgs) => c.answerOk(context) } as const;

function refuse(code: ErrorCode, message: (context: ManagerContext) => string) {
  return {
    type: "answer",
    params: ({ context }: ManagerArgs): CallAnswerParams => c.refuse(context, code, message(context)),
  } as const;
}

/** A call that is not begun. */
function refuseCall(code: ErrorCode, message: (context: ManagerContext) => string) {
  return {
    type: "answer",
    params: on<"enable" | "join", CallAnswerParams>((context, event) => c.refuseCall(event, code, message(context))),
  } as const;
}

const clusterOf = (context: ManagerContext): string => context.record?.state?.id ?? "";
const refuseSelf = refuseCall("INVALID_ARGUMENT", ({ self }) => `node ${self} cannot join itself; name another node`);
const refuseBusy = refuseCall(
  "CHANGE_IN_PROGRESS",
  ({ self }) => `node ${self} is busy with another change; ask again`,
);
const refuseEnabled = refuseCall(
  "ALREADY_ENABLED",
  (context) => `node ${context.self} is in cluster ${clusterOf(context)}`,
);
const refuseRemoved = refuseCall("NOT_A_MEMBER", (context) => c.removedMessage(context.self, clusterOf(context)));
const refuseLoading = refuseCall("UNAVAILABLE", ({ self }) => `node ${self} is starting; ask again`);

const takenIn = { guard: "namesSelf", target: "#manager.enabled", actions: ["adopt", "save", "apply"] } as const;
const removal = {
  guard: "removesSelf",
  target: "#manager.removed",
  actions: ["merge", "markRemoved", "save", "apply"],
} as const;
const merged = { guard: "isNews", actions: ["merge", "save", "apply"] } as const;
const spreadNews = { type: "spread", params: withState((_, state) => ({ state })) } as const;
const mergedReport = { guard: "isNews", actions: ["merge", "save", "apply", spreadNews] } as const;
const begun = { target: "#manager.enabled", actions: ["begin", "save", "apply"] } as const;
const askAll = { type: "askCluster", params: { node: "" } } as const;
const allAccepted = { guard: "haveAllAccepted", ...begun } as const;
const proposeOrAsk = [
  { guard: "mayPropose", target: "#manager.forming", reenter: true, actions: ["propose", "save"] },
  {
    target: "#manager.forming",
    reenter: true,
    actions: [
      { type: "reportWait", params: ({ context }: ManagerArgs): WaitParams => ({ reason: describeBlocker(context) }) },
    ],
  },
] as const;
/** The first members go on trying. */
const reportRefusal = {
  type: "reportWait",
  params: on<"joinAnswered", WaitParams>((_, { message }) => ({ reason: message })),
} as const;
const askTarget = {
  type: "askCluster",
  params: ({ context }: ManagerArgs): AskClusterParams => ({ node: context.change?.target ?? "" }),
} as const;

export const managerMachine = managerSetup.createMachine({
  id: "manager",
  context: ({ input }) => ({ ...input, members: [], record: null, change: null, answers: [] }),
  initial: "loading",
  on: {
    settingsChanged: { actions: ["takeSettings"] },
    stop: { target: ".stopped" },
  },
  states: {
    /** Reads what the disk holds. */
    loading: {
      description: "reads what the disk holds",
      entry: ["load"],
      on: {
        loaded: [
          { guard: "isRemovedRecord", target: "removed", actions: ["takeRecord"] },
          { guard: "isMemberRecord", target: "enabled", actions: ["takeRecord", "apply"] },
          { guard: "isFirstStart", target: "forming", actions: ["takeRecord"] },
          { target: "disabled" },
        ],
        enable: { actions: [refuseLoading] },
        join: { actions: [refuseLoading] },
      },
    },

    /** In no cluster. */
    disabled: {
      description: "in no cluster",
      // Entry comes after the answers, which name the call.
      entry: ["endChange"],
      on: {
        enable: { target: "enabling", actions: ["beginEnable"] },
        join: [
          { guard: "isSelf", actions: [refuseSelf] },
          { target: "joining", actions: ["beginJoin"] },
        ],
        // The answer to an earlier request to join was lost.
        gossiped: [takenIn, { actions: [] }],
      },
    },

    /** A cluster is enabled once: looks for one of this name before it makes it. Source: riak_ensemble "Cluster activation". */
    enabling: {
      description: "looks for a cluster before making one",
      entry: [askAll],
      after: { surveyTime: { target: "enabled", actions: ["makeCluster", "save", "apply", answerOk] } },
      on: {
        clusterAnswered: [
          { guard: "isOwnPlace", target: "joining.requesting", actions: ["joinCluster"] },
          {
            guard: "isTaken",
            target: "disabled",
            actions: [
              {
                type: "answer",
                params: on<"clusterAnswered", CallAnswerParams>((context, { answer }) =>
                  c.refuse(
                    context,
                    "ALREADY_ENABLED",
                    `${answer.name} is in a cluster ${answer.state?.id} already: a cluster is enabled once, join ${answer.name} instead`,
                  ),
                ),
              },
            ],
          },
          { actions: [] },
        ],
        enable: { actions: [refuseBusy] },
        join: { actions: [refuseBusy] },
        gossiped: [takenIn, { actions: [] }],
      },
    },

    /** See first-start.ts. Asks everybody again and again until there is a cluster. */
    forming: {
      description: "makes the cluster with the other first members, or joins it",
      // A node that was started earlier hears of this one without asking again.
      entry: ["endChange", askAll, "notifyMembers"],
      initial: "asking",
      states: {
        asking: {
          after: { surveyTime: [allAccepted, ...proposeOrAsk] },
          on: { clusterAnswered: { guard: "isLastAnswer", target: "answered", actions: ["noteAnswer"] } },
        },
        answered: {
          after: {
            lastAnswerTime: [
              allAccepted,
              { guard: "mayJoin", target: "#manager.joining.requesting", actions: ["joinWhatIsThere"] },
              ...proposeOrAsk,
            ],
          },
        },
      },
      on: {
        clusterAnswered: [
          { guard: "hasTakenIn", target: "enabled", actions: ["adoptCluster", "save", "apply"] },
          { guard: "completes", ...begun },
          { guard: "isProposal", actions: ["accept", "save", "notifyMembers"] },
          { actions: ["noteAnswer"] },
        ],
        enable: { actions: [refuseBusy] },
        join: { actions: [refuseBusy] },
        gossiped: [takenIn, { actions: [] }],
      },
    },

    /** Source: riak_ensemble "Adding a node". */
    joining: {
      description: "asks to be taken in",
      initial: "asking",
      on: {
        enable: { actions: [refuseBusy] },
        join: { actions: [refuseBusy] },
        gossiped: [{ ...takenIn, actions: ["adopt", "save", "apply", answerOk] }, { actions: [] }],
      },
      states: {
        /** Which cluster is the other node in? */
        asking: {
          entry: [askTarget],
          after: {
            callTimeout: {
              target: "#manager.disabled",
              actions: [
                refuse(
                  "UNAVAILABLE",
                  ({ change }) => `node ${change?.target} did not answer: is it up, and its name right?`,
                ),
              ],
            },
          },
          on: {
            clusterAnswered: [
              { guard: "isTargetEnabled", target: "requesting", actions: ["joinCluster"] },
              {
                guard: "isTarget",
                target: "#manager.disabled",
                actions: [
                  refuse("NOT_ENABLED", ({ change }) => `node ${change?.target} is in no cluster: enable it first`),
                ],
              },
              { actions: [] },
            ],
          },
        },
        /** The root ensemble decides. */
        requesting: {
          entry: [{ type: "askRoot", params: ({ context }: ManagerArgs): JoinParams => c.joinParams(context) }],
          on: {
            joinAnswered: [
              { guard: "isTakenIn", target: "#manager.enabled", actions: ["adoptAnswer", "save", "apply", answerOk] },
              { guard: "isInDoubt", target: "awaiting" },
              { guard: "isFirstJoin", target: "#manager.forming", actions: [reportRefusal] },
              {
                guard: "isCurrentJoin",
                target: "#manager.disabled",
                actions: [
                  {
                    type: "answer",
                    params: on<"joinAnswered", CallAnswerParams>((context, { code, message }) =>
                      c.refuse(context, code === "ok" ? "UNKNOWN_OUTCOME" : code, message),
                    ),
                  },
                ],
              },
              { actions: [] },
            ],
          },
        },
        /** Nobody could tell: if it was taken in, gossip will say so. It is not asked for again (PROTOCOL R9). */
        awaiting: {
          after: {
            callTimeout: [
              { guard: "hasFirstMembers", target: "#manager.forming" },
              {
                target: "#manager.disabled",
                actions: [
                  refuse(
                    "UNKNOWN_OUTCOME",
                    ({ self }) =>
                      `it is not known whether ${self} was taken in; if it was, it will notice by itself. Joining again is safe`,
                  ),
                ],
              },
            ],
          },
        },
      },
    },

    /** A member: knows the cluster, runs its peers, tells others. */
    enabled: {
      description: "a member of a cluster",
      tags: ["member"],
      entry: ["endChange"],
      initial: "resting",
      on: {
        enable: { actions: [refuseEnabled] },
        join: [
          { guard: "isSelf", actions: [refuseSelf] },
          { actions: [{ type: "answer", params: on<"join", CallAnswerParams>(c.refuseSecondJoin) }] },
        ],
        gossiped: [
          removal,
          { guard: "marksLeaving", target: "leaving", actions: ["merge", "save", "apply"] },
          merged,
          { actions: [] },
        ],
        reported: [mergedReport, { actions: [] }],
      },
      states: {
        resting: { entry: ["gossip"], after: { gossipInterval: { target: "resting", reenter: true } } },
      },
    },

    /** Still a member, but its peers are being moved away. Source: riak_ensemble "Removing a node", which has no such state. */
    leaving: {
      description: "its peers are being moved away",
      tags: ["member"],
      initial: "resting",
      on: {
        enable: { actions: [refuseBusy] },
        join: { actions: [refuseBusy] },
        gossiped: [removal, merged, { actions: [] }],
        reported: [mergedReport, { actions: [] }],
      },
      always: { guard: "isStaying", target: "enabled" },
      states: {
        resting: { entry: ["gossip"], after: { gossipInterval: { target: "resting", reenter: true } } },
      },
    },

    /** For ever: this data directory counts for nothing any more (PROTOCOL P13). */
    removed: {
      description: "was removed: fenced",
      entry: ["reportRemoval"],
      on: { enable: { actions: [refuseRemoved] }, join: { actions: [refuseRemoved] } },
    },

    stopped: { type: "final", entry: ["close"] },
  },
});

export type ManagerMachine = typeof managerMachine;
