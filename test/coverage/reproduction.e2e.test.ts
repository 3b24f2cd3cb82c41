/** A written file passes in a new process, its report counts only what it asserts, and it notices assignments that often change nothing. */
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assign, createMachine } from "xstate";
import { afterAll, beforeAll, expect, it } from "vitest";
import { chartSut, defineModel, runPlan, startChart } from "#coverage/coverage";
import { findModel } from "#coverage/infer/infer-model";
import { planWithSearch } from "#coverage/check/plan-tests";
import { report } from "#coverage/report/report";
import { steadyPlan } from "#coverage/run/steady";
import { withoutProgress } from "./progress-lines.ts";
import { makeProject } from "./project.ts";

// oxlint-disable-next-line typescript/no-explicit-any -- the machines are untyped, as in a JavaScript project
type Loose = any;

const main = join(import.meta.dirname, "../../dist/cli/main.js");
let dir: string;
beforeAll(async () => void (dir = await makeProject()));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

function generate(name: string, source: string, ...flags: string[]) {
  writeFileSync(join(dir, `${name}.mjs`), `import { assign, createMachine } from "xstate";\n${source}`);
  const args = [main, "coverage", `${name}.mjs`, "--out", "out", "--runner", "node:test", ...flags];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: dir, encoding: "utf8" });
  return { status, stdout, stderr, text: readFileSync(join(dir, `out/${name}.coverage.test.mjs`), "utf8") };
}

it("asserts what a guard or an action changes in place, however late it first does so", () => {
  const { status, text } = generate(
    "form",
    `export const form = createMachine({ id: "form", initial: "a", context: { tries: 0, checks: 0, seen: new Set() }, states: {
      a: { on: { TRY: { guard: ({ context }) => context.tries < 5, actions: assign({ tries: ({ context }) => context.tries + 1 }) },
        MARK: { actions: assign({ seen: ({ context }) => context.seen.add("x") }) },
        SEND: { guard: ({ context }) => context.tries === 5 && ++context.checks > 0, target: "b" } } }, b: {} } });`,
  );
  expect(text).toContain('chart.send("SEND", { to: "b", now: { checks: 1 } });');
  expect(text).toContain('now: { seen: new Set(["x"]) }');
  expect([status, text.includes("it.skip")]).toEqual([0, false]);
});

it("runs only its own file, although vitest matches a path as a substring", () => {
  const failing = 'import { it } from "vitest";\nit("other", () => { throw new Error("other"); });\n';
  for (const folder of ["old/[t]", "my[t]"]) {
    mkdirSync(join(dir, folder), { recursive: true });
    writeFileSync(join(dir, folder, "door.coverage.test.mjs"), failing);
  }
  const source = 'export const door = createMachine({ initial: "a", states: { a: { on: { GO: "b" } }, b: {} } });';
  writeFileSync(join(dir, "door.mjs"), `import { createMachine } from "xstate";\n${source}`);
  const args = [main, "coverage", "door.mjs", "--out", "[t]", "--runner", "vitest"];
  const { status, stdout } = spawnSync(process.execPath, args, { cwd: dir, encoding: "utf8" });
  expect([status, stdout.includes("other"), stdout.includes("skip")]).toEqual([0, false, false]);
});

it("`is` must list whatever has changed in place", () => {
  const machine = createMachine({
    context: () => ({ seen: new Set(), form: { tries: 0 } }),
    on: {
      MARK: { actions: assign({ seen: ({ context }: Loose) => context.seen.add("x") }) },
      TRY: { guard: ({ context }: Loose) => ++context.form.tries > 0 },
    },
  });
  const chart = startChart(defineModel(machine));
  chart.send("MARK");
  expect(() => chart.is([])).toThrow("the changes of the context");
  chart.is([], { now: { seen: new Set(["x"]) } });
  chart.send("TRY");
  expect(() => chart.is([])).toThrow("the changes of the context");
});

