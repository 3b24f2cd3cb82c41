/** The chains of busy keys (decision 0043). These plants need no script: the workload `load` finds them. */
import { type Plant, seedsFrom } from "../plant.ts";

const seeds = seedsFrom(1, 8);
const run: Plant["run"] = () => ({ nodes: 3, minutes: 0.03, workloads: ["load"], nemesis: ["hotFailover"] });

const earlyAnswer: Plant = {
  name: "R2 early",
  what: "a read of a busy key does not wait for the quorum of the write that it saw",
  edits: [["services/consensus/leader/chain.ts", "afterLast(then: Waiter): void {", '$& return then(ran("quorum"));']],
  // An epoch check takes as long as the write, and so would hide most early answers.
  run: (seed) => ({ ...run(seed), settings: { trustLease: true } }),
  seeds,
  judge: "counters",
};

const missedEvent: Plant = {
  name: "W5 chain",
  what: "a new leader assumes that each key had only one write in flight",
  edits: [["services/features/watches/unseen-writes.ts", "value === null || followsDelete", "ran(true)"]],
  run,
  seeds,
  judge: "watches",
};

export const chains = [earlyAnswer, missedEvent];
