/**
 * The manager of node n1: with an empty directory, one of a member, one that was removed, one that has accepted to make a cluster with
 * n2.
 */
import { defineModel } from "quorate/coverage";
import { managerMachine } from "#machines/manager/machine";
import type { ManagerContext, ManagerRecord } from "#machines/manager/types";
import { memberNamed, newCluster, type ClusterState, type EnsembleInfo } from "#protocol/cluster/cluster-state";
import { chartSettings } from "./chart-settings.ts";

interface At {
  readonly context: ManagerContext;
}

const self = "n1";
const instance = "11111111";
const other = { name: "n2", instance: "22222222" };
/** Proposes to n1, which proposes to n2. */
const before = { name: "n0", instance: "00000000" };
const call = { timeoutMs: 2500 };

/** The cluster has no features, so that a release that adds one changes no test. */
const clusterWith = (id: string, first: readonly (typeof other)[]): ClusterState => ({
  ...newCluster(id, first),
  features: [],
});

/** The cluster of n2, with n1 in it or not. */
function clusterOf2(id: string, own: string | null, leaving = false): ClusterState {
  const made = clusterWith(id, [other]);
  const nodes = own === null ? [] : [{ name: self, incarnation: 1, instance: own, leaving }];
  return {
    ...made,
    members: { ...made.members, vsn: { epoch: 1, seq: leaving ? 3 : 2 }, nodes: [...nodes, ...made.members.nodes] },
  };
}

/** What two make together: not a cluster before both have accepted it. */
function proposed(id: string, ...first: readonly (typeof other)[]): ClusterState {
  return { ...clusterWith(id, first), enabled: false };
}

const own = { name: self, instance };

const orders = (seq: number): EnsembleInfo => ({
  name: "orders",
  vsn: { epoch: 1, seq },
  leader: "n2",
  views: [["n2"]],
  created: ["n2"],
  options: "{}",
  deleted: false,
});

const idOf = ({ record }: ManagerContext): string => record?.state.id ?? "cluster2";

/** What another manager says of the cluster that this node is in, or asks to be in. */
function gossipWith(change: (state: ClusterState) => Partial<ClusterState>, leaving = false) {
  return ({ context }: At) => {
    const state = clusterOf2(idOf(context), instance, leaving);
    return { state: { ...state, ...change(state) } };
  };
}

/** Only what a member knows already. */
const nothingNew = ({ context }: At) => (context.record === null ? undefined : { state: context.record.state });

const answered =
  (code: "ok" | "UNKNOWN_OUTCOME" | "UNAVAILABLE", state: () => ClusterState | null, older = 0) =>
  ({ context }: At) => ({
    req: (context.change?.req ?? 0) - older,
    code,
    message: "test",
    state: state(),
  });

const record = (phase: ManagerRecord["phase"], state: ClusterState) => ({ record: { phase, state }, members: [] });

/** What n2 says of itself, or another node. */
const said = (state: (context: ManagerContext) => ClusterState | null, parts: object = {}) => {
  return ({ context }: At) => ({
    answer: { ...other, members: context.members, state: state(context), ...parts },
  });
};

/** Limits a case to the first answer of a first start, so that its test shows what this answer alone does. */
function ifFirstAnswer<P>(payload: (at: At) => P, members: readonly string[] = [self, other.name]) {
  return (at: At): P | undefined => {
    const { context } = at;
    const isFirst = context.record === null && context.change === null && context.answers.length === 0;
    return isFirst && context.members.join() === members.join() ? payload(at) : undefined;
  };
}

/** The same where n0 is the one that proposes. */
const ifSecond = <P>(payload: (at: At) => P) => ifFirstAnswer(payload, [before.name, self]);

