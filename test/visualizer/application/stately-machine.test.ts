/** Stately's client sends the keys of a configuration in alphabetical order. */
import { expect, it } from "vitest";
import { readStatelyChart } from "#visualizer/application/stately-machine";

it("the initial state comes first, so that the chart is laid out from there", () => {
  const states = { locked: { on: { unlock: "shut" } }, shut: { on: { lock: "locked" } } };
  const { definition } = readStatelyChart(JSON.stringify({ id: "door", initial: "shut", states }));
  expect(definition.children).toEqual(["shut", "locked"]);
});
