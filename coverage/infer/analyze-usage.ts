/**
 * Analyses how a machine uses its events and its context, by running its functions on recording proxies. The analysis yields the
 * payload fields that are read, the context fields that they are assigned to, and the context fields that guards depend on.
 */
import type { AnyStateNode, AnyTransitionDefinition } from "xstate";
import { nodesBelow, operandsOf, type Chart } from "../engine/chart.ts";
import { dryFunctionOf, dryFunctionsOf, dryRun, type PlainAction, plainHooks } from "../engine/dry-run.ts";
import { clockReads } from "../engine/freeze.ts";
import { declaredFor } from "../engine/declared.ts";
import {
  actionsAround,
  builtinOf,
  functionsOfAction,
  inputsAround,
  literalsOfGuard,
  syntaxOfMachine,
  type AnyFunction,
} from "../engine/functions.ts";
import {
  attempt,
  probe,
  isPlain,
  isProxy,
  join,
  markerPattern,
  recordingProxy,
  proxyPath,
  useAt,
  type Use,
  type Uses,
} from "../engine/recording-proxy.ts";
import type { FieldWrite } from "./relevant-context.ts";
import { isSpelled } from "./conform.ts";
import { declaredAt, mayHaveMore, type Declared, type DeclaredTypes } from "./declared.ts";
import { numericNames } from "./numeric-names.ts";
import { Defaults } from "./defaults.ts";
import { Template, valueAt } from "./samples.ts";
import { nodesAround, type SourceFile } from "./source-file.ts";
import { literalsIn, namesAlong } from "../engine/syntax.ts";
import type { Stepper, World } from "../engine/world.ts";

/** An input of the search, without its payload. `key` identifies its payload cases: an event type, or `xstate.done save`. */
export interface SearchMove {
  readonly kind: "send" | "done" | "error" | "snapshot" | "advance";
  readonly key: string;
  readonly type: string;
  readonly child: string;
  /** The duration of an `advance` when no timer is pending. */
  readonly ms?: number;
}

/** The move that starts the machine. Its payload is the machine's input. XState reserves its key, so no event can have it. */
export const startMove: SearchMove = { kind: "send", key: "xstate.init", type: "xstate.init", child: "" };

/** An assignment of the field `leaf` of the payload with the key `type` to the context path `place`. */
interface Flow {
  readonly type: string;
  readonly leaf: string;
  readonly place: string;
}

const maxAttempts = 3;
const maxInverted = 6;
const maxLiterals = 160;
/** The search distinguishes counter values up to this number, even if no guard contains a larger literal. */
const minCounterLimit = 3;
const isSmall = (value: unknown): value is number => typeof value === "number" && value <= 1000;

/** Returns a function that reads the id of a `sendTo` target. The target must be an actor reference, and the stepper needs only its id. */
function address(to: unknown): AnyFunction {
  return (...args) => ((typeof to === "function" && !isProxy(to) ? to(...args) : to) as { id?: unknown }).id;
}

/** A recording proxy passes every test, so each further run of a plain action inverts one of its first tests. */
function dryRunsOf(action: unknown): AnyFunction[] {
  const tests = dryFunctionsOf(action).some(({ hasChoices }) => hasChoices) ? maxInverted : 0;
  return Array.from({ length: dryFunctionOf(action) === null ? 0 : tests + 1 }, (_, inverted) => (args, params) => {
    let count = 0;
    const test = (__: string, value: unknown): unknown => ((count += 1) === inverted ? !value : value);
    dryRun({ ...(args as PlainAction), run: action as AnyFunction, params }, { ...plainHooks, test });
  });
}

function mergeUse(known: Use, { calls, hints }: Use): void {
  for (const call of calls) known.calls.add(call);
  for (const hint of hints) known.hints.add(hint);
}

/** Limits the fields that the search varies although the machine does not read them. The others get fixed values. */
const maxDeclared = { fields: 8, depth: 3 };

/** Adds the required fields of a declared type. Of a large type, or one with only optional fields, two fields are enough. */
export function addDeclared(uses: Uses, path: string, type: Declared | undefined, depth: number): void {
  if (type?.entry !== undefined) return addEntries(uses, path, type, depth);
  if (isSpelled(type)) return;
  // The objects inside an instance belong to its class.
  const isAdded = (inner?: Declared): boolean =>
    inner !== undefined && (type?.className === undefined || !inner.fields);
  const fields = [...(type?.fields ?? [])].filter(([name, field]) => !name.includes(".") && isAdded(field.type()));
  const required = fields.filter(([, { isOptional }]) => !isOptional);
  const isWhole = depth < maxDeclared.depth && required.length > 0 && required.length <= maxDeclared.fields;
  const hasFields = [...uses.keys()].some((known) => known.startsWith(path === "" ? "" : `${path}.`));
  const some = hasFields ? [] : fields.filter(([, field]) => field.type()?.fields === undefined).slice(0, 2);
  for (const [name, field] of isWhole && path.split(".").length <= maxDeclared.depth ? required : some) {
    useAt(uses, join(path, name));
    addDeclared(uses, join(path, name), field.type(), depth + 1);
  }
}

