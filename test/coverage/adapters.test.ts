/** docs/reference/GENERATED_TESTS.md, "Adapters": no mistake in an adapter lets a broken system pass in silence. */
import fc from "fast-check";
import { beforeEach, expect, it, vi } from "vitest";
import { defineModel, runPath, runPlan, type Sut } from "#coverage/coverage";
import type { SearchedPlan } from "#coverage/plan/plan";
import { planWithSearch } from "#coverage/plan/plan-tests";
import { machineOf } from "./chart-source.ts";

const planOf = (config: string, options = {}): SearchedPlan => planWithSearch(defineModel(machineOf(config)), options);
const survey = `{ initial: "form", states: {
  form: { initial: "editing", states: { editing: { on: { reject: "failed" } }, failed: {} } },
} }`;
const idle = { start() {}, send() {} };

let warnings: string[];
beforeEach(() => {
  warnings = [];
  vi.spyOn(process, "emitWarning").mockImplementation((warning) => void warnings.push(String(warning)));
});

it.each<[string, Partial<Sut>, RegExp]>([
  ["a key that is no state", { states: { form() {}, failed() {} } }, /"failed" is no state.*write "form.failed"/],
  ["a check that returns false", { states: { "form.failed": () => false } }, /"form.failed".*returned false/],
  ["a check that resolves to false", { states: { form: async () => false } }, /"form".*returned false/],
  ["an observation that is false", { states: { form() {} }, observe: () => false }, /observe returned false/],
  ["no checks", {}, /no checks/],
  ["an empty table of checks", { states: {} }, /no checks/],
  ["an observation without values", { observe() {} }, /no checks/],
])("%s is one warning, and an error in a strict run", async (_, checks, message) => {
  const plan = planOf(survey);
  for (const run of [1, 2])
    expect({ run, ...(await runPlan(plan, { ...idle, ...checks })) }).toMatchObject({ failed: 0 });
  expect(warnings).toEqual([expect.stringMatching(message)]);
  await expect(runPath(plan, plan.tests[0]!, { ...idle, ...checks }, { strict: true })).rejects.toThrow(message);
});

it.each<Partial<Sut>>([
  { states: { "form.failed": () => true } },
  { states: { form: () => undefined } },
  { observe: () => ({ status: "active" }) },
])("a correct adapter passes a strict run (%#)", async (checks) => {
  expect((await runPlan(planOf(survey), { ...idle, ...checks }, { strict: true })).passed).toBe(true);
  expect(warnings).toEqual([]);
});

it("a strict run retries a check that returns false", async () => {
  let calls = 0;
  const sut = { ...idle, timeoutMs: 60_000, states: { form: () => (calls += 1) > 1 } };
  expect((await runPlan(planOf(survey), sut, { strict: true })).passed).toBe(true);
});

it.each([
  ["go", "go: the step failed: no button"],
  [
    "back",
    'back: the step failed: no button ("back" was meant to be ignored: the chart has no transition for it here)',
  ],
  ["pay", 'pay: the step failed: no button ("pay" was meant to be ignored: a guard refuses it)'],
])("the failure of %s says whether it was meant to be ignored", async (event, message) => {
  const plan = planOf(`{ initial: "a", states: {
    a: { on: { go: "b", pay: { guard: () => false, target: "b" } } }, b: { on: { back: "a" } },
  } }`);
  const send = ({ type }: { type: string }): void => {
    if (type === event) throw new Error("no button");
  };
  const { tests } = await runPlan(plan, { ...idle, send, states: { a() {} } });
  expect(tests.flatMap(({ failure }) => (failure ? `${failure.label}: ${failure.message}` : []))).toContain(message);
});

it("paths have distinct names, and only a repeated name gets a suffix", () => {
  const ends = ["closed", "closed (2)", "gone"];
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...ends), { minLength: 1, maxLength: 6 }), (targets) => {
      const on = Object.fromEntries(targets.map((target, at) => [`e${at}`, target]));
      const states = { open: { on }, ...Object.fromEntries(ends.map((end) => [end, { type: "final" }])) };
      const { tests } = planOf(JSON.stringify({ initial: "open", states }), { cover: ["transitions"] });
      const names = tests.map(({ name }) => name);
      expect(new Set(names).size).toBe(targets.length);
      expect(names).toEqual(expect.arrayContaining(targets.map((target) => `open > ${target}`)));
    }),
  );
});

/** An adapter whose checks exist only while its page is open. */
function pageAdapter(open: () => Sut["states"]): Sut {
  let page: { readonly checks: Sut["states"] } | null = null;
  return {
    start: () => void (page = { checks: open() }),
    send() {},
    stop: () => void (page = null),
    get states() {
      return page!.checks;
    },
  };
}

it("the checks of an adapter are read only while its system runs", async () => {
  const plan = planOf(survey);
  const working = pageAdapter(() => ({ form() {} }));
  expect((await runPlan(plan, working, { strict: true })).passed).toBe(true);
  const { tests } = await runPlan(
    plan,
    pageAdapter(() => expect.unreachable("no browser")),
  );
  expect(tests[0]?.failure?.message).toContain("no browser");
  expect(warnings).toEqual([]);
});
