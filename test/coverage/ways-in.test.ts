/** docs/reference/GENERATED_TESTS.md: routes and history states are ways into a state, and the report blames a chart only with a proof. */
import { createMachine, setup } from "xstate";
import { describe, expect, it } from "vitest";
import { readChart } from "#coverage/engine/chart";
import { defineModel } from "#coverage/coverage";
import { findModel } from "#coverage/infer/infer-model";
import { planWithSearch } from "#coverage/check/plan-tests";
import type { SearchedPlan } from "#coverage/plan/plan";
import { lint } from "#coverage/plan/lint";
import { Proofs } from "#coverage/engine/proofs";

const missing = ({ coverage }: SearchedPlan): string[] =>
  coverage.items.filter(({ covered }) => !covered).map(({ id }) => id);

describe("routable states", () => {
  it("are reached with a model that says nothing of them", () => {
    const pages = setup({}).createMachine({
      initial: "home",
      states: { home: { id: "home", route: {} }, admin: { id: "admin", route: {}, on: { leave: "home" } } },
    });
    expect(missing(planWithSearch(defineModel(pages)))).toEqual([]);
  });

  it("are reached by the search, through their guards, and it goes on behind them", () => {
    const pages = setup({ guards: { isInvited: ({ event }) => event["code"] === "open sesame" } }).createMachine({
      initial: "home",
      states: {
        home: {},
        till: { id: "till", route: {}, on: { pay: { guard: ({ event }) => event["sum"] > 40, target: "paid" } } },
        cave: { id: "cave", route: { guard: "isInvited" } },
        paid: {},
      },
    });
    const { model, routes } = findModel(pages);
    expect(missing(planWithSearch(model, { routes, cover: ["states", "transitions", "guards"] }))).toEqual([]);
  });
});

describe("a history state", () => {
  const lamp = { initial: "dim", states: { dim: {}, bright: { id: "bright" }, broken: {} } };
  const defectsOf = (config: object): string[] => {
    const chart = readChart(createMachine(config));
    return lint(chart, new Proofs(chart));
  };

  it.each([
    ["parallel", "lamp.bright"],
    ["parallel", "#bright"],
    ["compound", "lamp.bright"],
  ])("in a %s state leads to its default target %s, and nowhere else", (type, target) => {
    const on = { type, initial: "lamp", states: { last: { type: "history", history: "deep", target }, lamp } };
    expect(defectsOf({ initial: "off", states: { off: { on: { resume: "on.last", begin: "on" } }, on } })).toEqual([
      'no transition leads to "on.lamp.broken"',
    ]);
  });

  it("that is shallow leads to the initial state of a child that it restores", () => {
    const on = { initial: "idle", on: { stop: "off" }, states: { last: { type: "history" }, idle: {}, lamp } };
    const off = { on: { resume: "on.last", begin: "#bright" } };
    expect(defectsOf({ initial: "off", states: { off, on } })).toEqual(['no transition leads to "on.lamp.broken"']);
  });
});
