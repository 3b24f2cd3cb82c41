/** docs/reference/FINDINGS.md, "Output": no value of the environment reaches a test, a report, a finding or a recording. */
import fc from "fast-check";
import { afterEach, expect, it, vi } from "vitest";
import { useProject } from "./project.ts";

const { write, read, quorate, generate } = useProject();

afterEach(() => void vi.unstubAllEnvs());

/** The letters occur in no word of a report. */
const valueOf = (length: number): string =>
  `q${fc.sample(fc.string({ unit: fc.constantFrom("j", "k", "v", "w", "x", "z"), minLength: length - 1, maxLength: length - 1 }), 1)[0]}`;

it("whatever the variable's name, the value's length, and the module that reads it", async () => {
  const values = { A: valueOf(3), B: valueOf(5), C: valueOf(7), D: valueOf(30), VITE_E: valueOf(4), PIN: "90417" };
  for (const [name, value] of Object.entries(values)) vi.stubEnv(name, value);
  write("node_modules/made-up-settings/index.js", "exports.setting = (name) => process.env[name.toUpperCase()];");
  write(
    "hook.ts",
    `import { env } from "node:process";
    import { setting } from "made-up-settings";
    import { defineModel } from "quorate/coverage";
    import { assign, createMachine } from "xstate";
    const { B } = env;
    const hook = createMachine({
      id: "hook", initial: "idle",
      context: { a: setting("a"), b: [B], url: "https://example.org/" + process.env.D, pin: Number(env.PIN), e: import.meta.env.VITE_E },
      states: {
        idle: { description: "posts to " + env.D, on: {
          post: { target: "sent", actions: [assign({ c: () => "Bearer " + process.env.C }), { type: "mail", params: { B } }] },
          login: { guard: ({ context, event }) => event.word === context.a, target: "sent" },
          fail: { actions: assign(({ context }) => { throw new Error("refused " + context.a + " " + context.pin); }) },
        } },
        sent: {},
      },
    });
    export const model = defineModel(hook, { invariants: { stays: (now) => now.matches("idle") || now.context.a } });`,
  );
  const brief = ["--effort", "0.1"];
  const results = [
    await generate("hook.ts"),
    await quorate("coverage", "hook.ts", "--report", "recording", ...brief),
    await quorate("coverage", "hook.ts", "--json", ...brief),
    await quorate("check", "hook.ts", "--verbose", ...brief),
  ];
  expect(results.map(({ code }) => code)).toEqual([1, 1, 1, 1]);
  const file = read("hook.coverage.test.mjs");
  expect(file).toContain("a: anything");
  expect(results[3]?.text).toContain("refused *** ***");
  for (const text of [file, ...results.map((result) => result.text)])
    for (const value of Object.values(values)) expect(text).not.toContain(value);
});

it("a state that has its name from the environment gets no test file", async () => {
  const name = valueOf(6);
  vi.stubEnv("STAGE", name);
  write(
    "stage.js",
    `import { createMachine } from "xstate";
    export default createMachine({ id: "stage", initial: "a", states: { a: { on: { go: process.env.STAGE } }, [process.env.STAGE]: {} } });`,
  );
  const { code, text } = await generate("stage.js");
  expect({ code, text }).toEqual({ code: 1, text: expect.stringContaining('the name "***" in the chart') });
  expect(() => read("stage.coverage.test.js")).toThrow("ENOENT");
});

it("a variable that nothing reads, a switch and a value in the source are compared as usual", async () => {
  for (const [name, value] of Object.entries({ UNREAD: "42", DEBUG: "true", LEVEL: "info" })) vi.stubEnv(name, value);
  write(
    "plain.js",
    `import { createMachine } from "xstate";
    const { DEBUG, LEVEL = "info" } = process.env;
    export default createMachine({ id: "plain", context: { n: 6 * 7, DEBUG, LEVEL } });`,
  );
  expect((await generate("plain.js")).code).toBe(0);
  expect(read("plain.coverage.test.js")).toContain('n: 42, DEBUG: "true", LEVEL: "info"');
});

const machine = (name: string, config: string, constants = ""): void =>
  write(
    `${name}.js`,
    `import { assign, createMachine, enqueueActions, fromPromise } from "xstate";
    const { env } = process; ${constants}
    export default createMachine({ id: "${name}", ${config} });`,
  );

