import type { AnyStateMachine, StateValueFrom } from "xstate";

type TopOf<Value> = Value extends string ? Value : keyof Value;

/** The names of a chart's top-level states. */
export type StateOf<Machine extends AnyStateMachine> = TopOf<StateValueFrom<Machine>>;

/** Returns the top-level state of a state value, such as `leading` for `{ leading: { commit: "idle" } }`. */
export function topState<Value extends string | object>(value: Value): TopOf<Value> {
  return (typeof value === "string" ? value : Object.keys(value)[0]) as TopOf<Value>;
}
