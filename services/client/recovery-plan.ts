/** Finds the ensembles that have lost their majority, and the copy from which each can be recovered. */
import { type EnsembleName, type NodeName, peerLabel } from "#machines/protocol/identifiers";
import type { ClusterStatus, EnsembleStatus } from "../types/public-types.ts";

export interface Recovery {
  readonly ensemble: EnsembleName;
  readonly node: NodeName;
  /** The node has no copy, so the ensemble starts without data. */
  readonly isEmpty?: true;
}

export interface RecoveryPlan {
  readonly recoveries: readonly Recovery[];
  /** The ensembles that need a recovery, but of which no copy answers. */
  readonly withoutCopy: readonly EnsembleName[];
}

function answeringIn(ensemble: EnsembleName, { peers }: EnsembleStatus, view: readonly string[]): typeof peers {
  return peers.filter(({ id, state }) => state !== "offline" && view.some((peer) => id === peerLabel(ensemble, peer)));
}

/**
 * An ensemble of which a majority answers has not lost it, also without a leader: it may be in an election, or check
 * its data after a start.
 */
export function hasLostMajority(ensemble: EnsembleName, status: EnsembleStatus): boolean {
  const { leader, views } = status;
  const isShort = (view: readonly string[]): boolean => 2 * answeringIn(ensemble, status, view).length <= view.length;
  return leader === null && (views.length === 0 || views.some(isShort));
}

/** The words that follow the name of an ensemble which has lost its majority. */
export const lostMajority =
  "has no leader, because too few of its members answer: start them, or see quorate cluster recover if they are lost for good";

/**
 * Spreads the ensembles that have no copy over the nodes. A node that keeps an older copy of one is not chosen for it.
 * @param kept the ensembles of which each candidate keeps a copy.
 */
export function planEmptyRecoveries(
  ensembles: readonly EnsembleName[],
  kept: ReadonlyMap<NodeName, readonly EnsembleName[]>,
): Recovery[] {
  return ensembles.flatMap((ensemble, at) => {
    const free = [...kept].flatMap(([node, names]) => (names.includes(ensemble) ? [] : node)).sort();
    const node = free[at % free.length];
    return node === undefined ? [] : { ensemble, node, isEmpty: true };
  });
}

/** @param only the one node whose copies may be used. By default, a complete copy of the highest epoch is. */
export function planRecoveries({ ensembles }: ClusterStatus, only?: NodeName): RecoveryPlan {
  const [recoveries, withoutCopy]: [Recovery[], EnsembleName[]] = [[], []];
  for (const [ensemble, status] of Object.entries(ensembles)) {
    if (!hasLostMajority(ensemble, status)) continue;
    const [best] = answeringIn(ensemble, status, status.views.flat())
      .filter(({ node }) => node === (only ?? node))
      .toSorted((a, b) => Number(b.trusted) - Number(a.trusted) || b.epoch - a.epoch);
    if (best === undefined) withoutCopy.push(ensemble);
    else recoveries.push({ ensemble, node: best.node });
  }
  return { recoveries, withoutCopy };
}
