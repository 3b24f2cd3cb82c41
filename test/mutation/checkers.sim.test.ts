/** The drills and the checkers of single rules each report a bug of their kind. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import type { SeedFlags } from "#api/simulation-seed";
import { bundle, withSeeds } from "./seed-runner.ts";

type Bug = readonly [finding: string, flags: Partial<SeedFlags>, file: string, before: string, after: string];

const bugs: readonly Bug[] = [
  [
    "unconfirmed:",
    { theme: "leases" },
    "services/consensus/leader/leader.ts",
    'exists", object), "read")',
    'exists", object))',
  ],
  [
    "manager that is not durable",
    { workloads: ["keys"] },
    "services/storage/metadata/peer-records.ts",
    " || batch.manager !== undefined;",
    ";",
  ],
  [
    "drill sessionEntries never completes",
    { workloads: ["sharers"] },
    "services/features/expiry/expiries.ts",
    "...before, ttlMs: wanted.ttlMs",
    "...wanted",
  ],
  [
    "drill jsonEntries:",
    { workloads: ["gateway"] },
    "gateway/calls.ts",
    "context)), ...expiryOf(request)",
    "context)), ...(request.guard === undefined && expiryOf(request))",
  ],
  ["drill steps", { workloads: ["actors"] }, "actors/step/step.ts", "pack(info.context)", "pack(snapshot.context)"],
  [
    "count:",
    { workloads: ["placement"], nemesis: ["placeByHand"] },
    "machines/protocol/cluster/planner.ts",
    "surplus = nodes.find(isDown)",
    "surplus = nodes.find((one) => !isDown(one))",
  ],
];

it.each(bugs)("a seed reports %j", async (finding, flags, file, before, text) => {
  const start = readFileSync(file, "utf8").indexOf(before);
  expect(start).toBeGreaterThan(0);
  const { code } = await bundle({ [file]: [{ start, end: start + before.length, text }] });
  const failure = await withSeeds(code, { nodes: [3], minutes: [0.05], ...flags }, async (run) => {
    let found: string | undefined;
    for (let seed = 1; seed <= 30 && found === undefined; seed += 1) found = (await run(seed))?.failure;
    return found;
  });
  expect(failure).toContain(finding);
});
