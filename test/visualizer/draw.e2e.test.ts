/** `quorate draw` and `drawMachine`. Source: docs/guides/INSPECTOR.md, "Draw a file". */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { and, createMachine, not, or, stateIn } from "xstate";
import { drawMachine } from "#api/inspector";
import { addDrawCommand } from "#cli/commands/draw";
import { runProgram } from "#cli/run/run-program";
import { catalogue } from "#machines/catalogue";
import { peerMachine } from "#machines/peer/machine";
import { formatGuard, formatGuardWithParams } from "#visualizer/chart/guard-text";

const repository = join(import.meta.dirname, "../..");
const root = mkdtempSync(join(tmpdir(), "quorate-draw-"));
symlinkSync(join(repository, "node_modules"), join(root, "node_modules"));
afterAll(() => rmSync(root, { recursive: true }));

function write(name: string, text: string): string {
  const path = join(root, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `import { createMachine } from "xstate";\n${text}`);
  return path;
}

async function draw(...args: string[]) {
  const printed = { out: "", err: "" };
  const terminal = {
    out: (text: string) => void (printed.out += text),
    err: (text: string) => void (printed.err += text),
    env: {},
  };
  const code = await runProgram(["draw", ...args], "0", terminal, async (program) => addDrawCommand(program, terminal));
  return { code, ...printed };
}

const chart = (id: string, event = "go") =>
  `createMachine({ id: "${id}", initial: "a", states: { a: { on: { ${event}: "b" } }, b: {} } })`;

