// @module-tag repeats
/** A keyspace over processes grows from three nodes to six, and loses one for good: docs/guides/KEYSPACES.md. */
import { setTimeout as delay } from "node:timers/promises";
import { afterEach, expect, test } from "vitest";
import { assign, createMachine } from "xstate";
import { durable } from "#api/actors";
import { forEachOf } from "#cli/bench/load";
import { nodeLoads } from "#services/client/placement-status";
import { isRetryable } from "#services/rpc/call-errors";
import type { Keyspace } from "#services/types/public-types";
import { eventually, findNatsServer, ProcessCluster } from "#test/support/cluster";
import { longTimeouts } from "#test/support/long-timeouts";
import { sized } from "#test/support/short-run";

const [keys, shards] = [sized(3000, 200_000), sized(6, 16)];
const first = ["n1", "n2", "n3"];
const settings = [...longTimeouts.split(" "), "replaceAfterMs=5000", "gossipMs=500"].flatMap((one) => ["--set", one]);
const callMs = 120_000;
const banks = ["ada", "bob", "cyd", "dee", "eve", "fay"];

/** Each event is counted only after a timer, so the count needs a worker. */
const tally = createMachine({
  id: "tally",
  context: { received: 0, counted: 0 },
  initial: "idle",
  on: { ADD: { target: ".due", actions: assign({ received: ({ context }) => context.received + 1 }) } },
  states: {
    idle: {},
    due: { after: { 20: { target: "idle", actions: assign({ counted: ({ context }) => context.received }) } } },
  },
});

let cluster: ProcessCluster | undefined;
afterEach(() => cluster?.stop());

/** Repeats a call that is safe to repeat. */
async function surely<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!isRetryable(error)) throw error;
    }
  }
}

/** Makes the transfer with this number, unless an attempt with an unknown outcome has made it. */
function transfer(store: Keyspace<number>, bank: string, number: number): Promise<void> {
  const [from, to, count] = [`bank/{${bank}}/from`, `bank/{${bank}}/to`, `bank/{${bank}}/count`];
  return store.transaction(async (tx) => {
    const [a = 0, b = 0, made = 0] = (await tx.getMany([from, to, count])).map((entry) => entry?.value);
    expect([a + b, made >= number - 1]).toEqual([0, true]);
    if (made === number) return;
    tx.put(from, a - 7);
    tx.put(to, b + 7);
    tx.put(count, number);
  });
}

test.skipIf(findNatsServer() === undefined)(
  "keys, a bank, a mirror and durable actors lose nothing",
  { timeout: 1_800_000 },
  async () => {
    const running = (cluster = await ProcessCluster.form([]));
    const start = (node: string): void => running.startProcess(node, node, "--members", first.join(), ...settings);
    const client = await running.client(callMs);
    const beganMs = performance.now();
    const note = (what: string): void => console.log(`${Math.round((performance.now() - beganMs) / 1000)} s: ${what}`);
    for (const node of first) start(node);
    await client.admin.ensureKeyspace("shop", { shards }, { timeoutMs: callMs });
    const store = client.keyspace<number>("shop");
    const mirror = await (await running.client(callMs)).keyspace<number>("shop").mirror({}, { timeoutMs: callMs });
    const torn: string[] = [];
    mirror.onChange((_, key) => {
      const valueOf = (part: string): number => mirror.get(key.replace(/\w+$/, part))?.value ?? 0;
      if (key.startsWith("bank/") && valueOf("from") + valueOf("to") !== 0) torn.push(key);
    });
    const actors = durable(tally, { store });
    const stopWorker = new AbortController();
    const worker = actors.work({ signal: stopWorker.signal });
    const stop = new AbortController();
    const business = async (bank: string): Promise<number> => {
      await surely(() => actors.start(bank));
      let count = 0;
      while (!stop.signal.aborted) {
        const number = (count += 1);
        await surely(() => transfer(store, bank, number));
        await surely(() => actors.send(bank, { type: "ADD" }, { once: String(number) }));
        await delay(500);
      }
      return count;
    };
    const businesses = Promise.all(banks.map(business));
    const fill = (from: number, to: number): Promise<void> =>
      forEachOf(from * keys, (to - from) * keys, 256, (n) => surely(() => store.put(`key/${n}`, n)));
    const until = (what: string, holds: (replicas: Map<string, number>, isMoving: boolean) => boolean) =>
      eventually(
        what,
        async () => {
          await delay(500);
          const status = await client.status();
          return holds(
            new Map(nodeLoads(status).map((load) => [load.node, load.replicas])),
            status.moves !== undefined,
          );
        },
        900_000,
      ).then(() => note(what));

    await fill(0, 0.5);
    note("half of the keys are written");
    for (const node of ["n4", "n5", "n6"]) start(node);
    const filling = fill(0.5, 0.75);
    await until(
      "six nodes have replicas",
      (replicas) => [...replicas.values()].filter((count) => count > 0).length === 6,
    );
    await filling;
    const rest = fill(0.75, 1);
    await running.kill("n2");
    await rest;
    await until("n2 is replaced", (replicas, isMoving) => replicas.get("n2") === 0 && !isMoving);
    stop.abort();
    const counts = await businesses;
    for (const [at, bank] of banks.entries()) {
      const count = counts[at] ?? 0;
      const { context } = await actors.waitFor(bank, ({ value }) => value === "idle", { timeoutMs: callMs });
      expect(context).toEqual({ received: count, counted: count });
      const found = await store.list({ prefix: `bank/{${bank}}/` }).toArray();
      expect(found.map(({ value }) => value)).toEqual([count, -7 * count, 7 * count]);
    }
    stopWorker.abort();
    await worker;

    const listed = await store.list().toArray();
    expect(listed.filter(({ key, value }) => key === `key/${value}`)).toHaveLength(keys);
    const isEqual = (): boolean =>
      mirror.size === listed.length && listed.every(({ key, version }) => mirror.get(key)?.version === version);
    await eventually("the mirror equals the list", async () => isEqual());
    expect(listed.filter(({ key, value }) => typeof value === "number" && mirror.get(key)?.value !== value)).toEqual(
      [],
    );
    note(`${listed.length} entries are listed and mirrored; transfers and events: ${counts.join(", ")}`);
    expect([torn, running.crashed]).toEqual([[], []]);
  },
);
