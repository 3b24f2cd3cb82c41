/** Finds the states that a rule names and the chart lacks. Such a rule usually holds for the wrong reason. */
import { activePaths, type Chart } from "../engine/chart.ts";
import { referencesOf } from "../engine/closures.ts";
import { bare, nameOf, namesAlong, nodesIn, parseFunction, type Syntax } from "../engine/syntax.ts";
import { failureOf } from "../engine/evaluate.ts";
import type { Rule } from "./rules.ts";
import type { World } from "../engine/world.ts";
import type { Fault } from "./finding.ts";

/** Lists the state values in a rule's source: the arguments of `matches`, and what it compares with `value`. */
function writtenIn({ holds, kind }: Rule): unknown[] {
  const tree = parseFunction(holds)?.tree;
  const snapshots = tree?.params.filter((_, at) => kind !== "step-invariant" || at !== 1) ?? [];
  const isPart = (node: Syntax, part: string): boolean =>
    snapshots.some((param) =>
      param.type === "ObjectPattern"
        ? param.properties.some(
            (one) =>
              one.type === "Property" && nameOf(one.key) === part && nameOf(one.value) === namesAlong(node).join(),
          )
        : namesAlong(node).join() === `${nameOf(param)},${part}`,
    );
  const references = referencesOf(holds);
  const valueOf = (wrapped: Syntax): unknown => {
    const node = bare(wrapped);
    if (node.type === "Literal") return node.value;
    if (node.type !== "ObjectExpression")
      return references.find(({ names }) => names.join() === namesAlong(node).join())?.values.at(-1);
    return Object.fromEntries(
      node.properties.flatMap((one) =>
        one.type === "Property" && !one.computed ? [[nameOf(one.key), valueOf(one.value)]] : [],
      ),
    );
  };
  return nodesIn(tree).flatMap((node) => {
    if (node.type === "CallExpression" && isPart(node.callee, "matches")) return node.arguments.map(valueOf);
    if (node.type !== "BinaryExpression" || !/^[=!]=/.test(node.operator)) return [];
    return isPart(node.left, "value") ? [valueOf(node.right)] : isPart(node.right, "value") ? [valueOf(node.left)] : [];
  });
}

/** Lists the arguments that `matches` gets while a rule runs, also from its helpers. */
function askedBy({ holds }: Rule, world: World): unknown[] {
  const asked: unknown[] = [];
  const matches = (value: never): boolean => asked.push(value) > 0 && world.snapshot.matches(value);
  const snapshot = { ...world.snapshot, matches } as World["snapshot"];
  failureOf(() => holds(snapshot, { type: "" }, snapshot), world);
  return asked;
}

/** @param worlds a world of each configuration that the search has reached */
export function unknownStates(chart: Chart, rule: Rule, worlds: readonly World[]): Fault[] {
  const known = new Set(chart.states.map(({ path }) => path));
  const values = [...writtenIn(rule), ...worlds.flatMap((world) => askedBy(rule, world))];
  const unknown = values.flatMap(
    (value) => activePaths(value).find((path) => !known.has(path.replaceAll("\\.", "."))) ?? [],
  );
  return [...new Set(unknown)].map((path) => {
    const message = `the rule "${rule.name}" names the state "${path}", which the chart does not have`;
    return { kind: "unknown-state", key: message, message, subject: { rule: rule.name }, doubts: [] };
  });
}
