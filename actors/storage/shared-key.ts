/** Changes keys that several processes write, and that no actor's record guards. */
import { pause } from "#common/waits";
import type { Clock, Random } from "#protocol/ports";
import { type Call } from "./call.ts";
import { hasCode } from "../errors.ts";

const maxPauseMs = 64;

/** Repeats a read with its conditional commit after each conflict, until the call has no time left. */
export async function untilUncontested<T>(
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  call: Call,
  change: () => Promise<T>,
): Promise<T> {
  for (let pauseMs = 2; ; pauseMs = Math.min(maxPauseMs, pauseMs * 2)) {
    try {
      return await change();
    } catch (error) {
      if (!hasCode(error, "PRECONDITION_FAILED") || call.leftMs <= pauseMs) throw error;
      await pause(clock, random.below(pauseMs), call.signal);
    }
  }
}
