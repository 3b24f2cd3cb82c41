/** A candidate of an election, from term to term. It runs in the client. Each campaign is a claim for a lock (machines/lock). */
import { setup } from "quorate-xstate";

export type CandidateEvent =
  | { readonly type: "elected" }
  /** This campaign, or the work of this term, has failed, and the next one may succeed. */
  | { readonly type: "failed" }
  /** The work has ended, and the term is given back or lost. */
  | { readonly type: "termEnded" }
  | { readonly type: "stop" };

/** The host carries out these effects. Without a host, they do nothing. */
export const candidateEffects = {
  campaign: () => {},
  startWork: () => {},
  interruptWork: () => {},
};

export const candidateMachine = setup({
  types: { events: {} as CandidateEvent },
  delays: { retryPause: 1000 },
  actions: candidateEffects,
}).createMachine({
  id: "candidate",
  initial: "campaigning",
  states: {
    campaigning: {
      entry: ["campaign"],
      on: { elected: { target: "leading" }, failed: { target: "pausing" }, stop: { target: "stopped" } },
    },
    pausing: { after: { retryPause: { target: "campaigning" } }, on: { stop: { target: "stopped" } } },
    leading: {
      entry: ["startWork"],
      on: { termEnded: { target: "campaigning" }, failed: { target: "pausing" }, stop: { target: "resigning" } },
    },
    resigning: {
      description: "keeps its term until the work has ended",
      entry: ["interruptWork"],
      on: { termEnded: { target: "stopped" } },
    },
    stopped: { type: "final" },
  },
});