it.each([
  ["in the guard", "late", "process.env.REGION", ""],
  ["while the file loads", "early", "region", "const region = env.REGION;"],
])("a guard that compares a payload with a variable, read %s, is stubbed", async (_, name, operand, constants) => {
  const value = valueOf(7);
  vi.stubEnv("REGION", value);
  const go = `{ guard: ({ event }) => event.place === ${operand}, target: "b" }`;
  machine(name, `initial: "a", states: { a: { on: { go: ${go} } }, b: {} }`, constants);
  expect(await generate(`${name}.js`)).toEqual({ code: 0, text: expect.stringContaining("1 only through stubs") });
  expect(read(`${name}.coverage.test.js`)).not.toContain(value);
});

it("the items of a list, a padded number and the id of a spawned actor are hidden", async () => {
  const [first, second, id] = [valueOf(4), valueOf(5), valueOf(6)];
  for (const [name, value] of Object.entries({ ADMINS: `${first},${second}`, PIN: "090417", JOB: id }))
    vi.stubEnv(name, value);
  const go = "enqueueActions(({ enqueue }) => enqueue.spawnChild(fromPromise(() => fetch()), { id: env.JOB }))";
  machine("parts", `context: { admins: env.ADMINS.split(","), pin: Number(env.PIN) }, on: { go: { actions: ${go} } }`);
  expect((await generate("parts.js")).code).toBe(0);
  const { text } = await quorate("check", "parts.js", "--effort", "0.1");
  expect(text).toContain("*** fails with");
  for (const value of [first, second, id, "90417"]) expect(read("parts.coverage.test.js") + text).not.toContain(value);
});

it.each([
  ["an action", "action", "actions: enqueueActions(({ enqueue }) => enqueue({ type: env.NAME }))"],
  ["a field of a payload", "field", "guard: ({ event }) => event.headers[env.NAME] === true"],
])("%s that has its name from the environment gets no test file", async (_, name, transition) => {
  vi.stubEnv("NAME", valueOf(6));
  machine(name, `on: { go: { ${transition} } }`);
  expect(await generate(`${name}.js`)).toEqual({ code: 1, text: expect.stringContaining('the name "***"') });
  expect(() => read(`${name}.coverage.test.js`)).toThrow("ENOENT");
});

it("a delay from the environment is no name", async () => {
  vi.stubEnv("TIMEOUT_MS", "5000");
  machine("delay", 'initial: "a", states: { a: { after: { [Number(env.TIMEOUT_MS)]: "b" } }, b: {} }');
  expect((await generate("delay.js")).code).toBe(0);
  expect(read("delay.coverage.test.js")).toContain('advance(5000, { to: "b" })');
});

it("a small number in the environment takes no limit and no count out of the tests", async () => {
  machine(
    "count",
    `context: { qty: 0, max: Number(env.RETRIES ?? 5) },
    on: { order: { guard: ({ event }) => event.qty > 2, actions: assign({ qty: ({ event }) => event.qty }) } }`,
  );
  vi.stubEnv("RETRIES", "3");
  expect((await generate("count.js")).code).toBe(0);
  const file = read("count.coverage.test.js");
  expect(file).toContain("max: anything");
  expect(file).toContain('send("order:qty 3", { now: { qty: 3 } })');
  // This changes the file that the command would write, so --check judges the values of the present one.
  vi.stubEnv("RETRIES", "2");
  expect((await generate("count.js", "--check")).code).toBe(0);
});

it("a machine's file can clone the environment", async () => {
  const value = valueOf(9);
  vi.stubEnv("HOOK", value);
  machine("cloned", "context: { hook: structuredClone(process.env).HOOK }");
  expect((await generate("cloned.js")).code).toBe(0);
  expect(read("cloned.coverage.test.js")).toContain("hook: anything");
});

it("the report says that a limit from the environment has no test", async () => {
  vi.stubEnv("MAX_SIZE", "2719");
  machine("limit", "on: { upload: { guard: ({ event }) => event.size <= max } }", "const max = Number(env.MAX_SIZE);");
  expect((await generate("limit.js")).text).toContain("no test sends a value from the environment as size");
  expect(read("limit.coverage.test.js")).not.toContain("2719");
});

const hex = 'Buffer.from(env.WORD).toString("hex")';
/** Each of these makes a value from the variables, in a way that the tool has no knowledge of. */
const derivations = [
  "btoa(env.USER_NAME + ':' + env.WORD)",
  hex,
  "Buffer.from(env.ENCODED, 'base64').toString()",
  "[...env.WORD].reverse().join('')",
  "createHash('sha256').update(env.WORD).digest()",
  "new Date(env.ENDS).toISOString()",
  "new URL('?k=' + btoa(new URL(env.DB).password + '!'), 'https://example.org')",
  "JSON.parse(env.JSON).db.pin * 3",
  `({ [${hex}]: true })`,
];

