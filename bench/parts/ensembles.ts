/** Measures many ensembles on three nodes: their creation, their cost at rest, and the loss of a node. */
import { forEachOf, median } from "#cli/bench/load";
import { counted, elapsedMs, type Part } from "../part.ts";
import { largestResidentOf, restOf, untilQuiet } from "../processes.ts";
import type { RunningQuorate } from "../systems/quorate.ts";
import { untilItWorks } from "../systems/system.ts";

const restPeriods = 7;

async function readAll({ client }: RunningQuorate, names: readonly string[]): Promise<void> {
  await forEachOf(0, names.length, 64, (n) => untilItWorks(() => client.ensemble(names[n] ?? "").get("k")));
}

/** Soon after a load, V8 may shrink a node's heap with a few full collections. The median leaves out that one burst. */
async function medianRestOf(pids: readonly number[], periodMs: number): Promise<number> {
  const shares: number[] = [];
  while (shares.length < restPeriods) shares.push(await restOf(pids, periodMs));
  return median(shares);
}

export const ensembles: Part = {
  name: "ensembles",
  systems: ["quorate"],
  methods: ({ restMs }) => ({
    ensembles: `Each of three nodes is a member of every ensemble. An ensemble is available when it answers a read.
      Idle CPU is measured in ${restPeriods} periods of ${restMs / 1000} s. The mean can include the collections with which V8 shrinks a heap once after a load.
      For the SIGKILL row, the benchmark kills the node that leads the most ensembles, and waits until those ensembles are available again.`,
  }),
  async measure(turn) {
    for (const count of turn.sizes.idleEnsembles) {
      const record = (row: string, value: number): void =>
        turn.record("ensembles", `${counted(count, "ensemble")}, ${row}`, value);
      const running = await turn.startQuorate({ ensembles: count });
      const { client, cluster, names } = running;
      await readAll(running, names);
      record("all created and available, ms", performance.now() - running.formedAtMs);

      const pids = cluster.members.map(({ pid }) => pid);
      await cluster.settled();
      // The cluster goes on spreading its leaders in bursts, with pauses that grow with the number of ensembles.
      await untilQuiet(pids, Math.ceil(count / 200), 0.15);
      const { restMs } = turn.sizes;
      const [mean, usual] = await Promise.all([restOf(pids, restPeriods * restMs), medianRestOf(pids, restMs)]);
      record("idle CPU of the busiest node, mean, % of a core", 100 * mean);
      record("idle CPU of the busiest node, median, % of a core", 100 * usual);
      record("resident memory of the largest node, MiB", (await largestResidentOf(pids)).total);

      const status = await client.status({ timeoutMs: 30_000 });
      const { member, led } = cluster.members
        .map((one) => ({ member: one, led: names.filter((name) => status.ensembles[name]?.leader === one.name) }))
        .reduce((most, one) => (one.led.length > most.led.length ? one : most));
      const outageMs = await elapsedMs(() => member.end("SIGKILL").then(() => readAll(running, led)));
      record("all available after SIGKILL of a node, ms", outageMs);
    }
  },
};
