/** The package's entry `quorate/testing`: a cluster inside the test's process. It loads neither NATS nor LevelDB. See docs/guides/TESTING.md. */
import "./wiring/text-globals.ts";
import { InProcessCluster } from "./test-cluster/cluster.ts";
import { readOptions } from "./test-cluster/options.ts";
import { checkRealTimers } from "./test-cluster/real-clock.ts";
import type { TestCluster, TestClusterOptions } from "./test-cluster/types.ts";

export type { TestCluster, TestClusterOptions } from "./test-cluster/types.ts";

/**
 * Starts a cluster inside this process: the real nodes and clients, with no NATS server, port or file. Resolves when every ensemble is ready on
 * every node. The cluster runs on real time, also under fake timers, and keeps the process alive until it is stopped.
 * @throws QuorateError CONFIG (an option or setting, or fake timers that were installed before this module was loaded).
 * @example
 * await using cluster = await startTestCluster();
 * const store = (await cluster.connect()).ensemble("test");
 * await store.put("key", 1);
 * await cluster.kill(await cluster.leader("test"));
 * await store.get("key");
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const plan = readOptions(options);
  await checkRealTimers();
  const cluster = new InProcessCluster(plan);
  try {
    await cluster.form(plan.ensembles);
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  // The calls are bound, so that `afterAll(cluster.stop)` and destructuring work.
  return {
    clientOptions: cluster.clientOptions,
    connect: (...surplus: unknown[]) => cluster.connect(surplus),
    node: (name) => cluster.node(name),
    leader: (ensemble) => cluster.leader(ensemble),
    kill: (target) => cluster.kill(target),
    restart: (node) => cluster.restart(node),
    isolate: (...parts) => cluster.isolate(parts),
    heal: () => cluster.heal(),
    loseNextReply: (client) => cluster.loseNextReply(client),
    advance: (ms) => cluster.advance(ms),
    idle: (limits) => cluster.idle(limits),
    stop: () => cluster.stop(),
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}
