/** Bugs of the recovery from several survivors (PROTOCOL R34). */
import { alone, type Edit, type Plant, seedsFrom } from "../plant.ts";

function plant(part: string, what: string, edit: Edit): Plant {
  const judge = /^durability: R34:/;
  return {
    name: `R34 ${part}`,
    what,
    edits: [edit],
    run: alone("survivors"),
    seeds: seedsFrom(1, 10),
    judge,
    control: true,
  };
}

export const recovery: readonly Plant[] = [
  plant("one copy", "a recovery keeps only the chosen survivor's copy", [
    "services/node/peer-commands.ts",
    "await host.mergeSurvivors(survivors, deadlineMs)",
    "0",
  ]),
  plant("deletions", "a recovery takes the values of the other survivors, but not their deletions", [
    "services/consensus/recovery/survivor-merge.ts",
    "objects.replace(object);",
    "if (object.value !== null) $&",
  ]),
];
