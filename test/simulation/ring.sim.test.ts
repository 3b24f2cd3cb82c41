/**
 * What a ring promises, under faults and in virtual time; and that the judge would notice if it did not. It checks:
 * with r + w > n, no concurrent writes and at most one replica of a key down, reads see the last acknowledged write.
 */
import { describe, expect, it } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import type { Setup } from "#simulation/plan";
import { judgeReads, type RingWrite } from "#simulation/workloads/ring/judge";
import { sized } from "#test/support/short-run";
import { simulate } from "#simulation/run";
import { runAlone } from "./alone.ts";
import { ringRun, roughNetwork as network, strictQuorums } from "./ring-runs.ts";

/** Returns the judge of the first violation in the seeds from `first` to 200. */
async function firstCaught(first: number, changes: Partial<Setup>): Promise<string | undefined> {
  for (let seed = first; seed <= 200; seed += 1) {
    const { violations } = await simulate(ringRun(4, 0.05, changes)(seed));
    if (violations.length > 0) return violations[0]?.judge;
  }
  return undefined;
}

describe("reads of a ring", () => {
  it("see the last acknowledged write, one node at a time in trouble", async () => {
    let [acknowledged, reads, fallbackReplies, faults, commands, lists] = [0, 0, 0, 0, 0, 0];
    for (let seed = 1; seed <= sized(8, 15); seed += 1) {
      const result = await runAlone("ring", { seed, minutes: 0.1, nodes: seed % 2 === 0 ? 5 : 3 });
      expect(result.violations.map(({ judge, what }) => `seed ${seed}: ${judge}: ${what}`)).toEqual([]);
      acknowledged += result.counts["acknowledged"] ?? 0;
      reads += result.counts["reads"] ?? 0;
      fallbackReplies += result.counts["fallbackReplies"] ?? 0;
      commands += result.counts["commands"] ?? 0;
      lists += result.counts["lists"] ?? 0;
      faults += result.schedule.faults.length;
    }
    expect(acknowledged).toBeGreaterThan(100);
    expect(reads).toBeGreaterThan(200);
    expect(fallbackReplies).toBeGreaterThan(2);
    expect(Math.min(commands, lists)).toBeGreaterThan(10);
    expect(faults).toBeGreaterThan(5);
  }, 600_000);

  it("are the same run for the same seed", async () => {
    const [one, other] = [await runAlone("ring", { seed: 3 }), await runAlone("ring", { seed: 3 })];
    expect(one).toEqual(other);
  }, 600_000);
});

describe("the judge", () => {
  it.each([
    ["r + w = n", 4, { quorums: { n: 3, r: 1, w: 2 }, network }],
    ["fallbacks that count as primaries", 7, { quorums: { ...strictQuorums, pr: 0, pw: 0 }, network }],
  ])(
    "catches %s",
    async (_, knownSeed, options) => {
      expect(await firstCaught(knownSeed, options)).toBe("ring");
    },
    300_000,
  );

  it("wants the last acknowledged write or a later one among the replies", () => {
    const write = (value: string, invokedAt: number, returnedAt: number, isAcknowledged = true): RingWrite => ({
      ...{ key: "k", value, invokedAt, returnedAt, isAcknowledged },
      stamp: { ms: invokedAt, count: 0, writer: "r1" },
    });
    const writes = [write("a", 0, 1), write("b", 2, 3), write("c", 4, 5, false), write("d", 9, 10)];
    const faults = (values: readonly string[], invokedAt: number, returnedAt: number): number =>
      judgeReads(writes, [{ key: "k", values, invokedAt, returnedAt }]).length;
    expect(faults(["a", "b"], 3, 4)).toBe(0);
    expect(faults(["a", "a"], 3, 4)).toBe(1);
    expect(faults(["a"], 2.5, 2.9)).toBe(0);
    expect(faults(["c"], 6, 7)).toBe(0);
    expect(faults(["d"], 6, 7)).toBe(1);
    expect(faults(["d"], 6, 9)).toBe(0);
    expect(faults(["x"], 0.5, 0.9)).toBe(0);
  });
});

it("a write with an unknown outcome may take effect after a later one, as when its coordinator was paused", async () => {
  const { violations, stats } = await simulate(optionsOf(1614, { minutes: [0.05], nodes: [3] }));
  expect(violations).toEqual([]);
  expect(stats.workloads.ring?.["unknown"]).toBeGreaterThan(0);
});
