/** A real client whose calls a test can observe and change. */
import { afterAll, beforeAll, onTestFinished, vi } from "vitest";
import { startTestCluster, type TestCluster } from "#api/testing";
import { internalsOf } from "#services/cluster/client-internals";
import type { EnsembleClient, QuorateClient } from "#services/types/public-types";
import { settings } from "#test/support/test-cluster";

/** Starts one node for all tests of a file. It alone can win an election, so each epoch is certain. */
export function useOneNode(...ensembles: string[]): () => TestCluster {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await startTestCluster({ nodes: 1, ensembles, settings });
  });
  afterAll(() => cluster.stop());
  return () => cluster;
}

/**
 * Returns a client that gives the same object for an ensemble each time, which is also the one that a restore uses, so
 * no mark stops it. The client is closed when the test ends.
 */
export async function clientOf(cluster: TestCluster): Promise<QuorateClient> {
  const client = await cluster.connect();
  onTestFinished(() => client.close());
  const [open, stores] = [client.ensemble.bind(client), new Map<string, EnsembleClient>()];
  vi.spyOn(client, "ensemble").mockImplementation((name) => {
    const store = stores.get(name) ?? withPlainPuts(open(name));
    internalsOf(store).pastMark = () => store;
    stores.set(name, store);
    return store as never;
  });
  return client;
}

/** A leader refuses a restore's put while it has no mark, so a test fills an open ensemble as a client would. */
function withPlainPuts(plain: EnsembleClient): EnsembleClient {
  const store = internalsOf(plain).pastMark();
  const { put } = store;
  store.put = (...args) => put(...args).catch(() => plain.put(...args));
  return store;
}

export async function contentsOf(store: EnsembleClient): Promise<Record<string, unknown>> {
  return Object.fromEntries((await store.list().toArray()).map(({ key, value }) => [key, value]));
}
