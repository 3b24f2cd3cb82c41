/** Generated files fail for a change of behaviour and for nothing else, and the report blames a chart only with proof. */
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createActor, createMachine } from "xstate";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runWritten } from "#coverage/project/written";
import { defineModel, planTests } from "#coverage/coverage";
import { makeProject } from "./project.ts";

const main = join(import.meta.dirname, "../../dist/cli/main.js");
let dir: string;
beforeAll(async () => void (dir = await makeProject()));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

function save(name: string, text: string): void {
  mkdirSync(dirname(join(dir, name)), { recursive: true });
  writeFileSync(join(dir, name), `import { assign, createMachine, emit, log } from "xstate";\n${text}`);
}
const quorate = (...args: string[]) =>
  spawnSync(process.execPath, [main, "coverage", ...args], { cwd: dir, encoding: "utf8" });
const write = (...args: string[]) => quorate(...args, "--runner", "node:test");
const passes = (file: string) => spawnSync(process.execPath, [file], { cwd: dir }).status === 0;

const order = `export const order = createMachine({
  id: "order", initial: "open", context: { total: 0, form: { note: "" } }, output: ({ context }) => context,
  states: {
    open: {
      entry: [() => {}],
      on: { PAY: { guard: ({ event }) => event.cents > 99 || event.code === "FREE", target: "checking",
        actions: ["charge", assign({ total: ({ event }) => event.cents })] } },
    },
    checking: {
      invoke: { src: "fetchStatus", input: ({ context }) => ({ context, tries: 1 }), onDone: [
        { guard: "isPaid", target: "success", actions: emit({ type: "paid" }) },
        { guard: ({ event }) => event.output.status < 0 && event.output.status > 0, target: "open" },
      ] },
    },
    success: { type: "final" },
  },
}, { guards: { isPaid: ({ event }) => event.output.status === "PAID" } });`;

describe("a written file", () => {
  it("passes with platform objects in the context, and sees the mode that vitest sets", () => {
    save(
      "web.ts",
      `export const web = createMachine({ id: "web", initial: "a",
        context: { mode: import.meta.env.MODE, env: process.env.NODE_ENV, url: new URL("http://localhost/a") },
        states: { a: { on: { GO: { target: "b", actions: assign({ abort: () => new AbortController() }) } } }, b: {} } });`,
    );
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(NODE_ENV|MODE)$/.test(name)));
    const { status } = spawnSync(process.execPath, [main, "coverage", "web.ts", "--out", "web"], { cwd: dir, env });
    const text = readFileSync(join(dir, "web/web.coverage.test.ts"), "utf8");
    expect(text).toMatch(/mode: "test", env: "test", url: new URL\("http:..localhost.a"\)[^]*abort: anything/);
    expect(status).toBe(0);
  });

  it("does not depend on real random numbers", () => {
    save(
      "dice.mjs",
      `export const dice = createMachine({ id: "dice", initial: "a", context: () => ({ roll: Math.random() }), states: {
        a: { on: { GO: { guard: ({ event }) => Math.random() < event.rate, target: "b" } } },
        b: { entry: assign({ roll: () => Math.random() }) } } });`,
    );
    save("real.mjs", `Math.random = () => (process.stderr.write("a real draw\\n"), 0.5);`);
    const args = ["--import", "./real.mjs", main, "coverage", "dice.mjs"];
    const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: dir, encoding: "utf8" });
    expect(stdout).toMatch(/guards +100/);
    expect(stderr).not.toContain("a real draw");
  });

  it("is up to date if a test was cut before a step that does not repeat", () => {
    const coin = `// The second load differs, as it would with a random value from node:crypto.
      const isHeads = !import.meta.url.includes("?");
      export const coin = createMachine({ id: "coin", initial: "idle", states: {
        idle: { on: { TAKE: "held" } }, heads: {}, tails: {}, dropped: {},
        held: { on: { FLIP: [{ guard: () => isHeads, target: "heads" }, "tails"], LOSE: "dropped" } } } });`;
    for (const text of [coin.replace("LOSE", "SPEND"), coin]) {
      save("coin.mjs", text);
      expect(write("coin.mjs", "--out", "coin").stdout).toContain("tests end before it");
      expect(write("coin.mjs", "--out", "coin", "--check").stderr).not.toContain("stale");
    }
  });

  it("is refused for a model with --max-steps 0", () => {
    save(
      "lamp.mjs",
      `import { defineModel } from "quorate/coverage";
      export const lamp = defineModel(createMachine({ initial: "off", states: { off: { on: { GO: "on" } }, on: {} } }));`,
    );
    expect(write("lamp.mjs", "--out", "lamp", "--max-steps", "0")).toMatchObject({
      status: 2,
      stderr: expect.stringContaining("--max-steps must be at least 1"),
    });
  });

  it("notices a lost history target and a widened equality, and names the flags that it was written with", () => {
    const wizard = `export const make = (limits) => createMachine({ id: "wizard", initial: "form", states: {
      form: { initial: "one", on: { HELP: "help" }, states: { one: { on: { NEXT: "two" } }, two: {}, last: { type: "history" } } },
      help: { on: { CLOSE: "form.last", CODE: { guard: ({ event }) => event.code.length === 6, target: "form" },
        PICK: { guard: ({ event }) => event.size <= limits.bytes, target: "form" } } } } });`;
    save("wizard.mjs", wizard);
    expect(write("wizard.mjs", "--out", "wizard", "--strict").stdout).toContain(
      "guessed arguments: make({ bytes: 47 })",
    );
    expect(write("wizard.mjs", "--out", "wizard", "--check").stderr).toMatch(/other flags: .*--strict/);
    for (const [before, after] of [
      ["form.last", "form"],
      ["=== 6", ">= 6"],
    ] as const) {
      save("wizard.mjs", wizard.replace(before, after));
      expect([before, passes("wizard/wizard.coverage.test.mjs")]).toEqual([before, false]);
    }
  });
});

