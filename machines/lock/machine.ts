/**
 * One claim for a lock, from the first question to its end. Locks, permits of a semaphore and terms of an election are claims. It runs in the
 * client; the leader alone decides who holds the lock (services/features/locks/locks).
 */
import { assign, setup } from "quorate-xstate";
import type { Token } from "#protocol/operations/lock";

export interface LockContext {
  /** Of the grant; null before. */
  readonly token: Token | null;
  /** Questions in a row without a usable answer. */
  readonly failures: number;
}

export type LockEvent =
  | { readonly type: "granted"; readonly token: Token }
  | { readonly type: "queued" }
  /** Somebody else holds it, and this claim does not wait. */
  | { readonly type: "taken" }
  /** No answer, or one that says nothing. */
  | { readonly type: "failed" }
  /** The question can never succeed. */
  | { readonly type: "refused" }
  /** A new leader does not know who waits, or the leader wants to be asked again. */
  | { readonly type: "leaderChanged" }
  /** Its user has lost the right to it. A holder has `graceMs` to end its work. */
  | { readonly type: "revoked"; readonly graceMs: number }
  /** Its owner does not want it any more. */
  | { readonly type: "release" }
  | { readonly type: "released" }
  | { readonly type: "sessionEnded" };

const longestPauseMs = 1000;

/** The host carries out these effects. Without a host, they do nothing. */
export const lockEffects = {
  askForLock: () => {},
  askForRelease: () => {},
};

export const lockMachine = setup({
  types: { context: {} as LockContext, events: {} as LockEvent, tags: {} as "held" },
  delays: {
    retryPause: ({ context }) => Math.min(longestPauseMs, 10 * 2 ** context.failures),
    grace: ({ event }) => (event.type === "revoked" ? event.graceMs : 0),
  },
  actions: {
    ...lockEffects,

    // changes
    noteGrant: assign({ token: ({ context, event }) => (event.type === "granted" ? event.token : context.token) }),
    noteFailure: assign({ failures: ({ context }) => context.failures + 1 }),
    forgetFailures: assign({ failures: 0 }),
  },
}).createMachine({
  id: "lock",
  context: { token: null, failures: 0 },
  initial: "claiming",
  states: {
    claiming: {
      initial: "asking",
      on: {
        granted: { target: "held", actions: ["noteGrant", "forgetFailures"] },
        release: { target: "releasing", actions: ["forgetFailures"] },
        revoked: { target: "releasing", actions: ["forgetFailures"] },
        refused: { target: "refused" },
        sessionEnded: { target: "lost" },
      },
      states: {
        asking: {
          entry: ["askForLock"],
          on: {
            queued: { target: "waiting" },
            taken: { target: "#lock.refused" },
            failed: { target: "pausing", actions: ["noteFailure"] },
          },
        },
        pausing: { after: { retryPause: { target: "asking" } } },
        waiting: {
          description: "in the leader's queue",
          on: { leaderChanged: { target: "asking" } },
        },
      },
    },
    held: {
      tags: ["held"],
      on: { release: { target: "releasing" }, revoked: { target: "revoked" }, sessionEnded: { target: "lost" } },
    },
    revoked: {
      description: "its holder is told to stop, and nobody else gets the lock yet",
      after: { grace: { target: "releasing" } },
      on: { release: { target: "releasing" }, sessionEnded: { target: "lost" } },
    },
    releasing: {
      initial: "asking",
      on: { released: { target: "released" }, refused: { target: "released" }, sessionEnded: { target: "released" } },
      states: {
        asking: {
          entry: ["askForRelease"],
          on: { failed: { target: "pausing", actions: ["noteFailure"] } },
        },
        pausing: { after: { retryPause: { target: "asking" } } },
      },
    },
    released: { type: "final" },
    refused: { type: "final" },
    lost: { type: "final", description: "its session ended, so others may hold it" },
  },
});
