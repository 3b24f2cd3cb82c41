/** Finds calls such as `assign(…)` inside a plain action. They only create an action, which nothing then runs. */
import type { AnyStateMachine } from "xstate";
import { type BuiltInAction, isBuiltInAction } from "#common/xstate-internals";
import { definitionsOf, nameTransition, nodesBelow, pathOf } from "../engine/chart.ts";
import { referencesOf } from "../engine/closures.ts";
import { builtinOf } from "../engine/functions.ts";
import { bare, childrenOf, nameOf, namesAlong, nodesIn, parseFunction, type Syntax } from "../engine/syntax.ts";
import type { Fault, Subject } from "./finding.ts";

type Call = Extract<Syntax, { type: "CallExpression" }>;

/** Whether a value is one of XState's functions that create actions, in any copy of it. */
function isCreator(value: unknown): value is { readonly name: string } {
  if (typeof value !== "function") return false;
  const text = Function.prototype.toString.call(value);
  if (/^(sendParent|forwardTo)$/.test(value.name)) return text.includes("return sendTo(");
  return new RegExp(String.raw`\.type = ['"]xs\w+\.\w+['"]`).test(text) && text.includes(".resolve = ");
}

/** Lists the calls that can give an expression its value. */
function callsOf(wrapped: Syntax | null | undefined): Call[] {
  const node = wrapped && bare(wrapped);
  if (node?.type === "ConditionalExpression") return [node.consequent, node.alternate].flatMap(callsOf);
  if (node?.type === "ArrayExpression") return node.elements.flatMap(callsOf);
  if (node?.type === "LogicalExpression") return callsOf(node.right);
  return node?.type === "CallExpression" ? [node] : [];
}

function returnedIn(node: Syntax): Call[] {
  if (node.type === "ReturnStatement") return callsOf(node.argument);
  return "params" in node ? [] : childrenOf(node).flatMap(returnedIn);
}

/** Lists the calls whose results a function drops or returns. XState ignores what an action returns. */
export function unusedCalls(body: Syntax): Call[] {
  const dropped = nodesIn(body).flatMap((node) =>
    node.type === "ExpressionStatement" ? callsOf(node.expression) : [],
  );
  return [...callsOf(body), ...returnedIn(body), ...dropped];
}

export const wordsOf = (call: Call): string[] =>
  call.arguments.flatMap((one) => nodesIn(one)).flatMap((node) => nameOf(node) ?? []);

export function discardedActions(machine: AnyStateMachine): Fault[] {
  const used = new Map<unknown, Subject>();
  const add = (actions: readonly unknown[], subject: Subject): void => {
    for (const action of actions) {
      const found: BuiltInAction = builtinOf(action, machine) ?? {};
      used.set(isBuiltInAction(found) ? found.collect : found, subject);
    }
  };
  for (const node of nodesBelow(machine.root)) {
    add([...node.entry, ...node.exit, ...node.initial.actions], { state: pathOf(node) });
    for (const one of definitionsOf(node)) add(one.actions, { transition: nameTransition(one) });
  }
  // An `enqueueActions` can use a named action too.
  const enqueuing = [...used.keys()].flatMap((run) => nodesIn(parseFunction(run)?.tree));
  add(
    Object.keys(machine.implementations.actions).filter((name) =>
      enqueuing.some((node) => node.type === "Literal" && node.value === name),
    ),
    {},
  );
  return [...used].flatMap(([run, subject], at) => {
    const body = parseFunction(run)?.tree.body;
    const calls = body === undefined ? [] : unusedCalls(body);
    const references = calls.length === 0 ? [] : referencesOf(run);
    return calls.flatMap((call): Fault[] => {
      const called = namesAlong(call.callee).filter((name) => !/^(import_\w+|__vi\w+)$/.test(name));
      const creator = references.find(({ names }) => names.join() === called.join())?.values.at(-1);
      if (!isCreator(creator)) return [];
      const message = `the result of ${creator.name}() is discarded inside a function, so it has no effect: list it as an action, or enqueue it`;
      const place = { ...subject, call: { name: called.at(-1) ?? "", words: wordsOf(call) } };
      return [{ kind: "discarded-action", key: `discarded ${at} ${call.start}`, message, subject: place, doubts: [] }];
    });
  });
}
