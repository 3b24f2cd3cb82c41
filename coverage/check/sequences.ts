/** Describes the result of a search for violations, for reports. */
import type { InvariantCheck, PlanStep, PlanTest } from "../plan/plan.ts";
import { anything, isLong, isRecord, isWritable, literal, loosened } from "../engine/values.ts";
import { isOutsideRead } from "./unseen.ts";
import { Secrets, withoutSecretData } from "../engine/secrets.ts";
import { formatStubs } from "../engine/step.ts";

export interface InvariantReport extends Omit<InvariantCheck, "violations"> {
  readonly violations: readonly {
    readonly invariant: string;
    readonly message: string;
    /** The machine's input as source text, or an empty string. */
    readonly input: string;
    /** Each step with its whole payload as source text, such as `send { type: "PAY", cents: 7 }`. */
    readonly steps: readonly string[];
    /** The leaf states, and the observed context as source text, in which the invariant fails. */
    readonly states: readonly string[];
    readonly context: string;
  }[];
}

/** The second mask covers what only `literal` turns into text: keys, errors, URLs and the fields of instances. */
function code(value: unknown): string {
  const secrets = Secrets.inData();
  return secrets.masked(literal(secrets.masked(value))).replaceAll(/,?\n *(?=[\]}])|\n */g, " ");
}

/** A payload of the user's model can contain itself, which no literal can express. */
function payloadCode(value: unknown): string {
  try {
    return code(value);
  } catch {
    return code(loosened(value, isWritable));
  }
}

function stepText(step: PlanStep, actors: ReadonlyMap<string, string>): string {
  if (step.kind === "send") return `send ${payloadCode(step.event)}`;
  if (step.kind === "advance") return `wait ${step.ms} ms`;
  const verb = "error" in step.outcome ? "fails with" : "snapshot" in step.outcome ? "emits" : "resolves with";
  return `${actors.get(step.child) ?? withoutSecretData(step.child)} ${verb} ${payloadCode(Object.values(step.outcome)[0])}`;
}

/** A history of whole contexts has exponentially many paths, so only this many long parts are printed in part. */
const maxLongParts = 20;

function shortened(context: unknown): unknown {
  const opened = new Set<unknown>();
  const shorten = (value: unknown): unknown => {
    if (!isLong(value)) return loosened(value, isWritable);
    if (opened.has(value) || opened.size >= maxLongParts) return anything;
    opened.add(value);
    const outer = loosened(value, (_, path) => path.length > 0);
    if (Array.isArray(outer)) return outer.map(shorten);
    return isRecord(outer)
      ? Object.fromEntries(Object.entries(outer).map(([name, one]) => [name, shorten(one)]))
      : outer;
  };
  return shorten(context);
}

export type Sequence = Omit<InvariantReport["violations"][number], "invariant" | "message">;

export function sequenceOf({ input, first, steps }: PlanTest, actors: ReadonlyMap<string, string>): Sequence {
  const context: unknown = Object.assign({}, first.changes, ...steps.map(({ expect }) => expect.changes));
  return {
    input: input === undefined ? "" : payloadCode(input),
    steps: steps.map((step) => stepText(step, actors) + formatStubs(step.guards)),
    states: (steps.at(-1)?.expect ?? first).states,
    context: code(shortened(context)),
  };
}

export function invariantReport(check: InvariantCheck, actors: ReadonlyMap<string, string>): InvariantReport {
  const violations = check.violations.map(({ invariant, message, test }) => ({
    invariant,
    message,
    ...sequenceOf(test, actors),
  }));
  return { ...check, violations };
}

export function violationLines(violation: InvariantReport["violations"][number]): string[] {
  return [`invariant "${violation.invariant}" is violated: it ${violation.message}`, ...sequenceLines(violation)];
}

export function sequenceLines({ input, steps, states, context }: Sequence): string[] {
  const lines = [`  start${input && ` with the input ${input}`}`];
  let count = 0;
  for (const [at, step] of steps.entries()) {
    count += 1;
    if (step === steps[at + 1]) continue;
    lines.push(`  ${step}${count === 1 ? "" : ` (${count} times)`}`);
    count = 0;
  }
  return [...lines, `  ends in ${states.join(", ") || "the root"} with ${context}`];
}

export function invariantLines(found: InvariantReport | undefined): string[] {
  if (found === undefined) return [];
  const { violations, unbroken, exhaustive, states, depth, gaps, isInferred } = found;
  const lines = violations.flatMap(violationLines);
  if (unbroken.length === 0) return [...lines, ...gaps.filter(isOutsideRead).map((gap) => `note: ${gap}`)];
  const count = `${states} state${states === 1 ? "" : "s"}`;
  const payloads = isInferred ? "the inferred payloads" : "the model's payloads";
  return [
    ...lines,
    `no violation found of the invariant${unbroken.length === 1 ? "" : "s"} ${unbroken.map((name) => `"${name}"`).join(", ")}`,
    exhaustive
      ? `  the search was exhaustive${isInferred ? "" : ` for ${payloads}, and for no others`}: ${count}`
      : `  the search was not exhaustive: ${count}, breadth-first to a depth of ${depth} with ${payloads}`,
    ...gaps.map((gap) => `  ${gap}`),
  ];
}
