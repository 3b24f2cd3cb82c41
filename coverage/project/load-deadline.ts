/** Ends the wait for a module whose top-level `await` never settles. */
import { QuorateError } from "#common/errors";

const maxSeconds = 30;

/**
 * The seconds are counted as ticks, so the time in which a large project is compiled synchronously does not count.
 * @throws QuorateError CONFIG if `loading` has not settled in time.
 */
export function loadedInTime<T>(file: string, loading: Promise<T>): Promise<T> {
  return new Promise((done, fail) => {
    let seconds = 0;
    const timer = setInterval(() => {
      seconds += 1;
      if (seconds < maxSeconds) return;
      clearInterval(timer);
      const cause = "it, or one of its imports, waits at a top-level await";
      const advice = "Export the machine from a file that only declares it";
      fail(new QuorateError("CONFIG", `${file} has not finished loading after ${maxSeconds} s: ${cause}. ${advice}`));
    }, 1000);
    // If nothing else keeps the process alive, the command reports that at once.
    timer.unref();
    void loading.then(done, fail).finally(() => clearInterval(timer));
  });
}
