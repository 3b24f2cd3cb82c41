/**
 * The delays of a peer's chart. All leaders of a node tick at the same moments, so their commit messages share one frame for each other node. With
 * many idle ensembles, frames are the main cost.
 */
import { electionDelayMs } from "#machines/peer/context";
import type { PeerContext, PeerEvent } from "#machines/peer/types";
import type { Clock } from "#protocol/ports";
import { drainTimeoutMs } from "#protocol/settings";
import { pauseUntilTick } from "../runtime/grid.ts";
import type { ElectionQueue } from "./election-queue.ts";
import type { Timeouts } from "./timeouts.ts";

export { pauseUntilTick };

type DelayArgs = { readonly context: PeerContext; readonly event?: PeerEvent };

/** Implements the chart's named delays that depend on the node's load, disk and other elections. */
export function peerDelays(
  clock: Clock,
  elections: ElectionQueue,
  timeouts: Timeouts,
): Record<string, (args: DelayArgs) => number> {
  return {
    probeDelay: ({ context }) => elections.probeDelayMs(context.settings.probeDelayMs),
    tick: ({ context: { settings } }) =>
      pauseUntilTick(clock.now(), settings.tickMs) + (elections.isCrowded ? settings.tickMs : 0),
    quorumTimeout: ({ context }) => timeouts.current(context).quorumTimeoutMs,
    electionTimeout: ({ context, event }) => electionDelayMs(context) + timeouts.candidacyDelayMs(context, event),
    prefollowTimeout: ({ context }) => timeouts.current(context).prefollowTimeoutMs,
    followerTimeout: () => timeouts.current().followerTimeoutMs,
    drainTimeout: () => drainTimeoutMs(timeouts.current()),
    changeTimeout: () => timeouts.current().changeTimeoutMs,
  };
}
