/**
 * Whether another node answers this node's beats. A beat stands for the commits of all idle ensembles that this node leads with a member on the
 * other one: docs/internals/decisions/0018.
 *
 * One for each other node. While the other node is silent, the leaders here do without its members, or stop leading. The host counts the beats:
 * while nothing changes, the chart takes no steps.
 */
import { setup } from "quorate-xstate";

export type LivenessEvent =
  /** The first beat is sent: this node leads something with a member there. */
  | { readonly type: "began" }
  /** Some beats in a row had no answer. */
  | { readonly type: "unanswered" }
  /** Nobody listens at the other node. */
  | { readonly type: "undelivered" }
  | { readonly type: "answered" }
  /** This node leads nothing with a member there any more. */
  | { readonly type: "ended" }
  | { readonly type: "stop" };

/** The host carries out these effects. Without a host, they do nothing. */
export const livenessEffects = {
  /** The node has fallen silent, or answers again. */
  notifyLeaders: () => {},
};

export const livenessMachine = setup({
  types: { context: {} as Readonly<Record<string, never>>, events: {} as LivenessEvent, tags: {} as "silent" },
  actions: livenessEffects,
}).createMachine({
  id: "liveness",
  context: {},
  initial: "unused",
  on: { stop: { target: ".stopped" } },
  states: {
    unused: {
      description: "this node leads nothing there",
      on: { began: { target: "answering" } },
    },
    answering: {
      on: {
        unanswered: { target: "silent", actions: ["notifyLeaders"] },
        undelivered: { target: "silent", actions: ["notifyLeaders"] },
        ended: { target: "unused" },
      },
    },
    silent: {
      tags: ["silent"],
      on: {
        answered: { target: "answering", actions: ["notifyLeaders"] },
        ended: { target: "unused" },
      },
    },
    stopped: { type: "final" },
  },
});
