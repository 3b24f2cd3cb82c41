/** One call of `transaction`, from its first attempt to its outcome. It runs in the client. */
import { setup } from "xstate";

export type TransactionEvent =
  /** The caller's function has returned. */
  | { readonly type: "returned" }
  /** The caller's function has thrown. */
  | { readonly type: "threw" }
  /** The leader has found all reads current, and has applied the writes if there were any. */
  | { readonly type: "accepted" }
  /** A key that was read has changed, or an older transaction has priority. Nothing was written. */
  | { readonly type: "conflict" }
  /** The request has ended with another error. That includes an unknown outcome, after which no attempt may follow. */
  | { readonly type: "requestFailed" }
  /** The timeout has passed, or the caller's signal has fired. */
  | { readonly type: "interrupted" };

export const transactionMachine = setup({
  types: { events: {} as TransactionEvent },
  // The client replaces this delay by the pause that the leader has asked for.
  delays: { conflictPause: 10 },
  actions: {
    // The client implements these effects.
    runWork: () => {},
    endAttempt: () => {},
    sendCommit: () => {},
    sendCheck: () => {},
  },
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
      on: { accepted: { target: "committed" }, conflict: { target: "pausing" }, requestFailed: { target: "failed" } },
    },
    validating: {
      description: "the function's error counts only if its reads are still current",
      entry: ["sendCheck"],
      on: { accepted: { target: "failed" }, conflict: { target: "pausing" }, requestFailed: { target: "failed" } },
    },
    pausing: { after: { conflictPause: { target: "running" } }, on: { interrupted: { target: "failed" } } },
    committed: { type: "final" },
    failed: { type: "final" },
  },
});
