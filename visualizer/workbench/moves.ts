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
import { type ChartDefinition, chartWithParams } from "../chart/definition.ts";
import { candidatesByLeaf, isGuarded } from "../application/step-outcome.ts";
import { anonymousIn, renumbered } from "./anonymous-children.ts";

/** A move is plain data, so that it can be repeated after the file has changed. */
export interface Move {
  /** The label of an input of the model, such as `PAY:large`. */
  readonly label: string;
  /** The guards whose results were overridden. */
  readonly guards: Decisions;
  /** Present if the model has no such input. */
  readonly custom?: CustomInput;
  /** The anonymous children that ran before the move, if it concerns one of them. */
  readonly anonymous?: readonly string[];
  /** What the model's input has sent, because the next version of the model may propose something else, or nothing. */
  readonly sent?: CustomInput;
}

export interface CustomInput {
  readonly kind: "send" | "done" | "error";
  /** The event's type, or the id of the invoked actor. */
  readonly target: string;
  /** The payload, output or error; empty for none. */
  readonly json: string;
}

export interface AppliedMove {
  readonly move: Move;
  readonly step: Step;
  /** The move as the user made it, if an edit of the file has required another form. */
  readonly original?: Move;
}

/** A move that the current state offers. `input` is undefined if the move is custom. */
export interface OfferedMove {
  readonly move: Move;
  readonly input: Input | undefined;
}

/** A click on a delayed transition lets at most this many earlier timers fire. */
const maxTimers = 20;

export function outcomeOf({ kind, json }: CustomInput): Outcome {
  const value: unknown = json === "" ? undefined : JSON.parse(json);
  if (kind === "done") return { done: value };
  return { error: value === undefined || typeof value === "string" ? new Error(value ?? "failed") : value };
}

function anonymousOf(world: World): string[] {
  return anonymousIn(liveChildren(world).map(({ id }) => id));
}

function withIds(world: World, move: Move): Move {
  return anonymousIn([move.label]).length > 0 ? { ...move, anonymous: anonymousOf(world) } : move;
}

