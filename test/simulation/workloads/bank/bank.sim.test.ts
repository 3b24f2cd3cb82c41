/** The bank workload in random runs: transactions are strictly serializable under faults (X1 to X5, X7). */
import { expect, it } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { simulate } from "#simulation/run";
import { sized } from "#test/support/short-run";

const seeds = Number(process.env["QUORATE_SEEDS"] ?? sized(1, 20));

it(
  `${seeds} seeds: every call of the bank succeeds at times, and none breaks a rule`,
  { timeout: 600_000 },
  async () => {
    const seen = new Set<string>();
    const reads = ["read-only transaction", "page", "snapshot", "mirror", "watched put"];
    const wanted = ["transaction: ok", "atomic: ok", "single key: ok", ...reads];
    // The faults of one seed can keep a kind of call from ever succeeding, so a few more seeds may follow.
    for (let seed = 1; seed <= seeds || (seed <= seeds + 5 && !wanted.every((name) => seen.has(name))); seed += 1) {
      const { violations, stats } = await simulate({ seed, minutes: 0.1, nodes: 3, tellers: 3 });
      expect([violations, stats.undecidedKeys], `seed ${seed}`).toEqual([[], 0]);
      for (const name of Object.keys(stats.bank)) seen.add(name);
    }
    expect([...seen]).toEqual(expect.arrayContaining(wanted));
  },
);

it("a run with tellers is the same every time", async () => {
  const hash = async () => (await simulate({ seed: 2, minutes: 0.01, nodes: 3, fixed: true, tellers: 3 })).traceHash;
  expect(await hash()).toBe(await hash());
}, 600_000);

it("two of five seeds of the core have tellers, unless the flag gives their number", () => {
  const tellersOf = (flags: object) =>
    [1, 2, 3, 4, 5].map((seed) => optionsOf(seed, { minutes: [0.1], nodes: [3], ...flags }, false).tellers ?? 0);
  expect(tellersOf({})).toEqual([3, 0, 2, 0, 0]);
  expect(tellersOf({ tellers: 0 })).toEqual([0, 0, 0, 0, 0]);
  expect(tellersOf({ tellers: 4 })).toEqual([4, 4, 4, 4, 4]);
});
