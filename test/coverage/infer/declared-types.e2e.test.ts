/** docs/reference/GENERATED_TESTS.md, "Types": the compiler gives the types, and no payload contradicts them. */
import { mkdirSync, symlinkSync } from "node:fs";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { useProject } from "../project.ts";

const { path, write, read, node, quorate, generate } = useProject();

const { type: drawnType } = fc.letrec<{ type: string }>((tie) => ({
  type: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(
      ..."string number boolean bigint true Date Error Set<string> Map<string,number> Role Id Person".split(" "),
      ...['"a" | "b"', "-1 | 2", "`sku-${number}`", "(() => void)", "Inferred<typeof schema>"],
    ),
    tie("type").map((one) => `(${one})[]`),
    tie("type").map((one) => `${one} | null`),
    tie("type").map((one) => `Record<string, ${one}>`),
    tie("type").map((one) => `Record<"x" | "y", ${one}>`),
    tie("type").map((one) => `Box<${one}>`),
    fc.tuple(tie("type"), tie("type")).map(([a, b]) => `{ a: ${a}; b?: ${b} }`),
    fc.tuple(tie("type"), tie("type")).map(([a, b]) => `[${a}, ${b}]`),
    fc.tuple(tie("type"), tie("type")).map(([a, b]) => `{ kind: "a"; a: ${a} } | { kind: "b"; b: ${b} }`),
  ),
}));

const shared = `export enum Role { Guest, Owner }
  export type Id = string & { readonly brand?: "id" };
  export interface Person { name: string; role: Role; boss?: Person }
  export interface Box<T> { content: T }
  export const schema = { parse: () => ({ size: 1, tags: ["a"] }) };
  export type Inferred<S> = S extends { parse(): infer T } ? T : never;`;

describe.each(["typescript", "typescript-5"])("with the package %s", (name) => {
  const save = (file: string, text: string): string => {
    write(`${name}/${file}`, text);
    return `${name}/${file}`;
  };

  it("no payload contradicts a drawn type, whatever the machine compares it with", async () => {
    mkdirSync(path(`${name}/node_modules`), { recursive: true });
    symlinkSync(path(`node_modules/${name}`), path(`${name}/node_modules/typescript`));
    // The alias stands in a referenced configuration, as in Vite's template, which is not strict here.
    save("tsconfig.json", '{ "files": [], "references": [{ "path": "./tsconfig.app.json" }] }');
    const compilerOptions = { strict: false, module: "preserve", types: [], paths: { "~/*": ["./src/*"] } };
    save("tsconfig.app.json", JSON.stringify({ compilerOptions, include: ["src"] }));
    save("src/shared.ts", shared);
    const types = ['{ kind: "a"; card: string } | { kind: "b"; cash: number }', ...fc.sample(drawnType, 12)];
    const payloads = `import type { Box, Id, Inferred, Person, Role, schema } from "~/shared";
      type Payloads = { ${types.map((type, at) => `e${at}: { value: ${type} }`).join("; ")} };`;
    const file = save(
      "src/drawn.ts",
      `import { assign, setup } from "xstate"; ${payloads}
      const isOdd = (value: any) => value === null || value === 0 || value === "b" || value?.kind === "b" || !value;
      export const drawn = setup({ types: { events: {} as { [K in keyof Payloads]: { type: K } & Payloads[K] }[keyof Payloads] } })
        .createMachine({ on: { ${types.map((_, at) => `e${at}: [{ guard: ({ event }) => isOdd(event.value) }, { actions: assign({ last: ({ event }) => event.value }) }]`).join()} } });`,
    );
    const { text } = await quorate("coverage", file, "--init", "--effort", "0.1");
    const [events = ""] = /^  events: [^]*?^  \},/m.exec(text) ?? [];
    for (const at of types.keys()) expect(events || text).toContain(` e${at}: `);
    save(
      "src/verdict.ts",
      `${payloads}
      type Cases<T> = Record<string, T | ((args: any) => T)>;
      declare function fits<T extends { events: { [K in keyof Payloads]: Cases<Payloads[K]> } }>(model: T): void;
      fits({ ${events} });`,
    );
    expect(events).toMatch(/\{ kind: "b", cash: \d+ \}/);
    save("verdict.json", '{ "extends": "./tsconfig.app.json", "include": ["src/verdict.ts"] }');
    const verdict = await node("node_modules/typescript/bin/tsc", "-p", `${name}/verdict.json`, "--strict", "--noEmit");
    expect({ ...verdict, types, events }).toEqual({ code: 0, text: "", types, events });
  });

  it("each machine of a file has its own input and results, and a factory its arguments", async () => {
    save(
      "src/many/pair.ts",
      `import { assign, createMachine, fromPromise, setup } from "xstate";
      // Positions count characters: ${"ü🙂".repeat(100)}
      const wave = setup({ types: { input: {} as { devices: number }, output: {} as { sent: boolean } } }).createMachine({
        id: "wave", context: ({ input }) => ({ ...input }) });
      export const rollout = setup({ types: { input: {} as { from: "v1" } }, actors: { wave } }).createMachine({
        id: "rollout", context: ({ input }) => ({ ...input }),
        invoke: { src: "wave", input: { devices: 3 }, onDone: { actions: assign({ result: ({ event }) => event.output }) } } });`,
    );
    save(
      "src/many/made.ts",
      `import { assign, createMachine, fromPromise } from "xstate";
      const load = fromPromise(async () => ({ rows: 1 }));
      export function makeQuiz(timeouts: { round: number }, level: "hard") {
        return createMachine({ id: "quiz", context: { level }, after: { round: {} },
          invoke: { id: "load", src: load, onDone: { actions: assign({ page: ({ event }) => event.output }) } },
        }, { delays: { round: timeouts.round } });
      }`,
    );
    const { code, text } = await generate(`${name}/src/many`);
    expect({ code, text }).toEqual({ code: 0, text: expect.not.stringContaining("as for JavaScript") });
    const tests = (machine: string): string => read(`${name}/src/many/${machine}.coverage.test.mjs`);
    expect(tests("rollout")).toContain('input: { from: "v1" }');
    expect(tests("rollout")).toContain("done: { sent: true }");
    expect(tests("rollout.wave")).toMatch(/input: \{ devices: \d+ \}/);
    expect(tests("quiz")).toMatch(/makeQuiz\(\{ round: \d+ \}, "hard"\)/);
    expect(tests("quiz")).toMatch(/done: \{ rows: \d+ \}/);
  });
});

