/** What seeds are drawn from: settings that hold together, faults within their time, enough operations. */
import { describe, expect, it } from "vitest";
import { makeSettings } from "#protocol/settings";
import { faultKinds, otherDirectories, planFaults, spansOf } from "#simulation/faults";
import { planOf } from "#simulation/plan";
import { SeededRandom } from "#simulation/random";
import { simulate } from "#simulation/run";
import * as scenarios from "#simulation/fault-scenarios";
import { drawProfile, profiles } from "#simulation/profiles";
import { planWorkload, sizesOf, type ClientStyle } from "#simulation/workloads/keys/operations";
import { sized } from "#test/support/short-run";

const nodes = ["n1", "n2", "n3", "n4", "n5"];

describe.each(profiles.map((theme) => [theme.name, theme] as const))("theme %s", (_, theme) => {
  it("draws settings that hold together, and faults that end in time", () => {
    for (let seed = 1; seed <= 40; seed += 1) {
      const random = new SeededRandom(`${theme.name}/${seed}`);
      const settings = makeSettings(random.pick(theme.timings)(random));
      const times = { fromMs: 1500, untilMs: 20_000, meanPauseMs: random.pick(theme.pausesMs) };
      const { kinds, scenarioShare } = theme;
      const plan = planFaults({
        seed,
        nodes,
        kinds,
        scenarios: theme.scenarios,
        scenarioShare,
        settings,
        clockDrift: 0.01,
        ...times,
      });
      expect(plan.map(({ id }) => id)).toEqual(plan.map((__, index) => index + 1));
      for (const { atMs, forMs, scene } of plan) {
        expect(atMs).toBeGreaterThanOrEqual(scene?.atMs ?? 1500);
        expect(forMs).toBeGreaterThanOrEqual(0);
        expect(atMs + forMs).toBeLessThanOrEqual(20_000);
      }
    }
  });
});

const byName = profiles.map((theme) => [theme.name, theme] as const);

it.each(byName)("%s runs clean", { timeout: 600_000 }, async (_, theme) => {
  const { violations } = await simulate({ seed: 1, theme, minutes: sized(0.08, 0.15), nodes: theme.minNodes ?? 3 });
  expect(violations).toEqual([]);
});

/** Found by seeds 8110128 and 8110359: a node that was started with an empty directory went on as a new member, and had forgotten its promises. */
it("without an operator, no node gets another directory", () => {
  const theme = profiles.find(({ name }) => name === "losses");
  const plans = Array.from({ length: 20 }, (_, seed) =>
    planOf({ seed, nodes: 3, fixed: true, ...(theme && { theme }) }),
  );
  const kinds = new Set(plans.flatMap(({ faults }) => faults.map(({ kind }) => kind)));
  expect([...kinds]).toContain("loseNewest");
  expect(otherDirectories.filter((kind) => kinds.has(kind))).toEqual([]);
});

it("each theme comes up, each scene belongs to one", () => {
  const random = new SeededRandom("themes");
  const drawn = new Set(Array.from({ length: 200 }, () => drawProfile(random, 5).name));
  expect([...drawn].sort()).toEqual(profiles.map(({ name }) => name).sort());
  expect(profiles.filter(({ minNodes = 1 }) => minNodes > 3).map(({ name }) => name)).toEqual(["camps"]);
  const used = new Set(profiles.flatMap((theme) => theme.scenarios));
  expect(Object.entries(scenarios).filter(([, scene]) => !used.has(scene))).toEqual([]);
  const kinds = new Set(profiles.flatMap((theme) => theme.kinds));
  expect(faultKinds.filter((kind) => !kinds.has(kind))).toEqual([]);
});

it.each<ClientStyle>(["crowd", "readers", "freshClients"])("%s ask in order, each key alike, often enough", (style) => {
  const random = new SeededRandom(style);
  const untilMs = 20_000;
  const spans = spansOf([
    { id: 1, kind: "isolate", atMs: 5000, forMs: 2000, nodes: [], amount: 0, scene: { id: 1, atMs: 5000 } },
  ]);
  let asked = 0;
  for (let seed = 1; seed <= 10; seed += 1) {
    const sizes = sizesOf(style, random, untilMs);
    const shares = { spareKeys: 2, deleteShare: 0.3 };
    const rest = {
      ...shares,
      fromMs: 200,
      untilMs,
      operationsPerSecond: 80,
      readShare: 0.5,
      timeoutsMs: [300],
      scenarios: spans,
    };
    const plan = planWorkload({ seed, style, ...sizes, ...rest });
    asked += plan.length;
    expect(plan.map(({ id }) => id)).toEqual(plan.map((_, index) => index + 1));
    expect(plan.every(({ atMs }, index) => atMs >= (plan[index - 1]?.atMs ?? 0) && atMs < untilMs)).toBe(true);
    expect(Math.max(...plan.map(({ client }) => client))).toBeLessThan(sizes.clients);
    expect(new Set(plan.map(({ key }) => key)).size).toBeLessThanOrEqual(sizes.keys);
  }
  expect(asked / 10 / 19.8).toBeGreaterThan(40);
});
