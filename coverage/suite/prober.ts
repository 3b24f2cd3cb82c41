/**
 * Finds out which code the steps of a chart check. Beside each real call, it runs a copy of the function, and then the
 * copy with one value changed or one statement skipped. The place is checked if that changes the result.
 */
import type { AnyStateNode } from "xstate";
import { type Resolve, withResolve } from "#common/xstate-internals";
import { replaceActions } from "../engine/actions.ts";
import { type Chart, nodesBelow, pathOf } from "../engine/chart.ts";
import { scriptIdOf } from "../engine/closures.ts";
import { dryRun, plainHooks } from "../engine/dry-run.ts";
import { freezeAgain } from "../engine/freeze.ts";
import type { AnyFunction } from "../engine/functions.ts";
import { Checkpoint } from "../engine/in-place.ts";
import { type Hooks, instrument, type Instrumented } from "../engine/instrument.ts";
import type { Probe, ProbeHooks } from "../engine/probes.ts";
import { attempt } from "../engine/recording-proxy.ts";
import { scriptOf } from "../engine/scripts.ts";
import { isEqual, keyOf } from "../engine/values.ts";
import { blocked } from "../side-effects/block.ts";
import { observeActions } from "../infer/action-runs.ts";
import { helpersOf } from "../infer/helpers.ts";

type Fields = Readonly<Record<string, unknown>>;

export interface Probed {
  readonly original: AnyFunction;
  readonly probes: readonly Probe[];
}

/** A probe is checked once each of its ways has changed a result. */
const ways = {
  statement: ["skip"],
  branch: [],
  test: ["true", "false"],
  limit: ["up", "down"],
  value: ["up"],
} as const;
const maxProbes = 50_000;

function changed(value: unknown, way: string): unknown {
  if (way === "true" || way === "false") return String(Boolean(value)) === way ? !value : value;
  if (typeof value === "number") return value + (way === "up" ? 1 : -1);
  if (typeof value === "string") return `${value}x`;
  return typeof value === "boolean" ? !value : value === undefined || value === null ? "other" : undefined;
}

export class Prober {
  /** The functions that XState calls, apart from guards and plain actions, by the name of their place. */
  readonly owners: Map<string, AnyFunction[]>;
  /** The plain actions that have run, with their names. */
  readonly met = new Map<unknown, string>();
  /** For each assignment, the fields that it has set, and whether it has ever changed them. */
  readonly fields = new Map<string, Map<string, boolean>>();
  readonly #copies = new Map<unknown, Instrumented | null>();
  /** The ways that have changed a result, for each probe that has run. */
  readonly #noticed = new Map<Probe, Set<string>>();
  /** The keys that have not been read yet, for each table. */
  readonly #unread = new Map<Probe, Set<unknown>>();
  #reached = new Set<Probe>();
  #change: { readonly probe: Probe; readonly way: string } | undefined;
  #count = 0;

