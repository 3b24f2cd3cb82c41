/** Group commit for the root ensemble. Each change writes the whole cluster state, so commands that wait go into one write. */
import { QuorateError } from "#machines/protocol/errors";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import type { RootCommand } from "#machines/protocol/root-operations";

type Send = (command: RootCommand, timeoutMs: number) => Promise<void>;

interface QueuedCommand {
  readonly command: RootCommand;
  readonly deadline: number;
  readonly timer: TimerHandle;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Commands in one write. */
const maxCommands = 32;

export class RootBatches {
  readonly #clock: Clock;
  readonly #send: Send;
  readonly #waiting = new Set<QueuedCommand>();
  #isSending = false;

  constructor(clock: Clock, send: Send) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Ends as the command would by itself. @throws QuorateError UNAVAILABLE also if its time ends before it is sent. */
  add(command: RootCommand, timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimer(() => {
        if (this.#waiting.delete(waiting))
          reject(new QuorateError("UNAVAILABLE", "earlier changes of the cluster took too long; ask again"));
        else
          reject(
            new QuorateError(
              "UNKNOWN_OUTCOME",
              "the root ensemble did not answer in time; the change may still be made",
            ),
          );
      }, timeoutMs);
      const waiting = { command, deadline: this.#clock.now() + timeoutMs, timer, resolve, reject };
      this.#waiting.add(waiting);
      if (!this.#isSending) void this.#sendAll();
    });
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    while (this.#waiting.size > 0) {
      const batch = [...this.#waiting].slice(0, maxCommands);
      for (const one of batch) this.#waiting.delete(one);
      const together = batch.length === 1 ? null : this.#sendTogether(batch);
      await Promise.all(batch.map((one) => this.#end(one, together).then(one.resolve, one.reject)));
    }
    this.#isSending = false;
  }

  async #end(one: QueuedCommand, together: Promise<boolean> | null): Promise<void> {
    try {
      if (together !== null && (await together)) return;
    } finally {
      this.#clock.clearTimer(one.timer);
    }
    await this.#send(one.command, this.#leftMs([one]));
  }

  /** @returns false if none was applied: one of them is refused, or the leader is too old for batches. */
  async #sendTogether(batch: readonly QueuedCommand[]): Promise<boolean> {
    try {
      await this.#send({ type: "batch", commands: batch.map(({ command }) => command) }, this.#leftMs(batch));
      return true;
    } catch (error) {
      if (error instanceof QuorateError && refusals.has(error.code)) return false;
      throw error;
    }
  }

  #leftMs(batch: readonly QueuedCommand[]): number {
    return Math.max(1, Math.ceil(Math.max(...batch.map(({ deadline }) => deadline)) - this.#clock.now()));
  }
}

const refusals: ReadonlySet<string> = new Set(["ENSEMBLE_EXISTS", "INVALID_ARGUMENT", "NOT_IN_CLUSTER", "UNAVAILABLE"]);
