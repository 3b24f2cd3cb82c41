/** docs/reference/GENERATED_TESTS.md, "Other actors of the system". */
import { expect, it } from "vitest";
import { type AnyActor, createActor } from "xstate";
import { findFaults } from "#coverage/check/faults";
import { defineModel, runPlan } from "#coverage/coverage";
import { planWithSearch } from "#coverage/check/plan-tests";
import { differences, edited, machineOf, write } from "./chart-source.ts";
import { failures } from "./failures.ts";

const panel = (action: string): string => `{ initial: "shut", states: {
  shut: { on: { open: { target: "shown", actions: ${action} } } },
  shown: { on: { close: "shut", pin: "pinned" } }, pinned: {} } }`;
const send = 'sendTo(({ system }) => system.get("menu"), { type: "close" })';

it.each([
  send,
  'sendTo(({ self }) => self.system.get("menu"), { type: "close" }, { delay: 5 })',
  'forwardTo(({ system }) => system.get("menu"))',
  `enqueueActions(({ enqueue }) => enqueue.${send})`,
  'enqueueActions(({ enqueue, system }) => enqueue.sendTo(system.get("menu"), { type: "close" }))',
])("the tests assert the receiver of %s", (action) => {
  const text = write(panel(action));
  expect(text).toContain('to: "menu"');
  expect(text).toContain('to: "pinned"');
  expect(failures(text, machineOf(panel(action)))).toEqual([]);
  expect(failures(text, machineOf(edited(panel(action), ["menu", "dock"])))).not.toEqual([]);
});

it.each([
  ['sendTo(({ system, self }) => system.get("menu") ?? self, { type: "close" })', 'chart.send("open", {})'],
  ['enqueueActions(({ enqueue, system }) => enqueue(system.get("menu") ? "greet" : "miss"))', 'does: ["miss"]'],
])("%s still finds no actor", (action, step) => {
  const text = write(panel(action));
  expect(text).toContain(step);
  expect(text).not.toContain('"menu"');
});

it.each([
  ['id: "menu"', send],
  ['systemId: "menu"', send],
  ['id: "menu"', 'enqueueActions(({ enqueue, system }) => enqueue.sendTo(system.get("menu"), { type: "close" }))'],
])("a machine with %s receives the event of %s, as its actor does", async (name, action) => {
  const machine = machineOf(edited(panel(action), ["initial:", `${name}, initial:`]));
  let actor: AnyActor;
  const { tests } = await runPlan(planWithSearch(defineModel(machine)), {
    start: () => (actor = createActor(machine, { systemId: "menu" }).start()),
    send: (event) => actor.send(event),
    observe: () => ({ states: [actor.getSnapshot().value] }),
  });
  expect(new Set(tests.map(({ failure }) => failure))).toEqual(new Set([null]));
});

it("the first such event of a chart is a change", async () => {
  expect(await differences(write(panel("[]")), panel(send.replace("close", "hide")))).toEqual([
    'changed "open" in shut now runs sendTo',
  ]);
});

it("a real actor repeats a fault behind such an event", () => {
  const config = edited(panel(send), ["pinned: {}", "pinned: { entry: assign(() => null.x) }"]);
  const { faults } = findFaults(defineModel(machineOf(config)), { plainSteps: 100 });
  expect(faults).toMatchObject([
    { kind: "crash", doubts: ["an action or a rule reads something outside the machine"] },
  ]);
});
