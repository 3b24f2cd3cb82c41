/**
 * What a machine does with its events and its context, found out by running its functions over stand-ins: which fields they read,
 * which field of the context a part of a payload ends up in, and what decides.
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
  allowOperations,
  isPlain,
  join,
  markerPattern,
  phantom,
  phantomPath,
  spy,
  useAt,
  type Uses,
} from "./recording-proxy.ts";
import { literalsIn, namedLiterals, Template, valueAt } from "./samples.ts";
import type { Stepper, World } from "../world.ts";

/** What can be done next. `key` names what it takes: an event's type, `done save`, `error save`. */
export interface LearningMove {
  readonly kind: "send" | "done" | "error" | "snapshot" | "advance";
  readonly key: string;
  readonly type: string;
  readonly child: string;
  /** So long, where no timer waits. */
  readonly ms?: number;
}

/** A part of a payload and where it ends up. `field`: the part that names the last key of the place, for `[event.field]: event.value`. */
export interface Flow {
  readonly type: string;
  readonly leaf: string;
  readonly place: string;
  readonly field: string | null;
}

const maxAttempts = 3;
const maxLiterals = 160;
/** Counters matter up to here, whatever guards say. */
const maxSteps = 3;
const isSmall = (value: unknown): value is number => typeof value === "number" && value <= 1000;

export class UsageAnalysis {
  readonly #chart: Chart;
  readonly #stepper: Stepper;
  readonly #uses = new Map<string, Uses>();
  readonly #templates = new Map<string, { readonly size: number; readonly template: Template }>();
  readonly #extended = new Map<string, number>();
  readonly #attempts = new Map<string, number>();
  readonly #contextUses: Uses = new Map();
  /** Paths of the context that guards and delays read. */
  readonly deciding = new Set<string>();
  readonly flows: Flow[] = [];
  readonly literals: readonly unknown[];
  readonly #named: ReadonlyMap<string, readonly unknown[]>;
  /** One more than the largest small number that a guard names: larger ones make no difference. */
  readonly largest: number;
  initialContext: unknown = {};

  constructor(chart: Chart, stepper: Stepper, source: string) {
    this.#chart = chart;
    this.#stepper = stepper;
    for (const { definition, event } of chart.transitions) this.#study(definition, this.keyOf(event));
    const inGuards = chart.transitions.flatMap(({ id }) => literalsIn(sourceOfGuard(chart.guardOf(id), chart.machine)));
    this.largest = 1 + Math.max(maxSteps, ...[...inGuards, ...literalsIn(source)].filter(isSmall));
    this.#named = namedLiterals(source);
    const own = sourcesOf(chart.machine);
    this.literals = [...new Set([...this.#literalsOf(own), ...literalsIn(source)])].slice(0, maxLiterals);
  }

  /** What an event's payload is kept under: its type, or the actor whose end it tells. */
  keyOf(type: string): string {
    const [, kind = "", id = ""] = /^xstate\.(done|error|snapshot)\.(?:actor\.)?(.*)$/.exec(type) ?? [];
    return kind === "" ? type : `${kind} ${this.#chart.actors.get(id) ?? id}`;
  }

  /** Runs the functions of a transition over a context and a payload that have everything. */
  #study(definition: AnyTransitionDefinition, key: string): void {
    const { machine } = this.#chart;
    const contextUses: Uses = new Map();
    const context = phantom(contextUses, "", {}, false);
    const event = phantom(this.usesOf(key), "", { type: definition.eventType });
    const nothing = (): undefined => undefined;
    const enqueue = new Proxy(nothing, { get: () => nothing });
    const args = { context, event, spawn: () => ({}), self: {}, system: { get: nothing }, enqueue, check: () => true };
    const attempt = (run: () => unknown): unknown => {
      allowOperations();
      try {
        return run();
      } catch {
        return undefined; // What it read until then is recorded.
      }
    };
    const { check } = (definition.guard ?? {}) as { readonly check?: (snapshot: unknown, args: object) => unknown };
    this.#chart.probe = { forced: "", isDeciding: false };
    attempt(() => check?.({ machine, context }, args));
    this.#chart.probe = null;
    for (const path of contextUses.keys())
      if (!path.includes("()")) this.deciding.add(path.replace(/\.(length|size)$/, ""));
    const params = phantom(new Map());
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

  /** Takes each transition that is declared for an event here, whatever its guard says, with a payload that has everything. */
  learn(world: World, { key, type, child }: LearningMove, transitions: readonly string[]): void {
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
      allowOperations();
      try {
        const event = phantom(uses, "", { type, actorId: child }) as never;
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

  /** Finds the parts of a payload in a context. */
  noteFlows(type: string, context: unknown): void {
    const add = (leaf: string, place: string, field: string | null): void => {
      const isKnown = this.flows.some((flow) => flow.type === type && flow.leaf === leaf && flow.place === place);
      if (isKnown || leaf.includes("()")) return;
      this.flows.push({ type, leaf, place, field });
    };
    const visit = (value: unknown, place: string, field: string | null, depth: number): void => {
      const leaf = phantomPath(value) ?? (typeof value === "string" ? markerPattern.exec(value)?.[1] : undefined);
      if (leaf !== undefined) add(leaf, place, field);
      else if (Array.isArray(value)) value.slice(-2).forEach((item) => visit(item, join(place, "*"), field, depth + 1));
      else if (isPlain(value) && depth < 4) {
        for (const [name, inner] of Object.entries(value)) {
          const key = markerPattern.exec(name)?.[1];
          if (key === undefined) visit(inner, join(place, name), field, depth + 1);
          else if (phantomPath(inner) === key)
            add(key, place, null); // `...`
          else visit(inner, place, key, depth + 1);
        }
      }
    };
    visit(context, "", null, 0);
  }

  /** What is read of the context later must be in the payload that it came with. */
  #extend(type: string): void {
    for (const { leaf, place, field } of this.flows.filter((flow) => flow.type === type)) {
      if (field !== null) continue;
      for (const [path, use] of this.#contextUses) {
        const isInside = place === "" || path.startsWith(`${place}.`);
        if (!isInside && path !== place) continue;
        const rest = place === "" ? path : path.slice(place.length + 1);
        if (leaf === "" && rest === "") continue;
        const known = useAt(this.usesOf(type), rest === "" ? leaf : join(leaf, rest));
        // Copied as a whole, over what is there already: any of it may be left out.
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

  /** Texts and numbers in a transition's guard, then those of the whole machine if `isWide`. */
  literalsFor(ids: readonly string[], isWide = true): unknown[] {
    const guards = ids.map((id) => sourceOfGuard(this.#chart.guardOf(id), this.#chart.machine));
    return [...new Set([...this.#literalsOf(guards.join("\n")), ...(isWide ? this.literals : [])])];
  }

  /** Those that stand in code, and those that it names. A member of an enum that stands elsewhere is taken for its name. */
  #literalsOf(code: string): unknown[] {
    const names = new Set(code.match(/[A-Za-z_$][\w$]*/g));
    const members = new Set(code.match(/(?<=\b[A-Z][\w$]*\.)[A-Z]\w*\b(?!\()/g));
    return [
      ...literalsIn(code),
      ...[...names].flatMap((name) => this.#named.get(name) ?? (members.has(name) ? [name] : [])),
    ];
  }
}
