/**
 * Checks the guarantees of locks (docs/reference/GUARANTEES.md): one holder at a time, no early expiry, increasing fencing tokens, and
 * no write under an older grant after a write under a newer one.
 */
import type { Lock } from "#services/types/public-types";
import { rankOf } from "./history.ts";

export class LockChecker {
  /** The grants that their clients may still believe they hold. */
  #held: Lock[] = [];
  #newest = 0n;
  readonly #writes: { readonly token: bigint; readonly version: string }[] = [];
  readonly #found: (what: string) => void;
  /** The number of grants so far. */
  turns = 0;

  constructor(found: (what: string) => void) {
    this.#found = found;
  }

  /** Called when a client has acquired the lock. */
  granted(lock: Lock): void {
    this.turns += 1;
    const { fencingToken } = lock;
    this.#held = this.#held.filter((other) => other.isHeld);
    for (const other of this.#held)
      this.#found(
        `${lock.name} is granted with token ${fencingToken} while its holder with ${other.fencingToken} has it`,
      );
    if (fencingToken <= this.#newest) this.#found(`token ${fencingToken} comes after ${this.#newest}`);
    else this.#newest = fencingToken;
    this.#held.push(lock);
  }

  /**
   * Called when a leader has rejected a guarded write with LOCK_LOST. The holder must already know that it lost the
   * lock.
   */
  refused(lock: Lock): void {
    if (lock.isHeld) this.#found(`the grant ${lock.fencingToken} has ended at the leader while its holder has it`);
  }

  /** Called when a guarded write is acknowledged. All these writes go to one key. */
  wrote(token: bigint, version: string): void {
    this.#writes.push({ token, version });
  }

  /** The final check: ordered by version, the tokens of the guarded writes must never decrease. */
  end(): void {
    const writes = this.#writes.toSorted((a, b) => rankOf(a.version) - rankOf(b.version));
    for (const [index, { token, version }] of writes.entries()) {
      const before = writes[index - 1];
      if (before !== undefined && before.token > token)
        this.#found(
          `the write ${version} under token ${token} took effect after ${before.version} under ${before.token}`,
        );
    }
  }
}
