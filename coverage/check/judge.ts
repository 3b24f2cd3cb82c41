/** Names the reasons why a real run may not have a fault that a sequence shows. A fault without any is confirmed. */
import { types } from "node:util";
import { isBuiltInAction, isPromiseLogic, namesOtherActors } from "#common/xstate-internals";
import { isStub, operandsOf, parseStubs } from "../chart.ts";
import { frozenUses } from "../freeze.ts";
import { Checkpoint } from "../in-place.ts";
import { builtinOf, functionsOfAction, isPlaceholder, namesIn } from "../infer/functions.ts";
import { outsideGuards, outsideTest } from "../infer/outside.ts";
import { attempt, isPlain } from "../infer/recording-proxy.ts";
import { nodesAround, type SourceFile } from "../infer/source-file.ts";
import { parseFunction } from "../infer/syntax.ts";
import { observing } from "../invariants/evaluate.ts";
import type { Move } from "../invariants/moves.ts";
import { endOf } from "../invariants/rules.ts";
import { type Arrival, lastOf, type Trail } from "../invariants/trail.ts";
import { matches } from "../plan/declared.ts";
import type { Graph } from "../plan/explore.ts";
import { sendable } from "../plan/inputs.ts";
import { keyOf } from "../values.ts";
import { liveChildren, logicOf, outcomeEvent, type Step, type World } from "../world.ts";
import { derivedFields } from "./derived-fields.ts";
import { ContextReads, fallenThrough, isTextOrNumber, refusedFields } from "./fall-through.ts";
import { Payloads, takeWatched } from "./payloads.ts";
import { canReject } from "./rejections.ts";
import { replay } from "./replay.ts";
import { activeTransitions, awaitsChild, isRejection, type Symptom } from "./symptoms.ts";

export type Detect = (arrival: Arrival) => Symptom | undefined;

export const replayDoubt = "a real actor did not repeat it";
export const stubDoubt = "the sequence stubs a guard";

/** These effects are those of built-in actions. */
const builtInEffect = /^(sendTo|spawn|stop|emit|log|xstate\..*)$/;
/** XState throws these errors whatever the payloads are. */
const structuralError = /Unable to send event to actor|Expected event .* to have|Only event objects/s;

export class Judge {
  readonly #graph: Pick<Graph, "stepper" | "model" | "chart">;
  readonly #file: SourceFile;
  readonly #isInferred: boolean;
  readonly #payloads: Payloads;
  readonly #outside = new Map<unknown, boolean>();
  #outsideTest: ((run: unknown) => boolean) | undefined;

  constructor(graph: Pick<Graph, "stepper" | "model" | "chart">, file: SourceFile, isInferred: boolean) {
    this.#graph = graph;
    this.#file = file;
    this.#isInferred = isInferred;
    this.#payloads = new Payloads(graph, file, isInferred);
  }

