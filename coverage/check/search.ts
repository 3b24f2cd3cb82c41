/** Searches the sequences of a model's inputs for crashes, dead ends and violations of its rules. */
import { definedFields } from "#common/options";
import type { Fault } from "./finding.ts";
import { checkGoal } from "./goals.ts";
import { Judge } from "./judge.ts";
import { movedDate } from "./moved-dates.ts";
import { unknownStates } from "./state-names.ts";
import { brokenRule, deadEnd, failedStep, isRejection, keyOfRule, reasonOf } from "./symptoms.ts";
import { Witnesses } from "./witnesses.ts";
import { frozenUses } from "../engine/freeze.ts";
import type { SourceFile } from "../infer/source-file.ts";
import type { AnyModel } from "../engine/model.ts";
import { defaultLimits, Graph } from "../plan/explore.ts";
import { type KeptTest, pauseAt } from "../engine/inputs.ts";
import { configurationOf } from "../engine/items.ts";
import type { InvariantCheck } from "../plan/plan.ts";
import { withoutSecretData } from "../engine/secrets.ts";
import { Frontier, type Visit } from "./frontier.ts";
import { type Move, Moves, type Start } from "./moves.ts";
import { endOf, isCrash, listRules, type Rule } from "./rules.ts";
import { isOutgrown, sizeGap } from "../engine/size.ts";
import { defaultCase, formatStubs, specOf } from "../engine/step.ts";
import type { Arrival } from "./trail.ts";
import { hasGuesses, outsideReads, sharedStubs, startsRace, untaken } from "./unseen.ts";
import { IdleRules } from "./idle-rules.ts";
import { NeverTaken } from "./never-taken.ts";
import { type Reach, reachOf } from "./reach.ts";
import { checkStuckStates } from "./stuck-states.ts";

export interface CheckOptions {
  /** The sequences of the search for payloads. With any, the model counts as inferred. */
  readonly routes?: readonly KeptTest[] | undefined;
  readonly onProgress?: ((progress: { readonly steps: number }) => void) | undefined;
  readonly isOver?: (() => boolean) | undefined;
  /** The file that declares the machine. */
  readonly file?: SourceFile;
  /** The steps to take if no rule is left to break. Default: 2,000. */
  readonly plainSteps?: number;
  /** The budget of size, as `sizeOf` measures it, if no rule is left to break. Default: 1,000 for each plain step. */
  readonly plainSize?: number;
}

export interface SearchResult {
  readonly rules: InvariantCheck;
  readonly faults: readonly Fault[];
  readonly reach: Reach;
  /** The transitions of reached states that no step took. The report of `coverage` has its own list of those. */
  readonly neverTaken: readonly Fault[];
}

/** The limits of an inferred model are meant for its coarse abstraction, and this search has none. */
const inferredFactor = 10;
const nearSteps = 1000;
const defaultPlainSteps = 2000;
/** The budget of size grows by this much with each plain step, or with each state that a search for rules may hold. */
const meanSize = 1000;
/** The states near the start get this share of the budget of size on top. */
const nearShare = 0.25;
/** A value that doubles is followed up to this share of the budget of size, which leaves some for the other states. */
const stateShare = 0.01;
/** The second phase, with guessed stubs and late events, gets this share of the limits on top. */
const laterShare = 0.5;

/** @throws MachineFailure when the machine does not start. */
export function searchFaults(model: AnyModel, options: CheckOptions = {}): SearchResult {
  return new Checker(model, options).run();
}

/** A step of the routes. Those that begin with the same steps share them. */
interface Followed {
  readonly visit: Visit;
  readonly hasFailed: boolean;
  readonly next: Map<string, Followed>;
}

