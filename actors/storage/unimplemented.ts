/**
 * Gives up the actions that nobody implements, such as those of a browser, when they fill an actor. Workers publish the
 * names of their actions, so an action that only waits for its worker is never given up.
 */
import type { Call } from "./call.ts";
import { actionsIn, type ChartPorts } from "./chart.ts";
import { drop } from "./drops.ts";
import type { ActorRecord } from "./actor-record.ts";

/** Replaces the jobs of such actions by one counted drop for each name. Returns whether there were any. */
export async function dropUnimplemented(
  { store, keys, ownActions }: ChartPorts,
  record: ActorRecord,
  call: Call,
): Promise<boolean> {
  const actions = record.jobs.filter((job) => job.kind === "action");
  const names = new Set(actions.map(({ name }) => name));
  // An attempt shows that a worker has the action, even if that worker could not publish it.
  for (const job of actions) if (job.isOptional !== true || job.attempts !== undefined) names.delete(job.name);
  if (names.size === 0) return false;
  const published = actionsIn((await store.get(keys.chart, call.next()))?.value);
  for (const name of [...ownActions, ...published]) names.delete(name);
  for (const name of names) {
    const reason = "the actor is at its limit of jobs, and neither the sender nor any worker has had a function for it";
    const count = actions.filter((job) => job.name === name).length;
    drop(record, { kind: "action", name, reason, count, list: "counted" });
  }
  record.jobs = record.jobs.filter((job) => job.kind !== "action" || !names.has(job.name));
  return names.size > 0;
}
