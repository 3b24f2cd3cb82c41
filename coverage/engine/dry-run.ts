/**
 * Runs a plain action without its side effects. What runs is a copy of the action and of the functions of its file,
 * for which every other variable is a copy of data or a recorder.
 */
import { types } from "node:util";
import { isBuiltInAction } from "#common/xstate-internals";
import { closureOf, compiledImport, scriptIdOf } from "./closures.ts";
import { type Hooks, hooksName, rewrite, type Rewritten, type DryHooks } from "./instrument.ts";
import { importedName, isAssignedAround, originOf, pureGlobals } from "./origins.ts";
import type { Probe, ProbeHooks } from "./probes.ts";
import { type Call, isData, isRecorder, known, Recorders } from "./recorders.ts";
import { attempt, isProxy } from "./recording-proxy.ts";
import { type Script, scriptOf, writtenFieldsOf } from "./scripts.ts";
import { nodesIn, parseFunction, type Syntax } from "./syntax.ts";
import { anything, hasText } from "./values.ts";

type AnyFunction = (...args: unknown[]) => unknown;

/** A plain action with the arguments that XState would pass. */
export interface PlainAction {
  readonly type: string;
  readonly run: AnyFunction;
  readonly context: unknown;
  readonly event: unknown;
  readonly params: unknown;
}

export interface DryResult {
  /** A run that has no end gives `anything`. */
  readonly calls: readonly (Call | typeof anything)[];
  /** The variables in `calls` whose names are the file's own choice, with their scripts. */
  readonly ownNames: ReadonlyMap<string, Script>;
}

/** A function of the action's file. It has no `make` if no copy of it can run alike under every test runner. */
export interface DryFunction extends Pick<Rewritten, "sites" | "tables" | "probes" | "hasChoices"> {
  readonly original: AnyFunction;
  readonly variables: ReadonlyMap<string, unknown>;
  readonly make?: ((scope: object, hooks: object) => AnyFunction) | undefined;
}

/** Each compiler writes a dynamic import and JSX in its own way. */
const compiledSyntax = /^(require|__vi\w*dynamic_import__|jsxs?|jsxDEV|createElement)$/;
const maxSteps = 5000;
const maxCallbackDepth = 4;

const isCompiled = (node: Syntax): boolean =>
  node.type === "ImportExpression" || (node.type === "Identifier" && compiledSyntax.test(node.name));

const functions = new WeakMap<object, DryFunction | null>();

/** Returns null for what has no code to run: an empty function, a native one, or one of a library. */
export function dryFunctionOf(original: unknown): DryFunction | null {
  if (typeof original !== "function") return null;
  if (!functions.has(original)) functions.set(original, readFunction(original as AnyFunction));
  return functions.get(original) ?? null;
}

function readFunction(original: AnyFunction): DryFunction | null {
  // Most charts have actions that the application provides later, and their tests need no parser.
  if (/^\(\) => (\{\s*\}|undefined|void 0)$/.test(Function.prototype.toString.call(original))) return null;
  if (types.isProxy(original) || hasText(original) || isBuiltInAction(original)) return null;
  const tree = parseFunction(original)?.tree;
  if (tree === undefined || scriptOf(original).isOfLibrary) return null;
  const nodes = nodesIn(tree);
  const rewritten = nodes.some(isCompiled) ? null : rewrite(original, "dry");
  const variables = closureOf(
    original,
    new Set(nodes.flatMap((node) => (node.type === "Identifier" ? node.name : []))),
  );
  const body = `with (scope) return ((${hooksName}) => { "use strict"; return (${rewritten?.code}); })(arguments[1]);`;
  // oxlint-disable-next-line typescript/no-implied-eval -- the code is the user's own function, and reaches only `scope`
  const make = rewritten && attempt(() => new Function("scope", body) as DryFunction["make"]);
  if (rewritten && make) return { ...rewritten, original, variables, make };
  return {
    original,
    variables,
    sites: new Set(),
    tables: new Map(),
    hasChoices: false,
    probes: [{ kind: "branch", node: tree, parent: tree }],
  };
}

const isHelperOf = ({ original }: DryFunction, value: unknown): boolean =>
  typeof value === "function" && !types.isProxy(value) && scriptIdOf(value) === scriptIdOf(original);

/** Lists an action and the functions of its file that it names, at any depth. */
export function dryFunctionsOf(action: unknown): DryFunction[] {
  const all = new Set([dryFunctionOf(action) ?? []].flat());
  for (const one of all)
    for (const value of one.variables.values()) {
      const helper = isHelperOf(one, value) ? dryFunctionOf(value) : null;
      if (helper !== null) all.add(helper);
    }
  return [...all];
}

/** The result of an async function, whose copy runs to its end at once. */
class Settled {
  readonly value: unknown;
  readonly isRejected: boolean = false;

