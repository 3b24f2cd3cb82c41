/**
 * What a chart does, as text that people can review: a paragraph a test, a line a step. The files are in test/generated.
 *
 *   setup > probe.asking > pending
 *     ready:untrusted > probe.asking | ask(req 101, to [b c], ask {type probe}) | fact.views [[a b c]], nextReq 102
 *     - drained:done, leaderGone:other
 *
 * A step is an input of the model, then the states, the effects, and what has changed in the context. `=fact` is the value that the
 * context has under that name. Inputs after `-` change nothing and have no effect.
 */
import type { KeptTest } from "#coverage/plan/plan";
import type { Expectation, Model, PlanTest } from "#coverage/coverage";
import { isEqual, keyOf } from "#coverage/values";

type Values = Readonly<Record<string, unknown>>;

export function writeTests(model: Pick<Model, "name">, tests: readonly PlanTest[]): string {
  const starts = new Map(tests.map((test) => [test.start, startOf(test)]));
  return [
    `# The chart "${model.name}": npm run coverage:generate. How to read it: test/coverage/written.ts`,
    "",
    ...[...starts].map(([start, text]) => `start ${start}${start === "" ? "" : " "}${text}`),
    ...tests.map((test) => ["", ...linesOf(test)].join("\n")),
    "",
  ].join("\n");
}

/** The inputs of the tests in a file. */
export function readTests(text: string): KeptTest[] {
  const paragraphs = text.split("\n\n").slice(2);
  return paragraphs.map((paragraph) => {
    const [title = "", ...steps] = paragraph.trimEnd().split("\n");
    const labels = steps.flatMap((step) =>
      step.startsWith("  - ") ? step.slice(4).split(", ") : [step.trim().split(" ", 1)[0] ?? ""],
    );
    return { start: /^([^:>]+): /.exec(title)?.[1] ?? "", labels };
  });
}

function startOf({ first }: PlanTest): string {
  return `> ${first.states.join(" + ")}${told(effectsOf(first, first.changes))}${told(changesOf({}, first.changes))}`;
}

function linesOf(test: PlanTest): string[] {
  const lines = [test.name];
  let context: Values = test.first.changes;
  let states = test.first.states.join(" + ");
  let idle: string[] = [];
  const endIdle = (): void => {
    if (idle.length > 0) lines.push(`  - ${idle.join(", ")}`);
    idle = [];
  };
  for (const step of test.steps) {
    const { label, expect } = step;
    const now = expect.states.join(" + ");
    const next = { ...context, ...expect.changes };
    const does = told(effectsOf(expect, next)) + told(changesOf(context, expect.changes));
    const passed = step.kind === "advance" ? ` ${step.ms} ms` : "";
    if (now === states && does === "" && passed === "") idle.push(label);
    else {
      endIdle();
      lines.push(`  ${label}${passed}${now === states ? "" : ` > ${now}`}${does}`);
    }
    context = next;
    states = now;
  }
  endIdle();
  return lines;
}

const told = (text: string): string => (text === "" ? "" : ` | ${text}`);

function effectsOf({ effects, status }: Expectation, context: Values): string {
  const texts = effects.map(({ type, params }) => {
    const text = textOf(params, context);
    return params === undefined ? type : `${type}(${text.startsWith("{") ? text.slice(1, -1) : text})`;
  });
  return [...(status === "active" || status === "done" ? [] : [status]), ...texts].join(" ");
}

/** Down to the first value that is no plain object: `fact.seq 2`. */
function changesOf(before: Values, changes: Values, path = ""): string {
  return Object.entries(changes)
    .flatMap(([name, value]) => {
      const old = before[name];
      if (isEqual(old, value)) return [];
      if (isPlain(old) && isPlain(value)) return [changesOf(old, { ...blank(old), ...value }, `${path}${name}.`)];
      return [`${path}${name} ${textOf(value, {})}`];
    })
    .join(", ");
}

const blank = (values: Values): Values => Object.fromEntries(Object.keys(values).map((name) => [name, undefined]));

function isPlain(value: unknown): value is Values {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function textOf(value: unknown, context: Values): string {
  if (typeof value === "string") return /^[\w./#-]+$/.test(value) ? value : JSON.stringify(value);
  if (value instanceof Uint8Array)
    return `x${Buffer.from(value)
      .toString("hex")
      .replace(/(..)\1{3,}/g, "$1*")}`;
  if (Array.isArray(value)) return `[${value.map((item) => textOf(item, context)).join(" ")}]`;
  if (!isPlain(value)) return keyOf(value, { opaque: "name" });
  const known = Object.entries(context).find(([, other]) => isPlain(other) && isEqual(other, value));
  if (known !== undefined && Object.keys(value).length > 2) return `=${known[0]}`;
  const parts = Object.entries(value).filter(([, item]) => item !== undefined);
  return `{${parts.map(([name, item]) => `${name} ${textOf(item, context)}`).join(", ")}}`;
}
