/**
 * Finds an action that writes the context in place. That also changes earlier snapshots, and the initial context of
 * every other actor of the machine.
 */
import type { AnyStateMachine } from "xstate";
import { calleeOf, chainsIn } from "../../engine/closures.ts";
import { builtinOf } from "../../engine/functions.ts";
import { isPlain } from "../../engine/recording-proxy.ts";
import { bare, childrenOf, nameOf, namesAlong, parseFunction, resultsOf, type Syntax } from "../../engine/syntax.ts";
import { isMap, isSet } from "../../engine/values.ts";
import type { Fault } from "../finding.ts";
import { mistake, usedActions } from "./parts.ts";

/** The keys that lead from the first argument of an action to a value. A computed key is empty. */
type Path = readonly string[];
type Scope = Map<string, Path>;

interface Write {
  /** The object that changes. */
  readonly owner: Path;
  /** The key that is assigned or deleted. It is undefined for the call of a method such as `push`. */
  readonly key?: string;
}

const mutators = /^(push|pop|shift|unshift|splice|sort|reverse|fill|copyWithin|add|set|delete|clear)$/;
const maxCallDepth = 3;

const keyOf = (key: Syntax, isComputed: boolean): string =>
  isComputed && key.type !== "Literal" ? "" : (nameOf(key) ?? "");

function pathTo(wrapped: Syntax | null | undefined, scope: Scope): Path | undefined {
  const node = wrapped && bare(wrapped);
  if (node?.type === "Identifier") return scope.get(node.name);
  if (node?.type !== "MemberExpression") return undefined;
  return pathTo(node.object, scope)?.concat(keyOf(node.property, node.computed));
}

/** Gives the variables of a pattern their paths. Without a path, they hide the outer variables of their names. */
function bind(pattern: Syntax, path: Path | undefined, scope: Scope): void {
  if (path !== undefined && pattern.type === "Identifier") scope.set(pattern.name, path);
  else if (path !== undefined && pattern.type === "ObjectPattern")
    for (const one of pattern.properties)
      if (one.type === "Property") bind(one.value, [...path, keyOf(one.key, one.computed)], scope);
      else bind(one, undefined, scope);
  else for (const [name = ""] of chainsIn(pattern)) scope.delete(name);
}

/** Lists what a function and its helpers write into the values at `args`. */
function writesOf(run: unknown, args: readonly (Path | undefined)[], depth: number): Write[] {
  const tree = parseFunction(run)?.tree;
  if (tree === undefined || depth > maxCallDepth) return [];
  const writes: Write[] = [];
  const write = (place: Syntax, scope: Scope): void => {
    const node = bare(place);
    if (node.type === "Identifier") scope.delete(node.name);
    const path = pathTo(node, scope);
    if (path !== undefined) writes.push({ owner: path.slice(0, -1), key: path.at(-1) ?? "" });
  };
  const visit = (node: Syntax, outer: Scope): void => {
    const scope = "params" in node || /^(Block|For|Catch|Switch)/.test(node.type) ? new Map(outer) : outer;
    if ("params" in node) node.params.forEach((one, at) => bind(one, node === tree ? args[at] : undefined, scope));
    for (const child of childrenOf(node)) visit(child, scope);
    if (node.type === "VariableDeclarator") bind(node.id, pathTo(node.init, scope), scope);
    if (node.type === "AssignmentExpression") write(node.left, scope);
    if (node.type === "UpdateExpression" || (node.type === "UnaryExpression" && node.operator === "delete"))
      write(node.argument, scope);
    if (node.type !== "CallExpression") return;
    const method = pathTo(node.callee, scope);
    const paths = node.arguments.map((one) => pathTo(one, scope));
    if (mutators.test(method?.at(-1) ?? "")) writes.push({ owner: method?.slice(0, -1) ?? [] });
    else if (namesAlong(node.callee).join(".") === "Object.assign") writes.push({ owner: paths[0] ?? [], key: "" });
    else if (paths.some((path) => path !== undefined && (path[0] ?? "context") === "context"))
      writes.push(...writesOf(calleeOf(run, node), paths, depth + 1));
  };
  visit(tree, new Map());
  return writes;
}

/** Whether the initial context has plain data at a path. The result is undefined if the source does not show it. */
function isData({ config: { context } }: AnyStateMachine, path: Path): boolean | undefined {
  if (typeof context === "function") {
    const fields = resultsOf(context).flatMap((one) => (one.type === "ObjectExpression" ? one.properties : []));
    const field = fields.find((one) => one.type === "Property" && nameOf(one.key) === path.join("."));
    const value = field?.type === "Property" ? bare(field.value) : undefined;
    const name = value?.type === "NewExpression" ? nameOf(value.callee) : value?.type;
    return /^(ArrayExpression|ObjectExpression|Map|Set)$/.test(name ?? "") || undefined;
  }
  let value: unknown = context;
  for (const key of path) {
    value = Reflect.get(Object(value), key);
    if (value === null || value === undefined) return undefined;
    if (!isPlain(value) && !Array.isArray(value) && !isMap(value) && !isSet(value)) return false;
  }
  // An object with methods is a service, and no data.
  const isService = isPlain(value) && Object.values(value).some((one) => typeof one === "function");
  return !isService;
}

export function contextWrites(machine: AnyStateMachine): Fault[] {
  const seen = new Set<unknown>();
  return usedActions(machine).flatMap(({ action, parts, subject }) => {
    const run = parts["type"] === undefined ? builtinOf(action, machine) : parts["collect"];
    if (seen.has(run)) return [];
    seen.add(run);
    return writesOf(run, [[]], 0).flatMap(({ owner: [root, ...inner], key }) => {
      const isProved = inner.length === 0 ? key !== undefined : isData(machine, inner);
      // A `ref` of React is meant to be written.
      const isReference = inner.length > 0 && [...inner, key].includes("current");
      if (root !== "context" || isReference || !(isProved ?? key !== undefined)) return [];
      const keys = [root, ...inner, key ?? "", ""];
      const message = `an action writes ${keys.slice(0, keys.indexOf("")).join(".")} in place: use assign()`;
      return mistake(
        "written-context",
        message,
        subject,
        isProved ? undefined : "the context may only refer to that object",
      );
    });
  });
}
