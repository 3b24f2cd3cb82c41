/** What the tests of durable actors share: a test cluster, workers that end with their test, and faulty commits. */
import { isDeepStrictEqual } from "node:util";
import { onTestFinished, vi } from "vitest";
import type { AnyStateMachine } from "xstate";
import { durable, type DurableActors, type DurableOptions, type WorkOptions } from "#api/actors";
import type { TestCluster } from "#api/testing";
import type { Atomic, EnsembleClient, QuorateClient } from "#services/types/public-types";
import { patience } from "#test/support/test-cluster";

export const ensemble = "actors";
export const day = 86_400_000;

/** Decides what becomes of a commit. `keys` are the keys that it puts. */
export type Interceptor = (send: () => Promise<unknown>, keys: readonly string[]) => Promise<unknown>;

/** A process of an application: a client of its own, with the actors of one machine. */
export interface Process<M extends AnyStateMachine> {
  readonly actors: DurableActors<M>;
  readonly client: QuorateClient;
  readonly store: EnsembleClient;
  readonly name: string;
  readonly errors: unknown[];
  /** Stands between the actors and the real commits. */
  intercept: Interceptor | undefined;
  /** Starts a worker, and returns the function that stops it. */
  work(options?: Omit<WorkOptions, "signal">): () => Promise<void>;
  /** Returns the keys of this kind, without their common prefix and the chart. */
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
        .filter((key) => key !== "chart"),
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
