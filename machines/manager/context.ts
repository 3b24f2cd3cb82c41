/** Guards, changes and answers of the manager's chart: plain functions of context and event, tested without XState. */
import { memberNamed, mergeStates, newCluster, type ClusterState } from "#protocol/cluster/cluster-state";
import { invariant, type ErrorCode } from "#common/errors";
import { clusterToJoin, proposal, withAnswer } from "./first-start.ts";
import type { ClusterAnswer, CallAnswerParams, JoinParams, ManagerContext, ManagerEventOf } from "./types.ts";

// -------------------------------------------------------------------------------------------------------------- guards

/** The manager's state after it has received `state`. Returns the same object if `state` has nothing new. */
function stateAfterGossip(context: ManagerContext, state: ClusterState): ClusterState | null {
  const known = context.record?.state ?? null;
  return known === null ? null : mergeStates(known, state);
}

export function isNews(context: ManagerContext, state: ClusterState): boolean {
  return stateAfterGossip(context, state) !== (context.record?.state ?? null);
}

/**
 * A state that has this very data directory among its members. The root ensemble puts it there when it is asked to, and a first start
 * when this node has accepted it: nothing else that arrives before is believed (PROTOCOL P19).
 */
export function isMemberOf({ self, instance }: ManagerContext, state: ClusterState | null): boolean {
  return state !== null && state.enabled && memberNamed(state, self)?.instance === instance;
}

export function isRemovedBy(context: ManagerContext, state: ClusterState): boolean {
  const after = stateAfterGossip(context, state);
  return after !== null && !isMemberOf(context, after);
}

export function isLeavingBy(context: ManagerContext, state: ClusterState): boolean {
  const after = stateAfterGossip(context, state);
  return after !== null && memberNamed(after, context.self)?.leaving === true;
}

export function isStaying({ record, self }: ManagerContext): boolean {
  return record !== null && memberNamed(record.state, self)?.leaving === false;
}

export function isTarget({ change }: ManagerContext, { answer }: ManagerEventOf<"clusterAnswered">): boolean {
  return answer.name === change?.target;
}

/** Somebody else is in a cluster, was in one, or takes part in making one. */
export function isTaken({ self }: ManagerContext, { answer }: ManagerEventOf<"clusterAnswered">): boolean {
  return answer.name !== self && answer.state !== null;
}

/** The cluster knows this node, with a data directory that is lost by now. */
export function isOwnPlace(context: ManagerContext, event: ManagerEventOf<"clusterAnswered">): boolean {
  const { state } = event.answer;
  return isTaken(context, event) && state?.enabled === true && memberNamed(state, context.self) !== undefined;
}

export function isCurrentJoin(context: ManagerContext, event: ManagerEventOf<"joinAnswered">): boolean {
  return event.req === context.change?.req;
}

// ------------------------------------------------------------------------------------------------------------- changes

type Update = Partial<ManagerContext>;

/** Who has accepted a proposal is bound by it, whatever its options say now. */
export function takeRecord(_context: ManagerContext, { record, members }: ManagerEventOf<"loaded">): Update {
  const accepted = record?.phase === "accepted" ? record.state.members.nodes.map(({ name }) => name) : null;
  return { record, members: accepted ?? members };
}

export function beginEnable(_context: ManagerContext, { req, timeoutMs }: ManagerEventOf<"enable">): Update {
  return { change: { req, target: "", known: null, timeoutMs } };
}

export function beginJoin(_context: ManagerContext, event: ManagerEventOf<"join">): Update {
  const { req, target, timeoutMs } = event;
  return { change: { req, target, known: null, timeoutMs } };
}

/** Of the call that is under way, or of the node itself. */
export function joinClusterOf(context: ManagerContext, answer: ClusterAnswer | undefined): Update {
  const { change, settings } = context;
  const { req, timeoutMs } = change ?? { req: 0, timeoutMs: settings.requestTimeoutMs };
  return answer === undefined ? {} : { change: { req, target: answer.name, known: answer.state, timeoutMs } };
}

export function joinWhatIsThere(context: ManagerContext): Update {
  return joinClusterOf(context, clusterToJoin(context));
}

export function noteAnswer(context: ManagerContext, { answer }: ManagerEventOf<"clusterAnswered">): Update {
  return { answers: withAnswer(context, answer).answers };
}

/** Source: riak_ensemble_manager `activate`. */
export function makeCluster(context: ManagerContext): Update {
  const { record, self: name, instance, settings, newId, features } = context;
  invariant(record === null, "a node makes one cluster");
  const { ringPartitions: partitions, ringReplicas: spacing, rootPeers } = settings;
  const state = newCluster(newId, [{ name, instance }], { partitions, spacing, rootPeers }, features);
  return { record: { phase: "member", state } };
}

export function propose(context: ManagerContext): Update {
  return { record: { phase: "accepted", state: proposal(context) } };
}

export function accept(context: ManagerContext, event: ManagerEventOf<"clusterAnswered">): Update {
  const { state } = event.answer;
  invariant(context.record === null && state !== null, "a node accepts one proposal");
  return { record: { phase: "accepted", state }, ...noteAnswer(context, event) };
}

/** All have accepted it: it is the cluster from now on. */
export function begin({ record }: ManagerContext): Update {
  invariant(record?.phase === "accepted", "what begins was accepted");
  return { record: { phase: "member", state: { ...record.state, enabled: true } } };
}

export function adopt(context: ManagerContext, state: ClusterState): Update {
  invariant(isMemberOf(context, state), "only the state of a cluster that has taken it in is adopted");
  return { record: { phase: "member", state } };
}

export function merge({ record }: ManagerContext, state: ClusterState): Update {
  invariant(record !== null, "a member has a cluster state");
  return { record: { ...record, state: mergeStates(record.state, state) } };
}

export function markRemoved({ record }: ManagerContext): Update {
  invariant(record !== null, "a removed node was a member");
  return { record: { ...record, phase: "removed" } };
}

// ------------------------------------------------------------------------------------------------------------- answers

export function joinParams({ change }: ManagerContext): JoinParams {
  invariant(change !== null && change.known !== null, "a node joins a cluster that it has heard of");
  const { req, known, timeoutMs } = change;
  return { req, known, timeoutMs };
}

export function answerOk(context: ManagerContext): CallAnswerParams {
  return { req: context.change?.req ?? 0, code: "ok", message: "" };
}

export function refuse(context: ManagerContext, code: ErrorCode, message: string): CallAnswerParams {
  return { req: context.change?.req ?? 0, code, message };
}

export function refuseCall(
  event: ManagerEventOf<"enable"> | ManagerEventOf<"join">,
  code: ErrorCode,
  message: string,
): CallAnswerParams {
  return { req: event.req, code, message };
}

export const removedMessage = (self: string, cluster: string): string =>
  `node ${self} was removed from cluster ${cluster}: it holds nothing that counts any more. If a newer directory has replaced this one, put that back. Otherwise start it with an ` +
  "empty data directory";

/** Why a node that is in a cluster does not join `target`. Source: riak_ensemble_manager `join_allowed`. */
export function refuseSecondJoin(context: ManagerContext, event: ManagerEventOf<"join">): CallAnswerParams {
  const { self, record } = context;
  const { target } = event;
  const state = record?.state ?? null;
  return state !== null && memberNamed(state, target) !== undefined
    ? refuseCall(event, "ALREADY_MEMBER", `${self} is in the cluster of ${target} already`)
    : refuseCall(
        event,
        "ALREADY_ENABLED",
        `${self} is in cluster ${state?.id}, and ${target} is not: a node is in one cluster, so let ${target} join ${self}`,
      );
}
