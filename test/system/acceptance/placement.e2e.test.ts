// @module-tag repeats
/** A cluster of processes grows, loses a node, and restarts under writes: docs/operations/PLACEMENT.md. */
import { setTimeout as delay } from "node:timers/promises";
import { afterEach, expect, test } from "vitest";
import { leaderGap } from "#protocol/cluster/leader-planner";
import { nodeLoads } from "#services/client/placement-status";
import type { ClusterStatus, QuorateClient } from "#services/types/public-types";
import { eventually, findNatsServer, ProcessCluster } from "#test/support/cluster";
import { longTimeouts } from "#test/support/long-timeouts";
import { sized } from "#test/support/short-run";

const names = Array.from({ length: sized(10, 200) }, (_, at) => `e${at}`);
const first = ["n1", "n2", "n3"];
/** It is longer than a restart takes, so that only the killed node is replaced. */
const replaceAfterMs = 15_000;
const settings = [...longTimeouts.split(" "), `replaceAfterMs=${replaceAfterMs}`].flatMap((one) => ["--set", one]);
const callMs = 120_000;

let cluster: ProcessCluster | undefined;
afterEach(() => cluster?.stop());

/** Writes new keys to all ensembles in turn, and remembers the acknowledged ones and the failures. */
class Ledger {
  readonly acknowledged = new Map(names.map((name) => [name, [] as string[]]));
  readonly failures: { readonly error: string; readonly beganMs: number; readonly endedMs: number }[] = [];
  readonly #writers: Promise<void>[];
  #count = 0;
  #isRunning = true;

  constructor(client: QuorateClient) {
    this.#writers = Array.from({ length: 4 }, () => this.#write(client));
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#writers);
  }

  async #write(client: QuorateClient): Promise<void> {
    while (this.#isRunning) {
      this.#count += 1;
      const [name, key, beganMs] = [names[this.#count % names.length] ?? "", `k${this.#count}`, performance.now()];
      await client
        .ensemble(name)
        .put(key, key)
        .then(
          () => this.acknowledged.get(name)?.push(key),
          (error: unknown) => this.failures.push({ error: String(error), beganMs, endedMs: performance.now() }),
        );
      await delay(200);
    }
  }
}

/** Whether each ensemble has three complete copies on these nodes, and replicas and leaders are as M4 and M5 say. */
function isBalanced(status: ClusterStatus, nodes: readonly string[]): boolean {
  const loads = new Map(nodeLoads(status).map((load) => [load.node, load]));
  const leads = (node: string | null): number => loads.get(node ?? "")?.leaders ?? Number.NaN;
  const counts = nodes.map((node) => loads.get(node)?.replicas ?? 0);
  const isWhole = (name: string): boolean => {
    const { leader = null, peers = [] } = status.ensembles[name] ?? {};
    const isFine = ({ node, trusted }: (typeof peers)[number]): boolean =>
      trusted && nodes.includes(node) && leads(leader) - leads(node) < leaderGap;
    return peers.length === 3 && peers.every(isFine);
  };
  return status.moves === undefined && Math.max(...counts) - Math.min(...counts) <= 1 && names.every(isWhole);
}

test.skipIf(findNatsServer() === undefined)(
  "only the removal of a dead node needs a command, nothing is lost, and only calls in flight at the kill fail",
  { timeout: 1_200_000 },
  async () => {
    const running = (cluster = await ProcessCluster.form([]));
    const start = (node: string): void => running.startProcess(node, node, "--members", first.join(), ...settings);
    const client = await running.client(callMs);
    const until = (what: string, holds: (status: ClusterStatus) => boolean): Promise<ClusterStatus> =>
      eventually(what, async () => {
        // A survey of all ensembles is expensive.
        await delay(500);
        const status = await client.status();
        return holds(status) && status;
      });
    let sinceMs = performance.now();
    const balanced = async (what: string, nodes: readonly string[]): Promise<void> => {
      const loads = nodeLoads(await until(what, (status) => isBalanced(status, nodes)));
      const shown = loads.map(({ node, replicas, leaders }) => `${node} ${replicas}/${leaders}`).join(", ");
      console.log(`${what} after ${Math.round(performance.now() - sinceMs)} ms; replicas/leaders: ${shown}`);
      sinceMs = performance.now();
    };

    for (const node of first) start(node);
    await client.admin.ensureEnsemble("e0", { replicas: 3 }, { timeoutMs: callMs });
    await Promise.all(names.map((name) => client.admin.ensureEnsemble(name, { replicas: 3 }, { timeoutMs: callMs })));
    await until("the cluster is healthy", ({ health }) => health?.healthy === true);
    const ledger = new Ledger(client);
    for (const node of ["n4", "n5"]) start(node);
    await balanced("five nodes share the ensembles", [...first, "n4", "n5"]);

    const killedAtMs = performance.now();
    await running.kill("n2");
    const deadAtMs = performance.now();
    await balanced("n2 is replaced", ["n1", "n3", "n4", "n5"]);
    expect(await running.run("cluster", "remove", "n2", "--yes")).toMatchObject({ code: 0 });
    const last = ["n1", "n3", "n4", "n5", "n6"];
    start("n6");
    await balanced("n6 has its share", last);

    for (const node of last) {
      await until("the cluster is healthy", ({ health }) => health?.healthy === true);
      await running.kill(node, "SIGTERM");
      start(node);
    }
    await until("the cluster is healthy", ({ health }) => health?.healthy === true);
    await balanced("all have restarted", last);

    await ledger.stop();
    for (const [name, keys] of ledger.acknowledged) {
      const stored = new Map((await client.ensemble(name).list().toArray()).map(({ key, value }) => [key, value]));
      expect([keys.length > 0, keys.filter((key) => stored.get(key) !== key)]).toEqual([true, []]);
    }
    console.log(`${[...ledger.acknowledged.values()].flat().length} writes, ${ledger.failures.length} failed`);
    expect(ledger.failures.filter(({ beganMs, endedMs }) => beganMs > deadAtMs || endedMs < killedAtMs)).toEqual([]);
    expect(running.crashed).toEqual([]);
  },
);
