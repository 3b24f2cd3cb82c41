/** Measures the jobs of a kind of actor. The figures come from the store, so every process reports the same. */
import type { Call } from "./call.ts";
import { claimedBy, readWake } from "./keys.ts";
import type { Records } from "./records.ts";

/** The counts stop here, so that a large backlog does not make each scrape slow. */
const maxCounted = 10_000;

export interface JobFigures {
  /** The jobs that are due, and wait for a worker. The timers, events and messages of one actor count as one. */
  readonly due: number;
  readonly oldestDueMs: number;
  /** The number of actors that have a failing job. */
  readonly failing: number;
}

export async function measureJobs({ store, keys, clock }: Records, call: Call): Promise<JobFigures> {
  const now = clock.wall();
  const options = { ...call.next(), limit: maxCounted, values: false };
  const waiting = new Map<string, number>();
  for (const lane of ["steps", "effects"] as const)
    for await (const { key } of store.list({ start: keys.dueAt(lane, 0), end: keys.dueAt(lane, now + 1) }, options)) {
      const claimed = claimedBy(key);
      if (claimed === undefined) waiting.set(key, readWake(key).due);
      else waiting.delete(claimed);
    }
  const failing = await store.list({ prefix: keys.failures }, options).toArray();
  const oldest = [...waiting.values()].reduce((a, b) => Math.min(a, b), now);
  return { due: waiting.size, oldestDueMs: now - oldest, failing: failing.length };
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
    ...gauge("quorate_actors_failing", "Actors that have a failing job.", ({ failing }) => failing),
    "",
  ].join("\n");
}
