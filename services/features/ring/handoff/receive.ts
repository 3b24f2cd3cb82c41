/** The receiving side of a handoff. It keeps no state, so it can crash between any two messages. */
import { compareStamps } from "#machines/protocol/ring-stamp";
import type { KeyVersion, RingQuestion } from "#machines/protocol/ring-transfer";
import { sameHash } from "../../../storage/content-hash.ts";
import { adds, segmentOf } from "../replica/layout.ts";
import type { HandoffPorts } from "./ports.ts";

/** Applies a question to the replica. @returns the indexes for the answer, which must wait until the replica is durable. */
export function applyQuestion(
  { self, replica, view }: Pick<HandoffPorts, "self" | "replica" | "view">,
  question: Exclude<RingQuestion, { kind: "status" }>,
): number[] {
  const isOwned = ({ key, n }: KeyVersion): boolean => n >= view().minN(view().rangeOf(segmentOf(key)), self);
  switch (question.kind) {
    case "compare":
      return indexesOf(question.spans, (span) => !sameHash(span.sum, replica.tree.sumOf(span)));
    case "offer":
      return indexesOf(question.versions, (version) => adds(version, replica.entry(version.key)));
    case "store":
      // The reaper sends tombstones to all nodes. One that does not own the key needs it only in place of an older copy.
      return indexesOf(
        question.entries,
        (entry) => (isOwned(entry) || replica.entry(entry.key) !== undefined) && replica.merge(entry.key, entry),
      );
    case "forget":
      for (const { key, stamp } of question.versions)
        replica.removeIf(key, (stored) => compareStamps(stored.stamp, stamp) <= 0);
      return [];
  }
}

function indexesOf<T>(items: readonly T[], matches: (item: T) => boolean): number[] {
  return items.flatMap((item, index) => (matches(item) ? index : []));
}
