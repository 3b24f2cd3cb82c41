/** Draws a _world_: a cluster, its load, and its past faults. docs/reference/GUARANTEES.md states their range. */
import { createHash } from "node:crypto";
import { fittingRate } from "./bounds.mjs";
import { faults, victimOf } from "./faults.mjs";

const anyWorld = {
  nodes: [3, 3, 5],
  isFormed: [false, true],
  roundTripMs: [1, 2, 10, 40, 80],
  /** One follower is this much further from all other processes. */
  distantMs: [0, 0, 0, 40, 120],
  mbit: [10_000, 1000, 100, 10],
  fsyncMs: [1, 1, 5, 20, 45, 100, 300],
  /** After the faults, all fsyncs become this much slower, and stay so. */
  slowdownMs: [0, 0, 0, 0, 0, 200, 1300, 2000],
  clients: [1, 1, 4, 16],
  bytes: [100, 2000, 20_000],
  /** The rate is lowered until it fits the links and disks. */
  perSecond: [2, 2, 20, 20, 200],
  /** The timeout is raised to the least one that the laws cover. */
  timeoutMs: [100, 1000, 5000, 60_000],
  sessions: [1, 1, 50],
  /** A quiet world has one put at the start of each fault, and no other before the failover. */
  isQuiet: [false, false, true],
  /** These calls are on their way to the leader when it dies. */
  openCount: [1, 1, 1100, 2500],
  openKind: ["gets", "gets", "puts"],
  faultCount: [1, 2, 3, 4],
  /** A fault of one node, which stays until the cluster has served its full load without that node. */
  lastingFault: Object.keys(faults).filter(victimOf),
  faultKinds: [
    "clients are cut off",
    "leader is cut off",
    "all disks stall",
    "leader's disk stalls",
    "follower's disk stalls",
    "leader dies",
    "follower dies",
    "leader pauses",
  ],
  faultMs: [500, 1000, 2000, 3000, 6000],
};

/** Independent choices seldom meet in the corners in which limits and estimates matter, so some worlds start there. */
const busyClient = {
  roundTripMs: [1, 2, 2, 80],
  distantMs: [0],
  mbit: [10_000, 1000],
  fsyncMs: [1, 20, 45, 45, 100, 300],
  clients: [1],
  bytes: [2000, 20_000, 20_000],
  perSecond: [200],
  timeoutMs: [100, 100, 5000],
  isQuiet: [false],
  faultCount: [1, 2],
};
const manySessions = {
  sessions: [1200],
  perSecond: [2, 20],
  faultCount: [1],
  faultKinds: ["clients are cut off", "clients are cut off", ...anyWorld.faultKinds],
};
const sharedStorage = {
  roundTripMs: [1, 2, 10],
  fsyncMs: [1, 5, 20],
  isQuiet: [true],
  faultCount: [2, 3, 4],
  faultKinds: ["all disks stall"],
  faultMs: [1000, 1000, 3000],
};
const corners = [{}, {}, {}, {}, {}, {}, busyClient, busyClient, manySessions, sharedStorage];
const features = ["gets", "locks", "watches", "ring", "lists", "transactions", "idle ensemble"];

export function drawWorld(seed) {
  // Each choice has its own hash, so a new dimension changes no other choice of a seed.
  const pick = (name, choices) =>
    choices[createHash("sha256").update(`${seed}/${name}`).digest().readUInt32BE() % choices.length];
  const { faultCount, faultKinds, faultMs, ...ranges } = { ...anyWorld, ...pick("corner", corners) };
  const drawFault = (_, n) => ({ kind: pick(`fault ${n}`, faultKinds), ms: pick(`duration ${n}`, faultMs) });
  const world = {
    seed,
    ...Object.fromEntries(Object.entries(ranges).map(([name, choices]) => [name, pick(name, choices)])),
    features: features.filter((name) => pick(name, [false, true])),
    faults: Array.from({ length: pick("faults", faultCount) }, drawFault),
  };
  return { ...world, perSecond: Math.min(world.perSecond, fittingRate(world)) };
}
