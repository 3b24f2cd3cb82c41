/**
 * Sends seeded events, times and results of promises to `createActor` on a simulated clock, and to a durable actor that
 * each step rebuilds from the store. Whenever both are at rest, they must be equal. Some events come in bursts, while
 * the messages between the durable actors are still under way, and some during an outage of the worker.
 */
import { expect, vi } from "vitest";
import {
  type AnyEventObject,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createActor,
  SimulatedClock,
} from "xstate";
import type { ActorRecord } from "#actors/storage/actor-record";
import { hasCode } from "#actors/errors";
import { type Dropped, durable } from "#api/actors";
import type { TestCluster } from "#api/testing";
import { testTimeOf } from "#api/wiring/test-time";
import { patience } from "#test/support/test-cluster";
import { minute, numbers, type World } from "./generated-machine.ts";
import { all, operatorOf, processOf } from "./support.ts";

const moves = 40;
/** The time jumps by months. */
const keepDropsMs = Infinity;

type Below = ReturnType<typeof numbers>;

export interface Subject {
  /** Returns the machine, with promises and named actions that go to this world. */
  machineIn(world: World): AnyStateMachine;
  readonly input?: unknown;
  eventFor(snapshot: AnyMachineSnapshot, below: Below): AnyEventObject;
  resultFor(token: string, below: Below): unknown;
  /** Without it, a jump of the time has up to 100,000 minutes. */
  jumpMs?(below: Below): number;
  /** Whether the machine's code may throw. That ends a plain actor, but only fails the step of a durable one (A8). */
  readonly mayThrow?: boolean;
  /** The type of a child's event that leads to the same snapshot if it comes later. It lets events come in bursts. */
  readonly commuting?: string;
  /**
   * Lets the worker have outages. A delay would count from a later step after one, so the timers must be set before it.
   * Returns an event for the end of an outage, whose result does not depend on the messages that it overtakes.
   */
  lateEventFor?(below: Below): AnyEventObject;
  /** Returns the context that a durable actor would have with the late events of children that it has dropped. */
  withDropped?(snapshot: AnyMachineSnapshot, drops: readonly Dropped[]): unknown;
}

export interface Run {
  readonly events: number;
  /** The number of events that were sent while a message was under way. */
  readonly overtaking: number;
  readonly times: number;
  /** The number of outages in which a timer fell due while a message was under way. */
  readonly outages: number;
  /** The number of those in which an event was sent after the deadline. */
  readonly lateEvents: number;
  readonly promises: number;
  readonly actions: number;
  /** The snapshots at rest, which were equal. */
  readonly snapshots: readonly AnyMachineSnapshot[];
  /** The message of the error with which the machine's code has ended the run. */
  readonly thrown?: string;
}

/** Its promises end when the test says so. */
class HeldWorld implements World {
  readonly actions: string[] = [];
  readonly #calls: { token: string; signal: AbortSignal; end(outcome: Outcome): void }[] = [];

  get waiting(): string[] {
    return this.#calls.flatMap(({ token, signal }) => (signal.aborted ? [] : token)).sort();
  }

  promise(token: string, signal: AbortSignal): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const end = (outcome: Outcome): void =>
        outcome === "rejected" ? reject(new Error(token)) : resolve(structuredClone(outcome.result));
      this.#calls.push({ token, signal, end });
    });
  }

  action(text: string): void {
    this.actions.push(text);
  }

  end(token: string, outcome: Outcome): void {
    const index = this.#calls.findIndex((call) => call.token === token && !call.signal.aborted);
    this.#calls.splice(index, 1)[0]?.end(outcome);
  }
}

type Outcome = "rejected" | { readonly result: unknown };

const messageOf = (error: unknown): string | undefined => (error as Error | undefined)?.message;

function visible({ value, context, status, output, error, children }: AnyMachineSnapshot): object {
  return { value, context, status, output, error: messageOf(error), children: Object.keys(children).sort() };
}

