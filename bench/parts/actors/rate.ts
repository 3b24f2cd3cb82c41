/** Measures how closely competing workers keep to the `rate` of an effect, and what its backlog costs other effects. */
import { setTimeout as delay } from "node:timers/promises";
import type { Part } from "../../part.ts";
import { startRemote } from "./remote.ts";

const workerCount = 4;
const limit = 50;
const perMs = 1000;

export const rate: Part = {
  name: "rate",
  systems: ["quorate"],
  methods: ({ effects }) => ({
    rate: `A _charge_ is an effect that stands for a call to a rate-limited service. Its \`rate\` option allows ${limit} starts a second across all workers.
      When the ${workerCount} workers start, ${Math.ceil(effects / 2).toLocaleString("en")} charges are waiting to run.
      While the workers clear this backlog, and again afterwards, one caller starts four orders a second. Each order runs three effects that have no rate limit, so its duration shows whether the backlog delays other work.`,
  }),
  async measure(turn) {
    const running = await turn.startQuorate();
    const count = Math.ceil(turn.sizes.effects / 2);
    const start = (role: "caller" | "worker") =>
      startRemote(turn.checkout, running, "charges", role, { charge: { rate: { limit, perMs } } });
    const caller = await start("caller");
    const workers = await Promise.all(Array.from({ length: workerCount }, () => start("worker")));
    const timeOrder = async (): Promise<number> => {
      await delay(250);
      return (await caller.ask({ type: "orders", callers: 1, ms: 0 })).ms;
    };
    await caller.ask({ type: "start", input: "charges", count });
    await Promise.all(workers.map((worker) => worker.ask({ type: "work" })));
    const begins: number[] = [];
    const during: number[] = [];
    const after: number[] = [];
    while (begins.length < count) {
      during.push(await timeOrder());
      for (const worker of workers) begins.push(...(await worker.ask({ type: "count" })).chargedAt);
    }
    while (after.length < Math.min(20, during.length)) after.push(await timeOrder());
    await Promise.all([caller, ...workers].map((remote) => remote.stop()));
    const inWindow = (from: number): number => begins.filter((at) => at >= from && at < from + perMs).length;
    const median = (all: number[]): number => all.toSorted((a, b) => a - b)[all.length >> 1] ?? 0;
    // The last charges use up a window too.
    const ms = Math.max(...begins) - Math.min(...begins) + perMs;
    turn.record("rate", "charges per second", (1000 * count) / ms);
    turn.record("rate", "most charges within any second", Math.max(...begins.map(inWindow)));
    turn.record("rate", "median order beside the backlog, ms", median(during));
    turn.record("rate", "median order afterwards, ms", median(after));
  },
};
