/**
 * A client's session: it lives as long as the client renews it in time. The signal of the session is given when it may have ended, by the client's
 * own clocks (services/features/locks/client/session).
 */
import { assign, setup } from "quorate-xstate";

export interface SessionContext {
  /** What is left of it since the last renewal. */
  readonly leftMs: number;
}

export type SessionEvent =
  | { readonly type: "renewed"; readonly leftMs: number }
  /** The leader refuses renewals for lack of a right. Holders have `graceMs` to end their work. */
  | { readonly type: "revoked"; readonly graceMs: number }
  /** The client does not want it any more. */
  | { readonly type: "end" };

/** The host carries out these effects. Without a host, they do nothing. */
export const sessionEffects = {
  giveSignal: () => {},
  askForEnd: () => {},
};

export const sessionMachine = setup({
  types: { context: {} as SessionContext, events: {} as SessionEvent, tags: {} as "alive" },
  delays: {
    timeLeft: ({ context }) => context.leftMs,
    grace: ({ event }) => (event.type === "revoked" ? event.graceMs : 0),
  },
  actions: {
    ...sessionEffects,

    // changes
    noteRenewal: assign({ leftMs: ({ context, event }) => (event.type === "renewed" ? event.leftMs : context.leftMs) }),
  },
}).createMachine({
  id: "session",
  context: { leftMs: 0 },
  initial: "opening",
  states: {
    opening: {
      on: { renewed: { target: "alive", actions: ["noteRenewal"] }, end: { target: "ended" } },
    },
    alive: {
      tags: ["alive"],
      after: { timeLeft: { target: "expired" } },
      on: {
        renewed: { target: "alive", reenter: true, actions: ["noteRenewal"] },
        revoked: { target: "revoked" },
        end: { target: "ended" },
      },
    },
    revoked: {
      description: "its holders are told to stop, and the leader keeps their locks until it expires there",
      entry: ["giveSignal"],
      after: { grace: { target: "ended", actions: ["askForEnd"] } },
      on: { end: { target: "ended" } },
    },
    ended: { type: "final", entry: ["giveSignal"] },
    expired: { type: "final", entry: ["giveSignal"], description: "no renewal was confirmed in time" },
  },
});
