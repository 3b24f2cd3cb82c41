/** Counts how often each workload has met each fault that it can meet. */
import type { SimulationStats } from "#simulation/run";
import { allowedFaults } from "#simulation/workloads/catalogue";
import { workloadNames } from "#simulation/workloads/names";

export class Meetings {
  /** The counts by workload and fault. A workload that has not run is absent, and so is a fault that it cannot meet. */
  readonly counts: Record<string, Record<string, number>> = {};

  add({ workloads, faults }: SimulationStats): void {
    for (const name of workloadNames) {
      if (workloads[name] === undefined) continue;
      const met = (this.counts[name] ??= {});
      for (const kind of allowedFaults(name)) met[kind] = (met[kind] ?? 0) + faults[kind];
    }
  }

  /** Formats a row for each fault that has occurred, and a column for each workload. */
  table(): string {
    const names = workloadNames.filter((name) => name in this.counts);
    const pairs = names.flatMap((name) => Object.entries(this.counts[name] ?? {}));
    const kinds = new Set(pairs.flatMap(([kind, count]) => (count > 0 ? kind : [])));
    const row = (head: string, cellOf: (name: string) => string | number): string =>
      head.padEnd(18) + names.map((name) => String(cellOf(name)).padStart(Math.max(7, name.length + 1))).join("");
    const unmet = pairs.filter(([, count]) => count === 0).length;
    return [
      "faults that each workload has met (- is a fault that it does not tolerate):",
      row("", (name) => name),
      ...Array.from(kinds, (kind) => row(`  ${kind}`, (name) => this.counts[name]?.[kind] ?? "-")),
      `  ${unmet} of ${pairs.length} allowed pairs have not met`,
    ].join("\n");
  }
}
