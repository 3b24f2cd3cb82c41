/** Reads the syntax trees of a user's functions. The caller passes the parser, and so decides when it is loaded. */
import type { AnyNode, Options, Parser } from "acorn";

export type Syntax = AnyNode;

/** A parsed function. The positions in `tree` refer to `text`. */
export interface FunctionSyntax {
  readonly tree: Extract<Syntax, { type: "FunctionExpression" | "ArrowFunctionExpression" }>;
  readonly text: string;
}

export const options: Options = { ecmaVersion: "latest", allowReturnOutsideFunction: true };

/** Returns the result of the first parse that succeeds. */
export function firstOf<T>(parses: readonly (() => T)[]): T | null {
  for (const parse of parses) {
    try {
      return parse();
    } catch (error) {
      if ((error as Error).name !== "SyntaxError") throw error;
    }
  }
  return null;
}

/** Returns null for a class and for a native function. */
export function functionSyntax(parser: typeof Parser, run: { toString(): string }): FunctionSyntax | null {
  // A wrapper can have a `toString` that returns the source of the function inside it.
  const source = Object.hasOwn(run, "toString") ? String(run) : Function.prototype.toString.call(run);
  const lenient = { ...options, allowImportExportEverywhere: true, checkPrivateFields: false, preserveParens: true };
  const parse = (text: string) => (): FunctionSyntax | null => {
    const found = parser.parseExpressionAt(text, 0, lenient);
    const [method] = found.type === "ObjectExpression" ? found.properties : [];
    const tree = method?.type === "Property" ? method.value : found;
    return tree.type === "FunctionExpression" || tree.type === "ArrowFunctionExpression" ? { tree, text } : null;
  };
  // A method's source is an expression only inside an object.
  return firstOf([parse(source)]) ?? firstOf([parse(`{${source}}`)]);
}

const isNode = (value: unknown): value is Syntax => typeof (value as Partial<Syntax> | null)?.type === "string";

/** Lists a node's children in the order of the source, including those of TypeScript and JSX. */
export function childrenOf(node: Syntax): Syntax[] {
  return Object.values(node)
    .flat()
    .filter(isNode)
    .sort((a, b) => a.start - b.start);
}

/** Lists the nodes of a function, without those of the functions inside it. */
export function ownNodesOf(node: Syntax): Syntax[] {
  return childrenOf(node).flatMap((child) => ("params" in child ? [] : [child, ...ownNodesOf(child)]));
}

/** Lists the expressions that a function returns. A `return` without a value is listed itself. */
export function returnedBy(parsed: FunctionSyntax | null): Syntax[] {
  const body = parsed?.tree.body;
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
