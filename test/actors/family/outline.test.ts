/** "Senders with other code" in docs/reference/ACTOR_RULES.md. */
import { expect, it, vi } from "vitest";
import { type AnyStateMachine, assign, forwardTo, fromPromise, sendParent } from "xstate";
import { outlineOf } from "#actors/family/outline";
import { durable } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import { ensemble, machineOf, processOf, started, until, untilIdle } from "../support.ts";

const cluster = useTestCluster(ensemble);
const review = machineOf(
  { id: "review", on: { ASK: { guard: "isSafe", actions: sendParent({ type: "YES" }) } } },
  { guards: { isSafe: ({ event }: { event: object }) => "collateral" in event }, delays: { limit: 5 } },
);
const placeholder = review.provide({ guards: { isSafe: () => true } });

function loanOf(child: AnyStateMachine): AnyStateMachine {
  const open = { invoke: { id: "child", src: "child" }, on: { ASK: { actions: forwardTo("child") }, YES: "granted" } };
  return machineOf({ initial: "open", states: { open, granted: {} } }, { actors: { child } });
}

it.each([
  ["a guard without arguments", true, placeholder],
  ["other transitions", true, machineOf({ id: "review" }, review.implementations)],
  ["another delay", true, review.provide({ delays: { limit: 6 } })],
  ["a further assign", true, review.provide({ actions: { note: assign({}) } })],
  ["a minified guard", false, review.provide({ guards: { isSafe: (e) => "collateral" in e.event } })],
  ["effects", false, review.provide({ actions: { log: () => {} }, actors: { ask: fromPromise(async () => 1) } })],
])("a child with %s differs: %s", (_, differs, child) => {
  expect(outlineOf(loanOf(child)) !== outlineOf(loanOf(review))).toBe(differs);
});

it("only a sender with other children is told, once, and its results stay", async () => {
  const worker = await started(cluster(), loanOf(review));
  await untilIdle(worker).then(worker.work());
  const same = await processOf(cluster(), loanOf(review), { name: worker.name });
  const other = await processOf(cluster(), loanOf(placeholder), { name: worker.name });
  const values: unknown[] = [];
  for (const [n, { actors }] of [same, other, other].entries()) {
    await actors.start(`loan${n}`);
    await actors.send(`loan${n}`, { type: "ASK" });
    values.push((await actors.send(`loan${n}`, { type: "NOTE" })).value);
  }
  await until(() => other.errors.length > 0);
  expect(values).toEqual(["open", "granted", "granted"]);
  expect([worker.errors, same.errors, other.errors]).toMatchObject([[], [], [{ code: "CONFIG" }]]);
});

it("without an error callback, the warning speaks of no failure", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  const worker = await started(cluster(), loanOf(review));
  await untilIdle(worker).then(worker.work());
  const actors = durable(loanOf(placeholder), { store: worker.store, name: worker.name });
  await actors.start("loan");
  for (const type of ["ASK", "NOTE"]) await actors.send("loan", { type });
  await until(() => warn.mock.calls.length > 0);
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/^a notice about the actor "loan": /), "QuorateWarning"]]);
  warn.mockRestore();
});
