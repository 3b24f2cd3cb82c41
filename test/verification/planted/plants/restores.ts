/** Bugs that show when a restore is killed (docs/operations/BACKUPS.md). */
import { planRun } from "#simulation/workload-plan";
import { alone, type Edit, type Plant, seedsFrom } from "../plant.ts";

const restoring = alone("operator", { store: "placed", nemesis: ["restore"], stopAtFirst: true });
const neverClosed: Edit = ["services/node/restore-gate.ts", "if (mark === undefined) return null;", "return null;"];

/** The workload `locks` sets the access rules. */
const protectedRestoring: Plant["run"] = (seed) => {
  const run = { ...restoring(seed), seed, workloads: ["operator", "locks"] } as const;
  const plan = planRun(run);
  return { ...run, schedule: { ...plan, setup: { ...plan.setup, hasAccessRules: true } } };
};

export const restores: readonly Plant[] = [
  {
    name: "operator half-restored",
    what: "a leader serves an ensemble that has the mark of a restore",
    edits: [neverClosed],
    run: restoring,
    seeds: seedsFrom(1, 10),
    judge: /^operator: half-restored:/,
    control: true,
  },
  {
    name: "operator rules",
    what: "a restore sets the access rules after it has opened the ensembles",
    edits: [
      ["services/backup/restore.ts", "saved && (await restoreAccess(client, saved, nameOf, scopes, job))", "undefined"],
      [
        "services/backup/restore.ts",
        "await prepared.finish(targets);",
        "$& if (saved) await restoreAccess(client, saved, nameOf, scopes, job);",
      ],
    ],
    run: protectedRestoring,
    seeds: seedsFrom(1, 30),
    judge: /^access: restore:/,
    control: true,
  },
];
