/**
 * What an event means in a state that has no transition for it, for every machine of the catalogue. What a chart handles is
 * read from the chart; only the meaning of its empty cells is written down, in a table beside each.
 */
import { candidateEmptyCells } from "./candidate/cells.ts";
import { transactionEmptyCells } from "./transaction/cells.ts";
import type { EmptyCells } from "./empty-cells.ts";
import { exchangeEmptyCells } from "./exchange/cells.ts";
import { handoffEmptyCells } from "./handoff/cells.ts";
import { leaseEmptyCells } from "./lease/cells.ts";
import { livenessEmptyCells } from "./liveness/cells.ts";
import { lockEmptyCells } from "./lock/cells.ts";
import { managerEmptyCells } from "./manager/cells.ts";
import { moveEmptyCells } from "./move/cells.ts";
import { peerEmptyCells, peerFallThrough } from "./peer/cells.ts";
import { requestEmptyCells, requestFallThrough } from "./request/cells.ts";
import { sessionEmptyCells } from "./session/cells.ts";
import { supervisorEmptyCells } from "./supervisor/cells.ts";
import { watchEmptyCells } from "./watch/cells.ts";
import { workerEmptyCells } from "./worker/cells.ts";

/** By machine and event. Each is typed by its machine's own events and configurations. */
export const emptyCells: Readonly<Record<string, Readonly<Record<string, readonly EmptyCells[]>>>> = {
  peer: peerEmptyCells,
  exchange: exchangeEmptyCells,
  lease: leaseEmptyCells,
  liveness: livenessEmptyCells,
  manager: managerEmptyCells,
  supervisor: supervisorEmptyCells,
  request: requestEmptyCells,
  handoff: handoffEmptyCells,
  session: sessionEmptyCells,
  lock: lockEmptyCells,
  candidate: candidateEmptyCells,
  transaction: transactionEmptyCells,
  watch: watchEmptyCells,
  move: moveEmptyCells,
  worker: workerEmptyCells,
};

/** Events whose transitions are all guarded, or all but the last: what it means that no guard holds. */
export const fallThrough: Readonly<Record<string, Readonly<Partial<Record<string, EmptyCells>>>>> = {
  peer: peerFallThrough,
  request: requestFallThrough,
};
