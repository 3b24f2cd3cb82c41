/** Blocks a thread until another one has replied. */

/**
 * Returns once `signal[0]` is no longer 0, or after a timeout. The other thread stores the value and then notifies, so
 * the notification of one reply can arrive during the wait for the next.
 */
export function awaitSignal(signal: Int32Array, timeoutMs: number): void {
  let outcome = Atomics.wait(signal, 0, 0, timeoutMs);
  while (outcome === "ok") outcome = Atomics.wait(signal, 0, 0, timeoutMs);
}
