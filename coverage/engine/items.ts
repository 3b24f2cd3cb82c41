/** Coverage items, and the items that one step covers. Item ids must stay stable, because reports and users' models contain them. */
import { criteria, type Criterion } from "./criteria.ts";
import { leafPaths, type Chart, type TransitionInfo } from "./chart.ts";
import { identifiersIn, syntaxOfMachine } from "./functions.ts";
import { literalsIn } from "./syntax.ts";
import { isPlain, join } from "./recording-proxy.ts";
import { declaredFor, matches } from "./declared.ts";
import type { Input } from "./inputs.ts";
import { isEqual } from "./values.ts";
import type { Step, World } from "./world.ts";

export const item = {
  state: (path: string) => `state ${path}`,
  transition: (id: string) => `transition ${id}`,
  guard: (id: string, condition: string, value: boolean) =>
    condition === "" ? `guard ${id} = ${value}` : `guard ${id} [${condition}] = ${value}`,
  condition: (id: string, arm: string, value: boolean) => `condition ${id} [${arm}] = ${value}`,
  payloadCase: (label: string) => `case ${label}`,
  cell: (state: string, label: string, arrival: string) => `case ${state} x ${label} > ${arrival}`,
  effects: (taken: readonly string[], summary: string) => `effects ${taken.join(" ")} does ${summary}`,
  forbidden: (state: string, event: string) => `forbidden ${state} ! ${event}`,
  pair: (first: string, second: string) => `pair ${first} > ${second}`,
};

const byFirstWord = new Map(criteria.flatMap((name) => [name, name.slice(0, -1)].map((word) => [word, name] as const)));

export function criterionOf(id: string): Criterion {
  return byFirstWord.get(id.slice(0, id.indexOf(" "))) ?? "states";
}

/** Returns the paths of the active leaf states, joined by ` + `. */
export function configurationOf(world: World): string {
  return leafPaths(world.snapshot.value).join(" + ");
}

/** Returns the items that a step from `before` covers. The planner adds the `pairs` items, because they need the previous step. */
export function itemsOf(
  chart: Chart,
  before: World | null,
  input: Input | null,
  step: Step,
  withEffects = false,
): string[] {
  if (step.error !== null) return [];
  const covered = new Set<string>();
  for (const path of step.visited) covered.add(item.state(path));
  for (const id of step.taken) covered.add(item.transition(id));
  for (const { transition, condition, value, isDecisive } of step.outcomes)
    covered.add(item[isDecisive ? "condition" : "guard"](transition, condition, value));
  if (before === null || input === null) return [...covered];
  const leaves = leafPaths(before.snapshot.value);
  const declared = input.kind === "send" ? declaredFor(chart, before, input.type) : null;
  if (input.kind === "send" && declared?.length === 0) {
    if (step.taken.length === 0) for (const leaf of leaves) covered.add(item.forbidden(leaf, input.type));
    return [...covered];
  }
  if (input.kind === "send") covered.add(item.payloadCase(input.label));
  for (const cell of cellsOf(chart, leaves, input.label, declared, leafPaths(step.world.snapshot.value)))
    covered.add(cell);
  if (withEffects) for (const id of effectsOf(chart, before, step)) covered.add(id);
  return [...covered];
}

/**
 * Returns the `cases` items of a step. Without parallel states there is one item. Otherwise each region that declares the event or
 * changes state has its own item; if no region does, their common ancestor has one.
 */
function cellsOf(
  chart: Chart,
  leaves: readonly string[],
  label: string,
  declared: readonly TransitionInfo[] | null,
  after: readonly string[],
): string[] {
  const cells: string[] = [];
  for (const leaf of leaves) {
    const region = chart.regionOf(leaf);
    const arrived = after.filter((path) => chart.regionOf(path) === region);
    const isOwn = region === "" || (declared?.some(({ source }) => isBelow(source, region)) ?? false);
    const isMoved = arrived.length > 0 && arrived.join() !== leaf;
    if (isOwn || isMoved) cells.push(item.cell(leaf, label, (arrived.length > 0 ? arrived : after).join(" + ")));
  }
  if (cells.length > 0) return cells;
  const around = commonPath(leaves);
  return [item.cell(around, label, after.every((path) => isBelow(path, around)) ? around : after.join(" + "))];
}

