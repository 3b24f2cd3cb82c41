/** Measures the requests of the ring, the list of its keys, and the move of its keys to a new node. */
import { setTimeout as delay } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { QuorateClient, Ring } from "#api/quorate";
import { fill, keyCount, keyOf } from "../keys.ts";
import { counted, elapsedMs, type Part } from "../part.ts";
import { value } from "../systems/system.ts";

async function untilSettled(client: QuorateClient, nodeCount: number, leastKeys: number): Promise<void> {
  for (; ; await delay(200)) {
    const { ring = {}, nodes } = await client.status({ timeoutMs: 30_000 });
    const settled = nodes
      .flatMap((node) => ring[node] ?? [])
      .filter(({ state, toHandOff, keys }) => state === "settled" && toHandOff === 0 && keys >= leastKeys);
    if (settled.length === nodeCount) return;
  }
}

export const ring: Part = {
  name: "ring",
  systems: ["quorate"],
  methods: () => ({
    ring: "The ring stores each key on three nodes. A put or a get completes when two of those nodes have answered.",
    "ring-move": `A fourth node joins an idle cluster. The setting \`ringHandoffRate\`, which limits how fast keys move between nodes, has its default value.
      The time runs from the start of the new node until the other nodes have sent it its share of the keys.`,
  }),
  async measure(turn) {
    const { client, addNode } = await turn.startQuorate();
    const bucket = client.ring<Uint8Array>("bench");
    const count = Math.max(keyCount, turn.sizes.dataKeys);
    await untilSettled(client, 3, 0);
    await fill({ put: (key) => bucket.put(key, value) }, count);
    await turn.warmUp((n) => bucket.put(keyOf(n), value).then(() => bucket.get(keyOf(n))));
    const puts = await turn.load(64, (n) => bucket.put(keyOf(n), value));
    turn.record("ring", "put, 64 callers, per second", puts.perSecond);
    turn.record("ring", "put, CPU of the servers, µs", puts.serverMicros);
    const gets = await turn.load(64, (n) => bucket.get(keyOf(n)));
    turn.record("ring", "get, 64 callers, per second", gets.perSecond);
    turn.record("ring", "get, CPU of the servers, µs", gets.serverMicros);
    addNode();
    const moveMs = await elapsedMs(() => untilSettled(client, 4, 1));
    turn.record("ring-move", `3 nodes become 4, ${counted(count, "key")}, ms`, moveMs);
  },
};

/** Lists a bucket, and calls `sample` after each tenth of its keys. @throws unless it has `count` keys. */
async function listAll(bucket: Ring<Uint8Array>, count: number, sample?: () => void): Promise<void> {
  let listed = 0;
  const keys = bucket.keys()[Symbol.asyncIterator]();
  while ((await keys.next()).done !== true) if ((listed += 1) % Math.ceil(count / 10) === 0) sample?.();
  if (listed !== count) throw new Error(`the list has ${listed} of ${count} keys`);
}

function liveBytes(): number {
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  return process.memoryUsage().heapUsed;
}

export const ringKeys: Part = {
  name: "ring-keys",
  systems: ["quorate"],
  methods: () => ({
    "ring-keys": `One client lists a bucket on three nodes. The memory is the client's largest heap after a garbage collection, in a separate pass.`,
  }),
  async measure(turn) {
    const { client } = await turn.startQuorate();
    const bucket = client.ring<Uint8Array>("bench");
    await untilSettled(client, 3, 0);
    let stored = 0;
    for (const count of [Math.ceil(turn.sizes.dataKeys / 10), turn.sizes.dataKeys]) {
      await fill({ put: (key) => bucket.put(`${count}/${key}`, value, { w: 3 }) }, count - stored);
      stored = count;
      const heaps: number[] = [];
      await listAll(bucket, count, () => heaps.push(liveBytes()));
      turn.record("ring-keys", `list ${counted(count, "key")}, ms`, await elapsedMs(() => listAll(bucket, count)));
      turn.record("ring-keys", `list ${counted(count, "key")}, client's heap, MiB`, Math.max(...heaps) / 2 ** 20);
    }
  },
};
