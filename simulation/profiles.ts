/**
 * The focus of a seed, which `--theme` selects. Faults, settings and clients that fit together find more bugs than a
 * uniform mixture.
 */
import type { Settings } from "#protocol/settings";
import { restartWaitMs, makeSettings } from "#protocol/settings";
import { faultKinds, type FaultKind, type ScenarioMaker } from "./faults.ts";
import type { SeededRandom } from "./random.ts";
import * as scenarios from "./fault-scenarios.ts";
import type { ClientStyle } from "./workloads/keys/operations.ts";

export interface Profile {
  readonly name: string;
  /** The relative probability that a seed uses this profile. */
  readonly weight: number;
  /** The minimum cluster size for this profile. */
  readonly minNodes?: number;
  readonly kinds: readonly FaultKind[];
  readonly scenarios: readonly ScenarioMaker[];
  /** The share of planned faults that start a scenario instead of a single fault. */
  readonly scenarioShare: number;
  readonly timings: readonly ((random: SeededRandom) => Partial<Settings>)[];
  readonly styles: readonly ClientStyle[];
  readonly readShares: readonly number[];
  readonly pausesMs: readonly number[];
  /** The choices for the mean duration of a disk write, in microseconds. */
  readonly syncsUs: readonly number[];
  /** The share of seeds whose network has no background loss or delay. */
  readonly calm: number;
  /** The share of seeds whose leaders trust their leases. Default: 0.1. */
  readonly trustShare?: number;
}

const defaultTimings = (): Partial<Settings> => ({});
const noLease = (random: SeededRandom): Partial<Settings> => ({
  leaseMs: 0,
  electionJitterMs: random.pick([5, 50, 200]),
  quorumTimeoutMs: random.pick([300, 1500]),
  prefollowTimeoutMs: random.pick([200, 200, 2000]),
});
/** Long leases and quorum timeouts extend the time in which a deposed leader does not know that it is deposed. */
const longLease = (random: SeededRandom): Partial<Settings> => ({
  leaseMs: 1500,
  followerTimeoutMs: 1700,
  quorumTimeoutMs: 3000,
  electionJitterMs: random.pick([10, 100]),
});
/** The lease is nearly as long as the settings allow, which exposes any grant that is slightly too long. */
const tightLease = (random: SeededRandom): Partial<Settings> => {
  const tickMs = random.pick([100, 200, 200, 250]);
  const followerTimeoutMs = tickMs * random.pick([3, 3, 4]);
  const leaseMs = Math.floor(followerTimeoutMs / (restartWaitMs({ ...makeSettings(), leaseMs: 1000 }) / 1000)) - 1;
  return {
    tickMs,
    followerTimeoutMs,
    leaseMs: random.pick([leaseMs, leaseMs, Math.max(2 * tickMs, leaseMs - tickMs)]),
    quorumTimeoutMs: random.pick([1000, 1500, 2000]),
    electionJitterMs: random.pick([5, 5, 25, 100]),
  };
};
const longTimeouts = (random: SeededRandom): Partial<Settings> => ({
  quorumTimeoutMs: random.pick([1000, 2000, 3000]),
  electionJitterMs: random.pick([10, 50, 200]),
});
const shortTimeouts = (random: SeededRandom): Partial<Settings> => ({
  quorumTimeoutMs: random.pick([150, 200]),
  electionJitterMs: random.pick([10, 200]),
});
const quick = (): Partial<Settings> => ({
  tickMs: 40,
  leaseMs: 120,
  followerTimeoutMs: 160,
  quorumTimeoutMs: 120,
  electionJitterMs: 60,
  probeDelayMs: 40,
});
const noTrustedLease = (random: SeededRandom): Partial<Settings> => ({
  trustLease: false,
  leaseMs: random.pick([0, 300]),
  quorumTimeoutMs: random.pick([2000, 2500]),
  electionJitterMs: random.pick([20, 100]),
});

