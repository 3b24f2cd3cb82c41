/** The events that wait for the reader of a watch. A value is decoded only if it is read. */
import { userKeyOf } from "#machines/protocol/stored-key";
import type { KeyChange } from "#machines/protocol/watch";
import { entryOf } from "./expiry.ts";
import type { WatchEvent } from "./public-types.ts";
import type { HistoryPlace } from "./watch-cursor.ts";

export interface QueuedEvent {
  what: KeyChange | "synced" | "reset";
  /** For its cursor. */
  readonly place: HistoryPlace | null;
}

export class WatchQueue {
  /** The newest events, in order, and the oldest ones, in reverse order. */
  #newer: QueuedEvent[] = [];
  #older: QueuedEvent[] = [];
  /** Null while no change waits that can be replaced. A map that lives long and changes often keeps the garbage collector busy. */
  #byKey: Map<string, QueuedEvent> | null = null;
  readonly #keepsEveryChange: boolean;

  constructor(keepsEveryChange: boolean) {
    this.#keepsEveryChange = keepsEveryChange;
  }

  get size(): number {
    return this.#newer.length + this.#older.length;
  }

  /** Whether a change of this key would replace one that waits. */
  replaces(key: string): boolean {
    return this.#byKey?.has(key) === true;
  }

  /** A change that replaces another keeps the older place. So its cursor skips no event behind it. */
  add(what: QueuedEvent["what"], place: HistoryPlace | null): void {
    const waiting = typeof what === "string" ? undefined : this.#byKey?.get(what.key);
    if (waiting === undefined) {
      const event = { what, place };
      this.#newer.push(event);
      if (typeof what !== "string" && !this.#keepsEveryChange) (this.#byKey ??= new Map()).set(what.key, event);
    } else waiting.what = what;
  }

  shift(): QueuedEvent | undefined {
    if (this.size === 0) return undefined;
    if (this.#older.length === 0) [this.#older, this.#newer] = [this.#newer.toReversed(), []];
    const event = this.#older.pop();
    if (this.size === 0) this.clear();
    else if (typeof event?.what === "object") this.#byKey?.delete(event.what.key);
    return event;
  }

  clear(): void {
    [this.#older, this.#newer] = [[], []];
    this.#byKey = null;
  }
}

/** @throws QuorateError CORRUPT if the value cannot be decoded. */
export function eventOf<T>({ what }: QueuedEvent, cursor: string): WatchEvent<T> {
  if (typeof what === "string") return { type: what, cursor };
  const { version, value, isDeleted } = what;
  const key = userKeyOf(what.key);
  if (isDeleted) return { type: "delete", key, reason: value === null ? "deleted" : "expired", cursor };
  const entry = value === null ? { key, value: undefined as T, version } : entryOf<T>(key, value, version);
  return { type: "put", entry, cursor };
}
