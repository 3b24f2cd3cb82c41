/** Tracks the claims that a client's transactions may have at their leaders, so that a client that closes leaves none behind. */
export class OpenClaims {
  readonly #ends = new Set<() => Promise<void>>();

  /** @param end ends the claim. It never rejects, and may be called more than once. */
  add(end: () => Promise<void>): void {
    this.#ends.add(end);
  }

  delete(end: () => Promise<void>): void {
    this.#ends.delete(end);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#ends].map((end) => end()));
  }
}
