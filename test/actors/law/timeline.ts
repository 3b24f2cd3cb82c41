/** Runs a family on a real store, with a caller and two workers whose wall clock moves only when the test says so. */
import type { AnyEventObject, AnyStateMachine } from "xstate";
import { hasCode } from "#actors/errors";
import { Runtime } from "#actors/runtime";
import type { ActorRecord } from "#actors/storage/actor-record";
import { Call } from "#actors/storage/call";
import { readWake, type Wake } from "#actors/storage/keys";
import { post } from "#actors/storage/operations";
import { type ActorStore, Records } from "#actors/storage/records";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import type { Clock } from "#protocol/ports";

/** Workers take due keys in no fixed order: here the oldest first, the newest first, or all at once. */
export type Order = "oldest" | "newest" | "racing";

let kinds = 0;

export class Timeline {
  now = 1_800_000_000_000;
  /** The reported errors, apart from drops and moved dates. */
  readonly errors: unknown[] = [];
  readonly records: Records;
  readonly #caller: Runtime;
  readonly #workers: readonly [Runtime, Runtime];
  readonly #order: Order;

  constructor(store: ActorStore, machine: AnyStateMachine, order: Order = "oldest") {
    const name = `timeline${(kinds += 1)}`;
    const clock = Object.assign(Object.create(systemClock) as Clock, { wall: () => this.now });
    const error = (cause: unknown): void => {
      if (!hasCode(cause, "INPUT_DROPPED", "CONFIG")) this.errors.push(cause);
    };
    const code = { machine, version: 1, keepMs: Infinity, migrate: undefined };
    const open = (): Runtime =>
      new Runtime(code, new Records(store, name, clock, systemRandom), { error, warn: error, log: error });
    this.#caller = open();
    this.#workers = [open(), open()];
    this.#order = order;
    this.records = this.#caller.records;
  }

  async start(): Promise<void> {
    await this.#caller.start("a", this.now, new Call(this.records.clock));
  }

  /** The gateway stores its events with `post`. Only a `send` has a result, which is the new context. */
  async tell(way: "send" | "gateway", event: AnyEventObject): Promise<unknown> {
    const call = new Call(this.records.clock);
    try {
      if (way === "send") return (await this.#caller.send("a", event, {}, call)).context;
      await post(this.records, "a", event, call, {});
    } catch (error) {
      if (!hasCode(error, "ACTOR_FINISHED")) throw error;
    }
    return undefined;
  }

  /** Lets `ms` pass, in which the workers serve each key when it is due. They fail after `rounds` rounds. */
  async pass(ms: number, rounds = Infinity): Promise<void> {
    const { store, keys } = this.records;
    const end = this.now + ms;
    const range = { start: keys.dueAt("steps", 0), end: keys.dueAt("steps", end + 1) };
    for (let round = 0; round < rounds; round += 1) {
      const wakes = (await store.list(range, { values: false }).toArray()).map(({ key }) => readWake(key));
      if (wakes[0] === undefined) break;
      this.now = Math.max(this.now, wakes[0].due);
      await this.#serve(wakes.filter(({ due }) => due <= this.now));
    }
    this.now = end;
  }

  async #serve(due: readonly Wake[]): Promise<void> {
    const taken = { oldest: due.slice(0, 1), newest: due.slice(-1), racing: due }[this.#order];
    await Promise.all(taken.map((wake, n) => this.#workers[n % 2 === 0 ? 0 : 1].serve(wake, this.now)));
  }

  /** Returns the root and all its descendants, also the finished ones. */
  async members(): Promise<Pick<ActorRecord, "status" | "value" | "context">[]> {
    const members = [];
    for (const prefix of [this.records.keys.roots, this.records.keys.children])
      for await (const member of this.records.list(prefix)) members.push(member);
    // Stored events use up numbers too, so only the order of the children's numbers is the same in all runs.
    members.sort((a, b) => a.address.localeCompare(b.address, "en", { numeric: true }));
    return members.map(({ record: { status, value, context } }) => ({ status, value, context }));
  }
}
