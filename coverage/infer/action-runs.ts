/** Lets an observer run the functions of a built-in action once more, without any effect on the step. */
import { isBuiltInGuard, type Resolve, withResolve } from "#common/xstate-internals";
import { replaceActions, type CollectArgs } from "../engine/actions.ts";
import { guardName, resolveGuard, type Chart } from "../engine/chart.ts";
import type { AnyFunction } from "../engine/functions.ts";
import { ownCode } from "../engine/own-code.ts";
import { attempt, isPlain } from "../engine/recording-proxy.ts";

interface ActionArgs {
  readonly context: unknown;
  readonly event: unknown;
}

export interface ActionRun {
  readonly args: ActionArgs;
  /** Returns what the action would assign, enqueue or send if each of its functions were replaced by `copyOf` it. */
  readonly run: (copyOf: (original: AnyFunction) => AnyFunction) => unknown;
}

type Observer = (owner: string, functions: readonly AnyFunction[], run: ActionRun) => void;
type Parts = Readonly<Record<string, unknown>>;

const isFunction = (value: unknown): value is AnyFunction => typeof value === "function";

/** Lists the values from which a built-in action computes its assignment, or its event and delay. */
function partsOf({ assignment, event, delay, input }: Parts): unknown[] {
  return isPlain(assignment) ? Object.values(assignment) : [assignment, event, delay, input];
}

/** Calls `observe` before each action that computes something. Returns the functions of these actions, by their owner's name. */
export function observeActions(chart: Chart, observe: Observer): Map<string, AnyFunction[]> {
  const all = new Map<string, AnyFunction[]>();
  replaceActions(chart.machine, (action, owner) => {
    const own = (action ?? {}) as Parts;
    const { params: paramsOf, collect, resolve } = own;
    const functions = (isFunction(action) ? [collect, ...partsOf(own)] : [paramsOf]).filter(isFunction);
    if (functions.length === 0) return action;
    all.set(owner, [...(all.get(owner) ?? []), ...functions]);
    if (isFunction(paramsOf)) return { ...own, params: observedFunction(paramsOf, owner, observe) };
    return withResolve(own, (scope, snapshot, args: ActionArgs, params, given, ...rest) => {
      const inner = resolve as Resolve;
      if (!isFunction(collect)) {
        observe(owner, functions, { args, run: (copyOf) => resultOf(own, args, params, copyOf) });
        return inner(scope, snapshot, args as never, params, given, ...rest);
      }
      // Only the arguments of `collect` have XState's `check`.
      const observed = (more: ActionArgs & CollectArgs): unknown => {
        observe(owner, functions, { args, run: (copyOf) => enqueuedBy(chart, copyOf(collect), more, params, copyOf) });
        return collect(more, params);
      };
      return inner(scope, snapshot, args as never, params, { ...given, collect: observed }, ...rest);
    });
  });
  const { config } = chart.machine;
  const context: unknown = config.context;
  if (!isFunction(context)) return all;
  const owner = "action that creates the context";
  Object.assign(chart.machine, { config: { ...config, context: observedFunction(context, owner, observe) } });
  return all.set(owner, [context]);
}

/** Names each action of a chart as `observeActions` does. */
export function ownersOf({ machine }: Chart): Map<unknown, string> {
  const owners = new Map<unknown, string>();
  replaceActions(machine, (action, owner) => (owners.has(action) || owners.set(action, owner), action));
  return owners;
}

/** Stands in for `spawn`, because a second run must not create a second actor. No test compares its arguments. */
const spawn = (): object => ({ send: () => undefined });

/** Wraps a function that XState calls itself: the `params` of an action, or the machine's `context`. */
function observedFunction(original: AnyFunction, owner: string, observe: Observer): unknown {
  const observed = (given: ActionArgs & { readonly input?: unknown }): unknown => {
    const args = { context: given.context, event: given.event ?? given.input };
    observe(owner, [original], { args, run: (copyOf) => [copyOf(original)({ ...given, spawn })] });
    return original(given);
  };
  return Object.assign(observed, { toString: () => String(original) });
}

function resultOf(action: Parts, args: ActionArgs, params: unknown, copyOf = (one: AnyFunction) => one): unknown[] {
  const results = partsOf(action).map((part) => (isFunction(part) ? copyOf(part)({ ...args, spawn }, params) : part));
  // Assigning a field its own value is the same as leaving it out.
  return isFunction(action["assignment"]) ? [{ ...(args.context as object), ...(results[0] as object) }] : results;
}

function enqueuedBy(
  chart: Chart,
  collect: AnyFunction,
  args: ActionArgs & CollectArgs,
  params: unknown,
  copyOf: (original: AnyFunction) => AnyFunction,
): unknown[] {
  const enqueued: unknown[] = [];
  const add = (action: unknown): number =>
    enqueued.push(isFunction(action) ? [String(action), resultOf(action as never, args, undefined)] : action);
  const method =
    (name: string) =>
    (...given: unknown[]): number =>
      enqueued.push(name, name === "assign" ? resultOf({ assignment: given[0] }, args, undefined) : given);
  const enqueue = new Proxy(add, { get: (_, name) => ownCode(method(String(name))) });
  const check = (guard: unknown): boolean => {
    const resolved = resolveGuard(guard, chart.machine) as AnyFunction | undefined;
    // The copy only reports the guard's comparisons. The result is XState's, or the stubbed one.
    if (guardName(guard) !== "" && resolved !== undefined && !isBuiltInGuard(resolved))
      attempt(() => copyOf(resolved)(args, isPlain(guard) ? guard["params"] : undefined));
    return args.check(guard);
  };
  collect({ ...args, enqueue, check: ownCode(check) }, params);
  return enqueued;
}
