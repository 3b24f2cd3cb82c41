/** Says in words how a step differs from what a test expects. Failing tests and the command use the same sentences. */
import { inspect } from "node:util";
import { activePaths, type Chart, isWithin, leafPaths, runTogether, type TransitionInfo } from "../engine/chart.ts";
import { guardOf } from "../engine/transition-names.ts";
import { matches as matchesEvent } from "../engine/declared.ts";
import { Secrets } from "../engine/secrets.ts";
import { isRecord, matches, quoted } from "../engine/values.ts";
import type { PendingTimer, Step, World } from "../engine/world.ts";

/** A difference between a test file and the chart. */
export interface Difference {
  readonly kind: "lost" | "changed" | "new";
  /** A sentence, such as `"cancel" in paying is now ignored; it went to cart`. */
  readonly message: string;
}

/** A difference in its parts, by which equal ones are merged. @hidden */
export interface Deviation extends Pick<Difference, "kind"> {
  /** What causes the step, such as `"cancel"`. */
  readonly trigger: string;
  readonly states: readonly string[];
  /** What differs, without the values. */
  readonly aspect: string;
  readonly text: string;
}

/** A step of a test, as far as it has got. @hidden */
export interface Attempt {
  readonly trigger: string;
  /** The world before the step, or null at the start. */
  readonly before: World | null;
  /** The duration of an advance. */
  readonly ms?: number | undefined;
  /** Whether the test expects that no state handles the event. */
  readonly isIgnored?: boolean | undefined;
  expected?: Expected | undefined;
  step?: Step | undefined;
}

/** The parts of an assertion that say what a step did. @hidden */
export interface Expected {
  readonly to?: string | readonly string[] | undefined;
  readonly does?: readonly unknown[] | undefined;
  readonly calls?: unknown;
  readonly now?: Readonly<Record<string, unknown>> | undefined;
}

/** A failed comparison. `what` is a phrase, such as `the actions` or `context.total`. @hidden */
export interface Comparison {
  readonly what: string;
  readonly actual: unknown;
  readonly expected: unknown;
}

const maxDepth = 8;

/** Prints a value on one line. Secrets are masked first, because a part of one would not be recognised. */
export function brief(value: unknown, maxLength = 100): string {
  const secrets = Secrets.inData();
  const text = secrets.masked(inspect(secrets.masked(value), { breakLength: Infinity, compact: true, depth: 4 }));
  const line = text.replaceAll(/\n\s+at .*/g, "").replaceAll(/\n\s*/g, " ");
  return line.length > maxLength ? `${line.slice(0, maxLength)}…` : line;
}

export function sentenceOf({ trigger, states, text }: Deviation): string {
  return `${trigger}${states.length === 0 ? "" : ` in ${states.join(", ")}`} ${text}`;
}

/** Names the end of an actor. `kind` is `done`, `error` or `snapshot`. */
export const outcomeTrigger = (actor: string, kind: string): string =>
  `the ${kind === "error" || kind === "snapshot" ? kind : "result"} of ${quoted(actor)}`;

/** Tests name a state by the end of its path. */
export const isNamed = (path: string, name: string): boolean => `.${path}`.endsWith(`.${name}`);

/** Lists the names of the states that a step should make active. */
export function targetsOf(expected: Expected | undefined, before: readonly string[]): string[] {
  return [expected?.to ?? []].flat().filter((name) => !before.some((path) => isNamed(path, name)));
}

/**
 * Returns the path of a named state, or the name if the chart has lost that state. Of several, an active one counts.
 */
export function pathNamed({ states }: Chart, name: string, world?: World): string {
  const paths = [...activePaths(world?.snapshot.value), ...states.map(({ path }) => path)];
  return paths.includes(name) ? name : (paths.find((path) => isNamed(path, name)) ?? name);
}

/** Whether a state stays active when the states `entered` become active. */
export function staysActive({ states }: Chart, path: string, entered: readonly string[]): boolean {
  const own = states.find((one) => one.path === path);
  return entered.every((other) => {
    const node = states.find((one) => one.path === other)?.node;
    return own !== undefined && node !== undefined && runTogether(own.node, node);
  });
}

/** Whether a transition leads to one of some states or, if there are none, to no other state. */
export function leadsTo({ source, targets }: TransitionInfo, paths: readonly string[]): boolean {
  if (paths.length === 0) return targets.every((target) => target === source);
  return targets.some((target) => paths.some((path) => isWithin(path, target)));
}

