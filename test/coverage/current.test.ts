// @module-tag isolated
/** docs/reference/GENERATED_TESTS.md, "When a file is current". */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compareTests } from "#coverage/compare/compare";
import { editsSince, fingerprintsIn, withFingerprints } from "#coverage/suite/fingerprints";
import { defineModel } from "#coverage/coverage";
import { emit } from "#coverage/suite/emit";
import { mutate } from "#coverage/mutate/mutate";
import { planWithSearch } from "#coverage/check/plan-tests";
import { report, type Report } from "#coverage/report/report";
import { toText } from "#coverage/report/text-report";
import { type SearchedPlan, withFewerSteps } from "#coverage/plan/plan";
import { mutateFile, planOfFile } from "#coverage/project/file-figures";
import { sized } from "#test/support/short-run";
import { compared, differences, edited, listedFileOf, machineOf, planOf, write } from "./chart-source.ts";
import { readSuite } from "#coverage/suite/suite";
import { typesFor } from "./declared.ts";

const shop = `((mayPay, hasCredit = ({ event }) => !event.isBlocked) => ({ initial: "cart", context: { discount: 0 }, states: {
  cart: { on: { order: "address" } },
  address: { on: { back: "cart", next: { target: "payment", actions: assign(({ event }) => ({ street: event.street, n: 1 })) } } },
  payment: { after: { 500: "address" }, on: { coupon: { actions: assign({ discount: 10 }) },
    pay: { guard: ({ event }) => mayPay(event.role), target: "paid" } } },
  paid: {} } }))((role) => role === "owner")`;
const guarded = edited(shop, ['order: "address"', 'order: { guard: hasCredit, target: "address" }']);
const plan = planOf(machineOf(shop));
const text = listedFileOf(plan);

const stepsOf = async (file: string, today: SearchedPlan) => (await compared(file, today)).measured;
const reportOf = async (file: string, today: SearchedPlan, isCurrent = true) =>
  report(planOfFile(today, await stepsOf(file, today), isCurrent));
const ratioOf = ({ criteria }: Report, name: string) => criteria.find(({ criterion }) => criterion === name)?.ratio;

describe("an edited transition", () => {
  it.each([
    ['"order" in cart when hasCredit refuses', guarded],
    [
      '"order" in cart when it clears or shortens context.discount',
      edited(shop, ['order: "address"', 'order: { target: "address", actions: assign({ discount: 0 }) }']),
    ],
    ['"next" in address when it sets context.zip', edited(shop, ["n: 1", "n: 1, zip: event.zip"])],
    [
      '"pay" in payment when role === "guest" is true and decides the result',
      edited(shop, ['"owner"', '"owner" || role === "guest"']),
    ],
  ])("is stale until a test covers %s", async (gap, config) => {
    expect(await differences(text, config)).toEqual([`new no test covers ${gap}`]);
    expect(await differences(write(config), config)).toEqual([]);
  });

  it("is named beside other differences", async () => {
    expect(await differences(text, edited(guarded, ["discount: 10", "discount: 20"]))).toEqual([
      'changed "coupon" in payment leaves context.discount as 20; it was 10',
      'new no test covers "order" in cart when hasCredit refuses',
    ]);
  });
});

describe("fingerprints", () => {
  const printsOf = (config: string) => fingerprintsIn(withFingerprints("", machineOf(config)));

  it("are a stored format", () => {
    expect(printsOf(shop).join(" ")).toMatchInlineSnapshot(`"043f3 36793 5deb0 7a211 d3e73 d41c4 d628a"`);
  });

  it.each([
    ["street: event.street, n: 1", "n: 1.0, /* where */\r\n 'street': (event.street),"],
    ['(role) => role === "owner"', "role => role === 'owner'"],
    ['initial: "cart"', 'id: "store", initial: "cart"'],
  ])("survive the edit of %s to %j", (before, after) => {
    expect(printsOf(edited(shop, [before, after]))).toEqual(printsOf(shop));
  });

  it("are read from several lines, and ignore the order of handlers", () => {
    const handlers = Array.from({ length: 50 }, (_, n) => `e${n}: {}`);
    const header = withFingerprints("", machineOf(`{ on: { ${handlers.join()} } }`)).replaceAll("\n", "\r\n");
    expect(fingerprintsIn(header)).toHaveLength(51);
    expect(fingerprintsIn(header)).toEqual(printsOf(`{ on: { ${handlers.toReversed().join()} } }`));
  });
});

