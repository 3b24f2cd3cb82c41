/** The calls of plain actions are the same under each runner, and the command keeps the fingerprints current. */
import { existsSync } from "node:fs";
import { expect, it } from "vitest";
import { useProject } from "./project.ts";

const { path, write, read, quorate, generate } = useProject();

const shop = (message = "paid", amount = 5): string => `import { fromPromise, setup } from "xstate";
import * as all from "./outside.mjs";
import router, { api, toast } from "./outside.mjs";
export const shop = setup({
  actors: { pay: fromPromise(() => api.pay(${amount})) },
  actions: { thank: async () => { await api.save(); toast("${message}"); all.toast("again"); router.push("/"); } },
}).createMachine({ id: "shop", initial: "paying",
  states: { paying: { invoke: { src: "pay", onDone: { target: "paid", actions: "thank" } } }, paid: {} } });`;

it.each(["vitest", "node:test"])("under %s, a plain import has the same calls, and makes none", async (runner) => {
  write(
    "outside.mjs",
    `import { writeFileSync } from "node:fs";
    export const toast = () => writeFileSync("touched", ""), api = { save: toast.bind(), pay() {} };
    export default { push: () => toast() };`,
  );
  write("shop.mjs", shop());
  const out = runner.replace(":", "-");
  const { code, text } = await quorate(
    "coverage",
    "shop.mjs",
    "--out",
    out,
    "--runner",
    runner,
    "--allow-side-effects",
  );
  expect({ code, text }).toMatchObject({ code: 0 });
  const file = read(`${out}/shop.coverage.test.mjs`);
  expect(file).toContain('calls: ["await api.save()", ["toast", "paid"], ["toast", "again"], ["router.push", "/"]]');
  expect(file).not.toContain("importSource");
  expect(existsSync(path("touched"))).toBe(false);
});

it("says what was edited, and passes after a regeneration", async () => {
  write("outside.mjs", "export const toast = () => {}, api = { save() {} }; export default { push() {} };");
  write("shop.mjs", shop());
  expect((await generate("shop.mjs")).text).toContain("notes:\n    only --check notices an edit of the actor pay\n");
  for (const [edited, sentence] of [
    [shop("done"), "calls toast('done'); it was toast('paid')"],
    [shop("done", 6), "the actor pay is edited"],
  ] as const) {
    write("shop.mjs", edited);
    expect(await generate("shop.mjs", "--check")).toEqual({ code: 1, text: expect.stringContaining(sentence) });
    expect((await generate("shop.mjs")).code).toBe(0);
    expect((await generate("shop.mjs", "--check")).code).toBe(0);
  }
});

it("writes no constant from outside the file, and --check notices an edit of its declaration", async () => {
  write("token.txt", "file-secret");
  write("config.mjs", 'export const config = { home: process.cwd() }, Kind = { A: "a" }, track = () => {};');
  const client = (url: string): string => `import { createMachine } from "xstate";
    import fs from "node:fs";
    import { config, Kind, track as note } from "./config.mjs";
    const token = fs.readFileSync("token.txt", "utf8"), url = process.env.CLIENT_URL ?? "${url}", path = process.env.PATH;
    export const client = createMachine({ id: "client", on: { go: { actions: ({ event }) => {
      fs.mkdirSync("data"); if (event.kind === Kind.A) note(url, token, config.home, path); } } } });`;
  write("client.mjs", client("/a"));
  const { text } = await generate("client.mjs", "--out", "client");
  expect(text).toContain("only --check notices an edit of the constant url");
  const file = read("client/client.coverage.test.mjs");
  expect(file).toContain('[["fs.mkdirSync", "data"], ["track", "<url>", "<token>", "<config.home>", "<path>"]]');
  write("client.mjs", client("/b"));
  expect(await generate("client.mjs", "--out", "client", "--check")).toEqual({
    code: 1,
    text: expect.stringContaining("the constant url is edited"),
  });
});

it("finds a text for a pattern and a length that a package checks, however deep", async () => {
  write("node_modules/schemas/package.json", '{ "type": "module", "main": "index.js" }');
  const layers = Array.from({ length: 9 }, (_, at) => `const l${at + 1} = (rule, text) => l${at}(rule, text);`);
  write(
    "node_modules/schemas/index.js",
    `const l0 = (rule, text) => (rule.min ? text.length >= rule.min : rule.pattern.test(text)); ${layers.join("")}
    export const check = (rule, text) => l9(rule, text);`,
  );
  write(
    "post.mjs",
    String.raw`import { createMachine } from "xstate";
    import { check } from "schemas";
    const [code, long] = [{ pattern: /^[A-Z]{2}-\d{4}$/ }, { min: 43 }];
    export const post = createMachine({ id: "post", initial: "a", states: { a: { on: { next: { target: "b",
      guard: ({ event }) => check(code, event.zip.trim()) && check(long, event.note.trim()) } } }, b: {} } });`,
  );
  const { code, text } = await quorate("coverage", "post.mjs", "--threshold", "100");
  expect({ code, text }).toEqual({ code: 0, text: expect.not.stringContaining("stub") });
});

it("names a factory beside an exported machine, and tests it by that name", async () => {
  write(
    "two.mjs",
    `import { createMachine } from "xstate";
    export const makeDoor = () => createMachine({ id: "door" }), door = makeDoor();
    export const makeLamp = () => createMachine({ id: "lamp" });`,
  );
  const { text } = await quorate("coverage", "two.mjs");
  expect(text.match(/the machine that .*/g)).toEqual([
    "the machine that makeLamp makes is left out: name it as two.mjs#makeLamp",
  ]);
  expect(await quorate("coverage", "two.mjs#makeLamp")).toEqual({ code: 0, text: expect.stringContaining("lamp: ") });
});
