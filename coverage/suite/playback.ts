/** Converts the tests of a plan to plain data, which the inspector plays back on the diagram. */
import { writtenTests } from "./emit.ts";
import type { Expectation, SearchedPlan, PlanStep } from "../plan/plan.ts";
import { describeEffect } from "../run/test-chart.ts";
import { Secrets } from "../engine/secrets.ts";
import { literal } from "../engine/values.ts";

export interface PlayedTest {
  readonly title: string;
  /** The steps of the test. The first one is the start of the machine. */
  readonly steps: readonly PlayedStep[];
}

export interface PlayedStep {
  /** The label of the step: `push:strong`, `500 ms`, `save=done`. Consecutive ignored events are merged into one step. */
  readonly called: string;
  /** The event descriptor of the transition taken, or an empty string if none was taken. */
  readonly event: string;
  /** The type of a sent event that active states declare, and that has taken no transition. */
  readonly refused?: string;
  /** The active leaf states after the step. */
  readonly states: readonly string[];
  /** The ids of the transitions taken. */
  readonly taken: readonly string[];
  /** The step's effects (`does`) and context changes (`now`), as source text. */
  readonly does: readonly string[];
  readonly now: Readonly<Record<string, string>>;
}

export function playedTests(plan: SearchedPlan): PlayedTest[] {
  const { actors } = plan.graph.chart;
  // The tests of violated rules have the real values.
  const secrets = Secrets.inData();
  const code = (value: unknown): string => secrets.masked(literal(secrets.masked(value)));
  const seen = ({ states, effects, changes }: Expectation): Pick<PlayedStep, "states" | "does" | "now"> => ({
    states,
    does: effects.map((effect) => {
      const described = describeEffect(effect, actors);
      return Array.isArray(described) ? `${String(described[0])} ${code(described[1])}` : String(described);
    }),
    now: Object.fromEntries(Object.entries(changes).map(([name, value]) => [name, code(value)])),
  });
  return writtenTests(plan).map(({ title, first, steps }) => {
    const played: PlayedStep[] = [{ called: "start", event: "", taken: [], ...seen(first) }];
    let wasIgnored = false;
    for (const { called, step } of steps) {
      const last = played.at(-1) as PlayedStep;
      const isIgnored = step.kind === "send" && step.ignored;
      if (isIgnored && wasIgnored) played[played.length - 1] = { ...last, called: `${last.called}, ${called}` };
      else {
        const refusal = step.kind === "send" && !isIgnored && step.taken.length === 0 && { refused: step.event.type };
        played.push({ called, event: eventOf(step), taken: step.taken, ...refusal, ...seen(step.expect) });
      }
      wasIgnored = isIgnored;
    }
    return { title, steps: played };
  });
}

function eventOf({ taken }: PlanStep): string {
  return taken.map((id) => id.split("|")[1] ?? "").find((event) => event !== "") ?? "";
}
