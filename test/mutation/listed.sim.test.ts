/** Random seeds catch the bugs of listed.ts. The short run checks that each still has its place, and hunts two. */
import { expect, it } from "vitest";
import type { SeedFlags } from "#api/simulation-seed";
import { sized } from "#test/support/short-run";
import { listedMutant, type ListedName, listedNames } from "./listed.ts";
import { bundle, withSeeds } from "./seed-runner.ts";

const searches: Record<ListedName, readonly [Partial<SeedFlags>, RegExp]> = {
  repeatedMessage: [{ workloads: ["actors"] }, /^actors: messages/],
  lostCommit: [{ workloads: ["actors"], nemesis: ["lostCommits"] }, /^actors/],
  ignoredGuard: [{ workloads: ["gateway"] }, /^locks: guard/],
  earlyRemoval: [{ workloads: ["actors"] }, /^durability/],
  earlyCheckpoint: [{ workloads: ["actors"] }, /^durability/],
  unbookedMove: [{ workloads: ["placement"], nemesis: ["tightRepair"] }, /^placement: room/],
  droppedCopy: [{ workloads: ["placement"], nemesis: ["leaveInOutage"] }, /^placement: M1/],
};

it.each(listedNames)("the sources have the place of %s", (name) => {
  expect(listedMutant(name).edit.start).toBeGreaterThan(0);
});

it.each(sized<ListedName[]>(["earlyCheckpoint", "droppedCopy"], listedNames))("a seed catches %s", async (name) => {
  const { file, edit } = listedMutant(name);
  const [flags, finding] = searches[name];
  const { code } = await bundle({ [file]: [edit] });
  const failure = await withSeeds(code, { nodes: [3], minutes: [0.1], ...flags }, async (run) => {
    let found: string | undefined;
    for (let seed = 1; seed <= 60 && found === undefined; seed += 1) found = (await run(seed))?.failure;
    return found;
  });
  expect(failure).toMatch(finding);
});
