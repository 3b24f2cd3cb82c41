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
