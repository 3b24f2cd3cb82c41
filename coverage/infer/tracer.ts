/**
 * Traces the guards of a chart. After each real evaluation, the tracer runs an instrumented copy of the guard, to record its
 * comparisons and to find the arms that decided its result. The real guard alone selects the transition.
 */
import { resolveGuard, type Chart, type GuardRun } from "../chart.ts";
import { freezeAgain } from "../freeze.ts";
import type { AnyFunction } from "./functions.ts";
import { instrument, type Hooks } from "./instrument.ts";
import { attempt } from "./recording-proxy.ts";

/** One executed comparison, truthiness test, call or lookup by key. */
export interface Comparison {
  /** The id of the transition whose guard made the comparison, or an empty string for an `assign` action. */
  readonly owner: string;
  /** The source text of the expression. */
  readonly site: string;
  /** A JavaScript operator, or `truthy`, `call` or `index`. */
  readonly operator: string;
  readonly operands: readonly unknown[];
  readonly result: unknown;
}

const maxComparisons = 200;
/** The depth to which helper functions are instrumented. */
const maxCallDepth = 3;
/** Limits the cost for code that creates new closures in every step. */
const maxInstrumented = 2000;
const maxArms = 16;

export class Tracer {
  /** The comparisons since the caller last cleared this list. Only a tracer with an `onGuard` callback records them. */
  comparisons: Comparison[] = [];
  readonly #chart: Chart;
  readonly #copies = new WeakMap<object, ReturnType<typeof instrument>>();
  readonly #onGuard: ((id: string, run: GuardRun, pattern: string) => void) | undefined;
  #instrumented = 0;
  #owner = "";
  #depth = 0;
  /** The arms that the current evaluation has reached, with their results. */
  #arms = new Map<string, boolean>();
  /** The comparisons of the current evaluation whose operands were equal or adjacent. */
  #limits = new Map<string, boolean>();
  /** The arm whose result is inverted in the current evaluation, or null in a normal evaluation. */
  #flipped: string | null = null;

  /** @param onGuard receives each guard evaluation. `pattern` identifies the path that it took through its arms. */
  constructor(chart: Chart, onGuard?: (id: string, run: GuardRun, pattern: string) => void) {
    this.#chart = chart;
    this.#onGuard = onGuard;
    chart.observeGuard = (id, run, value) => this.#observe(id, run, value);
  }

