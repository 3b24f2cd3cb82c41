/**
 * A reader's registration at the leader of an ensemble. The leader numbers the changes that it pushes (`count`). The
 * subscription passes them on in that order, once each, and holds back those that follow a missing one.
 */
import type { EnsembleName } from "#protocol/identifiers";
import { fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import type { Change, KeyChange, WatchRequest, WatchResponse } from "#protocol/operations/watch";
import type { Clock, Random } from "#protocol/ports";
import { commandOf, throwFailure } from "../../../rpc/command.ts";
import type { RequestSender } from "../../../rpc/requests.ts";
import { drawId } from "../../../runtime/draw-id.ts";
import type { CallOptions } from "../../../types/public-types.ts";
import { type Range, startOf } from "../../lists/client/selector.ts";
import type { OpenWatches, Renewal } from "./open-watches.ts";

export interface ClientWatchPorts {
  readonly requests: RequestSender;
  readonly clock: Clock;
  readonly random: Random;
  readonly watches: OpenWatches;
}

export type RenewalRequest = Pick<WatchRequest, "since" | "inherit">;
/** A place among the pushed changes. */
export type Counter = Pick<Change, "epoch" | "count">;

export interface Subscriber {
  /** Whether many events are queued for the application. */
  readonly isReaderBehind?: boolean;
  readonly isMirror?: boolean;
  /** Takes the next change. `isReplaced` means that a newer change of its key follows in this turn, without a gap. */
  receive(change: Change, isReplaced: boolean): void;
  /** Called while the subscription is live, if the next change is missing. That change may still arrive. */
  gap?(): void;
  /** Called when the client closes. */
  fail(error: Error): void;
}

export interface SubscriptionOptions {
  readonly ensemble: EnsembleName;
  readonly range: Range;
  /** The maximum number of changes that are held back. Further ones are dropped, which leaves a gap. */
  readonly maxHeld: number;
  /** The options of a watch. Subscriptions that agree in them and in their keys share one registration. */
  readonly shared?: { readonly values: boolean; readonly latest: boolean };
}

/** How long `close` waits for the leader. It can be short, because the leader also drops a silent subscription. */
const closeTimeoutMs = 1000;
const nowhere = { epoch: -1, count: 0, position: 0 };

export class Subscription {
  readonly id: string;
  /** Identifies the subscriptions that share `id`. */
  readonly selection: string | undefined;
  readonly subscriber: Subscriber;
  readonly #ports: ClientWatchPorts;
  readonly #options: SubscriptionOptions;
  #passed: Counter = nowhere;
  #newest: Counter & Pick<Change, "position"> = nowhere;
  #held: Change[] = [];
  /** Changes with a higher count are held back. */
  #lastWanted = -1;
  #hasMarkedGap = false;

  /** The subscription holds all changes back until `pass` is called. The first `renew` registers it. */
  constructor(ports: ClientWatchPorts, options: SubscriptionOptions, subscriber: Subscriber) {
    const { ensemble, range, shared } = options;
    this.#ports = ports;
    this.#options = options;
    this.subscriber = subscriber;
    this.selection = shared && JSON.stringify([ensemble, range, shared]);
    this.id = (this.selection && ports.watches.idOf(this.selection)) ?? drawId(ports.random, 16);
    ports.watches.add(this);
  }

  /** The last change that the subscriber has got, or that `startAfter` has skipped. Its epoch is -1 before that. */
  get passed(): Counter {
    return this.#passed;
  }

  /** The changes that are held back, in order. The list grows until the next `startAfter` or `pass`. */
  get held(): readonly Change[] {
    return this.#held;
  }

  /** The history position of the newest change that has arrived in the epoch of `passed`, or 0. */
  get newestPosition(): number {
    return this.#newest.epoch === this.#passed.epoch ? this.#newest.position : 0;
  }

  /** Whether changes are passed on as they arrive. */
  get isLive(): boolean {
    return this.#lastWanted === Infinity;
  }

  /** Whether a change is missing between `passed` and the newest one that has arrived. */
  get hasGap(): boolean {
    const { epoch, count } = this.#passed;
    return this.#hasMarkedGap || this.#newest.epoch > epoch || this.#newest.count > count + this.#held.length;
  }

  /** Registers the subscription, or keeps it registered. That also makes the leader keep its history. */
  renew(request: RenewalRequest, options: CallOptions): Promise<Renewal> {
    return this.#request(request, options);
  }

  /** Skips the changes up to a renewal, which the subscriber reads in another way, and holds the later ones back. */
  startAfter({ epoch, count }: Counter = nowhere): void {
    this.#passed = { epoch, count };
    this.#held = this.#held.filter((change) => change.epoch === epoch && change.count > count);
    if (this.#newest.epoch !== epoch) this.#newest = nowhere;
    this.#hasMarkedGap = false;
    this.hold();
  }

  /** Passes on the changes up to the count `last`: the held ones now, and the others when they arrive. */
  pass(last = Infinity): void {
    this.#lastWanted = last;
    this.#passHeld();
  }

  /** Holds all changes back until the next `pass`. */
  hold(): void {
    this.#lastWanted = -1;
  }

  /** Holds all changes back, and reports a gap until `startAfter`. A subscriber that drops a change calls it. */
  markGap(): void {
    this.hold();
    this.#hasMarkedGap = true;
  }

  /** Takes a change from the connection. */
  receive(change: Change, isReplaced = false): void {
    if (compare(change, this.#passed) <= 0) return;
    if (compare(change, this.#newest) > 0) this.#newest = change;
    if (this.#isNext(change)) this.#passOn(change, isReplaced);
    else this.#insert(change);
    this.#passHeld();
  }

  /** Stops taking changes, without a request. */
  detach(): void {
    this.#ports.watches.delete(this);
  }

  /** Detaches, and ends the registration unless another subscription shares it. It never rejects. */
  async close(): Promise<void> {
    this.detach();
    if (this.#ports.watches.has(this.id)) return;
    await this.#request({ isOver: true }, { timeoutMs: closeTimeoutMs }).catch(() => undefined);
  }

  #isNext({ epoch, count }: Change): boolean {
    return epoch === this.#passed.epoch && count === this.#passed.count + 1 && count <= this.#lastWanted;
  }

  #passOn(change: Change, isReplaced: boolean): void {
    this.#passed = change;
    this.subscriber.receive(change, isReplaced);
  }

  #insert(change: Change): void {
    const held = this.#held;
    if (held.length >= this.#options.maxHeld) return;
    const at = held.findLastIndex((other) => compare(other, change) <= 0);
    if (at === -1 || compare(held[at] as Change, change) < 0) held.splice(at + 1, 0, change);
  }

  #passHeld(): void {
    let taken = 0;
    for (const change of this.#held) {
      if (!this.#isNext(change)) break;
      this.#passOn(change, false);
      taken += 1;
    }
    if (taken > 0) this.#held = this.#held.slice(taken);
    if (this.isLive && this.hasGap) this.subscriber.gap?.();
  }

  #request(more: Partial<WatchRequest>, options: CallOptions): Promise<Renewal> {
    const { requests, watches } = this.#ports;
    const { ensemble, range, shared } = this.#options;
    const { id } = this;
    const send = (): Promise<Renewal> => {
      const request: WatchRequest = {
        id,
        start: startOf(range),
        end: range.end,
        values: true,
        ...(shared && { ...shared, isMirrored: watches.isMirrored(id), bursts: true, lingerMs: watches.lingerMs(id) }),
        isOver: false,
        ...more,
      };
      const command = commandOf(ensemble, "watch", range.prefix, { value: toJsonBytes(request) });
      return requests.call(command, options, (response) => {
        throwFailure(response, command);
        return { epoch: response.epoch, ...(fromJsonBytes(response.value) as WatchResponse) };
      });
    };
    return shared === undefined ? send() : watches.share(id + JSON.stringify(more), send);
  }
}

function compare(a: Counter, b: Counter): number {
  return a.epoch - b.epoch || a.count - b.count;
}

/** Decodes the changes that a renewal has fetched. */
export function missedIn({ missed = [] }: Renewal): KeyChange[] {
  return missed.map((change) => ({
    ...change,
    value: change.value === null ? null : Buffer.from(change.value, "base64"),
  }));
}