export const profiles: readonly Profile[] = [
  {
    name: "mixture",
    weight: 2,
    kinds: faultKinds,
    scenarios: Object.values(scenarios).filter((scenario) => scenario !== scenarios.twoCamps),
    scenarioShare: 0.2,
    timings: [defaultTimings, defaultTimings, longLease, longTimeouts, noLease, quick, noTrustedLease, shortTimeouts],
    styles: ["crowd", "crowd", "readers", "freshClients"],
    readShares: [0, 0.3, 0.7],
    pausesMs: [300, 800, 2000],
    syncsUs: [100, 100, 3000, 20_000],
    calm: 0.4,
  },
  {
    // Provokes two leaders at a time, of which one does not know that it is deposed.
    name: "leases",
    trustShare: 0.6,
    weight: 3,
    kinds: ["isolate", "depose", "pause", "suspend", "standstill", "oneWay", "clockRate", "weather"],
    scenarios: [
      scenarios.losesFollowers,
      scenarios.lateAnswers,
      scenarios.lateAnswers,
      scenarios.lateOrders,
      scenarios.dozes,
      scenarios.flaps,
    ],
    scenarioShare: 0.9,
    timings: [
      tightLease,
      tightLease,
      tightLease,
      longLease,
      longTimeouts,
      noTrustedLease,
      noTrustedLease,
      defaultTimings,
    ],
    styles: ["crowd", "readers", "readers", "freshClients", "freshClients"],
    readShares: [0.5, 0.8],
    pausesMs: [300, 800],
    syncsUs: [100],
    calm: 0.8,
  },
  {
    // Tests the exact timing of a follower's last heartbeat, with readers that stay with their old leader.
    name: "heartbeats",
    trustShare: 0.9,
    weight: 2,
    kinds: ["isolate", "oneWay", "pause", "clockRate"],
    scenarios: [scenarios.lateOrders, scenarios.losesFollowers],
    scenarioShare: 0.95,
    timings: [tightLease],
    styles: ["readers", "freshClients", "freshClients"],
    readShares: [0.5],
    pausesMs: [200, 400],
    syncsUs: [100],
    calm: 0.9,
  },
  {
    // Tests that promises are exclusive and survive restarts.
    name: "elections",
    weight: 3,
    kinds: ["crash", "restart", "isolate", "disconnect", "crashWriting"],
    scenarios: [
      scenarios.relay,
      scenarios.lostNewEpoch,
      scenarios.crashesAt,
      scenarios.askedAgain,
      scenarios.selective,
      scenarios.oneKind,
    ],
    scenarioShare: 0.9,
    timings: [noLease, noLease, defaultTimings, quick, tightLease],
    styles: ["crowd", "freshClients"],
    readShares: [0, 0.3],
    pausesMs: [200, 500],
    syncsUs: [100, 100, 3000, 20_000],
    calm: 0.8,
  },
  {
    // Tests a minority of a larger ensemble that receives messages from two leaders, or from none.
    name: "camps",
    weight: 3,
    minNodes: 5,
    kinds: ["split", "isolate", "oneWay", "cut", "restart"],
    scenarios: [scenarios.twoCamps, scenarios.selective, scenarios.lateOrders],
    scenarioShare: 0.9,
    timings: [noLease, noLease, longTimeouts, defaultTimings],
    styles: ["readers", "freshClients"],
    readShares: [0.3, 0.8],
    pausesMs: [200, 500],
    syncsUs: [100, 100, 3000, 20_000],
    calm: 0.8,
  },
  {
    // Tests what survives on disks that crash, fail or corrupt data.
    name: "disks",
    weight: 2,
    kinds: [
      "crash",
      "crashWriting",
      "powerCut",
      "slowDisk",
      "failingDisk",
      "loseObjects",
      "rot",
      "rotLeaves",
      "droppedWrites",
      "split",
    ],
    scenarios: [scenarios.behindComesBack, scenarios.overtaken, scenarios.crashesAt],
    scenarioShare: 0.5,
    timings: [defaultTimings, quick, noLease],
    styles: ["crowd", "crowd", "readers"],
    readShares: [0, 0.5],
    pausesMs: [150, 400, 1000],
    syncsUs: [100, 100, 3000, 20_000],
    calm: 0.6,
  },
  {
    // Disks return to older states while clients delete keys. Tests that no acknowledged change is forgotten.
    name: "losses",
    weight: 4,
    kinds: ["loseNewest", "oldCopy", "emptyDisk", "twin", "gone", "loseObjects", "crash", "powerCut", "isolate"],
    scenarios: [
      scenarios.behindComesBack,
      scenarios.overtaken,
      scenarios.crashesAt,
      scenarios.selective,
      scenarios.oneKind,
    ],
    scenarioShare: 0.2,
    timings: [defaultTimings, defaultTimings, quick, noLease],
    styles: ["crowd", "crowd", "freshClients"],
    readShares: [0, 0.3],
    pausesMs: [200, 400, 800],
    syncsUs: [100, 100, 3000],
    calm: 0.7,
  },
  {
    // Tests nodes whose settings differ or change.
    name: "configurations",
    trustShare: 0.6,
    weight: 2,
    kinds: ["settings", "settings", "standstill", "isolate", "crash", "pause", "oneWay"],
    scenarios: [scenarios.losesFollowers, scenarios.lateAnswers, scenarios.lateOrders],
    scenarioShare: 0.5,
    timings: [tightLease, longLease, longTimeouts, noLease, noTrustedLease, defaultTimings, quick],
    styles: ["readers", "freshClients"],
    readShares: [0.5, 0.8],
    pausesMs: [200, 500],
    syncsUs: [100],
    calm: 0.8,
  },
  {
    // Tests delayed and duplicated frames across changes of leader.
    name: "frames",
    weight: 2,
    kinds: ["weather", "oneWay", "split", "disconnect", "restart", "crash", "lose", "hold", "again"],
    scenarios: [
      scenarios.overtaken,
      scenarios.lateAnswers,
      scenarios.selective,
      scenarios.flaps,
      scenarios.oneKind,
      scenarios.oneKind,
    ],
    scenarioShare: 0.5,
    timings: [defaultTimings, longTimeouts, noLease, quick, shortTimeouts],
    styles: ["crowd", "readers", "freshClients"],
    readShares: [0, 0.3],
    pausesMs: [300, 1000],
    syncsUs: [100, 100, 3000, 20_000],
    calm: 0.4,
  },
];

export function drawProfile(random: SeededRandom, nodes: number): Profile {
  const eligible = profiles.filter(({ minNodes = 1 }) => nodes >= minNodes);
  return random.pick(eligible.flatMap((profile) => Array.from({ length: profile.weight }, () => profile)));
}
