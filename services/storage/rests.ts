/** Limits long background work to a fifth of the time. At full speed, a scrub on each node of a small host starves their elections. */
import type { Clock } from "#protocol/ports";

/** Waits in proportion to the time since its last call. Returns undefined if no wait is due. */
export type Rest = () => Promise<void> | undefined;

/** Work that ends within this time never rests. */
const freeMs = 500;
const restPerWork = 4;
const maxRestMs = 200;

export function restsOf(clock: Clock | undefined): Rest | undefined {
  if (clock === undefined) return undefined;
  const beganMs = clock.now();
  let sinceMs = beganMs;
  return () => {
    const nowMs = clock.now();
    const workMs = clock.now() - sinceMs;
    sinceMs = nowMs;
    if (nowMs - beganMs < freeMs) return undefined;
    const restMs = Math.min(maxRestMs, restPerWork * workMs);
    sinceMs += restMs;
    return new Promise((resolve) => clock.setTimer(resolve, Math.max(0, restMs)));
  };
}
