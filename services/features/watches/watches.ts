/**
 * Who watches which keys. A leader tells watchers of a change once a quorum has it, in the order of the writes of each key.
 *
 * A change can be lost on its way. Watchers count what they receive, and compare with the count in the answer to each renewal. If they differ, they
 * ask the history. If that does not have the changes, they compare all keys.
 */
import {
  frontierKey,
  type KeyChange,
  maxLingerMs,
  type Progress,
  readWatchRequest,
  type WatchAnswer,
  type WatchRequest,
} from "#machines/protocol/watch";
import { isData, toJsonBytes } from "#machines/protocol/lock";
import type { StoredObject } from "#machines/protocol/object";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import { type Result, unavailable, versionOf } from "../../consensus/leader/results.ts";
import { FanOut, type Receiver, shownTo, type WatchFilter } from "./fan-out.ts";
import { History } from "./history.ts";
import type { Operation } from "../../consensus/leader/operation.ts";
import { inheritedChanges, type InheritedPorts } from "./inherited-changes.ts";
import { watchedKey } from "./recent-writes.ts";
import { PerUserLimit } from "../../runtime/per-user-limit.ts";
import type { InFlight } from "../../runtime/in-flight.ts";

/** In the place of a value: it was deleted since its time was over. */
const expired = Uint8Array.of(1);

export interface WatchPorts extends InheritedPorts {
  readonly clock: Clock;
  /** The seq of the last write that was begun, and by key those that no quorum has yet. */
  seq(): number;
  readonly unsettled: Pick<InFlight<string, number>, "keys" | "values">;
  /** Calls `then` when the leader has seen each of its keys. */
  whenLoaded(operation: Operation, then: () => void): void;
  /** Writes a key of the leader's own. */
  write(op: "put" | "delete", key: string): void;
  /** Answers with the authority of a read. */
  answer(operation: Operation, answer: Result): void;
  /** Finds out what became of a write in doubt. */
  repairKey(key: string): void;
}

interface Watcher extends Receiver {
  readonly user: string;
  untilMs: number;
}

/** Watchers that were not renewed for so long are gone. */
const keptMs = 10_000;
/** Of one user. */
const maxWatchers = 10_000;
/** The history goes on for so long after the last renewal: a watcher may come back with a cursor. */
const historyMs = 600_000;
/** Watchers get the frontier after so many bytes of writes, so that the next leader still has all writes behind it. */
const frontierBytes = 512 * 1024;
const writeOverhead = 250;

export class Watches {
  readonly #ports: WatchPorts;
  readonly #watchers = new Map<string, Watcher>();
  readonly #shares = new PerUserLimit(maxWatchers);
  readonly #fanOut: FanOut;
  #timer: TimerHandle | null = null;
  /** Null while nobody needs it. */
  #history: History | null = null;
  #bytesSinceFrontier = 0;
  #historyUntilMs: number;
  /** With the time, since another cluster can have the same epoch. */
  readonly #historyName: string;
  #position = 0;

  constructor(ports: WatchPorts) {
    this.#ports = ports;
    this.#fanOut = new FanOut(ports.clock, ports.epoch);
    ports.objects.recent.lead();
    this.#historyUntilMs = ports.clock.now() + historyMs;
    this.#historyName = `${ports.epoch.toString(36)}-${Math.floor(ports.clock.wall()).toString(36)}`;
  }

  close(): void {
    this.#sendFrontier(true);
    this.#fanOut.flush();
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#watchers.clear();
    this.#history = null;
  }

  watch(operation: Operation): void {
    const { request, user = "" } = operation;
    const { key, value } = request;
    const wanted = readWatchRequest(value);
    if (wanted === null || operation.sendChange === undefined)
      return operation.respond({
        code: "INVALID_ARGUMENT",
        value: null,
        version: "",
        message: "the watch is malformed",
      });
    const { id, start, end, values, latest = false, isOver } = wanted;
    const filter = { prefix: key, start, end, values, latest };
    if (isOver) this.#drop(id);
    else {
      const watcher = this.#watchers.get(id) ?? this.#add(id, user, operation.sendChange);
      if (watcher === null) return operation.respond(unavailable("there are too many watchers"));
      // Now: this request may come from somebody else, and its answer counts these changes.
      this.#fanOut.send(watcher);
      // This request is the one whose rights were checked.
      this.#fanOut.subscribe(watcher, filter);
      watcher.send = operation.sendChange;
      watcher.lingerMs = Math.min(wanted.lingerMs ?? 0, maxLingerMs);
      watcher.untilMs = this.#ports.clock.now() + keptMs;
      this.#keepHistory();
    }
    return this.#answer(operation, wanted, filter);
  }

