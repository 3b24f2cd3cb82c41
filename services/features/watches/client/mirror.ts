/** `ensemble.mirror`: an in-memory copy of entries that a watch keeps up to date. */
import { QuorateError } from "#machines/protocol/errors";
import type { Clock, Log } from "#machines/protocol/ports";
import { onAbort } from "../../../rpc/abort.ts";
import { invalid } from "../../../rpc/arguments.ts";
import type { Entry, Mirror, WatchEvent } from "#machines/protocol/public-types";
import type { OpenWatch } from "./watch.ts";

/** Builds a mirror from the events of `watch`. Resolves when the copy is complete. */
export async function mirrorOf<T>(
  watch: OpenWatch<T>,
  { clock, log }: { readonly clock: Clock; readonly log?: Log | undefined },
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<Mirror<T>> {
  const entries = new Map<string, Entry<T>>();
  const listeners = new Set<(entry: Entry<T> | undefined, key: string) => void>();
  /** The keys that the watch has not delivered again since a `reset`. Those that remain at `synced` are deleted. */
  let unconfirmed = new Set<string>();
  let contactAtMs = clock.now();
  const events = watch[Symbol.asyncIterator]();
  const set = (key: string, entry: Entry<T> | undefined): void => {
    unconfirmed.delete(key);
    if (entry === undefined) entries.delete(key);
    else entries.set(key, entry);
    for (const listener of [...listeners]) {
      try {
        listener(entry, key);
      } catch (error) {
        // An exception from a listener must not stop the mirror.
        log?.write("error", "a listener of a mirror threw", { key, error: String(error) });
      }
    }
  };
  const apply = (event: WatchEvent<T>): void => {
    contactAtMs = clock.now();
    if (event.type === "put") set(event.entry.key, event.entry);
    else if (event.type === "delete") set(event.key, undefined);
    else if (event.type === "reset") unconfirmed = new Set(entries.keys());
    else for (const key of unconfirmed) set(key, undefined);
  };
  const removeAbortListener = onAbort(signal, () => void watch.close());
  const timeoutError = new QuorateError("TIMEOUT", "the mirror was not complete in time");
  const timer = clock.setTimer(() => watch.fail(timeoutError), timeoutMs);
  try {
    for (let next = await events.next(); ; next = await events.next()) {
      if (next.done === true) throw new QuorateError("CANCELLED", "the mirror was cancelled before it was complete");
      apply(next.value);
      if (next.value.type === "synced") break;
    }
  } finally {
    removeAbortListener();
    clock.clearTimer(timer);
  }
  const follow = async (): Promise<void> => {
    for (let next = await events.next(); next.done !== true; next = await events.next()) apply(next.value);
  };
  // When the watch ends, the mirror's signal aborts. The copy stays readable, and `staleMs` keeps growing.
  const ended = new AbortController();
  follow().then(
    () => ended.abort(new QuorateError("CLOSED", "the mirror was closed")),
    (error: unknown) => {
      if (!(error instanceof QuorateError && error.code === "CLOSED"))
        log?.write("warn", "a mirror has ended, and its copy gets stale", { error: String(error) });
      ended.abort(error);
    },
  );
  return {
    signal: ended.signal,
    get: (key) => entries.get(key),
    entries: () => entries.values() as IterableIterator<Entry<T>>,
    get size() {
      return entries.size;
    },
    get staleMs() {
      return clock.now() - Math.max(contactAtMs, watch.contactAtMs);
    },
    onChange: (listener) => {
      if (typeof listener !== "function") throw invalid("onChange takes a function");
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    [Symbol.asyncDispose]: () => watch.close(),
  };
}
