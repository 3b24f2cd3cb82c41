/** The messages between `quorate inspect FILE` and the process in which the user's file runs. */
import type { ChartDefinition } from "../chart/definition.ts";
import type { ChildLink, SimulationView, SourcePlaces, WorkbenchRequest } from "./page-protocol.ts";
import type { SaveOptions } from "./save-test.ts";
import type { SavedSimulation } from "./simulation.ts";

export interface WorkbenchOptions extends SaveOptions {
  /** The id of the finding of `quorate check` on whose sequence the simulation opens. */
  readonly finding?: string | undefined;
}

export function hasSteps(saved: SavedSimulation | null): boolean {
  return (saved?.moves.length ?? 0) > 1;
}

/** What a simulation starts with if another process searches for it. */
export interface Provisional {
  /** What an earlier search has found, or an empty text. */
  readonly payloads: string;
  /** Why the other process has failed. Nothing waits for it then. */
  readonly searchError?: string | undefined;
}

/** `load` comes first, then perhaps `search`, then `start`. The process answers each message with one `MachineReply`. */
export type MachineCall =
  | { readonly type: "load"; readonly options: WorkbenchOptions; readonly machine: string }
  | { readonly type: "search"; readonly saved: SavedSimulation | null }
  /** Without `provisional`, it searches first, unless `search` has done so. */
  | { readonly type: "start"; readonly saved: SavedSimulation | null; readonly provisional?: Provisional | undefined }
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
  /** After `search`: what it has found, for the `start` of a later version of the file. */
  readonly payloads?: string;
  /** The step was not taken, because it needs a payload that the search has yet to find. */
  readonly mustWait?: true;
  /** The user's code does not return, so the process must be ended. This answers no particular call. */
  readonly stall?: string;
  /** The file takes long to load, and may be in an endless loop. This answers no particular call. */
  readonly delay?: string;
  /** After `save`: the file that was written. */
  readonly written?: string;
}
