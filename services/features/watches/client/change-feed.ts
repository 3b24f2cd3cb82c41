/**
 * Reads the changes of a prefix one page at a time. All state between two reads is in the cursor, so any client can
 * continue. The gateway serves `changes` this way.
 *
 * A cursor has a position in the leader's history, and the last key that the reader has got of the initial entries. The
 * reader's copy of the keys up to that one is the state at that position. So a read among the initial entries also
 * replays the history: it delivers the changes of earlier keys, and merges those of the new page into it. No key goes
 * back to an older value, and a slow reader does not need more history than a fast one.
 */
import { crc32 } from "node:zlib";
import type { EnsembleName } from "#protocol/identifiers";
import { compareKeys } from "#protocol/operations/key-order";
import { maxListed } from "#protocol/operations/list";
import { fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import { userKeyOf } from "#protocol/operations/stored-key";
import { type Change, frontierKey, type KeyChange, type WatchRequest } from "#protocol/operations/watch";
import { invalid } from "../../../rpc/arguments.ts";
import { commandOf, throwFailure } from "../../../rpc/command.ts";
import { LongCall, type LongCallOptions } from "../../../rpc/timeouts/long-call.ts";
import { entryOf } from "../../../rpc/values/entry.ts";
import { drawId } from "../../../runtime/draw-id.ts";
import type { CallOptions, Entry } from "../../../types/public-types.ts";
import { readPage } from "../../lists/client/list.ts";
import { type Range, rangeOf, startOf } from "../../lists/client/selector.ts";
import type { Renewal } from "./open-watches.ts";
import type { ClientWatchPorts } from "./watch.ts";

export type FeedEvent =
  | { readonly type: "put"; readonly entry: Entry<unknown> }
  | { readonly type: "delete"; readonly key: string; readonly reason: "deleted" | "expired" }
  | { readonly type: "synced" | "reset" };

/** Both parts are computed on demand, because a reader may take only the first steps of a page. */
export interface FeedStep {
  /** The type of the event, if it is no change of a key. */
  readonly marker?: "synced" | "reset";
  /** @throws QuorateError CORRUPT if the value cannot be decoded. */
  event(): FeedEvent;
  /** Returns the cursor of a reader that has taken the steps up to this one. */
  cursor(): string;
}

export interface FeedPage {
  readonly steps: readonly FeedStep[];
  /** The cursor of a reader that has taken all steps. */
  readonly cursor: string;
}

export type FeedPorts = ClientWatchPorts & { readonly timeoutMs: number };

interface Place {
  readonly history: string;
  readonly position: number;
  /** The stored key after which the initial entries go on, or null after `synced`. */
  readonly after: string | null;
}

interface Advance {
  readonly steps: readonly FeedStep[];
  readonly place: Place;
}

/** The interval at which a waiting read asks the leader, which finds a lost push or a new leader. */
const renewMs = 1000;
const maxPushed = 1000;

/**
 * Returns the next events, as soon as there is one or `waitMs` has passed.
 * @throws QuorateError INVALID_ARGUMENT if the cursor is damaged or belongs to another prefix.
 */
export async function readChanges(
  ports: FeedPorts,
  ensemble: EnsembleName,
  prefix: string,
  cursor: string | undefined,
  options: LongCallOptions,
): Promise<FeedPage> {
  return new FeedRead(ports, ensemble, rangeOf({ prefix }), new LongCall(ports, options)).run(cursor);
}

class FeedRead {
  readonly id: string;
  readonly #ports: FeedPorts;
  readonly #ensemble: EnsembleName;
  readonly #range: Range;
  readonly #call: LongCall;
  readonly #selectionChecksum: number;
  #pushed: Change[] = [];

  constructor(ports: FeedPorts, ensemble: EnsembleName, range: Range, call: LongCall) {
    this.id = drawId(ports.random, 16);
    this.#ports = ports;
    this.#ensemble = ensemble;
    this.#range = range;
    this.#call = call;
    this.#selectionChecksum = crc32(JSON.stringify([ensemble, range.prefix]));
  }

  async run(cursor: string | undefined): Promise<FeedPage> {
    const given = cursor === undefined ? undefined : this.#placeOf(cursor);
    this.#ports.watches.add(this);
    try {
      const { steps, place } = await this.#read(given ?? (await this.#start()));
      return { steps, cursor: this.#cursorOf(place) };
    } finally {
      this.#ports.watches.delete(this);
      this.#send({ isOver: true }, { timeoutMs: renewMs }).catch(() => undefined);
    }
  }

  receive(change: Change): void {
    if (this.#pushed.length < maxPushed) this.#pushed.push(change);
    this.#call.wake();
  }

  /** The next request reports that the client is closed. */
  fail(): void {
    this.#call.wake();
  }

  async #read(first: Place): Promise<Advance> {
    for (let place = first; ;) {
      const next = place.after === null ? await this.#follow(place) : await this.#list(place, place.after);
      if (next === null) {
        const start = await this.#start();
        if (place.after !== "") return { steps: [this.#marker("reset", start)], place: start };
        place = start;
        continue;
      }
      // Pages of deleted keys have no events. A long run of them takes several reads.
      const hasRead = next.place.after === null || this.#ports.clock.now() - this.#call.startMs >= renewMs;
      if (next.steps.length > 0 || (hasRead && this.#call.waitLeftMs === 0)) return next;
      place = next.place;
    }
  }

  async #start(): Promise<Place> {
    const { history, position } = await this.#renew();
    return { history, position, after: "" };
  }

  /** Reads the next page of initial entries. @returns null if the history lacks the changes since `place`. */
  async #list(place: Place, after: string): Promise<Advance | null> {
    const { entries, next } = await this.#call.request((options) => {
      const page = { after, reverse: false, limit: maxListed, values: true };
      return readPage(this.#ports.requests, this.#ensemble, this.#range, page, options);
    });
    const replayed = await this.#replay(place);
    if (replayed === null) return null;
    const { changes, position } = replayed;
    const page = new Map(entries.map((entry) => [entry.key, { ...entry, isDeleted: false, position }]));
    const isEarlier = ({ key }: KeyChange): boolean => compareKeys(key, after) <= 0;
    for (const change of changes)
      if (!isEarlier(change) && (next === "" || compareKeys(change.key, next) <= 0)) page.set(change.key, change);
    const present = [...page.values()].filter(({ isDeleted }) => !isDeleted).sort((a, b) => compareKeys(a.key, b.key));
    const end = { ...place, position, after: next === "" ? null : next };
    const steps = [
      ...this.#stepsOf(changes.filter(isEarlier), place),
      ...present.map((entry) => this.#step(entry, { ...end, after: entry.key })),
    ];
    return { steps: next === "" ? [...steps, this.#marker("synced", end)] : steps, place: end };
  }

  /** Returns all changes from `place` up to now, or null if the history lacks them. */
  async #replay(place: Place): Promise<{ changes: KeyChange[]; position: number } | null> {
    const { history, position: last } = await this.#renew();
    if (history !== place.history) return null;
    const changes: KeyChange[] = [];
    let { position } = place;
    while (position < last) {
      const renewal = await this.#renew(position);
      if (renewal.history !== history || renewal.missed === undefined) return null;
      changes.push(...missedIn(renewal));
      ({ position } = renewal);
    }
    return { changes, position };
  }

  /** Reads the changes since `place`, or waits a while for one. @returns null if the history lacks them. */
  async #follow(place: Place): Promise<Advance | null> {
    this.#pushed = [];
    const renewal = await this.#renew(place.position);
    let { count, position } = renewal;
    if (renewal.history !== place.history || renewal.missed === undefined) return null;
    const changes = missedIn(renewal);
    if (changes.length === 0) {
      const waitMs = Math.min(renewMs, this.#call.waitLeftMs);
      if (waitMs > 0 && !this.#pushed.some((change) => change.count > count)) await this.#call.pause(waitMs);
      // The changes after a gap are left to the next request. The leader also pushes its frontier several times within
      // the length of its history, so writes of other keys do not leave a waiting read behind.
      for (const change of this.#pushed) {
        if (change.epoch !== renewal.epoch || change.count !== count + 1) continue;
        ({ count, position } = change);
        if (change.key !== frontierKey) changes.push(change);
      }
    }
    return { steps: this.#stepsOf(changes, place), place: { ...place, position } };
  }

  /** Keeps the last change of each key. A reader can stop at any step, because a dropped change has a later one. */
  #stepsOf(changes: readonly KeyChange[], place: Place): FeedStep[] {
    const last = new Map(changes.map((change) => [change.key, change]));
    return changes
      .filter((change) => last.get(change.key) === change)
      .map((change) => this.#step(change, { ...place, position: change.position }));
  }

  #step({ key: stored, version, value, isDeleted }: KeyChange, place: Place): FeedStep {
    const event = (): FeedEvent => {
      const key = userKeyOf(stored);
      if (isDeleted) return { type: "delete", key, reason: value === null ? "deleted" : "expired" };
      return { type: "put", entry: entryOf(this.#ensemble, key, value ?? new Uint8Array(), version) };
    };
    return { event, cursor: () => this.#cursorOf(place) };
  }

  #marker(type: "synced" | "reset", place: Place): FeedStep {
    return { marker: type, event: () => ({ type }), cursor: () => this.#cursorOf(place) };
  }

  #cursorOf({ history, position, after }: Place): string {
    const text = Buffer.from(toJsonBytes([history, position, after])).toString("base64url");
    return `${text}.${crc32(text, this.#selectionChecksum).toString(36)}`;
  }

  #placeOf(cursor: string): Place {
    const fields = fromJsonBytes(Buffer.from(cursor.split(".", 1)[0] ?? "", "base64url"));
    const [history, position, after] = Array.isArray(fields) ? (fields as unknown[]) : [];
    const isPlace =
      typeof history === "string" && Number.isSafeInteger(position) && (after === null || typeof after === "string");
    const place = { history, position, after } as Place;
    if (isPlace && this.#cursorOf(place) === cursor) return place;
    throw invalid("the cursor is damaged, or belongs to another watch: use the same ensemble and the same prefix");
  }

  /** Registers this read as a watcher, which also makes the leader keep its history. */
  #renew(since?: number): Promise<Renewal> {
    return this.#call.request((options) => this.#send(since === undefined ? {} : { since }, options));
  }

  #send(more: Partial<WatchRequest>, options: CallOptions): Promise<Renewal> {
    const { prefix, end } = this.#range;
    const request: WatchRequest = { id: this.id, start: startOf(this.#range), end, values: true, isOver: false };
    const command = commandOf(this.#ensemble, "watch", prefix, { value: toJsonBytes({ ...request, ...more }) });
    return this.#ports.requests.call(command, options, (response) => {
      throwFailure(response, command);
      return { ...(fromJsonBytes(response.value) as Renewal), epoch: response.epoch };
    });
  }
}

function missedIn({ missed = [] }: Renewal): KeyChange[] {
  return missed.map((change) => ({
    ...change,
    value: change.value === null ? null : Buffer.from(change.value, "base64"),
  }));
}
