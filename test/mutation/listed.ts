/** Bugs that need a rare event or a checker of their own. `--listed` shows that random seeds find each of them. */
import { readFileSync } from "node:fs";
import { type Mutant, mutantsOf } from "./sites.ts";

const bugs = {
  repeatedMessage: ["actors/family/messages.ts", "job.seq > heard", "job.seq >= heard"],
  lostCommit: ["actors/storage/records.ts", "own[1] === commit", "true"],
  ignoredGuard: ["gateway/calls.ts", "commit(await guardedOptions(request, context))", "commit(timeoutOf(request))"],
  earlyRemoval: [
    "services/storage/writer.ts",
    "of unused)",
    "of [...log.sizes.keys()].filter((one) => !usage.files.has(one)))",
  ],
  earlyCheckpoint: ["services/storage/writer.ts", "await durable;", "durable.catch(() => undefined);"],
  unbookedMove: [
    "services/cluster/placement/surveyed-layout.ts",
    "disks.incoming(step.add, bytes, ensemble)",
    "void 0",
  ],
  droppedCopy: ["machines/protocol/cluster/planner.ts", "free.length === 0", "withRoom.length === 0"],
} as const;

export type ListedName = keyof typeof bugs;
export const listedNames = Object.keys(bugs) as ListedName[];

export function listedMutant(name: ListedName): Mutant {
  const [file, before, text] = bugs[name];
  const source = readFileSync(file, "utf8");
  const start = source.indexOf(before);
  // The bug shares the probe of the next ordinary mutant.
  const [next] = mutantsOf(file, source)
    .filter(({ edit }) => edit.end > start)
    .sort((a, b) => a.edit.end - b.edit.end || b.edit.start - a.edit.start);
  if (start === -1 || next === undefined) throw new Error(`${file} no longer has the place of ${name}: ${before}`);
  const edit = { start, end: start + before.length, text };
  return { ...next, id: `${file}:${name}`, edit, change: `${before}  =>  ${text}` };
}
