/** Limits how many units of a resource each user holds, so that one user cannot starve the others. */
import { sharedName } from "./quota.ts";

export class PerUserLimit {
  readonly #max: number;
  readonly #counts = new Map<string, number>();

  constructor(max: number) {
    this.#max = max;
  }

  /** Acquires one unit. @returns false if the user is already at the limit. */
  acquire(user: string): boolean {
    const name = sharedName(this.#counts, user);
    const count = this.#counts.get(name) ?? 0;
    if (count >= this.#max) return false;
    this.#counts.set(name, count + 1);
    return true;
  }

  /** A user may hold units under its own name and under the shared one. Its own are released first. */
  release(user: string): void {
    const name = this.#counts.has(user) ? user : "";
    const count = (this.#counts.get(name) ?? 0) - 1;
    if (count > 0) this.#counts.set(name, count);
    else this.#counts.delete(name);
  }
}