describe("an unchanged chart", () => {
  it("has no untested edit and no missing effect, whichever steps a weaker search has written", async () => {
    const lengths = fc.tuple(...plan.tests.map(({ steps }) => fc.nat(steps.length)));
    const law = fc.asyncProperty(lengths, async (kept) => {
      const tests = plan.tests.map((test, at) => ({ ...test, steps: test.steps.slice(0, kept[at]) }));
      const weak = withFewerSteps(plan, tests, "");
      const file = listedFileOf(weak);
      expect(JSON.stringify((await compared(file, plan)).differences)).not.toContain("no test covers");
      const found = await reportOf(file, plan);
      expect(ratioOf(found, "effects")).toBe(1);
      expect(ratioOf(found, "guards")).toBe(ratioOf(report(weak), "guards"));
    });
    await fc.assert(law, { numRuns: sized(10, 100) });
  });

  it("has no gap in the methods that were made up for its payloads", async () => {
    const today = planOf(machineOf('{ on: { end: { guard: ({ event }) => event.result.isOk(), actions: "cheer" } } }'));
    expect((await compared(listedFileOf(today), today)).gaps).toEqual([]);
  });

  it("gains no transition since a search that found no mixed list", async () => {
    const batch = `{ initial: "idle", states: { done: {}, partial: {}, idle: { on: { load: [
      { guard: ({ event }) => event.items.every((one) => one.ok), target: "done" },
      { guard: ({ event }) => event.items.some((one) => one.ok), target: "partial" }] } } } }`;
    const events = { load: { good: { items: [{ ok: true }] }, bad: { items: [{ ok: false }] } } };
    const file = listedFileOf(planWithSearch(defineModel(machineOf(batch), { events })));
    expect(await compared(file, planOf(machineOf(batch)))).toMatchObject({
      differences: [],
      missed: [expect.stringContaining("partial")],
    });
  });
});

it("a more exact type is no edit, although the search finds more", async () => {
  const machine = machineOf(
    '{ context: { theme: "light" }, on: { patch: { actions: assign(({ event }) => ({ ...event.values })) } } }',
  );
  const file = listedFileOf(planOf(machine, typesFor({ patch: { values: {} } })));
  const today = planOf(machine, typesFor({ patch: { values: { theme: "text" } } }));
  expect(await compared(file, today)).toMatchObject({ differences: [], gaps: [expect.stringContaining("theme")] });
  expect(ratioOf(await reportOf(file, today), "effects")).toBe(1);
});

it("a file with type arguments is replayed", async () => {
  const today = planOf(machineOf('{ context: { seen: new Map([["a", 1]]) } }'));
  const file = emit(today, { runner: "vitest", from: { path: "./m", name: "machine", isModel: false, isTyped: true } });
  expect(file).toContain("new Map<");
  expect((await compared(file, today)).differences).toEqual([]);
});

it("a guarded handler that has moved into a child is not edited", () => {
  const handler = 'on: { go: { guard: ({ event }) => event.ok, target: "#b" } },';
  const machineWith = (parent: string, child: string) =>
    machineOf(`{ ${parent} initial: "a", states: { a: { ${child} }, b: { id: "b" } } }`);
  const old = fingerprintsIn(withFingerprints("", machineWith(handler, "")));
  expect(editsSince(old, machineWith("", handler))("a|go|0")).toBe(false);
  expect(editsSince(old, machineWith("", handler.replace("ok", "go")))("a|go|0")).toBe(true);
});

describe("the figures", () => {
  it("of a new file are those of its plan", async () => {
    const { criteria, steps, taken, visited } = report(plan);
    expect(await reportOf(text, plan)).toMatchObject({ criteria, steps, taken, visited });
  });

  it("count neither untested results, nor failing or skipped steps", async () => {
    expect(ratioOf(await reportOf(text, planOf(machineOf(guarded)), false), "guards")).toBe(3 / 4);
    const failing = planOf(machineOf(edited(shop, ["discount: 10", "discount: 20"])));
    expect((await reportOf(text, failing, false)).taken["payment|coupon|0"]).toBe(0);
    expect((await reportOf(text.replaceAll("  it(", "  it.skip("), plan)).steps).toBe(0);
  });

  it("count nothing if the machine no longer starts with the file's input", async () => {
    const config = "{ context: ({ input }) => ({ id: input.user.id }), on: { go: {} } }";
    const today = planOf(machineOf(edited(config, ["user", "owner"])));
    expect(ratioOf(await reportOf(write(config), today, false), "transitions")).toBe(0);
  });

  it("of mutants are the file's", async () => {
    const today = planOf(machineOf(guarded));
    expect(mutateFile(today, await stepsOf(text, today)).killed).toBeLessThan(mutate(today.model, today).killed);
    expect(mutateFile(plan, await stepsOf(text, plan)).killed).toBe(mutate(plan.model, plan).killed);
  });
});

it("a new payload in a model is a difference", async () => {
  const modelOf = (dim: Record<string, object>) =>
    defineModel(machineOf('{ on: { dim: { actions: "dim" } } }'), { events: { dim } });
  const from = { path: "./m.mjs", name: "model", isModel: true };
  const file = emit(planWithSearch(modelOf({ low: {} })), { runner: "node:test", from });
  const model = modelOf({ low: {}, high: {} });
  const found = await compareTests(readSuite(file), { model, from }, planWithSearch(model), { isInferred: false });
  expect(found.differences).toEqual([{ kind: "new", message: 'the case "dim:high" of the model' }]);
});

it("the report begins with the differences, whose names stay text", async () => {
  const today = planOf(machineOf(edited(shop, ["order:", '"##[error]\\n::x": "paid", order:'])));
  const lines = toText({ ...report(today), differences: (await compared(text, today)).differences }).split("\n");
  expect(lines[1]).toBe(String.raw`  new      "##\u005berror]\n::x" in cart goes to paid`);
});
