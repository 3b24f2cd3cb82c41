/** The page lays a chart out for the shape of its frame. Source: docs/reference/INSPECTOR_PAGE.md, "Read a chart". */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { chartDefinition } from "#visualizer/chart/definition";
import { layoutChart } from "#visualizer/chart/layout";
import { scaleOf, wholeView } from "#visualizer/chart/parts";

it("turns a chart sideways that would be far wider than its frame, even in a hurry", async () => {
  const names = Array.from({ length: 8 }, (_, n) => `theScreenNumber${n}`);
  const on = Object.fromEntries(names.map((name) => [`open ${name}`, name]));
  const states = {
    menu: { on },
    ...Object.fromEntries(names.map((name) => [name, { on: { [`close ${name}`]: "menu" } }])),
  };
  const definition = chartDefinition(createMachine({ initial: "menu", states }));
  const inFile = await layoutChart(definition, wholeView, "first-sound");
  const onPage = await layoutChart(definition, { ...wholeView, aspect: 1.5 }, () => true);
  expect(scaleOf(onPage)).toBeGreaterThan(2 * scaleOf(inFile));
});
