import type { AnyStateMachine } from "xstate";

/** Whether `logic` is an XState machine. The check is structural, because `instanceof` fails if the application uses another copy of XState. */
export function isStateMachine(logic: unknown): logic is AnyStateMachine {
  const { transition, root, states } = (logic ?? {}) as Partial<AnyStateMachine>;
  return typeof transition === "function" && root !== undefined && states !== undefined;
}
