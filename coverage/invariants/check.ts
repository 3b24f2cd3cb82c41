/** Searches the sequences of a model's inputs for one that breaks an invariant, and shrinks it. */
import { definedFields } from "#common/options";
import { frozenUses } from "../freeze.ts";
import { nodesAround, type SourceFile } from "../infer/source-file.ts";
import type { AnyModel } from "../model.ts";
import { declaredFor } from "../plan/declared.ts";
import { defaultLimits, Graph } from "../plan/explore.ts";
import { type InvariantCheck, type KeptTest, type Violation, Walk } from "../plan/plan.ts";
import { failureOf, type Invariant } from "./evaluate.ts";
import { Frontier, type Visit } from "./frontier.ts";
import { outsideReads, startsRace } from "./unseen.ts";

export interface CheckOptions {
  /** The sequences of the search for payloads. With any, the model counts as inferred. */
  readonly routes?: readonly KeptTest[] | undefined;
  readonly onProgress?: ((progress: { readonly steps: number }) => void) | undefined;
  readonly isOver?: () => boolean;
  /** The file that declares the machine. */
  readonly file?: SourceFile;
}

/** The limits of an inferred model are meant for its coarse abstraction, and this search has none. */
const inferredFactor = 10;
const nearSteps = 1000;
const maxShrinkSteps = 50_000;
const maxReplays = 20;

/** @throws MachineFailure when the machine does not start. */
export function checkInvariants(model: AnyModel, options: CheckOptions = {}): InvariantCheck {
  return new Checker(model, options).run();
}

class Checker {
  readonly #options: CheckOptions;
  readonly #graph: Graph;
  readonly #frontier: Frontier;
  readonly #isInferred: boolean;
  readonly #open: Map<string, Invariant>;
  readonly #violations: Violation[] = [];
  readonly #gaps = new Set<string>();
  readonly #replays = new Map<string, number>();
  readonly #usesBefore = frozenUses();

  constructor(model: AnyModel, options: CheckOptions) {
    this.#options = options;
    this.#isInferred = (options.routes?.length ?? 0) > 0;
    this.#graph = new Graph({ ...model, abstract: [] }, []);
    this.#frontier = new Frontier(this.#graph, model);
    this.#open = new Map(Object.entries(model.invariants ?? {}));
  }

