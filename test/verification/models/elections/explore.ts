/** Explores every state of three peers that run the real chart, within given bounds. */
import { peerMachine, type PeerMachine } from "#machines/peer/machine";
import { noPromise, type PeerRecord } from "#protocol/consensus/fact";
import { invariant } from "#common/errors";
import { Peers } from "./peers.ts";
import { fixedFact, longestWaitMs } from "./peer-states.ts";
import { allRules, type Rule } from "./rules.ts";
import { maxEpochs } from "./packets.ts";
import { search, type SearchOptions, type SearchResult } from "../search/search.ts";
import { PeerModel, type WorldCounts, type WorldOptions } from "./world.ts";

export interface ExploreOptions extends WorldOptions, SearchOptions {
  /** Whether the search begins after the lease promises of all starts have ended, which shortens every path. */
  readonly rested: boolean;
  readonly rules: readonly Rule[];
  /** A chart that replaces the real one. Tests plant faults in it. */
  readonly machine?: PeerMachine;
  /** Computes the record that the disk stores. Tests plant faults in it. */
  readonly save?: (next: PeerRecord, before: PeerRecord) => PeerRecord;
}

export const defaultOptions: ExploreOptions = {
  epochs: 3,
  inFlight: 0,
  crashes: 1,
  stepDowns: 0,
  damages: 0,
  symmetry: true,
  prune: true,
  maxStates: 30_000_000,
  rested: false,
  rules: allRules,
};

export interface Exploration extends SearchResult<Rule>, Omit<Readonly<WorldCounts>, "transitions"> {
  readonly peerStates: number;
  readonly packets: number;
  /** The numbers of chart steps that were computed, and that were found in the cache. */
  readonly steps: number;
  readonly hits: number;
}

export function explore(partial: Partial<ExploreOptions> = {}): Exploration {
  const options = { ...defaultOptions, ...partial };
  invariant(options.epochs >= 1 && options.epochs <= maxEpochs, `epochs are between 1 and ${maxEpochs}`);
  const { save } = options;
  const peers = new Peers({ machine: options.machine ?? peerMachine, ...(save === undefined ? {} : { save }) });
  const world = new PeerModel(peers, options, new Set(options.rules));
  const first = peers.start({
    promised: noPromise,
    fact: fixedFact(0, 0, ""),
    trusted: true,
    restartWaitMs: longestWaitMs,
  });
  const paid = peers.events(first.next).find(({ kind }) => kind === "leasePromiseEnded");
  const begun = world.begin(options.rested && paid !== undefined ? paid.step.next : first.next);
  const result = search(world, begun, options);
  const stats = { peerStates: peers.states.all.length, packets: peers.packets.all.length };
  return { ...world.counts, ...result, ...stats, steps: peers.computed, hits: peers.hits };
}
