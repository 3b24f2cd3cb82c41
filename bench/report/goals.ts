/** What we want of Quorate beyond the rows of comparison.ts, and what a run shows of it. */
import { round } from "#cli/bench/load";
import { percent, type PointRow, type RestRow } from "./growth.ts";
import type { OutageRow, StartRow } from "./outages.ts";
import { ratioAt, type WarmUpRow } from "./sizes.ts";
import type { Row } from "./throughput.ts";

export interface Goal {
  readonly goal: string;
  readonly wanted: string;
  readonly figure: string;
  readonly outcome: "met" | "missed" | "not measured";
}

export interface Figures {
  readonly rows: readonly Row[];
  readonly outages: readonly OutageRow[];
  readonly starts: readonly StartRow[];
  readonly rests: readonly RestRow[];
  readonly points: readonly PointRow[];
  /** For each pause of the leader. */
  readonly keptLeadership: readonly boolean[];
  readonly warmUps: readonly WarmUpRow[];
}

interface Target {
  readonly goal: string;
  readonly least?: number;
  readonly most?: number;
  readonly unit: string;
  readonly figure: number | null;
}

const valueSizes = [1024, 4096, 16_384, 65_536, 262_144];

/** In the order of importance for a user. */
export function goalsOf(figures: Figures): Goal[] {
  return [
    ...writeTargets(figures),
    ...rateTargets(figures.rows),
    ...sizeTargets(figures),
    ...outageTargets(figures),
    ...restTargets(figures),
  ].map(judge);
}

/** The goals for puts beside a JetStream that syncs, on old, new and random keys. */
function writeTargets({ rows, points }: Figures): Target[] {
  const peer = "jetstream-sync";
  const target = (what: string, least: number, figure: number | null | undefined): Target => ({
    ...{ goal: `${what}: rate to ${to[peer]}`, least },
    ...{ unit: "times", figure: figure ?? null },
  });
  const ratioOf = (operation: Row["operation"], callers: number): number | null | undefined =>
    rows.find((row) => row.system === peer && row.operation === operation && row.concurrency === callers)?.rateRatio;
  const randomRateOf = (system: string, callers: number): number =>
    points.findLast(
      (row) =>
        row.system === system && row.dimension === "keys" && row.operation === "put" && row.concurrency === callers,
    )?.perSecond ?? Number.NaN;
  return [
    ...[64, 256].flatMap((callers) => [
      target(`put, ${callers} callers`, 2, ratioOf("put", callers)),
      target(`put of new keys, ${callers} callers`, 2, ratioOf("insert", callers)),
      target(
        `put of random keys, ${callers} callers`,
        2,
        randomRateOf("quorate", callers) / randomRateOf(peer, callers),
      ),
    ]),
    target("put, one caller", 0.9, ratioOf("put", 1)),
    ...valueSizes.map((size) =>
      target(`put of ${size.toLocaleString("en")} bytes`, 1.2, ratioAt(points, "put", size, peer)),
    ),
  ];
}

function rateTargets(rows: readonly Row[]): Target[] {
  const of = (system: string, operation: Row["operation"], concurrency: number) =>
    rows.find((row) => row.system === system && row.operation === operation && row.concurrency === concurrency);
  const rate = (operation: Row["operation"], callers: number, system: string, least: number): Target => ({
    goal: `${operation}, ${callers} callers: rate to ${to[system]}`,
    least,
    unit: "times",
    figure: of(system, operation, callers)?.rateRatio ?? null,
  });
  const p50 = (operation: Row["operation"], system: string, most: number): Target => ({
    goal: `${operation}, one caller: p50 to ${to[system]}`,
    most,
    unit: "times",
    figure: of(system, operation, 1)?.p50Ratio ?? null,
  });
  const swaps = rows.flatMap((row) => {
    if (row.system !== "quorate" || row.operation !== "update") return [];
    const put = of("quorate", "put", row.concurrency);
    return put === undefined ? [] : [row.perSecond / put.perSecond];
  });
  return [
    rate("put", 256, "etcd", 4),
    rate("put", 256, "jetstream", 1.5),
    rate("put", 256, "limit", 0.5),
    rate("put", 64, "etcd", 3),
    p50("put", "limit", 1.2),
    p50("put", "etcd", 1.1),
    {
      ...{ goal: "compare-and-swap: rate to our put, the lowest of all", least: 0.85, unit: "times" },
      figure: swaps.length === 0 ? null : Math.min(...swaps),
    },
    rate("commit", 64, "etcd", 3),
    p50("commit", "etcd", 1.2),
    p50("get", "round-trip", 1.3),
    rate("get", 256, "etcd", 4),
    rate("get", 256, "jetstream", 1.5),
  ];
}

