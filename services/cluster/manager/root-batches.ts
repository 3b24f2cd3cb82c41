/**
 * Group commit for the root ensemble. Each change rewrites the whole cluster state, so queued commands are combined
 * into one write.
 */
import { QuorateError } from "#common/errors";
import type { Clock, TimerHandle } from "#protocol/ports";
import type { RootCommand } from "#protocol/cluster/root-operations";

type Send = (command: RootCommand, timeoutMs: number) => Promise<void>;

interface QueuedCommand {
  readonly command: RootCommand;
  readonly deadline: number;
  readonly timer: TimerHandle;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The maximum number of commands in one write. */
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

  /**
   * Queues a command. The outcome is the same as if it were sent alone.
   * @throws QuorateError the command's own error, or UNAVAILABLE if the timeout expires before the command is sent.
   */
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
      const batchResult = batch.length === 1 ? null : this.#sendBatch(batch);
      await Promise.all(batch.map((one) => this.#finish(one, batchResult).then(one.resolve, one.reject)));
    }
    this.#isSending = false;
  }

  async #finish(one: QueuedCommand, batchResult: Promise<boolean> | null): Promise<void> {
    try {
      if (batchResult !== null && (await batchResult)) return;
    } finally {
      this.#clock.clearTimer(one.timer);
    }
    await this.#send(one.command, this.#leftMs([one]));
  }

  /**
   * Sends the commands as one write.
   * @returns false if no command was applied: one of them was rejected, the root ensemble was unavailable, or its leader's version does not support
   * batches. Each command is then sent alone.
   */
  async #sendBatch(batch: readonly QueuedCommand[]): Promise<boolean> {
    try {
      await this.#send({ type: "batch", commands: batch.map(({ command }) => command) }, this.#leftMs(batch));
      return true;
    } catch (error) {
      if (error instanceof QuorateError && rejectionCodes.has(error.code)) return false;
      throw error;
    }
  }

  #leftMs(batch: readonly QueuedCommand[]): number {
    return Math.max(1, Math.ceil(Math.max(...batch.map(({ deadline }) => deadline)) - this.#clock.now()));
  }
}

const rejectionCodes: ReadonlySet<string> = new Set([
  "ENSEMBLE_EXISTS",
  "INVALID_ARGUMENT",
  "NO_SUCH_ENSEMBLE",
  "NOT_IN_CLUSTER",
  "UNAVAILABLE",
]);
