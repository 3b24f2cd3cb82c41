/**
 * Expiring entries. Only the leader measures their lifetime, with its monotonic clock. It replicates a tombstone for an expired entry like any other
 * delete, so a client sees the key as absent only after a quorum has that tombstone (decision 0020).
 *
 * A new leader does not know when entries were written, so it gives each one its full lifetime from the start of its epoch.
 */
import { expiryIn, isExpiring, valueIn, withExpiry } from "#machines/protocol/expiry";
import type { StoredObject } from "#machines/protocol/object";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import type { PeerObjects } from "../../consensus/objects.ts";
import type { Decision, ExpiryPolicy, LeaderContext } from "../../consensus/feature-interfaces.ts";
import type { Operation } from "../../consensus/leader/operation.ts";
import { invalidArgument, refused, type Result, unavailable } from "../../consensus/leader/results.ts";

export interface ExpiryPorts {
  readonly clock: Clock;
  readonly objects: PeerObjects;
  settings(): Settings;
  /** Whether the leader has synced with a quorum. */
  isServing(): boolean;
  /** Whether a session is still valid. @param ttlMs the lifetime to assume if this leader has seen no renewal of the session. */
  isSessionAlive(name: string, ttlMs: number): boolean;
  /**
   * No entry expires while this is true, which is while a new leader completes the commits of its predecessor. An expiry's tombstone would have a
   * newer version than such a commit's write, and that write would be lost.
   */
  isPaused?(): boolean;
  readonly submit: LeaderContext["submit"];
}

/** The presence of this key marks an ensemble that may hold expiring entries. Only then does a new leader scan for them. */
export const markerKey = "\u0000expiring";

const stepMs = 100;
/** The most deletions that run at a time, so that clients' requests are served between them. */
const maxAtOnce = 128;
/** The number of entries that a new leader's scan reads between two pauses. */
const readAtOnce = 100;
const readPauseMs = 10;

/** The conditions under which an entry expires. */
interface ExpiryTime {
  /** The deadline on the leader's clock, or null if the entry expires only with its session. */
  readonly atMs: number | null;
  readonly session: string;
  readonly sessionTtlMs: number;
}

export class Expiries implements ExpiryPolicy {
  readonly #ports: ExpiryPorts;
  readonly #sinceMs: number;
  readonly #entries = new Map<string, ExpiryTime>();
  /** Two indexes of the expiring keys: by the `stepMs` interval in which their deadline falls, and by their session. */
  readonly #bySteps = new Map<number, Set<string>>();
  readonly #bySession = new Map<string, Set<string>>();
  /**
   * The sets of expired keys that are being deleted, each with an iterator at its next key. Deletion is spread over several turns, so that it does
   * not block requests.
   */
  readonly #overdue = new Map<Set<string>, Iterator<string>>();
  readonly #deleting = new Set<string>();
  /** Expired keys whose deletion has failed. The next timer step tries them again. */
  #retries = new Set<string>();
  #nextStep: number;
  #timer: TimerHandle | null = null;
  #isWorkDue = false;
  #hasMarker = false;
  #isClosed = false;

  constructor(ports: ExpiryPorts) {
    this.#ports = ports;
    this.#sinceMs = ports.clock.now();
    this.#nextStep = stepOf(this.#sinceMs);
  }

