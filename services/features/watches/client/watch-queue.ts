/** The events that wait for the reader of a watch. A value is decoded only if it is read. */
import type { EnsembleName } from "#protocol/identifiers";
import { userKeyOf } from "#protocol/operations/stored-key";
import type { KeyChange } from "#protocol/operations/watch";
import { entryOf } from "../../../rpc/values/entry.ts";
import type { WatchEvent } from "../../../types/public-types.ts";
import type { HistoryPlace } from "./cursors.ts";

export interface QueuedEvent {
  what: KeyChange | "synced" | "reset";
  /** The history position for the event's cursor, or null if a watch cannot resume there. */
  place: HistoryPlace | null;
}

interface QueueLink extends QueuedEvent {
  /** The event's sequence number in this queue. */
  readonly number: number;
  /** The number of the oldest event that this one has replaced, or its own. */
  readonly firstNumber: number;
  previous: QueueLink | null;
  next: QueueLink | null;
}

/**
 * The queue keeps events in the order of the leader's history: a change that replaces a queued change of the same key moves to the end. This makes it
 * safe to resume at any event's cursor. The reader has seen no change newer than that cursor, and if an older change was replaced, its replacement
 * comes after the cursor.
 */
export class WatchQueue {
  #first: QueueLink | null = null;
  #last: QueueLink | null = null;
  #size = 0;
  #added = 0;
  /** The number of the event that was read last. */
  #read = 0;
  /** The sequence numbers of the last `synced` event, and of the last change that has a history position. */
  #synced = 0;
  #placed = 0;
  /**
   * The queued change of each key. The map is discarded whenever the queue is empty, because a long-lived map that changes often slows the garbage
   * collector.
   */
  #byKey: Map<string, QueueLink> | null = null;
  readonly #keepsEveryChange: boolean;

  constructor(keepsEveryChange: boolean) {
    this.#keepsEveryChange = keepsEveryChange;
  }

  get size(): number {
    return this.#size;
  }

  /** Whether a change of this key would replace one that waits. */
  replaces(key: string): boolean {
    return this.#replaceable(key) !== undefined;
  }

  add(what: QueuedEvent["what"], place: HistoryPlace | null): void {
    const replaced = typeof what === "string" ? undefined : this.#replaceable(what.key);
    if (replaced !== undefined && this.#last !== null && replaced.number < this.#synced) {
      // The replaced event is an initial entry (one that precedes `synced`). Update it in place, so that it stays before `synced`, and advance the
      // cursor of `synced` to cover this change.
      replaced.what = what;
      this.#last.place = place;
      return;
    }
    if (replaced !== undefined) this.#unlink(replaced);
    const number = (this.#added += 1);
    const firstNumber = replaced?.firstNumber ?? number;
    const link: QueueLink = { what, place, number, firstNumber, previous: this.#last, next: null };
    if (this.#last === null) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.#size += 1;
    if (what === "synced") this.#synced = number;
    if (typeof what === "string") return;
    if (place !== null) this.#placed = number;
    if (!this.#keepsEveryChange) (this.#byKey ??= new Map()).set(what.key, link);
  }

  shift(): QueuedEvent | undefined {
    const link = this.#first;
    if (link === null) return undefined;
    this.#unlink(link);
    this.#read = link.number;
    if (this.#size === 0) this.#byKey = null;
    else if (typeof link.what === "object" && this.#byKey?.get(link.what.key) === link)
      this.#byKey.delete(link.what.key);
    return link;
  }

  clear(): void {
    this.#first = null;
    this.#last = null;
    this.#byKey = null;
    this.#size = 0;
  }

  #replaceable(key: string): QueueLink | undefined {
    const waiting = this.#byKey?.get(key);
    // Do not replace an event again once the reader has passed its original position. Otherwise a key that changes constantly would never be
    // delivered.
    if (waiting === undefined || waiting.firstNumber <= this.#read) return undefined;
    if (waiting.number > this.#synced) return waiting;
    // The reader's copy must be complete at `synced`, so an entry that precedes `synced` cannot move to the end. It can be updated in place only if
    // `synced` is the last event and no change between them has a history position.
    return this.#added === this.#synced && this.#placed < waiting.number ? waiting : undefined;
  }

  #unlink({ previous, next }: QueueLink): void {
    if (previous === null) this.#first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    this.#size -= 1;
  }
}

/** @throws QuorateError CORRUPT if the value cannot be decoded. */
export function eventOf<T>(ensemble: EnsembleName, { what }: QueuedEvent, cursor: string): WatchEvent<T> {
  if (typeof what === "string") return { type: what, cursor };
  const { version, value, isDeleted } = what;
  const key = userKeyOf(what.key);
  if (isDeleted) return { type: "delete", key, reason: value === null ? "deleted" : "expired", cursor };
  const entry = value === null ? { key, value: undefined as T, version } : entryOf<T>(ensemble, key, value, version);
  return { type: "put", entry, cursor };
}
