/** All systems side by side at each size of value, and in their first seconds. */
import { round } from "#cli/commands/bench-load";
import type { Operation } from "../systems/system.ts";
import type { Sample } from "../tasks.ts";
import type { PointRow } from "./growth.ts";

export type WarmUpRow = Extract<Sample, { readonly kind: "warm-up" }>;

/** Quorate's rate as a multiple of another system's; null if one of them was not measured. */
export function ratioAt(points: readonly PointRow[], operation: Operation, size: number, other: string): number | null {
  const [ours, theirs] = ["quorate", other].map((system) => rateAt(points, operation, size, system));
  return ours === undefined || theirs === undefined ? null : round(ours / theirs);
}

function rateAt(points: readonly PointRow[], operation: Operation, size: number, system: string): number | undefined {
  return points.find(
    (row) => row.dimension === "bytes" && row.size === size && row.operation === operation && row.system === system,
  )?.perSecond;
}

function line(cells: readonly (string | number | null | undefined)[]): string {
  return `| ${cells.map((cell) => cell?.toLocaleString("en") ?? "").join(" | ")} |`;
}

export function sizeTable(points: readonly PointRow[]): string[] {
  const own = points.filter(({ dimension, system }) => dimension === "bytes" && system === "quorate");
  if (own.length === 0) return [];
  const others = ["etcd", "jetstream"];
  return [
    ...["", "**Operations a second by size of value**", ""],
    "| | bytes | callers | Quorate | etcd | JetStream | Quorate to etcd | Quorate to JetStream |",
    "|---|---:|---:|---:|---:|---:|---:|---:|",
    ...own
      .toSorted((a, b) => b.operation.localeCompare(a.operation))
      .map(({ operation, size, concurrency, perSecond }) =>
        line([
          ...[operation, size, concurrency, perSecond],
          ...others.map((other) => rateAt(points, operation, size, other)),
          ...others.map((other) => ratioAt(points, operation, size, other)),
        ]),
      ),
  ];
}

export function warmUpTable(rows: readonly WarmUpRow[]): string[] {
  if (rows.length === 0) return [];
  return [
    ...["", "**Puts in each of the first five seconds**, 256 callers; after an election two nodes are left", ""],
    "| | after | 1 | 2 | 3 | 4 | 5 | steady |",
    "|---|---|---:|---:|---:|---:|---:|---:|",
    ...rows.map(({ system, after, first, steady }) => line([system, after, ...first, steady])),
  ];
}
