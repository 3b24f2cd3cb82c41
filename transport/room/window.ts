/** The bytes that may be queued for a link: a minimum, plus what has lately passed it. So its queue drains in about `recentMs`. */
import type { Clock } from "#protocol/ports";

export const minWindowBytes = 256 * 1024;
export const maxWindowBytes = 8 * 2 ** 20;
const recentMs = 500;

export class Window {
  readonly #clock: Pick<Clock, "now">;
  #recentBytes = 0;
  #newBytes = 0;
  #atMs = -Infinity;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  passed(bytes: number): void {
    this.#newBytes += bytes;
  }

  /** The bytes that have passed since the last reading count as evenly spread, so one slow frame opens nothing. */
  get recentBytes(): number {
    const nowMs = this.#clock.now();
    const age = (nowMs - this.#atMs) / recentMs;
    const share = age > 0 ? -Math.expm1(-age) / age : 1;
    this.#recentBytes = this.#recentBytes * Math.exp(-age) + this.#newBytes * share;
    this.#newBytes = 0;
    this.#atMs = nowMs;
    return Math.min(maxWindowBytes, Math.floor(this.#recentBytes));
  }

  get bytes(): number {
    return Math.min(maxWindowBytes, minWindowBytes + this.recentBytes);
  }
}
