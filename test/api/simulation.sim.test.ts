/** `quorate/simulation`: the simulator as a library. */
import { describe, expect, it } from "vitest";
import { simulate, shrink, type SimulationOptions } from "#api/simulation";
import { runSeed } from "#api/simulation-seed";

describe("simulate", () => {
  it("runs a seed as the command does", async () => {
    const result = await simulate({ seed: 5, minutes: 0.05 });
    expect(result.violations).toEqual([]);
    expect(result.history.length).toBeGreaterThan(50);
    expect(result.traceHash).toBe((await runSeed(5, { minutes: [0.05], nodes: [5] })).traceHash);
  });

  it("takes settings, faults and a schedule, and records", async () => {
    const options: SimulationOptions = { seed: "mine", minutes: 0.05, nemesis: ["crash"], settings: { tickMs: 50 } };
    const result = await simulate(options);
    expect(result.schedule.faults.every(({ kind }) => kind === "crash")).toBe(true);
    const calm = await simulate({ ...options, schedule: { faults: [], operations: [] }, record: true });
    expect(calm.schedule).toMatchObject({ faults: [], operations: [] });
    expect(calm.recording.length).toBeGreaterThan(10);
  });

  it.each<[string, unknown]>([
    ["nothing", undefined],
    ["an unknown option", { seed: 1, node: 3 }],
    ["no seed", {}],
    ["half a node", { seed: 1, nodes: 1.5 }],
    ["more members than nodes", { seed: 1, nodes: 3, members: 4 }],
    ["no time", { seed: 1, minutes: 0 }],
    ["an unknown fault", { seed: 1, nemesis: ["flood"] }],
    ["an unknown setting", { seed: 1, settings: { tick: 1 } }],
    ["a schedule of something else", { seed: 1, schedule: { faults: 1 } }],
  ])("refuses %s", async (_, options) => {
    await expect(simulate(options as SimulationOptions)).rejects.toMatchObject({ code: "CONFIG" });
  });

  it("shrinks only what fails", async () => {
    const sound = await simulate({ seed: 5, minutes: 0.02 });
    await expect(shrink({ seed: 5 }, sound)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  });
});

describe("a schedule that cannot be run as given", () => {
  const fault = { id: 1, kind: "hungDisk", atMs: 2000, forMs: 100, nodes: ["n1"], amount: 0 };
  const replay = (schedule: object) =>
    simulate({ seed: 1, nodes: 3, minutes: 0.02, schedule: { faults: [], operations: [], ...schedule } });

  it.each([
    [{ faults: [fault, { ...fault, kind: "hungdisk" }] }, "faults[1].kind"],
    [{ faults: [{ ...fault, nodes: ["n9"] }] }, '"n9"'],
    [{ faults: [{ ...fault, atMs: "soon" }] }, "faults[0].atMs"],
    [{ faults: [null] }, "faults[0].kind"],
    [{ faults: [{ ...fault, kind: "hotKey" }] }, "the workload load"],
    [{ operations: [{ id: 1, atMs: 2000, client: 0, kind: "set", key: "k0" }] }, "operations[0].kind"],
    [{ setup: {} }, "setup.nodes"],
  ])("is refused: %j", async (schedule, cause) => {
    await expect(replay(schedule)).rejects.toMatchObject({ code: "CONFIG", message: expect.stringContaining(cause) });
  });

  it.each(["crashRemoving", "crashWriting"])("does not count a %s whose moment never comes", async (kind) => {
    const down = { ...fault, id: 2, kind: "crash", atMs: 1800, forMs: 600 };
    const { stats } = await replay({ faults: [down, { ...fault, kind }] });
    expect(stats.faults).toMatchObject({ crash: 1, [kind]: 0 });
  });
});

it("names the workload that a fault needs", async () => {
  await expect(simulate({ seed: 1, nemesis: ["hotKey"] })).rejects.toThrow("needs the workload load");
});
