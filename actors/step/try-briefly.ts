/** Runs a user's function on an input that it was not written for, so that any of its loops may never end. */
import { type Context, createContext, Script } from "node:vm";

/** A loop that allocates must not fill the heap in this time, nor block a node of this process until an election. */
const limitMs = 50;
/** A pause of the process can use up one try. */
const tries = 2;
const script = new Script("run()");
let scope: Context | undefined;

/** Returns undefined if `work` throws or does not end. Only the timeout of a script can interrupt synchronous code. */
export function tryBriefly(work: () => unknown): unknown {
  let result: unknown;
  let hasEnded = false;
  scope ??= createContext();
  scope["run"] = (): void => {
    try {
      result = work();
    } catch {
      // The function has refused the input.
    }
    hasEnded = true;
  };
  for (let left = tries; left > 0; left -= 1) {
    try {
      script.runInContext(scope, { timeout: limitMs });
    } catch {
      // The time is over, which can also happen just after the function has ended.
    }
    if (hasEnded) break;
  }
  return result;
}
