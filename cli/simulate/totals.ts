/** Sums up the seeds of `quorate simulate`, for the progress lines and the final report. */
import type { SeedRun } from "#api/simulation-seed";
import { Meetings } from "./meetings.ts";

/** The totals of a run of many seeds. */
export interface Totals {
  readonly seeds: number;
  readonly failed: readonly (string | number)[];
  readonly operations: number;
  readonly operationsPerSecond: number;
  readonly simulatedMs: number;
  /** The number of keys whose history the checker could not decide. */
  readonly undecidedKeys: number;
  /**
   * The counts of events, by group: planned faults, faults of the network and the disks, frames that a rule has lost,
   * held or repeated, and the outcomes of the operator's calls.
   */
  readonly fired: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** How often each workload has met each fault that it tolerates. */
  readonly met: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** The planned faults, and what the network and the disks did, in one flat list. */
  readonly faults: Readonly<Record<string, number>>;
}

export class Tally {
  #seeds = 0;
  #simulatedMs = 0;
  #operations = 0;
  #undecidedKeys = 0;
  readonly #meetings = new Meetings();
  readonly #failed: (string | number)[] = [];
  readonly #fired: Record<string, Record<string, number>> = {};

  add({ seed, violations, stats }: SeedRun): void {
    this.#seeds += 1;
    this.#simulatedMs += stats.simulatedMs;
    this.#operations += sum(stats.workload.byKind);
    this.#undecidedKeys += stats.undecidedKeys;
    if (violations.length > 0) this.#failed.push(seed);
    const { lost, repeated, late, cut, falseOffline } = stats.network;
    this.#meetings.add(stats);
    const others = Object.entries(stats.workloads).filter(([name]) => name !== "sharers" && name !== "bank");
    const groups = {
      fault: stats.faults,
      frames: { lost, repeated, late, cut, falseOffline },
      "frames of kind": stats.frames,
      disk: stats.disk,
      operator: stats.operator,
      "sharing clients": stats.sharing,
      bank: stats.bank,
      ...Object.fromEntries(others.map(([name, counts]) => [`workload ${name}`, counts])),
      drills: stats.drills,
      waits: { "ended only in a calm network": stats.calmedWaits },
      store: { [stats.store]: 1 },
    };
    for (const [group, counts] of Object.entries(groups)) {
      const sums = (this.#fired[group] ??= {});
      for (const [what, count] of Object.entries(counts)) sums[what] = (sums[what] ?? 0) + count;
    }
  }

  get totals(): Totals {
    const simulatedSeconds = Math.max(0.001, this.#simulatedMs / 1000);
    return {
      seeds: this.#seeds,
      failed: this.#failed,
      operations: this.#operations,
      operationsPerSecond: Math.round((this.#operations / simulatedSeconds) * 10) / 10,
      simulatedMs: Math.round(this.#simulatedMs),
      undecidedKeys: this.#undecidedKeys,
      fired: this.#fired,
      met: this.#meetings.counts,
      faults: flatFaults(this.#fired),
    };
  }

  /** Formats a progress line. `seedsNow` seeds have run in `wallMs`; the others are from an earlier run. */
  line(of: number, wallMs: number, seedsNow: number): string {
    const seconds = Math.max(0.001, wallMs / 1000);
    const { seeds, operations, simulatedMs, failed } = this.totals;
    const share = seeds === 0 ? 0 : seedsNow / seeds;
    const ratio = Math.round((simulatedMs * share) / 1000 / seconds);
    const wrong = failed.length === 0 ? "" : `, ${failed.length} failed`;
    return `${seeds} of ${of} seeds, ${(seedsNow / seconds).toFixed(1)} a second, ${ratio} times real time, ${operations} operations${wrong}${this.#undecidedKeys === 0 ? "" : `, ${this.#undecidedKeys} keys undecided`}`;
  }

  /** Formats how often each kind occurred, most frequent first. Kinds that never occurred end their group. */
  table(): string {
    return Object.entries(this.#fired)
      .filter(([, counts]) => Object.keys(counts).length > 0)
      .map(([group, counts]) => [`${group}:`, ...linesOf(counts)].join("\n"))
      .concat(this.#meetings.table())
      .join("\n");
  }
}

function flatFaults({ fault = {}, disk = {}, frames = {} }: Totals["fired"]): Totals["faults"] {
  const frameName = (what: string): string => (what === "falseOffline" ? "false offline" : `frames ${what}`);
  return {
    ...fault,
    ...Object.fromEntries(Object.entries(disk).map(([what, count]) => [`disk ${what}`, count])),
    ...Object.fromEntries(Object.entries(frames).map(([what, count]) => [frameName(what), count])),
  };
}

const lineWidth = 120;

function linesOf(counts: Readonly<Record<string, number>>): string[] {
  const fired = Object.entries(counts).filter(([, count]) => count > 0);
  const never = Object.keys(counts).filter((what) => counts[what] === 0);
  const width = 13 + Math.max(0, ...fired.map(([what]) => what.length));
  const cells = fired
    .toSorted((a, b) => b[1] - a[1])
    .map(([what, count]) => `${String(count).padStart(10)} ${what}`.padEnd(width));
  const perLine = Math.max(1, Math.floor(lineWidth / width));
  const lines = Array.from({ length: Math.ceil(cells.length / perLine) }, (_, line) =>
    cells
      .slice(line * perLine, (line + 1) * perLine)
      .join("")
      .trimEnd(),
  );
  return never.length === 0 ? lines : [...lines, `         0 ${never.join(", ")}`];
}

function sum(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((all, count) => all + count, 0);
}
