/** What clients ask a leader about locks and counters, from their bytes to the answer. */
import { allKeys, coversKey, keyScope, missingRight } from "#machines/protocol/access";
import type { Ballot } from "#machines/protocol/ballot";
import { QuorateError } from "#machines/protocol/errors";
import { isName } from "#machines/protocol/identifiers";
import { valueIn } from "#machines/protocol/expiry";
import {
  decodeGuarded,
  isHoldable,
  kindOfLock,
  type LockCommand,
  type LockKind,
  lockPermits,
  nameOfLock,
  readLockCommand,
  readRenewal,
  toJsonBytes,
} from "#machines/protocol/lock";
import { type ClientRequest, type ResponseCode, responseCodes } from "#machines/protocol/messages";
import { valueTooLarge } from "#machines/protocol/object";
import type { Clock } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import type { LocksReport } from "#machines/protocol/trace";
import { type Result, lockLost, unavailable } from "../../consensus/leader/results.ts";
import { addTo, countIn } from "./counter.ts";
import type { Operation } from "../../consensus/leader/operation.ts";
import { Locks } from "./locks.ts";
import { SessionRights } from "./session-rights.ts";

export interface LockOperationsPorts {
  readonly clock: Clock;
  readonly epoch: number;
  settings(): Settings;
  /** Most bytes of values in one answer. */
  maxReplyBytes(): number;
  /** The keys of the entries that end with this session. */
  entriesOf(session: string): Iterable<string>;
  /** An operation of the leader's own, in the lane of its key. */
  submit(request: Partial<ClientRequest> & { readonly key: string }, answer: (answer: Result) => void): void;
}

/** What to answer, after this was written, if anything: null removes the object. */
interface Decision {
  readonly answer: Result;
  readonly value?: Uint8Array | null;
  written?(isDone: boolean): void;
}

const malformed = refusal("INVALID_ARGUMENT", "the command about a lock is malformed");

export class LockOperations {
  readonly #ports: LockOperationsPorts;
  /** Nothing is kept while nobody uses locks. */
  #made: Locks | null = null;
  readonly #sweeping = new Set<string>();
  readonly #sinceMs: number;
  readonly #rights: SessionRights;

  constructor(ports: LockOperationsPorts) {
    this.#ports = ports;
    this.#sinceMs = ports.clock.now();
    this.#rights = new SessionRights({ ...ports, claimedBy: (session) => this.#locks.claimedBy(session) });
  }

  close(): void {
    this.#made?.close();
  }

  /** Undefined while nobody has used a lock in this epoch. */
  report(): LocksReport | undefined {
    return this.#made?.report();
  }

  renew({ request, sendGrant = () => undefined, user = "", writable }: Operation): Result {
    const { key, value } = request;
    const renewal = readRenewal(value);
    const session = nameOfLock(key);
    if (renewal === null || kindOfLock(key) !== "session" || !isName(session)) return malformed;
    const prefixes = writable?.() ?? allKeys;
    const lacking = this.#rights.lacking(session, renewal, prefixes);
    if (lacking !== null) return forbidden(user, request.ensemble, lacking);
    const renewed = this.#locks.renew(session, renewal, sendGrant, user, writable);
    if (renewed === null) return unavailable("there are too many sessions; ask again later");
    return ok(prefixes === allKeys ? renewed : { ...renewed, writable: prefixes });
  }

