/**
 * One simulated actor: the steps that the user has clicked, a cursor on one of them, and the guard results that they have
 * chosen. Only `remove` and `playFault` delete steps.
 */
import { isDeepStrictEqual } from "node:util";
import { type Decisions, leafPaths } from "#coverage/engine/chart";
import type { AnyModel } from "#coverage/engine/model";
import { startsOf } from "#coverage/plan/explore";
import { sendable } from "#coverage/engine/inputs";
import type { World } from "#coverage/engine/world";
import { baseOf } from "#coverage/engine/step";
import { QuorateError } from "#common/errors";
import { typedEvent } from "../application/drafts.ts";
import { counterparts } from "./counterparts.ts";
import type { BlockedStep, GuardAnswer } from "./page-protocol.ts";
import { type AppliedMove, customMove, type Move, Moves, type OfferedMove, type SavedMove } from "./moves.ts";
import { moveText } from "./step-text.ts";
import type { NamedCast } from "./subjects.ts";

/** A fault that a search has found. It is shown until a later search does not find it. */
export interface ShownFault {
  readonly key: string;
  readonly kind: string;
  /** The keys of the machine's other faults. */
  readonly others: readonly string[];
  readonly text: string;
  /** The invariant that it violates. */
  readonly rule?: string | undefined;
  /** The entry of the model's `inputs` and the moves that show it. A fault that follows from the source has no moves. */
  readonly start: string;
  readonly moves: readonly Move[];
}

/** What survives a reload of the file. */
export interface SavedSimulation {
  /** The entry of the model's `inputs` that is proposed. Default: the first. */
  readonly start?: string | undefined;
  /** The machine's input as JSON; empty for the proposed one. */
  readonly inputJson: string;
  readonly answers: Decisions;
  /** The start, followed by the user's moves. */
  readonly moves: readonly SavedMove[];
  readonly cursor: number;
  /** The guards to which the keys of `answers` and of the moves refer. */
  readonly guards: NamedCast;
  readonly fault?: ShownFault | undefined;
}

const maxSteps = 1000;
const maxNotes = 3;

function invalid(message: string): QuorateError {
  return new QuorateError("INVALID_ARGUMENT", message);
}

/** A step needs a payload that the search has yet to find. */
export class StepMustWait extends Error {
  override readonly name = "StepMustWait";
}

export class Simulation {
  readonly model: AnyModel;
  readonly moves: Moves;
  /** The name and the value of the proposed input. */
  proposed: readonly [string, unknown] | undefined;
  /** Whether the model lacks payloads, or has those of an earlier version of the file, until a search has ended. */
  readonly #isProvisional: boolean;
  inputJson = "";
  answers: Decisions = {};
  /** The start and the user's moves, up to the first that is not possible. It is empty if the machine does not start. */
  path: AppliedMove[] = [];
  notice = "";
  fault: ShownFault | undefined;
  /** The start and all of the user's moves. Each change tries those beyond `path` again. */
  #steps: SavedMove[];
  /** Why the first step beyond `path` is not taken. */
  #problem = "";
  /** The step that the user has chosen, even if an edit has made it impossible. */
  #chosen: number;

  constructor(model: AnyModel, saved: SavedSimulation | null, isProvisional = false) {
    this.model = model;
    this.#isProvisional = isProvisional;
    this.moves = new Moves(model);
    this.#propose(saved?.start);
    const { guards } = this.moves.subjects;
    const rekeyed = rekeying(saved?.guards ?? guards, guards);
    const exists = (key: string): boolean => guards.present.some(({ id }) => id === key);
    this.inputJson = saved?.inputJson ?? "";
    this.answers = Object.fromEntries(Object.entries(rekeyed(saved?.answers ?? {})).filter(([key]) => exists(key)));
    this.fault = saved?.fault;
    this.#steps = saved?.moves.map((move) => ({ ...move, guards: rekeyed(move.guards) })) ?? [startWith({})];
    this.#chosen = saved?.cursor ?? 0;
    this.#startAgain();
  }

