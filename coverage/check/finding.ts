/** The faults that `quorate check` reports. */
import type { Sequence } from "./sequences.ts";
import type { PlanTest } from "../plan/plan.ts";

export type FindingKind =
  | "crash"
  | "endless-loop"
  | "rejection"
  | "dead-end"
  | "moved-date"
  | "discarded-action"
  | "unreachable"
  | "no-effect"
  | "invariant"
  | "step-invariant"
  | "always-reachable"
  | "unknown-state"
  | "ignored-config"
  | "async-function"
  | "invalid-actor"
  | "unknown-name"
  | "unhandled-event"
  | "overwritten-assignment"
  | "written-context"
  | "reset-region"
  | "idle-rule"
  | "never-taken";

/** What a finding points to. The first of these parts that has a place in the source gives its file and line. */
export interface Subject {
  readonly stack?: string | undefined;
  /** A call, by the name of its function and the words in its arguments. */
  readonly call?: { readonly name: string; readonly words: readonly string[] };
  readonly rule?: string;
  readonly transition?: string | undefined;
  readonly state?: string | undefined;
  /** A key in the configuration of the state or transition. */
  readonly key?: string;
}

/** A fault as the search or a proof gives it, without its place in the source. */
export interface Fault {
  readonly kind: FindingKind;
  /** Tells the fault from the others of its machine, whichever sequence shows it. */
  readonly key: string;
  readonly message: string;
  readonly subject: Subject;
  /** The reasons why a real run may not have the fault. Without any, it is confirmed. */
  readonly doubts: readonly string[];
  /** Whether the fault is only listed as long as it has a doubt, also under `--strict`. */
  readonly isAdvisory?: true;
  readonly test?: PlanTest;
  /** The user's functions on which the fault depends. */
  readonly functions?: readonly unknown[];
  /** The fields of the machine's input for which the search has chosen among several values. */
  readonly choices?: readonly { readonly path: string; readonly value: unknown }[];
}

/** A fault of a statechart, as reports give it. */
export interface Finding {
  /** The argument of `quorate inspect --finding`. */
  readonly id: string;
  readonly kind: FindingKind;
  readonly certainty: "confirmed" | "possible";
  /** The file's path, relative to the working directory. */
  readonly file: string;
  readonly line: number;
  readonly message: string;
  /** The reasons why the finding is only possible. */
  readonly doubts: readonly string[];
  /** True for a possible finding that is only listed, and that does not fail `--strict`. */
  readonly isAdvisory?: true;
  /** The shrunk sequence of inputs. A finding that follows from the source alone has none. */
  readonly sequence?: Sequence;
  /** The owner's reason for accepting the finding. */
  readonly accepted?: string;
  /** Says why a `quorate-accept` comment at the finding does not count. */
  readonly hint?: string;
}