describe("quorate draw", () => {
  it("prints a TypeScript machine from split files as drawMachine returns it", async () => {
    write("limit.ts", "export const limit: number = 3;");
    const file = write(
      "gate.ts",
      `import { limit } from "./limit";
      console.log("noise");
      export const gate = createMachine({ id: "gate", initial: "a", states: { a: { on: { go: {
        guard: ({ event }: { event: any }) => event.n > limit, target: "b" } } }, b: {} } });`,
    );
    const { code, out } = await draw(file);
    expect(code).toBe(0);
    expect(out).toContain("[event.n &#62; limit]");
    expect(out).toContain("<svg");
    const plain = write("plain.mjs", `export default ${chart("plain")};`);
    const twin = createMachine({ id: "plain", initial: "a", states: { a: { on: { go: "b" } }, b: {} } });
    expect((await draw(plain)).out).toBe(await drawMachine(twin));
  });

  it.each(["svg", "mermaid"])(
    "as %s shows and checks the descriptions of transitions only if asked",
    async (format) => {
      const described = (text: string) =>
        write(
          `${format}-${text.length}.mjs`,
          `export default createMachine({ id: "told", initial: "a", states: {
        a: { on: { go: { target: "b", description: ${JSON.stringify(text)} }, stay: { description: "Waits." } } }, b: {} } });`,
        );
      const [file, edited] = [described("Pays <b>."), described("Pays later.")];
      const flags = ["--format", format, "--out", join(root, `described-${format}`)];
      const check = async (...args: string[]) => (await draw(...args, ...flags, "--check")).code;
      expect((await draw(file, "--format", format)).out).not.toContain("Pays");
      expect((await draw(file, "--format", format, "--descriptions")).out).toMatch(/^(?=.*Waits).*Pays &?#60;b/s);
      await draw(file, ...flags);
      expect([await check(edited), await check(file, "--descriptions")]).toEqual([0, 1]);
      await draw(file, ...flags, "--descriptions");
      expect([await check(file, "--descriptions"), await check(edited, "--descriptions")]).toEqual([0, 1]);
      expect((await draw(file, "--descriptions", "--overview")).code).toBe(2);
    },
  );

  it("writes every machine under a file name of its own, and --check fails once one has changed", async () => {
    const out = join(root, "pictures");
    const several = write("several.mjs", `export const a = ${chart("../Up")}, all = { a, b: ${chart("../up")} };`);
    const factory = write("factory.mjs", `export const make = () => ${chart("made")};`);
    const flags = ["--format", "mermaid", "--out", out];
    expect(await draw(several)).toMatchObject({ code: 2, out: "", err: expect.stringContaining("2 machines") });
    expect(await draw(several, ...flags, "--check")).toMatchObject({
      code: 1,
      err: expect.stringContaining("missing"),
    });
    expect((await draw(several, factory, ...flags)).code).toBe(0);
    expect(readdirSync(out).sort()).toEqual(["Up.mmd", "made.mmd", "up-2.mmd"]);
    expect((await draw(several, factory, ...flags, "--check")).code).toBe(0);
    const edited = write("edited.mjs", `export default ${chart("made", "other")};`);
    const stored = readFileSync(join(out, "made.mmd"), "utf8");
    expect(await draw(edited, ...flags, "--check")).toMatchObject({
      code: 1,
      err: expect.stringContaining("out of date"),
    });
    expect(readFileSync(join(out, "made.mmd"), "utf8")).toBe(stored);
  });

  it("draws a folder, names the guessed arguments of a factory, and labels guards with their source", async () => {
    write("folder/plain.mjs", `export default ${chart("plain")};`);
    write("folder/picky.mjs", `export const make = (steps) => createMachine(JSON.parse(steps));`);
    write(
      "folder/timed.ts",
      `import "./plain.mjs";
      export const make = ({ waitMs }) => createMachine({ id: "timed", after: { [waitMs]: {} },
        always: { guard: () => import.meta.env.DEV, actions: "note" } });`,
    );
    const { code, err } = await draw(join(root, "folder"), "--out", join(root, "drawn"), "--format", "mermaid");
    expect([code, readdirSync(join(root, "drawn")).sort()]).toEqual([0, ["plain.mmd", "timed.mmd"]]);
    expect(err).toMatch(/picky.mjs .* call your factory[^]*guessed arguments: make\(\{ waitMs: \d+ \}\)/);
    expect(readFileSync(join(root, "drawn/timed.mmd"), "utf8")).toContain("import.meta.env.DEV");
  });

  it("names a replaced import if the file then has no machine", async () => {
    const { code, err } = await draw(write("import.ts", 'import "./missing.js";'));
    expect({ code, err }).toMatchObject({ code: 2, err: expect.stringContaining("missing.js (it was not found)") });
  });

  it.each([
    ["syntax.ts", "\nconst = 1;"],
    ["initial.ts", '\nexport default createMachine({ initial: "nope", states: { a: {} } });'],
    [
      "target.ts",
      'type T = 1;\nexport default createMachine({ initial: "a", states: { a: { on: { go: "nowhere" } } } });',
    ],
  ])("names the line at which %s fails to load", async (name, text) => {
    expect(await draw(write(name, text))).toMatchObject({
      code: 1,
      out: "",
      err: expect.stringContaining(`${name}:3)`),
    });
  });
});

describe("drawMachine", () => {
  it("has drawn the pictures in docs/: npm run docs:pictures", async () => {
    const stored = (name: string) => readFileSync(join(repository, `docs/pictures/${name}.svg`), "utf8");
    for (const machine of Object.values(catalogue)) expect(stored(machine.id)).toBe(await drawMachine(machine));
    for (const machine of [peerMachine, catalogue.exchange, catalogue.manager])
      expect(stored(`${machine.id}-overview`)).toBe(await drawMachine(machine, { overview: true }));
  });

  it("shows control characters as escapes, and keeps distinct states distinct in Mermaid", async () => {
    const name = "a\u202e\u0000\ud800<b>";
    const machine = createMachine({
      id: name,
      initial: name,
      states: { [name]: { description: name, on: { [name]: "开" } }, 开: { on: { "x;y": "关" } }, 关: {}, note: {} },
    });
    for (const format of ["svg", "mermaid"] as const) {
      const text = await drawMachine(machine, { format });
      expect(text.replaceAll("#92;", "\\")).toContain("a\\u202e\\u0000\\ud800");
      expect(text.replaceAll("\n", "")).not.toMatch(/[\p{Cc}\p{Cs}\u202e]|<b>/u);
    }
    expect(await drawMachine(machine, { format: "mermaid" })).toMatch(/as note_\n[^]*_ --> __2 : x#59;y/);
  });

  it("writes Mermaid that keeps every transition, and no name becomes a keyword or Markdown", async () => {
    const note = { actions: "note" };
    const machine = createMachine({
      initial: "stateDiagram",
      on: { PING: note, RESET: ".stateDiagram" },
      states: {
        stateDiagram: { on: { __init__: note, "[[fork]]": note, "a\\nb": note, snake_case: "constructor" } },
        constructor: { initial: "in", states: { in: {} }, on: { "[a](b)": ".in" } },
      } as never,
    });
    const lines = (await drawMachine(machine, { format: "mermaid" })).split("\n");
    expect(lines.filter((line) => line.includes(" : ")).map((line) => line.trim())).toEqual([
      "machine_any --> machine_any : PING / note",
      "machine_any --> stateDiagram_ : RESET",
      "stateDiagram_ --> stateDiagram_ : #95;#95;init#95;#95; / note<br>#91;[fork]] / note<br>a#92;nb / note",
      "stateDiagram_ --> constructor_ : snake_case",
      "constructor_any --> constructor_in : [a]#40;b)",
    ]);
  });

  it("marks deep and shallow history in ASCII, and draws neither as a region", async () => {
    const states = { last: { type: "history", history: "deep" }, a: {}, near: { type: "history" }, b: {} } as const;
    const machine = createMachine({ type: "parallel", states });
    expect(await drawMachine(machine)).toMatch(/>\(H\*\) last<[^]*>\(H\) near</);
    expect(await drawMachine(machine, { format: "mermaid" })).toMatch(
      /^[^-]+-v2[^-]+\(H#42;\) last[^-]+\(H\) near[^-]+--[^-]+$/,
    );
  });

  it("cuts no long name or guard", async () => {
    const [state, event] = ["waitingForTheCustomerToConfirmTheOrder", "CUSTOMER_CONFIRMED_THE_WHOLE_ORDER_AT_LAST"];
    const on = { [event]: { guard: "isTheOrderCompleteAndPaidForInFull", target: "b" } };
    expect(await drawMachine(createMachine({ initial: state, states: { [state]: { on }, b: {} } }))).not.toContain("…");
  });

  it("refuses what is no machine", async () => {
    await expect(drawMachine({} as never)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  });
});

it("a guard is labelled with its name, its operands or its source text", () => {
  const inline = {
    guard({ context }: { context: { name: string } }) {
      // Not part of the label.
      return context.name === "a  //b";
    },
  };
  expect(formatGuard(inline.guard)).toBe('context.name === "a  //b"');
  expect(formatGuard(and(["a", or([not("b"), stateIn("c")])] as never))).toBe("a and ((not b) or in c)");
  expect(formatGuard({ type: "named", params: 1 })).toBe("named");
  expect(formatGuardWithParams({ type: "named", params: 1 })).toBe("named(1)");
  expect(formatGuardWithParams({ type: "named", params: { roles: ["a"], n: 2 } })).toBe('named(roles: ["a"], n: 2)');
  expect(formatGuardWithParams({ type: "named", params: () => 1 })).toBe("named");
  for (const name of ["and2", "t", ""]) {
    const renamed = (guard: object): string => formatGuard(Object.defineProperty(guard, "name", { value: name }));
    expect([and, or].map((join) => renamed(join(["a", "b"] as never)))).toEqual(["a and b", "a or b"]);
  }
});
