/** Waiting for a real system: pages and services take a moment until they show what they will. */

const pauseMs = 20;

/** Calls `look` until it gives null or the time is over. @returns what it gave last */
export async function poll<T>(timeoutMs: number, look: () => Promise<T | null>): Promise<T | null> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const found = await look();
    if (found === null || performance.now() >= untilMs) return found;
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** @returns whether so much time has passed */
export function timeLimit(ms: number): () => boolean {
  const untilMs = performance.now() + ms;
  return () => performance.now() >= untilMs;
}
