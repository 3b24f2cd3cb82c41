/** Finds functions that XState calls in another way than they expect: async ones, and those written for XState 4. */
import type { AnyStateMachine } from "xstate";
import { definitionsOf, nameTransition, nodesBelow, resolveGuard } from "../../engine/chart.ts";
import { calleeOf } from "../../engine/closures.ts";
import { builtinOf } from "../../engine/functions.ts";
import { isPlain } from "../../engine/recording-proxy.ts";
import { bare, nameOf, namesAlong, nodesIn, ownNodesOf, parseFunction, resultsOf } from "../../engine/syntax.ts";
import type { Fault, Subject } from "../finding.ts";
import { atTransition, mistake, usedActions } from "./parts.ts";

function returnsPromise(run: unknown): boolean {
  const results = resultsOf(run);
  const isPromise = results.map((node) => {
    if (node.type !== "CallExpression" && node.type !== "NewExpression") return false;
    const name = namesAlong(node.callee).join(".");
    return /^Promise(\.(resolve|all|race|any))?$|\.then$/.test(name) || parseFunction(calleeOf(run, node))?.tree.async;
  });
  return parseFunction(run)?.tree.async === true || (results.length > 0 && isPromise.every(Boolean));
}

function guardFunctions(guard: unknown, machine: AnyStateMachine): unknown[] {
  const resolved = resolveGuard(guard, machine);
  return Array.isArray(resolved?.guards) ? resolved.guards.flatMap((one) => guardFunctions(one, machine)) : [resolved];
}

/** Only the statements of the body itself are sure to run one after the other. */
function enqueuesLate(run: unknown): boolean {
  const body = parseFunction(run)?.tree.body;
  const statements = body?.type === "BlockStatement" ? body.body : [];
  const first = statements.findIndex(
    (one) => /^(Expression|Variable)/.test(one.type) && ownNodesOf(one).some(({ type }) => type === "AwaitExpression"),
  );
  return (
    first >= 0 &&
    statements
      .slice(first + 1)
      .flatMap((one) => nodesIn(one))
      .some((node) => node.type === "CallExpression" && namesAlong(node.callee)[0] === "enqueue")
  );
}

/** XState 4 passed the context as the first argument, where XState 5 passes an object that holds it. */
function oldSignature(run: unknown, hasParams: boolean, machine: AnyStateMachine, subject: Subject): Fault[] {
  const tree = parseFunction(run)?.tree;
  const [first, second] = tree?.params.map(nameOf) ?? [];
  const isField = (name = ""): boolean =>
    !/^(context|event|self|system|spawn)$/.test(name) &&
    isPlain(machine.config.context) &&
    Object.hasOwn(machine.config.context, name);
  const read = nodesIn(tree?.body)
    .filter(({ type }) => type === "MemberExpression")
    .map(namesAlong)
    .find(
      ([owner = "", name]) =>
        (owner === first && isField(name)) || (!hasParams && owner === second && /^(e|ev|evt|event)$/.test(owner)),
    );
  if (read === undefined) return [];
  const message = `a function reads ${read.slice(0, 2).join(".")} as in XState 4, but XState 5 passes ({ context, event })`;
  // Without parameters the second argument is undefined, so code that reads from it on every path throws.
  const mustThrow =
    read[0] === second &&
    !nodesIn(tree?.body).some(({ type }) =>
      /Function|^(If|Switch|Conditional|Logical|Chain|Try|Assignment|For|While)/.test(type),
    );
  return [mistake("ignored-config", message, subject, mustThrow ? undefined : "the name may mean another value there")];
}

export function wrongSignatures(machine: AnyStateMachine): Fault[] {
  const found: Fault[] = [];
  const add = (message: string, subject: Subject, doubt?: string): void =>
    void found.push(mistake("async-function", message, subject, doubt));
  for (const one of nodesBelow(machine.root).flatMap(definitionsOf)) {
    for (const run of guardFunctions(one.guard, machine)) {
      found.push(
        ...oldSignature(
          run,
          run !== one.guard && run !== machine.implementations.guards[typeof one.guard === "string" ? one.guard : ""],
          machine,
          atTransition(one),
        ),
      );
      if (!returnsPromise(run)) continue;
      const canRefuse = resultsOf(run).some((result) => nameOf(bare(result)) !== "true");
      add(
        `a guard of ${nameTransition(one)} is async, and XState takes its promise for true`,
        atTransition(one),
        canRefuse ? undefined : "it may be meant to pass always",
      );
    }
  }
  for (const { action, parts, subject } of usedActions(machine)) {
    const { assignment, collect, event } = parts;
    const fields = Object.entries(isPlain(assignment) ? assignment : {});
    for (const run of [parts["type"] ? assignment : builtinOf(action, machine), ...fields.map(([, one]) => one)])
      found.push(...oldSignature(run, isPlain(action), machine, subject));
    if (returnsPromise(assignment)) {
      const hasFields = resultsOf(assignment).some((one) =>
        one.type === "ObjectExpression"
          ? one.properties.length > 0
          : one.type !== "ReturnStatement" && nameOf(one) !== "context",
      );
      add(
        "the function of assign() is async, so it assigns nothing: invoke a promise",
        subject,
        hasFields ? undefined : "it may have nothing to assign",
      );
    }
    for (const [field, run] of fields)
      if (parseFunction(run)?.tree.async === true && !/promise/i.test(field))
        add(
          `the function for context.${field} is async, so assign() stores a promise`,
          subject,
          "the field may be meant to hold one",
        );
    if (returnsPromise(event)) add("the function that makes an event is async, so a promise is sent", subject);
    if (enqueuesLate(collect))
      add("the function of enqueueActions() is async, and what it enqueues after await never runs", subject);
  }
  if (returnsPromise(machine.config.context))
    add("the function that makes the context is async, so the context is empty", { state: "", key: "context" });
  return found;
}
