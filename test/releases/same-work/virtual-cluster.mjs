/** Starts the simulated cluster of any build, and offers it calls. Time is virtual, so every machine gets the same figures. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** This is far more than the duration of any load and the timeout of its last call. */
const patienceMs = 300_000;

/** Imports what `startCluster` needs from a built checkout. */
export async function loadBuild(dir) {
  const fromBuild = (path) => import(pathToFileURL(join(dir, "dist", path)).href);
  const { Cluster } = await fromBuild("simulation/cluster.js");
  const { MemoryVnodeStore } = await fromBuild("services/ring/store/vnode-memory.js");
  // A client imports its locks, transactions and watches on demand, but virtual time does not wait for the file system.
  await (await fromBuild("services/features/locks/client/calls.js")).loadLocks();
  await (await fromBuild("services/features/transactions/client/calls.js")).loadTransactions();
  // Up to 0.10.0, a client has its watches from the start.
  const watch = "services/features/watches/client/watch.js";
  if (existsSync(join(dir, "dist", watch))) await (await fromBuild(watch)).loadWatches?.();
  const { durable } = await fromBuild("api/actors.js");
  return { Cluster, MemoryVnodeStore, durable };
}

/** Starts all nodes, with `roundTripMs` between any two processes. */
export function startCluster({ Cluster }, roundTripMs, options) {
  const cluster = new Cluster(options);
  cluster.network.conditions = { ...cluster.network.conditions, minDelayUs: 500 * roundTripMs, meanDelayUs: 20 };
  for (const node of cluster.nodeNames) {
    // The simulator would otherwise give the store tiny sizes.
    cluster.host(node).tuning = {};
    cluster.start(node);
  }
  return cluster;
}

export function connect(cluster, name) {
  const { api, ensemble, clock } = cluster.client(name);
  return { name, api, clock, store: ensemble, ring: api.ring("bucket") };
}

export async function until(cluster, what, isDone) {
  await cluster.runUntil(cluster.nowMs + patienceMs, isDone);
  if (!isDone()) throw new Error(`waited in vain for ${what}`);
}

/** Begins the calls of a stream, which the clients make in turns. The result fills as they end. */
export function offer(cluster, clients, { count, gapMs, call }) {
  const result = { count, open: count, latenciesMs: [], errors: {} };
  const begin = async (client, n) => {
    const startMs = cluster.nowMs;
    try {
      await call(client, n);
      result.latenciesMs.push(cluster.nowMs - startMs);
    } catch (error) {
      // A call that no build understands would otherwise count as the same work.
      if (error.code === undefined || error.code === "INVALID_ARGUMENT") throw error;
      result.errors[error.code] = (result.errors[error.code] ?? 0) + 1;
    }
    result.open -= 1;
  };
  for (let n = 0; n < count; n += 1) {
    const client = clients[n % clients.length];
    cluster.at(cluster.nowMs + n * gapMs, () => {
      client.clock.enter(() => void begin(client, n));
      cluster.time.settled();
    });
  }
  return result;
}
