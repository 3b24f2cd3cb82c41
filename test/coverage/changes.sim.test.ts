/** Tests of a bare machine notice one-line changes in its actions, and reach states that need long sequences of events. */
import { runInThisContext } from "node:vm";
import * as xstate from "xstate";
import { describe, expect, it } from "vitest";
import { chartSut, runPlan } from "#coverage/coverage";
import { findModel } from "#coverage/infer/infer-model";
import { planWithSearch } from "#coverage/check/plan-tests";
import type { SearchedPlan } from "#coverage/plan/plan";

function machineOf(config: string, implementations = "{}"): xstate.AnyStateMachine {
  const make = runInThisContext(
    `({ createMachine, assign, enqueueActions }) => createMachine(${config}, ${implementations})`,
  ) as (exports: typeof xstate) => xstate.AnyStateMachine;
  return make(xstate);
}

function planOf(machine: xstate.AnyStateMachine): SearchedPlan {
  const { model, routes } = findModel(machine);
  return planWithSearch(model, { routes });
}

const gaps = ({ coverage }: SearchedPlan, criterion: string): string[] =>
  coverage.items.filter((one) => !one.covered && one.criterion === criterion).map(({ id }) => id);

const guards = `{ guards: {
  isGuest: () => true, isRich: ({ context }) => context.n > 30, isOnline: () => globalThis.connection?.isUp === true } }`;
const withAction = (action: string): xstate.AnyStateMachine =>
  machineOf(`{ context: { n: 0, m: 0, list: [] }, on: { GO: { actions: ${action} } } }`, guards);
const setN = (code: string): string => `assign({ n: ({ context, event }) => ${code} })`;
const checking = (name: string): string =>
  `enqueueActions(({ enqueue, check, event }) => enqueue.assign(check("${name}") ? { m: 1 } : { n: event.n * 2 }))`;

describe("the tests notice a change of", () => {
  it.each([
    ["a field", "assign(({ event }) => ({ n: event.price * 100, m: event.amount * 100 }))", "amount", "price"],
    ["a string field", "assign(({ event }) => ({ n: event.from.name, m: event.to.name }))", "to.name", "from.name"],
    ["a ratio", setN("event.done / event.all"), "event.done / event.all", "event.all / event.done"],
    ["a sum that starts at 0", setN("context.n + event.a * 2"), "context.n + ", ""],
    ["a list that starts empty", "assign({ list: ({ context }) => [...context.list, 1] })", "...context.list, ", ""],
    ["a bound", setN("event.a > 250 ? 1 : 2"), ">", ">="],
    ["the rare side of a condition", setN("{ if (event.kind === 'gold') return 5; return 2 }"), "5", "6"],
    ["a default", setN("event.a ?? 9"), "9", "8"],
    ["an arm", setN("event.a && event.b ? 1 : 2"), "&&", "||"],
    [
      "a case",
      setN("{ switch (event.key) { case 'up': return 1; case 'down': return 5; default: return 2 } }"),
      "5",
      "6",
    ],
    ["an upper clamp", setN("Math.min(500, Math.max(-500, event.a))"), "min(500", "min(501"],
    ["a lower clamp", setN("Math.min(500, Math.max(-500, event.a))"), "-500", "-501"],
    ["a counter's limit", setN("context.n < 6 ? context.n + 1 : -1"), "-1", "-2"],
    ["the branch behind a placeholder", checking("isGuest"), "* 2", "* 3"],
    ["the branch behind a guard on the context", checking("isRich"), "m: 1", "m: 2"],
    ["the branch behind a guard on the outside", checking("isOnline"), "m: 1", "m: 2"],
  ])("%s", async (_, action, right, wrong) => {
    const plan = planOf(withAction(action));
    const at = action.lastIndexOf(right);
    const changed = withAction(action.slice(0, at) + wrong + action.slice(at + right.length));
    expect((await runPlan(plan)).passed).toBe(true);
    expect((await runPlan(plan, chartSut({ ...plan.model, machine: changed }))).passed).toBe(false);
  });
});

it("reports a branch that no step takes, but no assertion and no check of the event's type", () => {
  const code = `{
    if (event.type !== "GO") return 0;
    if (context.list === null) throw new Error("no list");
    return context.m === 4 ? 1 : 2 }`;
  expect(gaps(planOf(withAction(setN(code))), "conditions")).toEqual([
    "condition action of |GO|0 [context.m === 4] = true",
  ]);
});

it("reaches a game that needs two teams of distinct players, who all get ready", () => {
  const machine = machineOf(`{
    context: { players: [], ready: [] },
    initial: "lobby",
    states: {
      lobby: { on: {
        JOIN: { actions: assign({ players: ({ context: { players }, event }) =>
          players.some(({ id }) => id === event.id) ? players : [...players, { id: event.id, team: null }] }) },
        PICK: { actions: assign({ players: ({ context, event }) =>
          context.players.map((one) => (one.id === event.playerId ? { ...one, team: event.team } : one)) }) },
        START: { target: "waiting", guard: ({ context: { players } }) =>
          players.filter(({ team }) => team === "red").length >= 2 && players.filter(({ team }) => team === "blue").length >= 2 },
      } },
      waiting: {
        on: { READY: { actions: assign({ ready: ({ context, event }) =>
          context.players.some(({ id }) => id === event.who) ? [...context.ready, event.who] : context.ready }) } },
        always: { target: "playing", guard: ({ context }) => context.players.every(({ id }) => context.ready.includes(id)) },
      },
      playing: {},
    },
  }`);
  const plan = planOf(machine);
  expect({ gaps: gaps(plan, "transitions"), stubs: plan.model.outsideGuards }).toEqual({ gaps: [], stubs: undefined });
});
