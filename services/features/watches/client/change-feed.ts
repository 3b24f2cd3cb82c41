/**
 * Reads the changes of a prefix one page at a time. All state between two reads is in the cursor, so any client can
 * continue. The gateway serves `changes` this way.
 *
 * A cursor has a position in the leader's history, and the last key that the reader has got of the initial entries. The
 * reader's copy of the keys up to that one is the state at that position. So a read among the initial entries also
 * replays the history: it delivers the changes of earlier keys, and merges those of the new page into it. No key goes
 * back to an older value, and a slow reader does not need more history than a fast one.
 */
import type { EnsembleName } from "#protocol/identifiers";
import { compareKeys } from "#protocol/operations/key-order";
import { maxListed } from "#protocol/operations/list";
import { userKeyOf } from "#protocol/operations/stored-key";
import { type Change, frontierKey, type KeyChange } from "#protocol/operations/watch";
import { LongCall, type LongCallOptions } from "../../../rpc/timeouts/long-call.ts";
import { entryOf } from "../../../rpc/values/entry.ts";
import type { Entry } from "../../../types/public-types.ts";
import { readPage } from "../../lists/client/list.ts";
import { type Range, rangeOf } from "../../lists/client/selector.ts";
import { FeedCursors, type FeedPlace as Place } from "./cursors.ts";
import type { Renewal } from "./open-watches.ts";
import { type ClientWatchPorts, missedIn, type Subscriber, Subscription } from "./subscription.ts";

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
  return new FeedRead(ports, ensemble, rangeOf({ prefix }), new LongCall(ports, options), cursor).run();
}

class FeedRead implements Subscriber {
  readonly #ports: FeedPorts;
  readonly #ensemble: EnsembleName;
  readonly #range: Range;
  readonly #call: LongCall;
  readonly #cursors: FeedCursors;
  readonly #given: Place | undefined;
  readonly #subscription: Subscription;
  /** The changes that were pushed after the last renewal. */
  #pushed: Change[] = [];

  constructor(ports: FeedPorts, ensemble: EnsembleName, range: Range, call: LongCall, cursor: string | undefined) {
    this.#ports = ports;
    this.#ensemble = ensemble;
    this.#range = range;
    this.#call = call;
    this.#cursors = new FeedCursors(ensemble, range.prefix);
    this.#given = cursor === undefined ? undefined : this.#cursors.placeOf(cursor);
    this.#subscription = new Subscription(ports, { ensemble, range, maxHeld: maxPushed }, this);
  }

  async run(): Promise<FeedPage> {
    try {
      const { steps, place } = await this.#read(this.#given ?? (await this.#start()));
      return { steps, cursor: this.#cursors.at(place) };
    } finally {
      void this.#subscription.close();
    }
  }

  receive(change: Change): void {
    this.#pushed.push(change);
    this.#call.wake();
  }

  /** The next request fetches the missing changes. */
  gap(): void {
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
    const renewal = await this.#renew(place.position);
    if (renewal.history !== place.history || renewal.missed === undefined) return null;
    const missed = missedIn(renewal);
    const pushed = missed.length === 0 ? await this.#pushedAfter(renewal) : [];
    // The leader also pushes its frontier several times within the length of its history, so writes of other keys do
    // not leave a waiting read behind.
    const changes = [...missed, ...pushed.filter(({ key }) => key !== frontierKey)];
    const { position } = pushed.at(-1) ?? renewal;
    return { steps: this.#stepsOf(changes, place), place: { ...place, position } };
  }

  /** Returns the changes that follow a renewal without a gap. If none has arrived yet, it waits a while. */
  async #pushedAfter(renewal: Renewal): Promise<Change[]> {
    const subscription = this.#subscription;
    subscription.startAfter(renewal);
    subscription.pass();
    const waitMs = Math.min(renewMs, this.#call.waitLeftMs);
    if (waitMs > 0 && this.#pushed.length === 0 && !subscription.hasGap) await this.#call.pause(waitMs);
    subscription.hold();
    return this.#pushed.splice(0).slice(0, maxPushed);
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
    return { event, cursor: () => this.#cursors.at(place) };
  }

  #marker(type: "synced" | "reset", place: Place): FeedStep {
    return { marker: type, event: () => ({ type }), cursor: () => this.#cursors.at(place) };
  }

  #renew(since?: number): Promise<Renewal> {
    return this.#call.request((options) => this.#subscription.renew(since === undefined ? {} : { since }, options));
  }
}
