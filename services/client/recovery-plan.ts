/** Finds the ensembles that have lost their majority, and the copy from which each can be recovered. */
import { type EnsembleName, type NodeName, peerLabel } from "#machines/protocol/identifiers";
import type { ClusterStatus } from "../types/public-types.ts";

export interface Recovery {
  readonly ensemble: EnsembleName;
  readonly node: NodeName;
}

export interface RecoveryPlan {
  readonly recoveries: readonly Recovery[];
  /** The ensembles that need a recovery, but of which no copy answers. */
  readonly withoutCopy: readonly EnsembleName[];
}

/**
 * An ensemble of which a majority answers is left alone, also without a leader: it may be in an election, or check its
 * data after a start.
 * @param only the one node whose copies may be used. By default, a complete copy of the highest epoch is.
 */
export function planRecoveries({ ensembles }: ClusterStatus, only?: NodeName): RecoveryPlan {
  const [recoveries, withoutCopy]: [Recovery[], EnsembleName[]] = [[], []];
  for (const [ensemble, { leader, views, peers }] of Object.entries(ensembles)) {
    const answering = peers.filter(({ state }) => state !== "offline");
    const membersIn = (view: readonly string[]): typeof peers =>
      answering.filter(({ id }) => view.some((peer) => id === peerLabel(ensemble, peer)));
    const hasMajority = views.length > 0 && views.every((view) => 2 * membersIn(view).length > view.length);
    if (leader !== null || hasMajority) continue;
    const [best] = membersIn(views.flat())
      .filter(({ node }) => node === (only ?? node))
      .toSorted((a, b) => Number(b.trusted) - Number(a.trusted) || b.epoch - a.epoch);
    if (best === undefined) withoutCopy.push(ensemble);
    else recoveries.push({ ensemble, node: best.node });
  }
  return { recoveries, withoutCopy };
}
