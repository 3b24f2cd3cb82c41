/** Chooses the keys at which a watch splits its entries into spans. */
import { segmentCount } from "#protocol/consensus/tree";
import { segmentOf } from "../../../storage/tree/shape.ts";

/** The average number of keys in the smallest spans. */
export const keysPerRange = 64;

/**
 * Whether a span ends with this key. That depends only on the key's hash, so all processes split at the same keys.
 * @param keys the average size of a span: `keysPerRange`, or a multiple of it.
 */
export function isBoundary(key: string, keys = keysPerRange): boolean {
  return segmentOf(key) < segmentCount / keys;
}
