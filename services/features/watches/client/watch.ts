/**
 * A watch. The leader tells it of each change. If it has missed some, it asks the leader's history. If that does not have them, it compares its
 * keys with the leader's. docs/decisions/0023-watches.md has the reasons.
 */
import { compareBallots, zeroBallot } from "#machines/protocol/ballot";
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { type ListPage, maxListed } from "#machines/protocol/list";
import { fromJsonBytes, toJsonBytes } from "#machines/protocol/lock";
import type { Clock, Random } from "#machines/protocol/ports";
import {
  ballotOf,
  type Change,
  compareVersions,
  frontierKey,
  type KeyChange,
  type MissedChange,
  type Progress,
  type WatchResponse,
  type WatchRequest,
} from "#machines/protocol/watch";
import { drawId } from "../../../runtime/draw-id.ts";
import { checkOptions, invalid } from "../../../rpc/arguments.ts";
import { ignoredByRangeReads } from "../../../rpc/shared-options.ts";
import { onAbort } from "../../../rpc/abort.ts";
import { commandOf, throwFailure } from "../../../rpc/command.ts";
import { type PageOptions, readPage } from "../../lists/client/list.ts";
import { type Range, rangeOf, startOf } from "../../lists/client/selector.ts";
import type { Renewal, OpenWatches } from "./open-watches.ts";
import type { Selector, Watch, WatchEvent, WatchOptions } from "#machines/protocol/public-types";
import type { Requests } from "../../../rpc/requests.ts";
import { differencesTo } from "./watch-comparison.ts";
import { type HistoryPlace, WatchCursors } from "./watch-cursor.ts";
import { eventOf, type QueuedEvent, WatchQueue } from "./watch-queue.ts";
import { KnownVersions } from "./watch-versions.ts";

export interface ClientWatchPorts {
  readonly requests: Requests;
  readonly clock: Clock;
  readonly random: Random;
  readonly watches: OpenWatches;
}

/** How often a watch is renewed, and what it has missed is looked for. */
const renewMs = 1000;
/** Changes that the leader has counted may arrive so much later than the count. */
const maxChangeDelayMs = 100;
/** After a failure, watches begin to compare at a random moment within this time, and not all at once. */
const maxJitterMs = 500;
/** Events that wait for the reader. What does not fit is read again later. */
const maxQueued = 10_000;
/** Pages of versions that a watch lists between two renewals, after it has begun at a cursor. */
const pagesPerRenewal = 10;
const timeoutMs = 10_000;
/** The leader forgets a watch by itself, so nobody waits long to tell it. */
const closeTimeoutMs = 1000;
/** What no later question can change. */
const fatalCodes: ReadonlySet<string> = new Set(["INVALID_ARGUMENT", "FORBIDDEN", "NO_SUCH_ENSEMBLE", "CLOSED"]);

/** An entry that the reader knows, and a comparison has not found. */
type MissingEntry = Pick<KeyChange, "key" | "version">;

export class OpenWatch<T> implements Watch<T> {
  readonly id: string;
  readonly selection: string;
  readonly #ports: ClientWatchPorts;
  readonly #ensemble: EnsembleName;
  readonly #range: Range;
  readonly #values: boolean;
  readonly #keepsEveryChange: boolean;
  /** Versions that the reader knows, or will when it has read the queue. */
  readonly #known: KnownVersions;
  readonly #queue: WatchQueue;
  /** What was told while the keys are compared, or have to be; null while nothing can have been missed. */
  #buffered: Change[] | null = [];
  /** Something was missed since the keys were compared last, or while they are. */
  #hasGap = false;
  /** The reader knows all entries, or will when it has read the queue. */
  #isSynced = false;
  /** It wants no entries that were there when it began. */
  #skipsInitialEntries: boolean;
  #wake: (() => void) | null = null;
  #error: Error | null = null;
  #isClosed = false;
  /** The leader's epoch and count of changes up to which everything was told, or is in `later`. */
  #epoch = -1;
  #count = 0;
  /** If the count has not grown since the last renewal, the backlog is too old to wait. */
  #countAtCheck = 0;
  /** Of the leader of that epoch. */
  #history: string | undefined;
  /** The newest change that has arrived. */
  #newestArrived: Pick<Change, "epoch" | "position"> = { epoch: 0, position: 0 };
  /** When the leader last answered. */
  #renewedAtMs = 0;
  /** When it last answered while nothing was missing. */
  contactAtMs = 0;
  #cursor: string;
  readonly #cursors: WatchCursors;
  /** Up to where the queue has the changes; null while keys are compared. */
  #place: HistoryPlace | null = null;
  /** A comparison may have shown changes up to this position. A cursor before it would show older values again. */
  #comparedUpTo = 0;
  /** From where the next leader can go on; null if that is not known. */
  #progress: Progress | null = null;
  /** Of the newest change that was taken. */
  #newest = zeroBallot;
  /** A write that failed under an earlier leader may have appeared. No history has it. */
  #mayLackOldWrites = false;
  #endPause: () => void = () => undefined;
  readonly #removeAbortListener: () => void;

