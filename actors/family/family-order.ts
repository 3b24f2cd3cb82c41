/**
 * Keeps a timer behind the older jobs of its family (A3). Whoever is about to fire a timer first does those jobs, oldest
 * first, so that an outage of the workers does not turn a timely answer into a timeout.
 */
import type { Call } from "../storage/call.ts";
import { hasCode, isJobFailure } from "../errors.ts";
import type { Address } from "../storage/keys.ts";
import { Queues } from "../storage/queues.ts";
import type { ActorRecord, Job, JobOf } from "../storage/actor-record.ts";
import type { Detour, Listed, Records } from "../storage/records.ts";
import { hasFamily, Relatives } from "./relatives.ts";
import { firstInput, type Input, timeOf } from "../storage/schedule.ts";

/** A reply has the time of its cause, so an endless exchange of messages would otherwise hold a timer back for ever. */
const maxChain = 1000;
/** A family that newer jobs keep changing counts as heard after this many readings in a row without an older job. */
const maxReadings = 4;

export interface Pending extends Listed {
  readonly job: Input | JobOf<"message">;
}

/** Does a job, or shows it as failing. `isFirst` is that of `Runtime.attempt`. */
type Perform = (pending: Pending, call: Call, isFirst: boolean) => Promise<unknown>;

export class FamilyOrder {
  readonly #records: Records;
  readonly #perform: Perform;
  /** The timers of one family take turns, or they would all race for the same jobs. The key is the family's `life`. */
  readonly #queues = new Queues();
  /** The time until which each family with a queue was heard, which spares the waiting calls their reads. */
  readonly #heardUntil = new Map<string, number>();

  constructor(records: Records, perform: Perform) {
    this.#records = records;
    this.#perform = perform;
  }

  /** Returns the detour that must precede an input, if that is a timer whose family the call has not heard yet. */
  before({ address, record }: Listed, { kind, due }: Input, call: Call): Detour | undefined {
    if (kind !== "timer" || due <= call.heardUntil || !hasFamily(record)) return undefined;
    return {
      first: async () => {
        // A call out of turn works for one that already has the family's turn.
        if (call.isOutOfTurn) await this.#hear(address, record.life, due, call);
        else await this.#hearInTurn(address, record.life, due, call);
        call.heardUntil = due;
      },
    };
  }

  async #hearInTurn(address: Address, life: string, deadline: number, call: Call): Promise<void> {
    const { before, leave } = this.#queues.join(life, () => this.#heardUntil.delete(life));
    try {
      if (before !== undefined) await call.wait(before);
      if (deadline <= (this.#heardUntil.get(life) ?? -Infinity)) return;
      await this.#hear(address, life, deadline, call);
      this.#heardUntil.set(life, deadline);
    } finally {
      leave();
    }
  }

  /** An older timer that fires here hears the family too. That recursion ends, because its deadline is earlier. */
  async #hear(address: Address, life: string, deadline: number, call: Call): Promise<void> {
    const relatives = new Relatives(this.#records, address, life, call);
    const failed = new Set<string>();
    for (let readings = 0, isUnchanged = false; ;) {
      const pending = this.#oldest(relatives, deadline, failed);
      if (pending === undefined) {
        // Another process can move a message from an unread member to a read one, so two readings must agree.
        if (isUnchanged || readings === maxReadings) return;
        isUnchanged = await relatives.readAll();
        readings += 1;
        continue;
      }
      const { address: owner, job } = pending;
      if (job.failure !== undefined) failed.add(keyOf(owner, job));
      // An event from a fast clock is older than its time says, so it must not fire the timers until that time.
      await this.#perform(pending, call.outOfTurn(), timeOf(job) >= deadline).catch((error: unknown) => {
        // The job keeps its wake key, so a worker reports a failure that its record could not store.
        if (!isJobFailure(error) && !hasCode(error, "CORRUPT")) throw error;
        failed.add(keyOf(owner, job));
      });
      await relatives.read(job.kind === "message" ? [owner, job.to] : [owner]);
      [readings, isUnchanged] = [0, false];
    }
  }

  /** A failing job gets a try if one is due, but it holds no timer of a relative back (A5). */
  #oldest(relatives: Relatives, deadline: number, failed: ReadonlySet<string>): Pending | undefined {
    const now = this.#records.clock.wall();
    let oldest: Pending | undefined;
    for (const [address, record] of relatives.members)
      for (const job of jobsBefore(record, deadline, now)) {
        if (oldest !== undefined && timeOf(oldest.job) <= timeOf(job)) continue;
        if ((job.failure?.retryAt ?? 0) > now || failed.has(keyOf(address, job))) continue;
        if (job.kind !== "message" || relatives.isNear(job.to)) oldest = { address, record, job };
      }
    return oldest;
  }
}

function keyOf(address: Address, { seq }: Job): string {
  return `${address}/${seq}`;
}

/** Returns an actor's next jobs that precede a deadline. At equal times a message does, as XState delivers it at once. */
function jobsBefore(record: ActorRecord, deadline: number, now: number): Pending["job"][] {
  const firsts = new Map<Address, JobOf<"message">>();
  for (const job of record.jobs) if (job.kind === "message" && !firsts.has(job.to)) firsts.set(job.to, job);
  const messages = [...firsts.values()].filter(({ due, depth = 0 }) => due <= deadline && depth < maxChain);
  const input = firstInput(record, deadline - 1, now);
  return input === undefined ? messages : [...messages, input];
}
