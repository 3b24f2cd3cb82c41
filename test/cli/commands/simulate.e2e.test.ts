/** `quorate simulate`, in this process unless a test needs threads or the speed of the build. Source: docs/reference/CLI.md. */
import { execFile } from "node:child_process";
import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { SeedRun } from "#api/simulation-seed";
import type { Totals } from "#cli/simulate/totals";
import { faultKinds } from "#simulation/faults";
import { shortRunFlags, sized } from "#test/support/short-run";
import { offline } from "../../releases/fixtures.ts";

const main = fileURLToPath(new URL("../../../dist/cli/main.js", import.meta.url));

interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

const run = (...args: string[]): Promise<Ran> => offline("simulate", ...args);

function runBuilt(...args: readonly string[]): Promise<Ran> {
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [...shortRunFlags, main, "simulate", ...args],
      { maxBuffer: 2 ** 28 },
      (error, out, err) => {
        resolve({ code: error === null ? 0 : Number(error.code), out, err });
      },
    );
  });
}

/** The seeds' lines, and the totals. */
function parsed(ran: Ran): { runs: SeedRun[]; totals: Totals; ran: Ran } {
  const lines = ran.out.trim().split("\n");
  const totals = JSON.parse(lines.at(-1) ?? "") as Totals;
  return { runs: lines.slice(0, -1).map((line) => JSON.parse(line) as SeedRun), totals, ran };
}

const runJson = (...args: string[]) => run(...args, "--json").then(parsed);

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "quorate-simulate-"));
});

afterEach(() => rmSync(directory, { recursive: true }));

const seeds = sized(3, 24);

it(`${seeds} seeds of three to five nodes keep every promise, and faults fire`, { timeout: 1_800_000 }, async () => {
  const { runs, totals, ran } = await runBuilt(
    "--seeds",
    String(seeds),
    "--minutes",
    "0.1",
    "--nodes",
    "5,4,3,3",
    // This flag keeps the seeds to the consensus core, for which the rate of operations below is meant.
    "--tellers",
    "2",
    "--jobs",
    "1",
    "--json",
  ).then(parsed);
  expect(runs.filter(({ violations }) => violations.length > 0)).toEqual([]);
  expect({ code: ran.code, seeds: totals.seeds, failed: totals.failed }).toEqual({
    code: 0,
    seeds,
    failed: [],
  });
  // Some are rare. The run before a release shows those that never fire (docs/internals/RELIABILITY.md).
  const { fault = {}, ...others } = totals.fired;
  // The faults of applications and procedures need workloads that these seeds do not have.
  const coreCounts = faultKinds.map((kind) => fault[kind] ?? 0);
  const counts = [...coreCounts, ...Object.values(others).flatMap((group) => Object.values(group))];
  expect(counts.length).toBeGreaterThan(60);
  expect(counts.filter((count) => count > 0).length).toBeGreaterThan(sized(0.1, 0.6) * counts.length);
  // What the judge gives up on is not judged: it must stay rare.
  expect(totals.undecidedKeys).toBeLessThan(4);
  expect(totals.operationsPerSecond).toBeGreaterThanOrEqual(30);
});

describe("a seed", () => {
  const minutes = sized("0.01", "0.03");

  it("gives the same trace on another thread and in another process", async () => {
    const [several, one] = await Promise.all([
      runBuilt("--seeds", "4", "--minutes", minutes, "--nodes", "3,5", "--jobs", "2", "--json").then(parsed),
      runBuilt("--seed", "3", "--minutes", minutes, "--nodes", "5", "--json").then(parsed),
    ]);
    expect(several.runs.map(({ seed, nodes }) => `${seed}: ${nodes}`).toSorted()).toEqual([
      "1: 5",
      "2: 3",
      "3: 5",
      "4: 3",
    ]);
    expect(one.runs[0]?.traceHash).toBe(several.runs.find(({ seed }) => seed === 3)?.traceHash);
  });

  it("is replayed from a schedule", async () => {
    const path = join(directory, "schedule.json");
    writeFileSync(path, JSON.stringify({ schedule: { faults: [], operations: [] } }));
    const { totals } = await runJson("--seed", "3", "--fixed", "--nodes", "3", "--minutes", "0.05", "--schedule", path);
    const whole = await runJson("--seed", "3", "--fixed", "--nodes", "3", "--minutes", "0.05");
    expect(totals.operations).toBeLessThan(whole.totals.operations);
  });
});

