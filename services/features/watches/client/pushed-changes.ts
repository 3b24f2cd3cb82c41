/**
 * The changes that the leader has pushed during a catch-up. A catch-up that fetched them again, a page in each round
 * trip, would not end while writers are faster than that.
 */
import type { ListedEntry } from "#protocol/operations/list";
import type { Change } from "#protocol/operations/watch";
import type { Counter } from "./subscription.ts";

/** Returns the pushed change of each entry, or undefined where its version has not arrived. */
export function pushedVersions(pushed: readonly Change[], entries: readonly ListedEntry[]): (Change | undefined)[] {
  const latest = new Map(pushed.map((change) => [change.key, change]));
  return entries.map(({ key, version }) => {
    const change = latest.get(key);
    return change?.version === version && !change.isDeleted ? change : undefined;
  });
}

/** Returns the changes that the leader has sent between two renewals, in order, or null if any of them is missing. */
export function pushedBetween(pushed: readonly Change[], from: Counter, to: Counter): Change[] | null {
  const between = pushed.filter(({ epoch, count }) => epoch === from.epoch && count > from.count && count <= to.count);
  const isWhole =
    between.length === to.count - from.count && between.every(({ count }, n) => count === from.count + n + 1);
  return to.epoch === from.epoch && isWhole ? between : null;
}
