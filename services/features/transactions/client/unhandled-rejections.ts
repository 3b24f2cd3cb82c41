/**
 * Tells an attempt whether one of its errors has gone unhandled. Only the process knows that, because an `await` in a callback that nobody waits for
 * looks like one in a `try` block. The listener exists only between a failed call of a `tx` and the end of its attempt.
 */
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";

interface Watcher {
  readonly errors: ReadonlySet<unknown>;
  readonly notice: (error: unknown) => void;
}

const watchers = new Set<Watcher>();

/** The search follows at most this many wrapped errors. */
const maxWrapped = 10_000;

/** Returns the one of `errors` that `reason` is, wraps in `cause` or `errors`, or quotes in its message. */
function originOf(reason: unknown, errors: ReadonlySet<unknown>): unknown {
  const chain = new Set([reason]);
  for (const one of chain) {
    if (errors.has(one)) return one;
    const { cause, errors: parts } = Object(one) as { readonly cause?: unknown; readonly errors?: unknown };
    for (const inner of [cause, parts].flat()) if (chain.size < maxWrapped) chain.add(inner);
  }
  // The error of another call can have the same message.
  if ([...chain].some((one) => one instanceof QuorateError)) return undefined;
  const text: unknown = typeof reason === "string" ? reason : (reason as Error | undefined)?.message;
  return typeof text === "string" ? [...errors].find((error) => text.includes(messageOf(error))) : undefined;
}

function tellOwners(reason: unknown): void {
  for (const { errors, notice } of watchers) {
    const error = originOf(reason, errors);
    if (error !== undefined) notice(error);
  }
}

function onUnhandled(reason: unknown): void {
  tellOwners(reason);
  if (process.listenerCount("unhandledRejection") > 1) return;
  // A listener suppresses the process's own reaction, which by default is to exit. So the rejection is raised again.
  stopListening();
  void Promise.reject(reason as Error);
  // Further rejections arrive as uncaught exceptions. Without a handler for those, no attempt can be watched any more.
  if (process.listenerCount("uncaughtException") > 0) process.on("uncaughtExceptionMonitor", tellOwners);
  else for (const { errors, notice } of watchers) notice([...errors][0]);
}

function stopListening(): void {
  process.off("unhandledRejection", onUnhandled).off("uncaughtExceptionMonitor", tellOwners);
}

/**
 * Calls `notice` when one of `errors` has caused an unhandled rejection. The caller may add errors later.
 * @returns a function that ends the watch.
 */
export function watchUnhandledRejections(errors: Watcher["errors"], notice: Watcher["notice"]): () => void {
  const watcher = { errors, notice };
  stopListening();
  process.on("unhandledRejection", onUnhandled);
  watchers.add(watcher);
  return () => {
    if (watchers.delete(watcher) && watchers.size === 0) stopListening();
  };
}
