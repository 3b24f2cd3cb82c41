/** Measures whether the cost of `list({ index })` depends on the number of actors that it does not find. */
import type { Part } from "../../part.ts";
import { startRemote } from "./remote.ts";

const hits = 20;
const countsFor = (actors: number): number[] => [Math.ceil(actors / 100), actors].map((count) => Math.max(hits, count));

export const search: Part = {
  name: "search",
  systems: ["quorate"],
  methods: ({ actors, ms }) => ({
    search: `One caller repeats a \`list({ index })\` that finds ${hits} actors, for ${ms / 1000} s after a warm-up. Each actor has one term, and the hits are spread evenly over the ids.
      The small kind has ${countsFor(actors)[0]?.toLocaleString("en")} actors. The large kind has ${countsFor(actors)[1]?.toLocaleString("en")}, and is stored after the small one was measured.`,
  }),
  async measure(turn) {
    const running = await turn.startQuorate();
    const times: number[] = [];
    for (const count of countsFor(turn.sizes.actors)) {
      const kind = times.length === 0 ? "small" : "large";
      const caller = await startRemote(turn.checkout, running, kind, "caller");
      const run = () => caller.ask({ type: "search", hits, ms: turn.sizes.ms });
      await caller.ask({ type: "index", count, hits });
      await turn.warmUpWith(async () => (await run()).calls, turn.sizes.ms);
      const { calls, ms, cpuMs, reads } = await run();
      times.push(ms / calls);
      turn.record("search", `${kind} kind, time per search, ms`, ms / calls);
      turn.record("search", `${kind} kind, caller's CPU per search, ms`, cpuMs / calls);
      turn.record("search", `${kind} kind, actors read per search`, reads / calls);
      await caller.stop();
    }
    const [small = NaN, large = NaN] = times;
    turn.record("search", "time, large ÷ small", large / small);
  },
};