it("the tests hold nothing that is made from a variable, so they pass with other values", async () => {
  const fields = (prefix: string): string => derivations.map((code, at) => `${prefix}${at}: ${code}`).join();
  write(
    "settings.js",
    `import { createHash } from "node:crypto"; const { env } = process;
    if (!env.DB.startsWith("postgres" + "://")) process.exit(1);
    export const early = { ${fields("early")} }, late = () => ({ ${fields("late")} }), pin = Number(env.PIN);
    export const isLive = env.WORD.startsWith("q"), signature = ${hex};`,
  );
  write(
    "derived.js",
    `import { assign, createMachine } from "xstate";
    import { early, isLive, late, pin, signature } from "./settings.js";
    export default createMachine({ id: "derived", initial: "off", context: { ...early, signature, plain: 6 * 7 }, states: {
      off: { on: { start: { guard: () => isLive, target: "on" } } },
      on: { on: {
        read: { actions: [assign(late), { type: "log", params: late }] },
        enter: { guard: ({ event }) => event.pin > pin * 2, target: "off" },
        sign: { guard: ({ event }) => event.text === "signed " + signature, target: "off" },
        count: { guard: ({ event }) => event.n === 1234, target: "off" },
      } },
    } });`,
  );
  const drawVariables = (year: number) => {
    const [PIN, pin] = fc.sample(fc.integer({ min: 100_000, max: 999_999 }), 2).map(String);
    const variables = {
      USER_NAME: valueOf(5),
      WORD: valueOf(12),
      ENCODED: btoa(valueOf(12)),
      ENDS: `${year}-07-19`,
      DB: `postgres://me:${valueOf(9)}@db/shop`,
      JSON: `{"db":{"pin":${pin}}}`,
      PIN,
    };
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    return variables;
  };
  const { PIN, WORD } = drawVariables(2031);
  expect(await generate("derived.js")).toEqual({ code: 0, text: expect.any(String) });
  const file = read("derived.coverage.test.js");
  const hidden = derivations.flatMap((_, at) => [`early${at}: anything`, `late${at}: anything`]);
  for (const part of ["plain: 42", "n: 1234", ...hidden]) expect(file).toContain(part);
  for (const near of [-1, 0, 1]) expect(file).not.toContain(`pin: ${Number(PIN) * 2 + near}`);
  expect(file).not.toContain(Buffer.from(WORD).toString("hex"));
  drawVariables(2047);
  expect(await generate("derived.js", "--check")).toEqual({ code: 0, text: expect.any(String) });
});

it("a variable that only a step reads is altered too, and so is one in a model's payload", async () => {
  vi.stubEnv("WORD", valueOf(12));
  machine("step", `on: { go: { actions: assign({ word: () => ${hex} }) } }`);
  write(
    "modelled.js",
    `import { assign, createMachine } from "xstate";
    import { defineModel } from "quorate/coverage";
    const machine = createMachine({ id: "modelled", on: { go: { actions: assign({ word: ({ event }) => btoa("a" + event.word) }) } } });
    export default defineModel(machine, { events: { go: { default: { word: process.env.WORD } } } });`,
  );
  for (const name of ["step", "modelled"]) {
    expect((await generate(`${name}.js`)).code).toBe(0);
    expect(read(`${name}.coverage.test.js`)).toContain("word: anything");
  }
});

it("a name that is made from a variable gets no test file", async () => {
  vi.stubEnv("WORD", valueOf(12));
  machine("named", `initial: "a", states: { a: { on: { go: "x" + ${hex} } }, ["x" + ${hex}]: {} }`);
  expect(await generate("named.js")).toEqual({ code: 1, text: expect.stringContaining('the name "***"') });
});

it("a machine that reads no variable is loaded once, and a second run changes no variable", async () => {
  const count = 'globalThis.loads = (globalThis.loads ?? 0) + 1; process.stderr.write("load " + loads + "\\n");';
  machine("once", "", count);
  expect((await quorate("coverage", "once.js")).text.match(/load \d/g)).toEqual(["load 1"]);
  vi.stubEnv("WORD", valueOf(12));
  const guard = "() => env.COPY === env.WORD";
  machine(
    "twice",
    `initial: "a", states: { a: { on: { go: { guard: ${guard}, target: "b" } } }, b: {} }`,
    `env.COPY = env.WORD; ${count}`,
  );
  const { text } = await generate("twice.js");
  expect(text.match(/load \d/g)).toEqual(["load 1", "load 2"]);
  expect(read("twice.coverage.test.js")).toContain('send("go", { to: "b" })');
});
