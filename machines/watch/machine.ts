/**
 * The lifecycle of one watch. It runs in the client (services/features/watches/client/watch-lifecycle.ts), and takes
 * steps for a renewal or a gap, but not for a single change. A _check_ is a renewal and the catch-up that it may need.
 */
import { assign, setup } from "quorate-xstate";

export interface WatchContext {
  /** Whether a change has gone missing since the watch went live. */
  readonly hasGap: boolean;
  /** Whether the next check begins without a rest. */
  readonly isUrgent: boolean;
}

export type WatchLifecycleEvent =
  /** The watch has all changes up to the renewal. `mustList` means that it does not yet know its reader's versions. */
  | { readonly type: "confirmed"; readonly mustList: boolean }
  /** The leader has sent changes that have not arrived, but still may. */
  | { readonly type: "late" }
  /** The watch has to fetch the changes up to the renewal. */
  | { readonly type: "behind" }
  /** The watch has what a new leader could supply of the previous epoch, which may be nothing. */
  | { readonly type: "inherited" }
  | { readonly type: "replayed"; readonly mayLackOldWrites: boolean }
  /** The leader's history lacks the missed changes, or the watch has no position in it. */
  | { readonly type: "historyLost" }
  | { readonly type: "compared" }
  | { readonly type: "caughtUp" }
  /** The catch-up has missed or dropped a change itself. */
  | { readonly type: "incomplete" }
  | { readonly type: "listed" }
  /** A request has ended with an error that may pass. */
  | { readonly type: "failed" }
  /** A pushed change is missing, or was dropped because the reader's queue is full. */
  | { readonly type: "gap" }
  /** A check must not wait: `syncMirror` needs it, the leader steps down, or the last versions were listed. */
  | { readonly type: "due" }
  | { readonly type: "close" };

/** The interval at which a watch renews itself and checks for missed changes. */
export const renewMs = 1000;
/** How long to wait for changes that the leader reports as sent, but that have not arrived. */
const maxChangeDelayMs = 100;

/** The host carries out these effects. Without a host, they do nothing. */
export const watchEffects = {
  renew: () => {},
  recheck: () => {},
  holdChanges: () => {},
  inherit: () => {},
  replay: () => {},
  compareAll: () => {},
  findOldWrites: () => {},
  settle: () => {},
  passChanges: () => {},
  endCheck: () => {},
  listVersions: () => {},
  stopWaiting: () => {},
};

export const watchMachine = setup({
  types: { context: {} as WatchContext, events: {} as WatchLifecycleEvent },
  // The client shortens `restOfInterval` by the time since the last check, so that a gap does not postpone the next.
  delays: { renewInterval: renewMs, restOfInterval: renewMs, changeDelay: maxChangeDelayMs },
  guards: {
    hasGap: ({ context }) => context.hasGap,
    isUrgent: ({ context }) => context.isUrgent,
    mustList: ({ event }) => event.type === "confirmed" && event.mustList,
    mayLackOldWrites: ({ event }) => event.type === "replayed" && event.mayLackOldWrites,
  },
  actions: {
    ...watchEffects,

    // changes
    noteGap: assign({ hasGap: true }),
    forgetGap: assign({ hasGap: false }),
    noteUrgency: assign({ isUrgent: true }),
    forgetUrgency: assign({ isUrgent: false }),
  },
}).createMachine({
  id: "watch",
  context: { hasGap: false, isUrgent: false },
  initial: "registering",
  on: { due: { actions: ["noteUrgency"] }, close: { target: ".closed" } },
  states: {
    registering: {
      description: "the leader says from where on it pushes the changes",
      entry: ["forgetUrgency", "renew"],
      on: { behind: { target: "catchingUp" }, failed: { target: "retrying" } },
    },
    catchingUp: {
      description: "pushed changes are held back, while the watch fetches the earlier ones",
      entry: ["holdChanges"],
      initial: "inheriting",
      on: { incomplete: { target: "retrying.listing" }, failed: { target: "retrying" } },
      states: {
        inheriting: {
          description: "a new leader supplies its predecessor's last changes",
          entry: ["inherit"],
          on: { inherited: { target: "replaying" } },
        },
        replaying: {
          description: "the leader's history supplies the missed changes",
          entry: ["replay"],
          on: {
            replayed: [{ guard: "mayLackOldWrites", target: "searching" }, { target: "settling" }],
            historyLost: { target: "comparing" },
          },
        },
        searching: {
          description: "a write of an earlier epoch may have taken effect late, and no history has it",
          entry: ["findOldWrites"],
          on: { compared: { target: "settling" } },
        },
        comparing: {
          description: "the watch reads the entries that differ from those it knows",
          entry: ["compareAll"],
          on: { compared: { target: "settling" } },
        },
        settling: {
          description: "a mirror learns at which change its copy is consistent again",
          entry: ["settle"],
          on: { caughtUp: { target: "#watch.live" } },
        },
      },
    },
    live: {
      description: "pushed changes go straight to the reader's queue",
      entry: ["passChanges"],
      exit: ["forgetGap"],
      initial: "listing",
      on: {
        gap: { actions: ["noteGap"] },
        confirmed: [
          { guard: "mustList", target: ".listing" },
          { target: ".resting", actions: ["endCheck"] },
        ],
        behind: { target: "catchingUp" },
        failed: { target: ".resting" },
      },
      states: {
        listing: {
          description: "a watch that began at a cursor reads some pages of versions",
          entry: ["endCheck", "listVersions"],
          on: { listed: { target: "resting" } },
        },
        resting: {
          always: [
            { guard: "hasGap", target: "#watch.retrying" },
            { guard: "isUrgent", target: "renewing" },
          ],
          after: { renewInterval: { target: "renewing" } },
        },
        renewing: { entry: ["forgetUrgency", "renew"], on: { late: { target: "awaiting" } } },
        awaiting: {
          description: "the last changes may only be late",
          after: { changeDelay: { target: "rechecking" } },
        },
        rechecking: { entry: ["recheck"] },
      },
    },
    retrying: {
      description: "pushed changes are held back until the next renewal",
      initial: "resting",
      states: {
        listing: {
          entry: ["endCheck", "listVersions"],
          on: { listed: { target: "resting" }, failed: { target: "resting" } },
        },
        resting: {
          always: { guard: "isUrgent", target: "#watch.registering" },
          after: { restOfInterval: { target: "#watch.registering" } },
        },
      },
    },
    closed: {
      type: "final",
      description: "its reader or its client has closed it, or an error has ended it",
      entry: ["stopWaiting"],
    },
  },
});
