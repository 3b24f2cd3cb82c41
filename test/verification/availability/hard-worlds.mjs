/** Small worlds, each of which needs one rule of the client or the node to keep the laws. */
export const plain = {
  seed: 1,
  nodes: 3,
  isFormed: false,
  roundTripMs: 2,
  distantMs: 0,
  mbit: 10_000,
  fsyncMs: 1,
  slowdownMs: 0,
  clients: 1,
  bytes: 100,
  perSecond: 2,
  timeoutMs: 5000,
  sessions: 1,
  isQuiet: false,
  openCount: 1,
  openKind: "puts",
  features: [],
  faults: [],
};
const busy = { ...plain, bytes: 20_000, perSecond: 200, timeoutMs: 100 };
export const distantAndBusy = { ...busy, roundTripMs: 80, fsyncMs: 300, perSecond: 114 };
export const hungIdleLeader = { ...plain, features: ["idle ensemble"], lastingFault: "follower's disk stalls" };
const cut = (ms) => ({ kind: "clients are cut off", ms });
const stall = (ms) => ({ kind: "all disks stall", ms });

export const hardWorlds = {
  "more renewals are lost than a client has slots": { ...plain, sessions: 1200, faults: [cut(6000)] },
  "a dead leader swallows more reads than a client has slots": { ...plain, openCount: 1100, openKind: "gets" },
  "the disks take a third of a short timeout": { ...busy, fsyncMs: 20, roundTripMs: 1 },
  "a stall of the disks has shut a busy client's window": { ...busy, fsyncMs: 100, faults: [stall(3000)] },
  "an outage has shut a distant client's window": { ...busy, roundTripMs: 80, faults: [cut(1000)] },
  "the last writes have met stalls": { ...plain, isQuiet: true, faults: [1000, 1000, 3000].map(stall) },
  "all disks become slow": { ...plain, slowdownMs: 1300 },
  "a read has a long timeout": { ...plain, timeoutMs: 60_000, openKind: "gets" },
  "ring calls have a long timeout": { ...plain, timeoutMs: 60_000, features: ["ring"] },
  "the disk of an idle ensemble's leader hangs for good": hungIdleLeader,
};
