/**
 * A move replaces, adds or removes one member of a placed ensemble, in one joint change (docs/operations/PLACEMENT.md).
 *
 * There is one actor for each move in the cluster state, on the leader of the root ensemble. The ensemble's own leader
 * carries the change out, and its views say how far it has come. So the actor keeps nothing on disk, and that of the
 * next leader of the root ensemble reaches the same state with its first survey.
 */
import { setup } from "quorate-xstate";

/** What a survey shows of the move's ensemble. */
export type MoveStage =
  /** The members are the old ones, and the move may start (M2). */
  | "due"
  /** The members are the old ones, and the move may not start. */
  | "blocked"
  | "proposed"
  | "joint"
  /** The members are the new ones. */
  | "done"
  | "leaderless";

export type MoveEvent =
  | { readonly type: "surveyed"; readonly stage: MoveStage }
  /** The ensemble's leader has committed the new view. */
  | { readonly type: "changed" }
  /** The ensemble's leader has refused or abandoned the change. */
  | { readonly type: "refused" }
  /** The outcome of the request is unknown. */
  | { readonly type: "unanswered" }
  /** This node no longer leads the root ensemble, or the move has left the cluster state. */
  | { readonly type: "stop" };

/** A move whose ensemble has no leader for this long makes way for others. A later leader still ends its change. */
const leaderlessMs = 10_000;

const isAt =
  (stage: MoveStage) =>
  ({ event }: { readonly event: MoveEvent }): boolean =>
    event.type === "surveyed" && event.stage === stage;

const toDone = { guard: "isDone", target: "done" } as const;
const toCopying = { guard: "isProposed", target: "copying" } as const;
const toSwitching = { guard: "isJoint", target: "switching" } as const;
const toChecking = { guard: "isLeaderless", target: "checking" } as const;
const toAbandoned = { guard: "isBlocked", target: "abandoned" } as const;
/** The ensemble has its old members again, so its leader has abandoned the change (M1). */
const toUndone = { guard: "isDue", target: "abandoned" } as const;
const otherwise = { actions: [] } as const;
const answers = { changed: { target: "done" }, refused: { target: "abandoned" } } as const;

/** The host carries out these effects. Without a host, they do nothing. */
export const moveEffects = {
  /** Sends the change to the ensemble's leader. The host reports the outcome with an event. */
  request: () => {},
  /** Stops resending the request, so that the change does not start after the survey that has allowed it is outdated. */
  withdraw: () => {},
};

export const moveMachine = setup({
  types: { context: {} as Readonly<Record<string, never>>, events: {} as MoveEvent },
  delays: { leaderless: leaderlessMs },
  guards: {
    isDue: isAt("due"),
    isBlocked: isAt("blocked"),
    isProposed: isAt("proposed"),
    isJoint: isAt("joint"),
    isDone: isAt("done"),
    isLeaderless: isAt("leaderless"),
  },
  actions: moveEffects,
}).createMachine({
  id: "move",
  context: {},
  initial: "checking",
  on: { stop: { target: ".stopped", actions: ["withdraw"] } },
  states: {
    checking: {
      description: "waits for a survey that finds the ensemble's leader",
      entry: ["withdraw"],
      after: { leaderless: { target: "abandoned" } },
      on: {
        surveyed: [{ guard: "isDue", target: "requesting" }, toCopying, toSwitching, toDone, toAbandoned, otherwise],
      },
    },
    requesting: {
      entry: ["request"],
      on: {
        ...answers,
        unanswered: { target: "checking" },
        surveyed: [toCopying, toSwitching, toDone, toAbandoned, toChecking, otherwise],
      },
    },
    copying: {
      description: "the old view alone decides, while the new member copies the data",
      on: { ...answers, surveyed: [toSwitching, toDone, toAbandoned, toUndone, toChecking, otherwise] },
    },
    switching: {
      description: "both views decide",
      on: { ...answers, surveyed: [toDone, toAbandoned, toUndone, toChecking, otherwise] },
    },
    done: { type: "final", entry: ["withdraw"] },
    abandoned: { type: "final", entry: ["withdraw"] },
    stopped: { type: "final" },
  },
});
