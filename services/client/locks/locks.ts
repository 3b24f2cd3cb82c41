/** Sessions, locks, elections, semaphores and counters of an ensemble, as users call them. Loaded by the first call of any of them. */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { fencingTokenOf } from "#machines/protocol/fencing-token";
import {
  fromJsonBytes,
  lockKey,
  lockPermits,
  maxPublished,
  maxSessionMs,
  minSessionMs,
  toJsonBytes,
  type LockHolders,
  type LockKind,
  type LockOutcome,
  type ShownHolder,
} from "#machines/protocol/lock";
import type { ClientResponse } from "#machines/protocol/messages";
import { maxKeyBytes } from "#machines/protocol/object";
import { onAbort } from "../abort.ts";
import { checkKey, checkOptions, invalid } from "../arguments.ts";
import { commandOf, throwFailure } from "../command.ts";
import type { CallOptions, Leader, Lock, LockOptions, Session, Term } from "../public-types.ts";
import { decodeValue, encodeValue } from "../values.ts";
import { type Candidacy, runCandidate } from "./candidate.ts";
import { ClientClaim, type WantedLock } from "./claim.ts";
import { noteLock } from "./guarded-write.ts";
import { OpenSession, Sessions, type SessionPorts } from "./session.ts";

const defaultSessionMs = 10_000;
const longestTimeoutMs = 2 ** 31 - 1;

/** How long a caller waits for a lock. */
interface WaitLimits {
  readonly name: string;
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
}

export class ClientLocks {
  readonly sessions: Sessions;
  readonly #ports: SessionPorts;

  constructor(ports: SessionPorts) {
    this.#ports = ports;
    this.sessions = new Sessions(ports);
  }

  session(ensemble: EnsembleName, options: CallOptions & { readonly ttlMs?: number } = {}): Promise<Session> {
    checkOptions(options, longestTimeoutMs, ["ttlMs"]);
    const { ttlMs = defaultSessionMs } = options;
    if (!(Number.isInteger(ttlMs) && ttlMs >= minSessionMs && ttlMs <= maxSessionMs))
      throw invalid(`ttlMs takes whole milliseconds from ${minSessionMs} to ${maxSessionMs}, not ${String(ttlMs)}`);
    return this.sessions.open(ensemble, ttlMs, callOf(options));
  }

  async acquire(
    ensemble: EnsembleName,
    kind: LockKind,
    name: string,
    size: { readonly permits: number; readonly weight: number },
    options: LockOptions,
    value: unknown = null,
  ): Promise<Term | undefined> {
    // Without a time of its own, a claim waits for as long as it takes.
    const { timeoutMs = longestTimeoutMs, signal, ifAvailable = false, session: given } = options;
    const limits: WaitLimits = { name, deadlineMs: this.#ports.clock.now() + timeoutMs, signal };
    if (signal?.aborted === true) throw cancelled(name);
    const wanted: WantedLock = { key: keyOf(kind, name), ...size, waits: !ifAvailable, value: published(value) };
    const session = await this.#within(limits, this.#sessionOf(ensemble, given));
    session.signal.throwIfAborted();
    const claim = new ClientClaim(session, wanted, this.#ports);
    const state = await this.#claimed(claim, limits);
    // The process may have stood still since the lock was granted.
    session.endIfOver();
    if (state === "lost" || (state === "held" && !session.isAlive)) throw lost(name);
    if (state === "held") return this.#lockOf(claim, name, value);
    return undefined;
  }

  async holders(
    ensemble: EnsembleName,
    kind: LockKind,
    name: string,
    options?: CallOptions,
    cursor = "",
  ): Promise<LockHolders> {
    const command = commandOf(ensemble, "holders", keyOf(kind, name), { version: cursor });
    return this.#ports.requests.call(command, options, (response) => {
      throwFailure(response);
      return fromJsonBytes(response.value) as LockHolders;
    });
  }

  async count(ensemble: EnsembleName, name: string, options?: CallOptions): Promise<number> {
    return this.#ports.requests.call(commandOf(ensemble, "holders", keyOf("counter", name)), options, countIn);
  }

  async add(ensemble: EnsembleName, name: string, by: number, once: string, options?: CallOptions): Promise<number> {
    if (!Number.isSafeInteger(by)) throw invalid(`a counter adds whole numbers, not ${String(by)}`);
    if (typeof once !== "string" || once.length > 256) throw invalid("once takes a string of at most 256 characters");
    const value = toJsonBytes({ do: "add", by, once });
    return this.#ports.requests.call(commandOf(ensemble, "lock", keyOf("counter", name), { value }), options, countIn);
  }

