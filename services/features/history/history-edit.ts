/** Computes the writes that change the history of one key. */
import type { StoredObject } from "#protocol/consensus/object";
import type { CommitWrite } from "#protocol/operations/commit";
import { valueIn, withExpiry } from "#protocol/operations/expiry";
import { encodeRevision, goneHistoryMs, maxRevisions, type StoredRevision } from "#protocol/operations/history";
import { fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";

export interface Head {
  /** The number of the next revision. */
  readonly next: number;
  /** The slots that have a revision, one character each, oldest first. */
  readonly slots: string;
  /** The key's version after the last revision, or "" if the key was absent. */
  readonly version: string;
}

export type NewRevision = Omit<StoredRevision, "number">;

export const noHead: Head = { next: 1, slots: "", version: "" };
export const noValue: Uint8Array = new Uint8Array();
/** The version of a put that has no ballot yet. */
export const comingVersion = "?";
export const slotAt = (index: number): string => String.fromCharCode(48 + index);
const allSlots = Array.from({ length: maxRevisions }, (_, at) => slotAt(at));
/** This character sorts after every slot. */
export const afterSlots = "~";

export function decodeHead(value: Uint8Array): Head {
  const [next, slots, version] = fromJsonBytes(valueIn(value)) as [number, string, string];
  return { next, slots, version };
}

/**
 * Returns the change that the core has made since the last revision: an expiry, or a write from before the ensemble
 * kept histories. Reads add it, until a commit stores it.
 */
export function unrecorded(head: Head, object: StoredObject | null, expiredAtMs: number | null): NewRevision | null {
  if (object === null || object.value === null)
    return head.version === "" ? null : { type: "expire", version: "", value: noValue, atMs: expiredAtMs, user: null };
  const { version, value } = object;
  return version === head.version ? null : { type: "put", version, value: valueIn(value), atMs: null, user: null };
}

export class HistoryEdit {
  readonly #headKey: string;
  readonly #kept: number;
  /** Null empties a slot. */
  readonly #writes = new Map<string, StoredRevision | null>();
  #head: Head;

  /** @param strays are the slots that have a value, although the head does not list them. */
  constructor(headKey: string, head: Head, strays: string, kept: number) {
    this.#headKey = headKey;
    this.#head = head;
    this.#kept = kept;
    for (const slot of strays) this.#writes.set(slot, null);
    this.#keepNewest(kept);
  }

  get head(): Head {
    return this.#head;
  }

  get slotKeys(): string[] {
    return Array.from(this.#writes.keys(), (slot) => this.#headKey + slot);
  }

  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  /** Drops all revisions. The next one gets this number. */
  erase(next = this.#head.next): void {
    this.#keepNewest(0);
    this.#head = { ...this.#head, next };
  }

  append(revision: NewRevision): void {
    this.#keepNewest(this.#kept - 1);
    const { next, slots } = this.#head;
    this.#head = { next: next + 1, slots: slots + this.#fill(revision, next), version: revision.version };
  }

  /** Adds a revision before the oldest, if there is room. */
  prepend(revision: NewRevision): void {
    const { next, slots, version } = this.#head;
    if (slots.length < this.#kept)
      this.#head = { next, slots: this.#fill(revision, next - slots.length - 1) + slots, version };
  }

  /** Returns the writes with the users' values in place of the revisions, which is enough to admit them. */
  drafts(): CommitWrite[] {
    return this.#allWrites(
      ({ value }) => value,
      this.#head.version === "" ? this.#encodeHead("") : noValue, // Only a head's expiry matters.
    );
  }

  /** @param written replaces `comingVersion`. */
  writes(written = ""): CommitWrite[] {
    const known = (version: string): string => (version === comingVersion ? written : version);
    const encode = (revision: StoredRevision): Uint8Array =>
      encodeRevision({ ...revision, version: known(revision.version) });
    return this.#allWrites(encode, this.#encodeHead(known(this.#head.version)));
  }

  #allWrites(encode: (revision: StoredRevision) => Uint8Array, head: Uint8Array): CommitWrite[] {
    const writes: CommitWrite[] = this.#head.slots === "" ? [] : [{ key: this.#headKey, value: head }];
    for (const [slot, revision] of this.#writes)
      writes.push({ key: this.#headKey + slot, value: revision && encode(revision) });
    return writes;
  }

  /** The head of an absent key expires like an entry, and the history ends with it. */
  #encodeHead(version: string): Uint8Array {
    const bytes = toJsonBytes([this.#head.next, this.#head.slots, version]);
    return version === "" ? withExpiry({ ttlMs: goneHistoryMs, session: "", sessionTtlMs: 0 }, bytes) : bytes;
  }

  #keepNewest(count: number): void {
    const { slots } = this.#head;
    if (slots.length <= count) return;
    for (const slot of slots.slice(0, slots.length - count)) this.#writes.set(slot, null);
    this.#head = { ...this.#head, slots: slots.slice(slots.length - count) };
  }

  /** Puts a revision into a slot that this edit empties, or else into an unused one. @returns the slot. */
  #fill(revision: NewRevision, number: number): string {
    const isFree = (slot: string): boolean => !this.#head.slots.includes(slot);
    const slot = [...this.#writes.keys()].find(isFree) ?? (allSlots.find(isFree) as string);
    this.#writes.set(slot, { ...revision, number });
    return slot;
  }
}
