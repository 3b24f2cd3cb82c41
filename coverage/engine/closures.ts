/** Reads the variables of a function's closure from V8's inspector, so the user's files need no loader hook. */
import { Session } from "node:inspector";
import { runInThisContext } from "node:vm";
import { attempt } from "./recording-proxy.ts";
import { childrenOf, namesAlong, nodesIn, parseFunction, type Syntax } from "./syntax.ts";

const exchangeName = "$quorate";
export const compiledImport = /^(import_\w+|__vi\w+_\d+__)$/;

/** The id of the script that declares each function that `closureOf` has read. */
const scriptIds = new WeakMap<object, string | undefined>();

export function scriptIdOf(run: object): string | undefined {
  if (!scriptIds.has(run)) closureOf(run, new Set());
  return scriptIds.get(run);
}

/** Reads the variables with the given names from a function's closure. An in-thread inspector session replies synchronously. */
export function closureOf(original: unknown, names: ReadonlySet<string>): Map<string, unknown> {
  const exchange = {
    original,
    scopes: [] as { readonly description: string; readonly object: Record<string, unknown> }[],
  };
  // The inspector evaluates in the main context, which is not that of a test under Jest.
  const mainGlobal = runInThisContext("globalThis") as object;
  const session = new Session();
  session.connect();
  Reflect.set(mainGlobal, exchangeName, exchange);
  session.post("Runtime.evaluate", { expression: `${exchangeName}.original` }, (_, evaluated) => {
    session.post(
      "Runtime.getProperties",
      { objectId: evaluated?.result.objectId ?? "", ownProperties: true },
      (__, found) => {
        const objectId = found?.internalProperties?.find(({ name }) => name === "[[Scopes]]")?.value?.objectId ?? "";
        const place = found?.internalProperties?.find(({ name }) => name === "[[FunctionLocation]]")?.value;
        scriptIds.set(Object(original) as object, (place?.value as { scriptId?: string } | undefined)?.scriptId);
        const functionDeclaration = `function () { ${exchangeName}.scopes = [].slice.call(this); }`;
        session.post("Runtime.callFunctionOn", { objectId, functionDeclaration });
      },
    );
  });
  Reflect.deleteProperty(mainGlobal, exchangeName);
  session.disconnect();
  const variables = new Map<string, unknown>();
  for (const { description, object } of exchange.scopes.toReversed())
    for (const name of description === "Global" ? [] : names)
      if (Object.hasOwn(object, name)) variables.set(name, object[name]);
  return variables;
}

/** A use of a variable that a function does not declare, such as `limits.max` or `isValid(event)`. */
export interface Reference {
  /** The variable and the properties that are read from it, without the namespace of a compiled import. */
  readonly names: readonly string[];
  /** The value of each of `names`. */
  readonly values: readonly unknown[];
  readonly isGlobal: boolean;
}

function declaredBy(node: Syntax): (Syntax | null | undefined)[] {
  if (node.type === "VariableDeclarator" || node.type === "ClassDeclaration") return [node.id];
  if (node.type === "CatchClause") return [node.param];
  return "params" in node ? [node.id, ...node.params] : [];
}

/** Lists the longest chains of names in a node. Keys and labels are no variables. */
export function chainsIn(node: Syntax): string[][] {
  if (node.type === "MetaProperty") return [[`${node.meta.name}.${node.property.name}`]];
  const names = namesAlong(node);
  if (!names.includes("")) return [names];
  const { key, property, label, computed } = node as Partial<
    Record<"key" | "property" | "label" | "computed", unknown>
  >;
  if (node.type === "Property" && !node.computed) return chainsIn(node.value);
  return childrenOf(node)
    .filter((child) => computed === true || ![key, property, label].includes(child))
    .flatMap(chainsIn);
}

/** Lists the variables that some nodes declare. */
export function localsOf(nodes: readonly Syntax[]): Set<string | undefined> {
  return new Set(nodes.flatMap(declaredBy).flatMap((one) => (one ? chainsIn(one).map(([name]) => name) : [])));
}

export function referencesOf(run: unknown): Reference[] {
  const tree = parseFunction(run)?.tree;
  if (tree === undefined) return [];
  const declared = localsOf(nodesIn(tree));
  const chains = chainsIn(tree).filter(([name]) => !declared.has(name) && name !== "arguments");
  const variables = closureOf(run, new Set(chains.map(([name = ""]) => name)));
  return chains.map(([root = "", ...rest]) => {
    const values = [variables.get(root)];
    for (const name of rest) values.push(attempt(() => (values.at(-1) as Record<string, unknown>)[name]));
    const first = rest.length > 0 && compiledImport.test(root) ? 1 : 0;
    return { names: [root, ...rest].slice(first), values: values.slice(first), isGlobal: !variables.has(root) };
  });
}

/** Returns the function that a call inside `run` calls, if the closure of `run` has it. */
export function calleeOf(run: unknown, call: { readonly callee: Syntax }): unknown {
  const called = namesAlong(call.callee).filter((name) => !compiledImport.test(name));
  return referencesOf(run)
    .find(({ names }) => names.join() === called.join())
    ?.values.at(-1);
}
