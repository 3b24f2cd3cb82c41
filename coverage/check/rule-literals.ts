/** Adds inputs with the literals of a model's rules, because a rule often names a value that no guard compares. */
import { referencesOf } from "../engine/closures.ts";
import { isPlain } from "../engine/recording-proxy.ts";
import { literalsIn, nameOf, namesAlong, nodesIn, parseFunction } from "../engine/syntax.ts";
import { listRules } from "./rules.ts";
import type { AnyModel, Outcome } from "../engine/model.ts";
import { sendable } from "../engine/inputs.ts";
import { defaultCase } from "../engine/step.ts";

const maxOutcomes = 24;
const maxDepth = 3;

/** Returns a rule's strings and numbers, and an object such as `{ code: 401 }` for each field that it compares. */
function valuesOf(rule: unknown): { literals: unknown[]; fields: object[] } {
  const nodes = nodesIn(parseFunction(rule)?.tree);
  const states = nodes.flatMap((node) =>
    node.type === "CallExpression" && namesAlong(node.callee).at(-1) === "matches" ? nodesIn(node) : [],
  );
  const constants = referencesOf(rule)
    .map(({ values }) => values.at(-1))
    .filter((value) => typeof value === "string" || typeof value === "number");
  const fields = nodes.flatMap((node): object | object[] => {
    if (node.type !== "BinaryExpression" || node.right.type !== "Literal") return [];
    const names = namesAlong(node.left);
    return names.length > 2 && node.right.value !== null ? { [names.at(-1) ?? ""]: node.right.value } : [];
  });
  return { literals: [...literalsIn(nodes.filter((node) => !states.includes(node))), ...constants], fields };
}

/** Lists the copies of a value in which one part of the literal's type is replaced by the literal. */
function withLiteral(value: unknown, literal: unknown, depth = 0): unknown[] {
  if (typeof value === typeof literal) return value === literal ? [] : [literal];
  if (depth > maxDepth) return [];
  if (Array.isArray(value)) return withLiteral(value[0], literal, depth + 1).map((first) => value.with(0, first));
  return Object.entries(isPlain(value) ? value : {}).flatMap(([name, part]) =>
    withLiteral(part, literal, depth + 1).map((changed) => ({ ...(value as object), [name]: changed })),
  );
}

/** Lists the event types that a step invariant names, each with the fields that it compares with literals. */
function eventsOf(rule: unknown): [type: string, payload: object][] {
  const tree = parseFunction(rule)?.tree;
  const types: string[] = [];
  const payload: Record<string, unknown> = {};
  for (const node of nodesIn(tree)) {
    if (node.type !== "BinaryExpression" || node.right.type !== "Literal" || !/^[=!]=/.test(node.operator)) continue;
    const [owner, field, ...inner] = namesAlong(node.left);
    if (owner !== nameOf(tree?.params[1]) || field === undefined) continue;
    if (field === "type") types.push(String(node.right.value));
    else payload[field] = inner.reduceRight<unknown>((value, name) => ({ [name]: value }), node.right.value);
  }
  return types.filter((type) => sendable(type) === type).map((type) => [type, payload]);
}

export function withRuleLiterals(model: AnyModel): AnyModel {
  const values = listRules(model).map(({ holds }) => valuesOf(holds));
  const literals = [...new Set(values.flatMap((one) => one.literals))];
  const variantsOf = (base: unknown): unknown[] =>
    [
      ...literals.flatMap((literal) => withLiteral(base, literal)),
      ...values
        .flatMap(({ fields }) => (Array.isArray(base) ? [] : fields))
        .map((field) => ({ ...(isPlain(base) && base), ...field })),
    ].slice(0, maxOutcomes);
  const extended = (cases: Readonly<Record<string, Outcome>>): Record<string, Outcome> => {
    const all = { ...cases };
    const result = Object.values(cases).find((one) => "done" in one)?.done;
    const failure = Object.values(cases).find((one) => "error" in one);
    for (const [at, done] of (result === undefined ? [] : variantsOf(result)).entries())
      all[`done from a rule ${at}`] = { done };
    for (const [at, parts] of (failure
      ? variantsOf({ message: "failed", ...(Object(failure.error) as object) })
      : []
    ).entries()) {
      const { message, ...rest } = parts as { readonly message: string };
      all[`error from a rule ${at}`] = { error: Object.assign(new Error(message), rest) };
    }
    return all;
  };
  const outcomes = Object.entries(model.outcomes ?? {}).map(([actor, cases]) => [actor, extended(cases)] as const);
  const events = { ...model.events };
  // The fault may be that no state handles the event, and then only the rule names it.
  for (const [at, [type, payload]] of Object.values(model.stepInvariants ?? {})
    .flatMap(eventsOf)
    .entries()) {
    const isEmpty = Object.keys(payload).length === 0;
    if (isEmpty && model.machine.events.includes(type)) continue;
    events[type] = {
      ...events[type],
      [`from a rule ${at}`]: { ...(events[type]?.[defaultCase] as object), ...payload },
    };
  }
  return { ...model, events, outcomes: Object.fromEntries(outcomes) };
}