  run(): InvariantCheck {
    const { routes = [], file = { text: "" } } = this.#options;
    const { steps, states } = { ...defaultLimits, ...definedFields(this.#graph.model.limits) };
    const factor = this.#isInferred ? inferredFactor : 1;
    for (const { name } of this.#graph.starts) this.#follow({ start: name, labels: [] });
    // The states near the start come first, because a route may be a detour that no shrinking removes.
    if (this.#isInferred) this.#explore(nearSteps, states * factor);
    for (const route of routes) this.#follow(route);
    this.#explore(steps * factor, states * factor);
    if (this.#open.size > 0 && this.#frontier.take() !== undefined)
      this.#gaps.add("it stopped at its limit, which --effort raises");
    const gaps = this.#gaps;
    const [failure] = this.#graph.failures.values();
    if (failure !== undefined) gaps.add(`some steps throw, such as ${failure.input} (${failure.message})`);
    if (frozenUses() > this.#usesBefore) gaps.add("the machine reads the clock or random numbers");
    if (this.#frontier.hasHiddenState) gaps.add("the context holds functions or instances of classes");
    const { model, chart } = this.#graph;
    for (const gap of outsideReads(model, chart, nodesAround(file))) gaps.add(gap);
    return {
      violations: this.#violations,
      unbroken: [...this.#open.keys()],
      exhaustive: gaps.size === 0 && this.#open.size > 0,
      states: this.#frontier.visits.size,
      depth: this.#frontier.completeDepth(),
      gaps: [...gaps],
      isInferred: this.#isInferred,
    };
  }

  /** A sequence with a stub may be impossible, so it counts only if the user has listed that guard in the model. */
  #isGuessed(label: string): boolean {
    if (!this.#isInferred || this.#graph.inputs.stubsOf(label).guards === undefined) return false;
    this.#gaps.add("what lies behind stubbed guards is checked only with a model that lists them in outsideGuards");
    return true;
  }

  #follow({ start, labels }: KeptTest): void {
    const first = this.#graph.starts.find(({ name }) => name === start);
    if (first === undefined || this.#isGuessed(start)) return;
    let visit: Visit = { world: first.step.world, parent: null, label: start };
    this.#arrive(visit);
    for (const label of labels) {
      const input = this.#isGuessed(label) ? undefined : this.#graph.inputs.named(visit.world, label);
      const world = input && this.#graph.take(visit.world, input)?.step.world;
      if (world === undefined) return;
      visit = { world, parent: visit, label };
      this.#arrive(visit);
    }
  }

  #explore(maxSteps: number, maxStates: number): void {
    const { stepper, inputs, chart } = this.#graph;
    const { onProgress, isOver } = this.#options;
    let taken = 0;
    while (taken < maxSteps && this.#frontier.visits.size < maxStates && this.#open.size > 0 && !isOver?.()) {
      const from = this.#frontier.take();
      if (from === undefined) return;
      onProgress?.({ steps: stepper.count });
      const next = new Set<Visit>();
      for (const input of inputs.at(from.world)) {
        const isIgnored = input.kind === "send" && declaredFor(chart, from.world, input.type).length === 0;
        // XState also tries the eventless transitions after an event that no state handles.
        if ((isIgnored && declaredFor(chart, from.world, "").length === 0) || this.#isGuessed(input.label)) continue;
        taken += 1;
        const world = this.#graph.take(from.world, input)?.step.world;
        if (world === undefined) continue;
        if (input.kind !== "advance" && startsRace(from.world, world))
          this.#gaps.add(
            "an event starts a timer while another one runs, and their order can depend on when it is sent",
          );
        next.add(this.#arrive({ world, parent: from, label: input.label }));
      }
      from.next = [...next];
    }
  }

  #arrive(visit: Visit): Visit {
    for (const [name, invariant] of this.#open) {
      const replays = this.#replays.get(name) ?? 0;
      if (replays >= maxReplays || failureOf(invariant, visit.world) === undefined) continue;
      this.#replays.set(name, replays + 1);
      const route: string[] = [];
      for (let at: Visit | null = visit; at !== null; at = at.parent) route.push(at.label);
      const [start = "", ...labels] = route.reverse();
      const found = this.#replay(name, start, labels);
      if (found === undefined) this.#gaps.add(`"${name}" has failed, but not when the sequence was repeated`);
      else {
        this.#violations.push(this.#shrunk(found));
        this.#open.delete(name);
      }
    }
    return this.#frontier.add(visit);
  }

  /** Starts the machine anew, and takes the steps that are possible until the invariant fails. */
  #replay(invariant: string, name: string, labels: readonly string[]): Violation | undefined {
    const start = this.#graph.starts.find((one) => one.name === name);
    if (start === undefined) return undefined;
    const step = this.#graph.stepper.start(start.input, name);
    if (step.error !== null) return undefined;
    const walk = new Walk(this.#graph, { ...start, step });
    for (const label of [null, ...labels]) {
      if (label !== null && !walk.takeNamed(label)) continue;
      const message = failureOf(this.#open.get(invariant) as Invariant, walk.world);
      if (message !== undefined) return { invariant, message, test: walk.test() };
    }
    return undefined;
  }

  /** Removes ever smaller groups of steps, and then prefers each event's default payload. */
  #shrunk(found: Violation): Violation {
    const { stepper, inputs } = this.#graph;
    const limit = stepper.count + maxShrinkSteps;
    let best = found;
    const tryChange = (at: number, count: number, ...others: string[]): boolean => {
      if (stepper.count >= limit) return false;
      const labels = best.test.steps.map(({ label }) => label).toSpliced(at, count, ...others);
      const again = this.#replay(found.invariant, found.test.start, labels);
      best = again ?? best;
      return again !== undefined;
    };
    for (let length = Infinity; best.test.steps.length < length;) {
      length = best.test.steps.length;
      for (let size = length - 1; size > 0; size = size > 8 ? Math.ceil(size / 2) : size - 1)
        for (let at = 0; at + size <= best.test.steps.length;) if (!tryChange(at, size)) at += size > 8 ? size : 1;
      for (const [at, step] of best.test.steps.entries()) {
        const plain = step.kind === "send" ? step.event.type : inputs.stubsOf(step.label).base;
        if (plain !== step.label) tryChange(at, 1, plain);
      }
    }
    return best;
  }
}
