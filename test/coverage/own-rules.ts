/** The models with which `quorate check` searches Quorate's own charts. */
import { defineModel } from "#coverage/engine/define-model";
import { peerModel } from "./models/peer.ts";

export { candidateModel } from "./models/candidate.ts";
export { exchangeModel } from "./models/exchange.ts";
export { handoffModel } from "./models/handoff.ts";
export { leaseModel } from "./models/lease.ts";
export { livenessModel } from "./models/liveness.ts";
export { lockModel } from "./models/lock.ts";
export { managerModel } from "./models/manager.ts";
export { moveModel } from "./models/move.ts";
export { requestModel } from "./models/request.ts";
export { sessionModel } from "./models/session.ts";
export { supervisorModel } from "./models/supervisor.ts";
export { transactionModel } from "./models/transaction.ts";
export { watchModel } from "./models/watch.ts";
export { workerModel } from "./models/worker.ts";

export const peerRules = defineModel(peerModel.machine, {
  ...peerModel,
  events: {
    ...peerModel.events,
    repairComplete: {
      ...peerModel.events?.repairComplete,
      // An ensemble's only member has nobody to copy lost data from, so it must wait for an operator (PROTOCOL R21).
      lossy: ({ context: { fact, job } }) => (fact.views.flat().length > 1 ? { job, isWhole: false } : undefined),
    },
  },
  limits: { steps: 40_000 },
  alwaysReachable: {
    "a peer that has not stopped can lead or follow": (now) => now.matches("leading") || now.matches("following"),
  },
});
