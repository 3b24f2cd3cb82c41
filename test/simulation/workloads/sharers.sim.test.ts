/** Clients that use locks, lists, watches and expiry in random runs: docs/internals/SIMULATOR.md. */
import { expect, it, vi } from "vitest";
import { KeySlice } from "#services/features/lists/key-slice";
import { simulate } from "#simulation/run";
import { describeLong } from "#test/support/long";
import { sized } from "#test/support/short-run";

const seeds = Number(process.env["QUORATE_SEEDS"] ?? sized(2, 4));

it(`${seeds} seeds: locks, lists, watches and expiry keep their promises`, { timeout: 600_000 }, async () => {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const { violations, stats } = await simulate({ seed, minutes: 0.2, nodes: seed % 2 === 0 ? 5 : 3, sharers: 3 });
    expect(violations, `seed ${seed}`).toEqual([]);
    expect(Math.min(...Object.values(stats.sharing)), `seed ${seed}`).toBeGreaterThan(0);
  }
});

describeLong(() => {
  it("with thousands of keys, lists of several scans keep their promises", { timeout: 3_600_000 }, async () => {
    const partialScans = vi.spyOn(KeySlice.prototype, "narrow");
    // There must be more keys than one scan returns.
    const sizes = { keys: 2500, clients: 12, operationsPerSecond: 700 };
    expect((await simulate({ seed: 4, minutes: 0.1, nodes: 3, sharers: 3, fixed: true, ...sizes })).violations).toEqual(
      [],
    );
    expect(partialScans).toHaveBeenCalled();
  });
});

it("a run with them is the same every time", { timeout: 600_000 }, async () => {
  const hash = async (): Promise<string> =>
    (await simulate({ seed: 3, minutes: sized(0.03, 0.1), sharers: 3 })).traceHash;
  expect(await hash()).toBe(await hash());
});

it("a leader that was replaced does not say LOCK_LOST of a grant of its successor", async () => {
  const { violations } = await simulate({ seed: 8_000_340, nodes: 3, minutes: 0.15, fixed: true });
  expect(violations).toEqual([]);
});

it("with a short clientMemoryMs, a node joins although its attempts are seconds apart", async () => {
  expect((await simulate({ seed: 9_101_146, nodes: 3, minutes: 0.15, sharers: 3 })).violations).toEqual([]);
});
