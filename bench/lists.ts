/**
 * Lists and watches over real processes.
 *
 *   npm run bench:lists -- [PART...]     default: list failover watchers absence
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { forEachOf, measure, median, round } from "#cli/commands/bench-load";
import { residentOf, untilQuiet } from "./processes.ts";
import { systems } from "./systems/all.ts";
import { type RunningQuorate, startQuorate } from "./systems/quorate.ts";
import { type Running, untilItWorks, value, withSystem } from "./systems/system.ts";

const keys = 100_000;
const keyOf = (n: number): string => `list.${n}`;

async function timed(run: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await run();
  return Math.round(performance.now() - began);
}

async function fill({ store, pids }: Running, count: number): Promise<void> {
  await forEachOf(0, count, 512, (n) => untilItWorks(async () => store.put?.(keyOf(n))));
  await untilQuiet(pids());
}

function withQuorate(use: (running: RunningQuorate) => Promise<void>): Promise<void> {
  return withSystem((dir) => startQuorate(dir, { ensembles: 1 }), use);
}

async function leaderMegabytes({ cluster }: Running): Promise<number> {
  return Math.round((await residentOf((await cluster?.leader())?.pid ?? 0)).own);
}

/** Each system gives all keys with their values, five times. */
async function list(): Promise<void> {
  let ours = Number.NaN;
  for (const system of systems.filter(({ elects }) => elects)) {
    const missing = await system.missing();
    if (missing !== null) console.log(`${system.title} is skipped: ${missing}`);
    else
      await withSystem(system.start, async (running) => {
        await fill(running, keys);
        const [times, megabytes] = [[] as number[], [await leaderMegabytes(running)]];
        const listAll = async () => {
          if ((await running.store.list?.("list.")) !== keys) throw new Error("the list is incomplete");
        };
        for (let trial = 0; trial < 5; trial += 1) {
          times.push(await timed(listAll));
          megabytes.push(await leaderMegabytes(running));
        }
        if (system.name === "quorate") ours = median(times);
        console.log(`${system.title} lists ${keys} keys in ${times.join(", ")} ms`);
        console.log(
          `  median: ${round(median(times) / ours)} times Quorate's; its leader has ${megabytes.join(", ")} MB`,
        );
      });
  }
}

/** The leader is killed and started again. Then each key is read twice. */
async function failover(): Promise<void> {
  await withQuorate(async (running) => {
    const { cluster, store } = running;
    const readAll = () => forEachOf(0, keys, 64, async (n) => store.get?.(keyOf(n)));
    await fill(running, keys);
    const leader = await cluster.leader();
    await leader.end("SIGKILL");
    await untilItWorks(() => cluster.put("ready"));
    leader.startAgain();
    await cluster.settled();
    await untilQuiet(running.pids());
    const [first, later] = [await timed(readAll), await timed(readAll)];
    console.log(
      `${keys} first reads after a failover: ${first} ms; later ones: ${later} ms; ${round(first / later)} times`,
    );
  });
}

/** Starts list-watcher.ts. It ends with this process. */
async function startWatcher({ url, names }: RunningQuorate, count: number): Promise<ChildProcess> {
  const child = fork(`${import.meta.dirname}/list-watcher.js`, [url, names[0] ?? "", String(count)]);
  await once(child, "message");
  return child;
}

async function ask(child: ChildProcess, question: object): Promise<{ readonly bytes: number; readonly ms: number }> {
  child.send(question);
  return (await once(child, "message"))[0];
}

/** Blocks with and without watchers take turns. */
async function watchers(): Promise<void> {
  await withQuorate(async (running) => {
    const put = async (n: number) => running.store.put?.(keyOf(n % 10));
    await measure(8, 3000, put);
    const [without, watched] = [[] as number[], [] as number[]];
    for (let block = 0; block < 5; block += 1) {
      without.push((await measure(1, 2000, put)).p99Ms);
      const child = await startWatcher(running, 1000);
      watched.push((await measure(1, 2000, put)).p99Ms);
      child.disconnect();
      await once(child, "exit");
    }
    console.log(
      `p99 of a writer: ${without.join(", ")} ms; with 1,000 watches and a stopped one: ${watched.join(", ")} ms`,
    );
    console.log(`  medians: ${round(median(watched) / median(without))} times`);
  });
}

/** A watcher's process is paused until its leader has forgotten it. */
async function absence(): Promise<void> {
  await withQuorate(async (running) => {
    const { client, names } = running;
    const store = client.ensemble(names[0] ?? "");
    await fill(running, 10 * keys);
    const before = await leaderMegabytes(running);
    const child = await startWatcher(running, 1);
    const show = async (what: string, question: object) => {
      const { bytes, ms } = await ask(child, question);
      console.log(`${what}: ${bytes.toLocaleString("en")} bytes, ${ms} ms`);
    };
    await show(`a full list of ${10 * keys} keys`, { list: true });
    console.log(`  its leader had ${before} MB before, and has ${await leaderMegabytes(running)} MB`);
    for (const others of [0, 20_000]) {
      child.kill("SIGSTOP");
      await delay(21_000);
      await forEachOf(0, 100, 1, (n) => store.put(keyOf(n * 9973), value));
      await forEachOf(0, others, 64, (n) => store.put(`other.${n % 100}`, value));
      const shown = show(`a watcher has missed 100 changes, and ${others} of other keys`, { changes: 100 });
      child.kill("SIGCONT");
      await shown;
    }
    child.disconnect();
    await once(child, "exit");
  });
}

const parts = new Map(Object.entries({ list, failover, watchers, absence }));
const chosen = process.argv.length > 2 ? process.argv.slice(2) : [...parts.keys()];
if (chosen.every((name) => parts.has(name))) for (const name of chosen) await parts.get(name)?.();
else {
  console.error(`usage: npm run bench:lists -- [${[...parts.keys()].join("] [")}]`);
  process.exitCode = 2;
}
