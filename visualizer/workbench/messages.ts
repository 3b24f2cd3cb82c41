/** The messages between `quorate inspect FILE` and the process in which the user's file runs. */
import type { ChartDefinition } from "../chart/definition.ts";
import type { ChildLink, SimulationView, SourcePlaces, WorkbenchRequest } from "./page-protocol.ts";
import type { SaveOptions } from "./save-test.ts";
import type { SavedSimulation } from "./simulation.ts";

export interface WorkbenchOptions extends SaveOptions {
  readonly conditions: readonly string[];
  /** The id of the finding of `quorate check` on whose sequence the simulation opens. */
  readonly finding?: string | undefined;
}

/** `load` comes first, then `start`. The process answers each message with one `MachineReply`. */
export type MachineCall =
  | { readonly type: "load"; readonly options: WorkbenchOptions; readonly machine: string }
  | { readonly type: "start"; readonly saved: SavedSimulation | null }
  | Exclude<WorkbenchRequest, { type: "machine" }>;

export interface MachineReply {
  /** Distinguishes a reply from what the user's code may pass to `process.send`. */
  readonly isQuorateReply: true;
  readonly error?: { readonly code: string; readonly message: string };
  /** After `load`, also if it failed: the source files to watch. */
  readonly files?: readonly string[];
  readonly chart?: {
    readonly name: string;
    readonly names: readonly string[];
    readonly links: readonly ChildLink[];
    readonly definition: ChartDefinition;
    readonly places: SourcePlaces;
  };
  readonly simulation?: { readonly view: SimulationView; readonly saved: SavedSimulation };
  /** After `save`: the file that was written. */
  readonly written?: string;
}
