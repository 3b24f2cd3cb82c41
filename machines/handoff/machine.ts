/**
 * A handoff gives another node all entries that this node stores and the other one owns. It returns a fallback's data, moves data to a new owner,
 * refills a lost disk, and is the anti-entropy between replicas (RING_DESIGN.md). Source: riak_core's handoff.
 *
 * There is one actor for each other node. It keeps nothing on disk: after a crash of either side, the comparison skips what has arrived.
 */
import { assign, setup } from "quorate-xstate";

export interface HandoffContext {
  /** The number of local entries in the ranges that differ. */
  readonly total: number;
  /** How many of those the other node is known to have on disk. */
  readonly checked: number;
  /** How many of those had to be sent. */
  readonly sent: number;
  readonly pauseMs: number;
  /** The number of failed attempts in a row. */
  readonly failures: number;
}

export type HandoffEvent =
  /** Entries have changed since the last handoff, and its interval has passed. */
  | { readonly type: "due" }
  /** The ring has changed, or the other node has restarted. Earlier acknowledgements no longer count. */
  | { readonly type: "outdated" }
  | { readonly type: "compared"; readonly total: number }
  /** The other node has one more batch on disk. `pauseMs` leaves time for the requests of clients. */
  | { readonly type: "acknowledged"; readonly checked: number; readonly sent: number; readonly pauseMs: number }
  | { readonly type: "exhausted" }
  | { readonly type: "released" }
  | { readonly type: "failed" }
  | { readonly type: "stop" };

const minRetryMs = 100;
const maxRetryMs = 2000;

/** The host carries out these effects. Without a host, they do nothing. */
export const handoffEffects = {
  compare: () => {},
  sendBatch: () => {},
  release: () => {},
};

export const handoffMachine = setup({
  types: { context: {} as HandoffContext, events: {} as HandoffEvent },
  delays: {
    pause: ({ context }) => context.pauseMs,
    retry: ({ context }) => Math.min(maxRetryMs, minRetryMs * 2 ** (context.failures - 1)),
  },
  guards: { hasDifferences: ({ event }) => event.type === "compared" && event.total > 0 },
  actions: {
    ...handoffEffects,

    noteTotal: assign(({ event }) => (event.type === "compared" ? { total: event.total, checked: 0, sent: 0 } : {})),
    noteBatch: assign(({ context, event }) =>
      event.type === "acknowledged"
        ? {
            // Clients may have added keys since the comparison.
            checked: Math.min(context.total, context.checked + event.checked),
            sent: context.sent + event.sent,
            pauseMs: event.pauseMs,
          }
        : {},
    ),
    noteSuccess: assign({ checked: ({ context }) => context.total, failures: 0 }),
    noteFailure: assign({ failures: ({ context }) => context.failures + 1 }),
  },
}).createMachine({
  id: "handoff",
  context: { total: 0, checked: 0, sent: 0, pauseMs: 0, failures: 0 },
  initial: "idle",
  on: { outdated: { target: ".comparing" }, stop: { target: ".stopped" } },
  states: {
    idle: { on: { due: { target: "comparing" } } },
    comparing: {
      description: "the nodes compare the sums of their hash trees",
      entry: ["compare"],
      on: {
        compared: [{ guard: "hasDifferences", target: "sending", actions: ["noteTotal"] }, { target: "releasing" }],
        failed: { target: "backOff" },
      },
    },
    sending: {
      description: "one batch is offered, sent and fsynced",
      entry: ["sendBatch"],
      on: {
        acknowledged: { target: "pausing", actions: ["noteBatch"] },
        exhausted: { target: "releasing" },
        failed: { target: "backOff" },
      },
    },
    pausing: { after: { pause: { target: "sending" } } },
    releasing: {
      description: "entries that all their owners have are deleted here, unless this node is one of them",
      entry: ["noteSuccess", "release"],
      on: { released: { target: "idle" }, failed: { target: "backOff" } },
    },
    backOff: { entry: ["noteFailure"], after: { retry: { target: "comparing" } } },
    stopped: { type: "final" },
  },
});
