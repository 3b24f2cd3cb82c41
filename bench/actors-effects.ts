/** The parts `orders` and `race` of actors.ts: the cost of an effect, and the commits that competing workers waste. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Keys } from "#actors/keys";
import { median, round } from "#cli/bench/load";
import type { Answer, Command } from "./actors-process.ts";
import { type BenchCluster, ensemble } from "./cluster.ts";

type Ask = (command: Command) => Promise<Answer>;
type Start = (root: string, kind: string) => Promise<Ask>;

const thisRoot = join(import.meta.dirname, "../..");

/** Runs `use` with a function that starts processes, and ends them all afterwards. */
async function withProcesses<T>({ url }: BenchCluster, use: (start: Start) => Promise<T>): Promise<T> {
  const ends: (() => Promise<unknown>)[] = [];
  const start: Start = async (root, kind) => {
    const child = fork(join(import.meta.dirname, "actors-process.js"), [resolve(root), url, kind]);
    const ended = once(child, "exit").then(() => []);
    ends.push(() => (child.kill("SIGKILL"), ended));
    const next = async (): Promise<Answer> => {
      const [answer] = (await Promise.race([once(child, "message"), ended])) as [Answer?];
      if (answer === undefined) throw new Error(`a process of ${root} has ended`);
      return answer;
    };
    await next();
    return (command) => (child.send(command), next());
  };
  try {
    return await use(start);
  } finally {
    await Promise.all(ends.map((end) => end()));
  }
}

/** The checkouts take turns on the same nodes, each with a caller and a worker. The first round warms up. */
export function compareOrders(
  cluster: BenchCluster,
  other: string | undefined,
  rounds: number,
  ms: number,
): Promise<void> {
  return withProcesses(cluster, async (start) => {
    const sides = [];
    for (const [index, root] of (other === undefined ? [thisRoot] : [thisRoot, other]).entries()) {
      const [caller, worker] = [await start(root, `orders${index}`), await start(root, `orders${index}`)];
      await worker({ type: "work" });
      sides.push({ label: index === 0 ? "this checkout" : root, caller, worker });
    }
    for (const type of ["steps", "orders"] as const) {
      const results = sides.map((side) => ({ ...side, runs: [] as [Answer, Answer][] }));
      for (let turn = 0; turn <= rounds; turn += 1)
        for (const { caller, worker, runs } of turn % 2 === 0 ? results : results.toReversed()) {
          const run: [Answer, Answer] = [await caller({ type, ms }), await worker({ type: "count" })];
          if (turn > 0) runs.push(run);
        }
      for (const { label, runs } of results) {
        const rates = runs.map(([one]) => Math.round((1000 * one.calls) / one.ms));
        const each = (what: keyof Answer): number => round(median(runs.map(([a, b]) => (a[what] + b[what]) / a.calls)));
        const cost = `${each("commits")} commits, ${each("reads")} reads, ${each("watches")} watches, ${each("cpuMs")} ms of the clients' CPU`;
        console.log(`${label}: ${median(rates)} ${type}/s (${rates.join(", ")}); each takes ${cost}`);
      }
    }
  });
}

function commitsOf(cluster: BenchCluster, type: "timers" | "effects", count: number, workers: number): Promise<number> {
  return withProcesses(cluster, async (start) => {
    const [kind, lane] = [`${type}${workers}`, type === "timers" ? "steps" : "effects"] as const;
    const all = await Promise.all(Array.from({ length: workers }, () => start(thisRoot, kind)));
    await all[0]?.({ type, count });
    await Promise.all(all.map((ask) => ask({ type: "work" })));
    const keys = new Keys(kind);
    const due = { start: keys.startOf(lane), end: keys.dueAt(lane, Date.now() + 1000) };
    while ((await cluster.client.ensemble(ensemble).list(due, { limit: 1 }).toArray()).length > 0) await delay(200);
    const answers = await Promise.all(all.map((ask) => ask({ type: "count" })));
    return answers.reduce((sum, { commits }) => sum + commits, 0);
  });
}

export async function countRace(cluster: BenchCluster, sizes: Record<"timers" | "effects", number>): Promise<void> {
  for (const type of ["timers", "effects"] as const) {
    const [one, four] = [
      await commitsOf(cluster, type, sizes[type], 1),
      await commitsOf(cluster, type, sizes[type], 4),
    ];
    console.log(
      `${sizes[type]} ${type} due at once: one worker sends ${one} commits, four ${four}, ratio ${round(four / one)}`,
    );
  }
}
