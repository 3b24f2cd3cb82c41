// @module-tag isolated
/** A dry run lists the calls that the real action makes, and makes none of them. */
import { runInThisContext } from "node:vm";
import fc from "fast-check";
import { expect, it, vi } from "vitest";
import { dryRun } from "#coverage/engine/dry-run";
import { anything } from "#coverage/engine/values";

/** Compiles a file of its own, to which `outside` is foreign code. */
const actionOf = (file: string, outside: object = {}) =>
  runInThisContext(`({ ${Object.keys(outside).join()} }) => { ${file}; return action; }`)(outside);

const callsOf = (run: () => unknown, context: unknown = {}, event: unknown = {}) =>
  dryRun({ type: "action", run, context, event, params: undefined }).calls;

const value = fc.constantFrom(
  "context.n",
  "event.n",
  "limit",
  "'text'",
  "`${context.name}!`",
  "context.n * 2 + event.n",
  "{ id: event.n, ...context.more }",
  "context.rows.map((row) => row + 1)",
  "event.note ?? 'none'",
  "double(event.n)",
  "table[event.n]",
  "context.missing?.deep.field",
);
const test = fc.constantFrom("context.n > limit", "event.n === 1 || !context.name", "context.rows.includes(event.n)");
const call = fc.tuple(fc.constantFrom("api.save", "notify"), fc.array(value, { minLength: 1, maxLength: 2 }));
const { block } = fc.letrec<{ block: string; statement: string }>((tie) => ({
  block: fc.array(tie("statement"), { minLength: 1, maxLength: 3 }).map((all) => `{ ${all.join("\n")} }`),
  statement: fc.oneof(
    { maxDepth: 3 },
    call.map(([name, args]) => `${name}(${args.join()});`),
    value.map((one) => `await later(${one});`),
    test.map((one) => `if (${one}) return;`),
    fc.tuple(test, value).map(([one, arg]) => `(${one}) && notify(${arg});`),
    fc.tuple(test, tie("block"), tie("block")).map(([one, yes, no]) => `if (${one}) ${yes} else ${no}`),
    tie("block").map((body) => `for (const row of context.rows) ${body}`),
    tie("block").map((body) => `try { await refuse(event.n); } catch ${body}`),
    tie("block").map((body) => `switch (event.n) { case 0: notify(0); break; default: ${body} }`),
    tie("block").map((body) => `await ({ async run() ${body} }).run().then(() => notify("then"));`),
  ),
}));

it("agrees with the real run of drawn actions", async () => {
  const small = fc.integer({ min: 0, max: 3 });
  const contexts = fc.record({ n: small, name: fc.constantFrom("", "a"), rows: fc.array(small, { maxLength: 2 }) });
  const property = fc.asyncProperty(block, contexts, small, async (body, fields, n) => {
    const real: unknown[] = [];
    const spy =
      (name: string) =>
      (...args: unknown[]) =>
        void real.push([name, ...args]);
    const file = `const limit = 1, table = ["a", "b"], double = (n) => 2 * n;
      async function later(value) { await null; notify("later", value); }
      async function refuse(n) { if (n > 1) throw new Error("no"); }
      const action = async ({ context, event }) => ${body}`;
    const action = actionOf(file, { api: { save: spy("api.save") }, notify: spy("notify") });
    const context = { ...fields, more: { at: 1 } };
    const dry = callsOf(action, context, { n });
    expect(real).toEqual([]);
    await action({ context, event: { n } });
    expect(dry.map(([name, ...args]) => [name.replace("await ", ""), ...args])).toEqual(real);
  });
  await fc.assert(property, { numRuns: 60 });
});

it("reaches no function, instance, getter or proxy, however it gets them", () => {
  const touch = vi.fn();
  class Service extends Error {
    report() {
      touch();
    }
  }
  const context = {
    onClose: touch,
    socket: new (class {
      close = touch;
    })(),
    handlers: new Map([["a", touch]]),
    list: [{ run: touch }],
    get lazy() {
      return touch();
    },
    store: new Proxy({}, { get: touch }),
  };
  const action = actionOf(
    `const action = ({ context, event }) => {
      context.onClose.call(null); context.socket.close(); context.handlers.get("a")(); context.list.forEach(({ run }) => run());
      Object.values(context.list[0])[0](); context.lazy.go(); context.store.a.b(); event.error.report();
      globalThis.process.exit(1); eval("1"); new Function("")(); setTimeout(touch, 0);
    }`,
    { touch },
  );
  expect(callsOf(action, context, { error: new Service("x") })).toContainEqual(["process.exit", 1]);
  expect(touch).not.toHaveBeenCalled();
});

it("lists what an action writes, and leaves the originals as they are", () => {
  const context = { user: { name: "a" }, rows: [1], seen: new Set() };
  const cache = new Map();
  const action = actionOf(
    `let count = 0;
    const action = ({ context }) => {
      context.user.name = "b"; context.rows.push(2); context.seen.add(3); cache.set("k", 1); count = 5; document.title = "t";
    }`,
    { cache },
  );
  expect(callsOf(action, context)).toEqual([
    ["count =", 5],
    ["document.title =", "t"],
    ["context.user.name =", "b"],
    ["context.rows =", [1, 2]],
    ["context.seen =", new Set([3])],
    ["cache =", new Map([["k", 1]])],
  ]);
  expect([context, cache.size]).toEqual([{ user: { name: "a" }, rows: [1], seen: new Set() }, 0]);
});

