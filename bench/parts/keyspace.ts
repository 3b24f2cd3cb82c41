/** Measures puts and gets that a client routes to the shards of a keyspace. */
import { fill, keyCount, keyOf } from "../keys.ts";
import type { Part } from "../part.ts";
import { value } from "../systems/system.ts";

const shards = 16;

export const keyspace: Part = {
  name: "keyspace",
  systems: ["quorate"],
  methods: () => ({ keyspace: `The keyspace has ${shards} shards, each with a replica on all three nodes.` }),
  async measure(turn) {
    const { client } = await turn.startQuorate();
    await client.admin.ensureKeyspace("routed", { shards }, { timeoutMs: 60_000 });
    const store = client.keyspace("routed");
    const put = (n: number): Promise<unknown> => store.put(keyOf(n), value);
    const get = (n: number): Promise<unknown> => store.get(keyOf(n));
    await fill({ put: (key) => store.put(key, value) }, keyCount);
    await turn.warmUp((n) => put(n).then(() => get(n)));
    for (const [name, operation] of Object.entries({ put, get })) {
      const { perSecond, clientMicros } = await turn.load(64, operation);
      turn.record("keyspace", `${name}, 64 callers, per second`, perSecond);
      turn.record("keyspace", `${name}, 64 callers, client's CPU, µs`, clientMicros);
    }
  },
};