export async function compareWithXstate(cluster: TestCluster, subject: Subject, seed: number): Promise<Run> {
  // XState warns of each event for a child that its own step has stopped again.
  vi.spyOn(console, "warn").mockReturnValue();
  const { input, mayThrow = false, jumpMs = (below) => (1 + below(100_000)) * minute } = subject;
  const [plainWorld, durableWorld] = [new HeldWorld(), new HeldWorld()];
  const clock = new SimulatedClock();
  const heard: string[] = [];
  const plain = createActor(subject.machineIn(plainWorld), { clock, input });
  plain.system.inspect((seen) => {
    if (seen.type === "@xstate.event" && seen.actorRef === plain && (seen.sourceRef ?? plain) !== plain)
      heard.push(seen.event.type);
  });
  plain.subscribe({ error: () => undefined });
  const errors: unknown[] = [];
  // XState drops the same inputs without a word, and the status of the snapshot shows an error.
  const onError = (error: unknown): void =>
    void (hasCode(error, "INPUT_DROPPED", "ACTOR_FAILED", "EFFECT_STUCK") || errors.push(error));
  const { store, name, work } = await processOf(cluster, subject.machineIn(durableWorld), { onError, keepDropsMs });
  const rebuilt = () => durable(subject.machineIn(durableWorld), { store, name, onError, keepDropsMs });
  const failure = (): string | undefined => messageOf((errors[0] as Error | undefined)?.cause);
  /** At rest, only future timers and the promises that XState has too are left. */
  const expectRest = async (): Promise<void> => {
    if (errors.length > 0) return;
    const running = durableWorld.waiting;
    const listing = store.list({ start: `actors/${name}/actor/`, end: `actors/${name}/child0` });
    const jobs = (await listing.toArray()).flatMap(({ value }) => (value as Partial<ActorRecord>).jobs ?? []);
    const now = testTimeOf(store)!.clock.wall();
    const left = jobs.flatMap(({ kind, due }) => (kind === "timer" && due > now ? [] : kind));
    const { waiting } = plainWorld;
    expect([listing.isConsistent, left, running]).toEqual([true, waiting.map(() => "promise"), waiting]);
  };

  let stopWorker = work();
  plain.start();
  await rebuilt().start("a", { input });
  const below = numbers(seed + 1_000_000);
  const made = {
    events: 0,
    overtaking: 0,
    times: 0,
    outages: 0,
    lateEvents: 0,
    promises: 0,
    snapshots: [] as AnyMachineSnapshot[],
  };
  const sendEvents = async (count: number): Promise<void> => {
    const held = count > 1 ? [...testTimeOf(store)!.workers] : [];
    await Promise.all(held.map((worker) => worker.hold()));
    heard.length = 0;
    for (let sent = 0; sent < count && heard.every((type) => type === subject.commuting); sent += 1) {
      const snapshot = plain.getSnapshot() as AnyMachineSnapshot;
      if (snapshot.status !== "active") break;
      const event = subject.eventFor(snapshot, below);
      if (sent > 0 && (await operatorOf({ store, name }).read()).jobs.some(({ kind }) => kind === "message"))
        made.overtaking += 1;
      plain.send(event);
      await rebuilt()
        .send("a", event)
        .catch((error: unknown) => errors.push(error));
      made.events += 1;
    }
    for (const worker of held) worker.release();
  };
  const jump = async (): Promise<void> => {
    const ms = jumpMs(below);
    clock.increment(ms);
    await cluster.advance(ms);
    made.times += 1;
  };
  const haveOutage = async (late: AnyEventObject | undefined): Promise<void> => {
    await stopWorker();
    await sendEvents(1);
    await jump();
    const now = testTimeOf(store)!.clock.wall();
    const due = (await operatorOf({ store, name }).read()).jobs.filter((job) => job.due <= now);
    const isRace = ["timer", "message"].every((kind) => due.some((job) => job.kind === kind));
    made.outages += Number(isRace);
    if (late !== undefined) {
      plain.send(late);
      await rebuilt().send("a", late);
      made.lateEvents += Number(isRace);
    }
    stopWorker = work();
  };
  for (let move = 0; move <= moves; move += 1) {
    await vi.waitFor(expectRest, { ...patience, interval: 2 });
    const snapshot = plain.getSnapshot() as AnyMachineSnapshot;
    const thrown = mayThrow ? failure() : undefined;
    if (thrown !== undefined) {
      expect([snapshot.status, messageOf(snapshot.error)]).toEqual(["error", thrown]);
      return { ...made, actions: plainWorld.actions.length, thrown };
    }
    const stored = (await rebuilt().get("a")) as AnyMachineSnapshot;
    const context: unknown = subject.withDropped?.(stored, await all(rebuilt().drops())) ?? stored.context;
    expect({ ...visible(stored), context }, `after ${move} moves`).toEqual(visible(snapshot));
    expect([durableWorld.actions, errors]).toEqual([plainWorld.actions, []]);
    made.snapshots.push(snapshot);
    if (snapshot.status !== "active" || move === moves) break;
    const [choice, { waiting }] = [below(10), plainWorld];
    if (choice < 2) await jump();
    else if (choice >= 6 && subject.lateEventFor !== undefined)
      await haveOutage(choice >= 8 ? subject.lateEventFor(below) : undefined);
    else if (choice < 5 && waiting.length > 0) {
      const token = waiting[below(waiting.length)] ?? "";
      const outcome = below(4) > 0 ? { result: subject.resultFor(token, below) } : "rejected";
      for (const world of [plainWorld, durableWorld]) world.end(token, outcome);
      await new Promise(setImmediate);
      made.promises += 1;
    } else await sendEvents(subject.commuting !== undefined && choice >= 8 ? 4 : 1);
  }
  return { ...made, actions: plainWorld.actions.length };
}
