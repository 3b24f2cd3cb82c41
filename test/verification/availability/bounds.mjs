/**
 * What a world allows. Each bound follows from the world and from the default settings, and none from a run.
 * docs/reference/GUARANTEES.md has the same formulas.
 */

/** A small request or response has at most this size. */
const messageBytes = 200;
/** An old client must be served this long after the end of an outage. */
export const recoveryMs = 15_000;
export const leastShareOfCalls = 0.99;
/** After a leader's death, a failover takes at most the time of this many elections. */
export const maxElections = 3;
/** A client that only reads looks for another leader after this silence. */
export const readSilenceMs = 1000;

const transferMs = ({ mbit }, bytes) => (8 * bytes) / (1000 * mbit);

/** A leader sends a value to each follower, and perhaps to a reader, a watcher and two replicas of the ring. */
const bytesPerPut = ({ nodes, bytes }) => (nodes + 3) * (bytes + messageBytes);

/** Returns the puts a second that fill half of the leader's link, or half of its 4 MiB of writes in flight. */
export function fittingRate(world) {
  const spareMs = 500 - transferMs(world, world.sessions * messageBytes);
  const ofLink = spareMs / transferMs(world, bytesPerPut(world));
  const ofDisks = (1000 / putMs(world)) * (2 ** 21 / (world.bytes + 4096));
  return Math.floor(Math.min(ofLink, ofDisks));
}

/** A put makes two round trips, and waits for a running fsync and its own. All renewals may be ahead in its links. */
export function putMs(world) {
  const { roundTripMs, distantMs, fsyncMs, sessions } = world;
  return 2 * (roundTripMs + distantMs) + 2 * fsyncMs + transferMs(world, bytesPerPut(world) + sessions * messageBytes);
}

/** A leader with a busy disk reads one page after each write. With this gap, three streams of pages take under half of that. */
export const pageGapMs = ({ fsyncMs }) => 8 * fsyncMs;

export const timeoutOf = (world) => Math.ceil(Math.max(world.timeoutMs, 3 * putMs(world)));

/** The times after which a fault is noticed. Each ends at a tick, and allows for four writes. */
export const noticesMs = {
  silence: ({ fsyncMs }) => 450 + 100 + 4 * fsyncMs,
  /** The leader's own write is late, and it then waits two rounds for its running calls. */
  lateWrite: ({ fsyncMs }) => 1200 + 100 + 4 * fsyncMs + 2 * (300 + 4 * fsyncMs),
  /** A node that has sent no put of its own waits until its write counts as hung, and then checks its followers. */
  hungWrite: (world) => 10_000 + 200 + putMs(world) + 2 * (300 + 4 * world.fsyncMs),
};

/** Returns the time from a leader's fault until its successor has served a put. */
export function failoverMs(world, elections = maxElections, noticeMs = noticesMs.silence(world)) {
  const { roundTripMs, distantMs, fsyncMs } = world;
  // An election has a probe's delay, a jitter and a backoff, then six round trips, and two writes in each phase.
  const electionMs = 100 + 200 + 250 + 6 * (roundTripMs + distantMs) + 4 * fsyncMs;
  // The first candidate waits two writes for its turn. The winner's commit and sync wait for the disks five times each way.
  return Math.ceil(noticeMs + elections * electionMs + 12 * fsyncMs + putMs(world));
}

/** A new leader completes the last commit before it serves. That takes a round for the record, its keys and its removal. */
export function lastCommitMs({ features, lastingFault, faults, isQuiet, roundTripMs, distantMs, fsyncMs }) {
  // The bystander of a fault makes commits too.
  const hasBystander = lastingFault !== undefined || (faults.length > 0 && !isQuiet);
  return hasBystander || features.includes("transactions") ? 3 * (roundTripMs + distantMs + 2 * fsyncMs) : 0;
}

/** Returns the elections that all failovers together may need. One in three may repeat its election, and a small sample a few more. */
export const allowedElections = (failovers) => Math.floor((4 / 3) * failovers + 2 * Math.sqrt(failovers));

/** A ring call leaves a dead coordinator after a silence and a probe, which take less than the default timeout. */
export const ringFailoverMs = (world) => Math.ceil(5000 + 3 * putMs(world) + backlogMs(world));

/** Returns the time that the calls which were open at a failover need at the new leader, 1,024 at a time. */
export function backlogMs(world) {
  const count = world.openCount;
  return Math.ceil(Math.ceil(count / 1024) * putMs(world) + transferMs(world, world.nodes * count * messageBytes));
}

/** An outage lasts for its fault, and for the failover that this may cause. It takes at most half of a TTL. */
export function ttlOf(world) {
  const longestMs = Math.max(0, ...world.faults.map(({ ms }) => ms));
  return 2 * (longestMs + failoverMs(world));
}
