/** What the steps of a backup, a restore or an import share: their time limit, their cancellation and their reports. */
import { QuorateError } from "#common/errors";
import { pause as pauseUnlessAborted, race } from "#common/waits";
import type { Clock } from "#protocol/ports";
import { isRetryable } from "../rpc/call-errors.ts";
import type { CallOptions } from "../types/public-types.ts";
import type { Wording } from "./wording.ts";

/** Receives the progress of a job, which is a sequence of stages. */
export interface ProgressSink {
  /** Starts a stage, whose counts begin at zero. */
  begin(stage: string, totalBytes?: number): void;
  add(entries: number, bytes?: number): void;
}

export interface Timing {
  readonly clock: Clock;
  /** The time limit of each step. The job as a whole has none. */
  readonly timeoutMs: number;
  /** Stops the job. Its reason is the QuorateError with which the current step then fails. */
  readonly signal?: AbortSignal;
}

export interface Job extends Timing {
  readonly progress: ProgressSink;
  /** @param label introduces the text in place of the word "warning". */
  readonly warn: (text: string, label?: string) => void;
  readonly wording: Wording;
}

const retryMs = 200;

/** Runs one step with the job's call options. If the job is stopped, it rejects at once, even if `act` goes on. */
export async function step<T>(
  { clock, timeoutMs, signal }: Timing,
  act: (call: CallOptions) => Promise<T>,
): Promise<T> {
  if (signal === undefined) return act({ timeoutMs });
  if (signal.aborted) throw signal.reason as QuorateError;
  return await race(act({ timeoutMs, signal }), { clock, signal }, () => {
    throw signal.reason as QuorateError;
  });
}

/** Waits for `delayMs`. If the job is stopped, it rejects at once. */
export async function pause({ clock, signal }: Timing, delayMs: number): Promise<void> {
  await pauseUnlessAborted(clock, delayMs, signal);
  if (signal?.aborted === true) throw signal.reason as QuorateError;
}

/** Repeats an idempotent step across changes of leader, until it succeeds, fails for a lasting reason or times out. */
export async function repeat<T>(timing: Timing, act: (call: CallOptions) => Promise<T>): Promise<T> {
  const untilMs = timing.clock.now() + timing.timeoutMs;
  for (;;) {
    try {
      return await step(timing, act);
    } catch (error) {
      // An ensemble that the job has just created may not be known to all nodes yet.
      const isPassing = isRetryable(error) || (error instanceof QuorateError && error.code === "NO_SUCH_ENSEMBLE");
      if (!isPassing || timing.clock.now() > untilMs) throw error;
      await pause(timing, retryMs);
    }
  }
}