  /** Who holds a lock, or what a counter has counted. */
  #look(key: string, present: Uint8Array | null, cursor: string): Decision {
    if (kindOfLock(key) === "counter") return { answer: ok({ state: "counted", count: countIn(present) }) };
    if (!isHoldable(key)) return { answer: malformed };
    return { answer: ok(this.#locks.holdersOf(key, present, cursor)), ...this.#locks.removeEnded(key) };
  }

  /** @param ballot what a write in this turn will have. */
  decide({ request, user = "", writable }: Operation, present: Uint8Array | null, ballot: Ballot): Decision {
    const { ensemble, op, key, value, version, id } = request;
    if (op === "holders") return this.#look(key, present, version);
    // Only a leader's own requests have no number.
    const command = id === 0 ? ({ do: "sweep" } as const) : readLockCommand(value);
    if (command === null || !isFitting(command, kindOfLock(key))) return { answer: malformed };
    // A user without the right may give up a claim that it has, and cause no other write.
    const isAllowed = command.do !== "release" || coversKey(writable?.() ?? allKeys, nameOfLock(key));
    if (!isAllowed && !this.#locks.isClaimed(key, present, command))
      return { answer: forbidden(user, ensemble, nameOfLock(key)) };
    // A sweep grants once, and may then ask for the next sweep.
    if (command.do === "sweep") this.#sweeping.delete(key);
    if (command.do === "add") {
      const sum = addTo(present, command, this.#ports.clock.wall());
      if (sum === undefined)
        return { answer: refusal("INVALID_ARGUMENT", "the counter would leave the range of safe integers") };
      if ((sum.value?.length ?? 0) > this.#maxBytes())
        return {
          answer: unavailable("the counter remembers too many additions of the last 24 hours; ask again later"),
        };
      const answer = ok({ state: "counted", count: sum.count });
      return sum.value === null ? { answer } : { answer, value: sum.value };
    }
    try {
      const { outcome, ...rest } = this.#locks.decide(key, present, command, ballot);
      return { answer: ok(outcome), ...rest };
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      return { answer: refusal(isResponseCode(error.code) ? error.code : "INVALID_ARGUMENT", error.message) };
    }
  }

  isSessionAlive(session: string, ttlMs: number): boolean {
    return this.#locks.isSessionAlive(session, ttlMs);
  }

  /** Looks at the lock first, if that has not happened in this epoch. `then` gets the write, or why it is refused. */
  guard(operation: Operation, then: (guarded: Operation | Result) => void): void {
    const read = decodeGuarded(operation.request.value);
    if (read === null) return then(malformed);
    const { op, version, lock, id } = read.guarded;
    const { maxValueBytes } = this.#ports.settings();
    const bytes = read.value === null ? 0 : valueIn(read.value).length;
    if (bytes > maxValueBytes) return then(refusal("INVALID_ARGUMENT", valueTooLarge(bytes, maxValueBytes)));
    const refusedBy = (): Result | null => {
      if (this.#locks.isHeldBy(lock, id) === true) return null;
      return this.#locks.isDoubtful(lock) ? unavailable("a write of the lock is in doubt; ask again") : lockLost;
    };
    const write: Operation = {
      ...operation,
      request: { ...operation.request, op, version, value: read.value },
      refusedBy,
    };
    if (this.#locks.isHeldBy(lock, id) !== undefined) return then(write);
    return this.#ports.submit({ key: lock, op: "holders" }, ({ code, message }) =>
      then(code === "ok" ? write : unavailable(`the lock could not be read: ${message}`)),
    );
  }

  get #locks(): Locks {
    this.#made ??= new Locks({
      ...this.#ports,
      sinceMs: this.#sinceMs,
      clockDrift: this.#ports.settings().clockDrift,
      maxBytes: () => this.#maxBytes(),
      sweep: (key) => this.#sweep(key),
    });
    return this.#made;
  }

  /** What is stored of a lock or a counter has to fit into a message. */
  #maxBytes(): number {
    return Math.min(256 * 1024, this.#ports.maxReplyBytes());
  }

  #sweep(key: string): void {
    if (this.#sweeping.has(key)) return;
    this.#sweeping.add(key);
    // Not within the operation that asks for it.
    this.#ports.clock.defer(() => this.#ports.submit({ key, op: "lock" }, () => void this.#sweeping.delete(key)));
  }
}

/** What is stored of a counter is no lock. Only a semaphore has another number of permits than all others. */
function isFitting(command: LockCommand, kind: LockKind | null): boolean {
  if (command.do === "add") return kind === "counter";
  if (command.do === "resize") return kind === "semaphore";
  if (kind === null || kind === "counter" || kind === "session") return false;
  return command.do !== "acquire" || (kind === "semaphore") === (command.permits !== lockPermits);
}

function ok(value: unknown): Result {
  return { code: "ok", value: toJsonBytes(value), version: "", message: "" };
}

function refusal(code: ResponseCode, message: string): Result {
  return { code, value: null, version: "", message };
}

function forbidden(user: string, ensemble: string, name: string): Result {
  return refusal("FORBIDDEN", missingRight(user, "write", JSON.stringify(keyScope(ensemble, name))));
}

function isResponseCode(code: string): code is ResponseCode {
  return (responseCodes as readonly string[]).includes(code);
}
