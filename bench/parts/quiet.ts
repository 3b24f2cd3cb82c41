/** Measures the latency of puts on a new cluster with little load, whose code stays cold and whose processes sleep. */
import { setTimeout as delay } from "node:timers/promises";
import { percentile } from "#cli/bench/load";
import { keyOf } from "../keys.ts";
import { durableSystems, elapsedMs, type Part, required } from "../part.ts";

const intervalMs = 50;

export const quiet: Part = {
  name: "quiet",
  systems: durableSystems,
  otherSystems: ["jetstream"],
  methods: ({ quietMs }) => ({ quiet: `A new cluster gets a put every ${intervalMs} ms, for ${quietMs / 1000} s.` }),
  async measure(turn) {
    const put = required((await turn.start()).store.put);
    const latencies: number[] = [];
    const beganMs = performance.now();
    for (let n = 0; n * intervalMs < turn.sizes.quietMs; n += 1) {
      await delay(Math.max(0, beganMs + n * intervalMs - performance.now()));
      latencies.push(await elapsedMs(() => put(keyOf(n))));
    }
    turn.record("quiet", "put, p50, ms", percentile(latencies, 0.5));
    turn.record("quiet", "put, p99, ms", percentile(latencies, 0.99));
  },
};