function isBelow(path: string, above: string): boolean {
  return above === "" || path === above || path.startsWith(`${above}.`);
}

function commonPath(paths: readonly string[]): string {
  const [first = [], ...others] = paths.map((path) => path.split("."));
  return first
    .filter((_, at) => others.every((keys) => keys.slice(0, at + 1).join() === first.slice(0, at + 1).join()))
    .join(".");
}

/** Returns the `effects` items of a step: one for its effects and restored states, and one for each change of the context. */
export function effectsOf(chart: Chart, before: World, step: Step): string[] {
  if (step.taken.length === 0 || step.error !== null) return [];
  const changes = changesOf(chart, before.snapshot.context, step.world.snapshot.context);
  // Repeated effect types count once: stopping three actors is the same item as stopping two.
  const kinds = new Set(step.effects.map(({ type }) => type));
  const histories = step.taken
    .flatMap((id) => chart.byId.get(id)?.definition.target ?? [])
    .filter(({ type }) => type === "history");
  const restored = leafPaths(step.world.snapshot.value).filter((leaf) =>
    histories.some(({ path }) => isBelow(leaf, path.slice(0, -1).join("."))),
  );
  const summary = [`[${[...kinds].join(", ")}]`, ...(changes.length === 0 ? ["{}"] : []), ...restored].join(" ");
  // A step that stays in its state shows a guard's result only by a change, so a limit or a row needs one.
  const limits = (changes.length > 0 && isStaying(before, step.world) ? step.outcomes : [])
    .filter(
      ({ transition, condition }) => / its limit$| is the row /.test(condition) && step.taken.includes(transition),
    )
    .map(({ condition }) => changeWhile(condition));
  return [summary, ...changes, ...new Set(limits)].map((text) => item.effects(step.taken, text));
}

export const changeWhile = (condition: string): string => `change while ${condition}`;

export const isStaying = (before: World, after: World): boolean => isEqual(before.snapshot.value, after.snapshot.value);

const vocabularies = new WeakMap<Chart, { readonly names: Set<string>; readonly literals: Set<unknown> }>();

/** Returns the names and the literals in the machine's functions. */
function vocabularyOf(chart: Chart): { readonly names: Set<string>; readonly literals: Set<unknown> } {
  const known = vocabularies.get(chart);
  if (known !== undefined) return known;
  const nodes = syntaxOfMachine(chart.machine);
  const made = { names: new Set(identifiersIn(nodes)), literals: new Set(literalsIn(nodes)) };
  vocabularies.set(chart, made);
  return made;
}

/** Classifies the change of each field, also one level deeper. Strings count separately only if the machine's functions contain them. */
function changesOf(chart: Chart, before: unknown, after: unknown, above = ""): string[] {
  if (before === after || !isPlain(before) || !isPlain(after)) return [];
  const { names, literals } = vocabularyOf(chart);
  return Object.keys(above === "" ? after : before).flatMap((name) => {
    const old = before[name];
    const now = after[name];
    const path = join(above, name);
    if (isEqual(old, now) || (above !== "" && !names.has(name) && !literals.has(name))) return [];
    const isShorter = Array.isArray(old) && Array.isArray(now) && now.length < old.length;
    const value = typeof now === "string" && literals.has(now) ? ` to "${now}"` : "";
    const change = !now || isShorter ? `clear ${path}` : `set ${path}${value}`;
    return [change, ...(above === "" ? changesOf(chart, old, now, name) : [])];
  });
}

/** Lists the items that are known without exploration: states, transitions, guard results and payload cases. */
export function namedItems(
  chart: Chart,
  sends: readonly { readonly label: string; readonly type: string }[],
): string[] {
  const items = chart.states.filter(({ type }) => type !== "history").map(({ path }) => item.state(path));
  for (const { id, guarded, conditions } of chart.transitions) {
    items.push(item.transition(id));
    if (guarded) items.push(item.guard(id, "", true), item.guard(id, "", false));
    for (const condition of conditions) items.push(item.guard(id, condition, true), item.guard(id, condition, false));
  }
  const declared = chart.transitions.map(({ event }) => event);
  for (const { label, type } of sends) {
    if (declared.some((descriptor) => matches(descriptor, type))) items.push(item.payloadCase(label));
  }
  return items;
}
