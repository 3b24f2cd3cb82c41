/** Refuses the names in a model or in options that nothing has, because what they ask for would go unchecked. */
import { QuorateError } from "#common/errors";
import { suggestionFor } from "#common/nearest-name";
import { checkName } from "./actions.ts";
import { type Chart, guardName, nodesBelow, readChart, outputThrows } from "./chart.ts";
import { criteria } from "./criteria.ts";
import { builtinOf, functionsOfMachine } from "./functions.ts";
import type { AnyModel } from "./model.ts";
import { matches } from "./declared.ts";
import { quoted } from "./values.ts";

const maxListed = 20;

/** @param owner the start of the sentence, such as `a model has no option` */
export function unknownName(owner: string, name: string, known: readonly string[]): string {
  const all = [...new Set(known)];
  const list = `: there are ${all.slice(0, maxListed).join(", ") || "none"}${all.length > maxListed ? " and more" : ""}`;
  return `${owner} ${quoted(name)}${suggestionFor(name, all) || list}`;
}

/** @throws QuorateError INVALID_ARGUMENT for the first of `names` that is not known */
export function checkNames(owner: string, names: readonly string[], known: readonly string[]): void {
  const name = names.find((one) => !known.includes(one));
  if (name !== undefined) throw new QuorateError("INVALID_ARGUMENT", unknownName(owner, String(name), known));
}

/** @throws QuorateError INVALID_ARGUMENT unless `cover` is absent or lists criteria */
export function checkCriteria(cover: readonly string[] | undefined): void {
  if (cover === undefined) return;
  if (!Array.isArray(cover) || cover.length === 0)
    throw new QuorateError("INVALID_ARGUMENT", `cover must be a list of one or more of ${criteria.join(", ")}`);
  checkNames("there is no criterion", cover, criteria);
}

/** Lists the names under which a model can give the outcomes of an actor, as far as the chart declares them. */
export function actorNamesOf({ actors, machine, transitions }: Chart): string[] {
  const handled = transitions.flatMap(({ event }) => /^xstate\.(?:\w+\.actor|snapshot)\.(.*)$/s.exec(event)?.[1] ?? []);
  const sources = nodesBelow(machine.root).flatMap(({ invoke }) => invoke.map(({ src }) => src as string));
  return [...actors.values(), ...Object.keys(machine.implementations.actors), ...actors.keys(), ...handled, ...sources];
}

function actionsOf({ machine, transitions }: Chart): unknown[] {
  return [
    ...Object.keys(machine.implementations.actions),
    ...nodesBelow(machine.root).flatMap(({ entry, exit, initial }) => [...entry, ...exit, ...initial.actions]),
    ...transitions.flatMap(({ definition }) => definition.actions),
  ];
}

/** A function can compute a name, so the names that stand in this text pass. */
const codeOf = ({ machine }: AnyModel): string =>
  [machine.config.context, ...functionsOfMachine(machine)].filter((one) => typeof one === "function").join();

function checkCases(what: string, groups: object, check: (value: unknown) => boolean, example: string): void {
  for (const [name, cases = {}] of Object.entries(groups))
    if (typeof cases !== "object" || cases === null || !Object.values(cases as object).every(check))
      throw new QuorateError("INVALID_ARGUMENT", `${what} ${quoted(name)} must be cases by name, such as ${example}`);
}

function checkEvents(chart: Chart, { events = {}, internal = [], stepInvariants = {} }: AnyModel): void {
  const handled = chart.transitions.map(({ event }) => event).filter((event) => event !== "");
  // A rule can ask for an event whose missing handler is the bug.
  const rules = Object.values(stepInvariants).join();
  const isKnown = (type: string): boolean =>
    handled.some((one) => matches(one, type)) || ["'", '"'].some((mark) => rules.includes(mark + type + mark));
  const unknown = [...Object.keys(events), ...internal].filter((type) => !isKnown(type));
  const sendable = handled.filter((event) => !event.startsWith("xstate."));
  checkNames("the machine handles no event", unknown, sendable);
  const isPayload = (value: unknown): boolean => value === undefined || value === null || Object(value) === value;
  checkCases("the payloads of", events, isPayload, "{ strong: { force: 9 } }");
}

/** The id of a spawned actor is known only when it runs, so the planner judges the outcomes of such a machine. */
function checkOutcomes(chart: Chart, model: AnyModel): void {
  const { outcomes = {} } = model;
  const isSpawn = (action: unknown): boolean =>
    Reflect.get(builtinOf(action, model.machine) ?? {}, "src") !== undefined;
  const spawns = /spawn/i.test(codeOf(model)) || actionsOf(chart).some(isSpawn);
  if (!spawns) checkNames("the machine has no actor", Object.keys(outcomes), actorNamesOf(chart));
  checkCases("the outcomes of", outcomes, (value) => Object(value) === value, "{ found: { done: 7 } }");
  for (const outcome of Object.values(outcomes).flatMap((cases) => Object.values({ ...cases })))
    checkNames("an outcome has no field", Object.keys(outcome), ["done", "error", "snapshot"]);
}

function checkImplementations(chart: Chart, model: AnyModel): void {
  const { outsideGuards = [], reactions = {} } = model;
  const code = codeOf(model);
  const guards = Object.keys(chart.machine.implementations.guards);
  const stubs = outsideGuards.filter((name) => !code.includes(/^check\((.+)\)$/s.exec(name)?.[1] ?? "\0"));
  const isGuard = (name: string): boolean => name !== outputThrows;
  const known = [...chart.stubNames, ...guards, ...guards.map(checkName)];
  checkNames("the machine has no guard", stubs.filter(isGuard), known.filter(isGuard));
  const nameOf = (action: unknown): string => (typeof action === "function" ? action.name : guardName(action));
  const effects = Object.keys(reactions).filter((name) => !code.includes(name));
  const builtIn = ["sendTo", "spawn", "stop", "emit", "log"];
  checkNames("the machine has no action", effects, [...actionsOf(chart).map(nameOf), ...builtIn]);
}

/** @throws QuorateError INVALID_ARGUMENT for an event, actor, guard or action that the model's machine lacks */
export function checkNamesInChart(model: AnyModel): void {
  const { events, internal, outcomes, outsideGuards, reactions } = model;
  if ((events ?? internal ?? outcomes ?? outsideGuards ?? reactions) === undefined) return;
  const chart = readChart(model.machine);
  checkEvents(chart, model);
  checkOutcomes(chart, model);
  checkImplementations(chart, model);
}
