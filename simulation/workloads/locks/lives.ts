/** Fills and deletes one counter again and again with the same `once` ids, which must count once in each of its lives. */
import type { SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { codeOf, count, pause, type Stage } from "../stage.ts";

/** With this many ids, the leader moves some from the counter's record to receipts. */
const ids = 12;

export async function reuseCounters(
  stage: Stage,
  client: SimulatedClient,
  random: SeededRandom,
  counts: Record<string, number>,
): Promise<void> {
  const live = async (name: string): Promise<void> => {
    const isSameEra = stage.sameEra();
    const counter = client.ensemble.counter(name);
    for (let life = 1; !stage.isHealed; life += 1) {
      for (const id of [...Array(ids).keys(), random.below(ids)]) {
        const total = await counter.add(1, { once: `voter ${id}` });
        if (!isSameEra()) return;
        if (total !== id + 1) stage.found("counters", `in life ${life} of ${name}, addition ${id + 1} gives ${total}`);
      }
      await counter.delete();
      count(counts, "lives of counters");
      await pause(client, random.exponential(3000));
    }
  };
  // A call that has failed may still take effect, so each error ends the use of its counter.
  for (let round = 1; !stage.isHealed; round += 1) {
    await live(`votes/${client.name}/${round}`).catch(codeOf);
    await pause(client, 20 + random.exponential(3000));
  }
}
