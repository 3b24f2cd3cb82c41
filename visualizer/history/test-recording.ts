/** `quorate coverage --report recording`: the planned tests and what they cover, for `quorate inspect --recording`. */
import type { SearchedPlan } from "#coverage/plan/plan";
import type { Report } from "#coverage/report/report";
import { playedTests } from "#coverage/suite/playback";
import { withNames } from "#coverage/engine/transition-names";
import { withoutSecrets } from "#coverage/engine/secrets";
import { chartDefinition } from "../chart/definition.ts";
import { boxesOf } from "./active-state.ts";
import { type Definitions, type HelloFrame, type PlannedTest, streamVersion } from "./stream.ts";

export function testRecording(plan: SearchedPlan, { taken, visited, uncovered, names }: Report): string {
  const { name, machine } = plan.model;
  const definition = chartDefinition(machine);
  const named = withNames(names);
  const list = playedTests(plan);
  const hello: HelloFrame = {
    type: "hello",
    version: streamVersion,
    cluster: `tests of ${name}`,
    mode: "recording",
    controls: false,
    commands: [],
    values: false,
    counts: "",
  };
  const definitions: Definitions = {
    type: "definitions",
    machines: [{ name, definition }],
    tests: {
      list,
      counts: { transitions: taken, states: visited, cells: cellsOf(list) },
      missing: uncovered.map(({ id, reason }) => ({ id: named(id), reason: named(reason) })),
    },
  };
  return `${JSON.stringify(withoutSecrets(hello))}\n${JSON.stringify(withoutSecrets(definitions))}\n`;
}

/** How often each event was handled in each box of the chart. */
function cellsOf(tests: readonly PlannedTest[]): Record<string, number> {
  const cells: Record<string, number> = {};
  for (const { steps } of tests) {
    for (const [at, { event }] of steps.entries()) {
      for (const box of event === "" ? [] : boxesOf(steps[at - 1]?.states ?? [])) {
        const cell = `${box} ${event}`;
        cells[cell] = (cells[cell] ?? 0) + 1;
      }
    }
  }
  return cells;
}
