/**
 * Gives a `send` its place in the order of its family (A3), with only the work that can change its result. The sends
 * that wait for one actor share a hearing, and silent messages are left to the workers.
 */
import type { AnyEventObject } from "xstate";
import { hasCode } from "../errors.ts";
import type { ActorRecord } from "../storage/actor-record.ts";
import type { Call } from "../storage/call.ts";
import type { Address } from "../storage/keys.ts";
import type { Change, Decision, Detour, Listed } from "../storage/records.ts";
import { messagesOf } from "../storage/schedule.ts";
import type { FamilyOrder } from "./family-order.ts";
import { areMessagesSilent, type Stepper } from "./rehearsal.ts";
import { hasFamily, maxWholeFamily } from "./relatives.ts";
import { spareOf } from "./spare-event.ts";

/** An event that has waited so long suggests that no worker runs. */
const abandonedAfterMs = 1000;
/** A send delivers only so many abandoned messages, because all of them could use up its timeout. */
const abandonedPerSend = 4;

/** A time, with the number of the line's sends that had been called by then. Each of them may have that time. */
interface Moment {
  readonly time: number;
  readonly called: number;
}

/** A hearing that has ended. */
interface Heard extends Moment {
  /** The hearing has left the actor's messages up to this number to the workers. */
  readonly silentSeq: number;
  /** Those messages are silent for an event that stops these children. */
  readonly stopped: ReadonlySet<Address>;
}

/** The open sends of this process to one actor. */
interface Line {
  called: number;
  open: number;
  /** The last hearing, which holds while the actor has this `markOf`. */
  shared?: { readonly heard: Heard; readonly mark: string };
}

/** Makes the step of the event, which changes the actor's record in memory. */
type Apply = (event: AnyEventObject, time: number) => Change;

export class SendOrder {
  readonly #runtime: Stepper;
  readonly #order: FamilyOrder;
  readonly #lines = new Map<Address, Line>();

  constructor(runtime: Stepper, order: FamilyOrder) {
    this.#runtime = runtime;
    this.#order = order;
  }

  get isUnderWay(): boolean {
    return this.#lines.size > 0;
  }

