/** Carries out the statechart of a worker (machines/worker): its session, and its two lanes of jobs. */
import { setMaxListeners } from "node:events";
import { type Actor, createActor } from "quorate-xstate";
import type { TimerHandle } from "#machines/protocol/ports";
import { workerMachine } from "#machines/worker/machine";
import type { Session } from "#services/types/public-types";
import { workerTimeoutMs } from "./call.ts";
import { EffectRun } from "./effects.ts";
import { hasCode, isFatal, isTransient } from "./errors.ts";
import { readWake, type Wake } from "./keys.ts";
import { Lane } from "./lane.ts";
import type { Runtime } from "./runtime.ts";

/** Steps run no code that waits, so they have slots of their own, and slow effects delay no timer. */
const stepConcurrency = 64;
/** `catchUp` leaves an actor after this many turns, because a machine may never come to rest. */
const maxCatchUpTurns = 1000;

export interface WorkerOptions {
  readonly signal: AbortSignal;
  readonly concurrency: number;
  readonly sessionTtlMs: number | undefined;
}

export class Worker {
  readonly #runtime: Runtime;
  readonly #options: WorkerOptions;
  readonly #steps: Lane;
  readonly #effects: Lane;
  readonly #chart: Actor<typeof workerMachine>;
  readonly #stopped = new AbortController();
  #term: { readonly session: Session; readonly givenUp: AbortController } | undefined;
  #fatal: unknown;
  #holds = 0;
  #isStopping = false;

  constructor(runtime: Runtime, options: WorkerOptions) {
    this.#runtime = runtime;
    this.#options = options;
    const { records } = runtime;
    const common = { records, onError: this.#onError };
    const serveSteps = (wake: Wake): Promise<boolean> => runtime.serve(wake, runtime.now);
    this.#steps = new Lane({ ...common, name: "steps", concurrency: stepConcurrency, serve: serveSteps });
    this.#effects = new Lane({ ...common, name: "effects", concurrency: options.concurrency, serve: this.#runEffect });
    const stopLanes = (): Promise<unknown> => Promise.all([this.#steps.stop(), this.#effects.stop()]);
    const actions = {
      openSession: () => void this.#openSession(),
      takeJobs: () => this.#startLanes(),
      takeNoEffects: () => void this.#effects.stop(),
      awaitJobs: () => void stopLanes().then(() => this.#tell("drained")),
      abortEffects: () => this.#term?.givenUp.abort(),
    };
    const clock = {
      setTimeout: records.clock.setTimer,
      clearTimeout: (timer: TimerHandle) => records.clock.clearTimer(timer),
    };
    this.#chart = createActor(workerMachine.provide({ actions }), { clock });
  }

  /** Resolves when the worker has stopped. A closed client stops it like its signal, because that is no fault. */
  async run(): Promise<void> {
    const { signal } = this.#options;
    if (signal.aborted) return;
    const stop = (): void => this.#tell("stop");
    signal.addEventListener("abort", stop);
    await new Promise<void>((complete) => {
      this.#chart.subscribe({ complete });
      this.#chart.start();
    });
    signal.removeEventListener("abort", stop);
    this.#stopped.abort();
    void this.#steps.stop();
    await this.#term?.session.end().catch(() => undefined);
    if (this.#fatal !== undefined && !hasCode(this.#fatal, "CLOSED")) throw this.#fatal as Error;
  }

  /** Takes no job until `release`, so that a test cluster can move the time. */
  async hold(): Promise<void> {
    this.#holds += 1;
    void this.#effects.stop();
    await this.#steps.stop();
  }

  release(): void {
    this.#holds -= 1;
    this.#startLanes();
  }

  /** Does all timers, events and messages that are due, one at a time and in the order of their times. */
  async catchUp(): Promise<void> {
    const runtime = this.#runtime;
    const { store, keys } = runtime.records;
    const { signal } = this.#stopped;
    const turns = new Map<string, number>();
    const left = new Set<string>();
    // What becomes due later is left to the lanes, except for the messages of the steps that are made here.
    const range = { start: keys.dueAt("steps", 0), end: keys.dueAt("steps", runtime.now + 1) };
    try {
      while (!signal.aborted) {
        const page = await store.list(range, { limit: left.size + 1, values: false, signal }).toArray();
        const key = page.find((entry) => !left.has(entry.key))?.key;
        if (key === undefined) return;
        const wake = readWake(key);
        turns.set(wake.address, (turns.get(wake.address) ?? 0) + 1);
        if ((turns.get(wake.address) ?? 0) > maxCatchUpTurns) left.add(key);
        else
          await runtime.serve(wake, wake.due).catch((error: unknown) => {
            if (!isTransient(error)) left.add(key);
            this.#onError(error, wake);
          });
      }
    } catch (error) {
      if (!signal.aborted && !isFatal(error)) throw error;
    }
  }

  #startLanes(): void {
    if (this.#holds > 0 || this.#isStopping) return;
    // Timers and events need no session, so they go on while a lost one is replaced.
    if (this.#term !== undefined) this.#steps.start();
    if (this.#term?.givenUp.signal.aborted === false) this.#effects.start();
  }

  async #openSession(): Promise<void> {
    const { sessionTtlMs: ttlMs } = this.#options;
    const { signal } = this.#stopped;
    try {
      const options = { signal, timeoutMs: workerTimeoutMs, ...(ttlMs !== undefined && { ttlMs }) };
      const session = await this.#runtime.records.store.session(options);
      if (signal.aborted) return await session.end();
      const givenUp = new AbortController();
      setMaxListeners(0, givenUp.signal);
      this.#term = { session, givenUp };
      session.signal.addEventListener("abort", () => this.#tell("sessionLost"));
      this.#tell(session.signal.aborted ? "failed" : "opened");
    } catch (error) {
      if (signal.aborted) return;
      if (hasCode(error, "INVALID_ARGUMENT")) this.#fatal ??= error;
      this.#onError(error);
      this.#tell("failed");
    }
  }

  readonly #runEffect = async (wake: Wake): Promise<boolean> => {
    const term = this.#term;
    if (term !== undefined) await new EffectRun(this.#runtime, wake, term.session, term.givenUp.signal).run();
    return false;
  };

  readonly #onError = (error: unknown, wake?: Wake): void => {
    if (isFatal(error)) this.#fatal ??= error;
    if (this.#fatal !== undefined) this.#tell("stop");
    else if (!isTransient(error)) this.#runtime.report(error, wake?.address ?? "");
  };

  #tell(type: "opened" | "failed" | "sessionLost" | "drained" | "stop"): void {
    this.#isStopping ||= type === "stop";
    if (this.#chart.getSnapshot().status === "active") this.#chart.send({ type });
  }
}
