/** The judge of locks: one holder at a time, no early expiry, tokens that grow, and no write under an older lock after one under a newer (docs/LOCKS.md). */
import type { Lock } from "#machines/protocol/public-types";
import { placeOf } from "./versions.ts";

export class LockJudge {
  /** Those that may still be held, by their clients' word. */
  #held: Lock[] = [];
  #newest = 0n;
  readonly #writes: { readonly token: bigint; readonly version: string }[] = [];
  readonly #found: (what: string) => void;
  /** How often the lock was granted. */
  turns = 0;

  constructor(found: (what: string) => void) {
    this.#found = found;
  }

  /** A client has the lock, and believes so. */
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

  /** A leader has refused a write since this lock was lost. */
  refused(lock: Lock): void {
    if (lock.isHeld) this.#found(`the grant ${lock.fencingToken} has ended at the leader while its holder has it`);
  }

  /** A write of one key that was guarded by the lock was acknowledged. */
  wrote(token: bigint, version: string): void {
    this.#writes.push({ token, version });
  }

  /** In the order in which they took effect, the tokens of guarded writes never fall. */
  end(): void {
    const writes = this.#writes.toSorted((a, b) => placeOf(a.version) - placeOf(b.version));
    for (const [index, { token, version }] of writes.entries()) {
      const before = writes[index - 1];
      if (before !== undefined && before.token > token)
        this.#found(
          `the write ${version} under token ${token} took effect after ${before.version} under ${before.token}`,
        );
    }
  }
}
