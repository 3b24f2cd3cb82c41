/** Measures the requests of the ring, and the move of its keys to a new node. */
import { setTimeout as delay } from "node:timers/promises";
import type { QuorateClient } from "#api/quorate";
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
    const gets = await turn.load(64, (n) => bucket.get(keyOf(n)));
    turn.record("ring", "get, 64 callers, per second", gets.perSecond);
    addNode();
    const moveMs = await elapsedMs(() => untilSettled(client, 4, 1));
    turn.record("ring-move", `3 nodes become 4, ${counted(count, "key")}, ms`, moveMs);
  },
};
