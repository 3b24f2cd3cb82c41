/** Reads the fields of a function's result from its source, without calling it. */
// The import is static, because a step cannot wait, and an application's bundler must find the package.
import { type Identifier, Parser } from "acorn";
import { bare, childrenOf, functionSyntax, nameOf, returnedBy, type Syntax } from "#common/syntax-trees";

export interface Field {
  readonly path: readonly string[];
  /** The source of its initial value, if that is a constant. */
  readonly text?: string | undefined;
}

/** Without this cache, a chain of assignments such as `all = { ...all, card }` would take exponential time. */
const variables = new WeakMap<Identifier, Field[]>();

/** Returns the fields that the function's own object literals give to each of its results. */
export function writtenFields(run: object): Field[] {
  const parsed = functionSyntax(Parser, run);
  return parsed === null ? [] : commonFields(returnedBy(parsed), nodesOf(parsed.tree));
}

function commonFields(values: readonly Syntax[], scope: readonly Syntax[]): Field[] {
  const byPath = (value: Syntax): Map<string, Field> =>
    new Map(fieldsOf(bare(value), scope).map((field) => [JSON.stringify(field.path), field]));
  const [first = [], ...others] = values.map(byPath);
  return [...first].flatMap(([path, field]) => (others.every((other) => other.has(path)) ? field : []));
}

function fieldsOf(node: Syntax, scope: readonly Syntax[]): Field[] {
  if (node.type === "ConditionalExpression") return commonFields([node.consequent, node.alternate], scope);
  if (node.type === "Identifier") return fieldsOfVariable(node, scope);
  if (node.type === "CallExpression" && keepsFields(node))
    return node.arguments.flatMap((part) => commonFields([part], scope));
  if (node.type !== "ObjectExpression") return [];
  return node.properties.flatMap((property) =>
    property.type === "SpreadElement"
      ? commonFields([property.argument], scope)
      : fieldsNamed(property.computed ? undefined : nameOf(property.key), property.value, scope),
  );
}

function fieldsNamed(name: string | undefined, value: Syntax, scope: readonly Syntax[]): Field[] {
  if (name === undefined || name === "__proto__" || isUndefined(value)) return [];
  const below = commonFields([value], scope).map((field) => ({ ...field, path: [name, ...field.path] }));
  return [{ path: [name], text: constantOf(bare(value)) }, ...below];
}

/**
 * A variable that the function declares has the fields that all of its values so far share, and those that a statement
 * of its block has set. It has none if a helper gets it, because the helper may delete some.
 */
function fieldsOfVariable(variable: Identifier, scope: readonly Syntax[]): Field[] {
  const isNamed = (node: Syntax): boolean => node.type === "Identifier" && node.name === variable.name;
  const before = scope.filter(({ end }) => end <= variable.start);
  const declared = before.findLast(
    (node) =>
      node.type === "VariableDeclarator" && nodesOf(node.id).some(isNamed) && has(blockOf(node, scope), variable),
  );
  if (declared?.type !== "VariableDeclarator" || !isNamed(declared.id)) return [];
  if (before.some((node) => "arguments" in node && !keepsFields(node) && node.arguments.some(isNamed))) return [];
  const assigned = before.flatMap((node) => {
    if (node.start < declared.end) return [];
    if (node.type === "AssignmentExpression") return isNamed(node.left) ? node.right : [];
    const isVar = node.type === "VariableDeclaration" && node.kind === "var";
    return isVar ? node.declarations.flatMap(({ id, init }) => (isNamed(id) ? (init ?? []) : [])) : [];
  });
  const block = blockOf(declared, scope);
  const setBy = (statement: Syntax): Field[] => {
    if (statement.type !== "ExpressionStatement" || !before.includes(statement)) return [];
    const node = statement.expression;
    if (node.type === "CallExpression" && keepsFields(node) && node.arguments.slice(0, 1).some(isNamed))
      return node.arguments.slice(1).flatMap((part) => commonFields([part], scope));
    if (node.type !== "AssignmentExpression" || node.left.type !== "MemberExpression") return [];
    const { object, property, computed } = node.left;
    return isNamed(object) && !computed ? fieldsNamed(nameOf(property), node.right, scope) : [];
  };
  const fields = variables.get(variable) ?? [
    ...commonFields([declared.init ?? declared, ...assigned], scope),
    ...(block === undefined || assigned.length > 0 ? [] : childrenOf(block).flatMap(setBy)),
  ];
  variables.set(variable, fields);
  // An alias or an inner function can reach the variable's value, so each deletion counts, whatever its object.
  return fields.filter(({ path }) => !scope.some((node) => mayDelete(node, path)));
}

function mayDelete(node: Syntax, path: readonly string[]): boolean {
  if (node.type !== "UnaryExpression" || node.operator !== "delete") return false;
  const field = bare(node.argument);
  return field.type !== "MemberExpression" || field.computed || path.includes(nameOf(field.property) ?? "");
}

function keepsFields(call: Syntax): boolean {
  if (call.type !== "CallExpression" || call.callee.type !== "MemberExpression") return false;
  return /^Object\.(assign|freeze|seal)$/.test([call.callee.object, call.callee.property].map(nameOf).join("."));
}

function constantOf(node: Syntax): string | undefined {
  if (node.type === "ArrayExpression" && node.elements.length === 0) return "[]";
  if (node.type === "ObjectExpression" && node.properties.length === 0) return "{}";
  return node.type === "Literal" ? node.raw : undefined;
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
