/** Blocks a thread until another one has replied. */

/**
 * Returns the next message of `receive`, or undefined after a timeout. The other thread posts, stores 1 in `signal[0]`,
 * and then notifies. The signal of one reply can arrive during the wait for the next, so only a message ends the wait.
 */
export function awaitReply(
  receive: () => { readonly message: unknown } | undefined,
  signal: Int32Array,
  timeoutMs: number,
): unknown {
  for (;;) {
    Atomics.store(signal, 0, 0);
    const found = receive();
    if (found !== undefined) return found.message;
    if (Atomics.wait(signal, 0, 0, timeoutMs) === "timed-out") return receive()?.message;
  }
}
