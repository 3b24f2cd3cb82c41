/**
 * Delivers the messages between the actors of a family (A7). The receiver stores a message's number with its step, and
 * the sender's job is removed afterwards, so a crash between the two commits does no harm.
 */
import type { AnyEventObject } from "xstate";
import { Call } from "../storage/call.ts";
import { type Code, originOf } from "../step/code.ts";
import { type Drop, drop, dropJob, dropOf } from "../storage/drops.ts";
import { discardActor, endActor } from "../storage/endings.ts";
import { hasCode, isJobFailure, textOf } from "../errors.ts";
import { childAt, isDuplicate, lastHeard, startChild, unstartedRecord } from "./delivery-rules.ts";
import { markTorn } from "./torn-families.ts";
import { type Address, parentOf } from "../storage/keys.ts";
import { erase, post } from "../storage/operations.ts";
import { type ActorRecord, type Child, type Job, type JobOf, removeJob } from "../storage/actor-record.ts";
import { type Change, type Decision, ofJob, type Records } from "../storage/records.ts";
import { sameStates } from "../step/restore.ts";
import { changeOf, storeResult } from "../step/results.ts";
import { firstInput, firstMessageTo } from "../storage/schedule.ts";
import type { Step } from "../step/step.ts";
import { pack } from "../storage/values.ts";

type MessageJob = JobOf<"message">;

/** A receiver with this many senders in `heard` forgets those that cannot repeat a message. */
const maxHeard = 32;

/** The part of the runtime that deliveries use. */
interface Stepper {
  readonly code: Code;
  readonly records: Records;
  readonly now: number;
  open(address: Address, record: ActorRecord): Step;
  catchUp(step: Step, time: number, call: Call): Decision;
  failure(address: Address, record: ActorRecord, job: Job, error: unknown): Change;
  recordDrop(address: Address, life: string, dropped: Drop): Promise<void>;
  report(error: unknown, address: Address): void;
}

interface Delivery {
  readonly from: Address;
  readonly life: string;
  readonly job: MessageJob;
  readonly call: Call;
  /** A stop is forced if the receiver's earlier inputs fail. */
  isForced?: true;
  /** The receiver has taken a later message of this sender. */
  isOvertaken?: boolean;
}

export class Messages {
  readonly #runtime: Stepper;

  constructor(runtime: Stepper) {
    this.#runtime = runtime;
  }

  /** Delivers a message, shows it as failing, or drops it. Returns the sender's record. */
  async deliver(from: Address, life: string, job: MessageJob, call: Call): Promise<ActorRecord | undefined> {
    const runtime = this.#runtime;
    try {
      return await this.#deliver({ from, life, job, call });
    } catch (error) {
      if (!isJobFailure(error)) throw error;
      const isStop = (one: Job): boolean => one.kind === "message" && one.to === job.to && one.message.type === "stop";
      const fail = (record: ActorRecord, current: MessageJob): Decision => {
        if (!isStop(job) && record.jobs.some(isStop)) {
          dropJob(record, from, current, `its receiver is being stopped, and cannot take it: ${textOf(error)}`);
          return { record };
        }
        // Of the processes that have tried the job at the same time, only one counts the failure.
        return current.failure?.count === job.failure?.count
          ? runtime.failure(from, record, current, error)
          : undefined;
      };
      return runtime.records.update(from, call, ofJob(life, job, fail));
    }
  }

  async #deliver(delivery: Delivery): Promise<ActorRecord | undefined> {
    const { records } = this.#runtime;
    const { from, life, job, call } = delivery;
    const { to, message } = job;
    let receiver = await this.#receive(delivery);
    if (receiver === undefined && to.includes("/")) {
      // The sender can have got its reference from a parent that has not yet delivered the receiver's start.
      const start = await this.pendingStart(to, call);
      if (start !== undefined) await this.#receive({ from: parentOf(to) ?? "", life, job: start, call });
      receiver = await this.#receive(delivery);
    }
    const remove = (record: ActorRecord, current: MessageJob): Decision => {
      const isGone = receiver?.life !== life;
      const hasContent = message.type === "event" || (message.type === "end" && message.status !== "stopped");
      const child = isGone && message.type === "stop" ? childAt(record, from, to) : undefined;
      if (child !== undefined) child.state = "ended";
      // A later message is sent only after this job was removed, so the sender's record has gone back in time.
      if (delivery.isOvertaken === true) {
        dropJob(record, from, current, "its receiver is from a later time");
        return markTorn(this.#runtime, from, record, "a relative has taken messages that it has not sent yet");
      }
      if (isGone && hasContent) dropJob(record, from, current, "its receiver does not exist in this family");
      else removeJob(record, current);
      return { record };
    };
    const sender = await records.update(from, call, ofJob(life, job, remove));
    // The parent was deleted while its child was being started.
    if (sender?.life !== life && message.type === "start") await erase(records, to, life, call);
    return sender;
  }

