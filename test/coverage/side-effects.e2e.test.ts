/** docs/reference/GENERATED_TESTS.md, "Side effects": neither the commands nor the written tests let a machine do real work. */
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { afterAll, beforeAll, expect, it } from "vitest";
import { MachineProcess } from "#visualizer/workbench/machine-process";
import { useProject } from "./project.ts";

const { path, write, read, node, quorate, generate } = useProject();
let connections = 0;
const server = createServer((socket) => ((connections += 1), socket.destroy()));
const port = (): number => (server.address() as AddressInfo).port;
const expectNoHarm = (): void => expect([connections, readdirSync(path("data"))]).toEqual([0, ["kept"]]);

const machine = (id: string, top: string, step: string): string => `import { assign, createMachine } from "xstate";
  import harm from "./harm.cjs";
  ${top}
  export const ${id} = createMachine({ id: "${id}", context: { n: 0 }, initial: "a",
    states: { a: { on: { go: { target: "b", actions: assign(() => { ${step}; return { n: 1 }; }) } } }, b: {} } });`;

beforeAll(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  write("data/kept", "");
  write(
    "harm.cjs",
    `const { rmSync, writeFileSync, createWriteStream, promises } = require("node:fs");
    const { execFile, execSync } = require("node:child_process");
    const at = (name) => __dirname + "/data/" + name;
    exports.files = () => {
      rmSync(at("kept"));
      promises.mkdir(at("folder")).then(() => writeFileSync(at("then"), ""));
      createWriteStream(at("stream")).on("error", () => {}).end("x");
      setTimeout(() => writeFileSync(at("timer"), ""));
      process.setMaxListeners(0).once("exit", () => writeFileSync(at("exit"), ""));
      require("node:util").promisify(execFile)("touch", [at("child")]).catch(() => {});
      try { execSync("touch " + at("shell")); } catch {}
    };
    exports.network = () => {
      fetch("http://127.0.0.1:${port()}/?token=secret", { method: "DELETE" });
      require("node:https").get("https://127.0.0.1:${port()}");
      require("node:net").connect(${port()}, "127.0.0.1").end("x");
      require("node:tls").connect(${port()}, "127.0.0.1").write("x");
    };`,
  );
  write("steps.js", machine("steps", "", "harm.files(); harm.network()"));
});
afterAll(() => void server.close());

it("blocks and names what a step does, at once or later, and so does the written test", async () => {
  const { code, text } = await generate("steps.js", "--threshold", "100");
  expect({ code, text }).toMatchObject({ code: 0 });
  for (const call of [
    "fs.rmSync (harm.cjs:5)",
    "fs.writeFileSync",
    "child_process.spawn (harm.cjs:10)",
    "fetch (harm.cjs:14)",
    "http.request",
    "net.connect",
  ])
    expect(text).toContain(`blocked the side effect ${call}`);
  expect(text).not.toContain("secret");
  expect(await node("steps.coverage.test.js")).toMatchObject({ code: 0 });
  expectNoHarm();
});

it.each(["js", "ts"])("blocks what a .%s file does while it loads, and fails a request that it awaits", async (end) => {
  write(`${end}.${end}`, machine(end, `await fetch("http://127.0.0.1:${port()}").catch(() => {}); harm.files();`, ""));
  const named = { code: 0, text: expect.stringContaining(`fetch (${end}.${end}:3)`) };
  expect(await quorate("draw", `${end}.${end}`, "--format", "mermaid")).toEqual(named);
  expect(await generate(`${end}.${end}`)).toEqual(named);
  expectNoHarm();
});

it("does not run the file of an earlier release, which asks for no block", async () => {
  write("old.js", machine("old", "", "harm.files()"));
  await generate("old.js");
  const text = read("old.coverage.test.js").replace(/^\/\/ Fingerprints.*\n/m, "");
  write("old.coverage.test.js", text.replace(/, blockSideEffects: true/, ""));
  expect(await generate("old.js", "--check")).toMatchObject({ code: 1 });
  expectNoHarm();
});

it("blocks what a model's observe does, in the command and in the written test", async () => {
  const model = `import { defineModel } from "quorate/coverage";
    export const model = defineModel(seen, { observe: (context) => (harm.files(), context) });`;
  write("seen.js", machine("seen", "", "") + model);
  expect(await generate("seen.js")).toMatchObject({ code: 0 });
  expectNoHarm();
});

it("blocks them in the process of quorate inspect FILE", async ({ onTestFinished }) => {
  const target = path("steps.js");
  const process = new MachineProcess(target);
  onTestFinished(() => process.end());
  await process.call({ type: "load", machine: "", options: { target, runner: "vitest", conditions: [] } });
  expect((await process.call({ type: "start", saved: null })).simulation?.view.notice).toContain("fs.rmSync");
  expectNoHarm();
});

it("lets them run with --allow-side-effects, in the written test too", async () => {
  write("free.js", machine("free", 'import fs from "node:fs";', 'fs.writeFileSync("log", "ran")'));
  expect(await generate("free.js", "--allow-side-effects")).toEqual({
    code: 0,
    text: expect.not.stringContaining("blocked"),
  });
  write("log", "");
  await node("free.coverage.test.js");
  expect(read("log")).toBe("ran");
});
