/** The open watches of a client. Watches of the same keys share an id, so the leader sends each change once. */
import type { Clock } from "#machines/protocol/ports";
import { type Change, compareVersions, maxLingerMs, type WatchResponse } from "#machines/protocol/watch";
import { Pacer } from "../../../runtime/pacer.ts";
import { closed } from "../../../rpc/call-errors.ts";

export type Renewal = WatchResponse & { readonly epoch: number };

interface Watcher {
  readonly id: string;
  /** Equal for watches that can share an id. */
  readonly selection?: string;
  /** Many events wait for its reader. */
  readonly isReaderBehind?: boolean;
  /** @param isReplaced a newer change of the key follows in this turn, and none is missing in between. */
  receive(change: Change, isReplaced?: boolean): void;
  fail(error: Error): void;
}

/** A list of changes, which all watches of an id share. */
interface Link {
  readonly change: Change;
  isReplaced: boolean;
  next: Link | null;
}

/** The watches of one id. */
interface Group {
  readonly all: Set<Watcher>;
  /** Those without a backlog. */
  upToDate: Set<Watcher>;
  last: Link | null;
  /** Of the last changes without a gap. */
  readonly lastByKey: Map<string, Link>;
}

/** If more watches share an id, they get their changes at this pace. The program's other work runs between them. */
const maxUnpacedWatches = 4;
const pace = { perMs: 2, maxBurst: 64, maxTokens: 1000 };
/** `lastByKey` begins anew after so many changes: it keeps them all in memory. */
const maxLinks = 256;

export class OpenWatches {
  readonly #clock: Clock;
  readonly #pacer: Pacer<Watcher>;
  readonly #byId = new Map<string, Group>();
  readonly #idBySelection = new Map<string, string>();
  readonly #unsent = new Map<string, Promise<Renewal>>();
  /** The first change that has arrived for a watch, and waits for the pacer. */
  readonly #backlogs = new Map<Watcher, Link>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#pacer = new Pacer(clock, pace, (watch) => this.deliver(watch));
  }

  /** Renewals of the same name in one turn become one request. */
  share(name: string, send: () => Promise<Renewal>): Promise<Renewal> {
    const renewal =
      this.#unsent.get(name) ??
      new Promise<void>((resolve) => this.#clock.defer(resolve)).then(() => {
        this.#unsent.delete(name);
        return send();
      });
    this.#unsent.set(name, renewal);
    return renewal;
  }

  idOf(selection: string): string | undefined {
    return this.#idBySelection.get(selection);
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  add(watch: Watcher): void {
    const group = this.#byId.get(watch.id) ?? { all: new Set(), upToDate: new Set(), last: null, lastByKey: new Map() };
    group.all.add(watch);
    group.upToDate.add(watch);
    this.#byId.set(watch.id, group);
    if (watch.selection !== undefined) this.#idBySelection.set(watch.selection, watch.id);
  }

  delete(watch: Watcher): void {
    const group = this.#byId.get(watch.id);
    this.#backlogs.delete(watch);
    group?.upToDate.delete(watch);
    if (group?.all.delete(watch) !== true || group.all.size > 0) return;
    this.#byId.delete(watch.id);
    if (watch.selection !== undefined) this.#idBySelection.delete(watch.selection);
  }

  receive(change: Change): void {
    const group = this.#byId.get(change.id);
    if (group === undefined) return;
    const { all, upToDate } = group;
    const link = append(group, change);
    if (all.size <= maxUnpacedWatches) return upToDate.forEach((watch) => watch.receive(change));
    group.upToDate = new Set();
    for (const watch of upToDate) {
      this.#backlogs.set(watch, link);
      this.#pacer.add(watch);
    }
  }

  /** How long the leader may collect changes: a tenth of the time that they take to reach all watches of this id. Slow readers can wait longer. */
  lingerMs(id: string): number {
    const all = this.#byId.get(id)?.all ?? new Set();
    for (const watch of all) if (watch.isReaderBehind !== true) return Math.floor(all.size / pace.perMs / 10);
    return maxLingerMs;
  }

  hasBacklog(watch: Watcher): boolean {
    return this.#backlogs.has(watch);
  }

  /** Gives a watch its backlog now. */
  deliver(watch: Watcher): void {
    const first = this.#backlogs.get(watch);
    if (first === undefined) return;
    this.#backlogs.delete(watch);
    this.#byId.get(watch.id)?.upToDate.add(watch);
    for (let link: Link | null = first; link !== null; link = link.next) watch.receive(link.change, link.isReplaced);
  }

  close(): void {
    for (const { all } of this.#byId.values()) for (const watch of all) watch.fail(closed());
    this.#pacer.clear();
  }
}

function append(group: Group, change: Change): Link {
  const { all, upToDate, last, lastByKey } = group;
  const link: Link = { change, isReplaced: false, next: null };
  group.last = link;
  const follows = last?.change.epoch === change.epoch && last.change.count + 1 === change.count;
  const hasBacklog = upToDate.size < all.size;
  if (lastByKey.size > 0 && (!hasBacklog || !follows || change.count % maxLinks === 0)) lastByKey.clear();
  if (!hasBacklog || last === null) return link;
  last.next = link;
  const before = lastByKey.get(change.key);
  // A leader that repairs a key tells its version again. That replaces nothing.
  if (before !== undefined) before.isReplaced = compareVersions(change.version, before.change.version) > 0;
  lastByKey.set(change.key, link);
  return link;
}