describe("--results", () => {
  const args = ["--minutes", sized("0.005", "0.02"), "--fixed", "--nodes", "2", "--jobs", "1", "--results"] as const;

  it("goes on where it was stopped, and adds up", async () => {
    const path = join(directory, "results.ndjson");
    const first = await runJson("--seeds", "3", ...args, path);
    expect(first.runs).toHaveLength(3);
    // A kill in the middle of a line.
    appendFileSync(path, '{"build":"x","fl');
    const { runs, totals } = await runJson("--seeds", "5", ...args, path);
    expect(new Set(runs.map(({ seed }) => seed))).toEqual(new Set([4, 5]));
    expect(totals.seeds).toBe(5);
    expect(totals.operations).toBe(
      first.totals.operations +
        runs.reduce((sum, { stats }) => sum + Object.values(stats.workload.byKind).reduce((a, b) => a + b), 0),
    );
    const again = await runJson("--seeds", "5", ...args, path);
    expect(again.runs).toEqual([]);
    expect(again.totals).toEqual(totals);
  });

  it("counts nothing that another build or other flags have run, and refuses other files", async () => {
    const path = join(directory, "results.ndjson");
    await runJson("--seeds", "2", ...args, path);
    writeFileSync(path, readFileSync(path, "utf8").replaceAll(/"build":"[^"]*"/g, '"build":"another"'));
    expect((await runJson("--seeds", "2", ...args, path)).runs).toHaveLength(2);
    expect((await runJson("--seeds", "2", ...args, path, "--nodes", "1")).runs).toHaveLength(2);
    writeFileSync(path, "not\nresults\n");
    const refused = await run("--seeds", "2", ...args, path);
    expect(refused.code).toBe(2);
    expect(refused.err).toContain("is no results file: line 1");
  });
});

describe("wrong command lines", () => {
  it.each([
    [["--nodes", "0"], "from 1 to 9"],
    [["--nodes", "3,x"], "from 1 to 9"],
    [["--minutes", "-1"], "above 0"],
    [["--nemesis", "flood"], "is none of"],
    [["--workloads", "keys", "--nemesis", "effectThrows"], "cannot have the fault"],
    [["--jobs", "0"], "from 1 to 256"],
    [["--schedule", "/no/such/file"], "--schedule needs --seed"],
    [["--seed", "1", "--schedule", "/no/such/file"], "cannot be read"],
    [["--seed", "1", "--results", "results.json"], "goes with --seeds"],
  ])("%j", async (args, words) => {
    const { code, err } = await run(...args);
    expect(code).toBe(2);
    expect(err).toContain(words);
    expect(readdirSync(directory)).toEqual([]);
  });
});

it("--sharers gives each seed clients that list and watch", async () => {
  const { runs } = await runJson(
    "--seeds",
    "3",
    "--minutes",
    "0.02",
    "--nodes",
    "3",
    "--fixed",
    "--sharers",
    "2",
    "--jobs",
    "1",
  );
  expect(runs.map((one) => /"pages":[1-9]/.test(JSON.stringify(one)))).toEqual([true, true, true]);
});

describe("requested work that is not done", () => {
  const short = ["--nodes", "3", "--minutes", "0.02"];

  it("warns of a fault that never happened", async () => {
    const { code, err } = await run(...short, "--seed", "1", "--fixed", "--nemesis", "members");
    expect([code, err]).toEqual([0, expect.stringContaining("warning: these faults never happened: members")]);
  });

  it("warns of --nemesis beside a schedule, and refuses a bad schedule as a usage error", async () => {
    const path = join(directory, "schedule.json");
    const replay = () => run(...short, "--seed", "1", "--schedule", path, "--nemesis", "crash");
    writeFileSync(path, '{"faults":[],"operations":[]}');
    expect((await replay()).err).toContain("warning: --nemesis has no effect");
    writeFileSync(path, '{"setup":{},"faults":[],"operations":[]}');
    expect(await replay()).toMatchObject({ code: 2, err: expect.stringContaining("setup.nodes") });
  });

  it("warns of the faults and operations that a schedule has after the end of the run", async () => {
    const path = join(directory, "schedule.json");
    const replay = (atMs: number) => {
      const faults = [{ id: 1, kind: "crash", atMs, forMs: 100, nodes: ["n1"], amount: 0 }];
      const operations = [{ id: 1, kind: "get", atMs, client: 0, key: "k0", timeoutMs: 100 }];
      writeFileSync(path, JSON.stringify({ faults, operations }));
      return run(...short, "--seed", "1", "--schedule", path);
    };
    expect((await replay(600_000)).err).toContain("warning: the run ended before 2 of the schedule's");
    expect(await replay(1000)).toMatchObject({ code: 0, err: expect.not.stringContaining("warning") });
  });

  it("warns of a list that a repeated flag replaces", async () => {
    const { err } = await run(...short, "--seed", "1", "--nemesis", "crash", "--nemesis", "pause");
    expect(err).toContain("warning: only the last --nemesis counts");
  });

  it("warns that a named workload has clients despite a number of 0", async () => {
    const { err } = await run(...short, "--seed", "1", "--fixed", "--workloads", "sharers", "--sharers", "0");
    expect(err).toContain("warning: --sharers has no effect");
  });

  it("says how many seeds it takes from the results file", async () => {
    const args = [...short, "--fixed", "--seeds", "1", "--results", join(directory, "results")];
    expect((await run(...args)).err).not.toContain("not run again");
    expect((await run(...args)).err).toContain("has 1 of the seeds, which are not run again");
  });

  it("refuses a results file in a missing folder before it runs a seed", async () => {
    const ran = await run(...short, "--seeds", "1", "--json", "--results", join(directory, "missing", "results"));
    expect(ran).toMatchObject({ code: 2, out: expect.not.stringContaining("traceHash") });
  });
});
