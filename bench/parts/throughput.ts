/**
 * Operations a second. The load is the same for all: values of 128 bytes under 1,000 keys or under new ones, and a fixed
 * number of callers that each send their next request when the last one has been answered.
 */
import { forEachOf, Pool, round } from "#cli/bench/load";
import { ownPeakMegabytes, peakMegabytesOf } from "../processes.ts";
import { untilItWorks, type Operation, type Store, type System, type Version } from "../systems/system.ts";
import { isMeasured, type ThroughputTask, type WorkerReport } from "../tasks.ts";
import { measureCold } from "./cold.ts";
import { keyCount, keyOf, newKeys } from "./keys.ts";
import { measureWithCpu } from "./with-cpu.ts";

/** Cold processes on a busy machine may take longer for many than a request may. */
const callersAtFirst = 20;

/** Before anything is measured, each operation, in every system. */
const warmUpCallers = 64;
/** The longest period of the cold measurement and of a warm-up. */
const maxPeriodMs = 750;
/** In periods. The later operations run much of the code that the first has warmed up. */
const warmUpTimes: Readonly<Record<Operation, number>> = { put: 4, insert: 0, get: 1, update: 0.5, commit: 2 };

const nextNewKey = newKeys();

/** A compare-and-swap or a commit takes keys that no other caller is using, so conflicts are not part of the measurement. */
async function operationOn(store: Store, operation: Operation): Promise<(n: number) => Promise<unknown>> {
  const { put, get, update, commit } = store;
  if (operation === "put" && put !== undefined) return (n) => put(keyOf(n));
  if (operation === "insert" && put !== undefined) return () => put(nextNewKey());
  if (operation === "get" && get !== undefined) return (n) => get(keyOf(n));
  if (operation === "update" && get !== undefined && update !== undefined) {
    const pool = new Pool(await readVersions(get));
    return () =>
      pool.use(async (one) => {
        one[1] = await update(one[0], one[1]);
      });
  }
  if (operation === "commit" && get !== undefined && commit !== undefined) {
    const pool = new Pool(inPairs(await readVersions(get)));
    return () =>
      pool.use(async ([first, second]) => {
        [first[1], second[1]] = await commit(first, second);
      });
  }
  throw new Error(`no ${operation} here`);
}

async function readVersions(get: (key: string) => Promise<Version>): Promise<[string, Version][]> {
  const versions: [string, Version][] = [];
  await forEachOf(0, keyCount, callersAtFirst, async (n) => {
    versions.push([keyOf(n), await untilItWorks(() => get(keyOf(n)))]);
  });
  return versions;
}

function inPairs<T>(items: readonly T[]): [T, T][] {
  return items.flatMap((item, n): [T, T][] => (n % 2 === 1 ? [[items[n - 1] as T, item]] : []));
}

export async function measureThroughput(
  system: System,
  task: ThroughputTask,
  dir: string,
  report: (what: WorkerReport) => void,
): Promise<void> {
  const running = await system.start(dir);
  try {
    report({ kind: "started", ms: Math.round(running.firstPutMs) });
    const periodMs = Math.min(task.ms, maxPeriodMs);
    await measureCold(running.store, periodMs, report);
    const { put } = running.store;
    if (put !== undefined) await forEachOf(0, keyCount, callersAtFirst, (n) => untilItWorks(() => put(keyOf(n))));
    // Programs that are compiled while they run have seen little of their work until now; one that has run for a while has.
    for (const operation of task.operations.filter((one) => warmUpTimes[one] > 0))
      await measureWithCpu(
        running.pids(),
        warmUpCallers,
        warmUpTimes[operation] * periodMs,
        await operationOn(running.store, operation),
      );
    const steps = task.levels.flatMap((level) =>
      task.operations.flatMap((operation) => (isMeasured(operation, level) ? [{ operation, level }] : [])),
    );
    // New keys come last, because the compactions that they cause would slow the other operations.
    steps.sort((one, other) => Number(one.operation === "insert") - Number(other.operation === "insert"));
    for (const { operation, level } of steps) {
      const once = await operationOn(running.store, operation);
      const measured = await measureWithCpu(running.pids(), level, task.ms, once);
      report({ kind: "result", result: { ...measured, operation, concurrency: level } });
    }
    const serverMegabytes = round(await peakMegabytesOf(running.pids()));
    report({ kind: "memory", serverMegabytes, clientMegabytes: round(ownPeakMegabytes()) });
  } finally {
    await running.stop();
  }
}
