/** Derives the names that the calls of a durable machine take from the machine's type. */
import type { AnyStateMachine, StateMachine } from "xstate";

/** The paths of all states in a state value, such as `paid` and `paid.packing`. */
export type DurableStatePath<Value> = string extends Value
  ? string
  : Value extends string
    ? Value
    : { [Key in keyof Value & string]-?: Key | `${Key}.${DurableStatePath<NonNullable<Value[Key]>>}` }[keyof Value &
        string];

/** The names in `setup` of the promises and actions of a machine and of its descendants. */
export type DurableEffectName<M> = 0 extends 1 & M
  ? string
  : // oxlint-disable-next-line typescript/no-explicit-any -- XState's other parameters have constraints.
    M extends StateMachine<any, any, any, infer Actor, infer Action, any, any, any, any, any, any, any, any, any>
    ? string extends Actor["src"] | Action["type"]
      ? string
      : Action["type"] | (Actor extends { logic: AnyStateMachine } ? DurableEffectName<Actor["logic"]> : Actor["src"])
    : never;
