/** Decides from a promise's source whether it can be rejected. */
import { TextDecoder, TextEncoder, types } from "node:util";
import { dateAt } from "../engine/freeze.ts";
import { type Reference, referencesOf } from "../engine/closures.ts";
import { bare, childrenOf, nameOf, namesAlong, nodesIn, parseFunction, type Syntax } from "../engine/syntax.ts";

const maxDepth = 4;

/** Lists the nodes of a function whose exceptions leave it. */
function unprotected(node: Syntax): Syntax[] {
  if ("params" in node) return [];
  const caught = node.type === "TryStatement" && node.handler ? node.block : undefined;
  return [node, ...childrenOf(node).flatMap((child) => (child === caught ? [] : unprotected(child)))];
}

const builtInMethods = new Set(
  [
    Object,
    Array,
    String,
    Number,
    dateAt(0).constructor,
    RegExp,
    Map,
    Set,
    Function,
    URLSearchParams,
    TextEncoder,
    TextDecoder,
    Intl.NumberFormat,
  ]
    .flatMap(({ prototype }) => Object.getOwnPropertyNames(prototype))
    .concat("getSnapshot", "getItem", "setItem", "removeItem", "digest"),
);

/** Whether the result of a function that has no source here may be a promise. That of a built-in one is not. */
function mayBePromise(names: readonly string[], reference: Reference | undefined, caller: Syntax): boolean {
  const [root = ""] = names;
  const callee = reference?.values.at(-1);
  if (reference?.isGlobal === true && root !== "this" && (root in globalThis || /^(window|document)$/.test(root)))
    return (
      /^(navigator|chrome)$/.test(root) ||
      (root === "window" && names.length > 2 && !/Storage|location|history|crypto/.test(names.join()))
    );
  if (types.isProxy(callee)) return true;
  if (typeof callee === "function") return types.isAsyncFunction(callee);
  const isLocal = nodesIn(caller).some((node) =>
    node.type === "VariableDeclarator"
      ? nameOf(node.id) === root && /Function|Object/.test(node.init?.type ?? "")
      : node.type === "FunctionDeclaration" && nameOf(node.id) === root,
  );
  // Clients share these methods with maps, lists and strings, so only the receiver's name tells them apart.
  const isRequest = /(api|client|http|axios|db|service|repo|repository)\.(get|set|add|delete|find|search)$/i.test(
    names.join("."),
  );
  return !isLocal && (isRequest || !builtInMethods.has(names.at(-1) ?? ""));
}

/**
 * Whether a function throws, or awaits or returns a call that may, outside of any `try`. It follows the helpers that it
 * calls.
 */
export function canReject(run: unknown, { withThrows = true } = {}, depth = 0): boolean {
  const tree = parseFunction(run)?.tree;
  if (tree === undefined || depth > maxDepth) return false;
  const references = referencesOf(run);
  const mayFail = (wrapped: Syntax | null | undefined, isAwaited: boolean): boolean => {
    const node = wrapped && bare(wrapped);
    if (node?.type === "ConditionalExpression")
      return [node.consequent, node.alternate].some((one) => mayFail(one, isAwaited));
    if (node?.type === "LogicalExpression") return mayFail(node.right, isAwaited);
    if (node?.type !== "CallExpression" && node?.type !== "NewExpression") return false;
    const name = namesAlong(node.callee).join(".");
    const [first, second] = node.arguments;
    if (node.type === "NewExpression")
      return withThrows && name === "Promise" && first !== undefined && "params" in first && first.params.length > 1;
    if (/\.catch$|^Promise\.(resolve|allSettled)$|(sleep|delay|setTimeout)$/.test(name)) return false;
    // RxJS catches inside a pipe, which is often kept in a variable.
    if (/((first|last)ValueFrom|\.toPromise)$/.test(name) && nodesIn(tree).some((one) => nameOf(one) === "catchError"))
      return false;
    if (/\.(then|finally)$/.test(name) && node.callee.type === "MemberExpression")
      return second === undefined && mayFail(node.callee.object, true);
    if (name.startsWith("Promise.") && first?.type === "ArrayExpression")
      return first.elements.some((one) => mayFail(one, true));
    if (name === "Promise.reject") return withThrows;
    if (/(^|\.)fetch$/.test(name)) return true;
    const reference = references.find(({ names }) => `.${name}`.endsWith(`.${names.join(".")}`));
    const helper = reference?.values.at(-1);
    if (parseFunction(helper) !== null) return canReject(helper, { withThrows }, depth + 1);
    // A helper that is not async may well compute its result from a method of its argument.
    return isAwaited || (tree.async && mayBePromise(name.split("."), reference, tree));
  };
  // What the function of `fromPromise` returns is a promise, unless the function is async.
  const returnsPromise = depth === 0 && !tree.async;
  return (
    mayFail(tree.body, returnsPromise) ||
    unprotected(tree.body).some(
      (node) =>
        (withThrows && node.type === "ThrowStatement") ||
        (node.type === "AwaitExpression" && mayFail(node.argument, true)) ||
        (node.type === "ReturnStatement" && mayFail(node.argument, returnsPromise)),
    )
  );
}
