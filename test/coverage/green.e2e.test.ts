/** docs/reference/GENERATED_TESTS.md: the command passes only if all that it was asked to check was checked. */
import { expect, it } from "vitest";
import { useProject } from "./project.ts";

const { write, read, quorate, generate } = useProject();
const save = (name: string, text: string): void =>
  write(name, `import { createMachine } from "xstate";\nimport { defineModel } from "quorate/coverage";\n${text}`);
const door = (id: string, unlocked = "shut"): string => `createMachine({ id: "${id}", initial: "shut", states: {
  shut: { on: { lock: "locked", push: "open" } }, open: {}, locked: { on: { unlock: "${unlocked}" } } } })`;
const fails = (text: string | RegExp): object => ({ code: 1, text: expect.stringMatching(text) });

it.each([
  ["that is not exported", `export const m = ${door("a")}; defineModel(m, { invariants: {} });`, "does not export"],
  ["with a misspelt option", `export default defineModel(${door("b")}, { invariant: {} });`, 'mean "invariants"'],
  [
    "whose rule names no state",
    `export default defineModel(${door("c")}, { invariants: { a: (now) => !now.matches("opne") } });`,
    /error: .*"opne"/,
  ],
])("a model %s fails", async (_, text, message) => {
  save("model.js", text);
  expect(await quorate("coverage", "model.js", "--effort", "0.1")).toEqual(fails(message));
});

it("a failed --check prints the changes and the command, and a file without its assertions fails", async () => {
  save("door.js", `export default ${door("door")};`);
  expect((await generate("door.js")).code).toBe(0);
  save("door.js", `export default ${door("door", "open")};`);
  const { code, text } = await generate("door.js", "--check", "--threshold", "100");
  expect({ code, text }).toEqual(fails(/"unlock" in locked goes to open.*again with `quorate coverage door.js/s));
  expect(text).not.toContain("%");
  save("door.js", `export default ${door("door")};`);
  write("door.coverage.test.js", read("door.coverage.test.js").replace('"unlock", { to: "shut" }', '"unlock"'));
  expect(await generate("door.js", "--check")).toEqual(fails("edited by hand"));
});

it("the conditions of an imported helper count, and those of a package do not", async () => {
  const others = Array.from({ length: 20 }, (_, n) => `if (value.retired === ${n}) return true;`).join("\n");
  write("node_modules/made-up-checks/index.js", `exports.isBlank = (value) => { ${others} return !value.id; };`);
  write("rules.js", "export const isUrgent = (size) => size > 5 || Math.PI < size - 900;");
  save(
    "parcel.js",
    `import { isBlank } from "made-up-checks"; import { isUrgent } from "./rules.js";
    export default createMachine({ on: { scan: { guard: ({ event }) => !isBlank(event) && isUrgent(event.size) } } });`,
  );
  const { text } = await quorate("coverage", "parcel.js");
  expect(text).toContain("[Math.PI < size - 900] = true: no payload");
  expect(text).not.toMatch(/\[value|\[!isBlank\(event\)\] =|\[isUrgent\(event.size\)\] =/);
});
