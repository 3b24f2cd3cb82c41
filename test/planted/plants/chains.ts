/** The chains of busy keys (decision 0043). These plants need no script: the workload `load` finds them. */
import { writeChainsFeature } from "#machines/protocol/cluster/features";
import type { ChainQueue, ReplicationResult } from "#services/consensus/leader/chain";
import type { LeaderPorts } from "#services/consensus/leader/leader-ports";
import { type Plant, replace } from "../plant.ts";
import { firstSeeds } from "../script.ts";

type ChainModule = typeof import("#services/consensus/leader/chain");
type Leader = typeof import("#services/consensus/leader/leader");
type Unseen = typeof import("#services/features/watches/unseen-writes");

const seeds = firstSeeds(8);
const run: Plant["run"] = () => ({ nodes: 3, minutes: 0.03, workloads: ["load"], nemesis: ["hotFailover"] });

/** The leaders behave as before `finalize`, so a read holds its key during its epoch check. This breaks no rule. */
export const withoutChains = replace<Leader>("#services/consensus/leader/leader", (original) => ({
  KvLeader: class extends original.KvLeader {
    constructor(ports: LeaderPorts) {
      super({ ...ports, uses: (feature) => feature !== writeChainsFeature && ports.uses(feature) });
    }
  },
}));

const earlyAnswer: Plant = {
  name: "R2 early",
  what: "a read of a busy key does not wait for the quorum of the write that it saw",
  variant: [
    replace<ChainModule>("#services/consensus/leader/chain", (original, ran) => ({
      Chain: class<Queue extends ChainQueue> extends original.Chain<Queue> {
        override afterLast(then: (end: ReplicationResult) => void): void {
          ran();
          then("quorum");
        }
      },
    })),
  ],
  run,
  seeds,
  judge: "counters",
};

const missedEvent: Plant = {
  name: "W5 chain",
  what: "a new leader assumes that each key had only one write in flight",
  variant: [
    replace<Unseen>("#services/features/watches/unseen-writes", (_, ran) => ({
      unseenWrites: (writes, newest) => {
        ran();
        const last = new Map(writes.filter(({ ballot }) => ballot.seq <= newest).map((write) => [write.key, write]));
        return writes.filter((write) => write.ballot.seq > newest || last.get(write.key) === write);
      },
    })),
  ],
  run,
  seeds,
  judge: "watches",
};

export const chains = [earlyAnswer, missedEvent];