/** Adds the entries of a declared table. Each gets the fields that the machine reads from any entry. */
function addEntries(uses: Uses, path: string, { fields, entry }: Declared, depth: number): void {
  if (path.split(".").length > maxDeclared.depth) return;
  const all = [...(fields ?? [])].filter(([name]) => !name.includes("."));
  const count = all.some(([, { isOptional }]) => isOptional) ? 2 : maxDeclared.fields;
  const anyEntry = join(path, "*");
  const reads = [...uses].filter(([known]) => `${known}.`.startsWith(`${anyEntry}.`));
  for (const [name] of all.slice(0, count)) {
    useAt(uses, join(path, name));
    for (const [known, use] of reads) mergeUse(useAt(uses, join(path, name) + known.slice(anyEntry.length)), use);
    addDeclared(uses, join(path, name), entry?.type(), depth);
  }
}

export class UsageAnalysis {
  readonly #chart: Chart;
  readonly #stepper: Stepper;
  readonly #uses = new Map<string, Uses>();
  readonly #templates = new Map<string, { readonly size: number; readonly template: Template }>();
  readonly #extended = new Map<string, number>();
  readonly #declared: DeclaredTypes;
  readonly #numeric: ReadonlySet<string>;
  readonly defaults = new Defaults();
  readonly #attempts = new Map<string, number>();
  /** The operations that guards and actions apply to the context. */
  readonly contextUses: Uses = new Map();
  /** The context paths that guards and delays read. */
  readonly deciding = new Set<string>();
  /** The payload field that each event uses as a key, as in `[event.field]: event.value`, with the path of the object. */
  readonly keyFields = new Map<string, Omit<Flow, "type">>();
  readonly writes: FieldWrite[] = [];
  /** The context fields that an assignment computes from the clock. */
  readonly timeFields = new Set<string>();
  readonly #flows: Flow[] = [];
  readonly literals: readonly unknown[];
  /** One more than the largest literal up to 1000 in the source. The search treats all larger integers as equal. */
  readonly largest: number;
  initialContext: unknown;

  constructor(chart: Chart, stepper: Stepper, file: SourceFile, invariants: readonly unknown[] = []) {
    this.#numeric = numericNames(nodesAround(file));
    this.#declared = file.types?.() ?? new Map();
    this.#chart = chart;
    this.#stepper = stepper;
    const root = chart.machine.root as AnyStateNode;
    const { context } = chart.machine.config as { readonly context?: unknown };
    const input = recordingProxy(this.usesOf(startMove.key));
    const initial = probe(() => (context as AnyFunction)({ input, spawn: () => ({}), self: {} }));
    this.noteFlows(startMove.key, initial);
    // A real start also passes the input on to the context functions of child machines.
    probe(() => stepper.start(input));
    for (const { id, definition, event } of chart.transitions)
      this.#analyzeTransition(definition, this.keyOf(event), chart.guardOf(id));
    // A state's own actions and output read the context too, whichever event enters or exits the state.
    for (const node of nodesBelow(root)) {
      const named = node === root ? Object.keys(chart.machine.implementations.actions) : [];
      const actions = [...node.exit, { params: node.output }, ...named];
      this.#analyzeTransition({ actions, target: [node], eventType: "" } as never, "xstate.other");
    }
    const guards = [...chart.transitions.map(({ id }) => chart.guardOf(id)), ...invariants];
    const inGuards = guards.flatMap((guard) => literalsOfGuard(guard, chart.machine));
    const inFiles = literalsIn(nodesAround(file));
    this.largest = 1 + Math.max(minCounterLimit, ...[...inGuards, ...inFiles].filter(isSmall));
    const own = syntaxOfMachine(chart.machine);
    // An assertion ends a run on recording proxies early, so the source text supplies the context fields that are read after it.
    for (const [owner, field] of own.map((node) => namesAlong(node).slice(-2)))
      if (owner === "context" && field) useAt(this.contextUses, field);
    this.literals = [...new Set([...literalsIn(own), ...inGuards, ...inFiles])].slice(0, maxLiterals);
  }

