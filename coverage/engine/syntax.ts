/** Parses source text with acorn. The parser is loaded on first use, because a written test needs it only for plain actions. */
import { createRequire } from "node:module";
import type { Options, Parser } from "acorn";
import {
  bare,
  childrenOf,
  firstOf,
  type FunctionSyntax,
  functionSyntax,
  nameOf,
  options,
  returnedBy,
  type Syntax,
} from "#common/syntax-trees";
import { asWritten } from "./as-written.ts";

export { bare, childrenOf, type FunctionSyntax, nameOf, ownNodesOf, type Syntax } from "#common/syntax-trees";

const load = (name: string): unknown => createRequire(import.meta.url)(name);
const javascript = (): typeof Parser => (load("acorn") as { Parser: typeof Parser }).Parser;

const functions = new WeakMap<object, FunctionSyntax | null>();

/** Parses a function or a method. Returns null for a class, a native function, and any other value. */
export function parseFunction(run: unknown): FunctionSyntax | null {
  if (typeof run !== "function") return null;
  if (!functions.has(run)) functions.set(run, functionSyntax(javascript(), run));
  return functions.get(run) ?? null;
}

const dialects = new Map<boolean, typeof Parser>();

function typescript(jsx: boolean): typeof Parser {
  const { tsPlugin } = load("@sveltejs/acorn-typescript") as { tsPlugin(options: object): never };
  if (!dialects.has(jsx)) dialects.set(jsx, javascript().extend(tsPlugin({ jsx })));
  return dialects.get(jsx) as typeof Parser;
}

/** Parses a file of JavaScript or TypeScript, with or without JSX. Its nodes have line numbers. Returns null if it is invalid. */
export function parseFile(text: string, more: Pick<Options, "onComment"> = {}): Syntax | null {
  const given: Options = {
    ...options,
    ...more,
    sourceType: "module",
    allowReturnOutsideFunction: false,
    locations: true,
  };
  return firstOf([
    () => javascript().parse(text, given),
    () => typescript(false).parse(text, given),
    () => typescript(true).parse(text, given),
    () => javascript().parse(text, { ...options, locations: true }),
  ]);
}

/** Lists the texts of a file's comments. */
export function commentsIn(text: string): string[] {
  const comments = new Map<number, string>();
  parseFile(text, { onComment: (_, comment, start) => void comments.set(start, comment) });
  return [...comments.values()];
}

/** Lists a node and its descendants, each before its children. */
export function nodesIn(root: Syntax | null | undefined, into: Syntax[] = []): Syntax[] {
  if (root === null || root === undefined) return into;
  into.push(root);
  for (const child of childrenOf(root)) nodesIn(child, into);
  return into;
}

/** Lists the expressions that a function returns. A `return` without a value is listed itself. */
export function resultsOf(run: unknown): Syntax[] {
  return returnedBy(parseFunction(run));
}

/** Splits `context.user?.name` into its names. A part that is no name, such as a call or a computed key, is empty. */
export function namesAlong(wrapped: Syntax): string[] {
  const node = bare(wrapped);
  if (node.type === "MemberExpression")
    return [...namesAlong(node.object), node.computed ? "" : (nameOf(node.property) ?? "")];
  return [node.type === "ThisExpression" ? "this" : node.type === "Identifier" ? node.name : ""];
}

/** Puts code on one line, without the prefixes that Vite and esbuild add to imported names. */
export function readable(code: string): string {
  return asWritten(code).replaceAll(/\s+/g, " ");
}

const maxTextLength = 60;

/** Lists the short strings among some nodes, and then the numbers. */
export function literalsIn(nodes: readonly Syntax[]): unknown[] {
  const paths = new Set(nodes.map((node) => (node as { source?: unknown }).source));
  const values = nodes.map((node) => {
    if (node.type === "TemplateElement") return node.value.cooked;
    return node.type === "Literal" && !paths.has(node) ? node.value : undefined;
  });
  return [
    ...new Set([
      ...values.filter((value) => typeof value === "string" && value.length <= maxTextLength),
      ...values.filter((value) => typeof value === "number"),
    ]),
  ];
}
