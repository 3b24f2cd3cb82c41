/** The validation of schedules must accept whatever `--out` can write. */
import { expect, it } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { checkSchedule } from "#simulation/schedule-check";
import { planRun } from "#simulation/workload-plan";

it("accepts every planned schedule after a round trip through JSON", () => {
  for (let seed = 1; seed <= 700; seed += 1) {
    const planned = planRun(optionsOf(seed, { minutes: [0.2], nodes: [1, 2, 3, 3, 5, 5, 9] }));
    const schedule = JSON.parse(JSON.stringify(planned));
    expect(() => checkSchedule({ seed, schedule }), `seed ${seed}`).not.toThrow();
  }
});

it.each([-1, 0.5, 1000])("refuses an operation of the client %d, which the setup lacks", (client) => {
  const planned = planRun({ seed: 1 });
  const operations = planned.operations.map((operation) => ({ ...operation, client }));
  expect(() => checkSchedule({ seed: 1, schedule: { ...planned, operations } })).toThrow("operations[0].client");
});

it.each([
  [{ hasDrills: "true" }, "setup.hasDrills must be true or false"],
  [{ sharers: 0 }, "setup.sharers"],
  [{ store: "pinned" }, "need a placed store"],
  [{ nodes: 2 }, "at least 3 nodes"],
])("refuses a setup with %j", (edit, cause) => {
  const planned = planRun({ seed: 1, workloads: ["sharers", "placement"] });
  const schedule = { ...planned, faults: [], setup: { ...planned.setup, ...edit } } as never;
  expect(() => checkSchedule({ seed: 1, schedule })).toThrow(cause);
});

it("refuses an unknown node in a procedure", () => {
  const planned = planRun({ seed: 1, workloads: ["placement"], nemesis: ["placeByHand"] });
  const faults = planned.faults.map((fault) => ({ ...fault, nodes: ["n77"] }));
  expect(() => checkSchedule({ seed: 1, schedule: { ...planned, faults } })).toThrow("n77");
});
