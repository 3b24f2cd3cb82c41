/** The repair of a damaged segment, shared by the store on disk and the store in memory. */
import type { StoredObject } from "#machines/protocol/object";
import type { Tree } from "./tree.ts";

/** Replaces a damaged segment's entries with those of `objects`. The change becomes durable with the tree's next write batch. */
export function restoreSegment(tree: Tree, segment: number, objects: readonly StoredObject[]): void {
  tree.drop(segment);
  for (const object of objects) tree.insert(object);
}
