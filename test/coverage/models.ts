/** The models of the catalogue's machines, one each. */
import type { AnyStateMachine } from "xstate";
import type { Model } from "#coverage/coverage";
import { candidateModel } from "./models/candidate.ts";
import { transactionModel } from "./models/transaction.ts";
import { watchModel } from "./models/watch.ts";
import { workerModel } from "./models/worker.ts";
import { exchangeModel } from "./models/exchange.ts";
import { handoffModel } from "./models/handoff.ts";
import { moveModel } from "./models/move.ts";
import { leaseModel } from "./models/lease.ts";
import { livenessModel } from "./models/liveness.ts";
import { lockModel } from "./models/lock.ts";
import { managerModel } from "./models/manager.ts";
import { peerModel } from "./models/peer.ts";
import { requestModel } from "./models/request.ts";
import { sessionModel } from "./models/session.ts";
import { supervisorModel } from "./models/supervisor.ts";

export const models: Readonly<Record<string, Model>> = Object.fromEntries(
  [
    exchangeModel,
    handoffModel,
    moveModel,
    leaseModel,
    livenessModel,
    managerModel,
    peerModel,
    requestModel,
    supervisorModel,
    sessionModel,
    lockModel,
    candidateModel,
    transactionModel,
    watchModel,
    workerModel,
  ].map((model) => [model.name, model as unknown as Model<AnyStateMachine>]),
);