it("a rule is broken by a null that the type allows, and by no other", async () => {
  const request = (id: string, type: string): string => `export const ${id} = defineModel(setup({
    types: { events: {} as { type: "approve"; by: ${type} } } }).createMachine({ id: "${id}", context: { by: "" },
    on: { approve: { actions: assign({ by: ({ event }) => event.by }) } } }),
    { invariants: { named: (now) => now.context.by !== null } });`;
  const head = 'import { assign, setup } from "xstate"; import { defineModel } from "quorate/coverage";';
  write("rules.ts", head + request("strict", "string") + request("loose", "string | null"));
  const { text } = await quorate("check", "rules.ts", "--json", "--effort", "0.1");
  const { machines } = JSON.parse(text) as { machines: { machine: string; findings: { kind: string }[] }[] };
  const kinds = machines.map(({ machine, findings }) => [machine, findings.map(({ kind }) => kind)]);
  expect(Object.fromEntries(kinds)).toEqual({ strict: [], loose: ["invariant"] });
});

it("without a usable compiler, payloads are guessed and the report says so, unless the machine is JavaScript", async () => {
  write("old/node_modules/typescript/package.json", '{ "version": "4.9.5" }');
  const source = `import { createMachine } from "xstate";
    export default createMachine({ on: { go: { guard: ({ event }) => event.n > 3 } } });`;
  for (const file of ["old/typed.ts", "old/plain.js"]) write(file, source);
  const notice = /payloads are guessed as for JavaScript.*4\.9\.5/;
  for (const command of ["coverage", "check"])
    expect(await quorate(command, "old/typed.ts")).toEqual({ code: 0, text: expect.stringMatching(notice) });
  expect(await quorate("coverage", "old/plain.js")).toEqual({ code: 0, text: expect.not.stringMatching(notice) });
});
