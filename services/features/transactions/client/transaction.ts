/** Runs the chart of one `transaction` call, and performs its effects. */
import { requestError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { TimerHandle } from "#machines/protocol/ports";
import type { CallOptions, CommitOptions, Transaction } from "#machines/protocol/public-types";
import { type TransactionEvent, transactionMachine } from "#machines/transaction/machine";
import { onAbort } from "../../../rpc/abort.ts";
import { invalid } from "../../../rpc/arguments.ts";
import { hosted, makeChart } from "../../../runtime/actors.ts";
import { drawId } from "../../../runtime/draw-id.ts";
import { Attempt } from "./attempt.ts";
import { conflictError, sendCommit, type TransactionPorts } from "./commit.ts";

/** How long after its deadline a transaction waits for the error of a pending read. */
const readGraceMs = 50;
const unawaitedRead =
  "the function of transaction() returned before its tx.get had ended: await all its work. Nothing was written";

export class TransactionCall<T, R> {
  readonly #ensemble: EnsembleName;
  readonly #ports: TransactionPorts;
  readonly #work: (tx: Transaction<T>) => R | Promise<R>;
  readonly #options: CommitOptions;
  readonly #id: string;
  readonly #beganMs: number;
  #send: (type: TransactionEvent["type"]) => void = () => undefined;
  #attempt!: Attempt<T>;
  #attemptBeganMs = 0;
  #timer: TimerHandle | null = null;
  #pauseMs = 0;
  #conflictAtMs = 0;
  #result: R | undefined;
  /** The error with which the call rejects if its chart ends in `failed`. */
  #error: unknown;
  /** Creates the error for the last conflict; null before the first one. */
  #conflict: (() => Error) | null = null;

  constructor(
    ensemble: EnsembleName,
    ports: TransactionPorts,
    work: (tx: Transaction<T>) => R | Promise<R>,
    options: CommitOptions,
  ) {
    this.#ensemble = ensemble;
    this.#ports = ports;
    this.#work = work;
    this.#options = options;
    this.#id = drawId(ports.random, 16);
    this.#beganMs = ports.clock.now();
  }

  async run(): Promise<R> {
    const { clock } = this.#ports;
    const chart = hosted(transactionMachine, {
      actions: {
        runWork: () => void this.#runWork(),
        endAttempt: () => this.#attempt.end(),
        sendCommit: () => void this.#request(true),
        sendCheck: () => void this.#request(false),
      },
      delays: { conflictPause: () => this.#pauseMs },
    });
    let removeAbortListener = (): void => undefined;
    const state = await new Promise((resolve, reject) => {
      const ended = (): void => resolve(actor.getSnapshot().value);
      const actor = makeChart(chart, { id: `transaction:${this.#id}`, clock, ended, crashed: reject });
      this.#send = (type) => void (actor.getSnapshot().status === "active" && actor.send({ type }));
      // The chart ignores `interrupted` while it waits for a commit request. That request has the same deadline and signal, and its own error says
      // whether the commit may have been applied.
      const interrupt = (): void => {
        if (actor.getSnapshot().can({ type: "interrupted" })) this.#interrupt();
      };
      removeAbortListener = onAbort(this.#options.signal, interrupt);
      this.#armTimeout(interrupt);
      actor.start();
    }).finally(() => {
      removeAbortListener();
      if (this.#timer !== null) clock.clearTimer(this.#timer);
    });
    if (state === "failed") throw this.#error;
    return this.#result as R;
  }

  /** Returns the time until the deadline. It is not cached, because the default timeout can change when the client learns the nodes' setting. */
  #leftMs(): number {
    return this.#beganMs + (this.#options.timeoutMs ?? this.#ports.timeoutMs) - this.#ports.clock.now();
  }

  #armTimeout(expire: () => void): void {
    // A pending read ends at the same deadline, and its error names the cause.
    const isReadDue = (): boolean => this.#attempt.pendingReads > 0 && this.#attempt.readError === null;
    const check = (): void => (this.#leftMs() > (isReadDue() ? -readGraceMs : 0) ? this.#armTimeout(expire) : expire());
    this.#timer = this.#ports.clock.setTimer(check, Math.max(1, this.#leftMs()));
  }

  #callOptions(): CallOptions {
    const { signal } = this.#options;
    return { timeoutMs: Math.max(1, this.#leftMs()), ...(signal && { signal }) };
  }

  get #isInterrupted(): boolean {
    return this.#options.signal?.aborted === true || this.#leftMs() <= 0;
  }

  #interrupt(): void {
    const what = `the transaction in ensemble ${this.#ensemble}`;
    const isCancelled = this.#options.signal?.aborted === true;
    // Contention is the cause only if the earlier attempts have taken most of the time.
    const nowMs = this.#ports.clock.now();
    const isContended = this.#conflictAtMs - this.#beganMs >= nowMs - this.#conflictAtMs;
    this.#error = isCancelled
      ? requestError("CANCELLED", `${what} was cancelled: nothing was written`)
      : ((isContended ? this.#conflict?.() : null) ??
        this.#attempt.readError ??
        requestError("TIMEOUT", `${what} did not reach its commit in time: nothing was written. Allow more timeoutMs`));
    this.#send("interrupted");
  }

  async #runWork(): Promise<void> {
    const attempt = new Attempt<T>(this.#ensemble, this.#ports, () => this.#callOptions());
    [this.#attempt, this.#attemptBeganMs] = [attempt, this.#ports.clock.now()];
    let end: "returned" | "threw" = "returned";
    let error: unknown;
    try {
      this.#result = await this.#work(attempt.tx);
      // The code that waits for such a read would write after the commit, which would then lack those writes.
      if (attempt.pendingReads > 0) throw invalid(unawaitedRead);
    } catch (thrown) {
      [end, error] = ["threw", thrown];
    }
    // Do not send the commit after the deadline or an abort: it could end with an unknown outcome, whereas now nothing has been written.
    if (this.#isInterrupted) return this.#interrupt();
    this.#error = error;
    return this.#send(end);
  }

  /** Sends the attempt's reads as checks, with its writes if the function has returned. */
  async #request(withWrites: boolean): Promise<void> {
    const { checks } = this.#attempt;
    const writes = withWrites ? this.#attempt.writes : [];
    if (checks.length + writes.length === 0) return this.#send("accepted");
    const { guard } = this.#options;
    const contender = { id: this.#id, attemptMs: Math.ceil(this.#ports.clock.now() - this.#attemptBeganMs) };
    try {
      const options = { ...this.#callOptions(), ...(withWrites && guard !== undefined && { guard }) };
      const outcome = await sendCommit(this.#ensemble, this.#ports, { checks, writes, contender }, options);
      if ("versions" in outcome) return this.#send("accepted");
      const message = `others kept writing in ensemble ${this.#ensemble} until the transaction's timeout, and nothing was written`;
      this.#conflict = () => conflictError(message, checks, outcome.failed);
      [this.#pauseMs, this.#conflictAtMs] = [outcome.pauseMs, this.#ports.clock.now()];
      this.#send("conflict");
      return this.#isInterrupted ? this.#interrupt() : undefined;
    } catch (error) {
      this.#error = error;
      return this.#send("requestFailed");
    }
  }
}
