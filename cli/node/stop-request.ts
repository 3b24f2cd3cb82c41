import type { Parent } from "./parent.ts";

/** A stop takes seconds, unless a disk hangs. */
export const stopTimeoutMs = 60_000;

/**
 * Kills this process `stopTimeoutMs` after `stopped`, which the store survives like any crash. `process.exit` would wait
 * for the thread that the disk blocks.
 * @returns the function to call when the stop has ended.
 */
export function killIfStuck(stopped: Promise<void>, announce: () => void): () => void {
  let timer: NodeJS.Timeout | undefined;
  let hasEnded = false;
  const kill = (): void => {
    announce();
    process.kill(process.pid, "SIGKILL");
  };
  void stopped.then(() => (timer = hasEnded ? undefined : setTimeout(kill, stopTimeoutMs)));
  return () => {
    hasEnded = true;
    clearTimeout(timer);
  };
}

/**
 * Resolves on SIGINT, SIGTERM or SIGHUP, or when the `quorate up` that started this process is gone.
 * @param onRequest gets the reason of each request.
 */
export function whenStopRequested(parent?: Parent, onRequest?: (reason: string) => void): Promise<void> {
  return new Promise((resolve) => {
    const request = (reason: string): void => {
      onRequest?.(reason);
      resolve();
    };
    // Listeners stay, so that an impatient second signal does not end the process in the middle of its last write.
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => request(signal));
    parent?.onGone(() => request("quorate up has ended"));
  });
}
