/**
 * When a leader's next tick is. All leaders of a node tick at the same moments, so that what they send is one message for each
 * other node, and not one for each ensemble: of many ensembles at rest that is most of the cost.
 */
import { electionDelayMs } from "#machines/peer/context";
import type { PeerContext } from "#machines/peer/types";
import type { Clock } from "#machines/protocol/ports";
import { drainTimeoutMs } from "#machines/protocol/settings";
import type { ElectionQueue } from "./election-queue.ts";
import type { Timeouts } from "./timeouts.ts";

/** A timer may fire a moment early, and its tick must not come again at once. */
const minShare = 1 / 4;

/** Milliseconds from `nowMs` to the next whole multiple of `tickMs` that is not too near. */
export function pauseUntilTick(nowMs: number, tickMs: number): number {
  const left = tickMs - (nowMs % tickMs);
  return left < tickMs * minShare ? left + tickMs : left;
}

type DelayArgs = { readonly context: PeerContext };

/** The delays of a peer's chart that depend on its node. */
export function peerDelays(
  clock: Clock,
  elections: ElectionQueue,
  timeouts: Timeouts,
): Record<string, (args: DelayArgs) => number> {
  return {
    probeDelay: ({ context }) => elections.probeDelayMs(context.settings.probeDelayMs),
    tick: ({ context: { settings } }) =>
      pauseUntilTick(clock.now(), settings.tickMs) + (elections.isCrowded ? settings.tickMs : 0),
    quorumTimeout: () => timeouts.current().quorumTimeoutMs,
    electionTimeout: ({ context }) => electionDelayMs(context) + timeouts.candidacyDelayMs(context),
    prefollowTimeout: () => timeouts.current().prefollowTimeoutMs,
    followerTimeout: () => timeouts.current().followerTimeoutMs,
    drainTimeout: () => drainTimeoutMs(timeouts.current()),
    changeTimeout: () => timeouts.current().changeTimeoutMs,
  };
}
