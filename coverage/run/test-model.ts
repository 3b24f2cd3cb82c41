/** Lets a generated file pass its owner's type checker and linter, although its payloads are guesses. */
import type { AnyStateMachine } from "xstate";
import { type AnyModel, isModel, modelOf, type ModelOptions } from "../engine/model.ts";

/** An argument of a generated function. Unlike `any`, it breaks no lint rule. */
export interface Argument {
  (...args: Guess[]): Guess;
  readonly context: Argument;
  readonly [name: string]: Argument | undefined;
}

/** Any value. The members of the union give the parameters of nested functions their type. */
export type Guess =
  | ((...args: Argument[]) => Guess)
  | { readonly [name: string]: Guess }
  | readonly Guess[]
  | object
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined;

export interface Untyped {
  (...args: Guess[]): Untyped;
  // oxlint-disable-next-line typescript/no-misused-new -- a factory can be a class
  new (...args: Guess[]): Untyped;
  readonly [name: string]: Untyped;
}

/**
 * Like `defineModel`, but without checks of the payloads' types and names. Generated tests use it.
 * @param source a machine, or a model to which `options` are added
 */
export function testModel(source: unknown, options: Readonly<Record<string, Guess>> = {}): AnyModel {
  const given = options as ModelOptions<AnyStateMachine>;
  return isModel(source)
    ? { ...source, ...given, name: given.name ?? source.name }
    : modelOf(source as AnyStateMachine, given);
}

/** Returns a factory with a type that takes any arguments. Generated tests use it. */
export function untyped(factory: unknown): Untyped {
  return factory as Untyped;
}

/** Repeats steps for `TestChart.after`, as in `after("START", ...times(60, "TICK"))`. */
export function times(count: number, ...steps: readonly string[]): string[] {
  return Array.from({ length: count }, () => steps).flat();
}
