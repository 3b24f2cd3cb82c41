/** Counts what each user has of something, so that one who takes all that it may leaves the others theirs. */
import { sharedName } from "./quota.ts";

export class PerUserLimit {
  /** Of one user. */
  readonly #most: number;
  readonly #taken = new Map<string, number>();

  constructor(most: number) {
    this.#most = most;
  }

  /** @returns false when this user has too much. */
  take(user: string): boolean {
    const name = sharedName(this.#taken, user);
    const taken = this.#taken.get(name) ?? 0;
    if (taken >= this.#most) return false;
    this.#taken.set(name, taken + 1);
    return true;
  }

  give(user: string): void {
    const name = sharedName(this.#taken, user);
    this.#taken.set(name, (this.#taken.get(name) ?? 1) - 1);
  }
}
