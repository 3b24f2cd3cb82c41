/**
 * docs/reference/GENERATED_TESTS.md: guessed payloads let the tests notice an edit, and the report names what it sees.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { findFaults } from "#coverage/check/faults";
import { defineModel } from "#coverage/coverage";
import { type DeclaredTypes, declaredAt } from "#coverage/infer/declared";
import { findModelIn } from "#coverage/infer/infer-model";
import { parametersOf } from "#coverage/project/types/machine-types";
import { report } from "#coverage/report/report";
import { edited, fileOf, machineOf, planOf } from "./chart-source.ts";
import { failures } from "./failures.ts";

/** Asks the compiler for the type of one event, or of the input. */
function typesOf(key: string, type: string): DeclaredTypes {
  const directory = mkdtempSync(join(tmpdir(), "quorate-noticed-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "types.ts");
  const aliases = "type Row = { size: number }; type Tree = { [name: string]: Tree };";
  writeFileSync(file, `${aliases} export function take(payload: ${type}) {}`);
  return new Map([[key, declaredAt(parametersOf(file, "take"), "arg0")!]]);
}

function expectNoticed(config: string, edit: [string, string], types?: DeclaredTypes): string {
  const text = fileOf(planOf(machineOf(config), types));
  expect(failures(text, machineOf(config))).toEqual([]);
  expect(failures(text, machineOf(edited(config, edit)))).not.toEqual([]);
  return text;
}

it.each([
  ["Record<string, number>", /first: \d+, second: \d+/],
  ["Record<number, string[]>", /"101": \["/],
  ["Record<string, unknown>", /first: "/],
  ['Partial<Record<"de" | "en", Row>>', /de: \{ size: \d+/],
  ["{ [name: string]: boolean }", /first: true/],
  ["{ [Key in keyof Row]?: Row[Key] }", /size: \d+/],
  ['{ [Key in "a" | "b"]: Record<string, number> }', /a: \{ first: \d+/],
  ["Tree", /first: \{ first: /],
])("a payload of the type %s has entries", (type, entries) => {
  const config = `{ context: { all: {} },
    on: { set: { actions: assign({ all: ({ context, event }) => ({ ...context.all, ...event.more }) }) } } }`;
  expect(expectNoticed(config, [", ...event.more", ""], typesOf("set", `{ more: ${type} }`))).toMatch(entries);
});

it.each(["input", "({ ...input, n: 0 })"])(
  "an input that becomes the context by %s has its required fields",
  (code) => {
    const config = `{ context: ({ input }) => ${code},
    on: { count: { actions: assign({ n: ({ context }) => context.rows.length + (context.bonus ?? 0) }) } } }`;
    const plan = planOf(machineOf(config), typesOf("xstate.init", "{ rows: string[]; bonus?: number }"));
    expect(plan.graph.starts[0]?.input).toEqual({ rows: [expect.any(String)] });
  },
);

it.each([
  ["a payload", "event.rows", ""],
  ["a stored payload", "context.rows", "load: { actions: assign({ rows: ({ event }) => event.rows }) }"],
  [
    "several events",
    "context.rows",
    "add: { actions: assign({ rows: ({ context, event }) => [...context.rows, { size: event.size }] }) }",
  ],
])("every and some differ on a list from %s", (_, list, handler) => {
  const config = `{ context: { rows: [] }, initial: "a", states: { b: {}, a: { on: {
    go: { guard: ({ context, event }) => ${list}.length > 0 && ${list}.every((row) => row.size === 500), target: "b" },
    ${handler} } } } }`;
  expectNoticed(config, ["every", "some"]);
  expectNoticed(config.replace("every", "some"), ["some", "every"]);
});

it.each([
  'enqueueActions(({ enqueue, check }) => { check("isOn"); enqueue.assign({ n: 1 }); enqueue.emit({ type: "x" }); })',
  "enqueueActions(({ enqueue }) => enqueue(assign({ n: 1 })))",
  'assign(({ event }) => { assertEvent(event, "go"); return { n: event.reply.count() }; })',
])("%s has no condition", (action) => {
  const { items } = planOf(machineOf(`{ context: { n: 0 }, on: { go: { actions: ${action} } } }`)).coverage;
  expect(items.filter(({ criterion }) => criterion === "conditions")).toEqual([]);
});

it("a crash on a made-up key of a table is not confirmed", () => {
  const types = typesOf("set", "{ flags: Record<string, boolean> }");
  const file = { text: "", types: () => types };
  const machine = machineOf(`{ context: { known: { dark: { name: "Dark" } } }, on: { set: { actions:
    assign(({ context, event }) => ({ names: Object.keys(event.flags).map((key) => context.known[key].name) })) } } }`);
  const { model } = findModelIn(file, machine, { effort: 0.1 });
  const { faults } = findFaults(model, { routes: [{ start: "", labels: [] }], file });
  expect(faults).toMatchObject([{ kind: "crash", doubts: [expect.stringContaining("made up")] }]);
});

const hiding = (handler: string): string => `{ context: { n: 0 }, on: { "job.done": ".end" }, initial: "a",
  states: { a: { on: { ${handler} } }, end: { type: "final" } } }`;

it.each([
  ['"*": {}', [/^\(root\) --job.done--> end was never taken: a --\*--> \(no target\) took its event$/]],
  ['"job.*": {}', [/a --job.\*--> \(no target\) took its event$/]],
  [
    'go: [{ guard: ({ context }) => context.n > 0 }, "end"]',
    [/its guard never held, and a --go--> end took its event$/],
  ],
  ['go: [{ guard: ({ context }) => context.n < 1 }, "end"]', [/^a --go--> end .*\[context.n < 1\] took its event$/]],
  ['"other.*": {}', []],
])("check lists what %s keeps from being taken, and only lists it", (handler, messages) => {
  expect(findFaults(defineModel(machineOf(hiding(handler))), {}).neverTaken).toMatchObject(
    messages.map((message) => ({ message: expect.stringMatching(message), isAdvisory: true })),
  );
});

it("coverage asks for no payload where a wildcard takes the event", () => {
  const { uncovered } = report(planOf(machineOf(hiding('"job.*": {}'))));
  expect(uncovered.find(({ criterion }) => criterion === "transitions")?.reason).toBe(
    "a|job.*|0 takes its event first",
  );
});
