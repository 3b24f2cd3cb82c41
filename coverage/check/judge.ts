/** Names the reasons why a real run may not have a fault that a sequence shows. A fault without any is confirmed. */
import { types } from "node:util";
import { isBuiltInAction, isPromiseLogic, namesOtherActors } from "#common/xstate-internals";
import { isStub, nodesBelow, operandsOf, resolveGuard, type TransitionInfo } from "../engine/chart.ts";
import { frozenUses } from "../engine/freeze.ts";
import { Checkpoint } from "../engine/in-place.ts";
import {
  builtinOf,
  computingFunctions,
  functionsOfMachine,
  guardPartsOfMachine,
  isPlaceholder,
  namesIn,
  partsOfGuard,
} from "../engine/functions.ts";
import { outsideGuards, outsideTest } from "../infer/outside.ts";
import { attempt, isPlain } from "../engine/recording-proxy.ts";
import { nodesAround, type SourceFile } from "../infer/source-file.ts";
import { parseFunction } from "../engine/syntax.ts";
import { observing } from "../engine/evaluate.ts";
import type { Move } from "./moves.ts";
import { endOf } from "./rules.ts";
import { type Arrival, lastOf, type Trail } from "./trail.ts";
import { activeTransitions, declaredFor, matches } from "../engine/declared.ts";
import type { Graph } from "../plan/explore.ts";
import { sendable } from "../engine/inputs.ts";
import { keyOf } from "../engine/values.ts";
import { liveChildren, logicOf, messageOf, outcomeEvent, type Step, type World } from "../engine/world.ts";
import { defaultCase, parseStep, specOf } from "../engine/step.ts";
import { derivedFields, isOwnMiss } from "./derived-fields.ts";
import { ContextReads, fallenThrough, isTextOrNumber, refusedFields } from "./fall-through.ts";
import { Payloads, type Read, takeWatched } from "./payloads.ts";
import { canReject } from "./rejections.ts";
import { replay } from "./replay.ts";
import { awaitsChild, isRejection, type Symptom } from "./symptoms.ts";
import type { Fault } from "./finding.ts";
import { usedActions } from "./mistakes/parts.ts";
import { fieldsNamedBy, mayMend, onlyThrows } from "./placeholders.ts";
import { declaredEvents, isInvented } from "./wildcards.ts";
import { valueAt } from "../infer/samples.ts";
import { type Relevant, relevantTo } from "./relevant-fields.ts";

export type Detect = (arrival: Arrival) => Symptom | undefined;

export interface Verdict extends Required<Pick<Fault, "functions" | "choices">> {
  readonly doubts: string[];
  /** Whether one of the doubts concerns a made-up value. */
  readonly isGuessed: boolean;
}

export const replayDoubt = "a real actor did not repeat it";
export const stubDoubt = "the sequence stubs a guard";

/** These effects are those of built-in actions. */
const builtInEffect = /^(sendTo|spawn|stop|emit|log|xstate\..*)$/;
/** XState throws these errors whatever the payloads are. */
const structuralError = /Unable to send event to actor|Expected event .* to have|Only event objects/s;

