/**
 * The three explored peers stand in a ring, at the positions 0, 1 and 2. A peer calls itself `a`, the next one `b` and
 * the third `c`, so that the chart's steps are computed once for all three. The chart compares names only for equality.
 * So of the six global states that differ only by names, one is kept.
 */

export const peerCount = 3;
/** The position that stands for no peer. */
export const noPeerAt = 3;

export const localNames = ["a", "b", "c"] as const;

/** Returns the index of a local name. The peer itself has the index 0. */
export function localIndex(name: string): number {
  const index = localNames.indexOf(name as "a");
  return index === -1 ? noPeerAt : index;
}

/** The peer that `viewer` calls `local`. */
export function toPosition(viewer: number, local: number): number {
  return local === noPeerAt ? noPeerAt : (viewer + local) % peerCount;
}

/**
 * The permutations of the three positions. The first three rotate the ring (`+k`), and the others mirror it (`k - x`).
 */
export const renamings: readonly (readonly number[])[] = [
  [0, 1, 2, noPeerAt],
  [1, 2, 0, noPeerAt],
  [2, 0, 1, noPeerAt],
  [0, 2, 1, noPeerAt],
  [1, 0, 2, noPeerAt],
  [2, 1, 0, noPeerAt],
];

/** Whether the renaming swaps each peer's `b` and `c`. */
export function isMirror(renaming: number): boolean {
  return renaming >= peerCount;
}

/** Returns the rotation that converts positions into the local names of `viewer`. */
export function viewFrom(viewer: number): number {
  return (peerCount - viewer) % peerCount;
}