  constructor(run: () => unknown) {
    try {
      this.value = Settled.valueOf(run());
    } catch (error) {
      this.value = error;
      this.isRejected = true;
    }
  }

  static valueOf(result: unknown): unknown {
    if (isRecorder(result) || !(result instanceof Settled)) return result;
    if (result.isRejected) throw result.value;
    return result.value;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- the class stands for a promise
  then(onDone?: AnyFunction, onError?: AnyFunction): Settled {
    const next = this.isRejected ? onError : onDone;
    return next === undefined ? this : new Settled(() => next(this.value));
  }

  catch(onError: AnyFunction): Settled {
    return this.then(undefined, onError);
  }

  finally(onEnd: AnyFunction): Settled {
    return new Settled(() => (onEnd(), this));
  }
}

/** These hooks only compute what the original code would. */
export const plainHooks: Hooks = {
  subject: undefined,
  compare: (_, __, left, right, run) => run(left, right),
  compute: (_, __, left, right, run) => run(left, right),
  test: (_, value) => value,
  given: (_, value) => value,
  spread: (_, value) => value,
  label: (_, value) => value,
  index: (_, receiver, isOptional, key) => memberOf(receiver, isOptional, key),
  call: (_, receiver, method, isOptional, args) => {
    const callee = (method === null ? receiver : memberOf(receiver, isOptional, method)) as AnyFunction;
    return isOptional && isNullish(callee)
      ? undefined
      : Reflect.apply(callee, method === null ? undefined : receiver, args);
  },
};

const isNullish = (value: unknown): boolean => value === undefined || value === null;

const memberOf = (receiver: unknown, isOptional: boolean, key: unknown): unknown =>
  isOptional && isNullish(receiver) ? undefined : (receiver as Record<string, unknown>)[key as string];

const isNamespace = (name: string, value: unknown): boolean =>
  compiledImport.test(name) ||
  types.isModuleNamespaceObject(value) ||
  (isData(value) && !types.isProxy(value) && (Object.hasOwn(value, "__esModule") || Object.hasOwn(value, "default")));

type Probing = (probes: readonly Probe[]) => ProbeHooks;

class DryRun {
  readonly ownNames = new Map<string, Script>();
  readonly #recorders = new Recorders((run, args) => this.#callBack(run, args));
  readonly #hooks: Hooks;
  readonly #probing: Probing | undefined;
  /** The values of the variables that the run has used, and the copies of functions. */
  readonly #variables = new Map<string, unknown>();
  readonly #copies = new Map<unknown, unknown>();
  /** The built-in functions and objects that the run has used. */
  readonly #builtIns = new Set<unknown>();
  #count = 0;
  #callbacks = 0;

  constructor(hooks: Hooks, probing?: Probing) {
    this.#hooks = hooks;
    this.#probing = probing;
  }

  calls({ run, context, event, params }: PlainAction): DryResult["calls"] {
    const recorders = this.#recorders;
    const own = dryFunctionOf(run);
    if (own === null) return [];
    // No step sees what an earlier action has written, so such a field is unknown, and not empty.
    const unknown = writtenFieldsOf(scriptOf(run)).filter((name) => isData(context) && isNullish(context[name]));
    recorders.context = recorders.view("context", context, [], unknown);
    const args = {
      context: recorders.context,
      event: recorders.view("event", event),
      self: recorders.recorder("self"),
      system: recorders.recorder("system"),
    };
    this.#callBack(this.#copyOf(own), [args, recorders.view("params", params)]);
    return this.#count > maxSteps ? [anything] : recorders.finish();
  }

  #callBack(run: AnyFunction, args: readonly unknown[]): unknown {
    if (this.#callbacks > maxCallbackDepth) return undefined;
    this.#callbacks += 1;
    try {
      return Settled.valueOf(run(...args));
    } catch {
      return this.#recorders.noteThrow();
    } finally {
      this.#callbacks -= 1;
    }
  }

  #copyOf(own: DryFunction): AnyFunction {
    const scope = new Proxy(
      {},
      {
        has: (_, name) => name !== "arguments",
        get: (_, name) => (typeof name === "symbol" ? undefined : this.#variable(own, name)),
        set: (_, name: string, value) => {
          this.#variable(own, name);
          this.#variables.set(name, value);
          this.#recorders.write(name, value);
          return true;
        },
      },
    );
    const unknown = (): unknown => this.#recorders.recorder("…");
    const copy = this.#copies.get(own) ?? own.make?.(scope, this.#hooksFor(own)) ?? unknown;
    this.#copies.set(own, copy);
    return copy as AnyFunction;
  }

  #variable(own: DryFunction, name: string): unknown {
    if (!this.#variables.has(name)) this.#variables.set(name, this.#read(own, name));
    return this.#variables.get(name);
  }

