/** The moves that a user can make on a simulated machine, and how each is applied. No action and no actor runs. */
import { type Chart, type Decisions, leafPaths, readChart, type TransitionInfo } from "#coverage/engine/chart";
import type { AnyModel, Outcome } from "#coverage/engine/model";
import { declaredFor, matches } from "#coverage/engine/declared";
import { usesGuard, type Input, Inputs } from "#coverage/engine/inputs";
import { isInStep } from "#coverage/engine/freeze";
import { isDeepStrictEqual, types } from "node:util";
import { attempt } from "#coverage/engine/recording-proxy";
import {
  type AnyEvent,
  liveChildren,
  messageOf,
  nextDueMs,
  outcomeEvent,
  type Step,
  Stepper,
  type World,
} from "#coverage/engine/world";
import { baseOf, specOf, type StepSpec, waits } from "#coverage/engine/step";
import { type ChartDefinition, chartWithParams } from "../chart/definition.ts";
import { candidatesByLeaf, isGuarded } from "../application/step-outcome.ts";
import { type Cast, counterparts } from "./counterparts.ts";
import { inOrder, type NamedCast, Subjects } from "./subjects.ts";

/** A move is a step with the user's choices. It is plain data, so that it can be repeated after the file has changed. */
export interface Move extends StepSpec {
  /** The guards whose results were overridden. */
  readonly guards: Decisions;
  /**
   * The payload, output or error of a custom move, which is no input of the model; empty for none. The case of a custom
   * outcome is `done` or `error`.
   */
  readonly json?: string;
}

/** A move with all that is needed to repeat it in another version of the file. */
export interface SavedMove extends Move {
  /** The move's actor or timer, as an index into those that were present. */
  readonly subject?: (Cast & { readonly at: number; readonly shown: string }) | undefined;
  /** What the model's input has sent, because the next version of the model may propose something else, or nothing. */
  readonly sent?: Move | undefined;
  /** The move's text in the path, for as long as it is not possible. */
  readonly label?: string;
}

export interface AppliedMove {
  readonly move: Move;
  readonly step: Step;
}

/** A move that the current state offers. `input` is undefined if the move is custom. */
export interface OfferedMove {
  readonly move: Move;
  readonly input: Input | undefined;
}

/** A click on a delayed transition lets at most this many earlier timers fire. */
const maxTimers = 20;

export function customMove(kind: "send" | "done" | "error", target: string, json: string): Move {
  return kind === "send"
    ? { kind, target, case: "", guards: {}, json }
    : { kind: "settle", target, case: kind, guards: {}, json };
}

export function outcomeOf({ case: end, json = "" }: Move): Outcome {
  const value: unknown = json === "" ? undefined : JSON.parse(json);
  if (end === "done") return { done: value };
  return { error: value === undefined || typeof value === "string" ? new Error(value ?? "failed") : value };
}

/** Returns undefined if JSON would change the value. */
function exactJson(value: unknown): string | undefined {
  if (value === undefined) return "";
  const json = attempt(() => JSON.stringify(value));
  return json !== undefined && isDeepStrictEqual(JSON.parse(json), value) ? json : undefined;
}

export class Moves {
  readonly #model: AnyModel;
  readonly chart: Chart;
  readonly definition: ChartDefinition;
  readonly inputs: Inputs;
  readonly subjects: Subjects;
  readonly #stepper: Stepper;

  constructor(model: AnyModel) {
    this.#model = model;
    this.definition = chartWithParams(model.machine);
    this.chart = readChart(model.machine);
    this.inputs = new Inputs(this.chart, model);
    this.subjects = new Subjects(this.chart, this.definition);
    this.#stepper = new Stepper(this.chart, model);
  }

