/** Measures the memory of a member as keys are added, and the rates with random keys. */
import { setTimeout as delay } from "node:timers/promises";
import { fill, randomKeys } from "../keys.ts";
import { counted, type Part, required } from "../part.ts";
import { largestResidentOf, untilQuiet } from "../processes.ts";

export const memory: Part = {
  name: "memory",
  systems: ["quorate", "jetstream-sync"],
  otherSystems: ["etcd", "jetstream"],
  methods: ({ restMs }) => ({
    keys: "The store is filled, and its compactions end. Then each request takes a random one of its keys.",
    memory: `The figures are those of the largest member, after ${restMs / 1000} s of rest. Anonymous memory excludes mapped files, which the kernel can evict.`,
  }),
  async measure(turn) {
    const running = await turn.start();
    const [cluster, put, get] = [required(running.cluster), required(running.store.put), required(running.store.get)];
    const pids = cluster.members.map(({ pid }) => pid);
    let stored = 0;
    for (const count of [0, ...turn.sizes.keys]) {
      await fill(running.store, count - stored, (n) => `k${stored + n}`);
      stored = count;
      await cluster.settled();
      if (count > 0) await untilQuiet(pids);
      await delay(turn.sizes.restMs);
      const keys = counted(count, "key");
      const { total, own } = await largestResidentOf(pids);
      turn.record("memory", `${keys}, resident, MiB`, total);
      turn.record("memory", `${keys}, anonymous, MiB`, own);
      if (count === 0) continue;
      const nextKey = randomKeys(count);
      for (const [name, operation, callers] of [
        ["put", put, 64],
        ["put", put, 256],
        ["get", get, 64],
      ] as const) {
        const { perSecond } = await turn.load(callers, () => operation(nextKey()));
        turn.record("keys", `${name} among ${keys}, ${callers} callers, per second`, perSecond);
      }
    }
  },
};