  #read(own: DryFunction, name: string): unknown {
    const recorders = this.#recorders;
    if (name.endsWith("import_meta__")) return recorders.recorder("import.meta");
    if (name === "__name") return (named: unknown) => named;
    if (!own.variables.has(name)) {
      if (name === "structuredClone") return (value: unknown) => recorders.copyOf(value);
      if (!pureGlobals.test(name)) return recorders.recorder(name);
      this.#builtIns.add(Reflect.get(globalThis, name));
      return Reflect.get(globalThis, name);
    }
    const value = own.variables.get(name);
    if (isNamespace(name, value)) return this.#namespace(own, name, value as object);
    const imported = importedName(own.original, name);
    if (imported === undefined) this.ownNames.set(name, scriptOf(own.original));
    // What has been assigned here says nothing about the value in the application.
    if (isAssignedAround(own.original, name)) return recorders.recorder(name);
    const helper = isHelperOf(own, value) ? dryFunctionOf(value) : null;
    return helper === null
      ? recorders.view(imported ?? name, value, originOf(own.original, name))
      : this.#copyOf(helper);
  }

  /** Only some compilers keep the name of a namespace or of a default import, so an export has its own name alone. */
  #namespace({ original }: DryFunction, name: string, exports: object): object {
    const get = (_: object, key: string | symbol): unknown => {
      const shown = key === "default" ? (/^import_(\w+?)\d*$/.exec(name)?.[1] ?? key) : String(key);
      if (key === "default") this.ownNames.set(shown, scriptOf(original));
      return this.#recorders.view(shown, Reflect.get(exports, key), originOf(original, name, String(key)));
    };
    return new Proxy({}, { get });
  }

  /** Passes the conditions on to `#hooks`, except those that depend on a recorder. */
  #hooksFor({ probes }: DryFunction): Hooks & DryHooks {
    const inner = this.#hooks;
    const own = this.#probing?.(probes);
    const hooksFor = (...values: unknown[]): Hooks => (values.some(isRecorder) ? plainHooks : inner);
    const hooks: Hooks & DryHooks = {
      subject: undefined,
      compare: (site, operator, left, right, run) => hooksFor(left, right).compare(site, operator, left, right, run),
      compute: (site, operator, left, right, run) =>
        [left, right].some(isRecorder) && !(operator === "+" && [left, right].some((one) => typeof one === "string"))
          ? this.#recorders.computed("", [left, right], ` ${operator} `)
          : inner.compute(site, operator, left, right, run),
      test: (site, value, ...rest) => hooksFor(value).test(site, value, ...rest),
      given: (site, value) => hooksFor(value).given(site, value),
      spread: (site, value) => (isRecorder(value) ? value : inner.spread(site, value)),
      label: (site, value) =>
        Object.assign(hooksFor(hooks.subject, known(value)), { subject: hooks.subject }).label(site, known(value)),
      index: (site, receiver, isOptional, key) => {
        const table = isData(known(receiver)) ? known(receiver) : receiver;
        const row = hooksFor(table, known(key)).index(site, table, isOptional, known(key));
        return isRecorder(receiver) && row !== undefined ? memberOf(receiver, false, known(key)) : row;
      },
      known,
      call: (site, receiver, method, isOptional, args) => this.#call(site, receiver, method, isOptional, args),
      enter: (at) => {
        if ((this.#count += 1) > maxSteps) throw new Error("the action has no end");
        return own?.enter(at) ?? true;
      },
      probe: (at, value) => (own === undefined ? value : own.probe(at, value)),
      settle: (run) => new Settled(run),
      awaited: (result) => {
        const value = Settled.valueOf(result);
        this.#recorders.noteAwaited(value);
        return value;
      },
    };
    return hooks;
  }

  #call(...[site, receiver, method, isOptional, args]: Parameters<Hooks["call"]>): unknown {
    // A loop may consist of its condition alone.
    if ((this.#count += 1) > maxSteps) throw new Error("the action has no end");
    const list = known(receiver);
    if (method === "includes" && Array.isArray(list) && [receiver, ...list, ...args].some(isRecorder))
      return this.#hooks.call(site, list.map(known), method, isOptional, args.map(known));
    const callee = method === null ? receiver : memberOf(receiver, isOptional, method);
    const isOpaque = isRecorder(callee) || args.some(isRecorder);
    if (isOpaque && this.#builtIns.has(receiver) && method !== "assign")
      return this.#recorders.computed(/^[\w.]*/.exec(site)?.[0] ?? "", args);
    return (isOpaque || isProxy(callee as object) ? plainHooks : this.#hooks).call(
      site,
      receiver,
      method,
      isOptional,
      args,
    );
  }
}

/** @param hooks get the conditions of the action, and may invert them */
export function dryRun(action: PlainAction, hooks: Hooks = plainHooks, probing?: Probing): DryResult {
  const run = new DryRun(hooks, probing);
  return { calls: run.calls(action), ownNames: run.ownNames };
}