  /** Null if the user has too many. */
  #add(id: string, user: string, send: Watcher["send"]): Watcher | null {
    if (!this.#shares.acquire(user)) return null;
    const watcher = { id, user, send, count: this.#fanOut.nextCount(), lingerMs: 0, untilMs: 0 };
    this.#watchers.set(id, watcher);
    // A write in doubt would hold the frontier back.
    if (this.#watchers.size === 1) for (const open of this.#ports.unsettled.keys()) this.doubted(open);
    return watcher;
  }

  #answer(operation: Operation, { id, since, inherit }: WatchRequest, filter: WatchFilter): void {
    const show = (change: KeyChange) => shownTo(filter, change);
    const answer = (missed?: Pick<WatchAnswer, "missed" | "position"> | null): void => {
      const watcher = this.#watchers.get(id);
      // The count must include all changes up to the position. Some may have come while the inherited ones were settled.
      if (watcher !== undefined) this.#fanOut.send(watcher);
      const body: WatchAnswer = {
        count: watcher?.count ?? 0,
        history: this.#historyName,
        position: this.#position,
        progress: this.#progress(),
        ...missed,
      };
      this.#ports.answer(operation, { code: "ok", value: toJsonBytes(body), version: "", message: "" });
    };
    if (inherit === undefined)
      return answer(since === undefined ? null : this.#history?.after(since, show, this.#ports.maxReplyBytes()));
    return this.#ports.whenLoaded(operation, () =>
      inheritedChanges(this.#ports, inherit, show, operation.deadline, (found) =>
        found !== null && "failed" in found ? operation.respond(found.failed) : answer(found),
      ),
    );
  }

  /** Somebody watches, so the history goes on, and all members keep their last writes. */
  #keepHistory(): void {
    const { objects, clock, write } = this.#ports;
    this.#history ??= new History(this.#position);
    this.#historyUntilMs = clock.now() + historyMs;
    this.#forgetLater();
    if (!objects.recent.isWatched) write("put", watchedKey);
  }

  /** A quorum has this object. */
  settled(object: StoredObject, isExpired: boolean): void {
    const { key, version } = object;
    if (!isData(key)) return;
    // The watchers of the leader before may come.
    if (this.#position === 0 && this.#ports.objects.recent.isWatched) this.#history ??= new History(0);
    this.#position += 1;
    if (this.#history === null) return;
    const isDeleted = object.value === null;
    const value = isDeleted ? (isExpired ? expired : null) : this.#ports.shown(object);
    const change = { key, version, isDeleted, value, position: this.#position };
    this.#history.add(change);
    this.#forgetLater();
    this.#fanOut.add(change);
  }

  /** Answers at once, unless it is a client's write and many changes wait to be sent. */
  answerWhenSent(operation: Operation, answer: Result): void {
    const { user, request } = operation;
    if (this.#fanOut.isBehind && user !== undefined && request.op !== "get" && isData(request.key))
      this.#fanOut.whenSent(() => operation.respond(answer));
    else operation.respond(answer);
  }

  /** The leader begins to send this object. */
  written({ key, value }: StoredObject): void {
    this.#bytesSinceFrontier += writeOverhead + key.length + (value?.length ?? 0);
    if (this.#bytesSinceFrontier > frontierBytes) this.#sendFrontier(false);
  }

  /** Of a watch that has all changes so far. */
  #progress(): Progress {
    const { epoch, seq, unsettled } = this.#ports;
    let frontier = seq();
    for (const open of unsettled.values()) frontier = Math.min(frontier, open - 1);
    return { epoch, frontier, newest: seq() };
  }

  #sendFrontier(isLast: boolean): void {
    this.#bytesSinceFrontier = 0;
    if (this.#watchers.size === 0) return;
    const { epoch, frontier: seq } = this.#progress();
    const value = isLast ? Uint8Array.of(1) : null;
    const change = {
      key: frontierKey,
      version: versionOf({ epoch, seq }),
      isDeleted: true,
      value,
      position: this.#position,
    };
    this.#fanOut.add(change);
  }

  doubted(key: string): void {
    if (this.#watchers.size > 0) this.#ports.clock.defer(() => this.#ports.repairKey(key));
  }

  #drop(id: string): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    this.#fanOut.unsubscribe(watcher);
    this.#shares.release(watcher.user);
    this.#watchers.delete(id);
  }

  #forget(): void {
    const now = this.#ports.clock.now();
    for (const [id, { untilMs }] of this.#watchers) if (untilMs < now) this.#drop(id);
    this.#timer = null;
    if (this.#historyUntilMs >= now) return this.#forgetLater();
    this.#history = null;
    return this.#ports.write("delete", watchedKey);
  }

  #forgetLater(): void {
    this.#timer ??= this.#ports.clock.setTimer(() => this.#forget(), keptMs);
  }
}
