/** docs/reference/GENERATED_TESTS.md, "Versions of XState": a machine of XState 5.13 gives the results of the newest version. */
import * as newest from "xstate";
import * as oldest from "xstate-5-13";
import { describe, expect, it } from "vitest";
import { InspectedActors } from "#api/inspection/inspected-actors";
import { readChart } from "#coverage/engine/chart";
import { defineModel } from "#coverage/coverage";
import { mutate } from "#coverage/mutate/mutate";
import { planWithSearch } from "#coverage/check/plan-tests";
import { Stepper } from "#coverage/engine/world";

/** Makes a machine with every kind of built-in action. Its own actions and actors append to `calls`. */
function makeShop(xstate: typeof newest, calls: string[] = []): newest.AnyStateMachine {
  const { assign, cancel, emit, enqueueActions, fromCallback, log, raise, sendTo, stopChild } = xstate;
  const worker = fromCallback(() => void calls.push("worker"));
  return xstate.createMachine(
    {
      id: "shop",
      context: { helper: null },
      initial: "idle",
      states: {
        idle: {
          entry: "providedLater",
          on: { order: { target: "busy", actions: { type: "bill", params: { sum: 3 } } } },
        },
        busy: {
          invoke: { id: "job", src: "worker", input: { size: 2 } },
          entry: [
            sendTo("job", { type: "begin" }),
            assign({ helper: ({ spawn }) => spawn("worker", { id: "helper" }) }),
            raise({ type: "remind" }, { id: "reminder", delay: 50 }),
          ],
          after: { 100: "idle" },
          on: {
            remind: { actions: [emit({ type: "late" }), log("still busy", "shop")] },
            hurry: {
              actions: enqueueActions(({ enqueue }) => {
                enqueue(cancel("reminder"));
                enqueue(stopChild("helper"));
                enqueue(() => void calls.push("inline"));
              }),
            },
          },
        },
      },
    },
    { actions: { bill: () => void calls.push("bill") }, actors: { worker } },
  );
}

const old = oldest as unknown as typeof newest;

describe.each([
  ["5.13", old],
  ["as Quorate has it", newest],
])("XState %s", (_, xstate) => {
  it("reports actions as data, and runs neither actions nor actors", () => {
    const calls: string[] = [];
    const machine = makeShop(xstate, calls);
    const stepper = new Stepper(readChart(machine), defineModel(machine));
    const start = stepper.start(undefined);
    expect(start.effects).toEqual([{ type: "providedLater" }]);
    const ordered = stepper.send(start.world, { type: "order" });
    expect(ordered.effects).toEqual([
      { type: "bill", params: { sum: 3 } },
      { type: "sendTo", params: { to: "job", event: { type: "begin" } } },
      { type: "spawn", params: { id: "job", src: "worker", input: { size: 2 } } },
    ]);
    expect(ordered.world.timers.map(({ dueMs }) => dueMs)).toEqual([50, 100]);
    expect(stepper.advance(ordered.world).effects).toEqual([
      { type: "emit", params: { type: "late" } },
      { type: "log", params: "still busy" },
    ]);
    const hurried = stepper.send(ordered.world, { type: "hurry" });
    expect(hurried.effects).toEqual([{ type: "stop", params: { id: "helper" } }, { type: "(anonymous)" }]);
    expect(hurried.world.timers.map(({ dueMs }) => dueMs)).toEqual([100]);
    expect(calls).toEqual([]);
  });

  it("ends an infinite loop in the initial state", () => {
    const machine = xstate.createMachine({ initial: "a", states: { a: { always: "b" }, b: { always: "a" } } });
    expect(new Stepper(readChart(machine), defineModel(machine)).start(undefined).error).toMatch(/Infinite loop/);
  });

  it("shows an actor in the inspector until it is told to stop", () => {
    const steps: string[] = [];
    const actors = new InspectedActors({
      isReady: () => true,
      sendFrame(frame) {
        if (frame.type === "records") steps.push(...frame.records.flatMap(({ transitions }) => transitions));
      },
    });
    const machine = xstate.createMachine({ initial: "a", states: { a: { on: { go: "b" } }, b: { on: { go: "a" } } } });
    const actor = xstate.createActor(machine).start();
    const stop = actors.follow(actor, {});
    actor.send({ type: "go" });
    stop();
    actor.send({ type: "go" });
    actors.flush();
    expect(steps).toEqual(["a|go|0"]);
  });
});

it("kills the same mutants with XState 5.13", () => {
  const [before, now] = [old, newest].map((xstate) => {
    const model = defineModel(makeShop(xstate), { abstract: [] });
    return mutate(model, planWithSearch(model));
  });
  expect(now?.killed).toBeGreaterThan(0);
  expect(before).toEqual(now);
});
