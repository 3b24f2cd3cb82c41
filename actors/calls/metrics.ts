/** Measures the jobs of a kind of actor. The figures come from the store, so every process reports the same. */
import { type Call, workerTimeoutMs } from "../storage/call.ts";
import { isTransient } from "../errors.ts";
import { addressIn, claimedBy, latestTime, readWake, unknownTimerSeq } from "../storage/keys.ts";
import type { Records, Shard } from "../storage/records.ts";

/** The counts stop here, so that a large backlog does not make each scrape slow. */
const maxCounted = 10_000;

export interface JobFigures {
  /** The jobs that are due, and wait for a worker or a turn. The timers, events and messages of one actor count as one. */
  readonly due: number;
  readonly oldestDueMs: number;
  /** The number of actors that have a failing job or an alert. */
  readonly failing: number;
  /** The number of drops that are not acknowledged, if there are any. */
  readonly dropped?: number;
  /** The number of shards that have not answered, if there are any. The other figures lack their actors. */
  readonly unavailableShards?: number;
}

async function measureShard(
  { keys, clock, drops }: Records,
  shard: Shard,
  options: Parameters<Shard["list"]>[1],
): Promise<JobFigures> {
  const now = Math.ceil(clock.wall());
  const read = (selector: Parameters<Shard["list"]>[0]) => shard.list(selector, options).toArray();
  const [steps, effects, paced, failures, alerts, dropped] = await Promise.all([
    read({ start: keys.dueAt("steps", 0), end: keys.dueAt("steps", now + 1) }),
    read({ start: keys.dueAt("effects", 0), end: keys.dueAt("effects", latestTime) }),
    read({ prefix: keys.paced }),
    read({ prefix: keys.failures }),
    read({ prefix: keys.alerts }),
    drops.countIn(shard.list({ prefix: keys.dropLists }, options)),
  ]);
  const waiting = new Map<string, number>();
  for (const { key, value } of [
    ...steps.filter((one) => readWake(one.key).seq !== unknownTimerSeq),
    ...effects,
    ...paced,
  ]) {
    const claimed = claimedBy(key);
    const { due } = readWake(key);
    if (claimed !== undefined) waiting.delete(claimed);
    else if (due <= now || value === true) waiting.set(key, due);
  }
  return {
    due: waiting.size,
    oldestDueMs: now - [...waiting.values()].reduce((a, b) => Math.min(a, b), now),
    failing: new Set([...failures, ...alerts].map(({ key }) => addressIn(key))).size,
    dropped,
  };
}

/** @throws QuorateError UNAVAILABLE only if no shard answers. */
export async function measureJobs(records: Records, call: Call): Promise<JobFigures> {
  const shards = await records.shards(call);
  const options = {
    ...(shards.length > 1 && { timeoutMs: workerTimeoutMs }),
    ...call.next(),
    limit: Math.ceil(maxCounted / shards.length),
  };
  const results = await Promise.allSettled(shards.map((shard) => measureShard(records, shard, options)));
  const parts = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  for (const result of results)
    if (result.status === "rejected" && (parts.length === 0 || !isTransient(result.reason)))
      throw result.reason as Error;
  const sum = (name: keyof JobFigures): number => parts.reduce((total, part) => total + (part[name] ?? 0), 0);
  return {
    due: sum("due"),
    oldestDueMs: Math.max(...parts.map(({ oldestDueMs }) => oldestDueMs)),
    failing: sum("failing"),
    ...(sum("dropped") > 0 && { dropped: sum("dropped") }),
    ...(parts.length < shards.length && { unavailableShards: shards.length - parts.length }),
  };
}

/** Joins results of `metricsText`. Prometheus refuses a text that declares a metric twice, or repeats a series. */
export function mergeMetrics(texts: readonly string[]): string {
  const families = new Map<string, Map<string, string>>();
  for (const line of texts.flatMap((text) => text.split("\n"))) {
    const name = /^(?:# \w+ )?(\w+)/.exec(line)?.[1];
    if (name === undefined) continue;
    const lines = families.get(name) ?? new Map<string, string>();
    families.set(name, lines.set(line.slice(0, line.lastIndexOf(" ")), `${line}\n`));
  }
  return [...families.values()].flatMap((lines) => [...lines.values()]).join("");
}

/** Returns the figures of some kinds in the Prometheus text format. */
export function metricsText(ensemble: string, kinds: ReadonlyMap<string, JobFigures>): string {
  const quoted = (text: string): string => `"${text.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
  const gauge = (name: string, help: string, read: (figures: JobFigures) => number): string[] => [
    `# HELP ${name} ${help}`,
    `# TYPE ${name} gauge`,
    ...Array.from(kinds, ([kind, one]) => `${name}{ensemble=${quoted(ensemble)},kind=${quoted(kind)}} ${read(one)}`),
  ];
  return [
    ...gauge("quorate_actors_due_jobs", "Jobs that are due and wait for a worker.", ({ due }) => due),
    ...gauge(
      "quorate_actors_oldest_due_job_seconds",
      "How long the oldest has waited.",
      (one) => one.oldestDueMs / 1000,
    ),
    ...gauge("quorate_actors_failing", "Actors that have a failing job, or have failed.", ({ failing }) => failing),
    ...gauge("quorate_actors_dropped", "Drops that are not acknowledged.", ({ dropped = 0 }) => dropped),
    ...gauge(
      "quorate_actors_unavailable_shards",
      "Shards that have not answered.",
      (one) => one.unavailableShards ?? 0,
    ),
    "",
  ].join("\n");
}
