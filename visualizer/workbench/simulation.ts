/** One simulated actor: the path that the user has clicked, and the guard results that they have chosen. */
import { isDeepStrictEqual } from "node:util";
import { type Decisions, leafPaths } from "#coverage/engine/chart";
import type { AnyModel } from "#coverage/engine/model";
import { startsOf } from "#coverage/plan/explore";
import { sendable } from "#coverage/engine/inputs";
import type { World } from "#coverage/engine/world";
import { baseOf, waits } from "#coverage/engine/step";
import { QuorateError } from "#common/errors";
import { typedEvent } from "../application/drafts.ts";
import type { GuardAnswer } from "./page-protocol.ts";
import { type AppliedMove, customMove, type Move, Moves, type OfferedMove } from "./moves.ts";

/** What survives a reload of the file. */
export interface SavedSimulation {
  /** The entry of the model's `inputs` that is proposed. Default: the first. */
  readonly start?: string | undefined;
  /** The machine's input as JSON; empty for the proposed one. */
  readonly inputJson: string;
  readonly answers: Decisions;
  /** The start, followed by the user's moves. */
  readonly moves: readonly Move[];
}

const maxSteps = 1000;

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
  readonly proposed: readonly [string, unknown] | undefined;
  /** Whether the model lacks payloads, or has those of an earlier version of the file, until a search has ended. */
  readonly #isProvisional: boolean;
  inputJson = "";
  answers: Decisions = {};
  /** The start, followed by the user's moves. It is empty if the machine does not start. */
  path: AppliedMove[] = [];
  notice = "";
  /** The user's later moves, from the first that the edited chart cannot take. The next edit tries them again. */
  #kept: readonly Move[] = [];

  constructor(model: AnyModel, saved: SavedSimulation | null, isProvisional = false) {
    this.model = model;
    this.#isProvisional = isProvisional;
    this.moves = new Moves(model);
    this.proposed = startsOf(model).find(([name]) => name === saved?.start) ?? startsOf(model)[0];
    const exists = (key: string): boolean =>
      this.moves.chart.transitions.some(({ id, guarded }) => guarded && this.moves.guardKey(id) === key);
    this.inputJson = saved?.inputJson ?? "";
    this.answers = Object.fromEntries(Object.entries(saved?.answers ?? {}).filter(([key]) => exists(key)));
    this.#start(saved?.moves[0]?.guards ?? this.answers);
    if (saved !== null && this.path.length > 0 && saved.moves.length > 0) this.#restore(saved);
  }

  get world(): World | undefined {
    return this.path.at(-1)?.step.world;
  }

  get input(): unknown {
    return this.inputJson === "" ? this.proposed?.[1] : JSON.parse(this.inputJson);
  }

  get saved(): SavedSimulation {
    const { inputJson, answers } = this;
    const moves = this.path.map(({ move, original }, at) => {
      const before = this.path[at - 1]?.step.world;
      const sent = before && move.json === undefined && this.moves.sentBy(before, move);
      return original ?? { ...move, ...(sent && { sent }) };
    });
    return { start: this.proposed?.[0], inputJson, answers, moves: [...moves, ...this.#kept] };
  }

  /** An empty `json` keeps the input. @throws QuorateError INVALID_ARGUMENT if it is neither empty nor JSON. */
  restart(json: string): void {
    this.inputJson = checkJson(json) || this.inputJson;
    // A test of a model file can start only with an input of the model.
    if (isDeepStrictEqual(this.input, this.proposed?.[1])) this.inputJson = "";
    this.#start(this.answers);
  }

  back(step: number): void {
    if (this.path.length > 0) this.#choose(this.path.slice(0, Math.max(0, step) + 1));
  }

  answer(key: string, answer: GuardAnswer): void {
    const others = Object.entries(this.answers).filter(([other]) => other !== key);
    this.answers = Object.fromEntries(answer === "auto" ? others : [...others, [key, answer === "true"]]);
    // Eventless transitions of the initial state have been decided already.
    if (this.path.length <= 1 && this.#kept.length === 0) this.#start(this.answers);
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
    this.#append([applied]);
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
      if (found.length > 0) return this.#append(found);
    }
    if (json !== "" && transitions.some(({ event }) => event === "")) throw takesNoPayload("an eventless transition");
    // An eventless transition that the last step did not take needs that step again, with other guard results.
    const before = this.path.at(-2);
    const last = this.path.at(-1) as AppliedMove;
    for (const transition of transitions.filter(({ event }) => event === "")) {
      const guards = this.moves.forcing(world, transition, last.move.guards);
      const again =
        before === undefined
          ? this.moves.start(this.input, guards)
          : this.moves.apply(before.step.world, { ...last.move, guards });
      if (again?.step.error !== null || !again.step.taken.includes(transition.id)) continue;
      return this.#choose([...this.path.slice(0, -1), again]);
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
    const offered = this.#isProvisional ? this.moves.find(world, baseOf(move)) : undefined;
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

  #append(moves: readonly AppliedMove[]): void {
    const error = moves.at(-1)?.step.error ?? null;
    if (error !== null) throw invalid(`the actor would fail, so the step was not taken: ${error}`);
    if (this.path.length + moves.length > maxSteps)
      throw invalid(`a path has at most ${maxSteps} steps: step back or restart`);
    this.#choose([...this.path, ...moves]);
  }

  /** A path that the user chooses ends the steps that were kept for the next edit. */
  #choose(path: AppliedMove[]): void {
    this.path = path;
    this.#kept = [];
    this.notice = "";
  }

  #start(guards: Decisions): void {
    const start = this.moves.start(this.input, guards);
    const { error } = start.step;
    this.#choose(error === null ? [start] : []);
    // The search may yet find an input with which the machine starts.
    const isOpen = this.#isProvisional && this.inputJson === "";
    this.notice =
      error === null || isOpen
        ? ""
        : `The machine does not start: ${error}. Enter its input as the payload, and press Restart.`;
  }

  /** Repeats the saved moves, wherever they lead in the edited chart. */
  #restore({ moves }: SavedSimulation): void {
    for (const [at, move] of [...moves.entries()].slice(1)) {
      const applied = this.moves.repeat(this.#started(), move);
      if (applied?.step.error === null) {
        this.path.push(applied);
        continue;
      }
      const lack = move.case.startsWith(waits.timer) && move.kind === "advance" ? "no timer runs" : baseOf(move);
      const problem = applied === undefined ? `is not possible: ${lack}` : `throws: ${applied.step.error}`;
      this.#kept = moves.slice(at);
      this.notice = `Step ${at} ${problem}. The steps from there on are tried again after your next edit.`;
      return;
    }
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
