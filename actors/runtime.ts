/** Makes the steps of one kind of actor: for callers, and for the timers, events and messages that workers find due. */
import type { AnyEventObject, AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { messageOf } from "#common/realms";
import type { ExecutableAction } from "#common/xstate-internals";
import { formatArgument } from "#services/rpc/arguments";
import { Call, workerTimeoutMs } from "./call.ts";
import { actorFinished, hasCode, isJobFailure, NewerActorError } from "./errors.ts";
import { type Address, childAddress, idOf, parentOf, type Wake } from "./keys.ts";
import { stateOfAction } from "./logic.ts";
import { erase, existing, post, Receipt } from "./operations.ts";
import {
  type ActorRecord,
  addJob,
  endActor,
  firstJob,
  type Job,
  type JobOf,
  markFailing,
  newRecord,
  nextStepJob,
  removeJob,
  type StepJob,
  unlessExpired,
  waitingEvent,
  wakeTime,
} from "./record.ts";
import type { Change, Decide, Decision, Detour, Records } from "./records.ts";
import { checkNotNewer, type Code } from "./restore.ts";
import { Step, type Surroundings } from "./step.ts";

/** How the runtime reaches the people who run it. */
export interface Reporter {
  error(error: unknown, actor: string): void;
  warn(message: string): void;
  log(...values: unknown[]): void;
}

/** After this many jobs of one actor, a worker turns to the others. */
const jobsPerTurn = 100;

export class Runtime implements Surroundings {
  readonly code: Code;
  readonly records: Records;
  readonly #reporter: Reporter;
  readonly #warnedActions = new WeakSet<object>();
  readonly #warnedStates = new Set<string>();

  constructor(code: Code, records: Records, reporter: Reporter) {
    this.code = code;
    this.records = records;
    this.#reporter = reporter;
  }

  get now(): number {
    return this.records.clock.wall();
  }

  workerCall(): Call {
    return new Call(this.records.clock, { timeoutMs: workerTimeoutMs });
  }

  open(address: Address, record: ActorRecord): Step {
    return new Step(this.code, this, address, record, this.now);
  }

  async start(address: Address, input: unknown, call: Call): Promise<AnyMachineSnapshot> {
    let step!: Step;
    await this.records.update(address, call, (stored) => {
      const record = unlessExpired(stored, this.now);
      step = this.open(address, record ?? newRecord(this.records.drawName(), idOf(address).toWellFormed(), []));
      return record === undefined ? step.begin(input, this.now) : undefined;
    });
    return step.snapshot;
  }

  async send(
    address: Address,
    event: AnyEventObject,
    once: string | undefined,
    call: Call,
  ): Promise<AnyMachineSnapshot> {
    const receipt = once === undefined ? undefined : new Receipt(this.records, address, once);
    let step: Step | undefined;
    let sentAt: number | undefined;
    let lastSeq: number | undefined;
    await this.records.update(address, call, async (stored) => {
      step = undefined;
      // The numbers tell which stored events precede this call, because their senders' clocks may be ahead.
      lastSeq ??= stored?.seq;
      const earlier = stored && waitingEvent(stored);
      if (stored !== undefined && earlier !== undefined && earlier.seq <= (lastSeq ?? 0))
        return this.#applyFirst(this.open(address, stored), earlier);
      if (receipt !== undefined && (await receipt.exists(call))) return undefined;
      const record = existing(this.records, address, stored);
      if (record.status !== "active") throw actorFinished(address, record);
      sentAt ??= this.now;
      step = this.open(address, record);
      return this.fireOverdue(step, sentAt) ?? { ...changeOf(step.apply(event, sentAt)), also: receipt?.write };
    });
    // The commit with the receipt may have come after the actor was read.
    step ??= this.open(address, existing(this.records, address, await this.records.read(address, call)));
    return step.snapshot;
  }

  /** Returns what must precede an event of this time: a stored event (A2), or an overdue timer (A3). */
  catchUp(step: Step, time: number): Decision {
    const earlier = waitingEvent(step.record);
    return earlier !== undefined && earlier.due <= Math.ceil(time)
      ? this.#applyFirst(step, earlier)
      : this.fireOverdue(step, time);
  }

  #applyFirst({ address, record }: Step, job: JobOf<"event">): Detour {
    return {
      first: (update) =>
        this.#orFailing(address, record.life, job, update, () =>
          update(ofJob(record.life, job, (current, own) => this.#take(address, current, own))),
        ),
    };
  }

  /** Returns the change that fires the actor's first timer, if that is due at `time`. */
  fireOverdue(step: Step, time: number): Change | undefined {
    const timer = firstJob(step.record, "timer");
    if (timer === undefined || timer.due > Math.min(time, step.now)) return undefined;
    const { record, refs } = step;
    removeJob(record, timer);
    if (timer.to === undefined) step.apply(refs.unpack(timer.event) as AnyEventObject, timer.due);
    else
      addJob(step.save().record, timer.due, {
        kind: "message",
        to: timer.to,
        message: { type: "event", event: timer.event },
      });
    return { ...changeOf(step), again: true };
  }

  /**
   * Does the timers, events and messages of an actor that are due at `until`, or deletes it if it has expired.
   * @returns whether more of them are due.
   */
  async serve(wake: Wake, until: number): Promise<boolean> {
    const { address } = wake;
    for (let done = 0; done < jobsPerTurn; done += 1) {
      const call = this.workerCall();
      const record = await this.records.read(address, call);
      if (record !== undefined) checkNotNewer(this.code, address, record);
      const job = record === undefined ? undefined : nextStepJob(record);
      if (record !== undefined && job !== undefined && wakeTime(job) <= until) {
        await this.#attempt(address, record.life, job, call);
        continue;
      }
      if (record?.expiresAt !== undefined && record.expiresAt <= until) return this.#expire(address, record, call);
      if (done === 0) await this.dropStray(wake, call);
      return false;
    }
    return true;
  }

  /** Deletes a wake key that its actor does not account for, as after somebody has deleted the record by hand. */
  async dropStray({ key, address }: Wake, call: Call): Promise<void> {
    const { records } = this;
    const entry = await records.store.get(key, call.next());
    if (entry === undefined || records.keysOf(address, await records.read(address, call)).has(key)) return;
    await records.store.safeDelete(key, entry.version, call.next());
  }

  updateJob<J extends Job>(
    address: Address,
    life: string,
    job: J,
    call: Call,
    decide: (record: ActorRecord, job: J) => Decision,
  ): Promise<ActorRecord | undefined> {
    return this.records.update(address, call, ofJob(life, job, decide));
  }

  /** Returns the change that shows a job as failing, and repeats it later (A5, A8). */
  failure(address: Address, record: ActorRecord, job: Job, error: unknown): Change {
    markFailing(job, textOf(error), this.now);
    return { record, committed: () => this.report(error, address) };
  }

  #attempt(address: Address, life: string, job: StepJob, call: Call): Promise<void> {
    const update = (decide: Decide): Promise<unknown> => this.records.update(address, call, decide);
    return this.#orFailing(address, life, job, update, async () => {
      if (job.kind === "message") return this.#deliver(address, life, job, call);
      if (job.kind === "timer") await this.#hearAncestors(address, job.due, call);
      await update(ofJob(life, job, (record, current) => this.#take(address, record, current)));
    });
  }

  #take(address: Address, record: ActorRecord, job: JobOf<"timer" | "event">): Change {
    const step = this.open(address, record);
    const overdue = this.fireOverdue(step, job.due);
    // A changed machine may have dropped the timer, and the record must then be stored without it.
    if (job.kind === "timer") return { ...(overdue ?? changeOf(step.save())), again: false };
    if (overdue !== undefined) return overdue;
    removeJob(record, job);
    return step.apply(step.refs.unpack(job.event) as AnyEventObject, job.due);
  }

  /** Runs `attempt`, and shows the job as failing if the job itself is the cause of its error. */
  async #orFailing(
    address: Address,
    life: string,
    job: StepJob,
    update: (decide: Decide) => Promise<unknown>,
    attempt: () => Promise<unknown>,
  ): Promise<void> {
    try {
      await attempt();
    } catch (error) {
      if (!isJobFailure(error)) throw error;
      // Of the processes that have tried the job at the same time, only one counts the failure.
      await update(
        ofJob(life, job, (record, current) =>
          current.failure?.count === job.failure?.count ? this.failure(address, record, current, error) : undefined,
        ),
      );
    }
  }

  /** Delivers what the ancestors have sent until `time`, so that a child which they have stopped fires no timer. */
  async #hearAncestors(address: Address, time: number, call: Call): Promise<void> {
    const parent = parentOf(address);
    if (parent === undefined) return;
    await this.#hearAncestors(parent, time, call);
    for (;;) {
      const record = await this.records.read(parent, call);
      const isForChild = (job: Job): boolean => job.kind === "message" && job.to === address && job.due < time;
      const first = record?.jobs.some(isForChild) === true ? firstJob(record, "message") : undefined;
      if (record === undefined || first === undefined || first.failure !== undefined) return;
      await this.#attempt(parent, record.life, first, call);
    }
  }

  /** The receiver stores the message's number with its step, so a crash before the job is removed does no harm (A7). */
  async #deliver(from: Address, life: string, job: JobOf<"message">, call: Call): Promise<void> {
    const receive = (sender: Address, one: JobOf<"message">): Promise<ActorRecord | undefined> =>
      this.records.update(one.to, call, (record) => this.#receive(sender, life, one, record));
    if ((await receive(from, job)) === undefined) {
      // The sender can have got its reference from a parent that has not yet delivered the receiver's start.
      const start = await this.#pendingStart(job.to, call);
      if (start !== undefined) await receive(parentOf(job.to) ?? "", start);
      if (job.to.includes("/")) await receive(from, job);
    }
    const sender = await this.updateJob(from, life, job, call, (record) => {
      removeJob(record, job);
      return { record };
    });
    // The parent was deleted while its child was being started.
    if (sender?.life !== life && job.message.type === "start") await erase(this.records, job.to, life, call);
  }

  #receive(from: Address, life: string, job: JobOf<"message">, record: ActorRecord | undefined): Decision {
    const { to, message, seq, due } = job;
    if (message.type === "start") {
      if (record !== undefined) return undefined;
      const step = this.open(to, newRecord(life, message.id, message.src));
      return step.begin(step.refs.unpack(message.input), due);
    }
    if (record?.life !== life || record.status !== "active") return undefined;
    const child = record.children.find((one) => childAddress(to, life, one.seq) === from);
    const heard = record.heard.find(([sender]) => sender === from);
    // A child is forgotten only after its last message.
    if (seq <= (parentOf(from) === to ? (child?.heard ?? Infinity) : (heard?.[1] ?? 0))) return undefined;
    const step = this.open(to, record);
    const overdue = this.catchUp(step, due - 1);
    if (overdue !== undefined) return overdue;
    if (child !== undefined) child.heard = seq;
    else if (heard === undefined) record.heard.push([from, seq]);
    else heard[1] = seq;
    if (message.type === "event") return step.apply(step.refs.unpack(message.event) as AnyEventObject, due);
    if (message.type === "end")
      return step.endChild(child?.seq ?? 0, message.status, step.refs.unpack(message.value), due);
    endActor(step.save().record, to, { status: "stopped", value: undefined }, due);
    return { record };
  }

  async #pendingStart(address: Address, call: Call): Promise<JobOf<"message"> | undefined> {
    const parent = parentOf(address);
    const record = parent === undefined ? undefined : await this.records.read(parent, call);
    return record?.jobs.find(
      (job): job is JobOf<"message"> => job.kind === "message" && job.to === address && job.message.type === "start",
    );
  }

  async #expire(address: Address, { life }: ActorRecord, call: Call): Promise<boolean> {
    // A start that is delivered again would revive a deleted child, so the child then waits for another `keepMs`.
    if ((await this.#pendingStart(address, call)) === undefined) await erase(this.records, address, life, call);
    else
      await this.records.update(address, call, (record) => {
        delete record?.expiresAt;
        return record === undefined ? undefined : { record };
      });
    return false;
  }

  report(error: unknown, address: Address): void {
    if (!(error instanceof NewerActorError)) this.#reporter.error(error, idOf(address));
  }

  post(to: Address, life: string, event: AnyEventObject): void {
    this.postEvent(to, life, event).catch((error: unknown) => this.report(error, to));
  }

  /** As in XState, an event for an actor that has ended is dropped. */
  async postEvent(to: Address, life: string, event: AnyEventObject): Promise<void> {
    const call = new Call(this.records.clock);
    const tryPost = (): Promise<unknown> => post(this.records, to, event, call, { life });
    try {
      await tryPost().catch(async (error: unknown) => {
        if (!hasCode(error, "NO_SUCH_ACTOR")) throw error;
        const start = await this.#pendingStart(to, call);
        if (start !== undefined) await this.#deliver(parentOf(to) ?? "", life, start, call);
        await tryPost();
      });
    } catch (error) {
      if (!hasCode(error, "NO_SUCH_ACTOR", "ACTOR_FINISHED")) throw error;
    }
  }

  runInline(machine: AnyStateMachine, address: Address, { exec, info, params }: ExecutableAction, state: string): void {
    if (exec !== undefined && !this.#warnedActions.has(exec)) {
      this.#warnedActions.add(exec);
      this.#warnOfInline(stateOfAction(machine, exec) ?? `${machine.id}.${state}`);
    }
    // The executor runs at once, and turns both an exception and a rejection into a report.
    new Promise((resolve) => resolve(exec?.(info, params))).catch((error: unknown) => this.report(error, address));
  }

  #warnOfInline(state: string): void {
    if (this.#warnedStates.has(state)) return;
    this.#warnedStates.add(state);
    this.#reporter.warn(
      `the state ${formatArgument(state)} has an inline action, which a crash can lose: name it in setup({ actions })`,
    );
  }

  log(...values: unknown[]): void {
    this.#reporter.log(...values);
  }
}

/** Makes a decision about a job, unless another process has finished it or the actor was deleted. */
function ofJob<J extends Job>(life: string, { seq }: J, decide: (record: ActorRecord, job: J) => Decision): Decide {
  return (record) => {
    const job = record?.life === life ? record.jobs.find((one) => one.seq === seq) : undefined;
    return record === undefined || job === undefined ? undefined : decide(record, job as J);
  };
}

export function changeOf({ record, history, payloads, committed }: Step): Change {
  return { record, history, payloads, committed };
}

/** A user's code can throw a value that has no text, such as an object without a prototype. */
function textOf(thrown: unknown): string {
  try {
    return String(messageOf(thrown));
  } catch {
    return "a value that is no error";
  }
}
