/** Puts in each of the first seconds after all nodes have started, and after a follower has become the leader. The client runs all the time. */
import { forEachOf, median } from "#cli/bench/load";
import { keyOf } from "../keys.ts";
import { durableSystems, type Part, required } from "../part.ts";
import { type Cluster, untilItWorks } from "../systems/system.ts";

const callers = 256;
const firstPeriods = 5;
/** The periods after the first ones give the steady rate. */
const periods = 10;

/** Puts per second in each of `count` periods. */
async function ratesOf(cluster: Cluster, count: number, periodMs: number): Promise<number[]> {
  const puts = Array.from({ length: count }, () => 0);
  const began = performance.now();
  let n = 0;
  await forEachOf(0, callers, callers, async () => {
    for (;;) {
      await untilItWorks(() => cluster.put(keyOf(n++)), 1);
      const period = Math.floor((performance.now() - began) / periodMs);
      if (period >= count) return;
      puts[period] = (puts[period] ?? 0) + 1;
    }
  });
  return puts.map((one) => Math.round((1000 * one) / periodMs));
}

export const warmUp: Part = {
  name: "warm-up",
  systems: [...durableSystems, "jetstream"],
  methods: ({ ms }) => ({
    "warm-up": `The figures are the puts per second of ${callers} callers, in consecutive periods of ${ms / 1000} s.
      The benchmark causes the election by stopping the leader, so only two members run after it.`,
  }),
  async measure(turn) {
    const cluster = required((await turn.start()).cluster);
    const measureAfter = async (event: string): Promise<void> => {
      const rates = await ratesOf(cluster, periods, turn.sizes.ms);
      for (const [n, rate] of rates.slice(0, firstPeriods).entries())
        turn.record("warm-up", `after ${event}, period ${n + 1}`, rate);
      turn.record("warm-up", `after ${event}, steady`, median(rates.slice(firstPeriods)));
    };
    await ratesOf(cluster, 2, turn.sizes.ms);
    await Promise.all(cluster.members.map((member) => member.end("SIGTERM")));
    await cluster.startAgain();
    await measureAfter("a start");
    await (await cluster.leader()).end("SIGTERM");
    await untilItWorks(() => cluster.put("ready"));
    await measureAfter("an election");
  },
};
