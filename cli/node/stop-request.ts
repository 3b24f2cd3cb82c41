import type { Parent } from "./parent.ts";

/** Resolves on SIGINT, SIGTERM or SIGHUP, or when the `quorate up` that started this process is gone. */
export function whenStopRequested(parent?: Parent): Promise<void> {
  return new Promise((resolve) => {
    // Listeners stay, so that an impatient second signal does not end the process in the middle of its last write.
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => resolve());
    parent?.onGone(() => resolve());
  });
}