  /** Scans for the expiring entries of earlier epochs, as soon as this leader has synced with a quorum. */
  start(): void {
    const { clock, objects, isServing } = this.#ports;
    if (this.#isClosed) return;
    if (!isServing()) return void clock.setTimer(() => this.start(), stepMs);
    if (objects.read(markerKey).kind === "absent") return;
    this.#hasMarker = true;
    this.#scan(null);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
  }

  /** Whether the entry has expired. The leader must then delete it before it reports the key as absent. */
  isExpired({ key, value }: StoredObject): boolean {
    if (!isExpiring(value) || this.#ports.isPaused?.() === true) return false;
    const due = this.#entries.get(key) ?? this.#dueOf(value, this.#sinceMs);
    return this.#hasEnded(due);
  }

  #hasEnded(due: ExpiryTime | null): boolean {
    if (due === null) return false;
    return (due.atMs !== null && this.#ports.clock.now() >= due.atMs) || !this.#isSessionAlive(due);
  }

  /**
   * Writes the marker key before the ensemble's first expiring entry, so that later leaders know that they have to scan.
   * @returns true if the write has to wait. `then` is called later, with null or with a refusal.
   */
  delaysWrite(value: Uint8Array | null, then: (failed: Result | null) => void): boolean {
    if (this.#hasMarker || !isExpiring(value)) return false;
    this.#ports.submit({ key: markerKey, op: "put", value: new Uint8Array() }, (result) => {
      this.#hasMarker ||= result.code === "ok";
      then(result.code === "ok" ? null : unavailable("the write was not begun; ask again"));
    });
    return true;
  }

  /** Starts the lifetime of the key's value. It is called when a write begins, and again when that write has a quorum. */
  written(key: string, value: Uint8Array | null): void {
    if (this.#entries.size === 0 && !isExpiring(value)) return;
    this.#set(key, this.#dueOf(value, this.#ports.clock.now()));
  }

  /** Returns the value as a client receives it: with the remaining lifetime, and a flag if it belongs to a session, so that backups can omit it. */
  visibleValue({ key, value }: Pick<StoredObject, "key" | "value">): Uint8Array | null {
    if (!isExpiring(value)) return value;
    const due = this.#entries.get(key) ?? this.#dueOf(value, this.#sinceMs);
    if (due === null) return valueIn(value);
    const { atMs, session } = due;
    const ttlMs = atMs === null ? 0 : Math.max(1, Math.round(atMs - this.#ports.clock.now()));
    // A client that knows a session's name can end it, so readers learn only that the entry has a session.
    return withExpiry({ ttlMs, session: session && "hidden", sessionTtlMs: 0 }, valueIn(value));
  }

  /** Returns the keys of the entries that expire with this session, as far as this leader's scan has found them. */
  entriesOf(session: string): Iterable<string> {
    return this.#bySession.get(session) ?? [];
  }

  #isSessionAlive({ session, sessionTtlMs }: ExpiryTime): boolean {
    return session === "" || this.#ports.isSessionAlive(session, sessionTtlMs);
  }

  #dueOf(value: Uint8Array | null, fromMs: number): ExpiryTime | null {
    const expiry = expiryIn(value);
    if (expiry === null) return null;
    const { ttlMs, session, sessionTtlMs } = expiry;
    // The lifetime is extended by the allowed drift, so that a fast clock on the leader expires nothing early.
    const atMs = ttlMs === 0 ? null : fromMs + ttlMs * (1 + this.#ports.settings().clockDrift);
    return { atMs, session, sessionTtlMs };
  }

  #set(key: string, due: ExpiryTime | null): void {
    const before = this.#entries.get(key);
    if (before !== undefined) {
      this.#entries.delete(key);
      if (before.atMs !== null) remove(this.#bySteps, stepOf(before.atMs), key);
      remove(this.#bySession, before.session, key);
    }
    if (due === null) return;
    this.#entries.set(key, due);
    if (due.atMs !== null) add(this.#bySteps, stepOf(due.atMs), key);
    // A new leader's scan can find an entry whose deadline is in an interval that the timer has already processed, so queue it as a retry.
    if (due.atMs !== null && stepOf(due.atMs) < this.#nextStep) this.#retries.add(key);
    if (due.session !== "") add(this.#bySession, due.session, key);
    if (this.#timer === null && !this.#isClosed) {
      this.#nextStep = Math.min(this.#nextStep, stepOf(this.#ports.clock.now()));
      this.#timer = this.#ports.clock.setTimer(() => this.#step(), stepMs);
    }
  }

  #step(): void {
    const { clock } = this.#ports;
    this.#timer = this.#entries.size === 0 ? null : clock.setTimer(() => this.#step(), stepMs);
    const step = stepOf(clock.now());
    // After a long pause, iterating over the intervals that have keys is cheaper than iterating over all elapsed intervals.
    if (step - this.#nextStep > this.#bySteps.size) {
      for (const [of, keys] of this.#bySteps) if (of < step) this.#markOverdue(keys);
    } else for (let of = this.#nextStep; of < step; of += 1) this.#markOverdue(this.#bySteps.get(of));
    this.#nextStep = step;
    this.#markOverdue(this.#retries);
    this.#retries = new Set();
    for (const keys of this.#bySession.values()) {
      const [first = ""] = keys;
      const due = this.#entries.get(first);
      if (due !== undefined && !this.#isSessionAlive(due)) this.#markOverdue(keys);
    }
    this.#work();
  }

  #markOverdue(keys: Set<string> | undefined): void {
    if (keys !== undefined && keys.size > 0 && !this.#overdue.has(keys)) this.#overdue.set(keys, keys.values());
  }

  #work(): void {
    this.#isWorkDue = false;
    let left = maxAtOnce - this.#deleting.size;
    for (const [keys, rest] of this.#overdue) {
      while (this.#overdue.has(keys)) {
        if (left === 0 || this.#isClosed) return;
        left -= 1;
        const next = rest.next();
        if (next.done === true) this.#overdue.delete(keys);
        else this.#delete(next.value);
      }
    }
  }

  #delete(key: string): void {
    if (this.#deleting.has(key)) return;
    this.#deleting.add(key);
    this.#ports.submit({ key }, () => {
      this.#deleting.delete(key);
      if (this.#hasEnded(this.#entries.get(key) ?? null)) this.#retries.add(key);
      if (this.#overdue.size === 0 || this.#isWorkDue) return;
      // The next deletions start in a later turn, so that waiting requests run first.
      this.#isWorkDue = true;
      this.#ports.clock.defer(() => this.#work());
    });
  }

  #scan(after: string | null): void {
    const { clock, objects } = this.#ports;
    objects.leaves(after, readAtOnce).then(
      (leaves) => {
        const last = leaves.at(-1);
        if (this.#isClosed || last === undefined) return;
        for (const { key } of leaves) {
          if (this.#entries.has(key)) continue;
          const read = objects.read(key);
          if (read.kind === "found" && isExpiring(read.object.value))
            this.#set(key, this.#dueOf(read.object.value, this.#sinceMs));
        }
        clock.setTimer(() => this.#scan(last.key), readPauseMs);
      },
      // If the tree is damaged, the scan just stops. The next read of an affected key detects the damage and starts the repair.
      () => undefined,
    );
  }
}

/** Decides a `touch` operation, which gives an entry a new TTL and keeps its value, version and session. */
export function decideTouch({ request }: Operation, object: StoredObject | null): Decision {
  if (object === null || object.value === null) return { result: refused("the key is absent", object) };
  const wanted = expiryIn(request.value);
  if (wanted === null) return { result: invalidArgument("the expiry is malformed") };
  const before = expiryIn(object.value) ?? { session: "", sessionTtlMs: 0 };
  const value = withExpiry({ ...before, ttlMs: wanted.ttlMs }, valueIn(object.value));
  const { version } = object;
  return { result: { code: "ok", value: null, version, message: "" }, value, version, space: "rewrites" };
}

function stepOf(ms: number): number {
  return Math.floor(ms / stepMs);
}

function add<K>(sets: Map<K, Set<string>>, of: K, key: string): void {
  const keys = sets.get(of);
  if (keys === undefined) sets.set(of, new Set([key]));
  else keys.add(key);
}

function remove<K>(sets: Map<K, Set<string>>, of: K, key: string): void {
  const keys = sets.get(of);
  keys?.delete(key);
  if (keys?.size === 0) sets.delete(of);
}
