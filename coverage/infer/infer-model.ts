/**
 * Infers a model from a machine alone: event payloads, actor outputs, the input, and the context fields that affect behaviour. The
 * search works like a coverage-guided fuzzer: it keeps each state that adds coverage, and continues from there.
 */
import type { AnyStateMachine } from "xstate";
import { readChart, type Chart, type Decisions } from "../chart.ts";
import { readsClock, outsideGuards, sourceOfGuard } from "./functions.ts";
import { stubCombinations, formatStubs, usesGuard } from "../plan/inputs.ts";
import { Cases, type Case } from "./inferred-cases.ts";
import { declaredFor } from "../plan/declared.ts";
import { configurationOf, criterionOf, isIn, item, itemsOf } from "../plan/items.ts";
import { UsageAnalysis, type SearchMove } from "./analyze-usage.ts";
import { defineModel, type Model, type ModelOptions } from "../model.ts";
import { attempt, recordingProxy, spy, useAt } from "./recording-proxy.ts";
import type { KeptTest } from "../plan/plan.ts";
import { RepeatableRandom, spread } from "../random.ts";
import { project, relevantPaths } from "./relevant-context.ts";
import { primitivePaths, type Samples } from "./samples.ts";
import { keyOf } from "../values.ts";
import { ContextTargets, type ContextTarget } from "./context-targets.ts";
import { liveChildren, nextDueMs, outcomeEvent, Stepper, type AnyEvent, type Step, type World } from "../world.ts";

export interface FindOptions {
  /** The source text of the machine's file. Constants that are declared outside the machine's functions become candidate values too. */
  readonly source?: string;
  /** Polled during the search. If it returns true, the search stops and returns what it has found. */
  readonly isOver?: () => boolean;
  /** The maximum number of steps to try. Default 25,000. */
  readonly steps?: number;
}

export interface Found {
  readonly model: Model;
  /** The number of steps that the search tried. */
  readonly steps: number;
  /** The input sequences that reached each covered item. Pass them as `PlanOptions.routes`. */
  readonly routes: readonly KeptTest[];
}

interface RouteStep {
  readonly move: SearchMove;
  readonly one: Case | null;
  readonly guards?: Decisions | undefined;
}

/** A state that the search has reached, with the inputs that lead to it. */
interface ReachedState {
  readonly world: World;
  readonly start: Case;
  readonly route: readonly RouteStep[];
}

const maxSteps = 25_000;
/** A phase of the search ends after this many steps without new coverage. */
const idleSteps = { narrow: 500, target: 200, wide: 4000 };
const perConfiguration = 40;
const maxTries = 160;
const entriesTriedAgain = 4;
const maxRounds = 4;
const maxWalks = 80;
const maxPasses = 4;
/** A wait of one year, which outlasts the expiry times that guards check. */
const yearMs = 31_536_000_000;
const searchesPerGoal = 4;
const maxRoute = 40;

/** @throws MachineFailure when the machine does not start with any input that was tried. */
export function findModel(machine: AnyStateMachine, options: FindOptions = {}): Found {
  return new ModelInference(machine, options).find();
}

class ModelInference {
  readonly #machine: AnyStateMachine;
  readonly #options: FindOptions;
  readonly #chart: Chart;
  readonly #stepper: Stepper;
  readonly #usage: UsageAnalysis;
  readonly #cases: Cases;
  readonly #random = new RepeatableRandom(1);
  readonly #covered = new Set<string>();
  readonly #goals: readonly string[];
  readonly #routes: ReachedState[] = [];
  /** The queue of states that added coverage. They are expanded before the states in `#queue`. */
  readonly #priorityQueue: ReachedState[] = [];
  readonly #queue: ReachedState[] = [];
  readonly #seen = new Set<string>();
  readonly #counts = new Map<string, number>();
  /** A sample of the reached states of each configuration. */
  readonly #known = new Map<string, ReachedState[]>();
  readonly #searches = new Map<string, number>();
  readonly #targets: ContextTargets;
  readonly #waits: readonly number[];
  /** The guards to stub: they depend on something outside the machine, and no payload gave both results. */
  #outside: readonly string[] = [];
  /**
   * The search phase. `narrow` tries the literals of guards, `target` tries payloads that set context values, and `wide` tries all
   * literals.
   */
  #phase: keyof typeof idleSteps = "narrow";
  #lastGain = 0;
  /** How many fields of the last payload were read in total (`#reads`), and how many of them by guards (`#guardReads`). */
  #reads = 0;
  #guardReads = 0;
  #paths: readonly string[] = [];
  #decidingSize = -1;

