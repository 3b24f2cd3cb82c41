/** Compares a generated test file with the current chart, and says each difference once. */
import { type Chart, guardName, type TransitionInfo } from "../chart.ts";
import { describeTransition, guardOf } from "../emit/transition-names.ts";
import type { Plan } from "../plan/plan.ts";
import { type Deviation, type Difference, outcomeTrigger, sentenceOf } from "../run/difference.ts";
import { quoted } from "../values.ts";
import { type Evidence, gainedCases, gainedFields, untestedTransitions } from "./gains.ts";
import { Replay } from "./replay.ts";
import { readScript, type Subject } from "./script.ts";

export interface Compared {
  /** The steps of the file that have another result, with the losses first. */
  readonly failing: readonly Difference[];
  /** What the chart or its model has gained, and no step of the file shows. */
  readonly gained: readonly Difference[];
  /** The transitions without a test that the file's search may only have missed. */
  readonly missed: readonly string[];
  /** The coverage items of the file's passing steps. */
  readonly covered: ReadonlySet<string>;
}

function triggerOf({ actors }: Chart, { event, definition }: TransitionInfo): string {
  if (event === "") return "always";
  if (event.startsWith("xstate.done.state.")) return "onDone";
  if (event.startsWith("xstate.after.")) {
    const delay = event.slice("xstate.after.".length, -definition.source.id.length - 1);
    return `the timer ${Number.isNaN(Number(delay)) ? quoted(delay) : `of ${delay} ms`}`;
  }
  const [, kind = "snapshot", id] = /^xstate\.(?:(done|error)\.actor|snapshot)\.(.*)$/s.exec(event) ?? [];
  return id === undefined ? quoted(event) : outcomeTrigger(actors.get(id) ?? id, kind);
}

function newTransition(chart: Chart, transition: TransitionInfo): Deviation {
  const { id, source, targets, guarded, definition } = transition;
  const actions = definition.actions.map(guardName).filter((name) => name !== "");
  const stays = actions.length > 0 ? `runs ${actions.join(", ")}` : "is now handled";
  const effect = targets.length > 0 ? `goes to ${targets.map((path) => path || "(root)").join(" and ")}` : stays;
  const text = guarded ? `${effect} if ${guardOf(chart, transition)}` : effect;
  return {
    kind: "new",
    trigger: triggerOf(chart, transition),
    states: source === "" ? [] : [source],
    aspect: id,
    text,
  };
}

/** Keeps one example of each difference, and joins those that differ only in their state. */
function merged(deviations: readonly Deviation[]): Difference[] {
  const seen = new Set<string>();
  const lines = new Map<string, Deviation>();
  for (const one of deviations) {
    const example = JSON.stringify([one.kind, one.trigger, one.states, one.aspect]);
    if (seen.has(example)) continue;
    seen.add(example);
    const key = JSON.stringify([one.kind, one.trigger, one.text]);
    lines.set(key, { ...one, states: [...new Set([...(lines.get(key)?.states ?? []), ...one.states])] });
  }
  return (["lost", "changed", "new"] as const).flatMap((kind) =>
    [...lines.values()].filter((one) => one.kind === kind).map((one) => ({ kind, message: sentenceOf(one) })),
  );
}

/**
 * @param today the plan for the current chart
 * @throws Error if the file cannot be read as a generated one
 */
export async function compareTests(
  text: string,
  subject: Subject,
  today: Plan,
  options: Pick<Evidence, "isInferred" | "effort">,
): Promise<Compared> {
  const script = await readScript(text, subject);
  const replay = new Replay(script, today);
  const evidence = { ...options, text, script, replay, today };
  const { gained, missed } = untestedTransitions(evidence);
  const others = [
    ...gainedFields(evidence).map((path) => `the field context.${path}`),
    ...gainedCases(evidence).map((label) => `the case ${quoted(label)} of the model`),
  ];
  return {
    failing: merged(replay.deviations),
    gained: [
      ...merged(gained.map((one) => newTransition(replay.chart, one))),
      ...others.map((message): Difference => ({ kind: "new", message })),
    ],
    missed: missed.map((one) => describeTransition(replay.chart, one)),
    covered: replay.covered,
  };
}
