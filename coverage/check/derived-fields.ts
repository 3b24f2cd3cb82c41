/**
 * Finds the fields of the context that assignments compute from payloads, as in `level: levels[event.tier]`. Such a
 * value no longer equals the made-up one, so only the syntax shows its origin. In doubt, a field counts as derived.
 */
import type { AnyStateMachine } from "xstate";
import { builtinOf, computingFunctions, identifiersIn } from "../engine/functions.ts";
import { isPlain } from "../engine/recording-proxy.ts";
import {
  bare,
  childrenOf,
  type FunctionSyntax,
  nameOf,
  namesAlong,
  nodesIn,
  parseFunction,
  type Syntax,
} from "../engine/syntax.ts";
import { referencesOf } from "../engine/closures.ts";

type Tree = FunctionSyntax["tree"];

/** This stands for a field that the syntax does not name. */
const anyField = "*";

interface Write {
  readonly field: string;
  readonly readsPayload: boolean;
  readonly readsFields: readonly string[];
}

/** Returns a test for the top-level fields that `actions` or the initial context may derive from a payload. */
export function derivedFields(machine: AnyStateMachine, actions: Iterable<object>): (field: string) => boolean {
  const writes = writesOf(machine.config.context, returnedBy);
  for (const action of actions) {
    const { assignment, collect } = builtinOf(action, machine) ?? {};
    writes.push(...writesOf(assignment, returnedBy), ...writesOf(collect, enqueuedBy));
    for (const [field, run] of Object.entries(isPlain(assignment) ? assignment : {})) {
      const tree = parseFunction(run)?.tree;
      if (tree !== undefined) writes.push(writeOf(field, tree, nodesIn(tree.body)));
    }
  }
  const derived = new Set<string>();
  const isDerived = (field: string): boolean =>
    field === anyField ? derived.size > 0 : derived.has(field) || derived.has(anyField);
  for (let size = -1; size < derived.size;) {
    size = derived.size;
    for (const { field, readsPayload, readsFields } of writes)
      if (readsPayload || readsFields.some(isDerived)) derived.add(field);
  }
  return isDerived;
}

/** Whether an error comes from reading a property of a value that no payload has a part in. */
export function isOwnMiss(error: string, machine: AnyStateMachine, actions: ReadonlySet<object>): boolean {
  const [, property] = /\(reading '(\w+)'\)/.exec(error) ?? [];
  if (property === undefined) return false;
  const isDerived = derivedFields(machine, actions);
  const functions = [machine.config.context, ...[...actions].flatMap((action) => computingFunctions(action, machine))];
  const reads = functions.flatMap((run) => {
    const nodes = nodesIn(parseFunction(run)?.tree);
    // A branch or a helper may depend on a payload.
    const isStraight = !nodes.some(({ type }) => /^(If|Switch|Conditional|Logical|Call|For|While)/.test(type));
    const constants = referencesOf(run).flatMap(({ names, isGlobal }) => (isGlobal ? [] : names.join()));
    return nodes
      .filter((node) => node.type === "MemberExpression" && nameOf(node.property) === property)
      .map(namesAlong)
      .map((names) => {
        const isOwn =
          names[0] === "context" ? names.length > 2 && !isDerived(names[1] ?? "") : constants.includes(names.join());
        return isStraight && isOwn && !names.includes("");
      });
  });
  return reads.length > 0 && reads.every(Boolean);
}

function returnedBy(body: Syntax): Syntax[] {
  const within = (node: Syntax): Syntax[] => {
    if (node.type === "ReturnStatement") return childrenOf(node);
    return node.type.includes("Function") ? [] : childrenOf(node).flatMap(within);
  };
  return body.type === "BlockStatement" ? within(body) : [body];
}

function enqueuedBy(body: Syntax): Syntax[] {
  return nodesIn(body).flatMap((node) =>
    node.type === "CallExpression" && namesAlong(node.callee).at(-1) === "assign" ? node.arguments : [],
  );
}

/** A field of a result depends on its own expression, and on all code of the function that is outside the results. */
function writesOf(run: unknown, resultsIn: (body: Syntax) => Syntax[]): Write[] {
  const tree = parseFunction(run)?.tree;
  if (tree === undefined) return [];
  const parts = resultsIn(tree.body)
    .map(bare)
    .flatMap((result): Syntax[] => (result.type === "ObjectExpression" ? result.properties : [result]));
  const inParts = new Set(parts.flatMap((part) => nodesIn(part)));
  const shared = nodesIn(tree.body).filter((node) => !inParts.has(node));
  return parts
    .filter((part) => nameOf(part.type === "SpreadElement" ? part.argument : part) !== "context")
    .map((part) => {
      const field = part.type === "Property" && !part.computed ? nameOf(part.key) : undefined;
      return writeOf(field ?? anyField, tree, [...shared, ...nodesIn(part)]);
    });
}

function writeOf(field: string, { params }: Tree, nodes: readonly Syntax[]): Write {
  const names = new Set(identifiersIn(nodes));
  const bindings = params.flatMap((param): Syntax[] => (param.type === "ObjectPattern" ? param.properties : [param]));
  const used = bindings.filter((binding) => identifiersIn(nodesIn(binding)).some((name) => names.has(name)));
  const keyOf = (binding: Syntax): string => (binding.type === "Property" ? (nameOf(binding.key) ?? "") : "");
  const context = used.find((binding) => keyOf(binding) === "context");
  return {
    field,
    // The parameters of an action can come from the event too.
    readsPayload: names.has("event") || used.some((one) => !/^(context|enqueue|self|spawn|system)$/.test(keyOf(one))),
    readsFields: fieldsRead(context?.type === "Property" ? context.value : undefined, nodes),
  };
}

/** @param binding the name or the pattern under which the function takes the context */
function fieldsRead(binding: Syntax | undefined, nodes: readonly Syntax[]): string[] {
  if (binding?.type === "ObjectPattern") return identifiersIn(nodesIn(binding));
  const name = nameOf(binding) ?? "context";
  const fields = nodes.flatMap((node) =>
    node.type === "MemberExpression" && !node.computed && nameOf(node.object) === name
      ? (nameOf(node.property) ?? [])
      : [],
  );
  const isUsedWhole = identifiersIn(nodes).filter((one) => one === name).length > fields.length;
  return isUsedWhole ? [anyField] : fields;
}
