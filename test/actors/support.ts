/** What the tests of durable actors share: a test cluster, workers that end with their test, and faulty commits. */
import { isDeepStrictEqual } from "node:util";
import { onTestFinished, vi } from "vitest";
import { type AnyEventObject, type AnyStateMachine, createMachine, fromPromise } from "xstate";
import { Call } from "#actors/storage/call";
import { post, resolveFailing } from "#actors/storage/operations";
import { Records } from "#actors/storage/records";
import { type Dropped, durable, type DurableKind, type DurableOptions, type WorkOptions } from "#api/actors";
import type { TestCluster } from "#api/testing";
import { systemRandom } from "#api/wiring/system-ports";
import { testTimeOf } from "#api/wiring/test-time";
import type { Atomic, EnsembleClient, QuorateClient } from "#services/types/public-types";
import { patience } from "#test/support/test-cluster";

export const ensemble = "actors";
export const day = 86_400_000;

/** The type of a value whose shape varies between the cases of a test. */
export type Loose = AnyEventObject[string];

/** Decides what becomes of a commit. `keys` are the keys that it puts. */
export type Interceptor = (send: () => Promise<unknown>, keys: readonly string[]) => Promise<unknown>;

/** A process of an application: a client of its own, with the actors of one machine. */
export interface Process<M extends AnyStateMachine> {
  readonly actors: DurableKind<M>;
  readonly client: QuorateClient;
  readonly store: EnsembleClient;
  readonly name: string;
  readonly errors: unknown[];
  /** Stands between the actors and the real commits. */
  intercept: Interceptor | undefined;
  /** Starts a worker, and returns the function that stops it. */
  work(options?: Omit<WorkOptions, "signal">): () => Promise<void>;
  /** Returns the keys of this kind, without their common prefix, the chart and the seal. */
  keys(): Promise<string[]>;
}

let kinds = 0;

/** Without the option `name`, the actors are of a new kind. */
export async function processOf<M extends AnyStateMachine>(
  cluster: TestCluster,
  machine: M,
  options: Partial<DurableOptions<M>> = {},
): Promise<Process<M>> {
  const client = await cluster.connect();
  onTestFinished(() => client.close());
  const store = client.ensemble(ensemble);
  const { name = `kind${(kinds += 1)}` } = options;
  const errors: unknown[] = [];
  const atomic = (): Atomic => {
    const real = store.atomic();
    const [put, commit] = [real.put.bind(real), real.commit.bind(real)];
    const keys: string[] = [];
    real.put = (key, ...rest) => (keys.push(key), put(key, ...rest));
    real.commit = (call) => (self.intercept?.(() => commit(call), keys) ?? commit(call)) as ReturnType<typeof commit>;
    return real;
  };
  const onError = (error: unknown): void => void errors.push(error);
  const actors = durable(machine, { onError, ...options, name, store: { ...store, atomic } });
  const prefix = `actors/${name}/`;
  const self: Process<M> = {
    ...{ actors, client, store, name, errors, intercept: undefined },
    work: (more) => {
      const stop = new AbortController();
      const working = actors.work({ signal: stop.signal, ...more });
      onTestFinished(() => client.close().then(() => working));
      return () => (stop.abort(), working);
    },
    keys: async () =>
      (await store.list({ prefix }).toArray())
        .map(({ key }) => key.slice(prefix.length))
        .filter((key) => key !== "chart" && key !== "indexed"),
  };
  return self;
}

export function until<T>(condition: () => T | Promise<T>): Promise<unknown> {
  return vi.waitUntil(condition, { ...patience, interval: 5 });
}

/** Waits until no job of the kind is left, apart from timers. */
export function untilIdle({ store, name }: Pick<Process<AnyStateMachine>, "store" | "name">): Promise<unknown> {
  return until(async () => {
    // One page is one point in time, so a job cannot hide by moving from one actor to another.
    const listing = store.list({ start: `actors/${name}/actor/`, end: `actors/${name}/child0` });
    const entries = await listing.toArray();
    // A keyspace has a page for each shard. There, two lists with equal versions show a point in time between them.
    const isConsistent = listing.isConsistent || isDeepStrictEqual(entries, await listing.toArray());
    const records = entries.map(({ value }) => value as { jobs?: { kind: string }[] });
    return isConsistent && records.every(({ jobs = [] }) => jobs.every(({ kind }) => kind === "timer"));
  });
}

export async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

export function deferred<T = void>(): { promise: Promise<T>; resolve(value: T): void } {
  let resolve!: (value: T) => void;
  return { promise: new Promise<T>((done) => (resolve = done)), resolve };
}

/** Returns what the command line and the gateway can do to the actor "a", with a clock that is `aheadMs` fast. */
export function operatorOf({ store, name }: Pick<Process<AnyStateMachine>, "store" | "name">, aheadMs = 0) {
  const right = testTimeOf(store)!.clock;
  const clock = Object.assign(Object.create(right) as typeof right, { wall: () => right.wall() + aheadMs });
  const records = new Records(store, name, clock, systemRandom);
  return {
    records,
    call: () => new Call(clock),
    read: async (address = "a") => (await records.read(address, new Call(clock)))!,
    post: (event: object) => post(records, "a", event, new Call(clock), {}),
    resolve: (how: "retry" | "skip") => resolveFailing(records, "a", how, new Call(clock)),
  };
}

export async function gauge(actors: { metrics(): Promise<string> }, name: string): Promise<number> {
  return Number(new RegExp(`^quorate_actors_${name}\\{.* (.*)$`, "m").exec(await actors.metrics())?.[1]);
}

/** Returns the drops in the history of the actor "a". */
export async function dropsOf(actors: Pick<DurableKind<AnyStateMachine>, "history">): Promise<Dropped[]> {
  const drops = (await all(actors.history("a"))).filter(({ isDrop }) => isDrop);
  return drops.map(({ event }) => event as unknown as Dropped);
}

/** Builds a machine whose parts vary between the cases of a test, so that XState cannot infer its types. */
export function machineOf(config: object, implementations: object = {}): AnyStateMachine {
  return createMachine({ id: "m", ...config } as never, implementations as never);
}

/** The machine invokes `charge`, and ends up `paid`, `failed`, or after a day `late`. */
export function paying(charge: unknown, invoke: object = {}, actions: object = {}): AnyStateMachine {
  const busy = { invoke: { src: "charge", onDone: "paid", onError: "failed", ...invoke }, after: { [day]: "late" } };
  const config = {
    context: {},
    initial: "busy",
    on: { CANCEL: ".late" },
    states: { busy, paid: {}, failed: {}, late: {} },
  };
  const logic = typeof charge === "function" ? fromPromise(async (args) => charge(args) as unknown) : charge;
  return machineOf(config, { actors: { charge: logic }, actions });
}

/** Returns the state in which the actor "a" of `paying` ends up. */
export async function outcomeOf({ actors }: Pick<Process<AnyStateMachine>, "actors">): Promise<unknown> {
  return (await actors.waitFor("a", ({ value }) => value !== "busy")).value;
}

/** Returns a process that has started the actor "a". */
export async function started(
  cluster: TestCluster,
  machine: AnyStateMachine,
  options?: Partial<DurableOptions>,
): Promise<Process<AnyStateMachine>> {
  const process = await processOf(cluster, machine, options);
  await process.actors.start("a");
  return process;
}