  async #receive(delivery: Delivery): Promise<ActorRecord | undefined> {
    const { job, call } = delivery;
    try {
      return await storeResult((trim) =>
        this.#runtime.records.update(job.to, call, async (record) => {
          const lastSeq = record?.seq ?? 0;
          const decision = await this.#decide(delivery, record);
          if (decision === undefined || "first" in decision) return decision;
          // A change with `again` is that of an overdue timer, and not of this message.
          for (const sent of decision.again === true ? [] : (decision.record?.jobs ?? []))
            if (sent.kind === "message" && sent.seq > lastSeq) sent.depth = (job.depth ?? 0) + 1;
          return job.message.type === "end" ? trim(decision) : decision;
        }),
      );
    } catch (error) {
      if (job.message.type !== "stop" || delivery.isForced === true || !isJobFailure(error)) throw error;
      delivery.isForced = true;
      return this.#receive(delivery);
    }
  }

  async #decide(delivery: Delivery, record: ActorRecord | undefined): Promise<Decision> {
    const runtime = this.#runtime;
    const { from, life, job } = delivery;
    const { to, message } = job;
    const due = Math.min(job.due, Math.ceil(runtime.now));
    if (message.type === "start") {
      if (record !== undefined) return undefined;
      const child = unstartedRecord(life, message);
      if (message.error !== undefined) {
        Object.assign(child, { version: runtime.code.version, keepMs: runtime.code.keepMs, steps: 1, at: due });
        endActor(child, to, { status: "error", value: message.error }, due);
        return { record: child };
      }
      return startChild(runtime.open(to, child), job, message, due);
    }
    if (record?.life !== life || !(await this.#isNew(delivery, record))) return undefined;
    const step = record.status === "active" && delivery.isForced !== true ? runtime.open(to, record) : undefined;
    const earlier = step && runtime.catchUp(step, due - 1, delivery.call);
    if (earlier !== undefined) return earlier;
    const child = job.isAfterEnd === true ? undefined : childAt(record, to, from);
    if (child === undefined) await this.#hear(delivery, record);
    else child.heard = job.seq;
    if (message.type === "stop") {
      if (record.status !== "active") return undefined;
      step?.save();
      if (message.isDeletion === true) discardActor(record, to, due);
      else endActor(record, to, { status: "stopped", value: undefined }, due);
      return { record };
    }
    const wasRunning = child?.state === "running";
    if (message.type === "end") {
      // An end with the time of the child's event follows from the same cause, so that event was its result.
      const hasMadeLeave = child?.hasCausedStop === true || child?.movedParentAt === job.due;
      const isEmpty = message.status === "stopped" || (message.value === undefined && hasMadeLeave);
      if (!wasRunning && !isEmpty)
        drop(record, { ...dropOf(record, from, job, "its state was left before it arrived"), name: child?.src ?? "" });
      if (step !== undefined) return changeOf(step.causedBy(job).endChild(child?.seq ?? 0, message, due));
      return isEmpty ? undefined : { record };
    }
    if (step === undefined) {
      drop(record, dropOf(record, from, job, "the actor has finished"));
      return { record };
    }
    const sender = wasRunning ? undefined : await this.#stoppedSender(delivery, record);
    if (sender === "replaced") {
      drop(record, dropOf(record, from, job, "its sender was stopped, and another child has taken its id"));
      return step.save();
    }
    const before = step.snapshot.value as ActorRecord["value"];
    step.receive(job, message.event, due, from);
    // The step itself records a message that was failing.
    if (sender === "stopped" && !step.hasTakenTransition && job.failure === undefined)
      drop(record, dropOf(record, from, job, "its sender was stopped, and no transition takes it"));
    if (wasRunning && child.state !== "running") child.hasCausedStop = true;
    else if (wasRunning && !sameStates(before, record.value)) child.movedParentAt = job.due;
    return step;
  }

  /** Says whether a message is from a child that the receiver has stopped, and whether another input has replaced it. */
  async #stoppedSender(
    { from, job, call }: Delivery,
    record: ActorRecord,
  ): Promise<"stopped" | "replaced" | undefined> {
    if (parentOf(from) !== job.to) return undefined;
    const child = childAt(record, job.to, from);
    if (child?.isReplaced === true) return "replaced";
    if (child?.hasCausedStop === true) return "stopped";
    let id = child?.id;
    if (child?.state !== "stopping") {
      // A named action can send after the parent has forgotten the child.
      const sender = await this.#runtime.records.read(from, call);
      if (sender?.status !== "stopped") return undefined;
      id = sender.id;
    }
    // Neither a forgotten child nor one that an earlier release has replaced has the mark.
    const isSuccessor = (one: Child): boolean => one.id === id && one.seq > (child?.seq ?? 0) && one.startedBy !== from;
    return record.children.some(isSuccessor) ? "replaced" : "stopped";
  }

  async #isNew(delivery: Delivery, record: ActorRecord): Promise<boolean> {
    const { from, job, call } = delivery;
    const heard = lastHeard(record, from, job);
    delivery.isOvertaken = job.seq < (heard ?? 0);
    if (isDuplicate(record, from, job)) return false;
    // The receiver's version guards this read, because a sender is forgotten only after it has removed the job.
    return heard !== undefined || record.hasForgotten !== true || this.#hasJob(from, job.seq, call);
  }

  async #hear({ from, job, call }: Delivery, record: ActorRecord): Promise<void> {
    let others = record.heard.filter(([sender]) => sender !== from);
    if (others.length >= maxHeard) {
      const isNeeded = await Promise.all(others.map(([sender, seq]) => this.#hasJob(sender, seq, call)));
      others = others.filter((_, index) => isNeeded[index]);
      record.hasForgotten = true;
    }
    record.heard = [...others, [from, job.seq]];
  }

  async #hasJob(address: Address, seq: number, call: Call): Promise<boolean> {
    return (await this.#runtime.records.read(address, call))?.jobs.some((job) => job.seq === seq) === true;
  }

  /** Delivers the messages of one actor for another, until none that `isUrgent` is left. */
  async #flush(from: Address, to: Address, call: Call, isUrgent: (job: MessageJob) => boolean): Promise<void> {
    for (let record = await this.#runtime.records.read(from, call); record !== undefined;) {
      const first = firstMessageTo(record, to);
      if (first === undefined || (first.failure?.retryAt ?? 0) > this.#runtime.now) return;
      if (!record.jobs.some((job) => job.kind === "message" && job.to === to && isUrgent(job))) return;
      record = await this.deliver(from, record.life, first, call);
    }
  }

  /**
   * Fires the overdue timers of the ancestors, and delivers their stops, so that no promise begins after its timeout.
   * @throws QuorateError STEP_FAILED or ACTOR_MISMATCH if such a timer cannot fire.
   */
  async settleAncestors(address: Address, time: number, call: Call): Promise<void> {
    const runtime = this.#runtime;
    const parent = parentOf(address);
    if (parent === undefined) return;
    // An earlier message of the child may cancel the parent's timer.
    await this.#flush(address, parent, call, ({ due }) => due <= time);
    await this.settleAncestors(parent, time, call);
    await runtime.records.update(parent, call, (record) =>
      record === undefined || firstInput(record, time, time) === undefined
        ? undefined
        : runtime.catchUp(runtime.open(parent, record), time, call),
    );
    await this.#flush(parent, address, call, ({ message }) => message.type === "stop");
  }

  async pendingStart(address: Address, call: Call): Promise<MessageJob | undefined> {
    const parent = parentOf(address);
    const record = parent === undefined ? undefined : await this.#runtime.records.read(parent, call);
    return record?.jobs.find(
      (job): job is MessageJob => job.kind === "message" && job.to === address && job.message.type === "start",
    );
  }

  /** Stores an event that was sent through a reference, outside of a step or a job. */
  async post(to: Address, life: string, event: AnyEventObject): Promise<void> {
    const { records } = this.#runtime;
    const call = new Call(records.clock);
    const tryPost = (): Promise<unknown> =>
      post(records, to, event, call, { life, ...originOf(this.#runtime.code, event.type) });
    try {
      await tryPost().catch(async (error: unknown) => {
        if (!hasCode(error, "NO_SUCH_ACTOR")) throw error;
        const start = await this.pendingStart(to, call);
        if (start !== undefined) await this.#deliver({ from: parentOf(to) ?? "", life, job: start, call });
        await tryPost();
      });
    } catch (error) {
      if (!hasCode(error, "NO_SUCH_ACTOR", "ACTOR_FINISHED")) throw error;
      await this.#runtime.recordDrop(to, life, {
        kind: "event",
        name: event.type,
        reason: error.message,
        value: pack(event),
      });
    }
  }
}
