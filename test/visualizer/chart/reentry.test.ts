/** A debounce looks different from a fixed delay. Source: docs/reference/INSPECTOR_PAGE.md, "Read a chart". */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { chartDefinition } from "#visualizer/chart/definition";
import { gridLayout } from "#visualizer/chart/grid-layout";
import { chartMermaid } from "#visualizer/chart/mermaid";
import { fileView } from "#visualizer/chart/parts";
import { chartSvg } from "#visualizer/chart/svg";

it.each([
  [{ target: "typing", reenter: true }, true],
  [{ target: ".inner", reenter: true }, true],
  [{ target: "typing" }, false],
  [{ actions: "note" }, false],
  [{ target: "asking", reenter: true }, false],
])("the transition %j is marked only if it restarts a state that it does not leave", (key, isMarked) => {
  const typing = { initial: "inner", states: { inner: {} }, after: { 300: "asking" }, on: { key } };
  const definition = chartDefinition(createMachine({ initial: "typing", states: { typing, asking: {} } }));
  const svg = chartSvg(gridLayout(definition, fileView).drawing).replaceAll(/<title>[^]*?<\/title>/g, "");
  expect([svg, chartMermaid(definition)].map((text) => text.includes("key (reenter)"))).toEqual([isMarked, isMarked]);
});