describe("the tests of a chart", () => {
  const [file, strictFile] = ["loose/order.coverage.test.mjs", "strict/order.coverage.test.mjs"];
  let report: string;
  beforeAll(() => {
    save("order.mjs", order);
    report = write("order.mjs", "--out", "loose", "--effort", "low").stdout;
    write("order.mjs", "--out", "strict", "--strict", "--effort", "0.1");
  });
  const change = (...pairs: [string, string][]) =>
    save(
      "order.mjs",
      pairs.reduce((text, [before, after]) => (expect(text).toContain(before), text.replace(before, after)), order),
    );

  it("ignore anonymous actions, added context fields and unused states, unless they are strict", () => {
    expect(passes(strictFile)).toBe(true);
    change(
      ["entry: [() => {}]", 'exit: () => {}, entry: [log("open"), assign({ seen: true })]'],
      ['form: { note: "" }', 'form: { note: "", draft: 1 }, extra: 2'],
      ["success: {", "unused: {}, success: {"],
    );
    expect([passes(file), passes(strictFile)]).toEqual([true, false]);
  });

  it.each([
    ["the output", "output: ({ context }) => context", "output: () => null"],
    ["an arm", ' || event.code === "FREE"', ""],
    ["a limit", "> 99", ">= 99"],
    ["a named action", '"charge", ', ""],
    ["an emitted event", '"paid"', '"payed"'],
    ["an actor's input", "tries: 1", "tries: 2"],
  ])("fail after a change of %s", (_, before, after) => {
    change([before, after]);
    expect(passes(file)).toBe(false);
  });

  it.each(["node:test", "vitest"] as const)("explain a failure under %s", async (runner) => {
    change(['target: "success"', 'target: "open"']);
    const path = join(dir, "loose", `${runner.replace(":", "")}.test.mjs`);
    writeFileSync(path, readFileSync(join(dir, file), "utf8").replace('from "node:test"', `from "${runner}"`));
    expect((await runWritten(path, runner, dir)).message).toMatch(
      /^the test "goes from \w+ [^"]*to success on [^"]*" fails with: the result of "fetchStatus" in checking goes to open; it went to success/,
    );
  });

  it("are reported with the name and line of a missing transition, and the line of a model", () => {
    expect(report).toMatch(
      /checking --done\(fetchStatus\)--> open \[event\.output.*\] \(order\.mjs:13\): no payload found .* outcomes: \{ fetchStatus: \{ mine: \{ done: \{ status:/,
    );
    expect(report).not.toMatch(/xstate\.done|look at the chart/);
  });
});

it("a folder yields a passing file for each machine, whatever its names are and whatever it draws while loading", () => {
  const hostile = JSON.stringify('*/ "\n`${x}` $& if a\u001b[2J');
  save(
    "src/odd\nname.mjs",
    `const it = createMachine({ id: "same", context: { class: null }, initial: ${hostile}, states: {
    [${hostile}]: { on: { [${hostile}]: { target: "b", actions: assign({ class: Array.from({ length: 9 }, (_, n) => ({ n, text: "long enough" })) }) } } },
    b: { on: { constructor: "b" } }, ["never" + ${hostile}]: {} } }); export { it };`,
  );
  save(
    "src/deep/lottery.mjs",
    `const drawn = Math.floor(Math.random() * 1e9); const day = new Date().toISOString();
    export const one = createMachine({ id: "same", context: { drawn, day } }); export const two = createMachine({ id: "two" });`,
  );
  save("src/helper.mjs", "throw new Error('this file has no machine, and is not loaded');");
  const { status, stdout, stderr } = write("src", "--out", "all");
  expect({ status, errors: stderr.match(/error.*/g) }).toEqual({ status: 0, errors: null });
  expect(stdout.match(/test\.mjs: \d+ tests? passed/g)).toHaveLength(3);
  expect(stdout).not.toContain("\u001b");
  const lottery = readdirSync(join(dir, "all")).find((name) => name.includes("lottery"))!;
  expect(readFileSync(join(dir, "all", lottery), "utf8")).toMatch(/drawn: \d+, day: "2030-/);
  expect(write("src/deep/lottery.mjs", "src/odd\nname.mjs", "--out", "all", "--check")).toMatchObject({ status: 0 });
});

describe("a chart is blamed only with proof", () => {
  const lintOf = (states: object) =>
    planTests(defineModel(createMachine({ initial: "a", states } as never))).coverage.lint;

  it.each<[string, object, RegExp]>([
    [
      "an onDone without a final state",
      { a: { initial: "x", states: { x: {} }, onDone: "a" } },
      /contains no final state/,
    ],
    [
      "an event in a transient state",
      { a: { always: "b", on: { GO: "b" } }, b: {} },
      /eventless transition always leaves/,
    ],
    [
      "an event that every child takes",
      { a: { initial: "x", states: { x: { on: { GO: "x" } } }, on: { GO: "a" } } },
      /every state inside/,
    ],
    [
      "an event that every reachable child takes",
      { a: { initial: "x", states: { x: { on: { GO: "x" } }, unused: {} }, on: { GO: "a" } } },
      /every state inside/,
    ],
    ["a cycle without a way in", { a: {}, b: { on: { GO: "c" } }, c: { on: { GO: "b" } } }, /"b" is unreachable/],
  ])("names %s", (_, states, message) => expect(lintOf(states).join("\n")).toMatch(message));

  it("names the onDone of the machine itself, which XState never takes", () => {
    let isTaken = false;
    const onDone = { actions: () => (isTaken = true) };
    const machine = createMachine({ initial: "a", states: { a: { on: { GO: "b" } }, b: { type: "final" } }, onDone });
    createActor(machine).start().send({ type: "GO" });
    expect([isTaken, ...planTests(defineModel(machine)).coverage.lint]).toEqual([
      false,
      expect.stringMatching(/stops when it is done/),
    ]);
  });

  it.each<[string, object]>([
    [
      "a guard that no payload satisfies",
      { a: { on: { GO: { guard: ({ event }: { event: { key: number } }) => event.key === 7, target: "b" } } }, b: {} },
    ],
    [
      "the default target of a history state",
      {
        a: { on: { GO: "b.past", START: "b" } },
        b: { initial: "x", states: { x: {}, y: {}, past: { type: "history", target: "y" } } },
      },
    ],
    [
      "a self-transition that hides its parent's",
      {
        a: { initial: "x", on: { GO: "b" }, states: { x: { entry: "hum", on: { GO: "x", NEXT: "y" } }, y: {} } },
        b: {},
      },
    ],
  ])("does not name %s", (_, states) => expect(lintOf(states)).toEqual([]));
});