  /** The chart must be a copy of its own. */
  constructor(chart: Chart) {
    const copyOf = (one: AnyFunction): AnyFunction => this.#copyOf(one)?.run ?? one;
    chart.observeGuard = (_, run) => this.#try(() => run({ call: (guard, ...args) => copyOf(guard)(...args) }));
    chart.observeAction = (action) => {
      this.met.set(action.run, action.type);
      this.#try(() => dryRun(action, plainHooks, (probes) => this.#hooksFor(probes)).calls);
    };
    replaceActions(chart.machine, (action, owner) => this.#withFields(action, owner));
    this.owners = observeActions(chart, (_, __, { args, run }) => this.#try(() => run(copyOf), args.context));
    const wrap = (owner: object, key: string, name: string, original: unknown): void => {
      const real: unknown = Reflect.get(owner, key);
      if (typeof original !== "function" || typeof real !== "function") return;
      this.owners.set(name, [...(this.owners.get(name) ?? []), original as AnyFunction]);
      Reflect.set(owner, key, (...args: unknown[]) => {
        this.#try(() => copyOf(original as AnyFunction)(...args));
        return (real as AnyFunction)(...args);
      });
    };
    const { delays } = chart.machine.implementations;
    for (const [name, delay] of Object.entries(delays)) wrap(delays, name, `delay ${name}`, delay);
    for (const node of nodesBelow(chart.machine.root as AnyStateNode)) {
      wrap(node, "output", `output of ${pathOf(node) || "the machine"}`, node.config.output);
      for (const [at, one] of node.invoke.entries())
        wrap(one, "input", `input of ${chart.actors.get(one.id)}`, [node.config.invoke].flat()[at]?.input);
    }
  }

  /** Lists some functions and the helpers in their files. */
  withHelpers(functions: readonly AnyFunction[]): Probed[] {
    const all = new Set(functions);
    for (const one of all)
      for (const helper of helpersOf(one)) if (scriptIdOf(helper) === scriptIdOf(one)) all.add(helper);
    return [...all].map((original) => ({ original, probes: this.#copyOf(original)?.probes ?? [] }));
  }

  hasRun(probe: Probe): boolean {
    return this.#noticed.has(probe);
  }

  hasMattered(probe: Probe): boolean {
    return (this.#noticed.get(probe)?.size ?? 0) > 0;
  }

  isChecked(probe: Probe): boolean {
    const noticed = this.#noticed.get(probe);
    return noticed !== undefined && ways[probe.kind].every((way) => noticed.has(way)) && !this.#unread.get(probe)?.size;
  }

  /** Makes an assignment note the fields that it writes. */
  #withFields(action: unknown, owner: string): unknown {
    const { assignment, resolve } = (action ?? {}) as { assignment?: unknown; resolve: Resolve };
    if (typeof action !== "function" || assignment === undefined) return action;
    const fields = this.fields.get(owner) ?? new Map<string, boolean>();
    this.fields.set(owner, fields);
    return withResolve(action, (scope, snapshot, args: { context: Fields }, params, own, ...rest) => {
      let names = Object.keys(assignment as object);
      const noting = (...given: unknown[]): unknown => {
        const result = (assignment as AnyFunction)(...given);
        // A spread of the context passes fields on that the code does not name.
        names = Object.keys(result ?? {}).filter((name) => String(assignment as AnyFunction).includes(name));
        return result;
      };
      const before = { ...args.context };
      const used = typeof assignment === "function" ? { ...own, assignment: noting } : (own as object);
      const resolved = resolve(scope, snapshot, args as never, params, used, ...rest) as [{ context: Fields }];
      for (const name of names)
        fields.set(
          name,
          fields.get(name) === true || attempt(() => isEqual(before[name], resolved[0].context[name])) !== true,
        );
      return resolved;
    });
  }

  #copyOf(original: AnyFunction): Instrumented | null {
    if (this.#copies.has(original)) return this.#copies.get(original) ?? null;
    const isOwn = (one: unknown): one is AnyFunction =>
      helpersOf(original).includes(one as AnyFunction) && scriptIdOf(one as object) === scriptIdOf(original);
    const own = (one: unknown): unknown => (isOwn(one) ? (this.#copyOf(one)?.run ?? one) : one);
    const hooks: Hooks = {
      ...plainHooks,
      call: (site, receiver, method, isOptional, args) => {
        const callee = method === null ? receiver : (receiver as Record<PropertyKey, unknown> | undefined)?.[method];
        if (isOwn(callee))
          return Reflect.apply(own(callee) as AnyFunction, method === null ? undefined : receiver, args);
        return plainHooks.call(site, receiver, method, isOptional, Array.isArray(receiver) ? args.map(own) : args);
      },
    };
    const copy = scriptOf(original).isOfLibrary ? null : instrument(original, hooks, true);
    if (copy !== null) Object.assign(hooks, this.#hooksFor(copy.probes), { index: this.#indexHook(copy) });
    this.#copies.set(original, copy);
    return copy;
  }

  #indexHook({ tables, probes }: Instrumented): Hooks["index"] {
    return (site, table, isOptional, key) => {
      const probe = probes.find(({ kind, node }) => kind !== "branch" && node === tables.get(site));
      if (probe !== undefined && this.#change === undefined) {
        const unread = this.#unread.get(probe) ?? new Set(Object.keys(Object(table) as object));
        this.#unread.set(probe, unread);
        unread.delete(String(key));
      }
      return plainHooks.index(site, table, isOptional, key);
    };
  }

  #hooksFor(probes: readonly Probe[]): ProbeHooks {
    const wayAt = (at: number): string | undefined => {
      const probe = probes[at] as Probe;
      if (this.#change === undefined) this.#reached.add(probe);
      else if ((this.#count += 1) > maxProbes) throw new Error("the change keeps a loop from ending");
      return this.#change?.probe === probe ? this.#change.way : undefined;
    };
    return {
      enter: (at) => wayAt(at) === undefined,
      probe: (at, value) => {
        const way = wayAt(at);
        return way === undefined ? value : changed(value, way);
      },
    };
  }

  #try(run: () => unknown, context?: unknown): void {
    const checkpoint = new Checkpoint(context);
    const evaluate = (): unknown => {
      this.#count = 0;
      // A changed value could be a path or an address, so the block also holds under --allow-side-effects.
      const result = attempt(() => [blocked(() => freezeAgain(run))]);
      // What is changed in place must be read before it is undone.
      let inPlace: unknown;
      checkpoint.restore(() => (inPlace = attempt(() => keyOf([result, context], { opaque: "name" }))));
      return inPlace ?? result;
    };
    this.#reached = new Set();
    const result = evaluate();
    for (const probe of this.#reached) {
      const noticed = this.#noticed.get(probe) ?? new Set();
      this.#noticed.set(probe, noticed);
      for (const way of ways[probe.kind].filter((one) => !noticed.has(one))) {
        this.#change = { probe, way };
        const other = evaluate();
        if (attempt(() => isEqual(result, other)) !== true) noticed.add(way);
      }
    }
    this.#change = undefined;
  }
}
