/** All systems side by side, with those of Quorate's durability first. Each row is also a goal, judged against the better of those. */
import { median, round } from "#cli/bench/load";
import type { Sample } from "../tasks.ts";
import type { PointRow } from "./growth.ts";
import { tableLine } from "./markdown.ts";
import type { StartRow } from "./outages.ts";
import type { Row } from "./throughput.ts";

/** The peers that fsync a put on two of three members before they acknowledge it. */
const durablePeers = ["jetstream-sync", "etcd"];

export interface ComparisonRow {
  readonly what: string;
  /** By system: operations per second, or a time in the unit that `what` names. */
  readonly figures: Readonly<Record<string, number>>;
  /** Quorate's speed as a multiple of the better durable peer's. Null unless the syncing JetStream was measured. */
  readonly ratio: number | null;
  /** Quorate's speed as a multiple of that of JetStream without sync. */
  readonly unsyncedRatio: number | null;
  readonly wanted: number;
}

interface Inputs {
  readonly rows: readonly Row[];
  readonly points: readonly PointRow[];
  readonly starts: readonly StartRow[];
}

type Figure = readonly [what: string, system: string, figure: number, wanted: number];

function sizeOf(bytes: number): string {
  return bytes % 1024 === 0 ? `${bytes / 1024} KiB` : `${bytes} B`;
}

function nameOf(operation: string, bytes: number, callers: number): string {
  return `${operation} ${sizeOf(bytes)}, ${callers === 1 ? "one caller" : `${callers} callers`}`;
}

/** The least ratio that is wanted of a warm rate. */
function wantedOf(operation: "put" | "get", bytes: number, callers: number): number {
  if (operation === "get") return callers === 1 ? 1 : 1.2;
  if (callers === 1) return 0.9;
  return bytes === 128 ? 2 : 1.2;
}

function ratesOf(operation: "put" | "get", { rows, points }: Inputs, samples: readonly Sample[]): Figure[] {
  const cold = samples.flatMap((one): Figure[] =>
    one.kind === "cold" && one.operation === operation
      ? [[`${nameOf(operation, 128, 1)}, cold`, one.system, one.perSecond, operation === "put" ? 0.67 : 1]]
      : [],
  );
  const figureOf = ({ concurrency, system, perSecond }: Row | PointRow, bytes: number, keys = ""): Figure => {
    return [nameOf(operation, bytes, concurrency) + keys, system, perSecond, wantedOf(operation, bytes, concurrency)];
  };
  const pointsOf = (dimension: PointRow["dimension"]) =>
    points.filter((row) => row.operation === operation && row.dimension === dimension);
  return [
    ...cold,
    ...rows.filter((row) => row.operation === operation).map((row) => figureOf(row, 128)),
    ...rows
      .filter((row) => operation === "put" && row.operation === "insert")
      .map((row) => figureOf(row, 128, ", new keys")),
    ...pointsOf("keys").map((row) => figureOf(row, 128, `, random keys of ${row.size.toLocaleString("en")}`)),
    ...pointsOf("bytes").map((row) => figureOf(row, row.size)),
  ];
}

function quietOf(samples: readonly Sample[], field: "p50Ms" | "p99Ms"): Figure[] {
  const what = `put 128 B, quiet cluster, ${field.slice(0, 3)}, µs`;
  return samples.flatMap((one): Figure[] =>
    one.kind === "quiet" ? [[what, one.system, 1000 * one[field], 0.67]] : [],
  );
}

/** @param speedOf converts a figure into a number that is higher for the faster system. */
function toRows(all: readonly Figure[], speedOf: (figure: number) => number): ComparisonRow[] {
  return [...new Map(all.map(([what, , , wanted]) => [what, wanted]))].map(([what, wanted]) => {
    const own = all.filter(([name]) => name === what);
    const medianOf = (system: string) => median(own.flatMap(([, name, figure]) => (name === system ? [figure] : [])));
    const ratioTo = (peers: readonly string[]): number | null => {
      const ratio = speedOf(medianOf("quorate")) / Math.max(...peers.map((peer) => speedOf(medianOf(peer))));
      return Number.isFinite(ratio) ? round(ratio) : null;
    };
    const figures = Object.fromEntries(own.map(([, system]) => [system, Math.round(medianOf(system))]));
    // etcd has no figure for random keys, because filling it would take longer than all other parts together.
    const peers = durablePeers.filter((peer) => peer !== "etcd" || peer in figures);
    return { what, figures, ratio: ratioTo(peers), unsyncedRatio: ratioTo(["jetstream"]), wanted };
  });
}

export function compare(inputs: Inputs, samples: readonly Sample[]): ComparisonRow[] {
  const starts = inputs.starts.map(({ system, keys, ms }): Figure => {
    return [keys === 0 ? "start, empty, ms" : `start with ${keys.toLocaleString("en")} keys, ms`, system, ms.median, 1];
  });
  return [
    ...toRows([...ratesOf("put", inputs, samples), ...ratesOf("get", inputs, samples)], (rate) => rate),
    ...toRows([...quietOf(samples, "p50Ms"), ...quietOf(samples, "p99Ms"), ...starts], (ms) => 1 / ms),
  ].filter(({ figures }) => "quorate" in figures);
}

/** @param showsGoals whether a column judges each row. The manual page has no such column. */
export function comparisonTable(rows: readonly ComparisonRow[], { showsGoals } = { showsGoals: true }): string[] {
  if (rows.length === 0) return [];
  return [
    `| | Quorate | JetStream, syncing | etcd | Ratio to the better |${showsGoals ? " Goal |" : ""} JetStream, not syncing | Ratio |`,
    `|---|---:|---:|---:|---:|${showsGoals ? "---|" : ""}---:|---:|`,
    ...rows.map(({ what, figures, ratio, unsyncedRatio, wanted }) => {
      const goal = ratio === null ? "not measured" : `${wanted}: ${ratio >= wanted ? "met" : "**missed**"}`;
      const durable = ["quorate", ...durablePeers].map((system) => figures[system]);
      return tableLine([what, ...durable, ratio, ...(showsGoals ? [goal] : []), figures["jetstream"], unsyncedRatio]);
    }),
  ];
}
