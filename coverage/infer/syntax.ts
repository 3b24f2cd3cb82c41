/** Parses source text with acorn. The parser is loaded on first use, because running a written test never needs it. */
import { createRequire } from "node:module";
import type { AnyNode, Options, Parser } from "acorn";
import { asWritten } from "../as-written.ts";

export type Syntax = AnyNode;

/** A parsed function. The positions in `tree` refer to `text`. */
export interface FunctionSyntax {
  readonly tree: Extract<Syntax, { type: "FunctionExpression" | "ArrowFunctionExpression" }>;
  readonly text: string;
}

const load = (name: string): unknown => createRequire(import.meta.url)(name);
const options: Options = { ecmaVersion: "latest", allowReturnOutsideFunction: true };
const javascript = (): typeof Parser => (load("acorn") as { Parser: typeof Parser }).Parser;

/** Returns the result of the first parse that succeeds. */
function firstOf<T>(parses: readonly (() => T)[]): T | null {
  for (const parse of parses) {
    try {
      return parse();
    } catch (error) {
      if ((error as Error).name !== "SyntaxError") throw error;
    }
  }
  return null;
}

const functions = new WeakMap<object, FunctionSyntax | null>();

/** Parses a function or a method. Returns null for a class, a native function, and any other value. */
export function parseFunction(run: unknown): FunctionSyntax | null {
  if (typeof run !== "function") return null;
  if (functions.has(run)) return functions.get(run) ?? null;
  // A wrapper can have a `toString` that returns the source of the function inside it.
  const source = Object.hasOwn(run, "toString") ? String(run) : Function.prototype.toString.call(run);
  const lenient = { ...options, allowImportExportEverywhere: true, checkPrivateFields: false, preserveParens: true };
  const parse = (text: string) => (): FunctionSyntax | null => {
    const found = javascript().parseExpressionAt(text, 0, lenient);
    const [method] = found.type === "ObjectExpression" ? found.properties : [];
    const tree = method?.type === "Property" ? method.value : found;
    return tree.type === "FunctionExpression" || tree.type === "ArrowFunctionExpression" ? { tree, text } : null;
  };
  // A method's source is an expression only inside an object.
  const parsed = firstOf([parse(source)]) ?? firstOf([parse(`{${source}}`)]);
  functions.set(run, parsed);
  return parsed;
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

const isNode = (value: unknown): value is Syntax => typeof (value as Partial<Syntax> | null)?.type === "string";

/** Lists a node's children in the order of the source, including those of TypeScript and JSX. */
export function childrenOf(node: Syntax): Syntax[] {
  return Object.values(node)
    .flat()
    .filter(isNode)
    .sort((a, b) => a.start - b.start);
}

/** Lists a node and its descendants, each before its children. */
export function nodesIn(root: Syntax | null | undefined, into: Syntax[] = []): Syntax[] {
  if (root === null || root === undefined) return into;
  into.push(root);
  for (const child of childrenOf(root)) nodesIn(child, into);
  return into;
}

/** Lists the nodes of a function, without those of the functions inside it. */
export function ownNodesOf(node: Syntax): Syntax[] {
  return childrenOf(node).flatMap((child) => ("params" in child ? [] : [child, ...ownNodesOf(child)]));
}

/** Lists the expressions that a function returns. A `return` without a value is listed itself. */
export function resultsOf(run: unknown): Syntax[] {
  const body = parseFunction(run)?.tree.body;
  if (body?.type !== "BlockStatement") return body === undefined ? [] : [bare(body)];
  return ownNodesOf(body).flatMap((node) => (node.type === "ReturnStatement" ? bare(node.argument ?? node) : []));
}

/** Removes what surrounds an expression without changing its value: parentheses, `(0, f)`, and the assertions of TypeScript. */
export function bare(node: Syntax): Syntax {
  if (node.type === "SequenceExpression") return bare(node.expressions.at(-1) as Syntax);
  const isWrapper = /^(Parenthesized|Chain|TSAs|TSSatisfies|TSNonNull)Expression$|^TSTypeAssertion$/.test(node.type);
  return isWrapper ? bare((node as { expression: Syntax }).expression) : node;
}

/** Returns the text of an identifier or of a literal, such as a property's key. */
export function nameOf(node: Syntax | null | undefined): string | undefined {
  if (node?.type === "Identifier") return node.name;
  return node?.type === "Literal" ? String(node.value as string) : undefined;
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
