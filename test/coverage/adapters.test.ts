/** docs/reference/GENERATED_TESTS.md, "Adapters": no mistake in an adapter lets a broken system pass in silence. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { defineModel, runPath, runPlan, type Sut } from "#coverage/coverage";
import type { SearchedPlan } from "#coverage/plan/plan";
import { planWithSearch } from "#coverage/check/plan-tests";
import { machineOf } from "./chart-source.ts";

const planOf = (config: string, options = {}): SearchedPlan => planWithSearch(defineModel(machineOf(config)), options);
const survey = `{ id: "survey", initial: "form", states: {
  form: { initial: "editing", states: { editing: { on: { reject: "failed" } }, failed: {} } },
  lost: {},
} }`;
const idle = { start() {}, send() {} };

it.each<[string, Partial<Sut>, RegExp]>([
  ["a key that is no state", { states: { form() {}, "lost.failed"() {} } }, /"lost.failed" is no state/],
  ...["failed", "#survey.form.failed", "survey.form.failed"].map((key): [string, Partial<Sut>, RegExp] => [
    `a failing check under the key ${key}`,
    { states: { [key]: () => false } },
    /"form.failed".*returned false/,
  ]),
  ["a check that returns false", { states: { "form.failed": () => false } }, /"form.failed".*returned false/],
  ["a check that resolves to false", { states: { form: async () => false } }, /"form".*returned false/],
  ["an observation that is false", { states: { form() {} }, observe: () => false }, /observe returned false/],
  ["the id of the machine", { states: { form() {}, survey: () => false } }, /"survey" is no state/],
  ["no checks", {}, /no checks/],
  ["an empty table of checks", { states: {} }, /no checks/],
  ["an observation without values", { observe() {} }, /no checks/],
  ["a check that finds nothing", { states: { form: () => null } }, /"form".*returned null/],
  ["a check that counts nothing", { states: { form: () => 0 } }, /"form".*returned 0/],
  ["a check that is missing", { states: { form() {}, "form.failed": undefined as never } }, /is no function/],
  ["a misspelt key", { states: { form() {}, "form.faild"() {} } }, /did you mean "form.failed"/],
  ["a check of a state that no path visits", { states: { lost() {} } }, /no checks that this plan runs/],
  ["an observation that is true", { states: { form() {} }, observe: () => true }, /observe returned true/],
  ["an observation of undefined values", { observe: () => ({ title: undefined }) }, /no checks/],
  ["an expected value that is not observed", { states: { form() {} }, expected: () => ({ title: "a" }) }, /title/],
  [
    "expected states that are not observed",
    { states: { form() {} }, expected: ({ states }) => ({ states }) },
    /states/,
  ],
])("%s is an error", async (_, checks, message) => {
  const plan = planOf(survey);
  await expect(runPath(plan, plan.tests[0]!, { ...idle, ...checks })).rejects.toThrow(message);
  const { passed } = await runPlan(plan, { ...idle, ...checks }).catch(() => ({ passed: false }));
  expect(passed).toBe(false);
});

it.each<Partial<Sut>>([
  { states: { "form.failed": () => true } },
  { states: { form: () => undefined } },
  { observe: () => ({ status: "active" }) },
])("a correct adapter passes (%#)", async (checks) => {
  expect((await runPlan(planOf(survey), { ...idle, ...checks })).passed).toBe(true);
});

it("a run retries a check that returns false", async () => {
  let calls = 0;
  const sut = { ...idle, timeoutMs: 60_000, states: { form: () => (calls += 1) > 1 } };
  expect((await runPlan(planOf(survey), sut)).passed).toBe(true);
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
  expect((await runPlan(plan, working)).passed).toBe(true);
  const { tests } = await runPlan(
    plan,
    pageAdapter(() => expect.unreachable("no browser")),
  );
  expect(tests[0]?.failure?.message).toContain("no browser");
});

it("an adapter's key that could mean two states is refused, and a whole path means only its own", async () => {
  const step = { initial: "open", states: { open: {} } };
  const states = { a: { ...step, on: { NEXT: "b" } }, b: step };
  const nested = planOf(JSON.stringify({ initial: "a", states }));
  const checks = { states: { open() {} } };
  await expect(runPath(nested, nested.tests[0], { ...idle, ...checks })).rejects.toThrow('write "a.open" or "b.open"');
  const both = planOf(JSON.stringify({ initial: "open", states: { open: { on: { NEXT: "b" } }, b: step } }));
  const checked = new Set<string>();
  await runPlan(both, { ...idle, states: { open: (wanted) => void checked.add(wanted.states.join()) } });
  expect([...checked]).toEqual(["open"]);
});
