/** Says when a command has to be stopped, so that it has ended before the next holder of its lock can start. */
import { QuorateError } from "#common/errors";
import { minSessionMs, revokedGraceMs } from "#protocol/operations/lock";
import { sessionLeftMs } from "#services/features/locks/client/guarded-write";
import type { Lock } from "#services/types/public-types";

/** The time between SIGTERM and SIGKILL, if the lock lasts that long. */
export const killTimeoutMs = 10_000;
/** SIGKILL precedes the end of the lock by a margin for late timers, and for the search of the processes. */
const marginMs = { least: 200, most: 2000 };

/** The error that has ended the lock, such as a missing right, unless its session has only expired. */
export function revocationOf({ signal }: Lock): Error | undefined {
  const { cause } = (signal.reason ?? {}) as Partial<Error>;
  return cause instanceof Error ? cause : undefined;
}

export class LockDeadline {
  readonly #lock: Lock;
  readonly #graceMs: number;
  /** How long before the end of the session SIGTERM is due, and SIGKILL. */
  readonly #noticeMs: number;
  readonly #marginMs: number;
  #revokedAtMs: number | undefined;

  constructor(lock: Lock, ttlMs: number) {
    this.#lock = lock;
    this.#graceMs = Math.min(ttlMs, revokedGraceMs);
    // The shortest session outlasts a change of leader. The command gets half of what a longer one adds.
    this.#noticeMs = clamp((ttlMs - minSessionMs) / 2, 2 * marginMs.least, killTimeoutMs + marginMs.most);
    this.#marginMs = clamp(this.#noticeMs / 5, marginMs.least, marginMs.most);
  }

  /** The time until SIGKILL is due, unless the session is renewed. Read it when the lock's signal aborts. */
  get killInMs(): number {
    const leftMs = sessionLeftMs(this.#lock) - this.#marginMs;
    if (!this.#lock.signal.aborted) return leftMs;
    // Only a revoked right leaves a grace period. A recovered or rebuilt ensemble can grant the lock at once.
    const revocation = revocationOf(this.#lock);
    if (!(revocation instanceof QuorateError && revocation.code === "FORBIDDEN")) return 0;
    this.#revokedAtMs ??= performance.now();
    return Math.min(leftMs, this.#revokedAtMs + this.#graceMs - this.#marginMs - performance.now());
  }

  /** The time until SIGTERM is due, unless the session is renewed. */
  get terminateInMs(): number {
    return this.#lock.signal.aborted ? 0 : sessionLeftMs(this.#lock) - this.#noticeMs;
  }
}

function clamp(value: number, least: number, most: number): number {
  return Math.max(least, Math.min(most, value));
}
