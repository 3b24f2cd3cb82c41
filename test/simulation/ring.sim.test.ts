/**
 * What a ring promises, under faults and in virtual time; and that the judge would notice if it did not. It checks:
 * with r + w > n, no concurrent writes and at most one replica of a key down, reads see the last acknowledged write.
 */
import { describe, expect, it, vi } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { Replica } from "#services/ring/replica/replica";
import { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
import type { Setup } from "#simulation/plan";
import { planRun } from "#simulation/workload-plan";
import { judgeReads, type RingWrite } from "#simulation/workloads/ring/judge";
import { sized } from "#test/support/short-run";
import { simulate } from "#simulation/run";
import { runAlone } from "./alone.ts";

/** Returns the judge of the first violation in the seeds from `first` to 200. */
async function firstCaught(first: number, changes: Partial<Setup>, minutes = 0.05): Promise<string | undefined> {
  for (let seed = first; seed <= 200; seed += 1) {
    const plan = planRun({ seed, minutes, nodes: 4, workloads: ["ring"], store: "pinned" });
    const { violations } = await runAlone("ring", {
      seed,
      schedule: { ...plan, setup: { ...plan.setup, ...changes } },
    });
    if (violations.length > 0) return violations[0]?.judge;
    vi.clearAllMocks();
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

/** Lets a vnode take any write for newer than what it holds. */
function plantForgetfulVnodes(): void {
  const { read } = MemoryVnodeStore.prototype;
  vi.spyOn(MemoryVnodeStore.prototype, "read").mockImplementation(function (this: MemoryVnodeStore, partition, key) {
    const found = read.call(this, partition, key);
    if (found.kind !== "found") return found;
    return { kind: "found", entry: { ...found.entry, stamp: { ms: 0, count: 0, writer: "a" } } };
  });
}

const rough = { loss: 0.1, duplicates: 0.1, minDelayUs: 500, meanDelayUs: 5000, late: 0.1, lateUs: 300_000 };
const network = { ...rough, ordered: false, falseOffline: 0.05 };
const strict = { n: 3, r: 2, w: 2 };

describe("the judge", () => {
  it("catches a list that lacks a key", async () => {
    const { page } = Replica.prototype;
    const planted = vi.spyOn(Replica.prototype, "page").mockImplementation(async function (this: Replica, ...args) {
      const { entries, next } = await page.apply(this, args);
      return { entries: entries.slice(1), next };
    });
    const plan = planRun({ seed: 1, minutes: 0.1, nodes: 3, workloads: ["ring"], store: "pinned" });
    const { violations } = await runAlone("ring", {
      seed: 1,
      schedule: { ...plan, setup: { ...plan.setup, quorums: strict } },
    });
    planted.mockRestore();
    expect(violations[0]?.what).toMatch(/^a list from .* lacks k/);
  });

  it.each([
    ["r + w = n", 4, { quorums: { n: 3, r: 1, w: 2 }, network }],
    ["fallbacks that count as primaries", 7, { quorums: { ...strict, pr: 0, pw: 0 }, network }],
  ])(
    "catches %s",
    async (_, knownSeed, options) => {
      expect(await firstCaught(knownSeed, options)).toBe("ring");
    },
    300_000,
  );

  it("catches vnodes that let an older write replace a newer one", async () => {
    plantForgetfulVnodes();
    const worse = { ...network, loss: 0.2, late: 0.3, lateUs: 100_000 };
    expect(await firstCaught(24, { quorums: strict, network: worse }, 0.25)).toBe("ring");
  });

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
