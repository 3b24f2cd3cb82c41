/** docs/guides/INSPECTOR.md: a replay explains each state and each step with a sentence from the chart's declaration. */
import { describe, expect, it } from "vitest";
import { catalogue } from "#machines/catalogue";
import { chartDefinition } from "#visualizer/chart/definition";

const sentence = /^[A-Z].* .*\.$/;

describe.each(["peer", "exchange", "manager", "request"])("the %s chart", (name) => {
  const machine = catalogue[name]!;
  const { states, transitions } = chartDefinition(machine);

  it("says why each transition is taken, in its description", () => {
    expect(transitions.filter(({ description }) => !sentence.test(description)).map(({ id }) => id)).toEqual([]);
  });

  it("says what each state is for, in meta.purpose", () => {
    const purposeOf = (path: string): string => String(machine.getStateNodeById(`${name}.${path}`).meta?.purpose);
    expect(states.map(({ path }) => path).filter((path) => !sentence.test(purposeOf(path)))).toEqual([]);
  });
});
