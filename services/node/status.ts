/** Derives a node's problems and its readiness from the states of its peers and its manager. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { MembershipStatus, NodeStatus } from "#machines/protocol/public-types";
import type { PeerHost } from "../consensus/peer-host.ts";

type PeerFacts = Pick<PeerHost, "ensemble" | "readiness" | "gate">;

export interface NodeFacts extends Pick<NodeStatus, "node" | "connected" | "membership"> {
  readonly peers: readonly PeerFacts[];
  /** The ensembles with fixed members in which this node is a member. */
  readonly fixed: readonly EnsembleName[];
  /** The reason why the running node serves no client yet, or null if it serves clients. */
  readonly awaitsRules: string | null;
}

/** The membership status that a node reports while its manager is not running. */
export const notLoaded: MembershipStatus = {
  ...{ state: "loading", id: null, incarnation: 0, waitsFor: "" },
  ...{ nodes: [], ensembles: [], holds: [] },
};

/** Lists the reasons why a node is not ready. `/ready` reports them, and a rolling restart waits until there are none. */
export function problemsOf(facts: NodeFacts): string[] {
  const { node, connected, peers, membership } = facts;
  const { state, waitsFor } = membership;
  const isIn = state === "enabled" || state === "leaving";
  // A node that runs only ensembles with fixed members needs no cluster.
  const isAlone = state === "disabled" && peers.length > 0;
  return [
    ...(connected ? [] : [`${node} has no connection to NATS`]),
    ...(isIn || isAlone ? [] : [`${node} is in no cluster: ${waitsFor === "" ? `its state is ${state}` : waitsFor}`]),
    ...(facts.awaitsRules === null ? [] : [facts.awaitsRules]),
    ...notRunning(facts).map((ensemble) => `${ensemble} does not run here`),
    ...peers.flatMap((peer) => problemOf(peer) ?? []),
  ];
}

/** Counts the ensembles whose data this node should hold, but does not hold completely. */
export function countCopying(facts: NodeFacts): number {
  const lacking = facts.peers.filter(({ readiness }) => readiness === "copying" || readiness === "repairing");
  return notRunning(facts).length + lacking.length;
}

/** Returns the reason why a peer is not ready, or null if it is ready. */
export function problemOf({ ensemble, readiness, gate }: PeerFacts): string | null {
  const noLeader = `${ensemble} has no leader here (state ${gate.state}): are most of its members up?`;
  switch (readiness) {
    case "ready":
      return null;
    case "checking":
      return `${ensemble} checks its stored data`;
    case "leaderless":
      return noLeader;
    case "copying":
      if (gate.replicating || gate.state === "leading") return `${ensemble} still copies its data`;
      if (gate.trusted) return `${noLeader} This member still has to copy its data`;
      return `${noLeader} This member has lost data. If no complete members are left, see "quorate cluster recover"`;
    case "repairing":
      return `${ensemble} fetches damaged objects from other members; the log names their keys`;
    case "changing":
      return `${ensemble} is changing its members`;
  }
}

function notRunning({ peers, membership, fixed }: NodeFacts): EnsembleName[] {
  const running = new Set(peers.map(({ ensemble }) => ensemble));
  return [...new Set([...fixed, ...membership.holds])].filter((ensemble) => !running.has(ensemble));
}
