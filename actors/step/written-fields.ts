/** Reads the fields of a function's result from its source, which needs no input that the function accepts. */
// The import is static, because a step cannot wait, and an application's bundler must find the package.
import { type CallExpression, type Identifier, Parser } from "acorn";
import { bare, childrenOf, functionSyntax, nameOf, returnedBy, type Syntax } from "#common/syntax-trees";

/** Without this cache, a chain of assignments such as `all = { ...all, card }` would take exponential time. */
const variables = new WeakMap<Identifier, string[]>();

/** Returns the paths of the fields that the function's own object literals give to each of its results. */
export function writtenPaths(run: object): string[] {
  const parsed = functionSyntax(Parser, run);
  return parsed === null ? [] : commonPaths(returnedBy(parsed), nodesOf(parsed.tree));
}

function commonPaths(values: readonly Syntax[], scope: readonly Syntax[]): string[] {
  const [first = [], ...others] = values.map((value) => pathsOf(bare(value), scope));
  return first.filter((path) => others.every((other) => other.includes(path)));
}

function pathsOf(node: Syntax, scope: readonly Syntax[]): string[] {
  if (node.type === "ConditionalExpression") return commonPaths([node.consequent, node.alternate], scope);
  if (node.type === "Identifier") return pathsOfVariable(node, scope);
  if (node.type === "CallExpression" && /^Object\.(assign|freeze|seal)$/.test(calleeOf(node)))
    return node.arguments.flatMap((part) => commonPaths([part], scope));
  if (node.type !== "ObjectExpression") return [];
  return node.properties.flatMap((property) => {
    if (property.type === "SpreadElement") return commonPaths([property.argument], scope);
    const name = property.computed ? undefined : nameOf(property.key);
    if (name === undefined || name.includes(".") || isUndefined(property.value)) return [];
    return [name, ...commonPaths([property.value], scope).map((path) => `${name}.${path}`)];
  });
}

/** A variable that the function declares has the fields that all of its values so far share, unless they are deleted. */
function pathsOfVariable(variable: Identifier, scope: readonly Syntax[]): string[] {
  const isNamed = (node: Syntax): boolean => node.type === "Identifier" && node.name === variable.name;
  const before = scope.filter(({ end }) => end <= variable.start);
  const declared = before.findLast(
    (node) =>
      node.type === "VariableDeclarator" && nodesOf(node.id).some(isNamed) && has(blockOf(node, scope), variable),
  );
  if (declared?.type !== "VariableDeclarator" || !isNamed(declared.id)) return [];
  const assigned = before.flatMap((node) => {
    if (node.start < declared.end) return [];
    if (node.type === "AssignmentExpression") return isNamed(node.left) ? node.right : [];
    const isVar = node.type === "VariableDeclaration" && node.kind === "var";
    return isVar ? node.declarations.flatMap(({ id, init }) => (isNamed(id) ? (init ?? []) : [])) : [];
  });
  const paths = variables.get(variable) ?? commonPaths([declared.init ?? declared, ...assigned], scope);
  variables.set(variable, paths);
  // An alias or an inner function can reach the variable's value, so each deletion counts, whatever its object.
  return paths.filter((path) => !scope.some((node) => mayDelete(node, path)));
}

function mayDelete(node: Syntax, path: string): boolean {
  if (node.type === "CallExpression") return calleeOf(node) === "Reflect.deleteProperty";
  if (node.type !== "UnaryExpression" || node.operator !== "delete") return false;
  const field = bare(node.argument);
  return field.type !== "MemberExpression" || field.computed || path.split(".").includes(nameOf(field.property) ?? "");
}

function calleeOf({ callee }: CallExpression): string {
  return callee.type === "MemberExpression" ? [callee.object, callee.property].map(nameOf).join(".") : "";
}

function blockOf(node: Syntax, scope: readonly Syntax[]): Syntax | undefined {
  return scope.findLast((outer) => /^(Block|For|ForIn|ForOf|Switch)Statement$/.test(outer.type) && has(outer, node));
}

function has(outer: Syntax | undefined, inner: Syntax): boolean {
  return outer !== undefined && outer.start <= inner.start && inner.end <= outer.end;
}

function nodesOf(node: Syntax): Syntax[] {
  return [node, ...childrenOf(node).flatMap(nodesOf)];
}

function isUndefined(node: Syntax): boolean {
  return node.type === "Identifier"
    ? node.name === "undefined"
    : node.type === "UnaryExpression" && node.operator === "void";
}
