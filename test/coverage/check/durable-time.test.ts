/** docs/reference/FINDINGS.md: the time functions of durable actors count as the clock, and a moved date is a finding. */
import { expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import { at, eventTime, stepTime } from "#api/actors";
import { findFaults } from "#coverage/check/faults";
import { defineModel } from "#coverage/coverage";

const viaHelper = (): number => eventTime();

it.each([() => Date.now(), () => eventTime(), () => stepTime(), () => viaHelper(), eventTime])(
  "a rule that fails with the time %# is confirmed",
  (paidAt) => {
    const machine = createMachine({ context: { paidAt: 0 }, on: { pay: { actions: assign({ paidAt }) } } });
    const model = defineModel(machine, { invariants: { unpaid: ({ context }) => context["paidAt"] === 0 } });
    expect(findFaults(model, {}).faults).toMatchObject([{ kind: "invariant", doubts: [] }]);
  },
);

interface Args {
  readonly context: { readonly until: number };
  readonly event: { readonly ms?: number };
}
const extend = assign({ until: ({ context }) => Math.min(context["until"] + 1000, Date.UTC(2030, 0, 1, 0, 0, 9)) });
const ofContext = ({ context }: Args): number => context.until;

it.each<[string, object, (args: Args) => number, number[]]>([
  ["an action without a target", { on: { extend: { actions: extend } } }, ofContext, [0]],
  ["a target without reenter", { on: { extend: { target: "held", actions: extend } } }, ofContext, [0]],
  ["the entry of a substate", { initial: "new", states: { new: { entry: extend } } }, ofContext, [0]],
  [
    "a timer with a guard",
    {
      on: { extend: { actions: extend } },
      after: { expiry: { guard: ({ context }: Args) => Date.now() >= context.until, target: "over" } },
    },
    ofContext,
    [1],
  ],
  ["a reentry", { on: { extend: { target: "held", reenter: true, actions: extend } } }, ofContext, []],
  ["the state's own entry", { entry: extend }, ofContext, []],
  ["another field", { on: { note: { actions: assign({ note: 1 }) } } }, ofContext, []],
  ["a date from the clock", { on: { extend: { actions: extend } } }, () => eventTime() + 500, []],
  ["a date from chance", { on: { extend: { actions: extend } } }, () => Date.now() + 500 * Math.random(), []],
  ["a date from the event", { on: { extend: { actions: extend } } }, ({ event }) => Date.now() + (event.ms ?? 5), []],
])("%s has these numbers of doubts about a moved date", (_, held, date, doubts) => {
  const config = {
    context: { until: Date.UTC(2030, 0, 1, 0, 0, 5) },
    initial: "held",
    states: { held: { after: { expiry: "over" }, ...held }, over: { type: "final" } },
  };
  const machine = createMachine(config as never, { delays: { expiry: at(date as never) } } as never);
  const moved = findFaults(defineModel(machine), {}).faults.filter(({ kind }) => kind === "moved-date");
  expect(moved.map((fault) => fault.doubts.length)).toEqual(doubts);
});