  async run(
    address: Address,
    event: AnyEventObject,
    call: Call,
    send: (turn: SendTurn) => Promise<unknown>,
  ): Promise<void> {
    const line = this.#lines.get(address) ?? { called: 0, open: 0 };
    this.#lines.set(address, line);
    line.called += 1;
    line.open += 1;
    try {
      await send(new SendTurn(this.#runtime, this.#order, line, event, call));
    } finally {
      line.open -= 1;
      if (line.open === 0) this.#lines.delete(address);
    }
  }
}

/** Holds what one `send` knows of its family from one decision to the next. */
export class SendTurn {
  readonly #runtime: Stepper;
  readonly #order: FamilyOrder;
  readonly #line: Line;
  readonly #call: Call;
  readonly #number: number;
  #event: AnyEventObject;
  #moment: Moment | undefined;
  #heard: Heard | undefined;

  constructor(runtime: Stepper, order: FamilyOrder, line: Line, event: AnyEventObject, call: Call) {
    this.#runtime = runtime;
    this.#order = order;
    this.#line = line;
    this.#event = event;
    this.#call = call;
    this.#number = line.called;
  }

  /** Returns the moment of its first call, which is that of the event unless the send shares an earlier hearing. */
  begin(): Moment {
    return (this.#moment ??= { time: this.#runtime.records.clock.wall(), called: this.#line.called });
  }

  /** Asks for another hearing, because an input that precedes the event may send messages. */
  forgetHearing(): void {
    this.#heard = undefined;
  }

  /** Returns the change of the event, or the hearing that must precede it. After a hearing, the actor is read anew. */
  decide({ address, record }: Listed, apply: Apply): Decision {
    const { time } = this.begin();
    if (!hasFamily(record)) return apply(this.#event, time);
    // A hearing needs the jobs and children from before `apply`.
    const actor = { address, record: { ...record, jobs: [...record.jobs], children: [...record.children] } };
    const heard = this.#heard ?? this.#sharedHearing(record);
    if (heard !== undefined) return this.#applyAfter(heard, actor, record, apply);
    const spare = messagesOf(record).length === 0 ? undefined : spareOf(this.#event);
    if (spare === undefined) return this.#hearing(actor);
    try {
      this.#try(apply, time, spare);
    } catch {
      // This try only shows what the event sends. The step after the hearing decides whether it fails.
    }
    return this.#hearing(actor, onlyStopsOf(record, actor.record.seq));
  }

  /** Makes a step that waiting messages may void, and keeps the event as it was for the next. */
  #try(apply: Apply, time: number, spare: () => AnyEventObject): Change {
    try {
      return apply(this.#event, time);
    } finally {
      this.#event = spare();
    }
  }

  #sharedHearing(record: ActorRecord): Heard | undefined {
    const { shared } = this.#line;
    if (shared?.mark !== markOf(record) || this.#number > shared.heard.called) return undefined;
    // Another process may have added a message between the hearing and the step that has followed it.
    const unheard = messagesOf(record, shared.heard.silentSeq);
    return unheard.every(({ failure }) => failure !== undefined) ? shared.heard : undefined;
  }

  /** Without `stopped`, the hearing leaves no message to the workers. */
  #hearing(actor: Listed, stopped?: ReadonlySet<Address>): Detour {
    const moment = this.begin();
    const time = Math.ceil(moment.time);
    return {
      first: async () => {
        if (stopped?.size === 0 && hasAbandonedEvents(actor.record, time))
          await this.#order.hearInPart(actor, moment.time, this.#call, abandonedPerSend);
        const isSilent =
          stopped !== undefined && (await areMessagesSilent(this.#runtime, { actor, time, stopped }, this.#call));
        const silentSeq = isSilent ? actor.record.seq : 0;
        await this.#order.hearForSend(actor, moment.time, this.#call, silentSeq);
        this.#heard = { ...moment, silentSeq, stopped: stopped ?? new Set() };
      },
    };
  }

  #applyAfter(heard: Heard, before: Listed, record: ActorRecord, apply: Apply): Decision {
    const lastSeq = record.seq;
    const passed = messagesOf(record).filter(({ seq }) => seq <= heard.silentSeq);
    const fullHearing = passed.length === 0 ? undefined : this.#hearing(before);
    const spare = passed.length === 0 ? undefined : spareOf(this.#event);
    if (fullHearing !== undefined && spare === undefined) return fullHearing;
    const share = (): void => void (this.#line.shared = { heard, mark: markOf(record) });
    // The next send can use the hearing also if this event is refused.
    share();
    let change: Change;
    try {
      change = spare === undefined ? apply(this.#event, heard.time) : this.#try(apply, heard.time, spare);
    } catch (error) {
      // The passed messages count against the limit of jobs here, and against the size of the commit below.
      if (fullHearing !== undefined && hasCode(error, "INVALID_ARGUMENT")) return fullHearing;
      throw error;
    }
    const stopped = onlyStopsOf(record, lastSeq);
    if (passed.some(({ to }) => stopped === undefined || (heard.stopped.has(to) && !stopped.has(to))))
      return fullHearing;
    const committed = (): void => {
      if (messagesOf(record, lastSeq).length === 0) share();
      change.committed?.();
    };
    return { ...change, committed, ifRefused: fullHearing };
  }
}

/** Each send reads the receivers of such events again. That matters only in a family which it does not read in full. */
function hasAbandonedEvents(record: ActorRecord, time: number): boolean {
  return (
    record.children.length > maxWholeFamily &&
    messagesOf(record).some(({ message, due }) => message.type === "event" && time - due > abandonedAfterMs)
  );
}

/** The mark changes with each step and each new job, but not when a worker removes a job that it has done. */
function markOf({ life, steps, seq }: ActorRecord): string {
  return `${life} ${steps} ${seq}`;
}

/**
 * Returns the children that a step has stopped, or undefined if it has sent anything else. Such a step must wait for
 * the older messages, or messages would fill the actor while no worker runs.
 */
function onlyStopsOf(record: ActorRecord, lastSeq: number): Set<Address> | undefined {
  const sent = messagesOf(record, lastSeq);
  return sent.every(({ message }) => message.type === "stop") ? new Set(sent.map(({ to }) => to)) : undefined;
}
