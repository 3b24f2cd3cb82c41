/** Runs one invoked promise or named action: it claims the job, runs the user's code, and stores the outcome (A4, A5). */
import { AsyncLocalStorage } from "node:async_hooks";
import type { AnyEventObject } from "xstate";
import { isBuiltInAction, logicNamed, type PromiseLogic, withParent } from "#common/xstate-internals";
import { formatArgument } from "#services/rpc/arguments";
import type { Atomic, Session } from "#services/types/public-types";
import { within, workerTimeoutMs } from "./call.ts";
import { hasCode, isJobFailure, isTransient, mismatch, NewerActorError } from "./errors.ts";
import { type Address, childAddress, claimOf, idOf, type Wake } from "./keys.ts";
import {
  type ActionPayload,
  type ActorRecord,
  type EffectJob,
  type JobOf,
  type Outcome,
  removeJob,
  runnableEffects,
  wakeTime,
} from "./record.ts";
import type { Decision } from "./records.ts";
import { Refs } from "./refs.ts";
import { checkNotNewer, machineOf } from "./restore.ts";
import { changeOf, type Runtime } from "./runtime.ts";
import type { Effect } from "./types.ts";
import { pack } from "./values.ts";

/** The storage is global, because a machine and its worker may load different copies of this module. */
const storageKey = Symbol.for("quorate.currentEffect");
const storage = ((globalThis as { [storageKey]?: AsyncLocalStorage<Effect> })[storageKey] ??= new AsyncLocalStorage());

/**
 * Inside an invoked promise or a named action of a durable actor, returns that effect. Its `id` is the same in every
 * attempt, so pass it to other systems as an idempotency key. Elsewhere the result is undefined.
 */
export function currentEffect(): Effect | undefined {
  return storage.getStore();
}

/** Most effects end sooner than this, and need no watch that tells them that their state was left. */
const watchAfterMs = 25;
const retryPauseMs = 200;

/** The user's code, with its arguments. */
type Work = (signal: AbortSignal) => unknown;

export class EffectRun {
  readonly #runtime: Runtime;
  readonly #wake: Wake;
  readonly #address: Address;
  readonly #claim: string;
  readonly #session: Session;
  /** Aborts when the worker gives up its effects, because it has lost its session or has stopped. */
  readonly #givenUp: AbortSignal;
  /** The events that the effect has sent through references. They are stored before the effect counts as done. */
  readonly #posts: Promise<void>[] = [];
  #life = "";
  #mayHoldClaim = false;

  constructor(runtime: Runtime, wake: Wake, session: Session, givenUp: AbortSignal) {
    this.#runtime = runtime;
    this.#wake = wake;
    this.#address = wake.address;
    this.#claim = claimOf(wake.key);
    this.#session = session;
    this.#givenUp = givenUp;
  }

