/**
 * The requests of a watch: its renewals, and the steps in which it fetches missed changes. The watch's chart
 * (machines/watch/machine.ts) decides their order, so each step returns its outcome as an event of that chart.
 */
import { pause } from "#common/waits";
import { renewMs, type WatchLifecycleEvent as Outcome } from "#machines/watch/machine";
import { zeroBallot } from "#protocol/consensus/ballot";
import { type ListPage, maxListed } from "#protocol/operations/list";
import { ballotOf, compareVersions, type KeyChange } from "#protocol/operations/watch";
import { type PageOptions, readPage } from "../../lists/client/list.ts";
import type { Range } from "../../lists/client/selector.ts";
import type { Renewal } from "./open-watches.ts";
import { pushedBetween } from "./pushed-changes.ts";
import { type ClientWatchPorts, missedIn, type RenewalRequest, type Subscription } from "./subscription.ts";
import { differencesTo } from "./watch-comparison.ts";
import { maxQueued, type WatchDelivery } from "./watch-delivery.ts";

/** A watch waits a random time below this before a comparison, so that not all watches compare at once after a failure. */
const maxJitterMs = 500;
/** The interval at which a catch-up looks whether the reader's queue has room again. */
const readerPollMs = 100;
/** A watch that has resumed at a cursor lists this many pages of versions between two renewals. */
const pagesPerRenewal = 10;
const timeoutMs = 10_000;

/** An entry that the reader knows, but a comparison has not found at the leader. */
type MissingEntry = Pick<KeyChange, "key" | "version">;

export class CatchUp {
  readonly #ports: ClientWatchPorts;
  readonly #delivery: WatchDelivery;
  readonly #subscription: Subscription;
  /** The id of the history of the leader with which the last catch-up began. */
  #history: string | undefined;
  /** The time of the last successful renewal. */
  renewedAtMs = 0;
  stopWaiting: () => void = () => undefined;

  constructor(delivery: WatchDelivery, ports: ClientWatchPorts) {
    this.#ports = ports;
    this.#delivery = delivery;
    this.#subscription = delivery.subscription;
  }

  async renew(request: RenewalRequest = {}): Promise<Renewal> {
    const renewal = await this.#subscription.renew(request, { timeoutMs });
    this.renewedAtMs = this.#ports.clock.now();
    return renewal;
  }

  /** Whether the last catch-up began with the leader of this renewal. */
  isSameLeader({ epoch, history }: Renewal): boolean {
    return epoch === this.#subscription.passed.epoch && history === this.#history;
  }

