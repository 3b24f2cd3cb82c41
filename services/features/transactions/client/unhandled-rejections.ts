/**
 * Tells an attempt whether a rejection has gone unhandled. Only the process knows that, because an `await` in a callback that nobody waits for
 * looks like one in a `try` block. The listener exists only between a failed call of a `tx` and the end of its attempt.
 */
const watchers = new Set<() => void>();

function onUnhandled(reason: unknown): void {
  for (const notice of watchers) notice();
  watchers.clear();
  process.off("unhandledRejection", onUnhandled);
  // A listener suppresses the process's own reaction, which by default is to exit. So the rejection is raised again.
  if (process.listenerCount("unhandledRejection") === 0) void Promise.reject(reason as Error);
}

/** Calls `notice` at the next unhandled rejection of the process. @returns a function that ends the watch. */
export function watchUnhandledRejections(notice: () => void): () => void {
  if (watchers.size === 0) process.on("unhandledRejection", onUnhandled);
  watchers.add(notice);
  return () => {
    if (watchers.delete(notice) && watchers.size === 0) process.off("unhandledRejection", onUnhandled);
  };
}