  /** The index in `path` of the step that is shown, and after which the next one is inserted. */
  get cursor(): number {
    return Math.min(this.#chosen, this.path.length - 1);
  }

  get world(): World | undefined {
    return this.path[this.cursor]?.step.world;
  }

  get input(): unknown {
    return this.inputJson === "" ? this.proposed?.[1] : JSON.parse(this.inputJson);
  }

  get blocked(): BlockedStep[] {
    return this.#steps.slice(this.path.length).map((move, at) => ({
      label: move.label ?? (baseOf(move) || move.kind),
      problem: at === 0 ? this.#problem : "",
    }));
  }

  get saved(): SavedSimulation {
    const { inputJson, answers, fault } = this;
    const { guards } = this.moves.subjects;
    return {
      start: this.proposed?.[0],
      inputJson,
      answers,
      moves: [...this.#steps],
      cursor: this.#chosen,
      guards,
      fault,
    };
  }

  /** Whether the path begins with the steps of the fault. */
  get showsFault(): boolean {
    const { moves = [] } = this.fault ?? {};
    // An actor's id is left out, because a step that is repeated gets the id that the actor has now.
    const nameOf = (move?: Move): unknown => move && [move.kind, move.kind === "send" && move.target, move.case];
    return moves.every((move, at) => at === 0 || isDeepStrictEqual(nameOf(move), nameOf(this.#steps[at])));
  }

  /**
   * Goes to the start, and repeats the steps with this input. An empty `json` keeps the input.
   * @throws QuorateError INVALID_ARGUMENT if it is neither empty nor JSON.
   */
  restart(json: string): void {
    this.inputJson = checkJson(json) || this.inputJson;
    // A test of a model file can start only with an input of the model.
    if (isDeepStrictEqual(this.input, this.proposed?.[1])) this.inputJson = "";
    this.#steps[0] = startWith({ ...this.#steps[0]?.guards, ...this.answers });
    this.#chosen = 0;
    this.#startAgain();
  }

  goTo(step: number): void {
    this.#chosen = Math.max(0, Math.min(step, this.path.length - 1));
    this.notice = this.path.length === 0 ? this.notice : "";
  }

  /** Deletes some steps, and repeats those after them. The start stays. */
  remove(step: number, count: number): void {
    if (step < 1 || count < 1) return;
    this.#steps.splice(step, count);
    if (this.#chosen >= step) this.#chosen = Math.max(step - 1, this.#chosen - count);
    if (this.path.length === 0) return;
    this.#repeatFrom(Math.min(step, this.path.length));
    this.notice = "";
  }

  /** Replaces the path by that of the fault, and goes to its end. */
  playFault(): void {
    const { start, moves = [] } = this.fault ?? {};
    if (moves.length === 0) return;
    this.#propose(start);
    this.inputJson = "";
    this.answers = {};
    this.#steps = [...moves];
    this.#chosen = moves.length - 1;
    this.#startAgain();
  }

  answer(key: string, answer: GuardAnswer): void {
    const withAnswer = (guards: Decisions = {}): Decisions => {
      const others = Object.entries(guards).filter(([other]) => other !== key);
      return Object.fromEntries(answer === "auto" ? others : [...others, [key, answer === "true"]]);
    };
    this.answers = withAnswer(this.answers);
    // Eventless transitions of the initial state have been decided already.
    if (this.cursor > 0) return;
    this.#steps[0] = startWith(withAnswer(this.#steps[0]?.guards));
    this.#startAgain();
  }

  /** Whether an input needs the search: the machine reads its payload, and the model has none that works. */
  mustWait(world: World, offered: OfferedMove): boolean {
    if (!this.#isProvisional) return false;
    const { input, move } = { ...offered, move: { ...offered.move, guards: this.answers } };
    const hasPayload =
      input?.kind === "send"
        ? this.model.events?.[input.type] !== undefined
        : input !== undefined && "outcomes" in this.model;
    if (hasPayload && this.moves.apply(world, move)?.step.error === null) return false;
    return this.moves.readsPayload(world, { input, move });
  }

  /**
   * @throws QuorateError INVALID_ARGUMENT if the state does not offer the input, if `json` is invalid, or if the
   *   machine throws. @throws StepMustWait
   */
  applyInput(label: string, json: string): void {
    const world = this.#started();
    const offered = this.moves.find(world, label);
    if (offered !== undefined && json.trim() === "" && this.mustWait(world, offered)) throw new StepMustWait();
    const applied =
      offered && this.moves.apply(world, { ...this.#withPayload(offered, checkJson(json)), guards: this.answers });
    if (applied === undefined) throw invalid(`${label} is not possible in this state`);
    this.#insert([applied]);
  }

  /**
   * @throws QuorateError INVALID_ARGUMENT if none of the transitions can be taken, or if the machine throws.
   * @throws StepMustWait
   */
  takeTransition(ids: readonly string[], typed = ""): void {
    const world = this.#started();
    const json = checkJson(typed);
    const withPayload = json === "" ? undefined : (offered: OfferedMove) => this.#withPayload(offered, json);
    const transitions = ids.flatMap((id) => this.moves.chart.byId.get(id) ?? []);
    for (const transition of transitions) {
      const found = this.moves.toTake(world, transition, this.answers, withPayload);
      if (json === "" && found[0] !== undefined && this.#mayImprove(world, found[0])) throw new StepMustWait();
      if (found.length === 0) continue;
      // An arrow can stand for several transitions, of which a typed payload takes one at most.
      const isTaken = found.at(-1)?.step.taken.some((id) => ids.includes(id)) === true;
      this.#insert(found);
      if (!isTaken) this.notice = "Your payload does not take that transition. Clear it to have one proposed.";
      return;
    }
    if (json !== "" && transitions.some(({ event }) => event === "")) throw takesNoPayload("an eventless transition");
    // An eventless transition that the last step did not take needs that step again, with other guard results.
    const before = this.path[this.cursor - 1];
    const last = this.path[this.cursor] as AppliedMove;
    for (const transition of transitions.filter(({ event }) => event === "")) {
      const guards = this.moves.forcing(world, transition, last.move.guards);
      const again =
        before === undefined
          ? this.moves.start(this.input, guards)
          : this.moves.apply(before.step.world, { ...last.move, guards });
      if (again?.step.error !== null || !again.step.taken.includes(transition.id)) continue;
      const { cursor } = this;
      this.#steps[cursor] = { ...(this.#steps[cursor] as SavedMove), guards: again.move.guards };
      this.path[cursor] = again;
      this.#repeatFrom(cursor + 1);
      this.goTo(cursor);
      return;
    }
    const isActive = (source: string): boolean =>
      source === "" || leafPaths(world.snapshot.value).some((leaf) => `${leaf}.`.startsWith(`${source}.`));
    if (world.snapshot.status !== "active") throw invalid("the machine is done: step back or restart it");
    if (transitions.some(({ source }) => isActive(source)))
      throw invalid("this transition cannot be taken now: another one always comes first, or its event cannot occur");
    throw invalid(`this transition starts in ${transitions[0]?.source ?? "a state"}, which is not active`);
  }

  /** Whether the search may find a better payload for a move, such as one that needs no guard to be overridden. */
  #mayImprove(world: World, { move, step }: AppliedMove): boolean {
    const offered = this.#isProvisional ? this.moves.find(world, this.moves.labelOf(world, move)) : undefined;
    if (offered === undefined) return false;
    const isForced = Object.entries(move.guards).some(([key, value]) => this.answers[key] !== value);
    if (this.mustWait(world, offered)) return true;
    return (isForced || step.error !== null) && this.moves.readsPayload(world, { ...offered, move });
  }

  #started(): World {
    if (this.world === undefined && this.notice === "") throw new StepMustWait();
    if (this.world === undefined) throw invalid(this.notice);
    return this.world;
  }

  #propose(start: string | undefined): void {
    this.proposed = startsOf(this.model).find(([name]) => name === start) ?? startsOf(this.model)[0];
  }

  /** Takes moves at the cursor. One that the path has there already only moves the cursor. */
  #insert(moves: readonly AppliedMove[]): void {
    const error = moves.at(-1)?.step.error ?? null;
    if (error !== null) throw invalid(`the actor would fail, so the step was not taken: ${error}`);
    const differing = moves.findIndex(({ move }, at) => !isSameMove(move, this.path[this.cursor + 1 + at]?.move));
    const added = differing === -1 ? [] : moves.slice(differing);
    if (this.#steps.length + added.length > maxSteps)
      throw invalid(`a path has at most ${maxSteps} steps: delete some`);
    const end = this.cursor + moves.length;
    if (added.length > 0) {
      // The moves that the path has already are replaced too, because each world continues that of the move before it.
      const first = this.cursor + 1;
      this.path = [...this.path.slice(0, first), ...moves];
      const saved = added.map((applied, at) => this.#savedForm(applied.move, first + differing + at));
      this.#steps.splice(first + differing, 0, ...saved);
      this.#repeatFrom(end + 1);
    }
    this.goTo(end);
  }

  /** Adds to a move what a later version of the file needs to know of `path[at]`. Its payload stays the first one. */
  #savedForm(move: SavedMove, at: number): SavedMove {
    const applied = this.path[at] as AppliedMove;
    const before = this.path[at - 1]?.step.world as World;
    const sent = move.sent ?? (move.json === undefined ? this.moves.sentBy(before, applied.move) : undefined);
    const label = moveText(this.moves, applied, before);
    return { ...move, sent, subject: this.moves.subjectOf(before, applied.move), label };
  }

  #startAgain(): void {
    const start = this.moves.start(this.input, this.#steps[0]?.guards ?? {});
    const { error } = start.step;
    if (error === null) {
      this.path = [start];
      this.notice = this.#repeatFrom(1);
      return;
    }
    this.path = [];
    // The search may yet find an input with which the machine starts.
    const isOpen = this.#isProvisional && this.inputJson === "";
    this.#problem = isOpen ? "" : `throws: ${error}`;
    this.notice = isOpen ? "" : `The machine does not start: ${error}. Type its input, and press Restart.`;
  }

  /** Repeats the steps from this one on, wherever they lead now. @returns what the user should know of that. */
  #repeatFrom(first: number): string {
    const notes: string[] = [];
    this.path = this.path.slice(0, first);
    for (const move of this.#steps.slice(first)) {
      const at = this.path.length;
      const before = this.path[at - 1]?.step.world as World;
      const applied = this.moves.repeat(before, move);
      if (typeof applied === "string" || applied.step.error !== null) {
        const isPossible = typeof applied !== "string";
        if (isPossible) this.#steps[at] = { label: moveText(this.moves, applied, before), ...move };
        this.#problem = isPossible ? `throws: ${applied.step.error}` : `is not possible: ${applied}`;
        notes.push(`Step ${at} ${this.#problem}. It is tried again after each change.`);
        break;
      }
      this.path.push(applied);
      const saved = (this.#steps[at] = this.#savedForm(move, at));
      const [was, now] = [move, saved].map(({ subject }) => subject?.shown);
      if (move.kind === "advance" && was !== undefined && was !== now)
        notes.push(`Step ${at} was “${was}”, and is “${now}” now.`);
    }
    return notes.slice(-maxNotes).join(" ");
  }

  #withPayload({ move, input }: OfferedMove, json: string): Move {
    if (json === "") return move;
    if (input === undefined) return { ...move, json };
    if (input.kind === "advance") throw takesNoPayload("a timer");
    if (input.kind === "settle") {
      if ("snapshot" in input.outcome) throw takesNoPayload("a snapshot");
      return customMove("done" in input.outcome ? "done" : "error", input.child, json);
    }
    // The model offers a wildcard under an invented type.
    const wildcard = this.moves.chart.transitions.find(
      ({ event }) => event.endsWith("*") && sendable(event) === input.type,
    );
    const hasType = typeof (JSON.parse(json) as { readonly type?: unknown } | null)?.type === "string";
    const event = typedEvent(hasType ? (wildcard?.event ?? input.type) : input.type, json);
    if (typeof event === "string") throw invalid(event);
    const { type, ...payload } = event;
    return customMove("send", type, JSON.stringify(payload));
  }
}

function startWith(guards: Decisions): Move {
  return { kind: "start", target: "", case: "", guards };
}

function isSameMove(one: Move, other: Move | undefined): boolean {
  const partsOf = (move: Move): unknown[] => [move.kind, baseOf(move), move.json, move.guards];
  return other !== undefined && isDeepStrictEqual(partsOf(one), partsOf(other));
}

/** Returns a function that gives the results of guards the keys that these guards have after an edit. */
function rekeying(before: NamedCast, now: NamedCast): (guards: Decisions) => Decisions {
  const keys = new Map(
    Array.from(counterparts(before, now), ([old, at]) => [before.present[old]?.id, now.present[at]?.id] as const),
  );
  const taken = new Set(keys.values());
  // A guard that is gone keeps its key for an edit that brings it back, unless another one has that key now.
  return (guards) =>
    Object.fromEntries(
      Object.entries(guards).flatMap(([key, value]) =>
        keys.has(key) || !taken.has(key) ? [[keys.get(key) ?? key, value]] : [],
      ),
    );
}

function takesNoPayload(what: string): QuorateError {
  return invalid(`${what} takes no payload of your own: clear the field`);
}

function checkJson(text: string): string {
  try {
    return text.trim() === "" ? "" : JSON.stringify(JSON.parse(text));
  } catch {
    throw invalid('write the payload as JSON, such as { "id": 1 }');
  }
}
