/** Lets durable actors follow the time of a cluster of `quorate/testing`. Neither of the two imports the other. */
import type { Clock } from "#protocol/ports";

/** What `advance` and `idle` need of a worker. */
export interface TimedWorker {
  /** Resolves when the worker makes no step by itself any more. */
  hold(): Promise<void>;
  /** Resolves when all that is due has been stored. */
  catchUp(): Promise<void>;
  release(): void;
  /** Changes with each commit of the worker, and is undefined during one. */
  readonly commitMark: number | undefined;
  /** Describes an actor with a job that is due or running. */
  busyActor(): Promise<string | undefined>;
}

export interface TestTime {
  /** Its wall time includes what `advance` has skipped. */
  readonly clock: Clock;
  readonly workers: Set<TimedWorker>;
  /** The option `storeOutcomes` of the cluster. */
  readonly storesOutcomes: boolean;
}

/** The ensembles of a test cluster's clients have this property. The symbol is the same in all copies of the package. */
export const testTime = Symbol.for("quorate.testTime");

export function testTimeOf(store: object): TestTime | undefined {
  return (store as { readonly [testTime]?: TestTime })[testTime];
}
