import type { AnyStateMachine } from "xstate";

/** The check is structural, because the application may use another copy of XState. */
export function isStateMachine(logic: unknown): logic is AnyStateMachine {
  const { transition, root, states } = (logic ?? {}) as Partial<AnyStateMachine>;
  return typeof transition === "function" && root !== undefined && states !== undefined;
}