const actionName = (action: unknown): string => brief([action].flat()[0]).replace(/^'(.*)'$/, "$1");

function pastOf({ does = [], calls, now = {} }: Expected, targets: readonly string[]): string {
  if (targets.length > 0) return `went to ${targets.join(" and ")}`;
  const fields = new Set(Object.keys(now).map((path) => `context.${path.split(".")[0]}`));
  const parts = [
    ...(fields.size > 0 ? [`set ${[...fields].join(", ")}`] : []),
    ...(does.length > 0 ? [`ran ${does.map(actionName).join(", ")}`] : []),
    ...(does.length === 0 && Array.isArray(calls) ? [`called ${calls.map(actionName).join(", ")}`] : []),
  ];
  return parts.join(" and ") || "stayed there";
}

function actionsText(actual: readonly unknown[], expected: readonly unknown[]): Pick<Deviation, "aspect" | "text"> {
  const now = actual.map(actionName);
  const old = expected.map(actionName);
  if (now.join() === old.join()) {
    const at = actual.findIndex((one, index) => !matches(one, expected[index]));
    const whole = { what: "", actual: [actual[at]].flat()[1], expected: [expected[at]].flat()[1] };
    const [part = whole] = partsOf(whole);
    const field = part.what === "" ? "" : `${part.what.slice(1)} `;
    const text = `runs ${now[at]} with ${field}${brief(part.actual)}; it was ${brief(part.expected)}`;
    return { aspect: `${now[at]}`, text };
  }
  const gone = old.filter((name) => !now.includes(name)).join(", ");
  const added = now.filter((name) => !old.includes(name)).join(", ");
  const parts = [gone && `no longer runs ${gone}`, added && `now runs ${added}`].filter((part) => part !== "");
  const text = parts.join(", and ") || `runs ${now.join(", ")}; it ran ${old.join(", ")}`;
  return { aspect: text, text };
}

function callText(call: unknown): string {
  const [name, ...args] = [call].flat();
  const list = args.map((one) => brief(one)).join(", ");
  if (!Array.isArray(call)) return actionName(name);
  return typeof name === "string" && name.endsWith(" =")
    ? `${actionName(name)} ${list}`
    : `${actionName(name)}(${list})`;
}

function callsText(actual: readonly unknown[], expected: readonly unknown[]): Pick<Deviation, "aspect" | "text"> {
  const gone = expected.filter((one) => !actual.some((other) => matches(other, one)));
  const added = actual.filter((one) => !expected.some((other) => matches(one, other)));
  const [now, old] = (gone.length + added.length > 0 ? [added, gone] : [actual, expected]).map((calls) =>
    calls.map(callText).join(", "),
  );
  const text = now === "" ? `no longer calls ${old}` : old === "" ? `now calls ${now}` : `calls ${now}; it was ${old}`;
  return { aspect: [...added, ...gone].map(actionName).join(), text };
}

/** Lists the innermost parts in which two objects differ, because a message shows only the start of a long value. */
function partsOf(whole: Comparison, depth = 0): Comparison[] {
  const { what, actual, expected } = whole;
  if (!isRecord(actual) || !isRecord(expected) || depth > maxDepth) return [whole];
  return Object.keys({ ...expected, ...actual })
    .filter((key) => !matches(actual[key], expected[key]))
    .flatMap((key) => partsOf({ what: `${what}.${key}`, actual: actual[key], expected: expected[key] }, depth + 1));
}

function valuesText(failure: Comparison): Pick<Deviation, "aspect" | "text"> {
  const name = failure.what.replace(/^the (changes of the )?context$/, "context");
  const [part = failure, ...others] = name.startsWith("the meta") ? [] : partsOf({ ...failure, what: name });
  const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
  const text = `leaves ${part.what} as ${brief(part.actual)}; it was ${brief(part.expected)}${more}`;
  return { aspect: part.what.split(".", 2).join("."), text };
}

/** Finds the pending timer that does what an advance expects, if none is due at the expected time. */
function movedDelay(chart: Chart, { before, ms }: Attempt, targets: readonly string[]): number | undefined {
  if (before === null || ms === undefined || before.timers.some(({ dueMs }) => dueMs === before.nowMs + ms))
    return undefined;
  const leaves = leafPaths(before.snapshot.value);
  const timer = before.timers.find(({ event }) =>
    chart.transitions.some(
      (one) => matchesEvent(one.event, event.type) && (leadsTo(one, targets) || leaves.includes(one.source)),
    ),
  );
  return timer && timer.dueMs - before.nowMs;
}

