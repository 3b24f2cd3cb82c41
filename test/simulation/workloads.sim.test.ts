/** The one runner: which workloads and faults the seeds draw, and that a run of several replays and shrinks. */
import { expect, it } from "vitest";
import { simulate as simulateForUsers, type SimulationOptions } from "#api/simulation";
import { optionsOf } from "#api/simulation-seed";
import { Meetings } from "#cli/simulate/meetings";
import { simulate, type SimulateOptions } from "#simulation/run";
import { shrink } from "#simulation/shrink";
import { planRun } from "#simulation/workload-plan";
import { allowedFaults } from "#simulation/workloads/catalogue";
import { workloadNames } from "#simulation/workloads/names";
import { unstoredClock } from "#test/verification/planted/plants/expiry";
import { buildSimulator } from "#test/verification/planted/simulator";

it("1,000 seeds plan each fault for each workload that tolerates it, and for no other", () => {
  const planned = new Set<string>();
  for (let seed = 1; seed <= 1000; seed += 1) {
    const { setup, faults } = planRun(optionsOf(seed, { minutes: [0.05], nodes: [3] }));
    for (const name of setup.workloads ?? ["keys"]) for (const { kind } of faults) planned.add(`${name} ${kind}`);
  }
  const allowed = workloadNames.flatMap((name) => allowedFaults(name).map((kind) => `${name} ${kind}`));
  expect(allowed.filter((pair) => !planned.has(pair))).toEqual([]);
  expect([...planned].filter((pair) => !allowed.includes(pair))).toEqual([]);
});

it("a run of actors, JSON callers and a restore is the same again from its stored schedule", async () => {
  const first = await simulate({
    seed: 1,
    nodes: 3,
    minutes: 0.03,
    store: "keyspace",
    workloads: ["keys", "locks", "gateway", "actors", "operator"],
    nemesis: ["restore", "workerDies", "gatewayDies"],
  });
  expect(first.violations).toEqual([]);
  const second = await simulate({ seed: 1, schedule: JSON.parse(JSON.stringify(first.schedule)) });
  expect([second.traceHash, second.stats]).toEqual([first.traceHash, first.stats]);

  const meetings = new Meetings();
  meetings.add(first.stats);
  expect(meetings.counts["actors"]?.["restore"]).toBeGreaterThan(0);
  expect(meetings.table()).toMatch(/keys +locks +gateway +actors +operator\n[^]*\n {2}restore( +[1-9]){5}\n/);
});

it("a failure shrinks to the one procedure that it needs", async () => {
  const run = await buildSimulator(unstoredClock.edits);
  const options: SimulateOptions = { seed: 1, nodes: 3, minutes: 0.03, workloads: ["expiry"] };
  const failing = await run(options);
  expect(failing.schedule.faults).toHaveLength(6);
  const { result } = await shrink(options, failing, { runs: 20, run });
  expect(result.violations[0]?.judge).toBe("expiry");
  expect(result.schedule.faults.map(({ kind }) => kind).join()).toMatch(/^leader(StepsDown|Stops)$/);
});

it.each<[object, string]>([
  [{ workloads: [] }, "at least one"],
  [{ workloads: ["actor"] }, "takes a list of keys"],
  [{ workloads: ["ring", "wipes"] }, "do not tolerate"],
  [{ workloads: ["placement"], nodes: 2 }, "at least 3 nodes"],
  [{ workloads: ["operator"], store: "pinned" }, "need a placed store"],
  [{ workloads: ["bank", "operator"], nemesis: ["restore"] }, "cannot have the fault restore"],
  [{ nemesis: ["workerDies"] }, "cannot have the fault workerDies"],
  [{ store: "ring" }, "store takes one of"],
])("refuses %j", async (options, cause) => {
  await expect(simulateForUsers({ seed: 1, ...options } as SimulationOptions)).rejects.toMatchObject({
    code: "CONFIG",
    message: expect.stringContaining(cause),
  });
});
