/** One call of `transaction`, from its first attempt to its outcome. It runs in the client. */
import { setup } from "quorate-xstate";

export type TransactionEvent =
  /** The caller's function has returned. */
  | { readonly type: "returned" }
  /** The caller's function has thrown. */
  | { readonly type: "threw" }
  /** The leader has found all reads current, and has applied the writes if there were any. To a waiting transaction it means that its turn has come. */
  | { readonly type: "accepted" }
  /** The leader has refused the request, and the next attempt may follow after a pause. Nothing was written. */
  | { readonly type: "conflict" }
  /** The leader has refused the request, and older transactions go first. Nothing was written. */
  | { readonly type: "queued" }
  /** The request has ended with another error. That includes an unknown outcome, after which no attempt may follow. */
  | { readonly type: "requestFailed" }
  /** The timeout has passed, or the caller's signal has fired. */
  | { readonly type: "interrupted" };

/** The host carries out these effects. Without a host, they do nothing. */
export const transactionEffects = {
  runWork: () => {},
  endAttempt: () => {},
  sendCommit: () => {},
  sendCheck: () => {},
  askForTurn: () => {},
};

export const transactionMachine = setup({
  types: { events: {} as TransactionEvent },
  // The client replaces this delay by the pause that the leader has asked for.
  delays: { conflictPause: 10 },
  actions: transactionEffects,
}).createMachine({
  id: "transaction",
  initial: "running",
  states: {
    running: {
      description: "the caller's function reads keys, and its writes are buffered",
      entry: ["runWork"],
      exit: ["endAttempt"],
      on: { returned: { target: "committing" }, threw: { target: "validating" }, interrupted: { target: "failed" } },
    },
    committing: {
      description: "the request has its own timeout and signal, because only it knows whether it was sent",
      entry: ["sendCommit"],
      on: {
        accepted: { target: "committed" },
        conflict: { target: "pausing" },
        queued: { target: "waiting" },
        requestFailed: { target: "failed" },
      },
    },
    validating: {
      description: "the function's error counts only if its reads are still current",
      entry: ["sendCheck"],
      on: {
        accepted: { target: "failed" },
        conflict: { target: "pausing" },
        queued: { target: "waiting" },
        requestFailed: { target: "failed" },
      },
    },
    pausing: { after: { conflictPause: { target: "running" } }, on: { interrupted: { target: "failed" } } },
    waiting: {
      description: "older transactions have their turns, so an attempt would be in vain",
      after: { conflictPause: { target: "asking" } },
      on: { interrupted: { target: "failed" } },
    },
    asking: {
      description: "each request keeps the claim in force for a moment longer",
      entry: ["askForTurn"],
      on: {
        accepted: { target: "running" },
        conflict: { target: "pausing" },
        queued: { target: "waiting" },
        requestFailed: { target: "failed" },
      },
    },
    committed: { type: "final" },
    failed: { type: "final" },
  },
});