  /** Returns the case key of an event type. An actor's result is keyed by its kind and the actor's name, as in `xstate.done save`. */
  keyOf(type: string): string {
    const [, kind = "", id = ""] = /^xstate\.(done|error|snapshot)\.(?:actor\.)?(.*)$/.exec(type) ?? [];
    return kind === "" ? type : `xstate.${kind} ${this.#chart.actors.get(id) ?? id}`;
  }

  /** Runs the guard, actions and input functions of a transition with recording proxies as context and event. */
  #analyzeTransition(definition: AnyTransitionDefinition, key: string, guard?: unknown): void {
    const { machine } = this.#chart;
    const event = recordingProxy(this.usesOf(key), "", { type: definition.eventType });
    const params = recordingProxy(new Map());
    const nothing = (): undefined => undefined;
    /** Returns a function's result, and the context paths that it reads. */
    const trace = (run: unknown): { readonly result: unknown; readonly reads: readonly string[] } => {
      const uses: Uses = new Map();
      const enqueued: unknown[] = [];
      const methods = { sendTo: (to: unknown) => trace(address(to)), assign: (one: unknown) => enqueued.push(one) };
      const enqueue = new Proxy(nothing, { get: (_, name) => Reflect.get(methods, name) ?? nothing });
      const check = (one: unknown): boolean => operandsOf(one, machine).every((inner) => [attempt(() => inner(args))]);
      const context = recordingProxy(uses, "", {}, false);
      const args = { context, event, spawn: () => ({}), self: {}, system: { get: nothing }, enqueue, check };
      const result = probe(() => (run as AnyFunction)(args, params));
      for (const [path, use] of uses) mergeUse(useAt(this.contextUses, path), use);
      // The fields that an `enqueueActions` callback reads control which assignments it enqueues.
      for (const assignment of enqueued) traceAssignment(assignment, [...uses.keys()]);
      return { result, reads: [...uses.keys()] };
    };
    const traceAssignment = (assignment: unknown, conditions: readonly string[] = []): void => {
      const parts = typeof assignment === "function" ? [["", assignment] as const] : Object.entries(assignment ?? {});
      for (const [name, run] of parts) {
        const before = clockReads();
        const { result, reads } = trace(run);
        const fields = name === "" ? result : { [name]: result };
        if (clockReads() > before) for (const field of Object.keys(fields ?? {})) this.timeFields.add(field);
        this.noteFlows(key, fields);
        for (const field of Object.keys(fields ?? {})) this.writes.push({ field, reads: [...reads, ...conditions] });
      }
    };
    const delays = definition.eventType === "" ? Object.values(machine.implementations.delays) : [];
    for (const path of [...operandsOf(guard, machine), ...delays].flatMap((run) => trace(run).reads))
      if (!path.includes("()")) this.deciding.add(path.replace(/\.(length|size)$/, ""));
    for (const action of actionsAround(definition)) {
      const { to, assignment } = builtinOf(action, machine) ?? {};
      for (const run of [address(to), ...functionsOfAction(action, machine)]) trace(run);
      traceAssignment(assignment);
      for (const run of dryRunsOf(builtinOf(action, machine))) trace(run);
    }
    for (const run of inputsAround(definition)) trace(run);
  }

  /** Forces each transition of a move in a real world, with a recording proxy as the event, and records the reads and assignments. */
  learn(world: World, { key, type, child }: SearchMove): void {
    for (const { id } of type === "" ? [] : declaredFor(this.#chart, world, type)) {
      const times = this.#attempts.get(`${type} ${id}`) ?? 0;
      if (times >= maxAttempts) continue;
      this.#attempts.set(`${type} ${id}`, times + 1);
      const forced = Object.fromEntries(this.#chart.transitions.map((other) => [other.id, other.id === id]));
      const event = recordingProxy(this.usesOf(key), "", { type, actorId: child }) as never;
      const step = probe(() => this.#stepper.decided(forced, () => this.#stepper.send(world, event)));
      if (step?.error !== null) continue;
      this.#attempts.set(`${type} ${id}`, maxAttempts);
      this.noteFlows(key, step.world.snapshot.context);
    }
  }

  usesOf(type: string): Uses {
    let uses = this.#uses.get(type);
    if (uses === undefined) this.#uses.set(type, (uses = new Map()));
    return uses;
  }

  /** Records a `Flow` for each payload proxy that is found in a context. */
  noteFlows(type: string, context: unknown): void {
    const visit = (value: unknown, place: string, depth: number): void => {
      const leaf = proxyPath(value) ?? (typeof value === "string" ? markerPattern.exec(value)?.[1] : undefined);
      if (leaf !== undefined) {
        const isKnown = this.#flows.some((flow) => flow.type === type && flow.leaf === leaf && flow.place === place);
        if (!isKnown && !leaf.includes("()")) this.#flows.push({ type, leaf, place });
      } else if (Array.isArray(value)) value.slice(-2).forEach((item) => visit(item, join(place, "*"), depth + 1));
      else if (isPlain(value) && depth < 4) {
        for (const [name, inner] of Object.entries(value)) {
          const key = markerPattern.exec(name)?.[1];
          // A marker as the key of its own proxy means that the payload was spread into this object.
          if (key === undefined || proxyPath(inner) === key)
            visit(inner, key === undefined ? join(place, name) : place, depth + 1);
          else this.keyFields.set(type, { leaf: key, place });
        }
      }
    };
    visit(context, "", 0);
  }

  /** Adds fields to a payload's shape: if the payload is assigned to the context, it must have the fields that are read there later. */
  #extend(type: string): void {
    for (const { leaf, place } of this.#flows.filter((flow) => flow.type === type)) {
      for (const [path, use] of this.contextUses) {
        const isInside = place === "" || path.startsWith(`${place}.`);
        if (!isInside && path !== place) continue;
        const rest = place === "" ? path : path.slice(place.length + 1);
        if (leaf === "" && rest === "") continue;
        const known = useAt(this.usesOf(type), rest === "" ? leaf : join(leaf, rest));
        // The payload is spread over the existing context, so a top-level field is optional unless its type requires
        // it.
        const isRequired = declaredAt(this.#declared.get(type), leaf)?.fields?.get(rest)?.isOptional === false;
        if (place === "" && !rest.includes(".") && !isRequired) known.hints.add("optional");
        mergeUse(known, use);
      }
    }
  }

  templateOf(type: string): Template {
    const factCount = this.#flows.length + this.contextUses.size;
    if (factCount !== this.#extended.get(type)) this.#extend(type);
    this.#extended.set(type, factCount);
    const uses = this.usesOf(type);
    const known = this.#templates.get(type);
    if (known !== undefined && known.size === uses.size) return known.template;
    const own = this.#flows.filter((flow) => flow.type === type);
    /** Returns the context path that a payload's field is assigned to. */
    const placeOf = (path: string): string | undefined => {
      const flow = own.find(({ leaf }) => leaf === path) ?? own.find(({ leaf }) => path.startsWith(`${leaf}.`));
      return flow && [flow.place, path.slice(flow.leaf.length + 1)].filter((part) => part !== "").join(".");
    };
    const likeAt = (path: string): unknown => {
      const place = placeOf(path);
      return place === undefined ? undefined : valueAt(this.initialContext, place);
    };
    const typeAt = (path: string): Declared | undefined => {
      // An error is no value of the context's type, even if the machine stores it there.
      const place = type.startsWith("xstate.error") ? undefined : placeOf(path);
      const stored = place === undefined ? undefined : declaredAt(this.#declared.get("xstate.context"), place);
      return declaredAt(this.#declared.get(type), path) ?? stored;
    };
    for (const path of ["", ...uses.keys()]) addDeclared(uses, path, typeAt(path), path === "" ? 0 : 1);
    // A payload that is spread over the context seems to be read wherever the context is.
    const spread = own.filter(({ place }) => place === "");
    const isForeign = (path: string): boolean =>
      spread.some(({ leaf }) => {
        const declared = declaredAt(this.#declared.get(type), leaf);
        if (declared === undefined || mayHaveMore(declared) || !(leaf === "" || path.startsWith(`${leaf}.`)))
          return false;
        const [field = ""] = path.slice(leaf === "" ? 0 : leaf.length + 1).split(".");
        return declared.fields?.has(field) === false;
      });
    // A key that another payload supplies, as in `errors[event.field]`, gets the name of that field.
    const named = (path: string): string => path.replaceAll(new RegExp(markerPattern, "g"), "$1");
    const fields = [...uses].filter(([path]) => !isForeign(path)).map(([path, use]) => [named(path), use] as const);
    const template = new Template(new Map(fields), {
      key: type,
      defaults: this.defaults,
      likeAt,
      type: this.#declared.get(type),
      declaredAt: typeAt,
      numeric: this.#numeric,
    });
    this.#templates.set(type, { size: uses.size, template });
    return template;
  }
}