  /** Lists the operands of `&&`, `||`, `and` and `or` in a guard, without those in the helper functions that it calls. */
  armsOf(id: string): string[] {
    const inside = (guard: unknown): readonly string[] => {
      const resolved = resolveGuard(guard, this.#chart.machine);
      if (resolved === undefined) return [];
      return (
        resolved.guards?.flatMap(inside) ?? (resolved.check ? [] : (this.#copy(resolved as AnyFunction)?.arms ?? []))
      );
    };
    const { conditions = [], event = "" } = this.#chart.byId.get(id) ?? {};
    // TypeScript needs `event.type === "GO" &&` to narrow the event, but the transition's own event always passes it.
    const arms = inside(this.#chart.guardOf(id)).filter(
      (arm) => event.endsWith("*") || event === "" || !/\bevent\.type [=!]==/.test(arm),
    );
    return [...new Set([...(conditions.length > 1 ? conditions : []), ...arms])];
  }

  /** Wraps an `assign` function so that it records its comparisons. If the instrumented copy throws, the original runs instead. */
  traced(original: AnyFunction): AnyFunction {
    return (...args) => {
      try {
        return (this.#copy(original)?.run ?? original)(...args);
      } catch {
        return original(...args);
      }
    };
  }

  #copy(original: AnyFunction): ReturnType<typeof instrument> {
    if (!this.#copies.has(original) && this.#instrumented < maxInstrumented) {
      this.#instrumented += 1;
      this.#copies.set(original, instrument(original, this.#hooks));
    }
    return this.#copies.get(original) ?? null;
  }

  /** An arm or a comparison at its limit decides a guard if inverting its result changes the guard's result. */
  #observe(id: string, run: GuardRun, value: boolean | undefined): void {
    if (Object.hasOwn(this.#chart.decisions, id)) return this.#onGuard?.(id, run, "stubbed");
    const call = (guard: AnyFunction, ...args: unknown[]): unknown => {
      const result = (this.#copy(guard)?.run ?? guard)(...args);
      return this.#record(String(guard), "truthy", [result], result);
    };
    const evaluate = (flipped: string | null): boolean | undefined => {
      this.#flipped = flipped;
      return attempt(() => freezeAgain(() => run({ call, note: (arm, result) => Boolean(this.#arm(arm, result)) })));
    };
    this.#owner = id;
    this.#arms = new Map();
    this.#limits = new Map();
    // The copy can disagree with the real guard, for example if it has captured an old value of a variable.
    if (evaluate(null) === value && value !== undefined) {
      const all = [...[...this.#arms].slice(0, maxArms), ...this.#limits];
      for (const [condition, result] of all.filter(([arm]) => evaluate(arm) !== value))
        this.#chart.outcomes.push({ transition: id, condition, value: result, isDecisive: true });
    }
    this.#flipped = "";
    this.#onGuard?.(id, run, `${value} ${[...this.#arms.values()].slice(0, maxArms).join()}`);
    this.#flipped = null;
    this.#owner = "";
  }

  #arm(site: string, value: unknown): unknown {
    if (this.#flipped === null) this.#arms.set(site, Boolean(value));
    return this.#flipped === site ? !value : value;
  }

  #record<T>(site: string, operator: string, operands: readonly unknown[], result: T): T {
    if (this.#onGuard !== undefined && this.#flipped === null && this.comparisons.length < maxComparisons)
      this.comparisons.push({ owner: this.#owner, site, operator, operands, result });
    return result;
  }

  readonly #hooks: Hooks = {
    subject: undefined,
    compare: (site, operator, left, right, run) => {
      const result = run(left, right);
      const distance = typeof left === "number" && typeof right === "number" ? left - right : NaN;
      // A test on each side of a limit detects a limit that is off by one.
      const isLimit = distance === 0 || (Math.abs(distance) === 1 && result !== run(0, 0));
      const side = distance > 0 && /^[=!]/.test(operator) ? "above" : "at";
      if (isLimit && this.#flipped === `${site} ${side} its limit`) return !result;
      if (isLimit && this.#flipped === null) this.#limits.set(`${site} ${side} its limit`, result);
      return this.#record(site, operator, [left, right], result);
    },
    test: (site, value, isArm, isComparison) => {
      if (!isComparison) this.#record(site, "truthy", [value], value);
      return isArm ? this.#arm(site, value) : value;
    },
    index: (site, receiver, isOptional, key) => {
      const table = receiver as Readonly<Record<string, unknown>>;
      return this.#record(site, "index", [receiver, key], isOptional ? table?.[key as string] : table[key as string]);
    },
    call: (site, receiver, method, isOptional, args) => {
      if (isOptional && (receiver === undefined || receiver === null)) return undefined;
      const callee = (
        method === null ? receiver : (receiver as Readonly<Record<string, unknown>>)[method]
      ) as AnyFunction;
      const copy = this.#depth < maxCallDepth && typeof callee === "function" ? this.#copy(callee) : null;
      this.#depth += 1;
      let result: unknown;
      try {
        result = Reflect.apply(copy?.run ?? callee, method === null ? undefined : receiver, args);
        return result;
      } finally {
        this.#depth -= 1;
        const operands = [...(method === null ? [] : [receiver]), ...args].filter((one) => typeof one !== "function");
        if (operands.length > 1) this.#record(site, "call", operands, result);
      }
    },
  };
}
