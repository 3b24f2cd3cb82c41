/** Finds what a chart has gained since its tests were written, apart from what only a better search has found. */
import { type Chart, formatStubs, type TransitionInfo } from "../chart.ts";
import { withSimpleDelivery } from "../delivery.ts";
import { fieldsOf } from "../emit/assertions.ts";
import { isOfEarlierRelease, triesEveryGuard } from "../emit/read-test-file.ts";
import { classField } from "../infer/error-classes.ts";
import { syntaxOfGuard } from "../infer/functions.ts";
import { findModel } from "../infer/infer-model.ts";
import { attempt } from "../infer/recording-proxy.ts";
import { item } from "../plan/items.ts";
import { type Plan, planCoverage, type PlanStep, repeatTests } from "../plan/plan.ts";
import { readFields, type Shape } from "../run/known-fields.ts";
import { isMap, isRecord, isSet, literal } from "../values.ts";
import type { Replay } from "./replay.ts";
import type { Script } from "./script.ts";
import { listedName, untestedIn } from "./untested.ts";

export interface Evidence {
  readonly text: string;
  readonly script: Script;
  readonly replay: Replay;
  readonly today: Plan;
  readonly isInferred: boolean;
  readonly effort: number;
}

const itemsOf = ({ tests }: Pick<Plan, "tests">): string[] => tests.flatMap(({ covers }) => covers);

/** The generator that wrote a file has tried the file's own payloads, so it would have found what they reach. */
function reachedWithOwnPayloads({ text, script, today, isInferred }: Evidence): string[] {
  const { abstract, limits, waits } = today.model;
  const bounds = isInferred ? { abstract, limits, waits: triesEveryGuard(text) ? waits : undefined } : { limits };
  return (
    attempt(() => itemsOf(planCoverage({ ...script.model, ...bounds }, { cover: ["transitions", "guards"] }))) ?? []
  );
}

const payloadOf = (step: PlanStep): object | undefined =>
  step.kind === "send" ? step.event : step.kind === "settle" ? step.outcome : undefined;

/** Releases before 0.6.0 made no errors of a class, and solved only three guards of one event that share their code. */
function wasOutOfReach(step: PlanStep, chart: Chart): boolean {
  const sharesCode = ({ id, index }: TransitionInfo): boolean => {
    const outlineOf = (one: string): string =>
      syntaxOfGuard(chart.guardOf(one), chart.machine)
        .map(({ type }) => type)
        .join();
    return index >= 3 && outlineOf(id) === outlineOf(id.replace(/\d+$/, String(index - 1)));
  };
  return (
    literal(payloadOf(step)).includes(classField) ||
    step.taken.flatMap((id) => chart.byId.get(id) ?? []).some(sharesCode)
  );
}

const isFlat = (step: PlanStep): boolean =>
  Object.values(payloadOf(step) ?? {}).every((value) => typeof value !== "object" || value === null);

/**
 * Lists what every release since 0.4.0 would have reached. Those read fewer types of objects and of the input, so that
 * is what today's search reaches with flat payloads, or without reading any types.
 */
function reachedByEarlierSearch({ text, script, replay, today, effort }: Evidence): string[] {
  const { chart, known } = replay;
  const { model, routes } = findModel(script.model.machine, { effort });
  const flat = today.tests.filter(({ input, steps }) => input === undefined && steps.every(isFlat));
  // A file does not name its release, but an error of a class shows that it is not older than 0.6.0.
  const mayBeOlder = !text.includes(classField);
  const isUnknown = ({ taken }: PlanStep): boolean => taken.some((id) => !known.has(item.transition(id)));
  return [...flat, ...(attempt(() => repeatTests(model, routes)) ?? [])].flatMap(({ steps, covers }) => {
    const end = steps.findIndex((step) => mayBeOlder && isUnknown(step) && wasOutOfReach(step, chart));
    return end === -1 ? covers : steps.slice(0, end).flatMap((step) => step.covers ?? []);
  });
}

/** A file without a list of untested transitions lacks a transition if its own release would have tested it. */
function gainedSinceUnlisted(evidence: Evidence, open: readonly TransitionInfo[]): TransitionInfo[] {
  const { text, replay, today, isInferred } = evidence;
  const own = new Set(reachedWithOwnPayloads(evidence));
  // Even a search that cannot satisfy a guard writes a step in which that guard fails.
  const hasRefusals = triesEveryGuard(text) && today.cover.includes("guards");
  const isOwn = ({ id }: TransitionInfo): boolean => {
    const refusal = item.guard(id, "", false);
    return own.has(item.transition(id)) || (hasRefusals && own.has(refusal) && !replay.known.has(refusal));
  };
  const isSearched = isInferred && triesEveryGuard(text) && !open.every(isOwn);
  const found = new Set(isSearched ? reachedByEarlierSearch(evidence) : []);
  // The search of 0.3.0 solved fewer guards, but its files have a step for each guard of the states that they reach.
  const isUntried = ({ id, source }: TransitionInfo): boolean =>
    (source === "" || replay.known.has(item.state(source))) && !replay.known.has(item.guard(id, "", false));
  return open.filter(
    (one) => isOwn(one) || (found.has(item.transition(one.id)) && (!isOfEarlierRelease(text) || isUntried(one))),
  );
}

