/**
 * Analyses how a machine uses its events and its context, by running its functions on recording proxies. The analysis yields the
 * payload fields that are read, the context fields that they are assigned to, and the context fields that guards depend on.
 */
import type { AnyTransitionDefinition } from "xstate";
import type { Chart } from "../chart.ts";
import {
  actionsAround,
  assignmentOf,
  functionsOfAction,
  inputsAround,
  sourceOfGuard,
  sourcesOf,
  type AnyFunction,
} from "./functions.ts";
import {
  resetOperationLimit,
  isPlain,
  join,
  markerPattern,
  recordingProxy,
  proxyPath,
  spy,
  useAt,
  type Uses,
} from "./recording-proxy.ts";
import { literalsIn, namedLiterals, Template, valueAt } from "./samples.ts";
import type { Stepper, World } from "../world.ts";

/** An input of the search, without its payload. `key` identifies its payload cases: an event type, `done save` or `error save`. */
export interface SearchMove {
  readonly kind: "send" | "done" | "error" | "snapshot" | "advance";
  readonly key: string;
  readonly type: string;
  readonly child: string;
  /** The duration of an `advance` when no timer is pending. */
  readonly ms?: number;
}

/**
 * An assignment of the payload field `leaf` to the context path `place`. For `[event.field]: event.value`, `field` is the path of the
 * key.
 */
export interface Flow {
  readonly type: string;
  readonly leaf: string;
  readonly place: string;
  readonly field: string | null;
}

const maxAttempts = 3;
const maxLiterals = 160;
/** The search distinguishes counter values up to this number, even if no guard contains a larger literal. */
const minCounterLimit = 3;
const isSmall = (value: unknown): value is number => typeof value === "number" && value <= 1000;

export class UsageAnalysis {
  readonly #chart: Chart;
  readonly #stepper: Stepper;
  readonly #uses = new Map<string, Uses>();
  readonly #templates = new Map<string, { readonly size: number; readonly template: Template }>();
  readonly #extended = new Map<string, number>();
  readonly #attempts = new Map<string, number>();
  readonly #contextUses: Uses = new Map();
  /** The context paths that guards and delays read. */
  readonly deciding = new Set<string>();
  readonly flows: Flow[] = [];
  readonly literals: readonly unknown[];
  readonly #named: ReadonlyMap<string, readonly unknown[]>;
  /** One more than the largest literal up to 1000 in the source. The search treats all larger integers as equal. */
  readonly largest: number;
  initialContext: unknown = {};

