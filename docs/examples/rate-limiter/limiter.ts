/** A rate limiter whose state is in the memory of each key's three vnodes. See docs/guides/RING.md. */
import { isDeepStrictEqual } from "node:util";
import type { Ring, VnodeCommandHandler } from "quorate";

/**
 * Returns the handler of the command `attempt`. It allows the first attempts of each key in each period. Their number is
 * the value that the ring stores under the key, or else `defaultLimit`.
 */
export function attemptHandler(defaultLimit: number, periodMs: number): VnodeCommandHandler {
  /** A map keeps the order of insertion, so the periods that end first come first. */
  const periods = new Map<string, { readonly endMs: number; readonly allowed: Set<string> }>();
  return ({ bucket, key, value, requestId }) => {
    const nowMs = performance.now();
    for (const [name, { endMs }] of periods) {
      if (endMs > nowMs) break;
      periods.delete(name);
    }
    const name = JSON.stringify([bucket, key]);
    const period = periods.get(name) ?? { endMs: nowMs + periodMs, allowed: new Set<string>() };
    periods.set(name, period);
    // A handler can run twice for one call, so it counts ids instead of runs.
    if (period.allowed.size < (typeof value === "number" ? value : defaultLimit)) period.allowed.add(requestId);
    return period.allowed.has(requestId);
  };
}

/**
 * The first reply has seen the current limit, so it decides. A vnode that has seen the same limit must agree, so that a
 * node which has restarted with an empty memory does not reset the count.
 */
export async function isAllowed(limits: Ring<number>, user: string): Promise<boolean> {
  const [first, ...others] = await limits.command<boolean>(user, "attempt");
  if (first?.result !== true) return false;
  return others.every(({ result, stamp }) => result || !isDeepStrictEqual(stamp, first.stamp));
}