/** Names the guard whose result has kept a step from `targets`. The result is empty if a target has changed instead. */
function guardClause(chart: Chart, { outcomes }: Step, targets: readonly string[]): string {
  for (const { transition, condition, value, isDecisive } of outcomes) {
    const one = chart.byId.get(transition);
    if (one === undefined || condition !== "" || isDecisive) continue;
    const hasHidden = (other: TransitionInfo): boolean =>
      other.source === one.source && other.event === one.event && other.index > one.index && leadsTo(other, targets);
    const isCause = value
      ? !leadsTo(one, targets) && (targets.length === 0 || chart.transitions.some(hasHidden))
      : targets.length > 0 && leadsTo(one, targets);
    if (isCause) return `, because the guard ${guardOf(chart, one)} ${value ? "allows it" : "refuses"}`;
  }
  return "";
}

/** @param failure the comparison that has failed. Without one, the step has thrown or was impossible. */
export function deviationOf(chart: Chart, attempt: Attempt, failure?: Comparison): Deviation {
  const { trigger, before, step, expected, isIgnored = false, ms } = attempt;
  const leaves = leafPaths(before?.snapshot.value);
  const targets = targetsOf(expected, leaves).map((name) => pathNamed(chart, name, step?.world));
  const entered = leafPaths(step?.world.snapshot?.value).filter((path) => !leaves.includes(path));
  const source = chart.byId.get(step?.taken[0] ?? "")?.source;
  const left = leaves.filter((path) => !staysActive(chart, path, targets));
  const place = before === null ? "" : (source ?? (left.length > 0 ? left : leaves).join(" and "));
  const past = isIgnored || expected === undefined ? "" : `; it ${pastOf(expected, targets)}`;
  const as = (kind: Deviation["kind"], text: string, aspect = text): Deviation => ({
    kind: isIgnored ? "new" : kind,
    trigger,
    states: place === "" ? [] : [place],
    aspect,
    text,
  });
  if (step === undefined) return as("lost", `can no longer come${past}`, "lost");
  if (step.error?.startsWith("the machine stopped") === true && source === undefined && before !== null)
    return as("lost", `now stops the machine${past}`, "lost");
  if (step.error !== null) return as("changed", `now throws ${brief(step.error)}${past}`, "error");
  // A test of a restart lets 1 ms pass before the step that should start the timer again.
  const isEarly = (timer: PendingTimer): boolean =>
    timer.delayMs === ms && timer.dueMs + 1 === (before?.nowMs ?? 0) + (ms ?? 0);
  if (ms !== undefined && failure?.what.startsWith("nothing happens") && before?.timers.some(isEarly))
    return as("changed", "is no longer restarted");
  const delayMs = movedDelay(chart, attempt, targets);
  if (delayMs !== undefined) return as("changed", `now takes ${delayMs} ms`);
  if (failure === undefined || (before !== null && source === undefined)) {
    const guarded = step.outcomes.flatMap(({ transition }) => chart.byId.get(transition) ?? []);
    const refusing = guarded.find((one) => leadsTo(one, targets));
    if (refusing !== undefined)
      return as(
        "changed",
        `is now refused by the guard ${guardOf(chart, refusing)}${past}`,
        `refused ${targets.join()}`,
      );
    const guards = new Set(guarded.filter(({ event }) => event !== "").map((one) => guardOf(chart, one)));
    if (guards.size > 0) {
      const branch = `has lost a branch, and is now handled only if ${[...guards].join(" or ")}`;
      return as("lost", branch + past.replace("; it", "; that branch"), `lost ${targets.join()}`);
    }
    return as("lost", `${ms === undefined ? "is now ignored" : "no longer fires"}${past}`, "lost");
  }
  const { what, actual } = failure;
  const present = entered.length > 0 ? `goes to ${entered.join(" and ")}` : "stays there";
  if (what.startsWith("nothing happens")) return as("changed", `now comes after another timer, which ${present}`);
  if (what.includes("the states"))
    return as("changed", present + guardClause(chart, step, targets) + past, `${present} ${targets.join()}`);
  if (isIgnored) return as("new", "is now handled");
  if (what === "the actions")
    return { ...as("changed", ""), ...actionsText(actual as unknown[], failure.expected as unknown[]) };
  if (what === "the calls")
    return { ...as("changed", ""), ...callsText(actual as unknown[], [failure.expected].flat()) };
  return { ...as("changed", ""), ...valuesText(failure) };
}
