/** The sizes and durations of a run. The help in options.ts explains each. */
import type { Operation } from "./systems/system.ts";

export interface Sizes {
  /** The duration of one measurement. */
  readonly ms: number;
  readonly rounds: number;
  /** The numbers of concurrent callers. */
  readonly levels: readonly number[];
  readonly operations: readonly Operation[];
  readonly bytes: readonly number[];
  readonly keys: readonly number[];
  readonly overwrites: number;
  readonly storeKeys: readonly number[];
  readonly restMs: number;
  readonly trials: number;
  readonly block: number;
  readonly starts: number;
  readonly dataKeys: number;
  readonly idleEnsembles: readonly number[];
  readonly timers: number;
  readonly effects: number;
  /** The number of actors among which an index finds a few. */
  readonly actors: number;
  readonly quietMs: number;
  readonly nodes: readonly number[];
  readonly ensembles: readonly number[];
}
