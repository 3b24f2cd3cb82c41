/**
 * Whole runs: the same seed is the same run, here, again and in another process; seeds of all themes keep every promise; a
 * failure is made small.
 */
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { build } from "vite";
import { expect, test } from "vitest";
import { recode } from "#api/simulation-seed";
import { faultKinds } from "#simulation/nemesis";
import { simulate, type SimulateOptions } from "#simulation/run";
import { eventsOf, shrink } from "#simulation/shrink";
import { describeLong } from "#test/support/long";
import { sized } from "#test/support/short-run";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** The length of the runs whose traces are compared. */
const minutes = sized(0.04, 0.1);

/** Failing seeds print the command that replays them. */
async function expectClean(options: SimulateOptions) {
  const result = await simulate(options);
  const replay = `quorate simulate --seed ${options.seed} --nodes ${options.nodes ?? 5} --minutes ${options.minutes ?? 0.5}`;
  expect(result.violations.map(({ judge, what }) => `${judge}: ${what}\n${replay}`)).toEqual([]);
  return result;
}

test("one seed twice gives one trace, whatever else is switched on", { timeout: 600_000 }, async () => {
  const options = { seed: 12, minutes };
  const first = await simulate(options);
  const second = await simulate({ ...options, record: true, recode });
  expect(second.traceHash).toBe(first.traceHash);
  expect(second.stats).toEqual(first.stats);
  expect(second.recording.length).toBeGreaterThan(100);
  expect((await simulate({ seed: 13, minutes })).traceHash).not.toBe(first.traceHash);
});

// The short run compares processes in test/cli/commands/simulate.e2e.test.ts.
describeLong(() => {
  test("one seed in a second process gives the same trace", { timeout: 600_000 }, async () => {
    const here = await simulate({ seed: 21, minutes: 0.1 });
    const conditions = ["quorate-source", "node"];
    const output = await build({
      root,
      configFile: false,
      logLevel: "silent",
      ssr: { resolve: { conditions } },
      resolve: { conditions },
      build: { ssr: `${root}simulation/run.ts`, write: false, minify: false },
    });
    const bundle = Array.isArray(output) ? output[0] : output;
    if (bundle === undefined || !("output" in bundle)) throw new Error("nothing was built");
    const directory = `${root}node_modules/.cache/quorate-simulation`;
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${directory}/package.json`, '{"type":"module"}');
    for (const chunk of bundle.output) {
      const path = `${directory}/${chunk.fileName}`;
      mkdirSync(dirname(path), { recursive: true });
      if (chunk.type === "chunk") writeFileSync(path, chunk.code);
    }
    const script = `import("${directory}/run.js").then(async ({ simulate }) => console.log((await simulate({ seed: 21, minutes: 0.1 })).traceHash))`;
    const { stdout } = await promisify(execFile)(process.execPath, ["-e", script]);
    expect(stdout.trim()).toBe(here.traceHash);
  });
});

// More seeds, of three to five nodes: test/cli/commands/simulate.e2e.test.ts.
test(
  "nothing changes what it was sent, and clusters of two nodes and of one keep every promise",
  { timeout: 600_000 },
  async () => {
    const { history } = await expectClean({ seed: 1, minutes: 0.15, freeze: true });
    expect(history.length).toBeGreaterThan(150);
    await expectClean({ seed: 5, nodes: 2, minutes: 0.15 });
    await expectClean({ seed: 6, nodes: 1, minutes: 0.15 });
  },
);

// The short run fires all kinds together, in test/verification/scenarios/model.sim.test.ts.
describeLong(() => {
  test("each kind of fault fires, and shows where it is counted", { timeout: 600_000 }, async () => {
    // A standstill is of a machine, and these clusters have none.
    const kinds = faultKinds.filter((kind) => kind !== "standstill");
    const faults = Object.fromEntries(kinds.map((kind) => [kind, 0]));
    const disk: Record<string, number> = {};
    const network = { lost: 0, cut: 0, repeated: 0, late: 0, falseOffline: 0, undelivered: 0 };
    const fire = async (seed: string, kind: (typeof kinds)[number]): Promise<void> => {
      const { stats } = await expectClean({ seed, nemesis: [kind], minutes: 0.05, faultEveryMs: 300 });
      faults[kind] = (faults[kind] ?? 0) + stats.faults[kind];
      for (const [what, count] of Object.entries(stats.disk)) disk[what] = (disk[what] ?? 0) + count;
      for (const what of Object.keys(network) as (keyof typeof network)[]) network[what] += stats.network[what];
    };
    for (const [seed, kind] of kinds.entries()) await fire(`each ${seed}`, kind);
    // These two faults spoil only a share of the writes, so one seed may not show them.
    for (let seed = 0; seed < 30 && disk["rotten"] === 0; seed += 1) await fire(`rot ${seed}`, "rot");
    for (let seed = 0; seed < 30 && disk["misdirected"] === 0; seed += 1) await fire(`astray ${seed}`, "misdirected");
    const silent = Object.entries({ ...faults, ...disk, ...network }).filter(([, count]) => count === 0);
    expect(silent).toEqual([]);
  });
});

test("a failing schedule shrinks to what it takes", { timeout: 600_000 }, async () => {
  // Judged wrongly on purpose: any acknowledged write to k0 after a crash counts as a failure.
  const isWrong = async (options: SimulateOptions) => {
    const result = await simulate(options);
    const crash = result.schedule.faults.find((fault) => fault.kind === "crash");
    const bad = result.history.find(
      ({ kind, key, outcome, invokedAt, id }) =>
        id < 1_000_000 &&
        kind === "put" &&
        key === "k0" &&
        outcome === "ok" &&
        crash !== undefined &&
        invokedAt > crash.atMs,
    );
    const violation = { judge: "durability", what: "planted", atMs: bad?.returnedAt ?? 0 } as const;
    return { ...result, violations: bad === undefined ? [] : [violation] };
  };
  const options: SimulateOptions = { seed: 2, minutes: 0.1, nemesis: ["crash"], faultEveryMs: 1000, keys: 2 };
  const failing = await isWrong(options);
  expect(failing.violations).toHaveLength(1);
  const { result } = await shrink(options, failing, { runs: 200, run: isWrong });
  expect(eventsOf(failing.schedule)).toBeGreaterThan(100);
  expect(eventsOf(result.schedule)).toBe(2);
});

test("after a twin has taken over, the first directory comes back only if all other nodes know that it is old", async () => {
  await expectClean({ seed: 7_002_486, minutes: 0.15, nodes: 3 });
});

test("two twins of a node that stays down have different boot ids", async () => {
  await expectClean({ seed: 4_900_298, minutes: 0.08, nodes: 3 });
});

// Each of the next two seeds needs a whole simulated minute.
describeLong(() => {
  test("a node that is still stopping when all faults end is started again", async () => {
    await expectClean({ seed: 7_006_259, minutes: 1, nodes: 3 });
  });
});

describeLong(() => {
  test("a twin of the new version is not judged by the version of a process that has ended", async () => {
    await expectClean({ seed: 7_001_689, minutes: 1, nodes: 4 });
  });
});