  constructor(ensemble: EnsembleName, selector: Selector | undefined, options: WatchOptions, ports: ClientWatchPorts) {
    checkOptions(options, 1, ["from", "values", "changes"], ignoredByRangeReads);
    const { from = "all", values = true, changes = "latest", signal } = options;
    const isCursor = typeof from === "object" && from !== null && typeof from.cursor === "string";
    if (from !== "all" && from !== "now" && !isCursor)
      throw invalid('from takes "all", "now" or { cursor } with a text; if you have no cursor yet, use "all"');
    if (changes !== "latest" && changes !== "every") throw invalid('changes takes "latest" or "every"');
    if (typeof values !== "boolean") throw invalid("values takes true or false");
    this.#ports = ports;
    this.#ensemble = ensemble;
    this.#range = rangeOf(selector);
    this.#values = values;
    this.#keepsEveryChange = changes === "every";
    this.#queue = new WatchQueue(this.#keepsEveryChange);
    this.#cursors = new WatchCursors(JSON.stringify([ensemble, this.#range]));
    if (isCursor) this.#place = this.#cursors.placeOf(from.cursor);
    this.#known = new KnownVersions(isCursor);
    this.#skipsInitialEntries = from === "now";
    this.#cursor = this.#nextCursor();
    this.selection = JSON.stringify([ensemble, this.#range, values, changes]);
    this.id = ports.watches.idOf(this.selection) ?? drawId(ports.random, 16);
    this.#removeAbortListener = onAbort(signal, () => void this.close());
    ports.watches.add(this);
    void this.#run();
  }

  get cursor(): string {
    return this.#cursor;
  }

  get isReaderBehind(): boolean {
    return this.#queue.size > maxQueued / 10;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent<T>, void> {
    try {
      for (;;) {
        const first = this.#queue.shift();
        if (first !== undefined) {
          // The cursor of the last event also covers later changes of keys outside the selection.
          const cursor = this.#queue.size === 0 ? this.#nextCursor() : this.#cursors.at(first.place);
          const event = this.#decode(first, cursor);
          this.#cursor = event.cursor;
          yield event;
        } else if (this.#error !== null) throw this.#error;
        else if (this.#isClosed) return;
        else await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    } finally {
      await this.close();
    }
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#detach();
    if (!this.#ports.watches.has(this.id)) await this.#renew({ isOver: true }).catch(() => undefined);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  fail(error: Error): void {
    this.#error ??= error;
    this.#detach();
  }

  receive(change: Change, isReplaced = false): void {
    const { epoch, count } = change;
    const isKnownEpoch = epoch === this.#epoch;
    // It came twice, or the keys were compared since then.
    if (epoch < this.#epoch || (isKnownEpoch && count <= this.#count)) return;
    if (!isKnownEpoch || count > this.#count + 1) this.#markGap();
    if (isKnownEpoch) this.#count = count;
    // It would only replace a waiting event, and be replaced itself.
    if (isReplaced && this.#buffered === null && this.#queue.size < maxQueued / 2 && this.#queue.replaces(change.key))
      return;
    if ((epoch - this.#newestArrived.epoch || change.position - this.#newestArrived.position) > 0)
      this.#newestArrived = change;
    if (this.#buffered === null) this.#apply(change);
    else if (this.#buffered.length < maxQueued) this.#buffered.push(change);
    else this.#markGap();
  }

  // ----------------------------------------------------------------------------------------------------------- inside

  get #isOver(): boolean {
    return this.#isClosed || this.#error !== null;
  }

  /** A value that cannot be decoded ends the watch. */
  #decode(queued: QueuedEvent, cursor: string): WatchEvent<T> {
    try {
      return eventOf(this.#ensemble, queued, cursor);
    } catch (error) {
      this.#queue.clear();
      this.fail(error as Error);
      throw error;
    }
  }

  #detach(): void {
    this.#removeAbortListener();
    this.#ports.watches.delete(this);
    this.#endPause();
    this.#notify();
  }

  /** From now on nothing is told before it has caught up. */
  #markGap(): void {
    this.#hasGap = true;
    this.#buffered ??= [];
  }

  async #run(): Promise<void> {
    while (!this.#isOver) {
      try {
        await this.#check(await this.#renew());
        if (this.#buffered === null) this.contactAtMs = this.#renewedAtMs;
        if (this.#queue.size === 0 && !this.#isOver) this.#cursor = this.#nextCursor();
        const versions = (after: string) =>
          this.#readPage({}, { after, reverse: false, limit: maxListed, values: false });
        if (this.#isSynced && !this.#isOver && (await this.#known.list(pagesPerRenewal, versions))) continue;
      } catch (error) {
        // Others pass: the cluster may have no leader now.
        if (error instanceof QuorateError && fatalCodes.has(error.code)) this.fail(error);
      }
      await this.#pause(renewMs);
    }
  }

  /** Catches up if the leader has counted changes that have not arrived. */
  async #check(renewal: Renewal): Promise<void> {
    const { watches } = this.#ports;
    const { epoch, count, position = 0 } = renewal;
    const isLive = this.#buffered === null && epoch === this.#epoch && renewal.history === this.#history;
    // Changes arrive, and the pacer delivers them. A gap between them shows then.
    if (isLive && this.#known.isComplete && this.#count > this.#countAtCheck && watches.hasBacklog(this)) {
      this.#countAtCheck = this.#count;
      return;
    }
    watches.deliver(this);
    if (epoch <= this.#epoch && renewal.history !== this.#history) this.#resetForNewEnsemble();
    const isBehind = (): boolean => this.#buffered !== null || epoch !== this.#epoch || this.#count < count;
    if (isLive && isBehind()) await this.#pause(maxChangeDelayMs);
    watches.deliver(this);
    if (isBehind()) await this.#catchUp(renewal);
    else {
      this.#advanceTo(position);
      this.#confirm(renewal);
    }
    this.#countAtCheck = this.#count;
  }

  /** All changes up to this renewal are in what is read now. Later ones are told by the leader. */
  async #catchUp(renewal: Renewal): Promise<void> {
    const { epoch, count } = renewal;
    const buffered = (this.#buffered ?? []).filter((change) => change.epoch === epoch && change.count > count);
    this.#count = Math.max(count, epoch === this.#epoch ? this.#count : 0, buffered.at(-1)?.count ?? 0);
    [this.#epoch, this.#history] = [epoch, renewal.history];
    this.#buffered = buffered;
    // There may be a gap among them already.
    this.#hasGap = new Set(buffered.map((change) => change.count)).size < this.#count - count;
    await this.#inherit(renewal);
    if (await this.#replay(renewal)) {
      this.#confirm(renewal);
      if (this.#mayLackOldWrites && (this.#hasGap || !(await this.#findOldWrites()))) return;
    } else if (!(await this.#compareAll(renewal))) return;
    this.#mayLackOldWrites = false;
    // Once more, in the next turn.
    if (this.#hasGap || this.#isOver) return;
    this.#buffered = null;
    if (!buffered.every((change) => this.#apply(change)) || this.#isSynced) return;
    this.#isSynced = true;
    this.#skipsInitialEntries = false;
    this.#enqueue("synced");
  }

  /** Takes the leader's word on the progress, if the queue has all changes up to this renewal. */
  #confirm({ history, position = 0, progress }: Renewal): void {
    const place = this.#place;
    if (place === null || place.history !== history || place.position < position || position < this.#comparedUpTo)
      return;
    this.#known.caughtUp();
    this.#progress = progress ?? null;
  }

  /** Asks a new leader for the last changes of the one before. If it has them all, its history leads on from there. */
  async #inherit({ epoch, history }: Renewal): Promise<void> {
    while (this.#progress !== null && this.#progress.epoch < epoch && this.#known.isComplete && history !== undefined) {
      this.#place = null;
      await this.#waitForReader();
      const newest = Math.max(
        this.#progress.newest,
        this.#newest.epoch === this.#progress.epoch ? this.#newest.seq : 0,
      );
      const { missed, ...response } = await this.#renew({ inherit: { ...this.#progress, newest } });
      if (missed === undefined || response.history !== history) return;
      if (!missed.every((change) => this.#apply({ ...decodeMissed(change), position: 0 }))) return;
      const frontier = missed.at(-1)?.position;
      this.#progress = frontier === undefined ? { epoch, frontier: 0, newest: 0 } : { ...this.#progress, frontier };
      this.#place = frontier === undefined ? { history, position: 0 } : null;
      this.#comparedUpTo = 0;
      this.#mayLackOldWrites = true;
    }
  }

  /** @returns false if not all differences could be told. */
  async #compareAll({ history, position = 0 }: Renewal): Promise<boolean> {
    [this.#place, this.#progress] = [null, null];
    await this.#waitJitter();
    // Who wants each change has to begin anew: one that came and went leaves no trace.
    if (!this.#known.isComplete || (this.#keepsEveryChange && this.#isSynced)) this.#reset();
    const gone = await this.#compare(() => true);
    if (gone === null) return false;
    const after = await this.#renew();
    // Until the deletes are told, no history leads on from here.
    this.#comparedUpTo = Infinity;
    try {
      this.#place = history === undefined ? null : { history, position };
      if ((after.position ?? 0) > position) await this.#replay(after);
      if (!(await this.#applyDeletes(gone))) return false;
      this.#comparedUpTo = after.position ?? 0;
    } finally {
      if (this.#comparedUpTo === Infinity) this.#place = null;
    }
    this.#confirm(after);
    return true;
  }

  /** Tells puts and deletes of earlier epochs that have appeared late. @returns false if it has to be done again. */
  async #findOldWrites(): Promise<boolean> {
    await this.#waitJitter();
    const isOld = (version: string): boolean => ballotOf(version).epoch < this.#epoch;
    const gone = await this.#compare(isOld);
    if (gone === null) return false;
    if (gone.length > 0 && (!(await this.#replay(await this.#renew())) || this.#hasGap)) return false;
    return this.#applyDeletes(gone.filter(({ version }) => isOld(version)));
  }

  async #waitJitter(): Promise<void> {
    if (this.#isSynced) await this.#pause(this.#ports.random.below(maxJitterMs));
  }

  /** A new ensemble has taken the name. It uses the same counts and versions for other writes. */
  #resetForNewEnsemble(): void {
    [this.#epoch, this.#place, this.#progress, this.#buffered] = [-1, null, null, []];
    [this.#newestArrived, this.#newest] = [{ epoch: 0, position: 0 }, zeroBallot];
    this.#reset();
  }

  #reset(): void {
    this.#known.clear();
    this.#queue.clear();
    this.#isSynced = false;
    this.#enqueue("reset");
  }

  /** Reads the leader's history up to the last change that was heard of. @returns false if it does not have all that was missed. */
  async #replay({ history, position = 0 }: Renewal): Promise<boolean> {
    if (this.#place === null || this.#place.history !== history) return false;
    const last = Math.max(position, this.#newestArrived.epoch === this.#epoch ? this.#newestArrived.position : 0);
    do {
      await this.#waitForReader();
      const response = await this.#renew({ since: this.#place.position });
      if (response.history !== history || response.missed === undefined) return false;
      if (!response.missed.every((change) => this.#apply(decodeMissed(change)))) return true;
      this.#advanceTo(response.position ?? 0);
      if (response.missed.length === 0) break;
    } while (this.#place.position < last);
    return true;
  }

  /** Tells the leader's entries that differ from the known ones. @returns those that it lacks; null if not all could be told. */
  async #compare(isWanted: (version: string) => boolean): Promise<MissingEntry[] | null> {
    const allGone: MissingEntry[] = [];
    const skipsEntries = this.#skipsInitialEntries;
    if (skipsEntries) this.#known.clear();
    await this.#waitForReader();
    for await (const { changed, gone } of differencesTo(
      this.#known.byKey,
      this.#values && !skipsEntries,
      this.#readPage,
    )) {
      for (const { key, version, value } of changed) {
        if (!isWanted(version)) continue;
        // After `cluster recover` the leader's version can be the older one.
        if (compareVersions(version, this.#known.byKey.get(key) ?? "") < 0) this.#known.set(key, "");
        if (skipsEntries) this.#known.set(key, version);
        else if (!this.#apply({ key, version, value: value && new Uint8Array(value), isDeleted: false, position: 0 }))
          return null;
      }
      for (const key of gone) allGone.push({ key, version: this.#known.byKey.get(key) ?? "" });
      await this.#waitForReader();
      if (this.#isOver) return null;
    }
    return allGone;
  }

  readonly #readPage = (bounds: Partial<Range>, options: PageOptions): Promise<ListPage> =>
    readPage(this.#ports.requests, this.#ensemble, { ...this.#range, ...bounds }, options, { timeoutMs });

  /** Call it after the replay. Otherwise a put from the history could follow the delete of its key. */
  async #applyDeletes(gone: readonly MissingEntry[]): Promise<boolean> {
    // Of a key that was written meanwhile, the changes themselves tell.
    const written = new Set(this.#buffered?.map(({ key }) => key));
    for (const { key, version } of gone) {
      if (written.has(key) || this.#known.byKey.get(key) !== version) continue;
      if (this.#queue.size >= maxQueued) await this.#waitForReader();
      if (!this.#apply({ key, version: "", value: null, isDeleted: true, position: 0 })) return false;
    }
    return true;
  }

  /** Waits until the reader has read enough, and lets the leader know meanwhile that this watch is still there. */
  async #waitForReader(): Promise<void> {
    do {
      if (this.#ports.clock.now() - this.#renewedAtMs >= renewMs) await this.#renew();
      if (this.#queue.size <= maxQueued / 2) return;
      await this.#pause(maxChangeDelayMs);
    } while (!this.#isOver);
  }

  /** @param change with position 0 if a comparison has found it. @returns false if it could not be told. */
  #apply(change: KeyChange): boolean {
    const { key, version, value, isDeleted, position } = change;
    if (this.#isOver) return false;
    const ballot = ballotOf(version);
    if (key === frontierKey) {
      if (this.#progress?.epoch === ballot.epoch) this.#progress = { ...this.#progress, frontier: ballot.seq };
      if (value !== null) this.#endPause();
      return true;
    }
    if (position > 0 && position <= (this.#place?.position ?? 0)) return true;
    // The reader is too slow: it is read again when there is room.
    if (this.#queue.size >= maxQueued && !this.#queue.replaces(key)) {
      this.#markGap();
      return false;
    }
    const isOld = this.#isKnown(key, version, isDeleted);
    this.#advanceTo(position);
    if (compareBallots(ballot, this.#newest) > 0) this.#newest = ballot;
    if (isOld) return true;
    this.#known.set(key, isDeleted ? null : version);
    this.#enqueue(change);
    return true;
  }

  /** Also when a new leader has only written it again. @param version empty if a comparison has not found the key. */
  #isKnown(key: string, version: string, isDeleted: boolean): boolean {
    const known = this.#known.byKey.get(key);
    if (known !== undefined) return version !== "" && compareVersions(version, known) <= 0;
    // Who has a cursor of this epoch has seen all entries of earlier ones.
    return this.#known.isComplete ? isDeleted : ballotOf(version).epoch < this.#epoch;
  }

  #advanceTo(position: number): void {
    if (this.#place !== null && position > this.#place.position)
      this.#place = { history: this.#place.history, position };
  }

  #enqueue(what: QueuedEvent["what"]): void {
    this.#queue.add(what, this.#exactPlace());
    this.#notify();
  }

  #notify(): void {
    this.#wake?.();
    this.#wake = null;
  }

  #nextCursor(): string {
    return this.#cursors.at(this.#exactPlace());
  }

  #exactPlace(): HistoryPlace | null {
    return !this.#mayLackOldWrites && (this.#place?.position ?? 0) >= this.#comparedUpTo ? this.#place : null;
  }

  async #renew(more: Partial<Pick<WatchRequest, "isOver" | "since" | "inherit">> = {}): Promise<Renewal> {
    const { requests, watches, clock } = this.#ports;
    const renewal = await watches.share(this.id + JSON.stringify(more), () => {
      const { prefix, end } = this.#range;
      const [lingerMs, latest] = [watches.lingerMs(this.id), !this.#keepsEveryChange];
      const value = toJsonBytes({
        id: this.id,
        start: startOf(this.#range),
        end,
        values: this.#values,
        latest,
        lingerMs,
        isOver: false,
        ...more,
      });
      const command = commandOf(this.#ensemble, "watch", prefix, { value });
      return requests.call(command, { timeoutMs: more.isOver === true ? closeTimeoutMs : timeoutMs }, (response) => {
        throwFailure(response, command);
        return { epoch: response.epoch, ...(fromJsonBytes(response.value) as WatchResponse) };
      });
    });
    this.#renewedAtMs = clock.now();
    return renewal;
  }

  async #pause(ms: number): Promise<void> {
    if (this.#isOver) return;
    const { clock } = this.#ports;
    await new Promise<void>((resolve) => {
      const timer = clock.setTimer(resolve, ms);
      this.#endPause = () => {
        clock.clearTimer(timer);
        resolve();
      };
    });
    this.#endPause = () => undefined;
  }
}

function decodeMissed(change: MissedChange): KeyChange {
  return { ...change, value: change.value === null ? null : Buffer.from(change.value, "base64") };
}