it.each(["node:test", "vitest"])("skips a test that fails in a new %s process, and does not count it", (runner) => {
  const name = `once-${runner.replace(":", "")}`;
  const source = `let isWarm = false;
    export const once = createMachine({ id: "${name}", initial: "a", states: {
      a: { on: { GO: { target: "b", actions: assign({ was: () => { const was = isWarm; isWarm = true; return was; } }) }, END: "c" } },
      b: { type: "final" }, c: { type: "final" } } });`;
  const { status, stdout, text } = generate(name, source, "--runner", runner);
  expect(text.match(/it\.skip\(".*"/g)).toEqual(['it.skip("goes from a to b on GO"']);
  expect(stdout).toMatch(/transitions +50.0% +1 of 2[^]*"goes from a to b on GO" is skipped[^]*: 2 tests passed/);
  const checked = generate(name, source, "--runner", runner, "--check", "--threshold", "100");
  expect([status, checked.status]).toEqual([0, 1]);
  expect(withoutProgress(checked.stderr)).toMatch(/^error: below 100%: [^;]*transitions 50.0%[^;]*$/);
});

it("does not count the steps that were cut from a test", () => {
  const coin = (isHeads: boolean) =>
    createMachine({
      initial: "idle",
      states: { idle: { on: { TAKE: "held" } }, held: { on: { FLIP: isHeads ? "up" : "down" } }, up: {}, down: {} },
    });
  const { plan } = steadyPlan(planWithSearch(defineModel(coin(true)), { cover: ["transitions"] }), coin(false));
  expect(report(plan)).toMatchObject({ criteria: [{ covered: 1, total: 2 }], uncovered: [{ unreachable: false }] });
});

it("takes a transition after which the machine's output always throws", () => {
  const { status, stdout, text } = generate(
    "boot",
    `export const boot = createMachine({ id: "boot", initial: "a", context: {}, output: ({ context }) => context.server.port, states: {
      a: { on: { UP: { target: "up", actions: assign({ server: { port: 7 } }) }, FAIL: "failed" } }, up: { type: "final" }, failed: { type: "final" } } });`,
  );
  expect(text).toMatch(/output: 7[^]*send\("FAIL if its output throws", /);
  expect([status, /transitions +100/.test(stdout)]).toEqual([0, true]);
});

it("chooses the arguments of a factory that reach most, and lets time pass for an assignment that reads the clock", () => {
  const { status, stdout } = generate(
    "timer",
    `export const make = ({ start, duration }) => createMachine({ id: "timer", initial: "running",
      context: { end: (start || Date.now()) + duration, left: duration }, states: {
        running: { entry: "measure", always: { guard: ({ context }) => context.left <= 0, target: "expired" },
          on: { TICK: { actions: "measure" }, PAUSE: "paused" } }, paused: {}, expired: {} } },
      { actions: { measure: assign({ left: ({ context }) => Math.max(0, context.end - Date.now()) }) } });`,
  );
  expect(stdout).toMatch(/transitions +100[^]*guards +100/);
  expect([status, stdout.includes("skipped")]).toEqual([0, false]);
});

const assignments = {
  dismiss: { error: null },
  rename: { name: ({ event }: Loose) => event.name },
  open: ({ context }: Loose) => (context.sources.includes("local") ? { isOpen: true } : {}),
};

it.each(Object.keys(assignments))("notices that the assignment of %s is dropped", async (dropped) => {
  const machine = (without = ""): Loose =>
    createMachine({
      context: { error: null, name: "Ann", sources: [], isOpen: false },
      on: {
        ...Object.fromEntries(
          Object.entries(assignments).map(([type, one]) => [type, { actions: assign(type === without ? {} : one) }]),
        ),
        fail: { actions: assign({ error: "failed" }) },
        list: { actions: assign({ sources: ({ event }: Loose) => event.sources }) },
      },
    } as Loose);
  const { model, routes } = findModel(machine());
  const plan = planWithSearch(model, { routes });
  const passes = async (one: Loose) => (await runPlan(plan, chartSut({ ...model, machine: one }))).passed;
  expect([await passes(machine()), await passes(machine(dropped))]).toEqual([true, false]);
});

it("notices a field that becomes undefined, or no longer does", () => {
  const cleared = (actions: Loose) => {
    const chart = startChart(defineModel(createMachine({ context: { id: 7 }, on: { CLEAR: { actions } } })));
    chart.send("CLEAR");
    return chart;
  };
  cleared(assign({ id: undefined })).is([], { now: { id: undefined, neverSet: undefined } });
  expect(() => cleared([]).is([], { now: { id: undefined } })).toThrow("the changes of the context");
  expect(() => cleared(assign({ id: undefined })).is([])).toThrow("the changes of the context");
});

it("notices that a stubbed guard was removed", () => {
  const machine = createMachine({ initial: "a", states: { a: { on: { GO: "b" } }, b: {} } });
  expect(() => startChart(defineModel(machine, { outsideGuards: ["isAdmin"] }))).toThrow('no guard "isAdmin"');
});

it("tests a limit where it decides its guard", async () => {
  const machine = (least: number): Loose =>
    createMachine({
      initial: "a",
      context: { to: "", sum: "" },
      states: {
        a: {
          on: {
            EDIT: { actions: assign({ to: ({ event }: Loose) => event.to, sum: ({ event }: Loose) => event.sum }) },
            PAY: {
              guard: ({ context }: Loose) => context.to.trim().length > least && Number(context.sum) > 0,
              target: "b",
            },
          },
        },
        b: {},
      },
    });
  const { model, routes } = findModel(machine(0));
  const plan = planWithSearch(model, { routes });
  expect((await runPlan(plan, chartSut({ ...model, machine: machine(1) }))).passed).toBe(false);
});

it("gives each test its own localStorage, which keeps its items from step to step", () => {
  const { status, stdout, text } = generate(
    "visits",
    `const read = () => Number(localStorage.getItem("visits"));
    export const visits = createMachine({ id: "visits", initial: "a", context: () => ({ visits: read() }), states: {
      a: { on: { SAVE: { actions: assign(() => (localStorage.setItem("visits", "1"), { isSaved: true })), target: "b" } } },
      b: { on: { LOAD: { actions: assign({ visits: read }), target: "c" } } }, c: {} } });`,
  );
  expect(text).toMatch(/context: \{ visits: 0 \}[^]*now: \{ visits: 1 \}/);
  expect([status, stdout.includes("skipped")]).toEqual([0, false]);
});