it.each([
  ["store.getState().reset()", ["store.getState().reset()"]],
  ["await api.load(1); console.log(2)", [["await api.load", 1]]],
  ["api.save(Math.max(view.width, 3) * 2)", [["api.save", "<(Math.max(view.width, 3) * 2)>"]]],
  ["setTimeout(() => go('/'), 5)", [["setTimeout", { calls: [["go", "/"]] }, 5]]],
  ["store.set((old) => ({ n: old.n }))", [["store.set", { returns: { n: "<arg1.n>" } }]]],
  ["go(1); context.user.name", [["go", 1], "throws"]],
  ["context.socket.close(); context.socket = null", ["context.socket.close()", ["context.socket =", null]]],
  ["while (queue.length) queue.pop()", [anything]],
])("shows %s", (code, calls) => {
  expect(callsOf(actionOf(`const action = async ({ context }) => { ${code} }`))).toEqual(calls);
});

it("shows nothing of a constant that comes from outside its file, however it is computed", () => {
  const ways = fc.constantFrom(
    (from: string) => `${from} ?? "default"`,
    (from: string) => `"Basic " + btoa(JSON.stringify(${from}) ?? "")`,
    (from: string) => `{ own: 1, inner: [${from}] }`,
    (from: string) => `Object.freeze({ ...{ inner: ${from} } })`,
    (from: string) => `(() => ${from})()`,
    (from: string) => `new Map([["key", ${from}]])`,
    (from: string) => `${from} === "secret"`,
  );
  const declarations = fc.constantFrom(
    (name: string, code: string) => `const ${name} = ${code};`,
    (name: string, code: string) => `const { part: ${name} } = { part: ${code} };`,
    (name: string, code: string) => `var ${name}; ${name} = ${code};`,
    (name: string, code: string) => `const ${name} = {}; ${name}.part = ${code};`,
    (name: string, code: string) => `const ${name} = { part: 1 }; Object.assign(${name}, { part: ${code} });`,
    (name: string, code: string) => `const ${name} = [1]; ${name}.push(${code});`,
    (name: string, code: string) => `const ${name} = new Map(); ${name}.set("key", ${code});`,
    (name: string, code: string) => `function make${name}() { return ${code}; } const ${name} = make${name}();`,
  );
  const uses = fc.constantFrom(
    "const action = () => send(last)",
    "const action = () => { if (last) send(JSON.stringify(last)); }",
    "const sender = (given) => () => send(given), action = sender(last)",
  );
  const property = fc.property(fc.array(fc.tuple(ways, declarations), { maxLength: 3 }), uses, (steps, use) => {
    const lines = steps.map(([way, declare], at) => declare(`v${at + 1}`, way(`v${at}`)));
    const file = `const v0 = process.env.DRY_RUN; ${lines.join(" ")} const last = v${steps.length}; ${use}`;
    const [unset, set] = [undefined, "secret"].map((text) => (vi.stubEnv("DRY_RUN", text), callsOf(actionOf(file))));
    expect(set).toHaveLength(1);
    expect(set).toEqual(unset);
  });
  fc.assert(property, { numRuns: 60 });
  vi.unstubAllEnvs();
});

it.each([
  "function fill(into) { into.token = process.env.DRY_RUN; } const filled = fill(settings)",
  "const fill = (_, into) => void Object.assign(into, process.env), done = fill(1, settings)",
  "const pass = (inner) => fill(inner), fill = (into) => (into.token = process.env.DRY_RUN), done = pass(settings)",
  "Reflect.set(settings, 'token', process.env.DRY_RUN)",
])("shows nothing of an object that a function fills: %s", (code) => {
  vi.stubEnv("DRY_RUN", "secret");
  const calls = callsOf(actionOf(`const settings = { token: "" }; ${code}; const action = () => send(settings.token)`));
  vi.unstubAllEnvs();
  expect(calls).toEqual([["send", "<settings.token>"]]);
});

it.each([
  [
    "const table = { a: 1 }, read = (from) => from.a, one = read(table); Object.freeze(table)",
    "send(table.a)",
    [["send", 1]],
  ],
  ["const options = { url: process.title, tries: 3 }", "send(options)", [["send", { url: "<options.url>", tries: 3 }]]],
  ["let limit = 2 * 3", "send(limit)", [["send", 6]]],
  ["var Kind; ((Kind) => { Kind.A = 'a'; })(Kind || (Kind = {}))", "send(Kind.A)", [["send", "a"]]],
  ["const { sep } = process.getBuiltinModule('path/posix')", "if (event.sep === sep) send(sep)", [["send", "<sep>"]]],
  ["const { sep } = process.getBuiltinModule('path/posix')", "if ([sep].includes(event.sep)) go()", ["go()"]],
  ["", "window.localStorage.clear(); console.log(format(1))", ["localStorage.clear()"]],
])("with %s, shows %s", (file, code, calls) => {
  expect(callsOf(actionOf(`${file}; const action = ({ event }) => { ${code} }`), {}, { sep: "/" })).toEqual(calls);
});
