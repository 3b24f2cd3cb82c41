/** What a node says of itself. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { MembershipStatus, NodeStatus } from "#machines/protocol/public-types";
import type { PeerHost } from "../consensus/peer-host.ts";

type PeerFacts = Pick<PeerHost, "ensemble" | "readiness" | "gate">;

export interface NodeFacts extends Pick<NodeStatus, "node" | "connected" | "membership"> {
  readonly peers: readonly PeerFacts[];
  /** The ensembles with fixed members of which this node is one. */
  readonly fixed: readonly EnsembleName[];
  /** Why the node serves no client although it runs; null if it does. */
  readonly awaitsRules: string | null;
}

/** While no manager runs. */
export const notLoaded: MembershipStatus = {
  ...{ state: "loading", id: null, incarnation: 0, waitsFor: "" },
  ...{ nodes: [], ensembles: [], holds: [] },
};

/**
 * Why a node could not take over now: what `/ready` says, and what a rolling restart waits for.
 * @returns a sentence for each reason; none when the node is ready.
 */
export function problemsOf(facts: NodeFacts): string[] {
  const { node, connected, peers, membership } = facts;
  const { state, waitsFor } = membership;
  const isIn = state === "enabled" || state === "leaving";
  // Ensembles with fixed members need no cluster.
  const isAlone = state === "disabled" && peers.length > 0;
  return [
    ...(connected ? [] : [`${node} has no connection to NATS`]),
    ...(isIn || isAlone ? [] : [`${node} is in no cluster: ${waitsFor === "" ? `its state is ${state}` : waitsFor}`]),
    ...(facts.awaitsRules === null ? [] : [facts.awaitsRules]),
    ...notRunning(facts).map((ensemble) => `${ensemble} does not run here`),
    ...peers.flatMap((peer) => problemOf(peer) ?? []),
  ];
}

/** The number of ensembles whose data the node should have, and does not have in full. */
export function countCopying(facts: NodeFacts): number {
  const lacking = facts.peers.filter(({ readiness }) => readiness === "copying" || readiness === "repairing");
  return notRunning(facts).length + lacking.length;
}

/** Why a peer is not ready; null if it is. */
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