function sizeTargets({ points, warmUps }: Figures): Target[] {
  const rate = (operation: "put" | "get", size: number, system: string, least: number): Target => ({
    goal: `${operation} of ${size.toLocaleString("en")} bytes: rate to ${to[system]}`,
    least,
    unit: "times",
    figure: ratioAt(points, operation, size, system),
  });
  const start = warmUps.find(({ system, after }) => system === "quorate" && after === "start");
  const share = start === undefined ? null : (start.first[1] ?? 0) / Math.max(1, start.steady);
  return [
    ...valueSizes.map((size) => rate("put", size, "jetstream", size <= 4096 ? 1 : 0.7)),
    ...valueSizes.map((size) => rate("put", size, "etcd", 2)),
    ...valueSizes.map((size) => rate("get", size, "jetstream", 1.5)),
    { goal: "the second second after a start: share of the steady rate", least: 0.7, unit: "%", figure: share },
  ];
}

const to: Readonly<Record<string, string>> = {
  etcd: "etcd's",
  jetstream: "unsynced JetStream's",
  "jetstream-sync": "syncing JetStream's",
  limit: "the limit's",
  "round-trip": "a NATS round trip's",
};

function outageTargets({ outages, starts, keptLeadership }: Figures): Target[] {
  const of = (system: string, kind: OutageRow["of"]) =>
    outages.find((row) => row.system === system && row.of === kind) ?? null;
  const [killed, stopped] = [of("quorate", "kill"), of("quorate", "stop")];
  const started = (keys: (count: number) => boolean) =>
    starts.find((row) => row.system === "quorate" && keys(row.keys))?.ms.median ?? null;
  const other = of("etcd", "kill")?.firstPutMs.median;
  const kill = "kill -9 of the leader to the first put";
  return [
    { goal: `${kill}: median`, most: 400, unit: "ms", figure: killed?.firstPutMs.median ?? null },
    { goal: `${kill}: p99`, most: 1500, unit: "ms", figure: killed?.firstPutMs.p99 ?? null },
    {
      ...{ goal: `${kill}: median to etcd's`, most: 1, unit: "times" },
      figure: killed === null || other === undefined ? null : killed.firstPutMs.median / other,
    },
    {
      ...{ goal: "a leader that stands still for 300 ms keeps its office", least: 1, unit: "%" },
      figure: keptLeadership.filter(Boolean).length / keptLeadership.length,
    },
    {
      ...{ goal: "SIGTERM to the leader: longest gap of a writer, of all trials", most: 100, unit: "ms" },
      figure: stopped?.gapMs.most ?? null,
    },
    {
      ...{ goal: "three processes to the first put: empty, median", most: 1500, unit: "ms" },
      figure: started((keys) => keys === 0),
    },
    {
      ...{ goal: "three processes to the first put: with data, median", most: 800, unit: "ms" },
      figure: started((keys) => keys > 0),
    },
  ];
}

function restTargets({ rests }: Figures): Target[] {
  const of = (dimension: RestRow["dimension"], size: number) =>
    rests.find((row) => row.system === "quorate" && row.dimension === dimension && row.size === size);
  const many = of("ensembles", 256);
  return [
    {
      ...{ goal: "memory of a node at rest", most: 120, unit: "MB" },
      figure: of("keys", 0)?.largest.total ?? null,
    },
    {
      ...{ goal: "memory of a node with 1,000,000 keys of 128 bytes", most: 300, unit: "MB" },
      figure: of("keys", 1_000_000)?.largest.total ?? null,
    },
    {
      ...{ goal: "256 ensembles at rest: a node's share of a core", most: 0.05, unit: "%" },
      figure: many?.cpuShare ?? null,
    },
    { goal: "256 ensembles at rest: memory of a node", most: 200, unit: "MB", figure: many?.largest.total ?? null },
  ];
}

function judge({ goal, least, most, unit, figure }: Target): Goal {
  const reaches = (bound: number, value: number) => (least === undefined ? value <= bound : value >= bound);
  const bound = least ?? most ?? Number.NaN;
  const wanted = `at ${least === undefined ? "most" : "least"} ${shown(bound, unit)}`;
  if (figure === null || Number.isNaN(figure)) return { goal, wanted, figure: "", outcome: "not measured" };
  return { goal, wanted, figure: shown(figure, unit), outcome: reaches(bound, round(figure)) ? "met" : "missed" };
}

function shown(value: number, unit: string): string {
  if (unit === "%") return percent(value);
  if (unit === "times") return `${round(value)} times`;
  return `${Math.round(value).toLocaleString("en")} ${unit}`;
}

export function goalRows(goals: readonly Goal[]): string[] {
  const lines = ["| Goal | Wanted | Figure | |", "|---|---|---:|---|"];
  const measured = goals.filter(({ outcome }) => outcome !== "not measured");
  for (const { goal, wanted, figure, outcome } of measured)
    lines.push(`| ${goal} | ${wanted} | ${figure} | ${outcome} |`);
  if (measured.length < goals.length)
    lines.push("", `Goals that this run has not measured: ${goals.length - measured.length}`);
  return lines;
}
