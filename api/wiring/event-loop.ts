/**
 * Logs a warning with the likely cause when the event loop has stalled, because other nodes may elect new leaders
 * during a stall. The watch has no timer: a stall matters as far as it delays the node's own timers.
 */
import type { Clock, Log } from "#protocol/ports";
import type { Chore } from "#services/runtime/housekeeping";

/** The minimum interval between two warnings, because one long pause often follows another. */
const warnEveryMs = 10_000;
/** A process that takes this share of a core can fill its memory quickly, even if it writes nothing. */
const busyShare = 1 / 5;

function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

export class EventLoopWatch {
  readonly #log: Log;
  readonly #clock: Pick<Clock, "now">;
  readonly #cpuMs: () => number;
  #maxPauseMs = Infinity;
  #sinceMs = 0;
  #warnedAtMs = -Infinity;
  /** The last reading of the CPU time, and the share of a core that the process took before it. */
  #last: { readonly atMs: number; readonly cpuMs: number; readonly share: number };

  constructor(log: Log, clock: Pick<Clock, "now">, cpuMs: () => number = processCpuMs) {
    this.#log = log;
    this.#clock = clock;
    this.#cpuMs = cpuMs;
    this.#last = { atMs: clock.now(), cpuMs: cpuMs(), share: 0 };
  }

  /** Warns of each stall of this length that begins from now on. `Infinity` ends the warnings. */
  warnFrom(maxPauseMs: number): void {
    this.#maxPauseMs = maxPauseMs;
    this.#sinceMs = this.#clock.now();
  }

  readonly measure: Chore = () => {
    const atMs = this.#clock.now();
    const cpuMs = this.#cpuMs();
    const share = (cpuMs - this.#last.cpuMs) / Math.max(1, atMs - this.#last.atMs);
    this.#last = { atMs, cpuMs, share };
    return share < busyShare ? "calm" : "urgent";
  };

  /** Takes the lateness of each timer, before its callback runs. */
  readonly timerFired = (lateMs: number): void => {
    if (lateMs < this.#maxPauseMs) return;
    const nowMs = this.#clock.now();
    if (nowMs - lateMs < this.#sinceMs || nowMs - this.#warnedAtMs < warnEveryMs) return;
    this.#warnedAtMs = nowMs;
    const { atMs, cpuMs, share } = this.#last;
    // The last reading is older than the stall, so the usual work in between is taken off.
    const stalledCpuMs = this.#cpuMs() - cpuMs - share * (nowMs - lateMs - atMs);
    const why =
      stalledCpuMs > lateMs / 2
        ? "code in this process kept the event loop busy. If it is your application's, pass `thread: true` to startNode"
        : "the machine did not run this process: it was paused, or other processes took its time";
    const pauseMs = Math.round(lateMs);
    this.#log.write("warn", `the node stood still for ${pauseMs} ms: ${why}`, { pauseMs });
  };
}
