/** Real-time helpers for testing real systems, which need some time to show a new state. */

const pauseMs = 20;

/** Repeats `check` until it returns null or the timeout has elapsed. Returns its last result. */
export async function poll<T>(timeoutMs: number, check: () => Promise<T | null>): Promise<T | null> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const found = await check();
    if (found === null || performance.now() >= untilMs) return found;
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** Returns a function that reports whether `ms` milliseconds have passed since this call. */
export function timeLimit(ms: number): () => boolean {
  const untilMs = performance.now() + ms;
  return () => performance.now() >= untilMs;
}
