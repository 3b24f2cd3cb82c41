/** The receiving side of a handoff. It keeps no state, so it can crash between any two messages. */
import { compareStamps } from "#protocol/ring/ring-stamp";
import type { KeyVersion, RingEntry, RingQuestion } from "#protocol/ring/ring-transfer";
import { sameHash } from "../../storage/objects/content-hash.ts";
import { type DiskSpace, diskBytesOf } from "../../storage/space/disk-space.ts";
import { adds, segmentOf } from "../replica/layout.ts";
import type { HandoffPorts } from "./ports.ts";

/**
 * Applies a question to the replica.
 * @returns the indexes for the answer, which must wait until the replica is durable. Null if the disk had no room for a
 *   value, so the sender has to keep its copy and try again.
 */
export function applyQuestion(
  { self, replica, view }: Pick<HandoffPorts, "self" | "replica" | "view">,
  question: Exclude<RingQuestion, { kind: "status" }>,
  space?: DiskSpace,
): number[] | null {
  const isOwned = ({ key, n }: KeyVersion): boolean => n >= view().minN(view().rangeOf(segmentOf(key)), self);
  switch (question.kind) {
    case "compare":
      return indexesOf(question.spans, (span) => !sameHash(span.sum, replica.tree.sumOf(span)));
    case "offer":
      return indexesOf(question.versions, (version) => adds(version, replica.entry(version.key)));
    case "store": {
      let isComplete = true;
      const fits = (entry: RingEntry): boolean => {
        if (entry.value === null || space?.admit(diskBytesOf(entry.key, entry.value), "usual") !== false) return true;
        if (adds(entry, replica.entry(entry.key))) isComplete = false;
        return false;
      };
      // The reaper sends tombstones to all nodes. One that does not own the key needs it only in place of an older
      // copy.
      const isWanted = (entry: RingEntry): boolean => isOwned(entry) || replica.entry(entry.key) !== undefined;
      const added = indexesOf(question.entries, (one) => isWanted(one) && fits(one) && replica.merge(one.key, one));
      return isComplete ? added : null;
    }
    case "forget":
      for (const { key, stamp } of question.versions)
        replica.removeIf(key, (stored) => compareStamps(stored.stamp, stamp) <= 0);
      return [];
  }
}

function indexesOf<T>(items: readonly T[], matches: (item: T) => boolean): number[] {
  return items.flatMap((item, index) => (matches(item) ? index : []));
}
