/** The cells that the chart of a worker leaves empty; see machines/peer/cells. A test holds this table to the machine. */
import type { WorkerEvent } from "./machine.ts";
import type { EmptyCells } from "../empty-cells.ts";

export const workerConfigurations = ["opening", "pausing", "working", "draining", "stopped"] as const;
type WorkerConfiguration = (typeof workerConfigurations)[number];
type WorkerCells = readonly EmptyCells<WorkerConfiguration>[];

function ignored(name: string, why: string, ...where: readonly WorkerConfiguration[]): WorkerCells {
  return [{ kind: "ignored", name, why, where }];
}

const notOpening = ignored("ignoreLateResult", "it is not opening a session", ...workerConfigurations.slice(1));

export const workerEmptyCells: { readonly [T in WorkerEvent["type"]]: WorkerCells } = {
  opened: notOpening,
  failed: notOpening,
  sessionLost: ignored("ignoreWithoutSession", "it has no session in use", "opening", "pausing", "stopped"),
  drained: ignored("ignoreUnawaitedJobs", "it is not waiting for its jobs", "opening", "pausing", "working", "stopped"),
  stop: ignored("ignoreSecondStop", "it was told to stop before", "draining", "stopped"),
};