/** Splits the transitions that today's plan takes and the file does not. The file's search may have `missed` some. */
export function untestedTransitions(evidence: Evidence): { gained: TransitionInfo[]; missed: TransitionInfo[] } {
  const { text, script, replay, today } = evidence;
  const { chart, known } = replay;
  const reached = new Set(itemsOf(today));
  const isWanted = ({ targets }: TransitionInfo): boolean =>
    today.cover.includes("transitions") ||
    (today.cover.includes("states") &&
      targets.some((path) => reached.has(item.state(path)) && !known.has(item.state(path))));
  const unknown = chart.transitions.filter(({ id }) => !known.has(item.transition(id)));
  const open = unknown.filter((one) => reached.has(item.transition(one.id)) && isWanted(one));
  if (open.length === 0) return { gained: [], missed: [] };
  const listed = untestedIn(text);
  let gained: TransitionInfo[];
  if (listed === undefined) {
    const find = (): TransitionInfo[] => gainedSinceUnlisted(evidence, open);
    gained = script.checks?.exactDelivery === true ? find() : withSimpleDelivery(find);
  } else {
    const names = unknown.map((one) => listedName(chart, one));
    const isListed = (one: TransitionInfo): boolean => {
      const count = (all: readonly string[]): number => all.filter((name) => name === listedName(chart, one)).length;
      return count(listed) >= count(names);
    };
    const own = new Set(open.some(isListed) ? reachedWithOwnPayloads(evidence) : []);
    gained = open.filter((one) => !isListed(one) || own.has(item.transition(one.id)));
  }
  return { gained, missed: open.filter((one) => !gained.includes(one)) };
}

/** Lists the paths of the fields that a value has, that new tests would compare, and that the old ones ignore. */
function addedIn(value: unknown, old: Shape | undefined, now: Shape | undefined, seen = new Set<unknown>()): string[] {
  if (old === undefined || now === undefined || seen.has(value)) return [];
  if (Array.isArray(value) || isSet(value) || isMap(value))
    return [...(value as Iterable<unknown>)].flatMap((one) => addedIn(one, old, now, seen.add(value)));
  return Object.entries(isRecord(value) ? value : {}).flatMap(([name, inner]) => {
    const key = old.has(name) ? name : "*";
    if (!old.has(key)) return inner !== undefined && now.has(name) ? [name] : [];
    return addedIn(inner, old.get(key), now.get(name) ?? now.get("*")).map((path) => `${key}.${path}`);
  });
}

/** Only the file's own steps count, so a field that another payload would bring is no gain of the chart. */
export function gainedFields({ script: { checks }, replay: { contexts }, today }: Evidence): string[] {
  const fields = checks?.fields ?? checks?.knownContext;
  if (fields === undefined) return [];
  const old = readFields(fields);
  const now = readFields(fieldsOf(today));
  const declared = contexts.first.flatMap(Object.keys).filter((name) => !old.has(name) && !old.has("*"));
  const later = checks?.fields === undefined ? [] : [...contexts.first, ...contexts.later];
  return [...new Set([...declared, ...later.flatMap((context) => addedIn(context, old, now))])];
}

/** Lists the payloads, outcomes and inputs that the owner has added to a model. */
export function gainedCases({ replay, today, isInferred }: Evidence): string[] {
  if (isInferred || !today.cover.includes("cases")) return [];
  const { inputs, chart } = today.graph;
  const known = new Set([...replay.labels].map((label) => inputs.stubsOf(label).base));
  const namesOf = (step: PlanStep): string[] => {
    if (step.kind === "advance" || (step.kind === "send" && step.ignored)) return [];
    if (step.kind === "send" && step.label === step.event.type) return [];
    const label = step.label.slice(0, step.label.length - formatStubs(step.guards).length);
    if (known.has(label)) return [];
    return [
      step.kind === "send" ? label : (chart.actors.get(step.child) ?? step.child) + label.slice(step.child.length),
    ];
  };
  const used = today.tests.flatMap(({ start, steps }) => [inputs.stubsOf(start).base, ...steps.flatMap(namesOf)]);
  return [...new Set(used)].filter((label) => !known.has(label));
}
