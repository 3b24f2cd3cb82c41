/** What a replay shows at one step. */
import type { ActorNow, LogEntry, SubjectPatterns } from "../history/stream.ts";
import type { Tally } from "./tally.ts";

export interface Scene {
  /** Null in the opening scene. */
  readonly step: LogEntry | null;
  readonly actors: readonly ActorNow[];
  /** How many repeated steps of an exchange were left out before this one. */
  readonly skipped: number;
  /** The batches of hashes that an exchange has compared so far. */
  readonly compared: number;
  /** The keys that an exchange has stored so far. */
  readonly fetched: number;
  /** What the step has received, and then what it has sent. */
  readonly messages: readonly StepMessage[];
  readonly tally?: Tally | undefined;
  /** The words of a step that no chart describes. */
  readonly caption?: { readonly heading: string; readonly text: string };
}

export interface StepMessage {
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly kind: string;
  readonly channel: keyof SubjectPatterns;
  /** The recipients that have not received it, if the trace tells. */
  readonly missed?: readonly string[];
}
