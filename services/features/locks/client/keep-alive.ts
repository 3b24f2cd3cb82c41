/** `keepAlive`: keeps an entry in the store through one session after another. */
import { onAbort, pause, race } from "#common/waits";
import type { Clock } from "#protocol/ports";
import { checkKey, checkOptions, invalid } from "../../../rpc/arguments.ts";
import { closed, isRetryable } from "../../../rpc/call-errors.ts";
import { asEncoded, encodeValue } from "../../../rpc/values/values.ts";
import type { EnsembleClient, Session, SessionOptions } from "../../../types/public-types.ts";
import type { LockSource } from "./calls.ts";

/** The pause before the next session. */
const reopenMs = 100;

interface KeepAlivePorts {
  readonly clock: Clock;
  readonly locks: LockSource;
  readonly maxValueBytes: number;
}

export async function keepAlive<T>(
  store: Pick<EnsembleClient<T>, "session" | "put">,
  { clock, locks, maxValueBytes }: KeepAlivePorts,
  [key, value, options]: Parameters<EnsembleClient<T>["keepAlive"]>,
): Promise<void> {
  checkKey(key);
  checkOptions(options, 1, ["ttlMs"]);
  const { signal, ttlMs, timeoutMs }: SessionOptions = options ?? {};
  if (timeoutMs !== undefined)
    throw invalid("keepAlive has no timeoutMs: it waits for the cluster until signal aborts");
  const encoded = asEncoded(encodeValue(value, maxValueBytes)) as T;
  // A loop around the call would spin if it resolved at once.
  if (locks.isClosed) throw closed();
  const isOver = (): boolean => signal?.aborted === true || locks.isClosed;
  while (!isOver()) {
    let session: Session | undefined;
    try {
      session = await store.session({ ttlMs, signal });
      await store.put(key, encoded, { session, signal });
      const lost = new Promise<void>((resolve) => onAbort(session?.signal, resolve));
      await race(lost, { clock, signal }, () => undefined);
    } catch (error) {
      if (!isOver() && !isRetryable(error)) throw error;
    } finally {
      // The end of the session also voids a write whose outcome is unknown.
      await session?.end();
    }
    if (!isOver()) await pause(clock, reopenMs, signal);
  }
}
