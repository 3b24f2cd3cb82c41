/** `quorate/testing` for tests of features that need neither virtual time nor seeded faults. */
import { afterAll, beforeAll } from "vitest";
import { startTestCluster, type TestCluster } from "#api/testing";
import { testClusters } from "#api/wiring/test-clusters";
import { QuorateError } from "#common/errors";
import { shardNames } from "#protocol/cluster/keyspace";
import type { EnsembleClient } from "#services/types/public-types";
import { asKeyspaces, isOnKeyspace, suiteShards } from "./on-keyspace.ts";

/** With this timeout, no call fails because the machine is slow. It is also the option for `vi.waitUntil`. */
export const patience = { timeout: 300_000 };
export const settings = { requestTimeoutMs: patience.timeout };

/** Starts one cluster for all tests of a file, because a start waits half a second for its elections. @returns its getter. */
export function useTestCluster(...ensembles: string[]): () => TestCluster {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await (isOnKeyspace ? startWithKeyspaces(ensembles) : startTestCluster({ ensembles, settings }));
  });
  afterAll(() => cluster.stop());
  return () => cluster;
}

async function startWithKeyspaces(names: readonly string[]): Promise<TestCluster> {
  const cluster = await startTestCluster({ ensembles: [], settings });
  const { admin } = await cluster.connect();
  await Promise.all(names.map((name) => admin.ensureKeyspace(name, { shards: suiteShards })));
  const url = cluster.clientOptions.servers;
  const connect = testClusters().get(url)!;
  const connectAsKeyspaces: typeof connect = async (options) => asKeyspaces(await connect(options));
  testClusters().set(url, connectAsKeyspaces);
  const leader = (name: string) => cluster.leader(names.includes(name) ? shardNames(name, suiteShards)[0]! : name);
  return { ...cluster, leader, connect: () => connectAsKeyspaces(cluster.clientOptions) };
}

/** Returns the ensemble through a new client. */
export async function storeOf<T = unknown>(cluster: TestCluster, ensemble: string): Promise<EnsembleClient<T>> {
  return (await cluster.connect()).ensemble<T>(ensemble);
}

/** Returns "ok", or the code with which a promise rejects or a function fails. */
export async function codeOf(call: Promise<unknown> | (() => unknown)): Promise<string> {
  try {
    await (typeof call === "function" ? call() : call);
    return "ok";
  } catch (error) {
    return error instanceof QuorateError ? error.code : String(error);
  }
}
