/** The cells that the chart of a transaction leaves empty; see machines/peer/cells. A test holds this table to the machine. */
import type { EmptyCells } from "../empty-cells.ts";
import type { TransactionEvent } from "./machine.ts";

export const transactionConfigurations = [
  "running",
  "committing",
  "validating",
  "pausing",
  "waiting",
  "asking",
  "committed",
  "failed",
] as const;
type TransactionConfiguration = (typeof transactionConfigurations)[number];
type TransactionCells = readonly EmptyCells<TransactionConfiguration>[];

function ignored(name: string, why: string, ...where: readonly TransactionConfiguration[]): TransactionCells {
  return [{ kind: "ignored", name, why, where }];
}

const noWork = ignored("ignoreLateWork", "no attempt is running", ...transactionConfigurations.slice(1));
const noRequest = ignored(
  "ignoreWithoutRequest",
  "no request is in flight",
  "running",
  "pausing",
  "waiting",
  "committed",
  "failed",
);

export const transactionEmptyCells: { readonly [T in TransactionEvent["type"]]: TransactionCells } = {
  returned: noWork,
  threw: noWork,
  accepted: noRequest,
  conflict: noRequest,
  queued: noRequest,
  requestFailed: noRequest,
  interrupted: [
    ...ignored(
      "ignoreDuringRequest",
      "the request has the same deadline and signal",
      "committing",
      "validating",
      "asking",
    ),
    ...ignored("ignoreAfterEnd", "the call has its outcome already", "committed", "failed"),
  ],
};
