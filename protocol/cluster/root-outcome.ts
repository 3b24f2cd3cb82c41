/** The result of a command of the root ensemble. */
import type { ErrorCode } from "#common/errors";
import type { ClusterState } from "./cluster-state.ts";

export type RootOutcome =
  /** If the command changes nothing, `state` is the input object itself. */
  | { readonly ok: true; readonly state: ClusterState }
  | { readonly ok: false; readonly code: ErrorCode; readonly message: string };

export function refused(code: ErrorCode, message: string): RootOutcome {
  return { ok: false, code, message };
}

export function done(state: ClusterState): RootOutcome {
  return { ok: true, state };
}

/** Takes the next step of a command, unless the last one was refused. */
export function andThen(outcome: RootOutcome, next: (state: ClusterState) => RootOutcome): RootOutcome {
  return outcome.ok ? next(outcome.state) : outcome;
}
