/**
 * Durable actors over real processes: three nodes, this process as the caller, and a worker in a process of its own.
 *
 *   npm run bench:actors -- [--quick] [PART...]     default: steps timers takeover sleeping
 *   npm run bench:actors -- [--quick] orders race [--against=BUILT_CHECKOUT]
 *
 * `--quick` only shows that the program works. Its sizes are too small for figures.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { assign, fromPromise, setup } from "xstate";
import { durable } from "#api/actors";
import { connect } from "#api/client";
import { forEachOf, median, round } from "#cli/bench/load";
import { compareOrders, countRace } from "./actors-effects.ts";
import { type BenchCluster, ensemble, startCluster } from "./cluster.ts";
import { untilQuiet } from "./processes.ts";

const words = process.argv.slice(2);
const isQuick = words.includes("--quick");
const against = words.find((word) => word.startsWith("--against="));
const defaultParts = ["steps", "timers", "takeover", "sleeping"];
const callers = 64;
const runMs = isQuick ? 300 : 3000;
const rounds = isQuick ? 1 : 5;
const sessionTtlMs = 3000;
const day = 86_400_000;

/** What a worker tells its parent. */
type Report = { readonly type: "ready" | "effect" } | { readonly type: "memory"; readonly bytes: number };

const machine = setup({
  types: { input: {} as number, context: {} as { count: number; waitMs: number } },
  delays: { wait: ({ context }) => context.waitMs },
  actors: { endless: fromPromise(() => new Promise(() => process.send?.({ type: "effect" } satisfies Report))) },
}).createMachine({
  id: "bench",
  context: ({ input }) => ({ count: 0, waitMs: input }),
  initial: "waiting",
  states: {
    waiting: {
      after: { wait: "rung" },
      on: { ADD: { actions: assign({ count: ({ context }) => context.count + 1 }) }, WORK: "working" },
    },
    working: { invoke: { src: "endless" } },
    rung: {},
  },
});

const actorsOf = ({ client }: Pick<BenchCluster, "client">, name: string) =>
  durable(machine, { store: client.ensemble(ensemble), name });

async function runWorker(servers: string, name: string): Promise<void> {
  const client = await connect({ cluster: "bench", servers });
  process.on("disconnect", () => void client.close());
  process.on("message", () => {
    globalThis.gc?.();
    const { heapUsed, external } = process.memoryUsage();
    process.send?.({ type: "memory", bytes: heapUsed + external } satisfies Report);
  });
  process.send?.({ type: "ready" } satisfies Report);
  await actorsOf({ client }, name).work({ signal: new AbortController().signal, sessionTtlMs });
}

async function reportOf(worker: ChildProcess): Promise<Report> {
  const ended = once(worker, "exit").then(() => undefined);
  const [report] = (await Promise.race([once(worker, "message"), ended])) ?? [];
  if (report === undefined) throw new Error("the worker has ended");
  return report as Report;
}

async function withWorker<T>({ url }: BenchCluster, name: string, use: (worker: ChildProcess) => Promise<T>) {
  const worker = fork(import.meta.filename, ["--worker", url, name], { execArgv: ["--expose-gc"] });
  const ended = once(worker, "exit");
  try {
    await reportOf(worker);
    return await use(worker);
  } finally {
    worker.kill("SIGKILL");
    await ended;
  }
}

/** Returns the calls per second of `callers` loops. */
async function rateOf(call: (caller: number) => Promise<unknown>): Promise<number> {
  const began = performance.now();
  let calls = 0;
  const loop = async (caller: number): Promise<void> => {
    for (; performance.now() - began < runMs; calls += 1) await call(caller);
  };
  await Promise.all(Array.from({ length: callers }, (_, caller) => loop(caller)));
  return (1000 * calls) / (performance.now() - began);
}

/** Steps and plain commits take turns. The first round warms up. Returns the median rates. */
async function compareRates(cluster: BenchCluster, name: string): Promise<{ steps: number; commits: number }> {
  const [actors, store] = [actorsOf(cluster, name), cluster.client.ensemble(ensemble)];
  await forEachOf(0, callers, callers, (n) => actors.start(`caller${n}`, { input: 30 * day }));
  const [steps, commits]: [number[], number[]] = [[], []];
  const value = "x".repeat(128);
  for (let turn = 0; turn <= rounds; turn += 1) {
    commits.push(await rateOf((n) => store.atomic().put(`a${n}`, value).put(`b${n}`, value).commit()));
    steps.push(await rateOf((n) => actors.send(`caller${n}`, { type: "ADD" })));
  }
  return { steps: Math.round(median(steps.slice(1))), commits: Math.round(median(commits.slice(1))) };
}

