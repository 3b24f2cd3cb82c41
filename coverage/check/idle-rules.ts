/** Notices a rule that holds only because the case that it is about never came up in the search. */
import { suggestionFor } from "#common/nearest-name";
import type { Chart } from "../engine/chart.ts";
import { closureOf, referencesOf } from "../engine/closures.ts";
import { identifiersIn } from "../engine/functions.ts";
import { attempt } from "../engine/recording-proxy.ts";
import {
  bare,
  nameOf,
  namesAlong,
  nodesIn,
  parseFunction,
  readable,
  resultsOf,
  type Syntax,
} from "../engine/syntax.ts";
import type { Rule } from "./rules.ts";
import type { Arrival } from "./trail.ts";
import { matches } from "../engine/declared.ts";
import type { Fault } from "./finding.ts";
import { mistake } from "./mistakes/parts.ts";
import { brokenRule } from "./symptoms.ts";

const maxQuoted = 60;

function operandsOf(wrapped: Syntax, operator: string): Syntax[] {
  const node = bare(wrapped);
  if (node.type !== "LogicalExpression" || node.operator !== operator) return [node];
  return [node.left, node.right].flatMap((one) => operandsOf(one, operator));
}

/** Lists what a result demands once its condition holds: `b` in `!a || b`, in `!(a && b)` and in `a ? b : true`. */
function demandsIn(wrapped: Syntax): Syntax[] {
  const node = bare(wrapped);
  if (node.type === "Literal") return [];
  if (node.type === "ConditionalExpression") return [node.consequent, node.alternate].flatMap(demandsIn);
  if (node.type === "UnaryExpression" && node.operator === "!") return operandsOf(node.argument, "&&").slice(-1);
  const operands = operandsOf(node, "||");
  const isCondition = (one: Syntax, at: number): boolean =>
    at === 0 || ("operator" in one && one.operator.startsWith("!"));
  return operands.filter((one, at) => at === operands.length - 1 || !isCondition(one, at)).slice(0, 1);
}

/** Returns a copy of a rule that calls `note` when it evaluates one of its demands, with the text of the first. */
function probeOf(rule: Rule, note: () => void): { rule: Rule; demand: string } | undefined {
  const { tree, text = "" } = parseFunction(rule.holds) ?? {};
  const results = resultsOf(rule.holds);
  const demands = results.flatMap(demandsIn);
  const [first] = demands;
  // A rule that can return the constant false has its demand in a condition.
  if (tree === undefined || first === undefined || results.some((one) => nameOf(one) === "false")) return undefined;
  const marked = demands
    .reduceRight(
      (code, { start, end }) => `${code.slice(0, start)} ($note(), ${code.slice(start, end)})${code.slice(end)}`,
      text.slice(0, tree.end),
    )
    .slice(tree.start);
  const variables = closureOf(rule.holds, new Set(identifiersIn(nodesIn(tree))));
  const body = `return (${tree.start > 0 ? "function " : ""}${marked});`;
  // oxlint-disable-next-line typescript/no-implied-eval -- this process runs the user's function anyway
  const make = attempt(() => new Function("$note", ...variables.keys(), body));
  const holds = make?.(note, ...variables.values()) as Rule["holds"] | undefined;
  const demand = readable(text.slice(first.start, first.end));
  return (
    holds && { rule: { ...rule, holds }, demand: demand.length > maxQuoted ? `${demand.slice(0, maxQuoted)}…` : demand }
  );
}

/** Lists the texts with which a step invariant compares the type of its event. */
function eventsNamedBy({ holds, kind }: Rule): string[] {
  const tree = kind === "step-invariant" ? parseFunction(holds)?.tree : undefined;
  const event = tree?.params[1];
  if (event === undefined) return [];
  const isType = (node: Syntax): boolean =>
    namesAlong(node).join(".") === (event.type === "ObjectPattern" ? "type" : `${nameOf(event)}.type`);
  const references = referencesOf(holds);
  const valuesOf = (node: Syntax | null | undefined): unknown[] => {
    if (!node || node.type === "Literal") return [node?.value];
    if (node.type === "ArrayExpression") return node.elements.flatMap(valuesOf);
    return [
      references.find(({ names }) => names.join() === namesAlong(node).slice(-names.length).join())?.values.at(-1),
    ];
  };
  const values = nodesIn(tree).flatMap((node) => {
    if (node.type === "BinaryExpression" && /^[=!]=/.test(node.operator))
      return isType(node.left) ? valuesOf(node.right) : isType(node.right) ? valuesOf(node.left) : [];
    if (node.type === "SwitchStatement" && isType(node.discriminant))
      return node.cases.flatMap(({ test }) => valuesOf(test));
    return node.type === "CallExpression" && node.callee.type === "MemberExpression" && node.arguments.some(isType)
      ? valuesOf(node.callee.object)
      : [];
  });
  return [...new Set(values.filter((value) => typeof value === "string"))];
}

export class IdleRules {
  /** The probes of the rules whose condition has not held yet. */
  readonly #idle = new Map<Rule, { readonly rule: Rule; readonly demand: string }>();
  readonly #events = new Set<string>();

  constructor(rules: readonly Rule[]) {
    for (const rule of rules.filter(({ kind }) => kind !== "always-reachable")) {
      const probe = probeOf(rule, () => void this.#idle.delete(rule));
      if (probe !== undefined) this.#idle.set(rule, probe);
    }
  }

  observe(arrival: Arrival): void {
    for (const { event } of arrival.step.rests?.slice(arrival.before ? 0 : 1) ?? []) this.#events.add(event.type);
    for (const [rule, probe] of this.#idle) if (brokenRule(probe.rule, arrival) !== undefined) this.#idle.delete(rule);
  }

  /** @param rule a rule that no step has broken */
  faultsOf(rule: Rule, { transitions }: Chart): Fault[] {
    const handled = transitions.map(({ event }) => event);
    const reasons = eventsNamedBy(rule).flatMap((type) => {
      const isHandled = handled.some((descriptor) => matches(descriptor, type));
      const suggestion = isHandled ? "" : suggestionFor(type, handled);
      if (!this.#events.has(type)) return `names the event "${type}", which no step had${suggestion}`;
      return isHandled ? [] : `names the event "${type}", which no state handles${suggestion}`;
    });
    const demand = this.#idle.get(rule)?.demand;
    if (reasons.length === 0 && demand !== undefined)
      reasons.push(`has a condition that never held, so \`${demand}\` was never tested`);
    return reasons.map((reason) =>
      mistake(
        "idle-rule",
        `the rule "${rule.name}" ${reason}`,
        { rule: rule.name },
        "the case may be impossible on purpose, or beyond the search",
      ),
    );
  }
}
