/**
 * What the page of `quorate inspect FILE` shows, and what it may request. The machine itself runs in a process of the
 * command line.
 */
import type { TraceRecord } from "#protocol/trace";

/** The name of the one command that carries a `WorkbenchRequest`, as its argument `request`. */
export const workbenchCommand = "workbench";

export type WorkbenchRequest =
  /** Takes the first of these transitions that can be taken, with `json`, or else with a suitable payload or by overriding guards. */
  | { readonly type: "transition"; readonly ids: readonly string[]; readonly json: string }
  /** Applies an `InputOption`. `json` replaces its proposed payload, unless it is empty. */
  | { readonly type: "input"; readonly label: string; readonly json: string }
  /** Overrides the result of a guard from the next step on. `auto` lets the guard run again. */
  | { readonly type: "guard"; readonly key: string; readonly answer: GuardAnswer }
  /** Moves the cursor. The start is step 0. */
  | { readonly type: "go"; readonly step: number }
  | { readonly type: "remove"; readonly step: number; readonly count: number }
  /** Replaces the path by that of the fault which the search has found. */
  | { readonly type: "fault" }
  /** Goes to the start, and repeats the steps. `json` is the machine's input, or empty to keep it. */
  | { readonly type: "restart"; readonly json: string }
  | { readonly type: "machine"; readonly name: string }
  | { readonly type: "save" };

export type GuardAnswer = "auto" | "true" | "false";

export interface InputOption {
  /** Identifies the input: `PAY:large`, `charge=done`, `advance`. */
  readonly label: string;
  readonly kind: "event" | "resolve" | "reject" | "snapshot" | "timer";
  /** The event's type, the actor's name, or the delay. */
  readonly name: string;
  /** The proposed payload as JSON, the form in which a user types one; empty if there is none. */
  readonly payload: string;
  /** The parts of the proposed payload that JSON cannot express, as code; empty if there are none. */
  readonly beyondJson: string;
  /** What the input would do: the states that it enters, or why it has no effect. */
  readonly preview: string;
  /** Whether it would take a transition. */
  readonly isTaken: boolean;
  /** The ids of the transitions that the active states declare for it. */
  readonly transitions: readonly string[];
  /** Whether the input needs a payload that the search has yet to find. It then has no payload and no preview. */
  readonly isWaiting?: boolean;
}

export interface WorkbenchStep {
  readonly label: string;
  /** The active leaf states after the step. */
  readonly states: readonly string[];
  /** The ids of the transitions that were taken. */
  readonly taken: readonly string[];
  /** The states that it entered, or why it had no effect. */
  readonly outcome: string;
  /** The effects that a running actor would have executed. */
  readonly effects: readonly string[];
}

/** A step that is kept, although it cannot be taken at present. */
export interface BlockedStep {
  readonly label: string;
  /** A clause such as `throws: …`. It is empty if the step only waits for an earlier one. */
  readonly problem: string;
}

/** The simulated actor at the cursor. `steps` is empty while the machine is being analysed, and if it cannot start. */
export interface SimulationView {
  readonly steps: readonly WorkbenchStep[];
  /** The steps after those of `steps`. */
  readonly blocked: readonly BlockedStep[];
  /** An index into `steps`. */
  readonly cursor: number;
  /** The machine's input as JSON. It is absent if the machine reads none. */
  readonly input?: string;
  readonly isDone: boolean;
  readonly context: TraceRecord["context"];
  /** The context before the step at the cursor. */
  readonly contextBefore?: TraceRecord["context"];
  readonly inputs: readonly InputOption[];
  readonly guards: readonly { readonly key: string; readonly text: string; readonly answer: GuardAnswer }[];
  /** The ids of the transitions that start in an active state. */
  readonly enabled: readonly string[];
  /** One sentence for the fault that the search has found, and one for each invariant that fails on the path. */
  readonly violations?: readonly string[];
  /** Whether the first of `violations` has steps, and the path has others. */
  readonly canPlayFault?: boolean;
  /** Whether the search for payloads and faults still runs. */
  readonly isSearching?: boolean;
  /** Why the machine does not start, or what a reload did to the path. */
  readonly notice: string;
}

/** Where the chart is declared. Each place is `file:line`, relative to `directory`. */
export interface SourcePlaces {
  /** An absolute path. */
  readonly directory: string;
  /** Pairs of a state's path and its place. */
  readonly states: readonly (readonly [string, string])[];
  /** Pairs of a transition's id and its place. */
  readonly transitions: readonly (readonly [string, string])[];
}

/** A state of one machine of the file that starts another. */
export interface ChildLink {
  readonly parent: string;
  readonly state: string;
  readonly child: string;
}

export interface WorkbenchView extends SimulationView {
  readonly file: string;
  /** Absent until a chart is loaded. */
  readonly places?: SourcePlaces | undefined;
  /** The names of all machines in the file. */
  readonly machines: readonly string[];
  readonly links: readonly ChildLink[];
  /** Whether the last click needs a payload, and is carried out when the search has ended. */
  readonly hasWaitingStep: boolean;
  /** Counts the loads of the file. What the page has said of an earlier one is outdated. */
  readonly loads: number;
  /** Why the saved file cannot be loaded, with file and line. The previous chart stays in use. */
  readonly loadError: string;
}
