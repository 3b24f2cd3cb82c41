/**
 * Entries that expire. The leader measures their time, and only with its own clock that never jumps. When the time of an entry is over, the leader
 * deletes it like any other: an answer says that it is gone only once a quorum knows (docs/decisions/0020-expiry.md).
 *
 * A new leader does not know when entries were written. It gives each one its full time from the moment at which it began to serve.
 */
import { expiryIn, isExpiring, valueIn, withExpiry } from "#machines/protocol/expiry";
import type { StoredObject } from "#machines/protocol/object";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import type { PeerObjects } from "../../consensus/objects.ts";
import { type Result, unavailable } from "../../consensus/leader/results.ts";

export interface ExpiryPorts {
  readonly clock: Clock;
  readonly objects: PeerObjects;
  settings(): Settings;
  /** Whether this leader has read a majority, and no change of members is under way. */
  isSettled(): boolean;
  /** @param ttlMs of a session that this leader has not heard of yet. */
  isSessionAlive(name: string, ttlMs: number): boolean;
  /** Looks at a key as a read does, which deletes what is overdue. */
  look(key: string, done: () => void): void;
  /** Writes a key of the leader's own. */
  put(key: string, answer: (answer: Result) => void): void;
}

/** An ensemble that has this key may hold entries that expire: a new leader looks for them. */
export const markerKey = "\u0000expiring";

const stepMs = 100;
/** Deletions at a time. Requests of clients run between them. */
const maxAtOnce = 128;
/** Entries read between two pauses, when a new leader looks for those that expire. */
const readAtOnce = 100;
const readPauseMs = 10;

/** When an entry ends. */
interface ExpiryTime {
  /** Null: with its session only. */
  readonly atMs: number | null;
  readonly session: string;
  readonly sessionTtlMs: number;
}

export class Expiries {
  readonly #ports: ExpiryPorts;
  readonly #sinceMs: number;
  readonly #entries = new Map<string, ExpiryTime>();
  /** Keys by the step in which they end, and by their session. */
  readonly #bySteps = new Map<number, Set<string>>();
  readonly #bySession = new Map<string, Set<string>>();
  /** Sets of keys, and how far each was worked through. A million keys are not even counted in one turn. */
  readonly #overdue = new Map<Set<string>, Iterator<string>>();
  readonly #looking = new Set<string>();
  /** Could not be deleted: the next step tries again. */
  #again = new Set<string>();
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

  /** Looks for entries that an earlier leader accepted, once this leader has all that others have. */
  start(): void {
    const { clock, objects, isSettled } = this.#ports;
    if (this.#isClosed) return;
    if (!isSettled()) return void clock.setTimer(() => this.start(), stepMs);
    if (objects.read(markerKey).kind === "absent") return;
    this.#hasMarker = true;
    this.#find(null);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
  }

  /** Whether its time is over. Then it must be deleted before anybody is told so. */
  isOver({ key, value }: StoredObject): boolean {
    if (!isExpiring(value)) return false;
    const due = this.#entries.get(key) ?? this.#dueOf(value, this.#sinceMs);
    return this.#hasEnded(due);
  }

  #hasEnded(due: ExpiryTime | null): boolean {
    if (due === null) return false;
    return (due.atMs !== null && this.#ports.clock.now() >= due.atMs) || !this.#isSessionAlive(due);
  }

  /**
   * Before the first entry that expires, others must be able to see that there are some.
   * @returns true when `then` is called later, with null or why it failed.
   */
  needsMarker(value: Uint8Array | null, then: (failed: Result | null) => void): boolean {
    if (this.#hasMarker || !isExpiring(value)) return false;
    this.#ports.put(markerKey, (answer) => {
      this.#hasMarker ||= answer.code === "ok";
      then(answer.code === "ok" ? null : unavailable("the write was not begun; ask again"));
    });
    return true;
  }

  /** Its time begins: when a write begins, and once more when a quorum has it. */
  written(key: string, value: Uint8Array | null): void {
    if (this.#entries.size === 0 && !isExpiring(value)) return;
    this.#set(key, this.#dueOf(value, this.#ports.clock.now()));
  }

  /** What a client gets to see: the value with the time that it has left. Copies leave out what ends with a session. */
  shown({ key, value }: Pick<StoredObject, "key" | "value">): Uint8Array | null {
    if (!isExpiring(value)) return value;
    const due = this.#entries.get(key) ?? this.#dueOf(value, this.#sinceMs);
    if (due === null) return valueIn(value);
    const { atMs, session } = due;
    const ttlMs = atMs === null ? 0 : Math.max(1, Math.round(atMs - this.#ports.clock.now()));
    // Whoever knows the name of a session can end it. So readers learn only that there is one.
    return withExpiry({ ttlMs, session: session && "hidden", sessionTtlMs: 0 }, valueIn(value));
  }

  /** The keys of the entries that end with this session, as far as this leader has found them. */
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
    // This clock may run fast: nothing ends early by another one.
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
    // A new leader can find an entry after its step.
    if (due.atMs !== null && stepOf(due.atMs) < this.#nextStep) this.#again.add(key);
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
    // After a long pause there may be more steps than keys.
    if (step - this.#nextStep > this.#bySteps.size) {
      for (const [of, keys] of this.#bySteps) if (of < step) this.#end(keys);
    } else for (let of = this.#nextStep; of < step; of += 1) this.#end(this.#bySteps.get(of));
    this.#nextStep = step;
    this.#end(this.#again);
    this.#again = new Set();
    for (const keys of this.#bySession.values()) {
      const [first = ""] = keys;
      const due = this.#entries.get(first);
      if (due !== undefined && !this.#isSessionAlive(due)) this.#end(keys);
    }
    this.#work();
  }

  #end(keys: Set<string> | undefined): void {
    if (keys !== undefined && keys.size > 0 && !this.#overdue.has(keys)) this.#overdue.set(keys, keys.values());
  }

  #work(): void {
    this.#isWorkDue = false;
    let left = maxAtOnce - this.#looking.size;
    for (const [keys, rest] of this.#overdue) {
      while (this.#overdue.has(keys)) {
        if (left === 0 || this.#isClosed) return;
        left -= 1;
        const next = rest.next();
        if (next.done === true) this.#overdue.delete(keys);
        else this.#look(next.value);
      }
    }
  }

  #look(key: string): void {
    if (this.#looking.has(key)) return;
    this.#looking.add(key);
    this.#ports.look(key, () => {
      this.#looking.delete(key);
      if (this.#hasEnded(this.#entries.get(key) ?? null)) this.#again.add(key);
      if (this.#overdue.size === 0 || this.#isWorkDue) return;
      // In a turn of its own: requests that wait come first.
      this.#isWorkDue = true;
      this.#ports.clock.defer(() => this.#work());
    });
  }

  #find(after: string | null): void {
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
        clock.setTimer(() => this.#find(last.key), readPauseMs);
      },
      // Whoever reads a damaged tree notices it, and repairs it.
      () => undefined,
    );
  }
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
