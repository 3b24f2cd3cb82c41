/** Adapts generated code to type checkers and linters. It works on the syntax tree, so the user's strings stay as they are. */
import { chainsIn } from "../engine/closures.ts";
import { nameOf, nodesIn, parseFile } from "../engine/syntax.ts";

/** Lists the variables that some statements name. A file imports and declares no others. */
export function variablesIn(code: string): Set<string> {
  const tree = parseFile(code);
  return new Set(tree === null ? code.match(/[\w$]+/g) : chainsIn(tree).map(([name = ""]) => name));
}

/** TypeScript infers no type for a map whose values differ in theirs. */
export function withTypeArguments(text: string): string {
  if (!text.includes("new Map(")) return text;
  return nodesIn(parseFile(text))
    .flatMap((node) => (node.type === "NewExpression" && nameOf(node.callee) === "Map" ? node.callee.end : []))
    .reduceRight((typed, at) => `${typed.slice(0, at)}<unknown, unknown>${typed.slice(at)}`, text);
}
