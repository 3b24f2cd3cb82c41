// @module-tag isolated
/** docs/reference/GENERATED_TESTS.md, "What is covered": the search goes as far as it can, and the report says how far. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { defineModel } from "#coverage/coverage";
import { findModel } from "#coverage/infer/infer-model";
import { planWithSearch } from "#coverage/check/plan-tests";
import { report } from "#coverage/report/report";
import { toHtml } from "#coverage/report/html-report";
import { toText } from "#coverage/report/text-report";
import { compared, edited, listedFileOf, machineOf, planOf } from "./chart-source.ts";
import { typesFor } from "./declared.ts";

it.each([2, 4])("the answers to %i requests in a row are each matched by sender and id", (count) => {
  const isAnswer = 'context.asked !== null && event.from === "server" && event.id === context.asked.id';
  const states = Array.from(
    { length: count },
    (_, at) => `
    idle${at}: { on: { ask${at}: {
      target: "busy${at}", actions: assign({ asked: ({ event }) => (event.from === "user" ? event : null) }),
    } } },
    busy${at}: { on: { answer${at}: [
      { guard: ({ context, event }) => ${isAnswer} && event.ok, target: "idle${at + 1}" },
      { guard: ({ context, event }) => ${isAnswer} && !event.ok, target: "idle${at}" },
    ] } },`,
  );
  const config = `{ context: { asked: null }, initial: "idle0", states: { ${states.join("")} idle${count}: {} } }`;
  const { model, routes } = findModel(machineOf(config));
  const { criteria } = planWithSearch(model, { routes }).coverage;
  expect(criteria.find(({ criterion }) => criterion === "transitions")).toMatchObject({ covered: 3 * count });
});

it.each(["||", "??"])("an input that now replaces a constant through %s needs a test", async (operator) => {
  const types = typesFor({ "xstate.init": { title: "text", "size?": ["small", "large"] } });
  const config = `{ context: ({ input }) => ({ title: input.title, size: "small" }), initial: "a", states: { a: {} } }`;
  const text = listedFileOf(planOf(machineOf(config), types));
  const changed = machineOf(edited(config, ['"small"', `input.size ${operator} "small"`]));
  expect((await compared(text, planOf(changed, types))).differences).toMatchObject([{ kind: "new" }]);
});

it.each([
  ["some", '(one) => one === "closed" || one === "late"'],
  ["every", '(one) => one !== "closed" && one !== "late"'],
  ["find", '(one) => one === "closed" || one === "late"'],
])("each operand in a callback of %s is covered, wherever the deciding element stands", (method, test) => {
  fc.assert(
    fc.property(fc.nat(3), fc.nat(3), (before, after) => {
      const [head, tail] = [before, after].map((count) => '"fine", '.repeat(count));
      const guard = `({ event }) => Boolean([${head} event.status, ${tail}].${method}(${test}))`;
      const machine = machineOf(
        `{ initial: "a", states: { a: { on: { go: { guard: ${guard}, target: "b" } } }, b: {} } }`,
      );
      const go = Object.fromEntries(["fine", "closed", "late"].map((status) => [status, { status }]));
      const plan = planWithSearch(defineModel(machine, { events: { go } }), { cover: ["conditions"] });
      expect(toText(report(plan))).not.toMatch(/\[one [!=]== /);
    }),
    { numRuns: 12 },
  );
});

const safe = `{ initial: "shut", states: {
  shut: { on: { open: { guard: ({ event }) => event.code === 7, target: "open" } } },
  open: { on: { close: "shut" } },
} }`;

it.each([
  [{ events: { open: { wrong: { code: 1 } } } }, true],
  [{ events: { open: { right: { code: 7 } } } }, false],
  [{ events: { open: { wrong: { code: 1 } } }, unreachable: { "transition *": "nobody knows the code" } }, false],
])("for the model %j, it is %s that the figures are of those found", (options, isPartial) => {
  const found = report(
    planWithSearch(defineModel(machineOf(safe), options as object), { cover: ["effects", "conditions"] }),
  );
  for (const text of [toText(found), toHtml(found)])
    expect(text.match(/of those found/g) ?? []).toHaveLength(isPartial ? 2 : 0);
});
