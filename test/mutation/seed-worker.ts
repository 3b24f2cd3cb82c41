/** The entry of the bundle of seed-runner.ts: a thread that runs each seed that it is sent. */
import { parentPort, workerData } from "node:worker_threads";
import { runSeed, type SeedFlags } from "#api/simulation-seed";

export interface SeedOutcome {
  readonly seed: number;
  /** The first violation, or why the run has not ended. */
  readonly failure?: string | undefined;
  readonly traceHash: string;
  /** The probes that the seed has reached. */
  readonly probes: readonly number[];
}

parentPort?.on("message", (seed: number) => {
  const reached: number[] = [];
  Reflect.set(globalThis, "quorateReached", reached);
  // A rejection ends the thread, which the runner reports.
  void runSeed(seed, workerData as SeedFlags).then(({ violations: [first], traceHash }) => {
    const failure = first && `${first.judge}: ${first.what.split("\n")[0]?.slice(0, 200)}`;
    const outcome: SeedOutcome = { seed, failure, traceHash, probes: Object.keys(reached).map(Number) };
    return parentPort?.postMessage(outcome);
  });
});
