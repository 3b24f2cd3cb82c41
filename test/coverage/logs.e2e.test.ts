/** docs/reference/FINDINGS.md, "Output": what the tools print in CI has whole names, no secret and no command. */
import { afterEach, expect, it, vi } from "vitest";
import { withoutProgress } from "./progress-lines.ts";
import { useProject } from "./project.ts";

const { write, quorate } = useProject();
const save = (name: string, text: string): void =>
  write(name, `import { assign, createMachine } from "xstate";\n${text}`);
const brief = ["--effort", "0.1"];

afterEach(() => void vi.unstubAllEnvs());

it("reports are the same if secrets are parts of names and paths", async () => {
  save(
    "postgres/reset.js",
    `export default createMachine({ id: "passwordReset", initial: "email", context: { passphrase: null }, states: {
      email: { on: { "admin.changeme": "password" } },
      password: { on: { save: { actions: assign(({ context }) => context.passphrase.text) } } },
      "old password": {} } });`,
  );
  const out = ["--out", "generated", "--runner", "node:test"];
  const reports = async (): Promise<object> => {
    const { text } = await quorate("coverage", "postgres/reset.js", "--json", ...out, ...brief);
    // The cuts are messages, in which the word "coverage" is no name. Only the second run has a file to compare.
    const report = { differences: [], ...JSON.parse(/^\{.*/m.exec(text)?.[0] ?? text), cuts: [] };
    return { report, check: withoutProgress((await quorate("check", "postgres", ...brief)).text) };
  };
  const plain = await reports();
  expect(JSON.stringify(plain)).toContain("generated/passwordReset.coverage.test");
  for (const word of ["password", "passphrase", "postgres", "changeme", "generated", "coverage"])
    vi.stubEnv(`KEY_${word}`, word);
  expect(await reports()).toEqual(plain);
});

it("masks values, messages and computed names beside such a name", async () => {
  const secrets = { A_KEY: "postgres", B_KEY: "hiddenDefault", C_KEY: "hiddenState" };
  for (const [name, value] of Object.entries(secrets)) vi.stubEnv(name, value);
  save(
    "pool.js",
    `export default createMachine({ id: "postgresPool", context: { a: process.env.A_KEY, b: "hiddenDefault" },
      initial: "idle", states: { idle: {}, [process.env.C_KEY]: {} },
      on: { open: { actions: assign(({ context }) => { throw new Error("refused " + context.a); }) } } });`,
  );
  const { text } = await quorate("check", "pool.js", ...brief);
  expect(text).toMatch(/refused \*\*\*.*postgresPool/s);
  expect(text).not.toMatch(/hidden|postgres\b/);
});

it.each([
  ["draw", "--format=svg"],
  ["draw", "--format=mermaid"],
  ["check", ...brief],
  ["coverage", "--init", ...brief],
])("%s %s prints no command of a CI runner", async (command, ...flags) => {
  save(
    "loud.js",
    `const text = "::error::a ##vso[b]\\n ::error::c ##teamcity[d] ##[e]";
      export default (limit) => createMachine({ id: text, initial: "a", context: { limit },
        states: { a: { description: text, on: { [text]: { guard: ({ event }) => event.n > 1 } } }, [text]: {} } });`,
  );
  const { text } = await quorate(command, "loud.js", ...flags);
  expect(text).toContain("teamcity");
  expect(text).not.toMatch(/^\s*::error::|##\w*\[/m);
});
