/** Finds the declarations of the variables that a function uses, in the script that V8 runs. */
import { type Script, scriptOf } from "./scripts.ts";
import { childrenOf, nameOf, parseFile, type Syntax } from "./syntax.ts";

/** Lists the nodes around a range, beginning with the outermost. */
export function around(root: Syntax | null, start: number, end: number): Syntax[] {
  if (root === null) return [];
  const child = childrenOf(root).find((one) => one.start <= start && end <= one.end);
  return [root, ...around(child ?? null, start, end)];
}

const trees = new WeakMap<Script, Syntax | null>();

/** Lists the nodes of a function's script that contain it. */
export function scopesOf(run: object): Syntax[] {
  const script = scriptOf(run);
  if (!trees.has(script)) trees.set(script, parseFile(script.text));
  const source = Function.prototype.toString.call(run);
  const start = script.text.indexOf(source);
  const end = start + source.length;
  return around(trees.get(script) ?? null, start, end).filter((node) => node.start < start || node.end > end);
}

/** Returns the keys that lead to a variable of a pattern, with the defaults on the way. */
function placeIn(pattern: Syntax | null | undefined, name: string): (string | Syntax)[] | undefined {
  if (pattern === null || pattern === undefined) return undefined;
  if (pattern.type === "Identifier") return pattern.name === name ? [] : undefined;
  if (pattern.type === "AssignmentPattern") return placeIn(pattern.left, name)?.concat(pattern.right);
  if (pattern.type === "RestElement") return placeIn(pattern.argument, name)?.concat("...");
  if (pattern.type === "Property") return placeIn(pattern.value, name)?.concat(nameOf(pattern.key) ?? pattern.key);
  const parts =
    pattern.type === "ArrayPattern" ? pattern.elements : pattern.type === "ObjectPattern" ? pattern.properties : [];
  const at = parts.findIndex((part) => placeIn(part, name) !== undefined);
  return placeIn(parts[at], name)?.concat(pattern.type === "ArrayPattern" ? String(at) : []);
}

/** Describes how a scope declares a variable, if it does. */
export function declarationIn(scope: Syntax, name: string): (string | Syntax)[] | undefined {
  if (scope.type === "CatchClause") return placeIn(scope.param, name)?.concat("caught");
  if ("params" in scope) {
    const at = scope.params.findIndex((one) => placeIn(one, name) !== undefined);
    return placeIn(scope.params[at], name)?.concat(`parameter ${at}`);
  }
  for (const child of childrenOf(scope)) {
    const node = (child.type === "ExportNamedDeclaration" && child.declaration) || child;
    if (/^(Function|Class)Declaration$/.test(node.type) && nameOf((node as { id: Syntax }).id) === name) return [node];
    for (const { id, init } of node.type === "VariableDeclaration" ? node.declarations : []) {
      const place = placeIn(id, name);
      if (place !== undefined) return [...place, init ?? ("right" in scope ? scope.right : "unset")];
    }
  }
  return undefined;
}
