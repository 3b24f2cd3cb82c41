/**
 * How the cluster state numbers deletions, forgets the older ones, and gives a name to a new generation. See
 * docs/internals/decisions/0031-deletion.md.
 */
import { type ClusterState, type EnsembleInfo, withHorizon } from "./cluster-state.ts";
import { ensembleIdOf } from "./ensemble-id.ts";
import { firstEpochIn } from "../consensus/recovery.ts";

/** The number of deleted names that the cluster state remembers. */
export const rememberedDeletions = 1000;

/**
 * A generation exceeds the last known epoch of its predecessor by this much, to cover elections that gossip had not
 * reported at the deletion.
 */
const epochMargin = 2 ** 12;

/**
 * Fencing tokens have 31 bits for the epoch. The limit is above `maxFirstEpoch`, so that no user's `firstEpoch` can use
 * up the generations.
 */
export const maxGeneration = 2 ** 31 - 2 ** 27;

/** The epoch that the first members of an ensemble have promised when they start. */
export function firstEpochOf({ options, generation = 0 }: EnsembleInfo): number {
  return Math.max(firstEpochIn(options) ?? 0, generation);
}

/** The highest epoch of an ensemble that the cluster state knows. */
export function lastEpochOf(info: EnsembleInfo): number {
  return Math.max(info.vsn.epoch, firstEpochOf(info));
}

/** The number of deletions since the feature `ensemble-ids` was enabled. */
export function countDeletions({ ensembles, horizon }: ClusterState): number {
  return ensembles.reduce((count, { deletions = 0 }) => Math.max(count, deletions), horizon?.deletions ?? 0);
}

/**
 * Returns the generation of a new ensemble, or undefined if its name certainly was never used.
 * @param predecessor the entry of the deleted ensemble of that name, if the state remembers it.
 */
export function nextGeneration({ horizon }: ClusterState, predecessor: EnsembleInfo | undefined): number | undefined {
  const epoch = predecessor === undefined ? horizon?.epoch : lastEpochOf(predecessor);
  return epoch === undefined ? undefined : epoch + epochMargin;
}

/** Raises the horizon, so that the state remembers only the last `rememberedDeletions` names. */
export function forgetOldDeletions(state: ClusterState): ClusterState {
  const deleted = state.ensembles.filter((info) => info.deleted);
  if (deleted.length <= rememberedDeletions) return state;
  const oldestKept = deleted.map(({ deletions = 0 }) => deletions).sort((a, b) => b - a)[rememberedDeletions - 1] ?? 0;
  const isOlder = ({ deletions = 0 }: EnsembleInfo): boolean => deletions < oldestKept;
  const forgotten = deleted.filter(isOlder);
  // Deletions from before the feature have no number, so they are forgotten together.
  if (forgotten.length === 0) return state;
  return withHorizon(state, {
    deletions: oldestKept,
    epoch: forgotten.reduce((epoch, info) => Math.max(epoch, lastEpochOf(info)), state.horizon?.epoch ?? 0),
    survivors: state.ensembles.filter((info) => !info.deleted && isOlder(info)).map(ensembleIdOf),
  });
}