  constructor(chart: Chart, stepper: Stepper, source: string) {
    this.#chart = chart;
    this.#stepper = stepper;
    for (const { definition, event } of chart.transitions) this.#analyzeTransition(definition, this.keyOf(event));
    const inGuards = chart.transitions.flatMap(({ id }) => literalsIn(sourceOfGuard(chart.guardOf(id), chart.machine)));
    this.largest = 1 + Math.max(minCounterLimit, ...[...inGuards, ...literalsIn(source)].filter(isSmall));
    this.#named = namedLiterals(source);
    const own = sourcesOf(chart.machine);
    this.literals = [...new Set([...this.#literalsOf(own), ...literalsIn(source)])].slice(0, maxLiterals);
  }

  /** Returns the case key of an event type. An actor's result is keyed by its kind and the actor's name, as in `done save`. */
  keyOf(type: string): string {
    const [, kind = "", id = ""] = /^xstate\.(done|error|snapshot)\.(?:actor\.)?(.*)$/.exec(type) ?? [];
    return kind === "" ? type : `${kind} ${this.#chart.actors.get(id) ?? id}`;
  }

  /** Runs the guard, actions and input functions of a transition with recording proxies as context and event. */
  #analyzeTransition(definition: AnyTransitionDefinition, key: string): void {
    const { machine } = this.#chart;
    const contextUses: Uses = new Map();
    const context = recordingProxy(contextUses, "", {}, false);
    const event = recordingProxy(this.usesOf(key), "", { type: definition.eventType });
    const nothing = (): undefined => undefined;
    const enqueue = new Proxy(nothing, { get: () => nothing });
    const args = { context, event, spawn: () => ({}), self: {}, system: { get: nothing }, enqueue, check: () => true };
    const attempt = (run: () => unknown): unknown => {
      resetOperationLimit();
      try {
        return run();
      } catch {
        return undefined; // The reads before the exception are already recorded.
      }
    };
    const { check } = (definition.guard ?? {}) as { readonly check?: (snapshot: unknown, args: object) => unknown };
    this.#chart.probe = { forced: "", isDeciding: false };
    attempt(() => check?.({ machine, context }, args));
    this.#chart.probe = null;
    for (const path of contextUses.keys())
      if (!path.includes("()")) this.deciding.add(path.replace(/\.(length|size)$/, ""));
    const params = recordingProxy(new Map());
    for (const action of actionsAround(definition)) {
      for (const run of functionsOfAction(action, machine)) attempt(() => run(args, params));
      const assignment = assignmentOf(action, machine);
      if (typeof assignment === "function")
        this.noteFlows(
          key,
          attempt(() => assignment(args, params)),
        );
      else
        for (const [field, run] of Object.entries(assignment ?? {}))
          if (typeof run === "function")
            this.noteFlows(key, { [field]: attempt(() => (run as AnyFunction)(args, params)) });
    }
    for (const run of inputsAround(definition)) attempt(() => run(args, params));
    for (const [path, use] of contextUses) {
      const known = useAt(this.#contextUses, path);
      for (const call of use.calls) known.calls.add(call);
      for (const hint of use.hints) known.hints.add(hint);
    }
  }

  /** Forces each of `transitions` in a real world, with a recording proxy as the event, and records the reads and assignments. */
  learn(world: World, { key, type, child }: SearchMove, transitions: readonly string[]): void {
    for (const id of transitions) {
      const times = this.#attempts.get(`${type} ${id}`) ?? 0;
      if (times >= maxAttempts) continue;
      this.#attempts.set(`${type} ${id}`, times + 1);
      const uses = this.usesOf(key);
      const probe = { forced: id, isDeciding: false };
      const note = (path: string): void => {
        if (probe.isDeciding) this.deciding.add(path);
      };
      const { snapshot } = world;
      const spied = Object.assign(
        Object.create(Object.getPrototypeOf(snapshot) as object) as typeof snapshot,
        snapshot,
        {
          context: spy(snapshot.context, note),
        },
      );
      this.#chart.probe = probe;
      resetOperationLimit();
      try {
        const event = recordingProxy(uses, "", { type, actorId: child }) as never;
        const step = this.#stepper.send({ ...world, snapshot: spied }, event);
        if (step.error !== null) continue;
        this.#attempts.set(`${type} ${id}`, maxAttempts);
        this.noteFlows(key, step.world.snapshot.context);
      } finally {
        this.#chart.probe = null;
      }
    }
  }

  usesOf(type: string): Uses {
    let uses = this.#uses.get(type);
    if (uses === undefined) this.#uses.set(type, (uses = new Map()));
    return uses;
  }

  /** Records a `Flow` for each payload proxy that is found in a context. */
  noteFlows(type: string, context: unknown): void {
    const add = (leaf: string, place: string, field: string | null): void => {
      const isKnown = this.flows.some((flow) => flow.type === type && flow.leaf === leaf && flow.place === place);
      if (isKnown || leaf.includes("()")) return;
      this.flows.push({ type, leaf, place, field });
    };
    const visit = (value: unknown, place: string, field: string | null, depth: number): void => {
      const leaf = proxyPath(value) ?? (typeof value === "string" ? markerPattern.exec(value)?.[1] : undefined);
      if (leaf !== undefined) add(leaf, place, field);
      else if (Array.isArray(value)) value.slice(-2).forEach((item) => visit(item, join(place, "*"), field, depth + 1));
      else if (isPlain(value) && depth < 4) {
        for (const [name, inner] of Object.entries(value)) {
          const key = markerPattern.exec(name)?.[1];
          if (key === undefined) visit(inner, join(place, name), field, depth + 1);
          else if (proxyPath(inner) === key)
            add(key, place, null); // The payload was spread into this object.
          else visit(inner, place, key, depth + 1);
        }
      }
    };
    visit(context, "", null, 0);
  }

  /** Adds fields to a payload's shape: if the payload is assigned to the context, it must have the fields that are read there later. */
  #extend(type: string): void {
    for (const { leaf, place, field } of this.flows.filter((flow) => flow.type === type)) {
      if (field !== null) continue;
      for (const [path, use] of this.#contextUses) {
        const isInside = place === "" || path.startsWith(`${place}.`);
        if (!isInside && path !== place) continue;
        const rest = place === "" ? path : path.slice(place.length + 1);
        if (leaf === "" && rest === "") continue;
        const known = useAt(this.usesOf(type), rest === "" ? leaf : join(leaf, rest));
        // The payload is spread over the existing context, so each of its fields is optional.
        if (place === "") known.hints.add("optional");
        for (const call of use.calls) known.calls.add(call);
        for (const hint of use.hints) known.hints.add(hint);
      }
    }
  }

  templateOf(type: string): Template {
    const flowCount = this.flows.length;
    if (flowCount !== this.#extended.get(type)) this.#extend(type);
    this.#extended.set(type, flowCount);
    const uses = this.usesOf(type);
    const known = this.#templates.get(type);
    if (known !== undefined && known.size === uses.size) return known.template;
    const likeAt = (path: string): unknown => {
      const own = this.flows.filter((flow) => flow.type === type && flow.field === null);
      const whole = own.find(({ leaf }) => leaf === path);
      if (whole !== undefined) return valueAt(this.initialContext, whole.place);
      const part = own.find(({ leaf }) => path.startsWith(`${leaf}.`));
      return part === undefined
        ? undefined
        : valueAt(this.initialContext, join(part.place, path.slice(part.leaf.length + 1)));
    };
    const template = new Template(uses, likeAt);
    this.#templates.set(type, { size: uses.size, template });
    return template;
  }

  /** Returns the string and number literals of the transitions' guards, followed by those of the whole machine if `isWide` is set. */
  literalsFor(ids: readonly string[], isWide = true): unknown[] {
    const guards = ids.map((id) => sourceOfGuard(this.#chart.guardOf(id), this.#chart.machine));
    return [...new Set([...this.#literalsOf(guards.join("\n")), ...(isWide ? this.literals : [])])];
  }

  /** Returns the literals in `code` and the values of the constants that it names. An unknown enum member is assumed to equal its name. */
  #literalsOf(code: string): unknown[] {
    const names = new Set(code.match(/[A-Za-z_$][\w$]*/g));
    const members = new Set(code.match(/(?<=\b[A-Z][\w$]*\.)[A-Z]\w*\b(?!\()/g));
    return [
      ...literalsIn(code),
      ...[...names].flatMap((name) => this.#named.get(name) ?? (members.has(name) ? [name] : [])),
    ];
  }
}
