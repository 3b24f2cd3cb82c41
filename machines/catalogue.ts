/** Every machine of Quorate, by the name that traces call it. */
import type { AnyStateMachine } from "xstate";
import { candidateMachine } from "./candidate/machine.ts";
import { transactionMachine } from "./transaction/machine.ts";
import { exchangeMachine } from "./exchange/machine.ts";
import { handoffMachine } from "./handoff/machine.ts";
import { leaseMachine } from "./lease/machine.ts";
import { livenessMachine } from "./liveness/machine.ts";
import { lockMachine } from "./lock/machine.ts";
import { managerMachine } from "./manager/machine.ts";
import { moveMachine } from "./move/machine.ts";
import { peerMachine } from "./peer/machine.ts";
import { requestMachine } from "./request/machine.ts";
import { sessionMachine } from "./session/machine.ts";
import { supervisorMachine } from "./supervisor/machine.ts";
import { watchMachine } from "./watch/machine.ts";
import { workerMachine } from "./worker/machine.ts";

export const catalogue: Readonly<Record<string, AnyStateMachine>> = {
  peer: peerMachine,
  exchange: exchangeMachine,
  lease: leaseMachine,
  liveness: livenessMachine,
  manager: managerMachine,
  supervisor: supervisorMachine,
  request: requestMachine,
  handoff: handoffMachine,
  session: sessionMachine,
  lock: lockMachine,
  candidate: candidateMachine,
  transaction: transactionMachine,
  watch: watchMachine,
  move: moveMachine,
  worker: workerMachine,
};