  async run(): Promise<void> {
    try {
      const claimed = await this.#take();
      if (claimed !== undefined) await this.#perform(claimed.record, claimed.job);
    } finally {
      // A claim that stayed behind would block the job for as long as the session lives.
      if (this.#mayHoldClaim && !this.#givenUp.aborted) await this.#persist(() => this.#release());
    }
  }

  async #take(): Promise<{ readonly record: ActorRecord; readonly job: EffectJob } | undefined> {
    const runtime = this.#runtime;
    const { store } = runtime.records;
    const call = runtime.workerCall();
    let claimed: { readonly record: ActorRecord; readonly job: EffectJob } | undefined;
    let isStray = false;
    await runtime.records.update(this.#address, call, async (record) => {
      const job = record && runnableEffects(record).find(({ seq }) => seq === this.#wake.seq);
      isStray = job === undefined || wakeTime(job) !== this.#wake.due;
      if (record === undefined || job === undefined || isStray) return undefined;
      checkNotNewer(runtime.code, this.#address, record);
      // Each claim changes the record, so the record's version guards this read too.
      if ((await store.get(this.#claim, call.next())) !== undefined) return undefined;
      job.attempts = (job.attempts ?? 0) + 1;
      this.#life = record.life;
      const also = (commit: Atomic): void => {
        this.#mayHoldClaim = true;
        commit.put(this.#claim, this.#session.id, { session: this.#session });
      };
      return { record, also, committed: () => (claimed = { record, job }) };
    });
    if (isStray) await runtime.dropStray(this.#wake, call);
    return claimed;
  }

  async #perform(record: ActorRecord, job: EffectJob): Promise<void> {
    let outcome: Outcome | undefined;
    try {
      if (job.kind === "action") {
        outcome = await this.#execute(job, await this.#action(record, job));
        if (outcome?.status === "error") return await this.#fail(job, outcome.value);
        if (outcome !== undefined) await this.#finish(job, (current) => (removeJob(current, job), { record: current }));
        return;
      }
      const step = this.#runtime.open(this.#address, record);
      // A migration has left the state that invoked the promise.
      if (!record.jobs.includes(job))
        return await this.#finish(job, (current) => changeOf(this.#runtime.open(this.#address, current).save()));
      outcome =
        job.outcome === undefined
          ? await this.#execute(job, this.#promise(record, job))
          : { status: job.outcome.status, value: step.refs.unpack(job.outcome.value) };
      if (outcome !== undefined) await this.#deliver(job, outcome);
    } catch (error) {
      // The actor was migrated while the promise ran, so a worker with the new code takes the outcome from here.
      if (error instanceof NewerActorError && outcome !== undefined) return this.#keep(job, outcome);
      if (!isJobFailure(error)) throw error;
      // The outcome is kept if it can be stored, so that the promise need not run again when the code is fixed.
      const kept = outcome === undefined ? undefined : { status: outcome.status, value: pack(outcome.value) };
      await this.#fail(job, error, kept).catch((refusal: unknown) => {
        if (!hasCode(refusal, "INVALID_ARGUMENT")) throw refusal;
        return this.#fail(job, error);
      });
    }
  }

  #refs(record: ActorRecord): Refs {
    const send = (to: Address, event: AnyEventObject): void => {
      const post = this.#runtime.postEvent(to, record.life, event);
      post.catch((error: unknown) => this.#runtime.report(error, to));
      this.#posts.push(post);
    };
    return new Refs(this.#address, record, send, () => this.#runtime.open(this.#address, record).snapshot);
  }

  async #action(record: ActorRecord, job: JobOf<"action">): Promise<Work> {
    const { code, records } = this.#runtime;
    const action: unknown = machineOf(code, this.#address, record).implementations.actions[job.name];
    if (typeof action !== "function" || isBuiltInAction(action))
      throw mismatch(this.#address, record, `there is no action ${formatArgument(job.name)}`);
    const entry = await records.store.get(records.keys.action(this.#address, job.seq), { timeoutMs: workerTimeoutMs });
    if (entry === undefined) throw mismatch(this.#address, record, "the arguments of its action were deleted");
    const payload = entry.value as ActionPayload;
    const refs = this.#refs(record);
    return () => {
      const stored = { value: payload.value, context: refs.unpack(payload.context) };
      const isOlder = payload.version < code.version && record.src.length === 0;
      const { context } = (isOlder ? code.migrate?.(stored, payload.version) : undefined) ?? stored;
      const args = { context, event: refs.unpack(payload.event), self: refs.self, system: refs.system };
      return action(args, refs.unpack(payload.params)) as unknown;
    };
  }

  #promise(record: ActorRecord, job: JobOf<"promise">): Work {
    const { id = "", src = "" } = record.children.find(({ seq }) => seq === job.child) ?? {};
    const { config } = logicNamed(machineOf(this.#runtime.code, this.#address, record), src) as PromiseLogic;
    const refs = this.#refs(record);
    const self = withParent(refs.of(childAddress(this.#address, record.life, job.child), id), refs.self);
    return (signal) => config({ input: refs.unpack(job.input), signal, self, system: refs.system, emit: () => {} });
  }

  /** Returns undefined if the effect was aborted. Whatever it does from then on is no result of the actor. */
  async #execute(job: EffectJob, work: Work): Promise<Outcome | undefined> {
    if (this.#givenUp.aborted || this.#session.signal.aborted) return undefined;
    const { clock } = this.#runtime.records;
    const [, ...path] = this.#address.split("/");
    const id = [...(path.length === 0 ? [this.#life] : path), job.seq].join(".");
    const effect = Object.freeze({ id, attempt: job.attempts ?? 1, actor: idOf(this.#address) });
    const controller = new AbortController();
    let end!: (outcome: Outcome | undefined) => void;
    const ended = new Promise<Outcome | undefined>((resolve) => (end = resolve));
    const abort = (): void => {
      end(undefined);
      controller.abort();
    };
    const watching = new AbortController();
    const timer = clock.setTimer(() => void this.#watchJob(watching.signal, abort), watchAfterMs);
    this.#givenUp.addEventListener("abort", abort);
    new Promise((resolve) => resolve(storage.run(effect, work, controller.signal))).then(
      (value) => end({ status: "done", value }),
      (value: unknown) => end({ status: "error", value }),
    );
    const outcome = await ended;
    this.#givenUp.removeEventListener("abort", abort);
    clock.clearTimer(timer);
    watching.abort();
    await Promise.all(this.#posts);
    return outcome;
  }

  /** Calls `onGone` when the job's wake key is deleted, as by a step that leaves the promise's state. */
  async #watchJob(signal: AbortSignal, onGone: () => void): Promise<void> {
    try {
      let exists = false;
      for await (const { type } of this.#runtime.records.store.watch(
        { key: this.#wake.key },
        { signal, values: false },
      )) {
        if (type !== "synced") exists = type === "put";
        if (!exists && type !== "reset" && !signal.aborted) return onGone();
      }
    } catch (error) {
      if (!signal.aborted && !hasCode(error, "CLOSED")) this.#runtime.report(error, this.#address);
    }
  }

  #deliver(job: JobOf<"promise">, { status, value }: Outcome): Promise<void> {
    const endedAt = this.#runtime.now;
    return this.#finish(job, (record) => {
      const step = this.#runtime.open(this.#address, record);
      const overdue = this.#runtime.catchUp(step, endedAt);
      if (overdue !== undefined) return overdue;
      removeJob(record, job);
      return changeOf(step.endChild(job.child, status, value, endedAt));
    });
  }

  #keep(job: EffectJob, { status, value }: Outcome): Promise<void> {
    return this.#finish(job, (record, current) => {
      Object.assign(current, { outcome: { status, value: pack(value) } });
      return { record };
    });
  }

  #fail(job: EffectJob, error: unknown, outcome?: Outcome): Promise<void> {
    return this.#finish(job, (record, current) => {
      // Another worker has taken the job over, and its attempt counts.
      if (current.attempts !== job.attempts) return undefined;
      if (current.kind === "promise" && outcome !== undefined) current.outcome = outcome;
      return this.#runtime.failure(this.#address, record, current, error);
    });
  }

  /** Stores the end of the attempt, and gives up the claim in the same commit. */
  async #finish(job: EffectJob, decide: (record: ActorRecord, job: EffectJob) => Decision): Promise<void> {
    const runtime = this.#runtime;
    await this.#persist(() =>
      runtime.updateJob(this.#address, this.#life, job, runtime.workerCall(), (record, current) => {
        const change = decide(record, current);
        if (change === undefined || "first" in change || change.again === true) return change;
        const committed = (): void => {
          this.#mayHoldClaim = false;
          change.committed?.();
        };
        return { ...change, also: (commit) => void commit.delete(this.#claim), committed };
      }),
    );
  }

  async #release(): Promise<void> {
    const { store } = this.#runtime.records;
    const claim = await store.settle(this.#claim, { timeoutMs: workerTimeoutMs });
    if (claim?.value === this.#session.id) await store.safeDelete(this.#claim, claim.version);
  }

  /** Repeats a request through an outage, because giving up would run the effect again. */
  async #persist(request: () => Promise<unknown>): Promise<void> {
    for (;;) {
      try {
        return void (await request());
      } catch (error) {
        if (!(isTransient(error) || hasCode(error, "NO_SPACE")) || this.#givenUp.aborted) throw error;
        await within(this.#runtime.records.clock, retryPauseMs, this.#givenUp);
      }
    }
  }
}