  constructor(machine: AnyStateMachine, options: FindOptions) {
    this.#machine = machine;
    this.#options = options;
    this.#chart = readChart(machine);
    const input = recordingProxy(new Map());
    this.#stepper = new Stepper(this.#chart, { ...defineModel(machine), input } as never);
    this.#usage = new UsageAnalysis(this.#chart, this.#stepper, options.source ?? "");
    this.#cases = new Cases(this.#usage);
    this.#targets = new ContextTargets(this.#chart, this.#usage, this.#cases, this.#random);
    const { transitions, guardOf } = this.#chart;
    const isTimed = transitions.some(({ id }) => readsClock(sourceOfGuard(guardOf(id), machine)));
    this.#waits = isTimed ? [yearMs] : [];
    this.#goals = this.#chart.transitions.flatMap(({ id, guarded }) => [
      item.transition(id),
      ...(guarded ? [item.guard(id, "", true), item.guard(id, "", false)] : []),
    ]);
  }

  find(): Found {
    this.#start();
    this.#expandQueued();
    this.#phase = "target";
    this.#reachAllTargets();
    this.#phase = "wide";
    for (const entries of this.#known.values()) this.#priorityQueue.push(...entries.slice(0, entriesTriedAgain));
    this.#expandQueued();
    this.#reachAllTargets();
    if (this.#randomWalks()) this.#expandQueued();
    while (this.#stubExternalGuards()) {
      for (const entry of [...this.#known.values()].flat()) this.#expand(entry);
      this.#expandQueued();
    }
    return this.#found();
  }

  /** Expands queued states until the queues are empty or coverage has stopped rising. */
  #expandQueued(): void {
    this.#lastGain = this.#stepper.count;
    while (!this.#isOver()) {
      const entry = this.#priorityQueue.shift() ?? this.#queue.shift();
      if (entry === undefined) break;
      this.#expand(entry);
    }
    this.#lastGain = this.#stepper.count;
  }

  /** Takes random walks with random payloads, to reach items that need a long sequence of steps. Returns whether coverage rose. */
  #randomWalks(): boolean {
    const starts = [...this.#known.values()].flatMap((entries) => entries.slice(0, 1));
    const { literals } = this.#usage;
    const before = this.#covered.size;
    for (let walk = 0; walk < maxWalks && starts.length > 0 && !this.#isDone(); walk += 1) {
      let at = this.#random.pick(starts);
      for (let tries = 0; tries < maxRoute && at.route.length < maxRoute; tries += 1) {
        const moves = this.#movesAt(at.world);
        if (moves.length === 0) break;
        const move = this.#random.pick(moves);
        let one: Case | null = null;
        if (move.kind !== "advance") {
          const template = this.#usage.templateOf(move.key);
          const place = template.places.length === 0 ? undefined : this.#random.pick(template.places);
          const samples = place === undefined ? [] : template.samplesFor(place, literals, []).slice(0, 24);
          one =
            place === undefined || samples.length === 0 || this.#random.below(3) === 0
              ? this.#random.pick(this.#cases.of(move.key))
              : this.#cases.draft(new Map([[place.path, this.#random.pick(samples)]]));
        }
        const step = this.#take(at.world, move, one);
        if (step === null || step.error !== null) continue;
        at = { world: step.world, start: at.start, route: [...at.route, { move, one }] };
        if (!this.#addCoverage(itemsOf(this.#chart, null, null, step))) continue;
        this.#add(at, true);
      }
    }
    return this.#covered.size > before;
  }

  /** As a last resort, stubs the guards that no payload controls because they call a service or a store. Returns whether any were added. */
  #stubExternalGuards(): boolean {
    const isOpen = (id: string): boolean =>
      [true, false].some((value) => !this.#covered.has(item.guard(id, "", value)));
    const added = outsideGuards(this.#chart, this.#options.source ?? "", isOpen).filter(
      (name) => !this.#outside.includes(name),
    );
    this.#outside = [...this.#outside, ...added];
    return added.length > 0;
  }

  #isOver(): boolean {
    const idle = this.#lastGain + idleSteps[this.#phase];
    if (this.#stepper.count >= Math.min(this.#options.steps ?? maxSteps, idle)) return true;
    return this.#isDone();
  }

  #isDone(): boolean {
    return this.#goals.every((goal) => this.#covered.has(goal)) || (this.#options.isOver?.() ?? false);
  }

  // ------------------------------------------------------------------------------------------------------------ starts

  #start(): void {
    const { context } = this.#machine.config as { readonly context?: unknown };
    const key = "input";
    if (typeof context === "function") {
      const made = attempt(() =>
        (context as (args: object) => unknown)({
          input: recordingProxy(this.#usage.usesOf(key)),
          spawn: () => ({}),
          self: {},
        }),
      );
      this.#usage.noteFlows(key, made);
    }
    const usual = this.#cases.usual(key);
    const first = this.#begin(usual);
    const template = this.#usage.templateOf(key);
    if (template.isEmpty) return;
    if (!first && this.#begin(this.#cases.draft(template.whole))) return;
    const literals = this.#usage.literals.slice(0, 30);
    for (const place of template.places) {
      for (const sample of template.samplesFor(place, literals, []).slice(0, 24)) {
        if (this.#begin(this.#cases.draft(new Map([[place.path, sample]])), first)) break;
      }
    }
  }

  /** Starts the machine with an input case. Returns whether it started and, if `isNewOnly` is set, also added coverage. */
  #begin(one: Case, isNewOnly = false): boolean {
    const step = this.#stepper.start(this.#cases.payload("input", one, {}));
    if (step.error !== null) return false;
    const gained = this.#addCoverage(itemsOf(this.#chart, null, null, step));
    if (!gained && isNewOnly) return false;
    this.#usage.initialContext = step.world.snapshot.context;
    this.#add({ world: step.world, start: one, route: [] }, gained);
    return true;
  }

  // ------------------------------------------------------------------------------------------------------------- steps

  #expand(entry: ReachedState): void {
    const { world } = entry;
    if (world.snapshot.status !== "active" || entry.route.length >= maxRoute) return;
    for (const move of this.#movesAt(world)) {
      if (this.#isOver()) return;
      if (move.kind === "advance") {
        this.#follow(entry, move, null);
        continue;
      }
      const declared = declaredFor(this.#chart, world, move.type).map(({ id }) => id);
      this.#usage.learn(world, move, declared);
      for (const one of this.#cases.of(move.key)) this.#follow(entry, move, one);
      const near = this.#chart.transitions.filter(({ id, event }) => event === "" || declared.includes(id));
      const names = this.#outside.filter((guard) => near.some((transition) => usesGuard(transition, guard)));
      for (const guards of stubCombinations(names)) this.#follow(entry, move, this.#cases.usual(move.key), guards);
      this.#search(entry, move, declared);
    }
  }

  #movesAt(world: World): SearchMove[] {
    const types = new Set(this.#chart.transitions.map(({ event }) => event));
    const moves: SearchMove[] = [];
    for (const type of types) {
      if (type === "" || type.startsWith("xstate.")) continue;
      const sent = type === "*" ? "anything" : type.endsWith(".*") ? `${type.slice(0, -1)}anything` : type;
      if (declaredFor(this.#chart, world, sent).length > 0)
        moves.push({ kind: "send", key: sent, type: sent, child: "" });
    }
    for (const { id, src } of liveChildren(world)) {
      const name = this.#chart.actors.get(id) ?? (src in this.#machine.implementations.actors ? src : id);
      for (const kind of ["done", "error"] as const) {
        const type = `xstate.${kind}.actor.${id}`;
        if (declaredFor(this.#chart, world, type).length > 0)
          moves.push({ kind, key: `${kind} ${name}`, type, child: id });
      }
      const type = `xstate.snapshot.${id}`;
      if (types.has(type)) moves.push({ kind: "snapshot", key: `snapshot ${name}`, type, child: id });
    }
    if (nextDueMs(world) !== null) moves.push({ kind: "advance", key: "", type: "", child: "" });
    else for (const ms of this.#waits) moves.push({ kind: "advance", key: "", type: "", child: "", ms });
    return moves;
  }

  /** Takes one step from a reached state and queues the result. Returns whether the step added coverage. */
  #follow(entry: ReachedState, move: SearchMove, one: Case | null, guards?: Decisions): boolean {
    const step = this.#stepper.decided(guards, () => this.#take(entry.world, move, one));
    if (step === null || step.error !== null) return false;
    const gained = this.#addCoverage(itemsOf(this.#chart, null, null, step));
    this.#add({ world: step.world, start: entry.start, route: [...entry.route, { move, one, guards }] }, gained);
    return gained;
  }

  /** Takes one step. If `isWatched` is set, payload fields that the machine reads are added to the payload's template. */
  #take(world: World, move: SearchMove, one: Case | null, isWatched = false): Step | null {
    if (move.kind === "advance")
      return move.ms === undefined ? this.#stepper.advance(world) : this.#stepper.wait(world, move.ms);
    const { context } = world.snapshot;
    const event =
      move.kind === "send"
        ? this.#cases.eventOf(move, one as Case, context)
        : outcomeEvent(move.child, this.#cases.outcomeOf(move, one as Case, context));
    if (event === undefined) return null;
    const uses = this.#usage.usesOf(move.key);
    const note = (path: string): void => {
      this.#reads += 1;
      if (this.#chart.isInGuard) this.#guardReads += 1;
      if (!/^(type|actorId)$|\.(stack|cause)$/.test(path)) useAt(uses, path);
    };
    const sent = isWatched ? (spy(event, note) as AnyEvent) : event;
    if (move.kind === "send") return this.#stepper.send(world, sent);
    return this.#stepper.settled(world, move.child, sent, move.kind !== "snapshot");
  }

  #isTriedEnough(what: string, times: number): boolean {
    const before = this.#searches.get(what) ?? 0;
    this.#searches.set(what, before + 1);
    return before >= times;
  }

  #addCoverage(items: readonly string[]): boolean {
    const before = this.#covered.size;
    for (const id of items) if (["states", "transitions", "guards"].includes(criterionOf(id))) this.#covered.add(id);
    if (this.#covered.size === before) return false;
    this.#lastGain = this.#stepper.count;
    return true;
  }

  #add(entry: ReachedState, isNew: boolean): void {
    const { world } = entry;
    if (isNew) this.#routes.push(entry);
    const configuration = configurationOf(world);
    const key = `${configuration} ${this.#keyOf(world)}`;
    if (this.#seen.has(key) && !isNew) return;
    this.#seen.add(key);
    const count = this.#counts.get(configuration) ?? 0;
    if (count >= perConfiguration && !isNew) return;
    this.#counts.set(configuration, count + 1);
    this.#known.set(configuration, [...(this.#known.get(configuration) ?? []), entry]);
    (isNew ? this.#priorityQueue : this.#queue).push(entry);
  }

  #keyOf(world: World): string {
    const { deciding } = this.#usage;
    if (deciding.size !== this.#decidingSize) {
      this.#decidingSize = deciding.size;
      this.#paths = relevantPaths(this.#machine, deciding);
    }
    const timers = [...world.timers].sort((a, b) => a.dueMs - b.dueMs).map(({ id }) => id);
    const children = liveChildren(world).map(({ id }) => id);
    const waited = this.#waits.filter((ms) => world.nowMs >= ms).length;
    return keyOf(
      [project(world.snapshot.context, this.#paths, this.#usage.largest), timers, children.slice(0, 4), waited],
      {
        opaque: "name",
      },
    );
  }

  // ---------------------------------------------------------------------------------------------------------- payloads

  #openGoals(ids: readonly string[]): string[] {
    return ids.filter((id) => {
      const guarded = this.#chart.byId.get(id)?.guarded ?? false;
      const goals = [item.transition(id), ...(guarded ? [item.guard(id, "", true), item.guard(id, "", false)] : [])];
      return goals.some((goal) => !this.#covered.has(goal));
    });
  }

  /** Tries other payloads for an event that has an untaken transition, or a guard with only one observed result. */
  #search(entry: ReachedState, move: SearchMove, declared: readonly string[]): void {
    const uses = this.#usage.usesOf(move.key);
    for (let size = -1, rounds = 0; size !== uses.size && rounds < 4; rounds += 1) {
      size = uses.size;
      this.#searchOnce(entry, move, declared);
    }
  }

  #searchOnce(entry: ReachedState, move: SearchMove, declared: readonly string[]): void {
    const template = this.#usage.templateOf(move.key);
    this.#guardReads = 0;
    const usual = this.#take(entry.world, move, this.#cases.usual(move.key), true);
    // Eventless transitions in the same step can depend on the payload too.
    const next = (usual?.outcomes ?? []).map(({ transition }) => transition).filter((id) => !declared.includes(id));
    // If no guard reads the payload, every payload selects the same transition.
    const goals = [...new Set([...(usual === null || this.#guardReads > 0 ? declared : []), ...next])];
    const open = this.#openGoals(goals);
    if (template.isEmpty || open.length === 0) return;
    const inContext = primitivePaths(entry.world.snapshot.context);
    const goal = `${this.#phase} ${move.key} ${open.join(" ")} ${this.#usage.usesOf(move.key).size}`;
    if (this.#isTriedEnough(goal, 12) || this.#isTriedEnough(`${goal} ${inContext.join(" ")}`, searchesPerGoal)) return;
    const literals = this.#usage.literalsFor(open, this.#phase === "wide");
    // Lists are varied last, because an empty list satisfies any `every` check but is useless for later steps.
    const places = template.places.toSorted((a, b) => Number(a.kind === "list") - Number(b.kind === "list"));
    const pools = places.map((place) => ({ place, samples: template.samplesFor(place, literals, inContext) }));
    let best: Samples = new Map();
    let maxReads = 0;
    const tryOut = (samples: Samples): void => {
      const draft = this.#cases.draft(samples);
      this.#reads = 0;
      const step = this.#take(entry.world, move, draft, true);
      // A guard reads further fields once its earlier checks pass, so the payload with the most reads is the most promising.
      if (this.#reads > maxReads) {
        best = samples;
        maxReads = this.#reads;
      }
      if (step === null || step.error !== null) return;
      if (!this.#addCoverage(itemsOf(this.#chart, null, null, step))) return;
      const one = this.#cases.keep(move.key, draft);
      const again = this.#take(entry.world, move, one);
      if (again === null || again.error !== null) return;
      this.#add({ world: again.world, start: entry.start, route: [...entry.route, { move, one }] }, true);
    };
    const isOpen = (): boolean => !this.#isOver() && this.#openGoals(goals).length > 0;
    for (let before = -1, passes = 0; before < maxReads && passes < maxPasses; passes += 1) {
      before = maxReads;
      const base = best;
      for (const { place, samples } of pools)
        for (const sample of samples) if (isOpen()) tryOut(new Map([...base, [place.path, sample]]));
    }
    const wide = pools.filter(({ samples }) => samples.length > 0);
    for (let tries = 0; tries < maxTries && wide.length > 1 && isOpen(); tries += 1) {
      // Mutate the most promising payload, or occasionally a payload that has added coverage.
      const before = tries % 4 === 0 ? this.#random.pick(this.#cases.of(move.key)).samples : best;
      const changed = Array.from({ length: 1 + this.#random.below(2) }, () => this.#random.pick(wide));
      tryOut(
        new Map([...before, ...changed.map(({ place, samples }) => [place.path, this.#random.pick(samples)] as const)]),
      );
    }
  }

  // ----------------------------------------------------------------------------------------------------------- targets

  #reachAllTargets(): void {
    for (let round = 0; round < maxRounds && this.#reachTargets(); round += 1);
  }

  /**
   * Handles transitions whose guards depend on the context: finds suitable context values, sends events that assign them, and
   * continues the search from there. Returns whether any such event was accepted.
   */
  #reachTargets(): boolean {
    let isMoving = false;
    for (const transition of this.#chart.transitions) {
      const { id, guarded, source, index } = transition;
      for (const value of [true, false]) {
        const goal = value ? item.transition(id) : item.guard(id, "", false);
        if ((!guarded && (!value || index === 0)) || this.#covered.has(goal) || this.#isOver()) continue;
        const known = [...this.#known.values()].flat();
        const inside = known.filter(({ world }) => isIn(world, source));
        // A transient state never appears among the reached states, so all reached states are used in that case.
        for (const entry of spread(inside.length > 0 ? inside : known, 3)) {
          if (this.#isTriedEnough(`target ${goal} ${this.#keyOf(entry.world)}`, 1)) continue;
          const targets = this.#targets.find(entry.world, transition, value);
          if (targets.filter((target) => this.#reachTarget(target)).length === 0) continue;
          isMoving = true;
          this.#expandQueued();
          break;
        }
      }
    }
    return isMoving;
  }

  /** Builds payloads that assign the target's values, and sends them in sequence from a sample of the reached states. */
  #reachTarget(target: ContextTarget): boolean {
    return this.#targets.payloadsFor(target).filter((payloads) => this.#reachWith(payloads)).length > 0;
  }

  #reachWith(payloads: readonly { readonly key: string; readonly samples: Samples }[]): boolean {
    const wanted = payloads.map(({ key, samples }) => ({ key, one: this.#cases.draft(samples) }));
    for (const { key, one } of wanted) if (key === "input") this.#begin(one);
    let isGranted = false;
    for (const entry of spread([...this.#known.values()].flat(), 60)) {
      let at = entry;
      const left = new Set(wanted);
      for (let isMoving = true; isMoving;) {
        isMoving = false;
        for (const want of left) {
          const move = this.#movesAt(at.world).find(({ key }) => key === want.key);
          const step = move === undefined ? null : this.#take(at.world, move, want.one);
          if (move === undefined || step === null || step.error !== null) continue;
          const gained = this.#addCoverage(itemsOf(this.#chart, null, null, step));
          at = { world: step.world, start: at.start, route: [...at.route, { move, one: want.one }] };
          this.#add(at, gained);
          left.delete(want);
          isMoving = true;
          isGranted = true;
        }
      }
      if (left.size === 0) this.#priorityQueue.push(at);
    }
    return isGranted;
  }

  // ------------------------------------------------------------------------------------------------------------ result

  #found(): Found {
    for (const { start, route } of this.#routes) {
      this.#cases.keep("input", start);
      for (const { move, one } of route) if (one !== null) this.#cases.keep(move.key, one);
    }
    const used = new Set(
      this.#routes.flatMap(({ start, route }) => [start, ...route.flatMap(({ one }) => (one === null ? [] : [one]))]),
    );
    const parts = this.#cases.parts(used);
    const paths = relevantPaths(this.#machine, this.#usage.deciding);
    const options: ModelOptions<AnyStateMachine> = {
      ...(parts as ModelOptions<AnyStateMachine>),
      ...(this.#waits.length === 0 ? {} : { waits: this.#waits }),
      ...(this.#outside.length === 0 ? {} : { outsideGuards: this.#outside }),
      abstract: paths,
      cover: ["states", "transitions", "guards", "effects"],
      limits: { states: 1000, perConfiguration, steps: 8000, number: this.#usage.largest },
    };
    const routes = this.#routes.map(({ start, route }) => ({
      start: this.#cases.startName(start),
      labels: route.map(({ move, one, guards = {} }) => `${this.#cases.labelOf(move, one)}${formatStubs(guards)}`),
    }));
    return { model: defineModel(this.#machine, options), steps: this.#stepper.count, routes };
  }
}
