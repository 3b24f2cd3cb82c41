/** Reads the fields of a function's result from its source, which needs no input that the function accepts. */
// The import is static, because a step cannot wait, and an application's bundler must find the package.
import { type Identifier, Parser } from "acorn";
import { bare, functionSyntax, nameOf, ownNodesOf, returnedBy, type Syntax } from "#common/syntax-trees";

/** Without this cache, a chain of assignments such as `all = { ...all, card }` would take exponential time. */
const variables = new WeakMap<Identifier, string[]>();

/** Returns the paths of the fields that the function's own object literals give to each of its results. */
export function writtenPaths(run: object): string[] {
  const parsed = functionSyntax(Parser, run);
  return parsed === null ? [] : commonPaths(returnedBy(parsed), ownNodesOf(parsed.tree));
}

function commonPaths(values: readonly Syntax[], scope: readonly Syntax[]): string[] {
  const [first = [], ...others] = values.map((value) => pathsOf(bare(value), scope));
  return first.filter((path) => others.every((other) => other.includes(path)));
}

function pathsOf(node: Syntax, scope: readonly Syntax[]): string[] {
  if (node.type === "ConditionalExpression") return commonPaths([node.consequent, node.alternate], scope);
  if (node.type === "Identifier") return pathsOfVariable(node, scope);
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
  const { name, start } = variable;
  const before = scope.filter(({ end }) => end <= start);
  const declared = before.flatMap((node) =>
    node.type === "VariableDeclarator" && nameOf(node.id) === name ? (node.init ?? node) : [],
  );
  const assigned = before.flatMap((node) =>
    node.type === "AssignmentExpression" && nameOf(node.left) === name ? node.right : [],
  );
  if (declared.length === 0) return [];
  const paths = variables.get(variable) ?? commonPaths([...declared, ...assigned], before);
  variables.set(variable, paths);
  return paths.filter((path) => !before.some((node) => mayDelete(node, path)));
}

function mayDelete(node: Syntax, path: string): boolean {
  if (node.type !== "UnaryExpression" || node.operator !== "delete") return false;
  const field = bare(node.argument);
  return field.type !== "MemberExpression" || field.computed || path.split(".").includes(nameOf(field.property) ?? "");
}

function isUndefined(node: Syntax): boolean {
  return node.type === "Identifier"
    ? node.name === "undefined"
    : node.type === "UnaryExpression" && node.operator === "void";
}
