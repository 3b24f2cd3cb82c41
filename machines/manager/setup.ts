/** Names the delays, guards, changes and effects of the manager's chart. */
import { assign, setup } from "quorate-xstate";
import type { ClusterState } from "#protocol/cluster/cluster-state";
import {
  accept,
  adopt,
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
  joinWhatIsThere,
  makeCluster,
  markRemoved,
  merge,
  noteAnswer,
  propose,
  takeRecord,
} from "./context.ts";
import {
  clusterToJoin,
  haveAllAccepted,
  lateAnswerShare,
  mayAccept,
  mayPropose,
  surveyShare,
  withAnswer,
} from "./first-start.ts";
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

export interface ManagerArgs {
  readonly context: ManagerContext;
  readonly event: ManagerEvent;
}

/** Narrows the event; the chart names these only where that event occurs. */
export function on<T extends ManagerEvent["type"], R>(run: (context: ManagerContext, event: ManagerEventOf<T>) => R) {
  return ({ context, event }: ManagerArgs): R => run(context, event as ManagerEventOf<T>);
}

/** For the events that bring a cluster state. */
export function withState<R>(run: (context: ManagerContext, state: ClusterState) => R) {
  return on<"gossiped" | "reported", R>((context, { state }) => run(context, state));
}

/** The host carries out these effects. Without a host, they do nothing. */
export const managerEffects = {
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
};

export const managerSetup = setup({
  types: {
    context: {} as ManagerContext,
    events: {} as ManagerEvent,
    input: {} as ManagerInput,
    tags: {} as "member",
  },
  delays: {
    gossipInterval: ({ context }) => context.settings.gossipMs,
    /** How long other nodes have to say that the cluster exists already. */
    surveyTime: ({ context }) => context.settings.quorumTimeoutMs * surveyShare(context),
    /** How long the node waits for further answers, once it has those that it needs. */
    lastAnswerTime: ({ context }) => context.settings.quorumTimeoutMs * lateAnswerShare,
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
    ...managerEffects,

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
