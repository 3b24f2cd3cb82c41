/** Measures the memory of a member as keys are added, the rates with random keys, and a restart with all of them. */
import { setTimeout as delay } from "node:timers/promises";
import { ownRoot } from "../checkout.ts";
import { fill, keyOf, permutedKeys, randomKeys } from "../keys.ts";
import { counted, type Part, required, type Turn } from "../part.ts";
import { largestResidentOf, untilQuiet } from "../processes.ts";
import type { Store } from "../systems/system.ts";

/** The load on overwritten keys lasts this many times `--seconds`, so that it includes compactions and snapshots. */
const sustained = 10;

async function measureOverwritten(turn: Turn, store: Store, pids: readonly number[], count: number): Promise<void> {
  const put = required(store.put);
  for (let pass = 1; pass <= turn.sizes.overwrites; pass++) await fill(store, count, permutedKeys(count, pass));
  const [nextKey, keys] = [randomKeys(count), counted(count, "key")];
  for (const callers of [64, 256]) {
    const random = await turn.load(callers, () => put(nextKey()), sustained * turn.sizes.ms);
    const hot = await turn.load(callers, (n) => put(keyOf(n)), (sustained / 2) * turn.sizes.ms);
    turn.record("overwritten", `put among ${keys}, ${callers} callers, per second`, random.perSecond);
    turn.record("overwritten", `put among ${keys}, ${callers} callers, p99, ms`, random.p99Ms);
    turn.record("overwritten", `put among ${keys}, ${callers} callers, servers' CPU, µs`, random.serverMicros);
    turn.record("overwritten", `put among 1,000 of them, ${callers} callers, servers' CPU, µs`, hot.serverMicros);
  }
  const { total, own } = await largestResidentOf(pids);
  turn.record("overwritten", "resident memory, MiB", total);
  turn.record("overwritten", "anonymous memory, MiB", own);
}

export const memory: Part = {
  name: "memory",
  systems: ["quorate", "jetstream-sync"],
  otherSystems: ["etcd", "jetstream"],
  methods: ({ restMs, overwrites, ms }) => ({
    overwritten: `This table shows the same store after heavy use. Before the measurement begins, the benchmark overwrites every key ${overwrites} times, in random order.
      Puts among all keys are then measured for ${(sustained * ms) / 1000} s, so that the figures include the cost of compaction.`,
    restart:
      "The benchmark kills all three members of a filled cluster. The time runs from spawning them again until the first put is acknowledged.",
    keys: `The benchmark first writes the number of keys that the row names, and waits until the servers have finished compacting their files. Each request then picks one of the stored keys at random.
      The first row of gets has no warm-up, so it includes disk reads for values that are not in the kernel's page cache. The row marked _warm_ is measured after ${(sustained * ms) / 1000} s of gets.`,
    memory: `The figures are those of the server that uses the most memory, after ${restMs / 1000} s without requests.
      Resident memory is all the RAM that the process occupies. Anonymous memory leaves out memory-mapped files, which the kernel can evict when RAM is short.`,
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
      await turn.load(64, () => get(nextKey()), sustained * turn.sizes.ms);
      const { perSecond } = await turn.load(64, () => get(nextKey()));
      turn.record("keys", `get among ${keys}, 64 callers, warm, per second`, perSecond);
    }
    if (turn.system.name === "quorate" && turn.checkout.root === ownRoot && turn.sizes.overwrites > 0)
      await measureOverwritten(turn, running.store, pids, stored);
    await cluster.settled();
    await Promise.all(cluster.members.map((member) => member.end("SIGKILL")));
    turn.record("restart", `${counted(stored, "key")}, after SIGKILL, ms`, await cluster.startAgain());
  },
};
