/**
 * The waiting calls of one user. A gateway cannot see whether their callers are still there. So at the limit a new wait
 * displaces an old one, whose caller asks again if it is alive.
 */
import { invariant } from "#common/errors";
import { onAbort } from "#common/waits";
import type { Clock, TimerHandle } from "#protocol/ports";
import { maxWaitingBytes, maxWaitingCalls } from "./limits.ts";

/** A wait lasts at least this long, so that live callers do not displace each other in a busy loop. */
const minWaitMs = 1000;

interface Wait {
  readonly bytes: number;
  displace(): void;
}

export class Waits {
  readonly #clock: Clock;
  /** Both sets have the oldest wait first. Polls are displaced before claims, which lose their place in a lock's queue. */
  readonly #polls = new Set<Wait>();
  readonly #claims = new Set<Wait>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `work` with a signal that aborts with `stopping`, or when the wait is displaced. */
  async run<T>(
    isClaim: boolean,
    bytes: number,
    stopping: AbortSignal,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    this.#makeRoom(bytes);
    const clock = this.#clock;
    const controller = new AbortController();
    const end = (): void => controller.abort();
    const earliestEndMs = clock.now() + minWaitMs;
    let timer: TimerHandle | undefined;
    const wait = {
      bytes,
      displace: () => void (timer = clock.setTimer(end, Math.max(0, earliestEndMs - clock.now()))),
    };
    const removeAbortListener = onAbort(stopping, end);
    (isClaim ? this.#claims : this.#polls).add(wait);
    this.#bytes += bytes;
    try {
      return await work(controller.signal);
    } finally {
      this.#remove(wait);
      removeAbortListener();
      if (timer !== undefined) clock.clearTimer(timer);
    }
  }

  #makeRoom(bytes: number): void {
    while (this.#polls.size + this.#claims.size >= maxWaitingCalls || this.#bytes + bytes > maxWaitingBytes) {
      const [oldest] = this.#polls.size > 0 ? this.#polls : this.#claims;
      invariant(oldest !== undefined, "one request alone is within the limits of waits");
      this.#remove(oldest);
      oldest.displace();
    }
  }

  #remove(wait: Wait): void {
    if (this.#polls.delete(wait) || this.#claims.delete(wait)) this.#bytes -= wait.bytes;
  }
}
