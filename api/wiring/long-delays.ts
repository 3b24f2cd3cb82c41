/**
 * Explains a timer of `at` that overflows `setTimeout`. A delay cannot tell which clock will get it, and a simulated
 * one takes any length, so the explanation waits for the runtime's own warning, which names neither cause nor remedy.
 */
import process from "node:process";

const maxTimeoutMs = 2 ** 31 - 1;
let hasListened = false;

/** Gets each delay that `at` makes outside of a durable actor. It causes at most one warning in a process. */
export function warnOnOverflow(delayMs: number): void {
  if (delayMs <= maxTimeoutMs || hasListened) return;
  hasListened = true;
  process.on("warning", explain);
}

function explain({ name }: Error): void {
  if (name !== "TimeoutOverflowWarning") return;
  process.off("warning", explain);
  process.emitWarning(
    "a date of at() is more than 24.8 days ahead, so under createActor its setTimeout fires at once: run the machine with durable(), or give createActor a clock, such as XState's SimulatedClock",
    "QuorateWarning",
  );
}