class Checker {
  readonly model: AnyModel;
  readonly moves: Moves;
  readonly frontier: Frontier;
  readonly judge: Judge;
  readonly witnesses: Witnesses;
  /** The budget of size while a rule is left to break. */
  readonly ruleSize: number;
  readonly #plainSize: number;
  readonly #limits: { readonly steps: number; readonly states: number };
  readonly #options: CheckOptions;
  readonly #graph: Graph;
  readonly #isInferred: boolean;
  readonly #rules: readonly Rule[];
  /** The starts of the routes that were followed, by their names. */
  readonly #followed = new Map<string, Followed>();
  readonly #taken = new Set<string>();
  readonly #visited = new Set<string>();
  /** The ids of the transitions whose guard has passed. */
  readonly #passed = new Set<string>();
  readonly #idle: IdleRules;
  readonly #neverTaken: NeverTaken;
  readonly #usesBefore = frozenUses();
  /** The work of the second phase. It waits, so that each state is first reached in its most convincing way. */
  readonly #postponed: (() => void)[] = [];
  #isSecondPhase = false;
  /** Whether the latest part of the search has ended at its budget of size. */
  #isSpent = false;
  #firstFailure: string | undefined;

  constructor(model: AnyModel, options: CheckOptions) {
    this.model = model;
    this.#options = options;
    this.#isInferred = (options.routes?.length ?? 0) > 0;
    const limits = { ...defaultLimits, ...definedFields(model.limits) };
    const factor = this.#isInferred ? inferredFactor : 1;
    this.#limits = { steps: limits.steps * factor, states: limits.states * factor };
    this.#plainSize = options.plainSize ?? (options.plainSteps ?? defaultPlainSteps) * meanSize;
    this.ruleSize = Math.max(this.#plainSize, this.#limits.states * meanSize);
    this.#graph = new Graph({ ...model, abstract: [] }, []);
    this.#rules = listRules(model);
    this.#idle = new IdleRules(this.#rules);
    this.#neverTaken = new NeverTaken(this.#graph.chart);
    this.moves = new Moves(this.#graph);
    this.frontier = new Frontier(this.#graph, model);
    this.judge = new Judge(this.#graph, options.file ?? { text: "" }, this.#isInferred);
    this.witnesses = new Witnesses(
      this.moves,
      this.judge,
      this.#isInferred,
      this.#rules.length > 0 ? this.ruleSize : this.#plainSize,
    );
  }

  run(): SearchResult {
    const { routes = [] } = this.#options;
    const { steps, states } = this.#limits;
    const starts = this.moves.starts();
    const follow = (list: readonly KeptTest[]): void => {
      for (const { start, labels } of list)
        this.#follow(
          starts.find(({ name }) => name === start),
          labels,
        );
    };
    const empty = starts.map(({ name }) => ({ start: name, labels: [] }));
    follow(empty);
    // The states near the start come first, because a route may be a detour that no shrinking removes.
    if (this.#isInferred) this.#explore(nearSteps, states, nearShare);
    follow(routes);
    this.#explore(steps, states, 1);
    const stubbed = [...empty, ...routes].filter(({ start, labels }) =>
      [start, ...labels].some((label) => this.#mustWait(label)),
    );
    this.#isSecondPhase = true;
    follow(stubbed);
    if (stubbed.length + this.#postponed.length > 0)
      this.#explore(steps * laterShare, states * (1 + laterShare), laterShare);
    for (const rule of this.#rules)
      if (rule.kind === "always-reachable") checkGoal(rule, this, steps, () => this.#isOver());
    checkStuckStates(this, () => this.#isOver());
    return this.#result();
  }

  #result(): SearchResult {
    const { model, chart } = this.#graph;
    const { gaps } = this.moves;
    const { faults, violations } = this.witnesses;
    const worlds = new Map([...this.frontier.visits.values()].map(({ world }) => [configurationOf(world), world]));
    const misnamed = this.#rules.flatMap((rule) => unknownStates(chart, rule, [...worlds.values()]));
    const unbroken = this.#rules.filter((rule) => !violations.has(keyOfRule(rule)));
    if (this.frontier.take() !== undefined || this.#postponed.length > 0)
      gaps.add(this.#isSpent ? sizeGap : "it stopped at its limit, which --effort raises");
    if (this.#firstFailure !== undefined) gaps.add(`some steps throw, such as ${this.#firstFailure}`);
    if (frozenUses() > this.#usesBefore + this.witnesses.clockUses)
      gaps.add("the machine reads the clock or random numbers");
    if (this.frontier.hasHiddenState) gaps.add("the context holds functions or instances of classes");
    if (this.#isInferred && hasGuesses(model, chart)) gaps.add("the payloads are guessed, and no others were tried");
    const outside = outsideReads(model, chart, this.judge.isOutside);
    for (const gap of [...(outside.length > 0 ? outside : untaken(model, chart, this.#taken)), ...sharedStubs(model)])
      gaps.add(gap);
    for (const { message } of misnamed) gaps.add(message);
    for (const rule of unbroken) if (faults.has(keyOfRule(rule))) gaps.add(`"${rule.name}" has a possible violation`);
    const rules = {
      violations: [...violations.values()],
      unbroken: unbroken.map(({ name }) => name),
      exhaustive: gaps.size === 0 && unbroken.length > 0,
      states: this.frontier.visits.size,
      depth: this.frontier.completeDepth(),
      gaps: [...gaps],
      isInferred: this.#isInferred,
    };
    const found = [...faults.values(), ...misnamed];
    const idle = this.#rules
      .filter(({ name }) => !found.some(({ subject }) => subject.rule === name))
      .flatMap((rule) => this.#idle.faultsOf(rule, chart));
    return {
      rules,
      faults: [...found, ...idle],
      reach: reachOf(chart, this.#visited, this.#passed),
      neverTaken: this.#neverTaken.faults(this.#visited, found),
    };
  }

  #isOver(): boolean {
    this.#options.onProgress?.({ steps: this.#graph.stepper.count });
    return this.#options.isOver?.() ?? false;
  }

  #hasStub(label: string): boolean {
    return this.model.outsideGuards !== undefined && this.#graph.inputs.parse(label).guards !== undefined;
  }

  /** A sequence with a stub may be impossible, unless the owner has listed that guard in the model. */
  #mustWait(label: string): boolean {
    return this.#isInferred && !this.#isSecondPhase && this.#hasStub(label);
  }

  #follow(start: Start | undefined, labels: readonly string[]): void {
    if (start === undefined || this.#mustWait(start.name)) return;
    const { name, step } = start;
    const isVaried = name !== "" && name !== defaultCase;
    const first: Visit = { world: step.world, parent: null, label: name, isStubbed: this.#hasStub(name), isVaried };
    let at = this.#followed.get(name);
    if (at === undefined) this.#followed.set(name, (at = this.#arriveFirst(first, { step })));
    for (const label of labels) {
      if (at.hasFailed || this.#mustWait(label)) return;
      let next: Followed | undefined = at.next.get(label);
      if (next === undefined) {
        const input = this.#graph.inputs.named(at.visit.world, label);
        const move = input && this.moves.take(at.visit.world, input);
        if (move === undefined) return;
        at.next.set(label, (next = this.#arriveFirst(visitAfter(at.visit, move), move)));
      }
      at = next;
    }
  }

  #arriveFirst(visit: Visit, arrival: Arrival): Followed {
    const hasFailed = arrival.step.error !== null;
    this.#examine(visit, arrival);
    if (!hasFailed) this.frontier.add(visit);
    return { visit, hasFailed, next: new Map() };
  }

  /** @param share the share of the budget of size */
  #explore(maxSteps: number, maxStates: number, share: number): void {
    const { plainSteps = defaultPlainSteps } = this.#options;
    const isOpen = (rule: Rule): boolean => !this.witnesses.violations.has(keyOfRule(rule));
    const isPlainSpent = this.moves.budget(this.#plainSize * share);
    const isRuleSpent = this.moves.budget(this.ruleSize * share);
    let taken = 0;
    while (taken < maxSteps && this.frontier.visits.size < maxStates && !this.#isOver()) {
      const hasOpenRule = this.#rules.some(isOpen);
      if (taken >= plainSteps * (this.#isSecondPhase ? laterShare : 1) && !hasOpenRule) return;
      this.#isSpent = hasOpenRule ? isRuleSpent() : isPlainSpent();
      if (this.#isSpent) return;
      const work = this.#isSecondPhase ? this.#postponed.shift() : undefined;
      work?.();
      const maxGrowth = (hasOpenRule ? this.ruleSize : this.#plainSize) * stateShare;
      const from = this.frontier.take();
      if (from === undefined) {
        if (work === undefined) return;
      } else if (from.parent !== null && isOutgrown(from.parent.world, from.world, maxGrowth))
        this.moves.gaps.add(sizeGap);
      else taken += this.#expand(from);
    }
  }

  /** Takes every move from a state, and returns their number. */
  #expand(from: Visit): number {
    const { chart } = this.#graph;
    const all = this.moves.from(from.world, this.model.stepInvariants !== undefined);
    from.next = [];
    const waiting = all.filter(({ input }) => this.#mustWait(input.label));
    for (const move of all) if (!waiting.includes(move)) this.#arrive(from, move);
    const inputs = waiting.map(({ input }) => input);
    if (all.some(({ input, step }) => input.kind !== "advance" && startsRace(from.world, step.world))) {
      this.moves.gaps.add(
        "an event starts a timer while another one runs, and their order can depend on when it is sent",
      );
      const pause = pauseAt(from.world);
      if (pause !== undefined && from.isLate !== true) inputs.push(pause);
    }
    from.postponed = inputs.length;
    if (inputs.length > 0)
      this.#postponed.push(() => {
        for (const move of inputs.flatMap((input) => this.moves.take(from.world, input) ?? []))
          this.#arrive(from, move);
        from.postponed = 0;
      });
    const stuck = deadEnd(chart, from.world, all);
    const isThere = ({ step }: Arrival): boolean =>
      step.error === null && configurationOf(step.world) === configurationOf(from.world);
    if (stuck !== undefined)
      this.witnesses.offer(from, stuck, (arrival) =>
        isThere(arrival) ? deadEnd(chart, arrival.step.world, this.moves.from(arrival.step.world)) : undefined,
      );
    return all.length - waiting.length;
  }

  #arrive(from: Visit, move: Move): void {
    const { step, input } = move;
    const visit = visitAfter(from, move);
    this.#examine(visit, move);
    if (input.kind === "advance" && (step.rests?.length ?? 0) > 1)
      this.moves.gaps.add("several events fall due at one time, and no input was tried between them");
    const isIgnored = input.kind === "send" && step.taken.length === 0 && step.mutated?.length === 0;
    if (isCrash(step) || (step.error === null && !isIgnored)) from.next?.push(this.frontier.add(visit));
  }

  #examine(visit: Visit, arrival: Arrival): void {
    const { chart } = this.#graph;
    const { taken, error, visited, outcomes } = arrival.step;
    for (const id of taken) this.#taken.add(id);
    for (const path of visited) this.#visited.add(path);
    for (const { transition, condition, value } of outcomes)
      if (value && condition === "") this.#passed.add(transition);
    this.#idle.observe(arrival);
    this.#neverTaken.observe(arrival);
    if (error !== null && !isRejection(arrival))
      this.#firstFailure ??= `${withoutSecretData(visit.label) || "the start"} (${reasonOf(arrival.step)})`;
    const failed = failedStep(chart, arrival);
    if (failed !== undefined) this.witnesses.offer(visit, failed, (other) => failedStep(chart, other));
    const moved = movedDate(chart, arrival);
    if (moved !== undefined) this.witnesses.offer(visit, moved, (other) => movedDate(chart, other));
    for (const rule of this.#rules) {
      const broken = this.witnesses.isConfirmed(keyOfRule(rule)) ? undefined : brokenRule(rule, arrival);
      if (broken !== undefined) this.witnesses.offer(visit, broken, (other) => brokenRule(rule, other));
    }
  }
}

function visitAfter(parent: Visit, { input, step }: Move): Visit {
  const { kind, case: name, guards } = specOf(input);
  const variant = kind === "advance" ? "" : name + formatStubs(guards);
  const isDefault = kind === "send" ? variant === "" : !/^\w+ /.test(variant);
  return {
    world: endOf(step),
    parent,
    label: input.label,
    isStubbed: parent.isStubbed === true || input.guards !== undefined,
    isLate: parent.isLate === true || input.label === pauseAt(parent.world)?.label,
    isVaried: parent.isVaried === true || !isDefault,
  };
}