const parts: Record<string, (cluster: BenchCluster) => Promise<void>> = {
  steps: async (cluster) => {
    const { steps, commits } = await compareRates(cluster, "steps");
    console.log(
      `${callers} callers: ${steps} steps/s, ${commits} commits of two keys/s, ratio ${round(steps / commits)}`,
    );
  },

  timers: (cluster) =>
    withWorker(cluster, "timers", async () => {
      const actors = actorsOf(cluster, "timers");
      const [count, waitMs] = [isQuick ? 10 : 300, 100];
      const late: number[] = [];
      for (let n = 0; n < count; n += 1) {
        await actors.start(String(n), { input: waitMs });
        await actors.waitFor(String(n), ({ value }) => value === "rung");
        const seenAt = Date.now();
        for await (const { event, at } of actors.history(String(n)))
          if (event.type === "xstate.init") late.push(seenAt - at.getTime() - waitMs);
      }
      const p99 = late.toSorted((a, b) => a - b)[Math.ceil(0.99 * count) - 1];
      console.log(`from a deadline until another process sees the step: median ${median(late)} ms, p99 ${p99} ms`);
    }),

  takeover: (cluster) =>
    withWorker(cluster, "takeover", async (first) => {
      const actors = actorsOf(cluster, "takeover");
      await actors.start("effect", { input: day });
      await Promise.all([reportOf(first), actors.send("effect", { type: "WORK" })]);
      await withWorker(cluster, "takeover", async (second) => {
        const waitMs = 500;
        const dueAt = performance.now() + waitMs;
        await actors.start("timer", { input: waitMs });
        first.kill("SIGKILL");
        const killedAt = performance.now();
        const [timerMs, effectMs] = await Promise.all([
          actors.waitFor("timer", ({ value }) => value === "rung").then(() => performance.now() - dueAt),
          reportOf(second).then(() => performance.now() - killedAt),
        ]);
        const effect = `its effect runs again after ${Math.round(effectMs)} ms (session: ${sessionTtlMs} ms)`;
        console.log(`after a worker's SIGKILL: a timer is ${Math.round(timerMs)} ms late, and ${effect}`);
      });
    }),

  orders: (cluster) => compareOrders(cluster, against?.slice("--against=".length), rounds, runMs),

  race: (cluster) => countRace(cluster, isQuick ? { timers: 100, effects: 50 } : { timers: 20_000, effects: 4000 }),

  sleeping: async (cluster) => {
    const actors = actorsOf(cluster, "sleeping");
    let started = 0;
    for (const count of isQuick ? [200, 1000] : [100_000, 1_000_000]) {
      await forEachOf(started, count - started, 256, (n) =>
        actors.start(String(n), { input: 30 * day, timeoutMs: 120_000 }),
      );
      started = count;
      if (!isQuick) await untilQuiet(cluster.pids);
      await withWorker(cluster, "sleeping", async (worker) => {
        const { steps, commits } = await compareRates(cluster, "sleeping");
        await delay(runMs);
        worker.send("memory");
        const megabytes = round(((await reportOf(worker)) as { bytes: number }).bytes / 2 ** 20);
        console.log(`${count} sleeping actors: a worker has ${megabytes} MiB; ${steps} steps/s, ${commits} commits/s`);
      });
    }
  },
};

async function main(): Promise<void> {
  const names = words.filter((word) => word !== "--quick" && word !== against);
  const unknown = names.find((name) => !Object.hasOwn(parts, name));
  if (unknown !== undefined) throw new Error(`there is no part ${unknown}, only ${Object.keys(parts).join(", ")}`);
  const cluster = await startCluster(console.error);
  try {
    for (const [name, part] of Object.entries(parts))
      if ((names.length === 0 ? defaultParts : names).includes(name)) await part(cluster);
  } finally {
    await cluster.stop();
  }
}

await (words[0] === "--worker" ? runWorker(words[1] ?? "", words[2] ?? "") : main());
