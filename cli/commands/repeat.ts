/** Repeats the idempotent calls of bulk commands across changes of leader. */
import { QuorateError } from "#machines/protocol/errors";

const pauseMs = 200;
const passing: ReadonlySet<string> = new Set(["UNAVAILABLE", "UNKNOWN_OUTCOME", "TIMEOUT", "NO_SUCH_ENSEMBLE"]);

/** Calls `act` until it succeeds, fails for a lasting reason, or `timeoutMs` has passed. */
export async function repeat<T>(act: () => Promise<T>, timeoutMs: number): Promise<T> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await act();
    } catch (error) {
      const isPassing = error instanceof QuorateError && passing.has(error.code);
      if (!isPassing || performance.now() > untilMs) throw error;
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
}
