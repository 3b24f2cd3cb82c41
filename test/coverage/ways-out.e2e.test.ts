/** docs/reference/GENERATED_TESTS.md, "Your project": where the command cannot load what the user means, it says how to go on. */
import { expect, it } from "vitest";
import { useProject } from "./project.ts";

const { write, read, quorate, generate } = useProject();
const machine = (to: string): string => `import { createMachine } from "xstate";
export const door = createMachine({ id: "door", initial: "a", states: { a: { on: { go: "${to}" } }, b: {}, c: {} } });`;

it("tests that fail on the runner's machine do not move to another build", async () => {
  const imports = { "#door": { source: "./src/door.js", default: "./dist/door.js" } };
  write("app/package.json", JSON.stringify({ type: "module", scripts: { test: "vitest run" }, imports }));
  write(
    "app/vitest.config.js",
    'const resolve = { conditions: ["source"] }; export default { resolve, ssr: { resolve } };',
  );
  write("app/src/door.js", machine("b"));
  write("app/dist/door.js", machine("c"));
  write(
    "app/door.model.ts",
    'import { defineModel } from "quorate/coverage"; import { door } from "#door"; export const model = defineModel(door);',
  );
  expect(await quorate("coverage", "app/door.model.ts", "--out")).toEqual({
    code: 1,
    text: expect.stringMatching(/^error: .*loads another machine.*--conditions/m),
  });
  expect(() => read("app/door.coverage.test.ts")).toThrow("ENOENT");
  const { code, text } = await quorate("coverage", "app/door.model.ts", "--out", "--conditions", "source");
  expect({ code, warnings: text.match(/^warning.*/gm) }).toEqual({ code: 0, warnings: null });
  expect(read("app/door.coverage.test.ts")).toContain('{ to: "b" }');
});

it.each(["coverage", "draw"])("%s says how to load a file that needs a browser, and that works", async (command) => {
  const sound = "export const sound = new AudioContext();";
  write("radio.mjs", `${machine("b")}\n${sound}`);
  expect(await quorate(command, "radio.mjs")).toMatchObject({
    code: 1,
    text: expect.stringMatching(/AudioContext.*module of its own/),
  });
  write("sound.mjs", sound);
  write("radio.mjs", `import "./sound.mjs";\n${machine("b")}`);
  expect((await quorate(command, "radio.mjs")).code).toBe(0);
});

it.each([machine("nowhere"), `${machine("b")} const`])(
  "a mistake in the file gets no such advice (%#)",
  async (source) => {
    write("wrong.mjs", source);
    expect(await generate("wrong.mjs")).toMatchObject({
      code: 1,
      text: expect.not.stringContaining("module of its own"),
    });
  },
);
