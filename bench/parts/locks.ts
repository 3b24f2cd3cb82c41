/** Measures locks with and without contention, beside `etcd3` and `redlock`. */
import { setTimeout as delay } from "node:timers/promises";
import { type Part, recordLoads, required, type Turn } from "../part.ts";
import type { Store } from "../systems/system.ts";

const contenders = 16;

async function contend(turn: Turn, acquire: Required<Store>["acquire"]): Promise<void> {
  const untilMs = performance.now() + turn.sizes.ms;
  let longestMs = 0;
  let grants = 0;
  let isHeld = false;
  const contender = async (): Promise<void> => {
    while (performance.now() < untilMs) {
      const askedMs = performance.now();
      const lock = await acquire("contended");
      longestMs = Math.max(longestMs, performance.now() - askedMs);
      if (performance.now() < untilMs) grants += 1;
      if (isHeld) throw new Error("two callers hold the lock");
      isHeld = true;
      await delay(1);
      isHeld = false;
      await lock.release();
    }
  };
  await Promise.all(Array.from({ length: contenders }, contender));
  turn.record("locks", "contended, grants per second", (1000 * grants) / turn.sizes.ms);
  turn.record("locks", "contended, longest wait, ms", longestMs);
}

export const locks: Part = {
  name: "locks",
  systems: ["quorate", "etcd", "redis"],
  otherSystems: ["redis-sync"],
  methods: () => ({
    locks: `In the uncontended rows, one operation acquires a free lock and releases it. In the contended rows, ${contenders} callers ask for one lock, and each holds it for 1 ms.
      Quorate queues the callers that wait for a lock. With the libraries for etcd (\`etcd3\`) and Redis (\`redlock\`), a caller that finds the lock taken retries after about 200 ms. Redis is a single server without replication.`,
  }),
  async measure(turn) {
    const acquire = required((await turn.start()).store.acquire);
    const cycle = async (n: number): Promise<unknown> => (await acquire(`free${n % 10_000}`)).release();
    await turn.warmUp(cycle);
    await recordLoads(turn, "locks", "uncontended", cycle);
    await contend(turn, acquire);
  },
};
