/**
 * Explores a chart breadth-first over abstract states, and keeps one concrete `World` as the representative of each. An abstract state
 * consists of the state value, the abstracted context, the order of the pending timers, and the running actors.
 */
import type { AnyMachineSnapshot } from "xstate";
import { type Defined, definedFields } from "#common/options";
import { usualCriteria, type Criterion } from "../engine/criteria.ts";
import type { Chart } from "../engine/chart.ts";
import { readChart } from "../engine/chart.ts";
import { Inputs, type Input } from "../engine/inputs.ts";
import { configurationOf, itemsOf } from "../engine/items.ts";
import type { AnyModel, Limits } from "../engine/model.ts";
import { project } from "../infer/relevant-context.ts";
import { Tracer } from "../infer/tracer.ts";
import { withoutSecretData } from "../engine/secrets.ts";
import { keyOf } from "../engine/values.ts";
import { liveChildren, messageOf, Stepper, type Step, type World } from "../engine/world.ts";
import { parseStep } from "../engine/step.ts";

export interface GraphNode {
  readonly key: string;
  readonly world: World;
  readonly configuration: string;
  /** The outgoing edges, or undefined until the node is expanded. */
  edges?: readonly GraphEdge[];
}

export interface GraphEdge {
  readonly input: Input;
  readonly toKey: string;
  readonly items: readonly string[];
  readonly taken: readonly string[];
}

export interface GraphStart {
  readonly name: string;
  readonly input: unknown;
  readonly step: Step;
  readonly node: GraphNode;
  readonly items: readonly string[];
}

/** A step that threw, because of an unsuitable payload or a defect in the machine. */
export interface FailedStep {
  readonly configuration: string;
  readonly input: string;
  readonly message: string;
  /** How often this input threw this message. */
  times: number;
}

export const defaultLimits = { states: 20_000, perConfiguration: 400, steps: 400_000 };

/** Thrown when a machine fails to start with every input. */
export class MachineFailure extends Error {
  override readonly name = "MachineFailure";
}

export class Graph {
  readonly chart: Chart;
  readonly model: AnyModel;
  readonly cover: readonly Criterion[];
  readonly inputs: Inputs;
  readonly stepper: Stepper;
  /** Traces the guards and actions if the criterion `conditions` is covered, else null. */
  readonly tracer: Tracer | null;
  readonly starts: GraphStart[] = [];
  readonly nodes = new Map<string, GraphNode>();
  readonly failures = new Map<string, FailedStep>();
  /** One message for each limit that was reached. The nodes found before the limit are kept. */
  readonly cuts: string[] = [];
  /** Messages about context values, such as functions, that are compared by name only. */
  readonly notices = new Set<string>();
  /** Whether the search has another start than the machine, or may not take every input. */
  readonly isNarrowed: boolean;
  readonly #limits: Defined<Omit<Limits, "number">>;
  readonly #steps = new WeakMap<World, Map<string, ReturnType<Graph["take"]>>>();
  #isExpanding = false;
  readonly #perConfiguration = new Map<string, number>();

  /** @throws MachineFailure when the machine cannot start with any input. */
  constructor(model: AnyModel, cover: readonly Criterion[] = usualCriteria, canDo?: (input: Input) => boolean) {
    this.model = model;
    this.cover = cover;
    this.isNarrowed = canDo !== undefined || "givenState" in model;
    this.chart = readChart(model.machine);
    this.inputs = new Inputs(this.chart, model, canDo);
    this.stepper = new Stepper(this.chart, model);
    this.tracer = cover.includes("conditions") ? new Tracer(this.chart) : null;
    this.#limits = { ...defaultLimits, ...definedFields(model.limits) };
    for (const [name, input] of startsOf(model)) {
      const step = this.stepper.start(input, name);
      if (step.error !== null) {
        this.#fail("(start)", name, step.error);
        continue;
      }
      this.starts.push({
        name,
        input,
        step,
        node: this.nodeOf(step.world),
        items: this.itemsOf(null, null, step),
      });
    }
    if (this.starts.length === 0) {
      const [first] = this.failures.values();
      const hint =
        model.input === undefined && model.inputs === undefined ? " If it takes an input, name one in a model." : "";
      throw new MachineFailure(`the machine "${model.name}" does not start: ${first?.message ?? "no input"}.${hint}`);
    }
  }

