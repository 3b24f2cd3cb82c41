/**
 * Gives a generated machine what a deployment can disturb: `cancel`, `stopChild`, spawned children, and transitions that
 * ask for the classes of outcomes. Its editions differ in their code, but behave alike if `migrationTo` mends an actor.
 */
import { type AnyStateMachine, assign, cancel, createMachine, spawnChild, stopChild } from "xstate";
import type { DurableOptions, Migrate } from "#api/actors";
import { generateMachine, mixed, numbers, type World } from "../generated-machine.ts";
import type { Loose } from "../support.ts";

export interface Edition {
  /** The state whose id has gained a prime. */
  readonly renamed?: string;
  /** `context` spells out a further field of an inner object, which each step reads. */
  readonly hasField?: true;
  /** A helper supplies a further number, which each step adds. */
  readonly hasHelper?: true;
  readonly hasNewTerms?: true;
}

export interface EditionWorld extends World {
  /** Is called by `context`. */
  start(): void;
  /** Is called by the steps of the root, and may throw. */
  step(): void;
}

class Refused extends Error {}
class Receipt {
  readonly cents = 5;
  get isPaid(): boolean {
    return this.cents > 0;
  }
}
class Money {
  readonly #text: string;
  constructor(text: string) {
    this.#text = text;
  }
  currency(): string {
    return this.#text.slice(-3);
  }
  toJSON(): string {
    return this.#text;
  }
}

export const classes: DurableOptions["classes"] = [Refused, Receipt, Money];

export const results: readonly (() => unknown)[] = [
  () => "text",
  () => new Receipt(),
  () => new URL("https://shop.example/receipt"),
  () => ({ parts: [new Receipt(), new Money("5 EUR")] }),
];
export const rejections: readonly (() => unknown)[] = [() => new Refused("no"), () => new TypeError("no")];

/** Each asks an outcome something else. Only the first two need no class. */
const questions: readonly ((outcome: Loose) => unknown)[] = [
  (outcome) => [outcome.cents, outcome.message],
  (outcome) => outcome instanceof Error,
  (outcome) => [outcome instanceof Refused, outcome.isPaid, outcome.host],
  (outcome) => [outcome.parts?.[0].isPaid, outcome.parts?.[1].currency?.(), typeof outcome],
];

/** The configurations are plain data, whose shapes vary too much for XState's types. */
type Config = Record<string, Loose>;

const statesIn = (state: Config): Config[] => [
  state,
  ...Object.values<Config>(state["states"] ?? {}).flatMap(statesIn),
];

function transitionsOf({ on = {}, after = {}, always, onDone, invoke = {} }: Config): Config[] {
  const all = [...Object.values<Config>(on), ...Object.values<Config>(after), always, onDone];
  return [...all, invoke.onDone, invoke.onError].filter(Boolean);
}

export function machineOf(seed: number, world: EditionWorld, edition: Edition = {}): AnyStateMachine {
  const { config, implementations } = generateMachine(seed, world, {
    maxDepth: seed % 4 === 0 ? 3 : 2,
    childPercent: 6,
  });
  const below = numbers(seed + 2_000_000);
  const named = (id: string): string => (id === edition.renamed ? `${id}'` : id);
  const note = (what: (args: Config) => unknown): unknown =>
    assign((args: Config) => ({ hash: mixed(args["context"].hash, JSON.stringify([what(args)])) }));
  const question = (): unknown => {
    const ask = questions[below(questions.length)];
    return note(({ event }) => ask?.(event.output ?? event.error));
  };
  const count = assign(({ context }: Config) => {
    world.step();
    const unit = edition.hasField ? context.unit.name : "cent";
    return {
      hash: mixed(context.hash, String(unit)),
      total: context.total + 1 + (edition.hasHelper ? context.fee : 0),
    };
  });
  const states = statesIn(config);
  for (const state of states) {
    const { id, on, after = {}, invoke } = state;
    // The root only sums the replies of children, which may come in any order.
    const own = state === config ? [] : transitionsOf(state);
    const endings: unknown[] = Object.keys(after).map((delay) => cancel(`xstate.after.${delay}.${named(id)}`));
    if (invoke !== undefined) endings.push(stopChild(invoke.id ?? `0.${named(id)}`));
    for (const transition of own) {
      transition["target"] &&= `#${named(transition["target"].slice(1))}`;
      const ending = endings[below(8)];
      // In XState a PING can end a child before the same step stops it. A durable child gets it later (A7).
      transition["actions"] = [
        transition["actions"],
        count,
        transition === on[`PING ${id}`] ? [] : (ending ?? []),
      ].flat();
    }
    if (invoke?.src === "task") for (const one of [invoke.onDone, invoke.onError]) one?.actions.push(question());
    for (const [at, ending] of endings.entries()) on[`END ${id} ${at}`] = { actions: [ending, count] };
    state["id"] = named(id);
  }
  const spawning = (id: string, src: string, input: (args: Config) => unknown, onEnd: unknown): Config => ({
    [`SPAWN ${id}`]: { actions: [count, stopChild(id), spawnChild(src, { id, input })] },
    [`END ${id}`]: { actions: [count, stopChild(id)] },
    [`xstate.done.actor.${id}`]: { actions: [count, onEnd] },
    [`xstate.error.actor.${id}`]: { actions: [count, onEnd] },
  });
  const on = {
    ...config.on,
    ...spawning("job", "task", ({ context }) => `job ${context.hash}`, question()),
    ...spawning(
      "kid",
      "child",
      ({ context }) => context.hash,
      note(({ event }) => event.output),
    ),
  };
  const start = (): object => (world.start(), { ...config.context, total: 0, ...(edition.hasHelper && { fee: 0 }) });
  const context = edition.hasField ? () => ({ ...start(), unit: { name: "cent" } }) : () => ({ ...start(), unit: {} });
  return createMachine({ ...config, on, context } as never, implementations as never);
}

export function migrationTo({ renamed, hasField, hasHelper }: Edition): Migrate {
  return ({ value, context }) => ({
    value,
    context: { ...context, ...(hasField && { unit: { name: "cent" } }), ...(hasHelper && { fee: 0 }) },
    history: renamed === undefined ? {} : { [renamed]: `${renamed}'` },
  });
}

export function termOf({ hasNewTerms }: Edition, hash: number): string {
  return `${hasNewTerms ? "new" : "old"} ${hash % 3}`;
}