  start(input: unknown, guards: Decisions): AppliedMove {
    return this.#applied(
      undefined,
      { kind: "start", target: "", case: "", guards },
      this.#stepper.decided(guards, () => this.#stepper.start(input)),
    );
  }

  /** Lists the events that an active state handles, the next timer, and both ends of each running actor. */
  offered(world: World): OfferedMove[] {
    if (world.snapshot.status !== "active") return [];
    const inputs = this.inputs
      .at(world)
      .filter((input) => input.guards === undefined)
      .filter((input) => input.kind !== "send" || declaredFor(this.chart, world, input.type).length > 0);
    const unlisted = liveChildren(world).flatMap(({ id }) =>
      (["done", "error"] as const)
        .filter(
          (kind) => !inputs.some((input) => input.kind === "settle" && input.child === id && kind in input.outcome),
        )
        .map((kind) => customMove(kind, id, "")),
    );
    return [
      ...inputs.map((input) => ({ input, move: { ...specOf(input), guards: {} } })),
      ...unlisted.map((move) => ({ input: undefined, move })),
    ];
  }

  /** Returns the label by which the page asks for a move. It holds in every process, which an id such as `x:7` does not. */
  labelOf(world: World, move: Move): string {
    const actor = move.kind === "settle" ? this.subjectOf(world, move) : undefined;
    return baseOf({ ...move, target: actor?.shown ?? move.target });
  }

  /**
   * Finds an offered move by its label. A label without a payload's case, such as `PAY` or `charge=done`, also finds the
   * first case, because the search gives the moves other labels while a user takes them.
   */
  find(world: World, label: string): OfferedMove | undefined {
    const offered = this.offered(world);
    const hasPlainLabel = ({ input, move }: OfferedMove): boolean => {
      const end = input?.kind === "settle" && ("error" in input.outcome ? "error" : "done");
      return (
        input !== undefined && input.kind !== "advance" && this.labelOf(world, { ...move, case: end || "" }) === label
      );
    };
    return offered.find(({ move }) => this.labelOf(world, move) === label) ?? offered.find(hasPlainLabel);
  }

  /** Whether the machine reads anything of a move's event but its type and its sender. */
  readsPayload(world: World, { input, move }: OfferedMove): boolean {
    let isRead = false;
    const watched = (event: AnyEvent): AnyEvent => {
      const note = (name: string | symbol): void => {
        isRead ||= isInStep() && name !== "type" && name !== "actorId";
      };
      return new Proxy(event, {
        get: (target, name): unknown => (note(name), Reflect.get(target, name)),
        has: (target, name) => (note(name), Reflect.has(target, name)),
        ownKeys: (target) => (note(""), Reflect.ownKeys(target)),
      });
    };
    const stepper = this.#stepper;
    const settle = (child: string, outcome: Outcome): Step =>
      stepper.settled(world, child, watched(outcomeEvent(child, outcome)), !("snapshot" in outcome));
    stepper.decided(move.guards, () => {
      if (input?.kind === "send")
        stepper.send(world, watched(attempt(() => this.inputs.eventOf(world, input)) ?? { type: input.type }));
      else if (input?.kind === "settle") settle(input.child, input.outcome);
      else if (input === undefined) settle(move.target, outcomeOf(move));
    });
    return isRead;
  }

  /** Returns undefined if this state has no such input. If the machine throws, the step has an `error`. */
  apply(world: World, move: Move): AppliedMove | undefined {
    const step = this.#step(world, move);
    if (step === undefined) return undefined;
    return this.#applied(world, move, step);
  }

  /** Returns the actor of an outcome, or the timer to which a wait leads. Other moves have neither. */
  subjectOf(world: World, move: Move): SavedMove["subject"] {
    const isToTimer =
      move.kind === "advance" && ![waits.listed, waits.moment, waits.almost].includes(move.case as never);
    if (move.kind !== "settle" && !isToTimer) return undefined;
    const { present, declared } = this.#castOf(world, move);
    const at = isToTimer ? 0 : present.findIndex(({ id }) => id === move.target);
    return present[at] && { present, declared, at, shown: present[at].shown };
  }

  #castOf(world: World, { kind }: Move): NamedCast {
    return kind === "settle" ? this.subjects.actors(world) : this.subjects.timers(world);
  }

  /**
   * Repeats a move of an earlier version of the file, with the payload, and on the actor or timer, that it had then.
   * @returns why it is not possible, if it is not.
   */
  repeat(world: World, { subject, sent, label: _, ...saved }: SavedMove): AppliedMove | string {
    const now = subject && this.#castOf(world, saved);
    const at = subject && now && counterparts(subject, now).get(subject.at);
    const isTimer = saved.kind === "advance";
    if (subject !== undefined && at === undefined)
      return `the ${isTimer ? "timer" : "actor"} “${subject.shown}” does not run`;
    if (isTimer && at !== undefined && inOrder(world.timers)[at]?.dueMs !== nextDueMs(world))
      return `the timer “${now?.present[0]?.shown}” fires first`;
    const target = isTimer || at === undefined ? saved.target : (now?.present[at]?.id ?? "");
    const move = { ...saved, target };
    const found = move.json === undefined && !isTimer ? this.find(world, this.labelOf(world, move)) : undefined;
    const offered = found && { ...found, move: { ...found.move, guards: move.guards } };
    const earlier = sent && { ...sent, target };
    const isSame = (one: OfferedMove): boolean =>
      isDeepStrictEqual(this.sentBy(world, one.move), earlier) || !this.readsPayload(world, one);
    const isOwn = earlier !== undefined && !(offered && isSame(offered));
    const next = isOwn ? { ...earlier, guards: move.guards } : (offered?.move ?? move);
    return this.apply(world, next) ?? (isTimer ? "no timer runs" : "its payload is not known any more");
  }

  /** Returns what an input of the model sends, if that is constant and JSON can express it. */
  sentBy(world: World, move: Move): Move | undefined {
    if (move.json !== undefined) return { ...move, guards: {} };
    const input = this.inputs.named(world, baseOf(move));
    if (input === undefined || input.kind === "advance") return undefined;
    if (input.kind === "send") {
      const cases = this.#model.events?.[input.type] as Readonly<Record<string, unknown>> | undefined;
      const json = exactJson(cases?.[input.payloadCase] ?? {});
      return json === undefined ? undefined : customMove("send", input.type, json);
    }
    const [[kind, value] = []] = Object.entries(input.outcome) as [string, unknown][];
    const isPlainError = kind === "error" && types.isNativeError(value) && Object.keys(value).length === 0;
    const json = exactJson(isPlainError ? value.message : value);
    return json === undefined || (kind !== "done" && kind !== "error")
      ? undefined
      : customMove(kind, input.child, json);
  }

  /**
   * Finds moves that take a transition. A payload that satisfies the guards is preferred to overriding them.
   * @param withPayload gives a move the payload that the user has typed. Only the transition's own event may take it,
   *   and no guard is overridden for it.
   * @returns one move, or several if earlier timers must fire first; the move that throws, or whose typed payload is
   *   refused; else none.
   */
  toTake(
    world: World,
    transition: TransitionInfo,
    answers: Decisions,
    withPayload?: (offered: OfferedMove) => Move,
  ): AppliedMove[] {
    const offered = this.offered(world);
    const isTimer = world.timers.some(({ event }) => event.type === transition.event);
    const direct = offered.filter(({ input, move }) => {
      const types =
        input === undefined ? [outcomeEvent(move.target, outcomeOf(move)).type] : this.inputs.typesOf(world, input);
      return isTimer ? input?.kind === "advance" : types.some((type) => matches(transition.event, type));
    });
    // An eventless transition, or one for a raised event, can follow from any move.
    const candidates = direct.length > 0 || isTimer || withPayload !== undefined ? direct : offered;
    let failed: AppliedMove[] = [];
    const tried = withPayload === undefined ? [answers, this.forcing(world, transition, answers)] : [answers];
    for (const guards of tried) {
      for (const candidate of candidates) {
        const move = withPayload?.(candidate) ?? candidate.move;
        const path: AppliedMove[] = [];
        while (path.length < (isTimer ? maxTimers : 1)) {
          const from = path.at(-1)?.step.world ?? world;
          const applied = isTimer && nextDueMs(from) === null ? undefined : this.apply(from, { ...move, guards });
          if (applied === undefined) break;
          if ((applied.step.error !== null || withPayload !== undefined) && direct.length > 0) failed = [applied];
          if (applied.step.error !== null) break;
          path.push(applied);
          if (applied.step.taken.includes(transition.id)) return path;
        }
      }
    }
    return failed;
  }

  /**
   * Adds to `answers` the guard results that select a transition: its own guard is true, and those tried before it are
   * false.
   */
  forcing(world: World, transition: TransitionInfo, answers: Decisions): Decisions {
    const { id, source, event } = transition;
    const leaves = leafPaths(world.snapshot.value).filter(
      (leaf) => source === "" || `${leaf}.`.startsWith(`${source}.`),
    );
    const earlier = candidatesByLeaf(this.definition, leaves.length > 0 ? leaves : [source], event)
      .flatMap((candidates) =>
        candidates.slice(
          0,
          Math.max(
            0,
            candidates.findIndex((one) => one.id === id),
          ),
        ),
      )
      .filter(isGuarded)
      .map((one) => one.id);
    // One named guard may stand on several of these transitions, with different parameters.
    const isAmbiguous = transition.guarded && earlier.some((other) => this.guardKey(other) === this.guardKey(id));
    const keyOf = (one: string): string => (isAmbiguous ? one : this.guardKey(one));
    const rejected = Object.fromEntries(earlier.map((other) => [keyOf(other), false]));
    return { ...answers, ...rejected, ...(transition.guarded && { [keyOf(id)]: true }) };
  }

  /** Returns the key by which a transition's guard is overridden: its name, or the transition's id if it has none. */
  guardKey(id: string): string {
    const guard = this.chart.guardOf(id);
    if (typeof guard === "string") return guard;
    return typeof guard === "object" && guard !== null && "type" in guard ? String(guard.type) : id;
  }

  #step(world: World, move: Move): Step | undefined {
    const { kind, target, guards, json } = move;
    const stepper = this.#stepper;
    if (kind === "advance" && move.case === waits.listed)
      return stepper.decided(guards, () => stepper.wait(world, move.ms));
    if (json !== undefined && kind === "send") {
      const event = { ...(JSON.parse(json) as object), type: target };
      return stepper.decided(guards, () => stepper.send(world, event));
    }
    if (json !== undefined) {
      if (!liveChildren(world).some(({ id }) => id === target)) return undefined;
      return stepper.decided(guards, () => stepper.settle(world, target, outcomeOf(move)));
    }
    const input = this.inputs.named(world, baseOf(move));
    try {
      return input === undefined ? undefined : this.inputs.take(stepper, world, { ...input, guards })?.step;
    } catch (thrown) {
      // A payload function of the model has thrown.
      return { world, taken: [], outcomes: [], effects: [], visited: new Set(), error: messageOf(thrown) };
    }
  }

  /** Keeps only the overrides of guards that the step evaluated. */
  #applied(before: World | undefined, move: Move, step: Step): AppliedMove {
    this.subjects.follow(before, step.world);
    const evaluated = step.outcomes.flatMap(({ transition }) => this.chart.byId.get(transition) ?? []);
    const used = Object.entries(move.guards).filter(([key]) =>
      evaluated.some((transition) => usesGuard(transition, key)),
    );
    return { move: { ...move, guards: Object.fromEntries(used) }, step };
  }
}