  run(candidacy: Candidacy): Promise<void> {
    return runCandidate(candidacy, this.#ports.clock, (term) => claims.get(term) as ClientClaim);
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#ports.clock.setTimer(resolve, ms));
  }

  async #sessionOf(ensemble: EnsembleName, given: Session | undefined): Promise<OpenSession> {
    if (given === undefined) {
      (await this.sessions.shared(ensemble, defaultSessionMs)).endIfOver();
      return this.sessions.shared(ensemble, defaultSessionMs);
    }
    if (!(given instanceof OpenSession) || given.ensemble !== ensemble)
      throw invalid("the session is none of this ensemble: use the one that session() returned");
    given.endIfOver();
    given.signal.throwIfAborted();
    return given;
  }

  /** Calls `giveUp` at the deadline, and when the caller gives up. @returns a function that forgets both. */
  #limit({ name, deadlineMs, signal }: WaitLimits, giveUp: (reason: QuorateError) => void): () => void {
    const { clock } = this.#ports;
    const late = (): void => giveUp(new QuorateError("TIMEOUT", `${name} was not free in time`));
    const timer = clock.setTimer(late, Math.min(longestTimeoutMs, deadlineMs - clock.now()));
    const forget = onAbort(signal, () => giveUp(cancelled(name)));
    return () => {
      clock.clearTimer(timer);
      forget();
    };
  }

  /** Others may wait for the same, so it goes on when this caller gives up. */
  #within<T>(limits: WaitLimits, waiting: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const forget = this.#limit(limits, reject);
      waiting.finally(forget).then(resolve, reject);
    });
  }

  async #claimed(claim: ClientClaim, limits: WaitLimits): Promise<string> {
    let why: Error | undefined;
    const forget = this.#limit(limits, (reason) => {
      if (claim.state !== "claiming") return;
      why = reason;
      void claim.release().catch(() => undefined);
    });
    try {
      const state = await claim.leaves("claiming");
      if (why !== undefined) throw why;
      return state;
    } finally {
      forget();
    }
  }

  #lockOf(claim: ClientClaim, name: string, value: unknown): Term {
    let shown = value;
    const release = async (): Promise<void> => {
      await claim.release();
    };
    const lock: Term = {
      name,
      fencingToken: fencingTokenOf(claim.token ?? [0, 0]),
      signal: claim.signal,
      get isHeld() {
        return claim.isHeld;
      },
      release,
      [Symbol.asyncDispose]: release,
      get value() {
        return shown;
      },
      announce: async (next) => {
        await claim.announce(published(next));
        shown = next;
      },
    };
    noteLock(lock, { ensemble: claim.session.ensemble, key: claim.wanted.key, id: claim.id });
    claims.set(lock, claim);
    return lock;
  }
}

const claims = new WeakMap<Lock, ClientClaim>();

/** `lock(name, work)` and its forms. */
export async function whileHeld<R>(
  name: string,
  acquired: Promise<Lock | undefined>,
  work: (lock: Lock | undefined) => Promise<R>,
): Promise<R> {
  const lock = await acquired;
  if (lock === undefined) return work(undefined);
  try {
    const result = await work(lock);
    if (!lock.isHeld && claims.get(lock)?.isGivenBack !== true) throw lost(name);
    return result;
  } finally {
    await lock.release();
  }
}

export function leaderOf(holder: ShownHolder | null): Leader | undefined {
  if (holder === null) return undefined;
  return { value: decodeValue(fromText(holder.value), "the leader"), fencingToken: fencingTokenOf(holder.token) };
}

export function sizeOf({ mode = "exclusive" }: LockOptions): { readonly permits: number; readonly weight: number } {
  if (mode !== "exclusive" && mode !== "shared")
    throw invalid(`mode takes "exclusive" or "shared", not ${String(mode)}`);
  return { permits: lockPermits, weight: mode === "shared" ? 1 : lockPermits };
}

/** @throws QuorateError INVALID_ARGUMENT */
function keyOf(kind: LockKind, name: string): string {
  checkKey(name);
  const key = lockKey(kind, name);
  if (Buffer.byteLength(key) > maxKeyBytes)
    throw invalid(`the name of a ${kind} takes at most ${maxKeyBytes - lockKey(kind, "").length} bytes`);
  return key;
}

function countIn(response: ClientResponse): number {
  throwFailure(response);
  const outcome = fromJsonBytes(response.value) as LockOutcome;
  return outcome.state === "counted" ? outcome.count : 0;
}

function cancelled(name: string): QuorateError {
  return new QuorateError("CANCELLED", `waiting for ${name} was cancelled`);
}

function lost(name: string): QuorateError {
  return new QuorateError("LOCK_LOST", `${name} was lost while it was in use: others may hold it now`);
}

function callOf({ timeoutMs, signal }: CallOptions): CallOptions {
  return { ...(timeoutMs === undefined ? {} : { timeoutMs }), ...(signal === undefined ? {} : { signal }) };
}

/** Bytes as text, for JSON. */
function published(value: unknown): string {
  const text = Buffer.from(encodeValue(value ?? null, maxPublished / 2)).toString("base64");
  return text;
}

function fromText(text: string): Uint8Array {
  return Buffer.from(text, "base64");
}
