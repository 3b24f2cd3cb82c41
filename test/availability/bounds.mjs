/**
 * What a world allows. Each bound follows from the world and from the default settings, and none from a run.
 * docs/reference/GUARANTEES.md has the same formulas.
 */

/** A small request or response has at most this size. */
const messageBytes = 200;
/** An old client must be served this long after the end of an outage. */
export const recoveryMs = 15_000;
export const leastShareOfCalls = 0.99;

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

export const timeoutOf = (world) => Math.ceil(Math.max(world.timeoutMs, 3 * putMs(world)));

/** Returns the time from a leader's death until its successor has served a put. Two elections may fail. */
export function failoverMs(world) {
  const { roundTripMs, distantMs, fsyncMs } = world;
  // A follower's timeout ends at a tick, and allows for four writes.
  const noticeMs = 450 + 100 + 4 * fsyncMs;
  // An election has a probe's delay, a jitter and a backoff, then six round trips, and six writes after two of a turn.
  const electionMs = 100 + 200 + 250 + 6 * (roundTripMs + distantMs) + 8 * fsyncMs;
  return Math.ceil(noticeMs + 3 * electionMs + putMs(world));
}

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
