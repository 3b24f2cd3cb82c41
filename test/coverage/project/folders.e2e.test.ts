/** docs/reference/GENERATED_TESTS.md, "Test runners": the machines of a folder share the programs that a command starts. */
import { expect, it } from "vitest";
import { listedFileOf, machineOf, planOf } from "../chart-source.ts";
import { useProject } from "../project.ts";

const { write, read, node, quorate } = useProject();
const sourceOf = (config: string): string =>
  `import { createMachine } from "xstate"; export const machine = createMachine(${config});`;

it("--check starts vitest once, and blames only the file that fails", async () => {
  write(
    "vitest.config.js",
    'import fs from "node:fs"; fs.appendFileSync("starts", `${process.pid} `); export default {};',
  );
  for (const id of ["a", "b"]) {
    write(`src/${id}.js`, sourceOf(`{ id: "${id}" }`));
    const text = listedFileOf(planOf(machineOf(`{ id: "${id}" }`)));
    write(`src/${id}.coverage.test.js`, text.replace("node:test", "vitest").replace("m.mjs", `${id}.js`));
  }
  const check = () => quorate("coverage", "src", "--out", "src", "--check");
  expect(await check()).toMatchObject({ code: 0 });
  expect(new Set(read("starts").match(/\d+/g)).size).toBe(1);
  write("src/b.coverage.test.js", `${read("src/b.coverage.test.js")}it("breaks", () => null.x);`);
  expect(await check()).toEqual({
    code: 1,
    text: expect.stringMatching(/a.coverage.test.js: 1 test passed[^]*b.coverage.test.js: FAILED/),
  });
});

it("TypeScript files share a compiler", async () => {
  const ids = ["a", "b", "c", "d"];
  for (const id of ids) write(`typed/${id}.ts`, sourceOf(`{ id: "${id}" }`));
  write(
    "count.cjs",
    'let n = 0; process.on("worker", () => n++).on("exit", () => require("fs").writeSync(2, `${n} threads\\n`));',
  );
  const { code, text } = await node("-r", "./count.cjs", "node_modules/quorate/dist/cli/main.js", "check", "typed");
  expect(code).toBe(0);
  expect(Math.max(...(text.match(/\d+(?= threads)/g)?.map(Number) ?? [Infinity]))).toBeLessThan(ids.length);
});
