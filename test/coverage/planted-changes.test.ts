// @module-tag isolated
/** docs/reference/GENERATED_TESTS.md: after a change the tests fail, or the report has said what they leave out. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { type Declared, type Field, fieldOf } from "#coverage/infer/declared";
import { differences, edited, fileOf, listedFileOf, machineOf, planOf, write } from "./chart-source.ts";
import { failures } from "./failures.ts";

const kinds = ["fine", "stalled", "dropped", "expired"];
const objectOf = (fields: Record<string, Field>): Declared => ({
  kind: "object",
  fields: new Map(Object.entries(fields)),
});
const types = new Map([
  ["report", objectOf({ kind: fieldOf(() => kinds.map((one) => ({ kind: "text", values: [one] }))) })],
]);
const tests = (names: readonly string[]): string[] => names.map((name) => `kind === "${name}"`);
/** The ways to write a helper that accepts some kinds. */
const forms: readonly ((names: readonly string[]) => string)[] = [
  (names) => `return ${tests(names).join(" || ")};`,
  (names) =>
    `${tests(names)
      .map((test) => `if (${test}) return true;`)
      .join(" ")} return false;`,
  (names) =>
    `switch (kind) { ${names.map((name) => `case "${name}": return true;`).join(" ")} default: return false; }`,
];
const calls = [
  "accepts(event.kind)",
  "[event.kind].some(accepts)",
  "outer(event)",
  "context.n > 99 && accepts(event.kind)",
];

const drawnChart = fc.record({
  names: fc.shuffledSubarray(kinds, { minLength: 2, maxLength: 3 }),
  form: fc.constantFrom(...forms),
  call: fc.constantFrom(...calls),
  depth: fc.nat(3),
  at: fc.nat(2),
});

it("a kind that a guard's helper loses fails a test, unless the report lists its condition", () => {
  const seen = new Set<string>();
  fc.assert(
    fc.property(drawnChart, ({ names, form, call, depth, at }) => {
      const way = Array.from({ length: depth }, (_, n) => `s${n}: { on: { report: "s${n + 1}" } },`).join("");
      const configWith = (accepted: readonly string[]): string => `(() => {
        function accepts(kind) { ${form(accepted)} }
        const outer = (event) => accepts(event.kind);
        return { context: { n: 0 }, initial: "s0", states: { ${way} alarm: {},
          s${depth}: { on: { report: { guard: ({ context, event }) => ${call}, target: "alarm" } } } } };
      })()`;
      const lost = names[at % names.length];
      const plan = planOf(machineOf(configWith(names)), types);
      const item = plan.coverage.items.find(({ id }) => id.endsWith(`[kind === "${lost}"] = true`));
      const failed = failures(fileOf(plan), machineOf(configWith(names.filter((name) => name !== lost))));
      expect({ covered: item?.covered, isNoticed: failed.length > 0 }).toEqual({
        covered: !call.includes("99"),
        isNoticed: !call.includes("99"),
      });
      seen.add(String(item?.covered));
    }),
    { numRuns: 40 },
  );
  expect(seen.size).toBe(2);
});

const row = fc.record({ target: fc.nat(3), limit: fc.option(fc.integer({ min: 2, max: 40 })), adds: fc.nat(2) });
const rows = fc.array(row, { minLength: 8, maxLength: 8 });
/** Each digit is the target, or the assigned value, of one row. */
const rowsOf = (limits: readonly (number | null)[], targets: string, values: string) =>
  limits.map((limit, n) => ({ target: Number(targets[n]), limit, adds: Number(values[n]) }));
/** A payload for one of these limits also passes others, which closes their guards early. */
const manyLimits = rowsOf([23, 5, 9, 10, 6, 19, 24, 2], "01330002", "00000000");
/** The search first reaches `s2` in its last phase. */
const lateState = rowsOf([39, 35, null, 7, 14, 16, 3, 26], "21311011", "22001211");
/** The second row changes nothing if it is taken twice. */
const repeatedValue = rowsOf([4, 35, 38, 16, 34, 20, 9, null], "10101011", "01012012");

it("a changed target, limit or assignment is reported, unless the report lists the transition", async () => {
  const part = fc.constantFrom("target", "limit", "adds");
  await fc.assert(
    fc.asyncProperty(rows, fc.nat(7), part, async (all, at, name) => {
      const configOf = (list: typeof all): string => {
        const on = list.map(({ target, limit, adds }, n) => {
          const guard = limit === null ? "" : `guard: ({ event }) => event.size > ${limit},`;
          return `e${n % 2}: { target: "s${target % 4}", ${guard} actions: assign({ last: ${adds} }) }`;
        });
        const states = [0, 1, 2, 3].map((n) => `s${n}: { on: { ${on[2 * n]}, ${on[2 * n + 1]} } }`);
        return `{ context: { last: -1 }, initial: "s0", states: { ${states.join()} } }`;
      };
      const changed = all.with(at, { ...all[at]!, [name]: (all[at]![name] ?? 5) + 1 });
      const plan = planOf(machineOf(configOf(all)));
      const itemsOf = (n: number) => plan.coverage.items.filter(({ id }) => id.includes(`s${n >> 1}|e${n % 2}|0`));
      const isListed = itemsOf(at).some(({ covered }) => !covered);
      // No test can observe the guard of a self-transition that assigns what every arrival in its state has assigned.
      const { target, adds } = all[at]!;
      const arrivals = all.filter((one, n) => one.target === target && itemsOf(n).some(({ covered }) => covered));
      const isInert = target === at >> 1 && target !== 0 && arrivals.every((one) => one.adds === adds);
      fc.pre(name !== "limit" || !isInert);
      expect(isListed || (await differences(listedFileOf(plan), configOf(changed))).length > 0).toBe(true);
    }),
    {
      numRuns: 27,
      examples: [
        [manyLimits, 1, "limit"],
        [lateState, 4, "limit"],
        [repeatedValue, 1, "limit"],
      ],
    },
  );
});

