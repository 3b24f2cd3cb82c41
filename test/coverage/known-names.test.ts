/** docs/reference/GENERATED_TESTS.md, "The model": a name that nothing has is an error, which names the nearest one. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { chartSut, defineModel, planTests, runPath, runPlan, testModel } from "#coverage/coverage";
import { machineOf } from "./chart-source.ts";

const shop = machineOf(`{ context: { count: 0 }, initial: "browsing", states: {
  browsing: { on: { checkout: { guard: "isOnline", target: "paying", actions: "notify" }, "toast.*": {},
    take: { actions: assign({ count: -1 }) } } },
  paying: { invoke: { src: "charge", onDone: "browsing" } },
} }`);

const uses: Readonly<Record<string, (name: string) => unknown>> = {
  invariants: (name) => defineModel(shop, { [name]: {} }),
  perConfiguration: (name) => defineModel(shop, { limits: { [name]: 9 } }),
  transitions: (name) => defineModel(shop, { cover: [name as never] }),
  checkout: (name) => defineModel(shop, { events: { [name]: { plain: {} } } }),
  take: (name) => defineModel(shop, { internal: [name] }),
  charge: (name) => defineModel(shop, { outcomes: { [name]: { paid: { done: 1 } } } }),
  error: (name) => defineModel(shop, { outcomes: { charge: { refused: { [name]: 1 } as never } } }),
  isOnline: (name) => defineModel(shop, { outsideGuards: [name] }),
  notify: (name) => defineModel(shop, { reactions: { [name]: () => undefined } }),
  stepInvariants: (name) => planTests({ ...defineModel(shop), [name]: {} }),
  maxSteps: (name) => planTests(defineModel(shop), { [name]: 3 }),
  guards: (name) => planTests(defineModel(shop), { cover: [name as never] }),
  paying: (name) => planTests(defineModel(shop), { fromState: name }),
  browsing: (name) => planTests(defineModel(shop), { toState: name }),
};

it.each(Object.entries(uses))("%s is accepted, and each typo in it is refused", (name, use) => {
  use(name);
  fc.assert(
    fc.property(fc.nat(name.length - 1), fc.constantFrom("q", "zq"), (at, letters) => {
      const typo = name.slice(0, at) + letters.at(-1) + name.slice(at + letters.length - 1);
      expect(() => use(typo)).toThrow(
        expect.objectContaining({ code: "INVALID_ARGUMENT", message: expect.stringContaining(`mean "${name}"`) }),
      );
    }),
    { numRuns: 10 },
  );
});

it.each<[object, RegExp]>([
  [{ cover: [] }, /one or more/],
  [{ events: { checkout: { amount: 3 } } }, /must be cases by name/],
  [{ unreachable: { "state payng": "never" } }, /did you mean "state paying"/],
  [{ invariants: { idle: (now: { matches(name: string): boolean }) => !now.matches("payng") } }, /the state "payng"/],
])("a model with %o is refused", (options, message) => {
  expect(() => planTests(defineModel(shop, options))).toThrow(message);
});

it("accepts the event of a wildcard or of a rule, and a written test's event that the chart has lost", () => {
  const stepInvariants = { answers: (_: unknown, event: { type: string }) => event.type !== "answer" };
  expect(defineModel(shop, { events: { "toast.shown": {}, answer: {} }, stepInvariants }).events).toBeDefined();
  expect(testModel(shop, { events: { gone: { default: {} } } }).events).toBeDefined();
});

it("the outcomes of a spawned actor are judged by the ids that the search has seen", () => {
  const machine = machineOf(
    `{ context: { n: 7 }, entry: spawnChild("upload", { id: ({ context }) => "job" + context.n }) }`,
  );
  const planWith = (id: string) => planTests(defineModel(machine, { outcomes: { [id]: { sent: { done: 1 } } } }));
  expect(planWith("job7").tests.flatMap(({ steps }) => steps.map(({ label }) => label))).toEqual(["job7=sent"]);
  expect(() => planWith("job8")).toThrow('no actor "job8"; did you mean "job7"');
});

it.each([
  { invariants: { stocked: ({ context }: { context: { count: number } }) => context.count >= 0 } },
  { stepInvariants: { stocked: (_: unknown, event: { type: string }) => event.type !== "take" } },
])("a violated rule fails the plan and each of its paths (%#)", async (rules) => {
  const plan = planTests(defineModel(shop, { ...rules, outsideGuards: ["isOnline"] }), { maxSteps: 1 });
  const message = /"stocked" is violated.*send \{ type: "take" \}/s;
  await expect(runPlan(plan)).rejects.toThrow(message);
  expect(plan.tests.length).toBeGreaterThan(1);
  for (const path of plan.tests) await expect(runPath(plan, path, chartSut(plan.model))).rejects.toThrow(message);
});

it("a plan without tests does not pass", async () => {
  await expect(runPlan({ ...planTests(defineModel(shop)), tests: [] })).rejects.toThrow("at least one test");
});
