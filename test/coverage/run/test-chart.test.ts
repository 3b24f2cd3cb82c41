/** docs/reference/GENERATED_TESTS.md, "Time and chance": a chart in a test gets the events that its actor would get. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { assign, cancel, createActor, createMachine, raise, sendTo, SimulatedClock } from "xstate";
import { defineModel, startChart, startChartWith } from "#coverage/coverage";

const count = assign({ mails: ({ context }) => context["mails"] + 1 });

function reminder(greets: boolean) {
  return createMachine({
    context: { mails: 0 },
    entry: greets ? sendTo(({ self }) => self, { type: "mail" }) : [],
    on: {
      raise: { actions: raise({ type: "mail" }, { delay: 100, id: "reminder" }) },
      send: { actions: sendTo(({ self }) => self, { type: "mail" }, { delay: 150, id: "reminder" }) },
      cancel: { actions: cancel("reminder") },
      mail: { actions: count },
    },
  });
}

describe.each([
  ["startChart", startChart],
  ["startChartWith", startChartWith({ fields: ["mails"] })],
  ["startChartWith with the options of 0.9.0", startChartWith({ exactDelivery: false, systemActors: false })],
])("%s", (_, start) => {
  it("delivers delayed events with one id, and the events of the start, as an actor does", () => {
    const steps = fc.array(fc.constantFrom("raise", "send", "cancel", "50 ms"), { maxLength: 10 });
    const law = fc.property(fc.boolean(), steps, (greets, drawn) => {
      const machine = reminder(greets);
      const labels = [...drawn, "50 ms", "50 ms", "50 ms"];
      const clock = new SimulatedClock();
      const actor = createActor(machine, { clock }).start();
      for (const label of labels)
        if (label === "50 ms") clock.increment(50);
        else actor.send({ type: label });
      const { context } = actor.getSnapshot();
      const chart = start(defineModel(machine)).after(...labels);
      expect(() => chart.is([], { context })).not.toThrow();
    });
    fc.assert(law);
  });

  it("does not give the machine an event that it sends to another actor of the system", () => {
    const event = { type: "mail" };
    const machine = createMachine({
      context: { mails: 0 },
      on: { post: { actions: sendTo(({ system }) => system.get("office"), event) }, mail: { actions: count } },
    });
    const chart = start(defineModel(machine));
    expect(() => chart.send("post", { does: [["sendTo", { to: "office", event }]] })).not.toThrow();
  });

  it("checks an invariant in every snapshot of a step", () => {
    const machine = createMachine({
      initial: "shut",
      states: {
        shut: { on: { blink: { target: "open", actions: sendTo(({ self }) => self, { type: "close" }) } } },
        open: { on: { close: "shut" } },
      },
    });
    const model = defineModel(machine, { invariants: { staysShut: ({ value }) => value === "shut" } });
    const chart = start(model).after("blink");
    expect(() => chart.holds("staysShut")).toThrow('the invariant "staysShut"');
  });
});