  /** Whether a guard or a function reads something outside the machine. */
  readonly isOutside = (run: unknown): boolean => {
    this.#outsideTest ??= outsideTest(this.#graph.model.machine, nodesAround(this.#file), true);
    if (!this.#outside.has(run)) this.#outside.set(run, this.#outsideTest(run));
    return this.#outside.get(run) === true;
  };

  /** Returns undefined if the symptom is no fault: its loop ends after all, or a payload contradicts its type. */
  doubtsOn(trail: Trail, symptom: Symptom, detect: Detect): string[] | undefined {
    const { model } = this.#graph;
    const last = lastOf(trail);
    const isOfState = symptom.kind === "dead-end" || symptom.kind === "always-reachable";
    const reads = this.#payloads.readsIn(trail, isOfState ? () => undefined : detect);
    if (symptom.broken === undefined && reads.some(({ form }) => form === "wrong")) return undefined;
    const { arrival, actions } = replay(model, trail);
    const isRepeated =
      arrival && (isOfState ? isAlike(endOf(arrival.step), symptom.world) : detect(arrival) !== undefined);
    if (symptom.kind === "endless-loop" && arrival?.step.error === null) return undefined;
    const doubts = [...symptom.doubts];
    if (isRepeated !== true) doubts.push(replayDoubt);
    if (parseStubs(trail.start.name, model.outsideGuards).guards || trail.moves.some(({ input }) => input.guards))
      doubts.push(stubDoubt);
    const error = isRejection(last) ? null : last.step.error;
    // An id or an index of the right type can still make a step throw. A null that no payload has is the machine's own.
    const isFragile =
      (error !== null && !structuralError.test(error)) || symptom.broken?.how.startsWith("threw") === true;
    const isOwnNull = /of null|is null/.test(error ?? "");
    // A made-up text or number may lie outside an enumeration whose members all have a way out.
    const { values: decisive, fields } = isOfState ? this.#readByGuards(symptom.world) : new ContextReads();
    const guess = reads.findLast(({ form, value, isOfLastStep }) =>
      form === "plausible"
        ? (isTextOrNumber(value) && decisive.has(value)) || (isFragile && (isOfLastStep || !isOwnNull))
        : form !== "certain",
    );
    if (guess !== undefined) doubts.push(`${guess.name} is made up, and may be ill-formed`);
    const refused = isOfState && guess === undefined ? fallenThrough(this.#graph.chart, trail, reads) : undefined;
    if (refused !== undefined) doubts.push(`${refused.name} is made up, and no guard takes it`);
    const hasGuesses = reads.some(({ form, value }) => form === "plausible" && isTextOrNumber(value));
    if (isOfState && hasGuesses && (guess ?? refused) === undefined) {
      const field = [...fields, ...refusedFields(this.#graph.chart, trail)].find(derivedFields(model.machine, actions));
      if (field !== undefined) doubts.push(`a guard reads context.${field}, which may come from a made-up value`);
    }
    const option = reads.find(({ isOfInput, value }) => isOfInput && typeof value === "boolean" && decisive.has(value));
    if (option !== undefined) doubts.push(`${option.name} may be meant to switch the machine off`);
    const steps = [trail.start, ...trail.moves].map(({ step }) => step);
    doubts.push(...this.#ofGuards(steps), ...this.#ofRejection(last));
    // A missing onError does not depend on the context, unless a guard lies on the way.
    if (symptom.kind !== "rejection" || steps.some(({ outcomes }) => outcomes.length > 0))
      doubts.push(...this.#ofActions(actions, steps, symptom));
    return [...new Set(doubts)];
  }

  /** Names what could lead out of a world, although none of its `moves` does. */
  doubtsOnExits(world: World, moves: readonly Move[]): string[] {
    const { chart, model } = this.#graph;
    const doubts = this.#ofGuards(moves.map(({ step }) => step));
    const uses = frozenUses();
    for (const move of moves)
      takeWatched(this.#graph, world, move, (path) =>
        doubts.push(`a payload with another ${path.split(".")[0]} may lead on`),
      );
    if (frozenUses() > uses) doubts.push("another time or random number may lead on");
    const tried = moves.flatMap(({ input, event }) =>
      input.kind === "settle" ? outcomeEvent(input.child, input.outcome).type : (event?.type ?? []),
    );
    for (const one of activeTransitions(chart, world)) {
      const isInternal = model.internal?.includes(one.event) === true && liveChildren(world).length === 0;
      const canCome = awaitsChild(one, world) || (sendable(one.event) !== null && !isInternal);
      if (canCome && (one.event.endsWith("*") || !tried.some((type) => matches(one.event, type))))
        doubts.push(`an input that was not tried may take ${one.id}`);
    }
    return [...new Set(doubts)];
  }

  /** Returns the parts of the context that the guards of the active states read. */
  #readByGuards(world: World): ContextReads {
    const { chart } = this.#graph;
    const reads = new ContextReads();
    const context = reads.watch(world);
    for (const { id, event } of activeTransitions(chart, world))
      for (const run of operandsOf(chart.guardOf(id), chart.machine))
        attempt(() => observing(world, () => run({ context, event: { type: event } })));
    return reads;
  }

  #ofGuards(steps: readonly Step[]): string[] {
    const { chart, model } = this.#graph;
    const ids = [...new Set(steps.flatMap(({ outcomes }) => outcomes.map(({ transition }) => transition)))];
    // A guard that throws has no outcome.
    if (steps.some(({ error }) => error !== null)) ids.push(...chart.thrown);
    const missing = ids
      .flatMap((id) => namesIn(chart.guardOf(id), model.machine))
      .filter((name) => isPlaceholder(name, model.machine));
    return [
      ...missing.map((name) => `the guard ${name} is a placeholder`),
      ...outsideGuards(chart, this.isOutside, ids).map(
        (name) => `the guard ${name} reads something outside the machine`,
      ),
    ];
  }

  #ofRejection(arrival: Arrival): string[] {
    const { before, input } = arrival;
    if (before === undefined || input?.kind !== "settle" || !isRejection(arrival)) return [];
    if (!this.#isInferred && !input.label.includes("=rejects")) return [];
    const logic = logicOf(before, input.child);
    return isPromiseLogic(logic) && canReject(logic.config) ? [] : ["the actor's code shows no way to fail"];
  }

  #ofActions(actions: ReadonlySet<object>, steps: readonly Step[], { broken, world, kind }: Symptom): string[] {
    const { machine } = this.#graph.model;
    const textOf = (run: unknown): string => parseFunction(run)?.text ?? "";
    const plain = [...actions].filter((action) => !isBuiltInAction(action));
    const functions = [...actions].filter(isBuiltInAction).flatMap((action) => {
      const { assignment } = builtinOf(action, machine) ?? {};
      return [
        ...functionsOfAction(action, machine),
        ...(isPlain(assignment) ? Object.values(assignment) : [assignment]),
      ];
    });
    const computing = [...functions, machine.config.context, broken?.rule.holds].filter(
      (run) => typeof run === "function",
    );
    const values = [...new Checkpoint(world.snapshot?.context).contents.values()].flat();
    const doubts: string[] = [];
    if (computing.some((run) => this.isOutside(run) || namesOtherActors(textOf(run))))
      doubts.push("an action or a rule reads something outside the machine");
    if ([...plain, ...values].some(types.isProxy)) doubts.push("the machine uses a stand-in");
    if (kind === "crash" && computing.some((run) => isStub(run) && /implement|provide/i.test(textOf(run))))
      doubts.push("an action is a placeholder");
    if (plain.some((run) => /\bself\.send\b/.test(textOf(run))))
      doubts.push("a plain action, which did not run, sends an event to the machine");
    const inline = new Set(["(anonymous)", ...plain.map((run) => String(Reflect.get(run, "name")))]);
    const missing = steps
      .flatMap(({ effects }) => effects)
      .find(({ type }) => !builtInEffect.test(type) && !inline.has(type) && !(type in machine.implementations.actions));
    if (missing !== undefined && this.#isInferred && broken === undefined && values.length > 0)
      doubts.push(`the action ${missing.type} is provided later, and may change the context`);
    return doubts;
  }
}

function isAlike(a: World, b: World): boolean {
  const textOf = ({ snapshot }: World): string =>
    keyOf([snapshot.status, snapshot.value, snapshot.context], { opaque: "name" }).replaceAll(/x:\d+/g, "");
  return textOf(a) === textOf(b);
}