it.each([
  ["event.t >= 10 && event.t <= 30", "<=", "<", ""],
  ["event.t >= context.t", ">=", ">", ', { target: "refused" }'],
])("the limit of %s is tested, although the context begins with that value", (guard, before, after, otherwise) => {
  const config = `{ context: { t: 30 }, initial: "open", states: { refused: {}, open: {
    on: { set: [{ guard: ({ context, event }) => ${guard}, actions: assign({ t: ({ event }) => event.t }) }${otherwise}] } } } }`;
  const file = fileOf(planOf(machineOf(config)));
  expect(failures(file, machineOf(config))).toEqual([]);
  expect(failures(file, machineOf(edited(config, [before, after])))).not.toEqual([]);
});

const order = `{ initial: "open", states: {
  open: { on: { hold: "held", pay: [{ guard: function isLarge({ event }) { return event.cents > 50; }, target: "review" }, "paid"] } },
  held: { initial: "short", invoke: { src: "bank", onDone: "open" }, on: { drop: "open" },
    states: { short: { after: { 300: "long" } }, long: {} } },
  review: { on: { pass: "paid" } }, paid: { type: "final" },
} }`;

it.each([
  ["review", "review"],
  ["paid", "paid"],
  ["open", "open"],
  ["long", "held.long"],
])("the renamed state %s is one line", async (key, path) => {
  expect(await differences(write(order), order.replaceAll(key, "other"))).toEqual([
    `changed the state ${path} is now called ${path.replace(key, "other")}`,
  ]);
});

it("a state that takes the place of another, with other transitions, is no rename", async () => {
  const config = '{ initial: "a", states: { a: { on: { fail: "failed" } }, failed: {} } }';
  const other = '{ initial: "a", states: { a: { on: { keep: "kept" } }, kept: {} } }';
  expect((await differences(write(config), other)).join()).not.toContain("is now called");
});

it.each([
  ["> 60", "goes to paid, because the guard isLarge refuses; it went to review"],
  ["> 40", "goes to review, because the guard isLarge allows it; it went to paid"],
])("a guard that becomes %s is named", async (test, text) => {
  expect(await differences(write(order), edited(order, ["> 50", test]))).toContain(`changed "pay" in open ${text}`);
});

it("no payload joins a text of the source to itself, or to another without a gap", () => {
  const config = `{ context: { problems: {} }, on: { edit: { actions: assign(({ context, event }) => ({
    problems: { ...context.problems, [event.field]:
      event.field.includes("street") && !event.field.includes("number") ? 1 : event.field.startsWith("city") ? 2 : 3 },
  })) } } }`;
  const text = write(config);
  expect(text).toContain('field: "street"');
  expect(text).not.toMatch(/field: "[^"]*(\w(street|number|city)|(street|number|city)(\w|[^"]*\3))/);
});

it.each(["input", "({ ...input })"])(
  "an input that becomes the context by %s has only the fields of its type",
  (code) => {
    const config = `{ context: ({ input }) => ${code}, initial: "a", states: { b: {},
    a: { on: { pay: { actions: assign({ receipt: "r" }) }, ship: { guard: ({ context }) => context.receipt && context.rush, target: "b" } } } } }`;
    const { graph, coverage } = planOf(
      machineOf(config),
      new Map([
        [
          "xstate.init",
          objectOf({ id: fieldOf(() => [{ kind: "text" }]), rush: fieldOf(() => [{ kind: "flag" }], true) }),
        ],
      ]),
    );
    expect(graph.starts.flatMap(({ input }) => Object.keys(input as object))).not.toContain("receipt");
    expect(coverage.criteria.find(({ criterion }) => criterion === "transitions")?.ratio).toBe(1);
  },
);

it("a long chain is covered with steps that do not grow with each further state's whole way", () => {
  const states = Array.from({ length: 260 }, (_, n) => [`s${n}`, { on: { next: `s${Math.min(n + 1, 259)}` } }]);
  const { tests: paths, coverage } = planOf(
    machineOf(JSON.stringify({ initial: "s0", states: Object.fromEntries(states) })),
  );
  expect(coverage.criteria.find(({ criterion }) => criterion === "states")?.ratio).toBe(1);
  expect(paths.length).toBeLessThan(30);
});

it("an action that tests the length of a text gets an empty one", () => {
  const config = `{ context: { title: "a" },
    on: { edit: { actions: assign({ title: ({ event }) => (!event.todo.title.trim().length ? "none" : "some") }) } } }`;
  expect(write(config)).toContain('title: ""');
});
