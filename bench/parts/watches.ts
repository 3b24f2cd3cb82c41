/** Measures how long a change takes to reach its watches. */
import type { WatchEvent } from "#api/quorate";
import { counted, type Part } from "../part.ts";
import { value } from "../systems/system.ts";

async function untilEvent(events: AsyncIterator<WatchEvent<unknown>>, type: "synced" | "put"): Promise<void> {
  for (;;) {
    const next = await events.next();
    if (next.done === true) throw new Error("a watch has ended");
    if (next.value.type === type) return;
  }
}

export const watches: Part = {
  name: "watches",
  systems: ["quorate"],
  methods: () => ({
    watches:
      "One client opens either 1 or 1,000 watches on the same prefix. It puts a key, waits until every watch has reported that change, and then puts the key again.",
  }),
  async measure(turn) {
    const { ensemble } = await turn.startQuorate();
    for (const count of [1, 1000]) {
      const open = Array.from({ length: count }, () => ensemble.watch({ prefix: `watched${count}/` }));
      const streams = open.map((watch) => watch[Symbol.asyncIterator]());
      await Promise.all(streams.map((events) => untilEvent(events, "synced")));
      const change = (): Promise<unknown> =>
        Promise.all([ensemble.put(`watched${count}/k`, value), ...streams.map((events) => untilEvent(events, "put"))]);
      await turn.warmUp(change, { callers: 1 });
      const { p50Ms } = await turn.load(1, change);
      turn.record("watches", `start of a put to its event, ${counted(count, "watcher")}, p50, ms`, p50Ms);
      await Promise.all(open.map((watch) => watch.close()));
    }
  },
};
