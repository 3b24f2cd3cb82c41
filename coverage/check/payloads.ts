/** Finds out which fields of made-up payloads a sequence reads, and whether their values are well-formed. */
import { copyPlain } from "../engine/in-place.ts";
import { type Declared, declaredAt } from "../infer/declared.ts";
import { spy } from "../engine/recording-proxy.ts";
import { valueAt } from "../infer/samples.ts";
import type { SourceFile } from "../infer/source-file.ts";
import type { Move } from "./moves.ts";
import { type Arrival, type Trail, withCurrentChild } from "./trail.ts";
import type { Graph } from "../plan/explore.ts";
import { tagOf } from "../engine/values.ts";
import { type AnyEvent, liveChildren, outcomeEvent, type Step, type World } from "../engine/world.ts";
import { namesClass } from "../engine/error-classes.ts";
import { defaultCase } from "../engine/step.ts";

export interface Read {
  /** The field, such as `amount of PAY`. */
  readonly name: string;
  /**
   * A `certain` value is one of the few that its declared type has. A `plausible` one has the right type, but may be an
   * id that does not exist. An `odd` one is missing or of an unusual type, and a `wrong` one contradicts its type.
   */
  readonly form: "certain" | "plausible" | "odd" | "wrong";
  /** The move whose payload has the field, and the field's path in it. The machine's input has no move. */
  readonly move?: Move | undefined;
  readonly path?: string;
  readonly isOfInput?: boolean;
  readonly value?: unknown;
  readonly isOfLastStep: boolean;
}

type Note = (path: string, value: unknown) => void;

const kinds: Readonly<Record<string, Declared["kind"]>> = {
  String: "text",
  Number: "number",
  Boolean: "flag",
  Date: "date",
  Array: "list",
};
const kindOf = (value: unknown): Declared["kind"] => kinds[tagOf(Object(value) as object)] ?? "object";

function formOf(value: unknown, path: string, type: Declared | undefined, usual: unknown): Read["form"] {
  const names = path.split(".");
  const field = declaredAt(type, names.slice(0, -1).join("."))?.fields?.get(names.at(-1) ?? "");
  const declared = declaredAt(type, path);
  if (value === undefined && field?.isOptional === true) return "certain";
  if (value === undefined || value === null) return "odd";
  if (declared === undefined) return usual === undefined || kindOf(usual) === kindOf(value) ? "plausible" : "odd";
  if (declared.kind !== kindOf(value) || declared.values?.includes(value) === false) return "wrong";
  // The keys of a table may be ids that do not exist.
  if (declared.entry !== undefined) return "plausible";
  return declared.values !== undefined || declared.kind === "flag" || declared.kind === "object"
    ? "certain"
    : "plausible";
}

const watched = <T>(payload: T, note: Note): T => spy(copyPlain(payload), (path, value) => void note(path, value)) as T;

/** Takes a move again from `world`, and reports each read of its payload, also in later steps. */
export function takeWatched(
  { stepper }: Pick<Graph, "stepper">,
  world: World,
  { input, event }: Move,
  note: Note,
): Step {
  return stepper.decided(input.guards, () => {
    if (input.kind === "advance") return stepper.wait(world, input.ms);
    if (input.kind === "send")
      return stepper.send(
        world,
        watched(event as AnyEvent, (path, value) => path === "type" || note(path, value)),
      );
    const child = withCurrentChild(input.child, world);
    const plain = outcomeEvent(child, input.outcome);
    // XState makes this event, so only the child's result in it is made up.
    const isResult = (path: string): boolean =>
      (/^(output|error|snapshot)\b/.exec(path)?.[0] ?? "") in plain && path !== "error.stack";
    const result = watched(plain, (path, value) => isResult(path) && note(path, value));
    return stepper.settled(world, child, result, !("snapshot" in input.outcome));
  });
}

export class Payloads {
  readonly #graph: Pick<Graph, "stepper" | "model">;
  readonly #file: SourceFile;
  readonly #isInferred: boolean;

  constructor(graph: Pick<Graph, "stepper" | "model">, file: SourceFile, isInferred: boolean) {
    this.#graph = graph;
    this.#file = file;
    this.#isInferred = isInferred;
  }

  /** Lists what a trail reads of the payloads that the owner has not given. `atEnd` can read more, as a rule does. */
  readsIn({ start, moves }: Trail, atEnd: (arrival: Arrival) => unknown): Read[] {
    const { stepper, model } = this.#graph;
    const reads: Read[] = [];
    const instances: Pick<Read, "move" | "path">[] = [];
    const noteFor =
      (key: string, owner: string, usual: unknown, move?: Move): Note =>
      (path, value) => {
        // No constructor has run for a made-up instance, so its fields may have values that its class rules out.
        const isOfInstance = instances.some((one) => one.move === move && path.startsWith(`${one.path}.`));
        if (namesClass(value)) instances.push({ move, path });
        const form =
          isOfInstance && !path.endsWith(".message")
            ? "odd"
            : formOf(value, path, this.#file.types?.().get(key), valueAt(usual, path));
        const isOfLastStep = move === moves.at(-1);
        reads.push({
          name: `${path} of ${owner}`,
          form,
          value,
          move,
          path,
          isOfLastStep,
          isOfInput: key === "xstate.init",
        });
      };
    const noteInput = noteFor("xstate.init", "the input", model.inputs?.[defaultCase]);
    const isGiven = !this.#isInferred && start.input !== undefined;
    let arrival: Arrival = {
      step: stepper.start(isGiven ? start.input : watched(start.input ?? {}, noteInput), start.name),
    };
    for (const move of moves) {
      if (arrival.step.error !== null) return [...reads, { name: "a payload", form: "odd", isOfLastStep: false }];
      const { key, owner, cases } = this.#sourceOf(move);
      const isListed = !this.#isInferred && cases !== undefined;
      const usual = move.input.kind === "send" ? valueAt(cases, defaultCase) : { output: valueAt(cases, "done.done") };
      const before = arrival.step.world;
      const note = isListed ? () => undefined : noteFor(key, owner, usual, move);
      arrival = { ...move, before, step: takeWatched(this.#graph, before, move, note) };
    }
    atEnd(arrival);
    return [...reads];
  }

  /** Returns the key of a payload's declared type, its name in reports, and its cases in the model. */
  #sourceOf({ input, before }: Move): { key: string; owner: string; cases?: unknown } {
    const { events = {}, outcomes = {} } = this.#graph.model;
    if (input.kind === "advance") return { key: "", owner: "" };
    if (input.kind === "send") return { key: input.type, owner: input.type, cases: events[input.type] };
    const src = liveChildren(before).find(({ id }) => id === input.child)?.src ?? "";
    const owner = this.#graph.stepper.chart.actors.get(input.child) ?? src;
    return { key: `xstate.done ${owner}`, owner, cases: outcomes[input.child] ?? outcomes[src] ?? outcomes[owner] };
  }
}