/** Returns a move of an earlier run with the ids that its child has in this one. */
function inThisRun(world: World, move: Move): Move {
  const { label, custom, sent, anonymous } = move;
  if (anonymous === undefined) return move;
  const now = anonymousOf(world);
  const moved = (one: CustomInput): CustomInput => ({ ...one, target: renumbered(one.target, anonymous, now) });
  const inputs = { ...(custom && { custom: moved(custom) }), ...(sent && { sent: moved(sent) }) };
  return { ...move, label: renumbered(label, anonymous, now), ...inputs };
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
  readonly #stepper: Stepper;

  constructor(model: AnyModel) {
    this.#model = model;
    this.definition = chartWithParams(model.machine);
    this.chart = readChart(model.machine);
    this.inputs = new Inputs(this.chart, model);
    this.#stepper = new Stepper(this.chart, model);
  }

  start(input: unknown, guards: Decisions): AppliedMove {
    return this.#applied(
      { label: "start", guards },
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
        .map((kind): Move => ({ label: `${id}=${kind}`, guards: {}, custom: { kind, target: id, json: "" } })),
    );
    return [
      ...inputs.map((input) => ({ input, move: { label: input.label, guards: {} } })),
      ...unlisted.map((move) => ({ input: undefined, move })),
    ];
  }

  /**
   * Finds an offered move by its label. A label without a payload's case, such as `PAY` or `charge=done`, also finds the
   * first case, because the search gives the moves other labels while a user takes them.
   */
  find(world: World, label: string): OfferedMove | undefined {
    const offered = this.offered(world);
    const plainLabelOf = (input: Input | undefined): string | undefined => {
      if (input?.kind === "send") return input.type;
      return input?.kind === "settle" ? `${input.child}=${"error" in input.outcome ? "error" : "done"}` : undefined;
    };
    return (
      offered.find(({ move }) => move.label === label) ?? offered.find(({ input }) => plainLabelOf(input) === label)
    );
  }

  /** Whether the machine reads anything of a move's event but its type and its sender. */
  readsPayload(world: World, { input, move: { custom, guards } }: OfferedMove): boolean {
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
    stepper.decided(guards, () => {
      if (input?.kind === "send")
        stepper.send(world, watched(attempt(() => this.inputs.eventOf(world, input)) ?? { type: input.type }));
      else if (input?.kind === "settle") settle(input.child, input.outcome);
      else if (custom !== undefined) settle(custom.target, outcomeOf(custom));
    });
    return isRead;
  }

  /** Returns undefined if this state has no such input. If the machine throws, the step has an `error`. */
  apply(world: World, move: Move): AppliedMove | undefined {
    const step = this.#step(world, move);
    if (step === undefined) return undefined;
    return this.#applied(withIds(world, move), step);
  }

  /**
   * Repeats a move of an earlier version of the file, with the payload that it had then.
   * @returns undefined if its actor does not run, or no timer does.
   */
  repeat(world: World, original: Move): AppliedMove | undefined {
    const { sent, ...move } = inThisRun(world, original);
    const found = move.custom === undefined ? this.find(world, move.label) : undefined;
    const offered = found && { ...found, move: { ...found.move, guards: move.guards } };
    const isSame = (one: OfferedMove): boolean =>
      isDeepStrictEqual(this.sentBy(world, one.move), sent) || !this.readsPayload(world, one);
    const next =
      sent === undefined || (offered && isSame(offered)) ? (offered?.move ?? move) : { ...move, custom: sent };
    const applied = this.apply(world, next);
    return applied && { ...applied, original: withIds(world, inThisRun(world, original)) };
  }

  /** Returns what an input of the model sends, if that is constant and JSON can express it. */
  sentBy(world: World, { label, custom }: Move): CustomInput | undefined {
    const input = custom === undefined ? this.inputs.named(world, label) : undefined;
    if (input === undefined || input.kind === "advance") return custom;
    if (input.kind === "send") {
      const cases = this.#model.events?.[input.type] as Readonly<Record<string, unknown>> | undefined;
      const json = exactJson(cases?.[input.payloadCase] ?? {});
      return json === undefined ? undefined : { kind: "send", target: input.type, json };
    }
    const [[kind, value] = []] = Object.entries(input.outcome) as [string, unknown][];
    const isPlainError = kind === "error" && types.isNativeError(value) && Object.keys(value).length === 0;
    const json = exactJson(isPlainError ? value.message : value);
    return json === undefined || (kind !== "done" && kind !== "error")
      ? undefined
      : { kind, target: input.child, json };
  }

  /**
   * Finds moves that take a transition. A payload that satisfies the guards is preferred to overriding them.
   * @param withPayload gives a move the payload that the user has typed. Only the transition's own event may take it.
   * @returns one move, or several if earlier timers must fire first; the failing move if the transition throws; else
   *   none.
   */
  toTake(
    world: World,
    transition: TransitionInfo,
    answers: Decisions,
    withPayload?: (offered: OfferedMove) => Move,
  ): AppliedMove[] {
    const offered = this.offered(world);
    const isTimer = world.timers.some(({ event }) => event.type === transition.event);
    const direct = offered.filter(({ input, move: { custom } }) => {
      const types =
        input === undefined ? [`xstate.${custom?.kind}.actor.${custom?.target}`] : this.inputs.typesOf(world, input);
      return isTimer ? input?.kind === "advance" : types.some((type) => matches(transition.event, type));
    });
    // An eventless transition, or one for a raised event, can follow from any move.
    const candidates = direct.length > 0 || isTimer || withPayload !== undefined ? direct : offered;
    let failed: AppliedMove[] = [];
    for (const guards of [answers, this.forcing(world, transition, answers)]) {
      for (const candidate of candidates) {
        const move = withPayload?.(candidate) ?? candidate.move;
        const path: AppliedMove[] = [];
        while (path.length < (isTimer ? maxTimers : 1)) {
          const from = path.at(-1)?.step.world ?? world;
          const applied = isTimer && nextDueMs(from) === null ? undefined : this.apply(from, { ...move, guards });
          if (applied === undefined) break;
          if (applied.step.error !== null && direct.length > 0) failed = [applied];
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

  #step(world: World, { label, guards, custom }: Move): Step | undefined {
    const stepper = this.#stepper;
    if (custom?.kind === "send") {
      const event = { ...(JSON.parse(custom.json) as object), type: custom.target };
      return stepper.decided(guards, () => stepper.send(world, event));
    }
    if (custom !== undefined) {
      if (!liveChildren(world).some(({ id }) => id === custom.target)) return undefined;
      return stepper.decided(guards, () => stepper.settle(world, custom.target, outcomeOf(custom)));
    }
    const input = this.inputs.named(world, label);
    try {
      return input === undefined ? undefined : this.inputs.take(stepper, world, { ...input, guards })?.step;
    } catch (thrown) {
      // A payload function of the model has thrown.
      return { world, taken: [], outcomes: [], effects: [], visited: new Set(), error: messageOf(thrown) };
    }
  }

  /** Keeps only the overrides of guards that the step evaluated. */
  #applied(move: Move, step: Step): AppliedMove {
    const evaluated = step.outcomes.flatMap(({ transition }) => this.chart.byId.get(transition) ?? []);
    const used = Object.entries(move.guards).filter(([key]) =>
      evaluated.some((transition) => usesGuard(transition, key)),
    );
    return { move: { ...move, guards: Object.fromEntries(used) }, step };
  }
}
