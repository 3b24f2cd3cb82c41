/** The tests of a plan as plain data: the inspector plays them on the chart. */
import { writtenTests } from "./emit.ts";
import type { Expectation, Plan, PlanStep } from "../plan/plan.ts";
import { describeEffect } from "../run/test-chart.ts";
import { literal } from "../values.ts";

export interface PlayedTest {
  readonly title: string;
  /** The first is the start. */
  readonly steps: readonly PlayedStep[];
}

export interface PlayedStep {
  /** `push:strong`, `500 ms`, `save=done`; several events that are ignored are one step. */
  readonly called: string;
  /** The event as the chart declares it; empty where nothing was taken. */
  readonly event: string;
  /** Innermost active states afterwards. */
  readonly states: readonly string[];
  /** Ids of transitions. */
  readonly taken: readonly string[];
  /** What the chart asked for, and what has changed in its context: as code. */
  readonly does: readonly string[];
  readonly now: Readonly<Record<string, string>>;
}

export function playedTests(plan: Plan): PlayedTest[] {
  const { actors } = plan.graph.chart;
  const seen = ({ states, effects, changes }: Expectation): Pick<PlayedStep, "states" | "does" | "now"> => ({
    states,
    does: effects.map((effect) => {
      const described = describeEffect(effect, actors);
      return Array.isArray(described) ? `${String(described[0])} ${literal(described[1])}` : String(described);
    }),
    now: Object.fromEntries(Object.entries(changes).map(([name, value]) => [name, literal(value)])),
  });
  return writtenTests(plan).map(({ title, first, steps }) => {
    const played: PlayedStep[] = [{ called: "start", event: "", taken: [], ...seen(first) }];
    let wasIgnored = false;
    for (const { called, step } of steps) {
      const last = played.at(-1) as PlayedStep;
      const isIgnored = step.kind === "send" && step.ignored;
      if (isIgnored && wasIgnored) played[played.length - 1] = { ...last, called: `${last.called}, ${called}` };
      else played.push({ called, event: eventOf(step), taken: step.taken, ...seen(step.expect) });
      wasIgnored = isIgnored;
    }
    return { title, steps: played };
  });
}

function eventOf({ taken }: PlanStep): string {
  return taken.map((id) => id.split("|")[1] ?? "").find((event) => event !== "") ?? "";
}
