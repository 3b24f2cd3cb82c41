/** docs/reference/FINDINGS.md: what depends on a whole project, which is its parents, packages, types and environment. */
import { afterEach, expect, it, vi } from "vitest";
import type { MachineCheck } from "#coverage/project/check";
import { withChecksum } from "#coverage/suite/meaning";
import { useProject } from "./project.ts";

const { write, read, quorate, generate } = useProject();
const save = (name: string, text: string): void =>
  write(name, `import { assertEvent, assign, createMachine, fromPromise, sendTo, setup } from "xstate";\n${text}`);
const ends = (code: number, text: string | RegExp = "") => ({ code, text: expect.stringMatching(text) });
const check = (...args: string[]) => quorate("check", ...args, "--effort", "0.1");

async function verdictsOf(...args: string[]): Promise<Record<string, string[]>> {
  const { text } = await check(...args, "--json");
  const { machines, errors } = JSON.parse(text.split("\n", 1)[0] ?? "") as { machines: MachineCheck[]; errors: [] };
  expect(errors).toEqual([]);
  return Object.fromEntries(
    machines.map(({ machine, findings }) => [machine, findings.map((one) => `${one.certainty} ${one.kind}`)]),
  );
}

afterEach(() => void vi.unstubAllEnvs());

it.each(["js", "ts"])("judges a child with what its parent provides and handles, in a .%s file", async (type) => {
  save(
    `${type}/children.${type}`,
    `const invoke = { src: fromPromise(() => fetch("/")) };
    export const handled = createMachine({ id: "handled", invoke }), loose = createMachine({ id: "loose", invoke });
    export const open = createMachine({ id: "open", context: { user: null }, on: { go: { actions: "greet" } } },
      { actions: { greet: assign({ name: ({ context }) => context.user.name }) } });
    export const needy = createMachine({ id: "needy", context: ({ self }) => ({ id: self.system.get("top").id }) });
    export const talker = createMachine({ id: "talker", context: ({ input }) => ({ to: input.to }),
      on: { go: { actions: sendTo(({ context }) => context.to, { type: "hi" }) } } });`,
  );
  save(
    `${type}/top.${type}`,
    `import { handled, loose, needy, open, talker } from "./children.${type}";
    export const top = createMachine({ id: "top", invoke: [{ src: handled, onError: {} }, { src: loose }, { src: needy },
      { src: talker, input: ({ self }) => ({ to: self }) }, { src: open.provide({ actions: { greet: assign({ name: "" }) } }) }] });`,
  );
  const { loose, ...others } = await verdictsOf(type);
  expect(loose).toEqual(["confirmed rejection"]);
  expect(others).toMatchObject({ handled: [], "top.open": [] });
  expect(JSON.stringify(others)).not.toContain("confirmed");
});

it("fails for a child that no parent can start", async () => {
  save(
    "never.js",
    `const typo = createMachine({ id: "typo", context: ({ input }) => ({ a: input.a, b: defualts.b }) });
    const given = createMachine({ id: "given", context: ({ input }) => ({ a: input.a, b: [][0].b }) });
    const own = createMachine({ id: "own", context: ({ input }) => ({ a: input.a, user: null }), entry: assign({ b: ({ context }) => context.user.b }) });
    const picky = createMachine({ id: "picky", context: ({ input }) => ({ b: JSON.parse(input.a).b }) }), input = () => ({ a: "{}" });
    export default createMachine({ invoke: [{ src: own, input }, { src: picky, input }, { src: typo, input: () => ({ a: 1 }) }, { src: given, input: { a: 1 } }] });`,
  );
  expect(await check("never.js")).toEqual(
    ends(1, /:4: confirmed crash.*:3: confirmed crash.*2 confirmed.*1 not checked.*error: .*defualts is not defined/s),
  );
});

it("fails for a machine that starts with no result of a missing guard", async () => {
  const chart = (name: string, otherwise: string): string => `export const ${name} = createMachine({ initial: "a",
    states: { a: { always: [{ guard: "hasUser", target: "b" }, "${otherwise}"] }, c: {},
      b: { invoke: { src: "load", onError: "c", input: ({ context }) => context.user.id } } } });`;
  save("stubs.js", chart("never", "b") + chart("guarded", "c"));
  expect(await check("stubs.js")).toEqual(ends(1, /0 confirmed.*1 not checked.*"never" does not start/s));
});

it("checks the machine of a package only if it is named", async () => {
  write("node_modules/kit/package.json", '{ "type": "module", "main": "index.js" }');
  save(
    "node_modules/kit/index.js",
    'export const kit = createMachine({ id: "kit", initial: "a", states: { a: {}, b: {} } });',
  );
  for (const name of ["app.js", "app.ts"])
    save(
      name,
      'import { kit } from "kit"; export { kit }; export const app = createMachine({ invoke: { src: kit } });',
    );
  expect(await verdictsOf("app.ts", "app.js")).toEqual({ app: [] });
  expect(await verdictsOf("node_modules/kit/index.js")).toEqual({ kit: ["confirmed unreachable"] });
});

