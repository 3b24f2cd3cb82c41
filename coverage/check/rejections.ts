/** Decides from a promise's source whether it can be rejected. */
import { referencesOf } from "../infer/closures.ts";
import { bare, childrenOf, namesAlong, parseFunction, type Syntax } from "../infer/syntax.ts";

const maxDepth = 4;

/** Lists the nodes of a function whose exceptions leave it. */
function unprotected(node: Syntax): Syntax[] {
  if ("params" in node) return [];
  const caught = node.type === "TryStatement" && node.handler ? node.block : undefined;
  return [node, ...childrenOf(node).flatMap((child) => (child === caught ? [] : unprotected(child)))];
}

/** Whether a function throws, or waits for a call that may, outside of any `try`. It follows the helpers that it calls. */
export function canReject(run: unknown, depth = 0): boolean {
  const tree = parseFunction(run)?.tree;
  if (tree === undefined || depth > maxDepth) return false;
  const references = referencesOf(run);
  const mayFail = (wrapped: Syntax | null | undefined, isAwaited: boolean): boolean => {
    const node = wrapped && bare(wrapped);
    if (node?.type !== "CallExpression" && node?.type !== "NewExpression") return false;
    const name = namesAlong(node.callee).join(".");
    const [first, second] = node.arguments;
    if (node.type === "NewExpression")
      return name === "Promise" && first !== undefined && "params" in first && first.params.length > 1;
    if (/\.catch$|^Promise\.(resolve|allSettled)$|(sleep|delay|setTimeout)$/.test(name)) return false;
    if (/\.(then|finally)$/.test(name) && node.callee.type === "MemberExpression")
      return second === undefined && mayFail(node.callee.object, true);
    if (name.startsWith("Promise.") && first?.type === "ArrayExpression")
      return first.elements.some((one) => mayFail(one, true));
    if (/(^|\.)fetch$|^Promise\.reject$/.test(name)) return true;
    const helper = references.find(({ names }) => `.${name}`.endsWith(`.${names.join(".")}`))?.values.at(-1);
    return parseFunction(helper) === null ? isAwaited : canReject(helper, depth + 1);
  };
  // What the function of `fromPromise` returns is a promise, unless the function is async.
  const returnsPromise = depth === 0 && !tree.async;
  return (
    mayFail(tree.body, returnsPromise) ||
    unprotected(tree.body).some(
      (node) =>
        node.type === "ThrowStatement" ||
        (node.type === "AwaitExpression" && mayFail(node.argument, true)) ||
        (node.type === "ReturnStatement" && mayFail(node.argument, returnsPromise)),
    )
  );
}