  /** Begins to fetch the changes up to `renewal`. The leader pushes the later ones, which are held back meanwhile. */
  begin(renewal: Renewal): void {
    if (renewal.epoch <= this.#subscription.passed.epoch && renewal.history !== this.#history)
      this.#resetForNewEnsemble();
    this.#subscription.startAfter(renewal);
    this.#history = renewal.history;
    this.#delivery.wholeAtCount = 0;
  }

  /**
   * Requests the last changes of the previous epoch from a new leader. If the leader has them all, the watch continues
   * at the start of that leader's history.
   */
  async inherit({ epoch, history }: Renewal): Promise<Outcome> {
    const delivery = this.#delivery;
    while (delivery.progress !== null && delivery.progress.epoch < epoch && delivery.known.isComplete) {
      delivery.place = null;
      await this.#waitForReader();
      const { progress } = delivery;
      const newest = Math.max(progress.newest, delivery.newest.epoch === progress.epoch ? delivery.newest.seq : 0);
      const response = await this.renew({ inherit: { ...progress, newest } });
      if (response.missed === undefined || response.history !== history) break;
      if (!missedIn(response).every((change) => delivery.apply({ ...change, position: 0 }))) break;
      const frontier = response.missed.at(-1)?.position;
      delivery.progress = frontier === undefined ? { epoch, frontier: 0, newest: 0 } : { ...progress, frontier };
      delivery.place = frontier === undefined ? { history, position: 0 } : null;
      delivery.comparedUpTo = 0;
      delivery.mayLackOldWrites = true;
    }
    return { type: "inherited" };
  }

  async replay(renewal: Renewal): Promise<Outcome> {
    if (!(await this.#replay(renewal))) return { type: "historyLost" };
    this.#delivery.confirm(renewal);
    return { type: "replayed", mayLackOldWrites: this.#delivery.mayLackOldWrites };
  }

  /** Finds and queues the puts and deletes of earlier epochs that took effect only under a later leader. */
  async findOldWrites({ epoch }: Renewal): Promise<Outcome> {
    if (this.#subscription.hasGap) return { type: "incomplete" };
    await this.#waitJitter();
    const isOld = (version: string): boolean => ballotOf(version).epoch < epoch;
    const gone = await this.#compare(isOld);
    if (gone === null) return { type: "incomplete" };
    if (gone.length > 0 && (!(await this.#replay(await this.renew())) || this.#subscription.hasGap))
      return { type: "incomplete" };
    return {
      type: (await this.#applyDeletes(gone.filter(({ version }) => isOld(version)))) ? "compared" : "incomplete",
    };
  }

  /** Catches up by comparing all keys. */
  async compareAll(before: Renewal): Promise<Outcome> {
    const delivery = this.#delivery;
    const { history, position } = before;
    delivery.place = null;
    delivery.progress = null;
    await this.#waitJitter();
    // Start over with `reset` if the known versions are incomplete, or if the reader wants every change: a comparison
    // misses intermediate values.
    if (!delivery.known.isComplete || (delivery.settings.keepsEveryChange && delivery.isSynced)) delivery.reset();
    const gone = await this.#compare(() => true);
    if (gone === null) return { type: "incomplete" };
    const after = await this.renew();
    // Until the deletes are queued, no cursor may have a position: a watch that resumed there would miss them.
    delivery.comparedUpTo = Infinity;
    try {
      delivery.place = { history, position };
      if (after.position > position && !this.#applyPushed(before, after)) await this.#replay(after);
      if (!(await this.#applyDeletes(gone))) return { type: "incomplete" };
      delivery.comparedUpTo = after.position;
    } finally {
      if (delivery.comparedUpTo === Infinity) delivery.place = null;
    }
    delivery.confirm(after);
    return { type: "compared" };
  }

  /**
   * Ends the catch-up, and finds the `count` at which a mirror is consistent again. A catch-up reads pages at different
   * moments, and a page may show only some of a commit's writes. The `count` of a later renewal includes every change
   * that those pages have shown, so the state is consistent once the pushed changes have reached it.
   */
  async settle(renewal: Renewal): Promise<Outcome> {
    this.#delivery.mayLackOldWrites = false;
    if (this.#delivery.isMirror) {
      const { epoch, count } = await this.renew();
      if (epoch !== renewal.epoch) return { type: "incomplete" };
      this.#delivery.wholeAtCount = count;
    }
    return { type: this.#subscription.hasGap ? "incomplete" : "caughtUp" };
  }

  /** Goes on with the listing of a watch that has resumed at a cursor. @returns whether it has read the last page. */
  async listVersions(): Promise<boolean> {
    const { isSynced, known } = this.#delivery;
    const options = { reverse: false, limit: maxListed, values: false };
    return isSynced && known.list(pagesPerRenewal, (after) => this.#readPage({}, { after, ...options }));
  }

  /** Starts over, because the ensemble was deleted and created again. The new one reuses the counts and versions. */
  #resetForNewEnsemble(): void {
    const delivery = this.#delivery;
    this.#subscription.startAfter();
    delivery.place = null;
    delivery.progress = null;
    delivery.newest = zeroBallot;
    delivery.reset();
  }

  /** Queues the held changes between two renewals. @returns false if the history must supply some of them. */
  #applyPushed(before: Renewal, after: Renewal): boolean {
    const pushed = after.history === before.history ? pushedBetween(this.#subscription.held, before, after) : null;
    if (pushed === null || !pushed.every((change) => this.#delivery.apply(change))) return false;
    this.#delivery.advanceTo(after.position);
    return true;
  }

  /**
   * Replays the leader's history up to the newest change that the watch knows of.
   * @returns false if the history lacks some missed changes.
   */
  async #replay({ history, position }: Renewal): Promise<boolean> {
    const delivery = this.#delivery;
    if (delivery.place === null || delivery.place.history !== history) return false;
    const last = Math.max(position, this.#subscription.newestPosition);
    do {
      await this.#waitForReader();
      const response = await this.renew({ since: delivery.place.position });
      if (response.history !== history || response.missed === undefined) return false;
      if (!missedIn(response).every((change) => delivery.apply(change))) return true;
      delivery.advanceTo(response.position);
      if (response.missed.length === 0) break;
    } while (delivery.place.position < last);
    return true;
  }

  /**
   * Queues the leader's entries that differ from the known ones.
   * @returns the known entries that the leader does not have, or null if not all differences could be queued.
   */
  async #compare(isWanted: (version: string) => boolean): Promise<MissingEntry[] | null> {
    const delivery = this.#delivery;
    const { known, skipsInitialEntries: skipsEntries } = delivery;
    const allGone: MissingEntry[] = [];
    if (skipsEntries) known.clear();
    await this.#waitForReader();
    const values = delivery.settings.values && !skipsEntries;
    const listing = { readPage: this.#readPage, values, pushed: this.#subscription.held };
    for await (const { changed, gone } of differencesTo(known.byKey, listing)) {
      for (const { key, version, value } of changed) {
        if (!isWanted(version)) continue;
        // After `cluster recover`, the leader's version can be older than the known one. Forget the known version, so
        // that the entry is not skipped as a duplicate.
        if (compareVersions(version, known.byKey.get(key) ?? "") < 0) known.set(key, "");
        if (skipsEntries) known.set(key, version);
        else if (
          !delivery.apply({ key, version, value: value && new Uint8Array(value), isDeleted: false, position: 0 })
        )
          return null;
      }
      for (const key of gone) allGone.push({ key, version: known.byKey.get(key) ?? "" });
      await this.#waitForReader();
      if (delivery.isOver) return null;
    }
    return allGone;
  }

  readonly #readPage = (bounds: Partial<Range>, options: PageOptions): Promise<ListPage> => {
    const { ensemble, range } = this.#delivery.settings;
    return readPage(this.#ports.requests, ensemble, { ...range, ...bounds }, options, { timeoutMs });
  };

  /**
   * Queues deletes for the entries that a comparison did not find. Call it after the replay, or else a put from the
   * history could follow the delete of its key.
   */
  async #applyDeletes(gone: readonly MissingEntry[]): Promise<boolean> {
    const delivery = this.#delivery;
    // Skip keys that were written meanwhile. Their held changes are newer than the comparison.
    const written = new Set(this.#subscription.held.map(({ key }) => key));
    for (const { key, version } of gone) {
      if (written.has(key) || delivery.known.byKey.get(key) !== version) continue;
      if (delivery.queued >= maxQueued) await this.#waitForReader();
      if (!delivery.apply({ key, version: "", value: null, isDeleted: true, position: 0 })) return false;
    }
    return true;
  }

  async #waitJitter(): Promise<void> {
    if (this.#delivery.isSynced) await this.#pause(this.#ports.random.below(maxJitterMs));
  }

  /** Waits until the queue is at most half full, and keeps renewing the watch meanwhile. */
  async #waitForReader(): Promise<void> {
    do {
      if (this.#ports.clock.now() - this.renewedAtMs >= renewMs) await this.renew();
      if (this.#delivery.queued <= maxQueued / 2) return;
      await this.#pause(readerPollMs);
    } while (!this.#delivery.isOver);
  }

  async #pause(ms: number): Promise<void> {
    if (this.#delivery.isOver) return;
    await pause(this.#ports.clock, ms, undefined, new Promise<void>((resolve) => (this.stopWaiting = resolve)));
  }
}
