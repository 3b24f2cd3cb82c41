/** Selects the writes of an ended epoch that a watcher may not have received. See decisions 0023 and 0043. */
import type { Write } from "./recent-writes.ts";

/**
 * A key can have many puts in flight, so the watcher may lack any of them, and it ignores those that it has. But it
 * forgets the version of a deleted key, so a put from before a delete must not be repeated. That is never needed up to
 * `newest`: a delete runs alone, so all before it was published when it began, and it was when the next write began.
 * @param writes the writes after the watcher's frontier, in order.
 * @param newest a seq for which the watcher has all changes that were published before it was assigned.
 */
export function unseenWrites<W extends Pick<Write, "key" | "value" | "ballot">>(
  writes: readonly W[],
  newest: number,
): W[] {
  const firstUnseen = new Map<string, number>();
  const deleted = new Set<string>();
  for (const { key, value, ballot } of writes) {
    if (ballot.seq > newest) break;
    const followsDelete = deleted.delete(key);
    if (value === null) deleted.add(key);
    if (value === null || followsDelete) firstUnseen.set(key, ballot.seq);
  }
  return writes.filter(({ key, ballot }) => ballot.seq >= (firstUnseen.get(key) ?? 0));
}
