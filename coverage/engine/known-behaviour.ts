/** Decides which actions the default generated tests ignore. */
import type { AnyStateMachine } from "xstate";

interface Effect {
  readonly type: string;
}

/** Whether an effect is an inline function without a name. JavaScript names it after the property that holds it. */
export function isAnonymous({ type }: Effect, machine: AnyStateMachine): boolean {
  return /^(\(anonymous\)|entry|exit|actions)$/.test(type) && !(type in machine.implementations.actions);
}

/** Whether an effect is a `log` action or an anonymous one. */
export function isNoise(effect: Effect, machine: AnyStateMachine): boolean {
  return effect.type === "log" || isAnonymous(effect, machine);
}
