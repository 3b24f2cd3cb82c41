/**
 * Decides how many bytes an exchange asks for at a time. The window grows while replies take no longer than the distance
 * explains, and shrinks when they queue. So a long link needs few round trips, and a narrow one is not filled.
 */

const firstBytes = 256 * 1024;
const maxBytes = 4 * 2 ** 20;
/** A reply that takes less than this longer than the fastest one has not queued. */
const promptMs = 100;
const lateMs = 300;
/** A slow disk delays replies of any size, so the window falls below its first size only if they are this late. */
const veryLateMs = 1000;

export class TransferWindow {
  /** A request asks for at least one page or key, even if this is 0. */
  bytes = firstBytes;
  #fastestMs = Infinity;

  /** Prepares for another exchange, whose partner may be behind another link. */
  restart(): void {
    this.bytes = Math.min(this.bytes, firstBytes);
    this.#fastestMs = Infinity;
  }

  replied(bytes: number, durationMs: number): void {
    this.#fastestMs = Math.min(this.#fastestMs, durationMs);
    const queuedMs = durationMs - this.#fastestMs;
    const isSmall = this.bytes < firstBytes;
    if (queuedMs > veryLateMs) this.bytes /= 2;
    else if (queuedMs > lateMs && !isSmall) this.bytes = Math.max(firstBytes, this.bytes / 2);
    else if (queuedMs < (isSmall ? veryLateMs / 2 : promptMs))
      this.bytes = Math.min(maxBytes, Math.max(this.bytes, 2 * bytes));
  }

  /** Records that a request got no reply, perhaps because the reply was too large for the link. */
  unanswered(): void {
    this.bytes /= 4;
  }
}
