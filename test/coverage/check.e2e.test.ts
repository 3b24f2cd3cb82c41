/** docs/guides/CHECK.md, through the command; and the files of ordinary projects, in all commands that load charts. */
import { readdirSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import type { MachineCheck } from "#coverage/project/check";
import { MachineProcess } from "#visualizer/workbench/machine-process";
import { useProject } from "./project.ts";

const { path, write, read, node, quorate, generate } = useProject();
const save = (name: string, text: string): void =>
  write(
    name,
    `import { assign, createMachine, raise } from "xstate"; import { defineModel } from "quorate/coverage";\n${text}`,
  );
const ends = (code: number, text: string | RegExp = "") => ({ code, text: expect.stringMatching(text) });
const check = (...args: string[]) => quorate("check", ...args, "--effort", "0.1");
const lamp =
  'export const lamp = createMachine({ id: "lamp", initial: "off", states: { off: { on: { press: "on" } }, on: {} } });';
const basket = `export const basket = createMachine({ id: "basket", context: { list: [] }, on: {
  clear: { actions: assign({ list: null }) },
  size: { actions: assign({
    n: ({ context }) => context.list.length }) },
  reset: { actions: () => {
    assign({ list: [] }); } } } });`;

it("gives each finding its line, writes nothing, and plays a sequence in the inspector", async () => {
  save("src/shop/basket.ts", `${lamp} ${basket}`);
  save("src/old/broken.ts", "createMachine({");
  const { code, text } = await check("src/**/*.{ts,js}", "!src/old", "--json");
  const { findings } = JSON.parse(text).machines.find(({ machine }: { machine: string }) => machine === "basket");
  expect(code).toBe(1);
  expect(findings).toMatchObject([
    { kind: "crash", certainty: "confirmed", file: "src/shop/basket.ts", line: 5, sequence: { steps: { length: 2 } } },
    { kind: "discarded-action", line: 7 },
  ]);
  expect(readdirSync(path("src/shop"))).toEqual(["basket.ts"]);
  const target = path("src/shop/basket.ts");
  const process = new MachineProcess(target);
  onTestFinished(() => process.end());
  await process.call({
    type: "load",
    machine: "",
    options: { target, runner: "vitest", conditions: [], finding: findings[0].id },
  });
  expect((await process.call({ type: "start", saved: null })).simulation?.view).toMatchObject({
    context: { list: null },
    violations: [expect.stringMatching(/size crashes/)],
    blocked: [{ label: "size", problem: expect.stringMatching(/^throws: /) }],
  });
  expect(await check("src/old")).toEqual(ends(1, "1 not checked"));
  expect(await check("none/*.ts")).toEqual(ends(2, "matches none"));
});

it("accepts a finding only with its kind and a reason, and coverage only mentions findings", async () => {
  const accept = (first: string, second: string): void =>
    save("basket.js", basket.replace("    n:", `// quorate-accept ${first}\nn:`) + ` // quorate-accept ${second}`);
  accept("crash:", "crash: wrong kind");
  expect(await check("basket.js")).toEqual(ends(1, "2 confirmed"));
  expect(await quorate("coverage", "basket.js", "--effort", "0.1")).toEqual(ends(0, "basket.js:6: confirmed crash"));
  accept("crash: never cleared", "discarded-action: unused");
  expect(await check("basket.js", "--strict")).toEqual(ends(0, /because never cleared.*2 accepted/s));
});

it("fails for a possible finding only with --strict, and keeps names from forging annotations", async () => {
  save("a,b.js", 'export default createMachine({ invoke: { src: "x\\n::error::100%" } });');
  vi.stubEnv("GITHUB_ACTIONS", "true").stubEnv("GITHUB_WORKSPACE", ".");
  onTestFinished(() => void vi.unstubAllEnvs());
  const { code, text } = await check("a,b.js");
  expect(code).toBe(0);
  expect(text.match(/^\s*::.*/gm)).toEqual([
    expect.stringMatching(/^::warning file=a%2Cb.js,line=\d,title=possible rejection::if x%0A::error::100%25/),
  ]);
  expect(await check("a,b.js", "--strict")).toEqual(ends(1, "::error file="));
});

it("never drops rules: those of a machine that does not load, of a second model, or of one that is not exported", async () => {
  save("lamp.js", lamp);
  save(
    "lost.js",
    'import "./lamp.js"; export const lost = createMachine({ id: process.env.NO_SUCH_VARIABLE.trim() });',
  );
  save("rules.js", 'import { lost } from "./lost.js"; export const rules = defineModel(lost, { invariants: {} });');
  for (const command of ["check", "coverage"])
    expect(await quorate(command, "rules.js")).toEqual(ends(1, "did not load"));
  const dark = 'defineModel(lamp, {\nalwaysReachable: { dark: (now) => now.matches("off") } })';
  save("two.js", `${lamp} export const a = ${dark}, b = defineModel(lamp, { invariants: {} });`);
  save("hidden.js", `${lamp} ${dark};`);
  expect(await check("two.js", "hidden.js")).toEqual(
    ends(1, /two.js:3: confirmed always-reachable.*does not export its model/s),
  );
  expect(await quorate("coverage", "two.js#a")).toEqual(ends(1, '"dark" is violated'));
});

it("reports a start that never ends", async () => {
  save(
    "spin.js",
    'export const spin = createMachine({ initial: "a", states: { a: { always: "b" }, b: { always: "a" } } });',
  );
  expect(await check("spin.js")).toEqual(ends(1, "confirmed endless-loop"));
});

it("writes a test for a step invariant, which passes once the chart is corrected", async () => {
  save(
    "step.js",
    `${lamp} export const rules = defineModel(lamp, { stepInvariants: { toggles: (a, _, b) => a.value !== b.value } });`,
  );
  expect(await generate("step.js")).toEqual(ends(1, '"toggles" is violated'));
  expect(await node("lamp.coverage.test.js")).toEqual(ends(1, '"toggles" returned false'));
  write("step.js", read("step.js").replace("on: {}", 'on: { on: { press: "off" } }'));
  expect(await node("lamp.coverage.test.js")).toEqual(ends(0));
});

it("loads a file with loggers, a subprocess and `self`, and keeps the output clean", async () => {
  save(
    "noisy.js",
    `import pino from "pino"; import { execSync } from "node:child_process";
    pino().info("noise"); process.stdout.write("noise"); self.addEventListener("message", () => {});
    pino({ transport: { target: "pino/file", options: { destination: "made.log" } } }).info("noise");
    export const version = execSync("echo > made.txt").toString().trim();
    ${lamp.replaceAll("lamp", "noisy")}`,
  );
  for (const result of [await quorate("draw", "noisy.js", "--format", "mermaid"), await generate("noisy.js")]) {
    expect(result).toEqual(ends(0, "the chart may differ"));
    expect(result.text).not.toContain("noise");
  }
  expect(readdirSync(path(".")).filter((name) => name.startsWith("made"))).toEqual([]);
});

it("writes the call of a method so that it passes noUncheckedIndexedAccess", async () => {
  write(
    "typed/till.ts",
    `import { createMachine } from "xstate";
    export class Till { private toMachine() { return createMachine({ id: "till", on: { ring: {} } }); } }`,
  );
  const compilerOptions = {
    strict: true,
    noUncheckedIndexedAccess: true,
    module: "nodenext",
    noEmit: true,
    skipLibCheck: true,
    types: [],
  };
  write("typed/tsconfig.json", JSON.stringify({ compilerOptions }));
  expect(await quorate("coverage", "typed/till.ts", "--out", "typed", "--runner", "vitest")).toEqual(ends(0));
  expect(await node("node_modules/typescript/bin/tsc", "-p", "typed")).toEqual({ code: 0, text: "" });
});

it("prints the reports that the guide shows", async () => {
  const text = read("node_modules/quorate/docs/guides/CHECK.md");
  for (const [, name = "", code = ""] of text.matchAll(/^```js (\S+)\n(.*?)^```/gms)) write(name, code);
  const [, report = "no report"] = /^```text report\n(.*?)^```/ms.exec(text) ?? [];
  expect(await quorate("check", "call.mjs")).toEqual({ code: 1, text: expect.stringContaining(report) });
  expect(await check("call.rules.mjs")).toEqual(
    ends(1, /confirmed step-invariant.*confirmed always-reachable.*3 confirmed/s),
  );
});

it("skips the tests in a shell's glob, names unchecked machines, and masks secrets", async () => {
  save(
    "keyed.js",
    `${basket.replace("list: []", 'list: [], a: process.env.API_KEY, b: "pg://u:hunter2@db"')} createMachine({});`,
  );
  save("keyed.test.js", 'throw new Error("ran");');
  vi.stubEnv("API_KEY", "hunter2hunter2");
  onTestFinished(() => void vi.unstubAllEnvs());
  const { text } = await check("keyed.js", "keyed.test.js");
  expect(text).toMatch(/a: "\*\*\*".*further machines.*keyed.test.js is skipped/s);
  expect(text).not.toContain("hunter2");
});

it("does not confirm a crash that a variable may cause, because it is not set", async () => {
  save(
    "rows.js",
    `const env = process.env; const rows = Number(env.NO_SUCH_VARIABLE);
    export default createMachine({ on: { go: { actions: assign({ grid: () => Array(rows) }) } } });`,
  );
  expect(await check("rows.js")).toEqual(ends(0, /possible crash.*not set: process.env.NO_SUCH_VARIABLE/s));
});

it("keeps apart the lines, comments and ids of machines without an id that share their states", async () => {
  const twin = (more = ""): string => `createMachine({ initial: "a", states: { a: {${more}}, lost: {} } });`;
  save(
    "twins.js",
    `export const a = ${twin()} // quorate-accept unreachable: only here
    export const b = ${twin()}
    const inner = ${twin()}
    const child = ${twin('tags: "child"')}
    const provided = inner.provide({}); export { provided as c };
    export const d = createMachine({ invoke: { src: child, onError: {} } });`,
  );
  const { machines } = JSON.parse((await check("twins.js", "--json")).text) as { machines: MachineCheck[] };
  const findings = machines.flatMap((one) => one.findings).filter(({ kind }) => kind === "unreachable");
  expect(findings.map(({ line }) => line)).toEqual([2, 3, 4, 5]);
  expect(findings.flatMap(({ accepted }) => accepted ?? [])).toEqual(["only here"]);
  expect(new Set(findings.map(({ id }) => id)).size).toBe(4);
});

it("gives machines with the same id their own findings, and the inspector plays each on its machine", async () => {
  const twin = (name: string): string => basket.replace("basket", name).replace("list: []", `list: [], of: "${name}"`);
  save("same/one/basket.js", `${twin("a")} ${twin("b")} export default b;`);
  save("same/two/basket.js", twin("a"));
  const text = (await check("same")).text + (await check("same/one/basket.js#b")).text;
  const plays = [...text.matchAll(/quorate inspect '?([^\s']+)'? --finding (\S+)/g)];
  expect(new Set(plays.slice(0, 3).map(([, , id]) => id)).size).toBe(3);
  for (const [, file = "", finding = ""] of [plays[1]!, plays[3]!]) {
    const target = path(file);
    const process = new MachineProcess(target);
    onTestFinished(() => process.end());
    await process.call({ type: "load", machine: "", options: { target, runner: "vitest", conditions: [], finding } });
    const { simulation } = await process.call({ type: "start", saved: null });
    expect(simulation?.view).toMatchObject({ context: { list: null, of: "b" } });
  }
});

it("names the guards without an implementation, and takes a near miss for a possible crash", async () => {
  save(
    "guards.js",
    `import { not } from "xstate"; export default createMachine({ on: {
      go: { guard: not({ type: "isOK" }) },
      pay: { guard: "hasCredit" }, stay: { guard: "isOk" } } }, { guards: { isOk: () => true } });`,
  );
  expect(await check("guards.js", "--verbose")).toEqual(
    ends(0, /guards.js:3: possible crash.*did you mean "isOk".*"hasCredit" has no implementation.*, 1 possible/s),
  );
});

it("says why a comment does not accept a finding", async () => {
  save(
    "hints.js",
    `export default createMachine({ initial: "a", states: { a: {},
      b: {}, // quorate-accept unreachble: later
      c: {}, /* quorate-accept unreachable: */
      d: {}, // quorate-accept unreachable
      e: {}, // quorate-accept: later
      f: {} } });`,
  );
  const { text } = await check("hints.js");
  expect(text.match(/(?<=not accepted: the comment ).*(?=; write "quorate-accept unreachable: REASON")/g)).toEqual([
    'names the kind "unreachble"',
    "has no reason after a colon",
    "has no reason after a colon",
    "names no kind",
  ]);
});

it("checks a machine that has the states of another one's model, and a modelled machine only once", async () => {
  const twin = (name: string, user: string) =>
    `export const ${name} = createMachine({ context: { user: ${user} }, initial: "idle", states: { done: {},
      idle: { on: { go: { target: "done", guard: ({ context }) => context.user.ok } } } } });`;
  save("twins/good.ts", twin("good", "{ ok: true }"));
  save("twins/bad.ts", twin("bad", "null"));
  save(
    "twins/rules.ts",
    `import { good } from "./good.ts"; ${twin("beside", "null")}
    export const rules = defineModel(good, { invariants: { "has a user": ({ context }) => !!context.user } });`,
  );
  expect(await check("twins")).toEqual(ends(1, "3 machines: 2 confirmed"));
});