const providedLater = (name: string): string => `the action ${name} is provided later, and may change the context`;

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
  verdictOn(trail: Trail, symptom: Symptom, detect: Detect): Verdict | undefined {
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
    if (parseStep(trail.start.name, model, "start").guards || trail.moves.some(({ input }) => input.guards))
      doubts.push(stubDoubt);
    const doubtsBefore = doubts.length;
    doubts.push(...this.#ofEvents(trail));
    const error = isRejection(last) ? null : last.step.error;
    // XState takes a made-up text for the id of an actor where the application passes a reference.
    const isGuessedActor = reads.some(({ value }) => typeof value === "string" && error?.includes(`actor '${value}'`));
    const isPlainStart = trail.moves.length === 0 && last.step.outcomes.length === 0;
    const failsAlways = isPlainStart && isOwnMiss(error ?? "", model.machine, actions);
    // An id or an index of the right type can still make a step throw. A null that no payload has is the machine's own.
    const isFragile =
      isGuessedActor ||
      (error !== null && !structuralError.test(error) && !failsAlways) ||
      symptom.broken?.how.startsWith("threw") === true;
    const isOwnNull = /of null|is null/.test(error ?? "");
    // A made-up text or number may lie outside an enumeration whose members all have a way out.
    const { values: decisive, fields } = isOfState ? this.readByGuards(symptom.world) : new ContextReads();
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
    const isGuessed = doubts.length > doubtsBefore;
    const steps = [trail.start, ...trail.moves].map(({ step }) => step);
    doubts.push(...this.#ofGuards(steps), ...this.#ofRejection(last));
    // A missing onError does not depend on the context, unless a guard lies on the way.
    const needsContext = symptom.kind !== "rejection" || steps.some(({ outcomes }) => outcomes.length > 0);
    if (!needsContext) return { doubts: [...new Set(doubts)], functions: [], choices: [], isGuessed };
    const { deciding, functions, relevant } = this.#functionsOf(steps, actions, symptom);
    const read = [...fields, ...refusedFields(this.#graph.chart, trail), ...fieldsNamedBy(deciding)];
    doubts.push(...this.#ofActions(actions, relevant, steps, symptom));
    // The owner of a model with payloads has stated its rules for the machine as it is.
    if (this.#isInferred || symptom.subject.rule === undefined)
      doubts.push(...this.#ofPlaceholders(actions, steps, read));
    if (symptom.kind !== "rejection") doubts.push(...this.#ofErrorClasses(trail, functions));
    if (symptom.kind === "crash") doubts.push(...this.#ofDelays(last.step));
    return { doubts: [...new Set(doubts)], functions, choices: this.#choicesIn(reads), isGuessed };
  }

  /** Lists the functions that a sequence may have run, and those among them that decide about the symptom. */
  #functionsOf(
    steps: readonly Step[],
    actions: ReadonlySet<object>,
    { kind, world, broken }: Symptom,
  ): { deciding: unknown[]; functions: unknown[]; relevant: Relevant } {
    const { chart, model } = this.#graph;
    const { machine } = model;
    const hasThrown = steps.some(({ error }) => error !== null) && kind !== "rejection";
    const ids = new Set([
      ...steps.flatMap(({ outcomes }) => outcomes.map(({ transition }) => transition)),
      ...(kind === "dead-end" ? activeTransitions(chart, world).map(({ id }) => id) : []),
      ...(hasThrown ? chart.thrown : []),
    ]);
    const computing = [...actions].filter(isBuiltInAction).flatMap((action) => computingFunctions(action, machine));
    const texts = computing.map((run) => parseFunction(run)?.text ?? "").filter((text) => /\bcheck\b/.test(text));
    const checked = Object.keys(machine.implementations.guards).filter((name) =>
      texts.some((text) => text.includes(name)),
    );
    const guards = [...[...ids].map(chart.guardOf), ...checked].flatMap((guard) => partsOfGuard(guard, machine));
    const mappers = nodesBelow(machine.root).flatMap((node) => [
      node.output,
      ...node.invoke.map(({ input }) => input as unknown),
    ]);
    const deciding = [...guards, broken?.rule.holds, ...(hasThrown ? [...computing, ...mappers] : [])];
    const params = usedActions(machine).map(
      ({ action }) =>
        isPlain(action) && (hasThrown || actions.has(builtinOf(action, machine) ?? {})) && action["params"],
    );
    // The way to a goal may have been barred anywhere.
    const onward = kind === "always-reachable" ? [...guardPartsOfMachine(machine), ...functionsOfMachine(machine)] : [];
    const steering = [...deciding, ...params, ...Object.values(machine.implementations.delays)];
    const relevant =
      hasThrown || kind === "always-reachable"
        ? { functions: computing, hasField: () => true }
        : relevantTo(steering, [...actions].filter(isBuiltInAction), machine);
    const functions = [...steering, ...relevant.functions, ...onward, machine.config.context, machine.root.output];
    return { deciding, functions, relevant };
  }

  /** A default text or number of the input stands for any other. Every further value is a choice of the search. */
  #choicesIn(reads: readonly Read[]): Verdict["choices"] {
    const { input, inputs } = this.#graph.model;
    return reads
      .filter(({ isOfInput, value }) => isOfInput && Object(value) !== value)
      .filter(
        ({ form, path = "", value }) =>
          form !== "plausible" || !isTextOrNumber(value) || value !== valueAt(input ?? inputs?.[defaultCase], path),
      )
      .map(({ path = "", value }) => ({ path, value }));
  }

  /** An actor that fails only by its own `throw` may never give an error of the class that the search has chosen. */
  #ofErrorClasses({ moves }: Trail, functions: readonly unknown[]): string[] {
    if (!functions.some((run) => /\binstanceof (?!Error\b)/.test(parseFunction(run)?.text ?? ""))) return [];
    return moves.flatMap(({ input, before }) => {
      if (!this.#isInferred || input.kind !== "settle" || !("error" in input.outcome)) return [];
      const logic = logicOf(before, input.child);
      const isOpen = isPromiseLogic(logic) && canReject(logic.config, { withThrows: false });
      return isOpen ? [] : "the class of the error is made up";
    });
  }

  #ofEvents({ moves }: Trail): string[] {
    const { chart, model } = this.#graph;
    return moves
      .filter(({ event }) => this.#isInferred || model.events?.[event?.type ?? ""] === undefined)
      .filter((move) => isInvented(move, chart, declaredEvents(this.#file)))
      .map(({ event }) => `the event type "${event?.type}" is made up for a wildcard`);
  }

  #ofPlaceholders(actions: ReadonlySet<object>, steps: readonly Step[], fields: readonly string[]): string[] {
    const { machine } = this.#graph.model;
    const named = machine.implementations.actions as Readonly<Record<string, object>>;
    const inline = new Set(["(anonymous)", ...[...actions].map((run) => String(Reflect.get(run, "name")))]);
    // The replay runs a copy of an `enqueueActions`, which has the same function.
    const ran = new Set([...actions].map((action) => builtinOf(action, machine)?.collect ?? action));
    const effects = steps.flatMap((step) => step.effects.map(({ type }) => type));
    const names = [
      ...Object.keys(named).filter(
        (name) => effects.includes(name) || ran.has(builtinOf(name, machine)?.collect ?? named[name] ?? {}),
      ),
      // The owner of a model with payloads has chosen to leave the missing actions out.
      ...effects.filter((type) => this.#isInferred && !builtInEffect.test(type) && !inline.has(type)),
    ];
    return [...new Set(names)]
      .filter((name) => mayMend(name, fields, machine))
      .slice(0, 1)
      .map(providedLater);
  }

  #ofDelays({ thrown }: Step): string[] {
    const throwsAlike = (run: unknown): boolean => {
      try {
        (run as (args: object) => unknown)({});
        return false;
      } catch (error) {
        return messageOf(error) === messageOf(thrown);
      }
    };
    return Object.entries(this.#graph.model.machine.implementations.delays)
      .filter(([, run]) => onlyThrows(run) && throwsAlike(run))
      .map(([name]) => `the delay ${name} is a placeholder`);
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
    const guards = activeTransitions(chart, world).flatMap(({ id }) => partsOfGuard(chart.guardOf(id), model.machine));
    const inline = usedActions(model.machine).flatMap(({ action }) => (typeof action === "function" ? action : []));
    doubts.push(
      ...this.#ofPlaceholders(
        new Set(inline),
        moves.map(({ step }) => step),
        fieldsNamedBy(guards),
      ),
    );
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
  readByGuards(
    world: World,
    transitions: readonly TransitionInfo[] = activeTransitions(this.#graph.chart, world),
  ): ContextReads {
    const { chart } = this.#graph;
    const reads = new ContextReads();
    const context = reads.watch(world);
    for (const { id, event } of transitions)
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
      .filter((name) => isPlaceholder(name, model.machine) || onlyThrows(resolveGuard(name, model.machine)));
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
    if (!this.#isInferred && specOf(input).case !== "rejects") return [];
    const logic = logicOf(before, input.child);
    if (!isPromiseLogic(logic) || !canReject(logic.config)) return ["the actor's code shows no way to fail"];
    const [name] =
      Object.entries(this.#graph.model.machine.implementations.actors).find(([, one]) => one === logic) ?? [];
    if (name !== undefined && onlyThrows(logic.config, true)) return [`the actor ${name} is a placeholder`];
    const handlers = declaredFor(this.#graph.chart, before, outcomeEvent(input.child, input.outcome).type);
    const isRefused = handlers.length > 0 && !canReject(logic.config, { withThrows: false });
    return isRefused ? ["the error is made up, and onError may take each one that the actor throws"] : [];
  }

  #ofActions(
    actions: ReadonlySet<object>,
    { functions, hasField }: Relevant,
    steps: readonly Step[],
    { broken, world, kind }: Symptom,
  ): string[] {
    const { machine } = this.#graph.model;
    const textOf = (run: unknown): string => parseFunction(run)?.text ?? "";
    const plain = [...actions].filter((action) => !isBuiltInAction(action));
    const computing = [...functions, machine.config.context, broken?.rule.holds].filter(
      (run) => typeof run === "function",
    );
    const context: unknown = world.snapshot?.context;
    const parts = isPlain(context) ? Object.entries(context).filter(([field]) => hasField(field)) : [context];
    const values = [...new Checkpoint(parts).contents.values()].flat();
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
    if (missing !== undefined && this.#isInferred && broken === undefined && Object.keys(context ?? {}).length > 0)
      doubts.push(providedLater(missing.type));
    return doubts;
  }
}

function isAlike(a: World, b: World): boolean {
  const textOf = ({ snapshot }: World): string =>
    keyOf([snapshot.status, snapshot.value, snapshot.context], { opaque: "name" }).replaceAll(/x:\d+/g, "");
  return textOf(a) === textOf(b);
}
