/**
 * A cluster that is formed as users form it, and changed while everything else goes wrong (PROTOCOL R12-R14).
 * Longer runs are in docs/internals/SIMULATOR.md.
 */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { optionsOf, recode } from "#api/simulation-seed";
import { ExchangeRequests } from "#services/consensus/transfer/exchange-requests";
import { simulate } from "#simulation/run";
import { Keys } from "#simulation/workloads/keys/keys";
import { sized } from "#test/support/short-run";

const five = { nodes: 5, members: 3, first: 1, count: 3, atLeast: 7 };
const four = { nodes: 4, members: 1, first: 708, count: 2, atLeast: 2 };

const wanted = ["createEnsemble: ok", "updateMembers: ok", "remove: ok", "return: with an empty disk"];
/** Further seeds run until the operator has had each wanted outcome, because any change of the protocol changes the runs. */
const maxSeeds = 15;

describe.each(sized([four], [five, four]))(
  "$nodes nodes, $members of them members at first",
  ({ nodes, members, first, count, atLeast }) => {
    it(`${count} seeds from ${first}: linearizable, one chain of views, a change that was begun ends after healing`, async () => {
      let settled = 0;
      const operator: Record<string, number> = {};
      const isEnough = (seeds: number) =>
        seeds >= count && settled >= atLeast && wanted.every((outcome) => outcome in operator);
      for (let seed = first; seed < first + maxSeeds && !isEnough(seed - first); seed += 1) {
        const options = { seed, nodes, members, changeEveryMs: 600, minutes: 0.2 };
        const { violations, stats } = await simulate(seed % 4 === 1 ? { ...options, freeze: true, recode } : options);
        expect({ ...options, violations }).toEqual({ ...options, violations: [] });
        settled += stats.viewsSettled;
        for (const [what, times] of Object.entries(stats.operator)) operator[what] = (operator[what] ?? 0) + times;
      }
      expect(settled).toBeGreaterThanOrEqual(atLeast);
      expect(Object.keys(operator)).toEqual(expect.arrayContaining(wanted));
    }, 600_000);
  },
);

it("the same seed gives the same run", { timeout: 600_000 }, async () => {
  const options = { seed: 9, members: 3, minutes: 0.1, changeEveryMs: 500 };
  const [one, again] = await Promise.all([simulate(options), simulate(options)]);
  expect(again?.traceHash).toBe(one?.traceHash);
  expect(one?.stats.viewsSettled).toBeGreaterThan(0);
});

describe("a new leader does not extend its wait for a lost member by a fault that is over", () => {
  const nemesis = ["members", "emptyDisk", "oldCopy", "gone", "removeNode", "hungDisk", "slowLink"] as const;
  it.each([
    [940_259, { nodes: [5] }],
    [971_073, { nodes: [4], nemesis }],
    [971_100, { nodes: [4], nemesis }],
    [972_184, { nodes: [3], nemesis }],
  ])("seed %i", async (seed, flags) => {
    const { violations, stats } = await simulate(optionsOf(seed, { minutes: [0.5], ...flags }));
    expect(violations).toEqual([]);
    expect(stats.recoveredAfterMs).toBeLessThan(10_000);
  });

  it("but it may wait twice, and a longer wait is a violation", async () => {
    const options = optionsOf(972_287, { minutes: [0.5], nodes: [5], nemesis });
    const { violations, stats, schedule } = await simulate(options);
    expect(violations).toEqual([]);
    expect(stats.recoveredAfterMs).toBeGreaterThan(10_000);
    const setup = { ...schedule.setup, settings: { ...schedule.setup.settings, changeTimeoutMs: 60_000 } };
    const stuck = await simulate({ ...options, schedule: { ...schedule, setup } });
    expect(stuck.violations[0]?.what).toContain("a change of its members has not ended");
  });
});

describe("a change of members ends", () => {
  const run = (seed: number) => simulate(optionsOf(seed, { minutes: [0.5], nodes: [5] }));
  const coldLeader = 599_742_785;

  it.each([
    ["if a move's target is cut off, and another member fails", 599_742_866],
    ["on disks that take a second for each fsync", 599_742_875],
    ["if three new members read from one cold disk", coldLeader],
  ])("%s", async (_, seed) => {
    expect((await run(seed)).violations).toEqual([]);
  });

  it("but a copy from that disk that never begins is a violation", async () => {
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(Keys.prototype, "finish").mockImplementationOnce(function (this: Keys) {
      // Only a leader offers its data with a `nextReq`, so new leaders still read their quorums.
      const { reply } = ExchangeRequests.prototype;
      vi.spyOn(ExchangeRequests.prototype, "reply").mockImplementation(function (
        this: ExchangeRequests,
        from,
        req,
        body,
      ) {
        return body.kind === "exchanging" && body.nextReq !== undefined ? null : reply.call(this, from, req, body);
      });
      return this.finish();
    });
    expect((await run(coldLeader)).violations[0]?.what).toContain("a change of its members has not ended");
  });
});
