/**
 * Holds the expiring entries that need no attention yet in the rows of the store's index, where they take no memory of
 * their own. A row has the deadline, and a tag that stands for what many entries have in common.
 */
import { invariant } from "#common/errors";
import { type KeyDeadline, maxDueMs, maxTag } from "#protocol/consensus/key-deadlines";
import type { PeerObjects } from "../../consensus/objects.ts";

/** The conditions under which an entry expires. */
export interface ExpiryTime {
  /** The deadline in the time of `ExpiryClock.now`, or null if the entry expires only with its session. */
  readonly atMs: number | null;
  /** The binary logarithm of the TTL, rounded down. */
  readonly magnitude: number;
  readonly needsStamp: boolean;
  readonly session: string;
  readonly sessionTtlMs: number;
}

/** The entries that differ only in their deadline. */
interface Group {
  readonly tag: number;
  readonly sample: ExpiryTime;
  count: number;
}

/** Selects entries by anything but their deadline. */
export type EntryFilter = (entry: ExpiryTime) => boolean;

function nameOf({ magnitude, needsStamp, session, sessionTtlMs }: ExpiryTime): number | string {
  const number = 2 * magnitude + Number(needsStamp);
  return session === "" ? number : `${number} ${sessionTtlMs} ${session}`;
}

export class ParkedEntries {
  size = 0;
  readonly #objects: Pick<PeerObjects, "deadlines" | "isPending">;
  /** The rows count their times from here. */
  readonly #originMs: number;
  readonly #byName = new Map<number | string, Group>();
  readonly #byTag = new Map<number, Group>();
  readonly #freeTags: number[] = [];
  #isCleared = false;

  constructor(objects: Pick<PeerObjects, "deadlines" | "isPending">, nowMs: number) {
    this.#objects = objects;
    this.#originMs = Math.floor(nowMs);
  }

  get(key: string): ExpiryTime | undefined {
    const deadline = this.size === 0 ? undefined : this.#objects.deadlines?.get(key);
    return deadline && this.#entryOf(deadline);
  }

  /** Parks a key that is not parked. Its deadline is rounded up. @returns false if it has no lasting row yet. */
  add(key: string, entry: ExpiryTime): boolean {
    const { deadlines } = this.#objects;
    // A pending change may remove the row, and the deadline with it.
    if (deadlines === undefined || this.#objects.isPending(key)) return false;
    // The index may still have the deadlines of an earlier leadership.
    if (!this.#isCleared) deadlines.clear();
    this.#isCleared = true;
    const name = nameOf(entry);
    const group = this.#byName.get(name) ?? {
      tag: this.#freeTags.at(-1) ?? this.#byTag.size + 1,
      sample: entry,
      count: 0,
    };
    const dueMs = entry.atMs === null ? maxDueMs : Math.max(0, Math.ceil(entry.atMs - this.#originMs));
    const fits = group.tag <= maxTag && (entry.atMs === null || dueMs < maxDueMs);
    if (!fits || !deadlines.set(key, { dueMs, tag: group.tag })) return false;
    if (group.count === 0) {
      this.#freeTags.pop();
      this.#byName.set(name, group);
      this.#byTag.set(group.tag, group);
    }
    group.count += 1;
    this.size += 1;
    return true;
  }

  /** @returns the entry, if the key was parked. */
  delete(key: string): ExpiryTime | undefined {
    const deadline = this.size === 0 ? undefined : this.#objects.deadlines?.delete(key);
    if (deadline === undefined) return undefined;
    const entry = this.#entryOf(deadline);
    const group = this.#groupOf(deadline);
    group.count -= 1;
    this.size -= 1;
    if (group.count === 0) {
      this.#freeTags.push(group.tag);
      this.#byName.delete(nameOf(entry));
      this.#byTag.delete(group.tag);
    }
    return entry;
  }

  /** Gives up all entries, because the rows belong to the next leadership. */
  close(): void {
    this.size = 0;
    this.#byTag.clear();
  }

  /** Returns some of the keys that are due or wanted, or null if there are none. An empty list asks for another call. */
  find(nowMs: number, isWanted: EntryFilter, limit: number): string[] | null {
    const { deadlines } = this.#objects;
    if (this.size === 0 || deadlines === undefined) return null;
    const search = { nowMs: nowMs - this.#originMs, tags: this.#tagsOf(isWanted), limit };
    const keys = deadlines.findDue(search);
    if (keys !== null || search.tags.size === 0) return keys;
    deadlines.revisit();
    return deadlines.findDue(search);
  }

  /** Yields the keys that pass a filter. If there are any, that walks the whole index. */
  keys(isWanted: EntryFilter): Iterable<string> {
    const tags = this.#tagsOf(isWanted);
    return tags.size === 0 ? [] : (this.#objects.deadlines?.keysWith(tags) ?? []);
  }

  #tagsOf(isWanted: EntryFilter): Set<number> {
    const tags = new Set<number>();
    for (const { tag, sample } of this.#byTag.values()) if (isWanted(sample)) tags.add(tag);
    return tags;
  }

  #groupOf({ tag }: KeyDeadline): Group {
    const group = this.#byTag.get(tag);
    invariant(group !== undefined, "the tag of a parked entry names its group");
    return group;
  }

  #entryOf(deadline: KeyDeadline): ExpiryTime {
    const { magnitude, needsStamp, session, sessionTtlMs } = this.#groupOf(deadline).sample;
    const atMs = deadline.dueMs === maxDueMs ? null : this.#originMs + deadline.dueMs;
    return { atMs, magnitude, needsStamp, session, sessionTtlMs };
  }
}
