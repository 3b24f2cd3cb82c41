/**
 * A durable actor is XState. Seeded events, times and results of promises go to `createActor` on a simulated clock, and
 * to a durable actor that each step rebuilds from the store. Whenever both are at rest, they must be equal.
 */
import { expect, it, vi } from "vitest";
import { type AnyMachineSnapshot, createActor, SimulatedClock } from "xstate";
import type { ActorRecord } from "#actors/record";
import { durable } from "#api/actors";
import { sized } from "#test/support/short-run";
import { patience, useTestCluster } from "#test/support/test-cluster";
import { generateMachine, minute, numbers, type World } from "./generated-machine.ts";
import { ensemble, processOf, until } from "./support.ts";

const cluster = useTestCluster(ensemble);
const firstSeed = Number(process.env["QUORATE_SEED"] ?? 0);
/** All seeds of a run share a cluster, whose time can move by 99 years. */
const seeds = Array.from({ length: sized(12, 60) }, (_, index) => firstSeed + index);
const moves = 40;

/** Its promises end when the test says so. */
class HeldWorld implements World {
  readonly actions: string[] = [];
  readonly #calls: { token: string; signal: AbortSignal; end(isResolved: boolean): void }[] = [];

  get waiting(): string[] {
    return this.#calls.flatMap(({ token, signal }) => (signal.aborted ? [] : token)).sort();
  }

  promise(token: string, signal: AbortSignal): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#calls.push({
        token,
        signal,
        end: (isResolved) => (isResolved ? resolve(token) : reject(new Error(token))),
      });
    });
  }

  action(text: string): void {
    this.actions.push(text);
  }

  end(token: string, isResolved: boolean): void {
    const index = this.#calls.findIndex((call) => call.token === token && !call.signal.aborted);
    this.#calls.splice(index, 1)[0]?.end(isResolved);
  }
}

function visible({ value, context, status, output, error, children }: AnyMachineSnapshot): object {
  return {
    value,
    context,
    status,
    output,
    error: (error as Error | undefined)?.message,
    children: Object.keys(children).sort(),
  };
}

const made = { events: 0, times: 0, promises: 0, actions: 0, replies: 0, ended: 0 };

it.each(seeds)("the machine of seed %i", async (seed) => {
  // XState warns of each event for a child that its own step has stopped again.
  vi.spyOn(console, "warn").mockReturnValue();
  const [plainWorld, durableWorld] = [new HeldWorld(), new HeldWorld()];
  const clock = new SimulatedClock();
  const plain = createActor(generateMachine(seed, plainWorld), { clock });
  plain.subscribe({ error: () => undefined });
  const { store, name, errors, work } = await processOf(cluster(), generateMachine(seed, durableWorld));
  const rebuilt = () => durable(generateMachine(seed, durableWorld), { store, name });
  /** At rest, only the timers and the promises that XState has too are left. */
  const expectRest = async (): Promise<void> => {
    const listing = store.list({ start: `actors/${name}/actor/`, end: `actors/${name}/child0` });
    const jobs = (await listing.toArray()).flatMap(({ value }) => (value as Partial<ActorRecord>).jobs ?? []);
    const left = jobs.flatMap((job) => (job.kind === "timer" ? [] : job.kind === "promise" ? job.input : job.kind));
    expect([listing.isConsistent, (left as string[]).sort()]).toEqual([true, plainWorld.waiting]);
  };

  work();
  plain.start();
  await rebuilt().start("a");
  const below = numbers(seed + 1_000_000);
  for (let move = 0; move <= moves; move += 1) {
    await vi.waitFor(expectRest, { ...patience, interval: 2 });
    const snapshot = plain.getSnapshot() as AnyMachineSnapshot;
    expect(visible((await rebuilt().get("a")) as AnyMachineSnapshot), `after ${move} moves`).toEqual(visible(snapshot));
    expect([durableWorld.actions, errors]).toEqual([plainWorld.actions, []]);
    if (snapshot.status !== "active" || move === moves) break;
    const [choice, { waiting }] = [below(10), plainWorld];
    if (choice < 2) {
      const ms = (1 + below(100_000)) * minute;
      clock.increment(ms);
      await cluster().advance(ms);
      made.times += 1;
    } else if (choice < 5 && waiting.length > 0) {
      const [token = "", isResolved] = [waiting[below(waiting.length)], below(4) > 0];
      await until(() => durableWorld.waiting.includes(token));
      for (const world of [plainWorld, durableWorld]) world.end(token, isResolved);
      await new Promise(setImmediate);
      made.promises += 1;
    } else {
      const types = [
        "E0",
        "E1",
        "E2",
        ...Object.keys(snapshot.children).flatMap((id) => (id.includes(".") ? [] : `PING ${id}`)),
      ];
      const event = { type: types[below(types.length)] ?? "" };
      plain.send(event);
      await rebuilt().send("a", event);
      made.events += 1;
    }
  }
  made.actions += plainWorld.actions.length;
  made.replies += Number(plain.getSnapshot().context.replies > 0);
  made.ended += Number(plain.getSnapshot().status !== "active");
});

it("the seeds have made every kind of move", () => {
  if (process.env["QUORATE_PRINT"] !== undefined) console.log(made);
  expect(Object.entries(made).filter(([, count]) => count === 0)).toEqual([]);
});
