/** What processes cost, as Linux counts it; nothing elsewhere. */
import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";

/** The resident memory of a process, in MiB. */
export interface Resident {
  readonly total: number;
  /** The anonymous memory: heaps and stacks. The rest is mapped from files. */
  readonly own: number;
}

/** Linux counts a process's time in hundredths of a second, whatever its kernel ticks in. */
const ticksPerSecond = 100;

/** Of a core: above what 256 ensembles at rest take. */
const quietShare = 0.3;

/** @param pid of a process, or a thread as `pid/task/tid`. */
async function readProc(pid: number | string, file: string): Promise<string> {
  return readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "");
}

/** CPU time that they have used since they began, in seconds. */
export async function cpuSecondsOf(pids: readonly (number | string)[]): Promise<number> {
  const all = await Promise.all(
    pids.map(async (pid) => {
      // The name in brackets may hold blanks: what follows it counts from field 3.
      const fields = (await readProc(pid, "stat")).replace(/^.*\) /s, "").split(" ");
      return Number(fields[11] ?? 0) + Number(fields[12] ?? 0);
    }),
  );
  return all.reduce((sum, ticks) => sum + ticks, 0) / ticksPerSecond;
}

/** Parses `/proc/PID/smaps_rollup`. */
export function residentIn(rollup: string): Resident {
  const of = (field: string): number =>
    Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(rollup)?.[1] ?? 0) / 1024;
  return { total: of("Rss"), own: of("Anonymous") };
}

export async function residentOf(pid: number): Promise<Resident> {
  return residentIn(await readProc(pid, "smaps_rollup"));
}

export async function largestResidentOf(pids: readonly number[]): Promise<Resident> {
  return (await Promise.all(pids.map(residentOf))).reduce((most, one) => (one.total > most.total ? one : most));
}

/** The busiest one's share of a core, over so long. */
export async function restOf(pids: readonly number[], ms: number): Promise<number> {
  const began = performance.now();
  const before = await Promise.all(pids.map((pid) => cpuSecondsOf([pid])));
  await delay(ms);
  const after = await Promise.all(pids.map((pid) => cpuSecondsOf([pid])));
  const seconds = (performance.now() - began) / 1000;
  return Math.max(...after.map((used, n) => (used - (before[n] ?? used)) / seconds));
}

/** Resolves when none of them works much, at the latest after a minute: LevelDB merges its files for a while after many writes. */
export async function untilQuiet(pids: readonly number[], forSeconds = 1, share = quietShare): Promise<void> {
  const untilMs = performance.now() + 60_000;
  for (let quiet = 0; quiet < forSeconds && performance.now() < untilMs;)
    quiet = (await restOf(pids, 1000)) > share ? 0 : quiet + 1;
}

/** CPU time of this process, in seconds. */
export function ownCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