export const managerModel = defineModel(managerMachine, {
  name: "manager",
  // A call can time out before it is time to gossip.
  input: { self, instance, newId: "cluster1", features: [], settings: chartSettings({ gossipMs: 4000 }) },
  events: {
    loaded: {
      nothing: { record: null, members: [] },
      first: { record: null, members: [self, other.name] },
      second: { record: null, members: [before.name, self] },
      alone: { record: null, members: [self] },
      accepted: record("accepted", proposed("cluster5", own, other)),
      acceptedWithOtherOptions: { ...record("accepted", proposed("cluster5", own, other)), members: [self, "n3"] },
      member: record("member", clusterOf2("cluster2", instance)),
      removed: record("removed", clusterOf2("cluster2", instance)),
    },
    settingsChanged: { slowerGossip: { settings: chartSettings({ gossipMs: 6000 }) } },
    enable: { first: { req: 5, ...call } },
    join: { toN2: { req: 6, target: "n2", ...call }, toItself: { req: 6, target: self, ...call } },
    clusterAnswered: {
      otherCluster: said(() => clusterOf2("cluster3", null)),
      lostPlace: said(() => clusterOf2("cluster3", "00000000")),
      takenIn: said((context) => clusterOf2(idOf(context), instance)),
      accepted: said(() => proposed("cluster5", own, other)),
      proposal: said(() => proposed("cluster6", before, own), before),
      proposalForOtherDirectory: ifSecond(
        said(() => proposed("cluster6", before, { ...own, instance: "99999999" }), before),
      ),
      proposalWithOtherMembers: ifSecond(
        said(() => proposed("cluster6", before, own), { ...before, members: ["n0", "n3"] }),
      ),
      noneOfProposer: ifSecond(said(() => null, before)),
      noneWithOtherMembers: ifFirstAnswer(said(() => null, { members: [other.name, "n3"] })),
      noneWithoutMembers: ifFirstAnswer(said(() => null, { members: [] })),
      clusterOfStranger: (at) =>
        at.context.change?.known === null ? said(() => clusterOf2("cluster4", null), { name: "n3" })(at) : undefined,
      clusterOfItself: (at) =>
        at.context.change?.target === "" ? said(() => clusterOf2("cluster3", instance), { name: self })(at) : undefined,
      none: said(() => null),
      ofItself: said(() => null, { name: self }),
      ofStranger: said(() => null, { name: "n3", members: [] }),
    },
    joinAnswered: {
      takenIn: answered("ok", () => clusterOf2("cluster2", instance)),
      withoutMe: answered("ok", () => clusterOf2("cluster2", null)),
      inDoubt: answered("UNKNOWN_OUTCOME", () => null),
      refused: answered("UNAVAILABLE", () => null),
      inDoubtWithMe: answered("UNKNOWN_OUTCOME", () => clusterOf2("cluster2", instance)),
      earlier: answered("ok", () => clusterOf2("cluster2", instance), 1),
    },
    gossiped: {
      named: gossipWith(() => ({})),
      foreign: { state: clusterOf2("cluster9", null) },
      nothingNew,
      ensemble: gossipWith(() => ({ ensembles: [orders(1)] })),
      leaving: gossipWith(() => ({}), true),
      staying: gossipWith(({ members }) => ({ members: { ...members, vsn: { epoch: 1, seq: 4 } } })),
      removal: gossipWith(() => ({ removed: [{ name: self, incarnation: 1 }] })),
    },
    reported: { nothingNew, ensemble: gossipWith(() => ({ ensembles: [orders(2)] })) },
  },
  abstract: ({ record: known, change, members, answers }) => ({
    phase: known?.phase ?? "none",
    id: known?.state.id,
    members: known?.state.members.nodes.length,
    hasStayed: known?.state.members.vsn.seq === 4,
    isLeaving: known === null ? null : memberNamed(known.state, self)?.leaving,
    ensembles: known?.state.ensembles.map(({ name, vsn }) => ({ name, vsn })),
    change: change === null ? null : { req: change.req, target: change.target, isFound: change.known !== null },
    // A member has no use for them.
    first: known === null || known.phase === "accepted" ? members : [],
    answers: answers.map(({ name, state }) => [name, state?.id, state?.enabled]),
  }),
  unreachable: {
    "condition action on entry of joining.asking [context.change?.target is given] = false":
      "only `join` leads there, and `beginJoin` sets the target",
  },
});
