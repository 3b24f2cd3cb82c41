/**
 * `node run-loads.mjs BUILT_CHECKOUT` runs the table of loads on that build's own simulated cluster, and prints each
 * stream's figures as JSON. Time is virtual, so the figures are the same on every machine.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { loads } from "./load-table.mjs";

const fromBuild = (path) => import(pathToFileURL(join(process.argv[2], "dist", path)).href);
const { Cluster } = await fromBuild("simulation/cluster.js");
const { MemoryVnodeStore } = await fromBuild("services/ring/store/vnode-memory.js");
// A client imports its locks on demand, but virtual time does not wait for the file system.
await (await fromBuild("services/features/locks/client/calls.js")).loadLocks();

/** This is far more than the duration of any load and the timeout of its last call. */
const patienceMs = 60_000;

/** Begins the calls of a stream. The result fills as they end. */
function offer(cluster, clients, { count, gapMs, call }) {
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

async function run(name, { roundTripMs, clients: count = 1, fault, streams }) {
  let hungDisk;
  const vnodes = (disk, defer) => new MemoryVnodeStore({ disk, defer: (write) => disk === hungDisk || defer(write) });
  const cluster = new Cluster({ seed: 1, nodes: 3, vnodes });
  const until = async (what, isDone) => {
    await cluster.runUntil(cluster.nowMs + patienceMs, isDone);
    if (!isDone()) throw new Error(`${name}: waited in vain for ${what}`);
  };
  cluster.network.conditions = { ...cluster.network.conditions, minDelayUs: 500 * roundTripMs, meanDelayUs: 20 };
  for (const node of cluster.nodeNames) {
    // The simulator would otherwise give the store tiny sizes.
    cluster.host(node).tuning = {};
    cluster.start(node);
  }
  await until("a leader", () => cluster.leader() !== undefined);
  await cluster.runUntil(cluster.nowMs + 3000);

  const clients = Array.from({ length: count }, (_, n) => {
    const { api, ensemble, clock } = cluster.client(`c${n}`);
    return { clock, store: ensemble, ring: api.ring("bucket") };
  });
  const call = ({ store, ring }) => Promise.all([store.put("first", 1), ring.put("first", 1)]);
  const first = offer(cluster, clients, { count, gapMs: 50, call });
  await until("the first writes", () => first.latenciesMs.length === count);

  if (fault === "hung disk") hungDisk = cluster.host("n3").vnodeDisk;
  if (fault === "paused") cluster.pause("n3", "pause");
  const results = Object.entries(streams).map(([stream, calls]) => ({
    stream,
    result: offer(cluster, clients, calls),
  }));
  await until("the end of all calls", () => results.every(({ result }) => result.open === 0));
  if (cluster.violations.length > 0) throw new Error(`${name}: ${JSON.stringify(cluster.violations[0])}`);
  return results.map(({ stream, result: { count: offered, latenciesMs, errors } }) => ({
    work: `${name}: ${stream}`,
    offered,
    completed: latenciesMs.length,
    medianMs: latenciesMs.toSorted((a, b) => a - b)[latenciesMs.length >> 1] ?? null,
    errors,
  }));
}

const figures = [];
for (const [name, load] of Object.entries(loads)) figures.push(...(await run(name, load)));
console.log(JSON.stringify(figures));
