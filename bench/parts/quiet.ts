/** Measures the loads that small clusters have: none, and a few puts. The code stays cold, and the processes sleep. */
import { setTimeout as delay } from "node:timers/promises";
import { percentile } from "#cli/bench/load";
import { keyOf } from "../keys.ts";
import { durableSystems, elapsedMs, type Part, required } from "../part.ts";
import { cpuSecondsOf } from "../processes.ts";

const putsPerSecond = 20;
const intervalMs = 1000 / putsPerSecond;

/** Returns the CPU time that the processes use together during `work`, in percent of one core. */
async function cpuPercentDuring(pids: readonly number[], work: () => Promise<unknown>): Promise<number> {
  const before = await cpuSecondsOf(pids);
  const seconds = (await elapsedMs(work)) / 1000;
  return (100 * ((await cpuSecondsOf(pids)) - before)) / seconds;
}

export const quiet: Part = {
  name: "quiet",
  systems: durableSystems,
  otherSystems: ["jetstream"],
  methods: ({ quietMs }) => ({
    quiet: `A new cluster gets a put every ${intervalMs} ms for ${quietMs / 1000} s, and then no request for ${quietMs / 2000} s.
      The CPU time is that of all servers together, which for Quorate includes \`nats-server\`.`,
  }),
  async measure(turn) {
    const running = await turn.start();
    const [put, pids] = [required(running.store.put), running.pids()];
    const latencies: number[] = [];
    const busyPercent = await cpuPercentDuring(pids, async () => {
      const beganMs = performance.now();
      for (let n = 0; n * intervalMs < turn.sizes.quietMs; n += 1) {
        await delay(Math.max(0, beganMs + n * intervalMs - performance.now()));
        latencies.push(await elapsedMs(() => put(keyOf(n))));
      }
    });
    const restPercent = await cpuPercentDuring(pids, () => delay(turn.sizes.quietMs / 2));
    turn.record("quiet", "at rest, servers' CPU, % of a core", restPercent);
    turn.record("quiet", `${putsPerSecond} puts a second, servers' CPU, % of a core`, busyPercent);
    turn.record("quiet", "put, p50, ms", percentile(latencies, 0.5));
    turn.record("quiet", "put, p99, ms", percentile(latencies, 0.99));
  },
};
