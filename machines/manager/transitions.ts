/** The transitions and the substate that several states of the manager's chart share. */
import { describeBlocker } from "./first-start.ts";
import type { WaitParams } from "./types.ts";
import { refuseBusy, refuseLoading, refuseRemoved, refuseSelf, spreadNews } from "./effects.ts";
import { type ManagerArgs, managerSetup } from "./setup.ts";

export const busyRefusal = {
  actions: [refuseBusy],
  description: "It refuses the call, because another change is under way.",
} as const;

export const loadingRefusal = {
  actions: [refuseLoading],
  description: "It refuses the call, because it is still starting.",
} as const;

export const removedRefusal = {
  actions: [refuseRemoved],
  description: "It refuses the call, because it was removed.",
} as const;

export const selfJoinRefusal = {
  guard: "isSelf",
  actions: [refuseSelf],
  description: "It refuses to join itself.",
} as const;

export const takenIn = {
  guard: "namesSelf",
  target: "#manager.enabled",
  actions: ["adopt", "save", "apply"],
  description: "Another node's cluster state lists it as a member.",
} as const;
export const removal = {
  guard: "removesSelf",
  target: "#manager.removed",
  actions: ["merge", "markRemoved", "save", "apply"],
  description: "The root ensemble has taken it out of the cluster.",
} as const;
export const merged = {
  guard: "isNews",
  actions: ["merge", "save", "apply"],
  description: "Another node has sent a newer cluster state, so it starts and stops its peers to match.",
} as const;
export const mergedReport = {
  guard: "isNews",
  actions: ["merge", "save", "apply", spreadNews],
  description: "One of its own peers has news, which it saves and tells the other nodes.",
} as const;
export const allAccepted = {
  guard: "haveAllAccepted",
  target: "#manager.enabled",
  actions: ["begin", "save", "apply"],
  description: "All first members have accepted the proposal, so the cluster exists.",
} as const;
export const proposeOrAsk = [
  {
    guard: "mayPropose",
    target: "#manager.forming",
    reenter: true,
    actions: ["propose", "save"],
    description: "No first member is in a cluster, so it proposes a new one.",
  },
  {
    target: "#manager.forming",
    reenter: true,
    actions: [
      { type: "reportWait", params: ({ context }: ManagerArgs): WaitParams => ({ reason: describeBlocker(context) }) },
    ],
    description: "There is no cluster to join yet, so it asks again.",
  },
] as const;

export const resting = managerSetup.createStateConfig({
  meta: { purpose: "The node sends its cluster state to other nodes at intervals." },
  entry: ["gossip"],
  after: {
    gossipInterval: {
      target: "resting",
      reenter: true,
      description: "It is time to send its cluster state to other nodes.",
    },
  },
});
