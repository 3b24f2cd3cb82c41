/** Clients of a cluster in virtual time. What locks need is loaded before: loading takes time that is not virtual. */
import "#services/features/locks/client/locks";
import { createClient } from "#services/client/client";
import { internalsOf } from "#services/cluster/client-internals";
import type { EnsembleClient, QuorateClient } from "#services/types/public-types";
import type { Bus } from "#protocol/ports";
import { shardNames } from "#protocol/cluster/keyspace";
import { shardIn } from "#services/rpc/tags";
import { asKeyspaces, isOnKeyspace, suiteShards } from "#test/support/on-keyspace";
import { type Member, seededRandom, TestCluster } from "../../node/cluster.ts";

export interface TestClient {
  readonly client: QuorateClient;
  readonly store: EnsembleClient;
  readonly bus: Bus;
}

/** Clients are counted by cluster, so that their seeds do not depend on the tests that a worker has run before. */
const clientCounts = new WeakMap<TestCluster, number>();

/** @param sleptMs how long its machine was suspended: its wall clock went on, and its timers did not. */
export function clientOf(
  cluster: TestCluster,
  name: string,
  sleptMs: () => number = () => 0,
  clientSeed = 0,
): TestClient {
  const made = (clientCounts.get(cluster) ?? 0) + 1;
  clientCounts.set(cluster, made);
  const bus = cluster.network.bus(name, `${name}-${made}`);
  const client = createClient({
    cluster: "test",
    id: name,
    boot: `${name}-${made}`,
    bus,
    clock: {
      now: () => cluster.clock.now(),
      wall: () => cluster.clock.wall() + sleptMs(),
      setTimer: (callback, ms) => cluster.clock.setTimer(callback, ms),
      clearTimer: (handle) => cluster.clock.clearTimer(handle),
      defer: (callback) => cluster.clock.defer(callback),
    },
    random: seededRandom((made + 1000 * clientSeed) * 7919),
    timeoutMs: 5000,
  });
  return { client, store: asKeyspaces(client).ensemble("demo"), bus };
}

/** The suites disturb "the leader of demo", so this cluster gathers the leaders of all shards on one node. */
class GatheredCluster extends TestCluster {
  readonly #shards = shardNames("demo", suiteShards);
  readonly admin = this.client("operator").admin;

  override client(...args: Parameters<TestCluster["client"]>): QuorateClient {
    return asKeyspaces(super.client(...args));
  }

  override request(...[parts, ...rest]: Parameters<TestCluster["request"]>): ReturnType<TestCluster["request"]> {
    return super.request({ ensemble: shardIn(this.#shards, parts.key ?? ""), ...parts }, ...rest);
  }

  override leader(ensemble = "demo"): Member | undefined {
    const leaders = (ensemble === "demo" ? this.#shards : [ensemble]).map((shard) => super.leader(shard));
    return leaders.includes(undefined) ? undefined : leaders[0];
  }

  override async serving(ensemble = "demo"): Promise<Member> {
    const to = await super.serving(ensemble);
    for (const shard of this.#shards)
      while (super.leader(shard) !== to)
        await this.result(this.admin.stepDown(shard, { to: to.name }).catch(() => undefined));
    return to;
  }
}

async function servingKeyspace(): Promise<TestCluster> {
  const names = ["n1", "n2", "n3"];
  const cluster = new GatheredCluster(names, { ensembles: [], first: names });
  cluster.start();
  await cluster.result(cluster.admin.ensureKeyspace("demo", { shards: suiteShards }));
  await cluster.result(internalsOf(cluster.admin).setPaused(true));
  await cluster.serving();
  return cluster;
}

export async function serving(): Promise<TestCluster> {
  if (isOnKeyspace) return servingKeyspace();
  const cluster = new TestCluster(["n1", "n2", "n3"]);
  cluster.start();
  await cluster.serving();
  return cluster;
}

/** Lets time pass until the call has ended. @throws what it throws, and after `ms`. */
export function ended<T>(cluster: TestCluster, call: Promise<T>, ms = 30_000): Promise<T> {
  return cluster.result(call, ms);
}

export async function codeOf(cluster: TestCluster, call: Promise<unknown>, ms?: number): Promise<string> {
  return ended(cluster, call, ms).then(
    () => "ok",
    (error: unknown) => String((error as { code?: unknown }).code ?? error),
  );
}

/** Whether a call has ended by now. */
export function watched<T>(call: Promise<T>): { readonly isOver: () => boolean; readonly call: Promise<T> } {
  let isOver = false;
  const over = (): void => void (isOver = true);
  call.then(over, over);
  return { isOver: () => isOver, call };
}
