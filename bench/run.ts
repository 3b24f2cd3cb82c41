/** Runs the turns of a part one after another, and saves each figure as it arrives. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { cpus, loadavg, tmpdir, totalmem } from "node:os";
import { join } from "node:path";
import { Checkout, ownRoot } from "./checkout.ts";
import { diskSync } from "./floor.ts";
import type { BenchOptions } from "./options.ts";
import { counted, elapsedMs, type Part } from "./part.ts";
import { inTurns, systemsOf } from "./plan.ts";
import { formatNumber } from "./report/tables.ts";
import { otherCheckout, type PartResult, type TurnResult } from "./results.ts";
import { systemNamed } from "./systems/all.ts";
import type { Task, WorkerMessage } from "./worker.ts";

export interface Run {
  readonly options: BenchOptions;
  readonly signal: AbortSignal;
  save(): void;
}

async function withDirectory<T>(use: (dir: string) => Promise<T>): Promise<T> {
  const dir = await mkdtemp(join(tmpdir(), "quorate-bench-"));
  try {
    return await use(dir);
  } finally {
    await rm(dir, { recursive: true, force: true, maxRetries: 5 });
  }
}

function rootOf(system: string, { against }: BenchOptions): string {
  return system === otherCheckout && against !== null ? against : ownRoot;
}

/** Returns the part's result before its first turn, or null if none of its systems is selected and installed. */
export async function preparePart(part: Part, options: BenchOptions): Promise<PartResult | null> {
  const titles: Record<string, string> = {};
  const versions = new Set([`Node.js ${process.versions.node}`]);
  for (const name of systemsOf(part, options)) {
    const system = systemNamed(name);
    const missing = await system.missing();
    if (missing !== null) {
      console.error(`${part.name}: ${system.title} is skipped: ${missing}`);
      continue;
    }
    titles[name] = name === otherCheckout ? `Checkout ${new Checkout(rootOf(name, options)).commit()}` : system.title;
    if (system.version !== undefined) versions.add(await system.version());
  }
  const rounds = part.rounds?.(options.sizes) ?? options.sizes.rounds;
  const turns = inTurns(Object.keys(titles), rounds);
  if (turns.length === 0) return null;
  return {
    part: part.name,
    at: new Date().toISOString(),
    commit: new Checkout(ownRoot).commit(),
    loadAverage: loadavg()[0] ?? 0,
    hardware: `${counted(cpus().length, "core")} (${cpus()[0]?.model}) and ${Math.round(totalmem() / 2 ** 30)} GiB`,
    versions: [...versions],
    syncMs: (await withDirectory((dir) => diskSync(dir, 100))).p50Ms,
    rounds,
    ms: options.sizes.ms,
    methods: part.methods(options.sizes),
    titles,
    turns: turns.map((turn) => ({ ...turn, figures: [], failedOperations: 0, seconds: 0, failure: "not finished" })),
  };
}

async function runTurn(part: string, turn: TurnResult, dir: string, { options, signal, save }: Run): Promise<void> {
  const { system, round } = turn;
  const task: Task = { part, system, round, sizes: options.sizes, root: rootOf(system, options), dir };
  const profile = process.env["BENCH_PROFILE"];
  const env = {
    ...process.env,
    // A killed process leaves its temporary files, so they have to lie in the directory that is removed.
    TMPDIR: dir,
    // With this variable, Node.js parses all root certificates at each start.
    NODE_EXTRA_CA_CERTS: undefined,
    BENCH_PROFILE: profile === undefined ? undefined : join(profile, part, system),
  };
  if (signal.aborted) return;
  const worker = fork(join(import.meta.dirname, "worker.js"), [JSON.stringify(task)], { env });
  const stop = (): void => void worker.kill("SIGTERM");
  const watchdog = setTimeout(() => {
    turn.failure = `no figure within the --timeout of ${options.timeoutMs / 1000} s`;
    stop();
  }, options.timeoutMs);
  signal.addEventListener("abort", stop);
  worker.on("message", (message: WorkerMessage) => {
    watchdog.refresh();
    if ("failure" in message) turn.failure = message.failure;
    else if ("failedOperations" in message) turn.failedOperations += message.failedOperations;
    else turn.figures.push(message);
    save();
    if ("row" in message) console.error(`  ${message.row}: ${formatNumber(message.value)}`);
  });
  await once(worker, "close");
  clearTimeout(watchdog);
  signal.removeEventListener("abort", stop);
}

/** A failed turn is recorded in `result`, and the following turns still run. */
export async function runPart(result: PartResult, run: Run): Promise<void> {
  for (const turn of result.turns) {
    if (run.signal.aborted) return;
    console.error(`${result.part}, round ${turn.round + 1} of ${result.rounds}: ${result.titles[turn.system]}`);
    turn.seconds = (await elapsedMs(() => withDirectory((dir) => runTurn(result.part, turn, dir, run)))) / 1000;
    run.save();
  }
}