  /** Expands all reachable nodes, up to the model's limits. */
  explore(onProgress?: (progress: { readonly steps: number }) => void): void {
    this.#checking("sampled", () => this.#explore(onProgress));
  }

  /** Runs `work` with the branches of actions checked less often than in the steps of a test. */
  #checking<T>(checks: Tracer["checks"], work: () => T): T {
    if (this.tracer?.checks !== "always") return work();
    this.tracer.checks = checks;
    try {
      return work();
    } finally {
      this.tracer.checks = "always";
    }
  }

  #explore(onProgress?: (progress: { readonly steps: number }) => void): void {
    const queue = this.starts.map(({ node }) => node);
    const seen = new Set(queue);
    const { states, steps, perConfiguration } = this.#limits;
    const full = new Set<string>();
    for (let at = 0; at < queue.length; at += 1) {
      onProgress?.({ steps: this.stepper.count });
      if (this.stepper.count >= steps) {
        this.cuts.push(`stopped after ${steps} steps with ${queue.length - at} states not explored (limits.steps)`);
        break;
      }
      for (const { toKey } of this.edgesOf(queue[at] as GraphNode)) {
        const next = this.nodes.get(toKey);
        if (next === undefined || seen.has(next)) continue;
        const count = this.#perConfiguration.get(next.configuration) ?? 0;
        if (count >= perConfiguration) {
          full.add(next.configuration);
          continue;
        }
        if (queue.length >= states) {
          if (this.cuts.length === 0) this.cuts.push(`stopped at ${states} states (limits.states)`);
          continue;
        }
        this.#perConfiguration.set(next.configuration, count + 1);
        seen.add(next);
        queue.push(next);
      }
    }
    if (full.size > 0) {
      const listed = [...full].sort().slice(0, 5).join(", ");
      this.cuts.push(
        `only ${perConfiguration} contexts were explored in ${full.size === 1 ? "this configuration" : "each of these configurations"}: ` +
          `${listed}${full.size > 5 ? ` and ${full.size - 5} more` : ""} (limits.perConfiguration). Something in the context has no end; ` +
          "say with `abstract` which differences matter",
      );
    }
  }

  /** The limits cut off deep paths, such as retries. So while a transition is missing, nodes with a new value of one field are expanded. */
  followNewValues(): void {
    const maxSteps = this.stepper.count + this.#limits.steps;
    const missing = new Set(this.chart.byId.keys());
    const values = new Map<string, Set<string>>();
    for (const node of this.nodes.values()) {
      const news = Object.entries(abstractOf(this.model, node.world.snapshot) as object).filter(([path, value]) => {
        const seen = values.get(`${node.configuration} ${path}`) ?? new Set();
        values.set(`${node.configuration} ${path}`, seen);
        return seen.size < this.#limits.perConfiguration && seen.size < seen.add(keyOf(value)).size;
      });
      if (missing.size === 0 || this.stepper.count >= maxSteps) return;
      for (const { taken } of news.length > 0 ? this.edgesOf(node) : (node.edges ?? []))
        for (const id of taken) missing.delete(id);
    }
  }

  nodeOf(world: World): GraphNode {
    const key = this.keyOf(world);
    const known = this.nodes.get(key);
    if (known !== undefined) return known;
    const node: GraphNode = { key, world, configuration: configurationOf(world) };
    this.nodes.set(key, node);
    return node;
  }

  edgesOf(node: GraphNode): readonly GraphEdge[] {
    // A sample depends on what ran before it, so the nodes that planning expands later are not sampled.
    if (node.edges !== undefined) return node.edges;
    this.#isExpanding = true;
    try {
      return (node.edges = this.#checking("never", () => this.#expand(node)));
    } finally {
      this.#isExpanding = false;
    }
  }

  keyOf(world: World): string {
    const { snapshot } = world;
    const { abstract } = this.model;
    const context = keyOf(
      abstractOf(this.model, snapshot),
      abstract === undefined
        ? {
            opaque: "name",
            notice: (path, what) => void this.notices.add(`context.${path} is ${what}: it counts by that name only`),
          }
        : { opaque: "refuse" },
    );
    const ids = [...world.timers].sort((a, b) => a.dueMs - b.dueMs || a.order - b.order).map(({ id }) => id);
    // Timers with one id can pile up without end, so only the first and the last of them count.
    const timers = ids.filter((id, at) => at === ids.indexOf(id) || at === ids.lastIndexOf(id));
    const history = Object.entries(
      snapshot.historyValue as Readonly<Record<string, readonly { readonly id: string }[]>>,
    ).map(([id, nodes]) => `${id}:${nodes.map((node) => node.id).join("+")}`);
    return [
      keyOf(snapshot.value),
      snapshot.status,
      context,
      timers.join(","),
      liveChildren(world)
        .map(({ id }) => id)
        .join(","),
      history.sort().join(","),
      ...(this.model.waits ?? []).filter((ms) => world.nowMs >= ms),
    ].join(" | ");
  }

  /** Returns the ids of the coverage items that a step covers. */
  itemsOf(before: World | null, input: Input | null, step: Step): string[] {
    return itemsOf(this.chart, before, input, step, this.cover.includes("effects"));
  }

  /** Applies an input to a world. If the step throws, the method records the failure and returns undefined. */
  take(world: World, input: Input): { readonly step: Step; readonly event: object | null } | undefined {
    if (this.#isExpanding) return this.#take(world, input);
    // Planning replays the same prefixes many times.
    const known = this.#steps.get(world) ?? new Map<string, ReturnType<Graph["take"]>>();
    this.#steps.set(world, known);
    if (!known.has(input.label)) known.set(input.label, this.#take(world, input));
    return known.get(input.label);
  }

  #take(world: World, input: Input): ReturnType<Graph["take"]> {
    try {
      const taken = this.inputs.take(this.stepper, world, input);
      if (taken !== undefined && taken.step.error !== null) {
        this.#fail(configurationOf(world), input.label, taken.step.error);
        return undefined;
      }
      return taken;
    } catch (thrown) {
      this.#fail(configurationOf(world), input.label, `the payload function threw: ${messageOf(thrown)}`);
      return undefined;
    }
  }

  #expand(node: GraphNode): GraphEdge[] {
    const edges: GraphEdge[] = [];
    for (const input of this.inputs.at(node.world)) {
      const taken = this.take(node.world, input);
      if (taken === undefined) continue;
      const { step } = taken;
      edges.push({
        input,
        toKey: this.nodeOf(step.world).key,
        items: this.itemsOf(node.world, input, step),
        taken: step.taken,
      });
    }
    return edges;
  }

  #fail(configuration: string, input: string, message: string): void {
    const key = `${input} ${message}`;
    const known = this.failures.get(key);
    if (known === undefined)
      this.failures.set(key, { configuration, input, message: withoutSecretData(message), times: 1 });
    else known.times += 1;
  }
}

/** Applies the model's `abstract` option to the context of a snapshot. */
export function abstractOf({ abstract, limits }: AnyModel, snapshot: AnyMachineSnapshot): unknown {
  const context = snapshot.context as unknown;
  if (abstract === undefined) return context;
  return typeof abstract === "function"
    ? abstract(context as never, snapshot)
    : project(context, abstract, limits?.number);
}

export function startsOf(model: AnyModel): [name: string, input: unknown][] {
  return model.inputs === undefined ? [["", model.input]] : Object.entries(model.inputs);
}

/** Returns the machine's input for the name of a start, to which stubs may have been added. */
export function inputOf(model: AnyModel, name: string): unknown {
  const inputs = new Map(startsOf(model));
  return inputs.get(inputs.has(name) ? name : parseStep(name, model, "start").case);
}