it("sends the declared types for a wildcard, and doubts only what an unset variable reaches", async () => {
  const feed = (name: string, types: string): string => `export const ${name} = setup({
    types: {} as { events: { type: "item.added" } | { type: "item.removed" } } }).createMachine({
    on: { "item.*": { actions: assign(({ event }) => { assertEvent(event, [${types}]); return {}; }) } } });`;
  const stuck = (name: string, limit: string): string => `export const ${name} = createMachine({ context: { n: 0 },
    initial: "a", states: { b: { invoke: { src: fromPromise(() => fetch(url)), onError: "a" } },
      a: { on: { go: { guard: ({ context }) => context.n < ${limit}, target: "b" } } } } });`;
  save("feed.ts", feed("all", '"item.added", "item.removed"') + feed("some", '"item.added"'));
  write("settings.ts", "export const url = process.env.NO_URL, limit = Number(process.env.NO_LIMIT);");
  save("stuck.ts", `import { limit, url } from "./settings.ts"; ${stuck("fixed", "0")} ${stuck("unset", "limit")}`);
  expect(await verdictsOf("feed.ts", "stuck.ts")).toEqual({
    all: [],
    some: ["confirmed crash"],
    fixed: ["confirmed dead-end"],
    unset: ["possible dead-end"],
  });
});

it("passes --strict with a finding that is only listed, and says what it has reached", async () => {
  save(
    "listed.js",
    `export default createMachine({ initial: "a", states: { b: {}, a: {
      label: "First",
      on: { stay: {}, go: { guard: ({ event }) => btoa(event.code) === "c2VzYW1l", target: "b" } } } } });`,
  );
  expect(await check("listed.js", "--strict")).toEqual(
    ends(
      0,
      /listed.js:3: possible ignored-config.*\n.*only listed.*\n.*:4: possible never-taken.*\n.*only listed.*\nreached 1 of 2 states.*--verbose.*\n.*btoa.* never passed\n1 machine/,
    ),
  );
});

const secrets = {
  A_KEY: "-----BEGIN-----\nhiddenLine1\n-----END-----",
  B_CREDENTIALS: '{"id":"hiddenJson2"}',
  C_PASS: 'hidden\\"3',
};

it("prints no secret and no command of GitHub's runner", async () => {
  for (const [name, value] of Object.entries({ ...secrets, GITHUB_ACTIONS: "true" })) vi.stubEnv(name, value);
  save(
    "loud.js",
    `const { A_KEY: a, B_CREDENTIALS: b, C_PASS: c } = process.env;
    export default createMachine({ id: "::stop-commands::x", context: { a, b: JSON.parse(b), c: { [c]: new Error(b) } },
      on: { "##[error]": { actions: assign(() => { throw new Error(JSON.stringify(c) + a); }) },
        login: { guard: ({ event }) => event.word === c, actions: assign({ a: "Bearer " + c }) } } });`,
  );
  save("thrower.js", 'createMachine({}); throw new Error(process.env.A_KEY + "\\n::stop-commands::y");');
  const results = [
    await check("loud.js", "thrower.js", "--verbose"),
    await check("loud.js", "--json"),
    await generate("thrower.js"),
    await generate("loud.js"),
  ];
  expect(results.map(({ code }) => code)).toEqual([1, 1, 1, 0]);
  for (const { text } of results) expect(text).not.toMatch(/hidden|##\[|^\s*::stop/m);
  expect(read("stop-commands-x.coverage.test.js")).not.toContain("hidden");
});

it("covers tables and classes of errors, and writes a file with a secret again", async () => {
  vi.stubEnv("TOOLS_TOKEN", "made-up-token");
  write("tools.js", read("node_modules/quorate/test/fixtures/tools/tools.js.txt"));
  expect(await generate("tools.js")).toEqual(ends(0));
  const leaking = read("tools.coverage.test.js").replace("token: anything", 'token: "made-up-token"');
  write("tools.coverage.test.js", withChecksum(leaking));
  expect(await generate("tools.js", "--check")).toEqual(
    ends(1, /contains a secret: write it again with `quorate coverage tools.js/),
  );
  write(
    "tools.js",
    read("tools.js").replace("gone: {}", 'gone: { on: { drop: "idle" } }').replace("pick,", 'pick, skip: "gone",'),
  );
  expect(await generate("tools.js", "--check")).toEqual(ends(1, "is stale"));
  expect(await generate("tools.js", "--threshold", "100")).toEqual(ends(0));
  expect(read("tools.coverage.test.js")).not.toMatch(/made-up-token|it\.skip/);
  vi.stubEnv("TOOLS_TOKEN", "another-token");
  expect(await generate("tools.js", "--check")).toEqual(ends(0));
});

it("a comment accepts no equal call of another machine", async () => {
  save(
    "twins.js",
    `// quorate-accept discarded-action: it is never started
    export const first = createMachine({ id: "first", entry: () => { assign({ n: 1 }); } });

    export const second = createMachine({ id: "second", entry: () => { assign({ n: 1 }); } });`,
  );
  expect(await check("twins.js#second")).toMatchObject(ends(1, "twins.js:5: confirmed"));
});
