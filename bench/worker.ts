/** Runs one turn in a process of its own, so that no system inherits the heap or the compiled code of another. */
import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { measure } from "#cli/bench/load";
import { Checkout } from "./checkout.ts";
import { untilLevel } from "./level.ts";
import { type Load, required, type Turn } from "./part.ts";
import { parts } from "./parts/all.ts";
import { cpuSecondsOf, ownCpuSeconds } from "./processes.ts";
import type { Figure } from "./results.ts";
import type { Sizes } from "./sizes.ts";
import { systemNamed } from "./systems/all.ts";
import { killAll } from "./systems/member.ts";
import { startQuorate } from "./systems/quorate.ts";
import type { Running } from "./systems/system.ts";

export interface Task {
  readonly part: string;
  readonly system: string;
  readonly round: number;
  readonly sizes: Sizes;
  /** The root of the checkout to measure. */
  readonly root: string;
  /** An empty directory, which the parent removes. */
  readonly dir: string;
}

export type WorkerMessage = Figure | { readonly failedOperations: number } | { readonly failure: string | null };

const task = JSON.parse(process.argv[2] ?? "{}") as Task;
const system = systemNamed(task.system);
const checkout = new Checkout(task.root);
let running: Running | undefined;

function send(message: WorkerMessage, sent: () => void = () => undefined): void {
  process.send?.(message, sent);
}

async function replaceSystem<R extends Running>(start: (dir: string) => Promise<R>): Promise<R> {
  await running?.stop();
  running = undefined;
  const started = await start(await mkdtemp(join(task.dir, "data-")));
  running = started;
  return started;
}

async function load(callers: number, operation: (n: number) => Promise<unknown>, ms = task.sizes.ms): Promise<Load> {
  const pids = running?.pids() ?? [];
  let serverBefore = Promise.resolve(0);
  let clientBefore = 0;
  let lastError: unknown;
  const measured = await measure(callers, ms, operation, {
    begins: () => {
      serverBefore = cpuSecondsOf(pids);
      clientBefore = ownCpuSeconds();
    },
    failed: (error) => void (lastError = error),
  });
  const clientSeconds = ownCpuSeconds() - clientBefore;
  const serverSeconds = (await cpuSecondsOf(pids)) - (await serverBefore);
  if (measured.ops === 0) throw new Error(`no operation succeeded: ${String(lastError)}`);
  if (measured.errors > 0) send({ failedOperations: measured.errors });
  const microsOf = (seconds: number): number => (1e6 * seconds) / measured.ops;
  return { ...measured, serverMicros: microsOf(serverSeconds), clientMicros: microsOf(clientSeconds) };
}

/** A warm-up lasts at most as long as this number of its periods. */
const maxWarmUpPeriods = 20;

async function warmUpWith(period: () => Promise<number>, periodMs: number): Promise<void> {
  const { rates, isLevel } = await untilLevel(period, maxWarmUpPeriods * periodMs);
  console.error(
    `  warm-up, per second: ${rates.map(Math.round).join(" ")}${isLevel ? "" : " (not level at its time limit)"}`,
  );
}

const turn: Turn = {
  sizes: task.sizes,
  round: task.round,
  system,
  checkout,
  start: (links) => replaceSystem((dir) => system.start(dir, checkout, links)),
  startQuorate: (options) => replaceSystem((dir) => startQuorate(dir, checkout, options)),
  load,
  warmUp: (operation, { callers } = { callers: 64 }) => {
    const periodMs = task.sizes.ms / 2;
    return warmUpWith(async () => (await measure(callers, periodMs, operation)).perSecond, periodMs);
  },
  warmUpWith,
  record: (table, row, value) => {
    if (!Number.isFinite(value)) throw new Error(`"${row}" is ${value}`);
    send({ table, row, value });
  },
};

process.once("exit", killAll);
for (const event of ["SIGINT", "SIGTERM", "SIGHUP", "disconnect"]) process.once(event, () => process.exit(130));

let failure: string | null = null;
try {
  await required(parts.find(({ name }) => name === task.part)).measure(turn);
} catch (error) {
  console.error(error);
  failure = String(error);
}
await running?.stop();
send({ failure }, () => process.exit(0));
