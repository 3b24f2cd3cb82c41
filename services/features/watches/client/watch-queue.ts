/** The events that wait for the reader of a watch. A value is decoded only if it is read. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import { userKeyOf } from "#machines/protocol/stored-key";
import type { KeyChange } from "#machines/protocol/watch";
import { entryOf } from "../../../rpc/values/entry.ts";
import type { WatchEvent } from "#machines/protocol/public-types";
import type { HistoryPlace } from "./watch-cursor.ts";

export interface QueuedEvent {
  what: KeyChange | "synced" | "reset";
  /** For its cursor. */
  place: HistoryPlace | null;
}

interface QueueLink extends QueuedEvent {
  /** Grows with each event that is added. */
  readonly number: number;
  /** The number of the oldest event that this one has replaced, or its own. */
  readonly firstNumber: number;
  previous: QueueLink | null;
  next: QueueLink | null;
}

/**
 * Events stay in the order of the leader's history: a change that replaces another one goes to the end. So no event is newer than the cursors
 * behind it, and a change that a cursor skips has a successor after that cursor.
 */
export class WatchQueue {
  #first: QueueLink | null = null;
  #last: QueueLink | null = null;
  #size = 0;
  #added = 0;
  /** The number of the event that was read last. */
  #read = 0;
  /** The numbers of the last `synced`, and of the last change whose cursor has a place. */
  #synced = 0;
  #placed = 0;
  /** Null while no change waits that can be replaced. A map that lives long and changes often keeps the garbage collector busy. */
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
      // A first entry stays before `synced`, whose cursor then covers the change.
      [replaced.what, this.#last.place] = [what, place];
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
    [this.#first, this.#last, this.#byKey, this.#size] = [null, null, null, 0];
  }

  #replaceable(key: string): QueueLink | undefined {
    const waiting = this.#byKey?.get(key);
    // An event that the reader has overtaken stays. Otherwise a key that changes all the time would never be read.
    if (waiting === undefined || waiting.firstNumber <= this.#read) return undefined;
    if (waiting.number > this.#synced) return waiting;
    // The reader's copy must be complete at `synced`, so this event cannot move. It can change only while no other cursor lies behind it.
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
