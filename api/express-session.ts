/** The entry `quorate/express-session`: a session store that all instances of a web application share. */
import "./wiring/text-globals.ts";
import { setImmediate } from "node:timers";
import { type SessionData, Store } from "express-session";
import type { QuorateError } from "#common/errors";
import { maxTtlMs } from "#protocol/operations/expiry";
import type { EnsembleClient, Entry, Keyspace } from "#services/types/public-types";

export type StoreCallback<T = void> = (error: unknown, result?: T) => void;

/** The time to live of a session whose cookie has no expiry date. */
const defaultTtlMs = 24 * 3600 * 1000;
/** Expiry dates that differ by less than this count as the same. */
const toleranceMs = 1000;

/** A session as `JSON.parse` returns it, which is the form in which express-session expects to read it back. */
interface StoredSession {
  cookie?: { expires?: unknown } | null | undefined;
}

/**
 * Stores Express sessions in an ensemble. Each method passes the `QuorateError` of its ensemble call to its callback.
 * @example
 * app.use(session({ store: new SessionStore(client.ensemble("sessions")), secret, resave: false, saveUninitialized: false }));
 */
export class SessionStore extends Store {
  readonly #ensemble: EnsembleClient | Keyspace;
  readonly #prefix: string;

  /** @param options `prefix` is prepended to each session id to form its key. Default: `session/`. */
  constructor(
    ensemble: EnsembleClient | Keyspace,
    { prefix = "session/" }: { readonly prefix?: string | undefined } = {},
  ) {
    super();
    this.#ensemble = ensemble;
    this.#prefix = prefix;
  }

  /** Reads a session. The result is null if it does not exist or has expired. */
  override get(id: string, done: StoreCallback<SessionData | null>): void {
    withCallback(async () => {
      const entry = await this.#ensemble.get(this.#prefix + id);
      return (liveSessionIn(entry) as SessionData | undefined) ?? null;
    }, done);
  }

  /** Stores a session. It expires with its cookie, or after 24 hours if the cookie has no expiry date. */
  override set(id: string, session: SessionData, done?: StoreCallback): void {
    withCallback(() => this.#write(this.#prefix + id, jsonFormOf(session)), done);
  }

  /**
   * Replaces the cookie of a stored session, and with it the expiry. It never overwrites the data of a concurrent `set`, and does not recreate a
   * session that has expired or was destroyed.
   */
  override touch(id: string, session: SessionData, done?: StoreCallback): void {
    withCallback(() => this.#touch(this.#prefix + id, jsonFormOf({ cookie: session.cookie })), done);
  }

  async #touch(key: string, { cookie }: StoredSession): Promise<void> {
    for (let hasLost = false; ; hasLost = true) {
      const entry = await this.#ensemble.get(key);
      const stored = liveSessionIn(entry);
      if (entry === undefined || stored === undefined) return;
      // The parallel requests of one page all touch the session. One of them has done the work of the others.
      if (hasLost && Math.abs(ttlOf(stored) - ttlOf({ cookie })) < toleranceMs) return;
      try {
        const ttlMs = ttlOf(stored);
        if (JSON.stringify(stored.cookie) === JSON.stringify(cookie) && ttlMs > 0)
          return await this.#ensemble.touch(key, ttlMs);
        return await this.#write(key, { ...stored, cookie }, entry.version);
      } catch (error) {
        if (!hasCode(error, "PRECONDITION_FAILED")) throw error;
      }
    }
  }

  /** Stores a session, or deletes it if its cookie has expired. With `version`, it does so only if the entry still has that version. */
  async #write(key: string, session: StoredSession, version?: string): Promise<void> {
    const ensemble = this.#ensemble;
    const ttlMs = ttlOf(session);
    if (ttlMs <= 0) return version === undefined ? ensemble.delete(key) : ensemble.safeDelete(key, version);
    const write = (value: unknown): Promise<Entry<unknown>> =>
      version === undefined ? ensemble.put(key, value, { ttlMs }) : ensemble.update(key, version, value, { ttlMs });
    return void (await write(session).catch((error: unknown) => {
      // JSON can hold what a value cannot, such as half a surrogate pair from a truncated user name. Such a session is stored as JSON text.
      if (hasCode(error, "INVALID_ARGUMENT")) return write(JSON.stringify(session));
      throw error;
    }));
  }

  /** Deletes a session. */
  override destroy(id: string, done?: StoreCallback): void {
    withCallback(() => this.#ensemble.delete(this.#prefix + id), done);
  }

  /** Deletes all sessions under the prefix. */
  override clear(done?: StoreCallback): void {
    withCallback(async () => void (await this.#ensemble.clear({ prefix: this.#prefix })), done);
  }

  /** Counts the sessions that have not expired. It reads all of them. */
  override length(done: StoreCallback<number>): void {
    withCallback(async () => {
      let count = 0;
      for await (const entry of this.#ensemble.list({ prefix: this.#prefix }))
        if (liveSessionIn(entry) !== undefined) count += 1;
      return count;
    }, done);
  }

  /** Reads all sessions that have not expired. */
  override all(done: StoreCallback<SessionData[]>): void {
    withCallback(async () => {
      const entries = await this.#ensemble.list({ prefix: this.#prefix }).toArray();
      return entries.flatMap((entry) => liveSessionIn(entry) ?? []) as SessionData[];
    }, done);
  }
}

function jsonFormOf(session: object): StoredSession {
  return JSON.parse(JSON.stringify(session)) as StoredSession;
}

/** Returns the entry's session, unless its cookie has expired. The entry can outlive the cookie, because its time to live is only a minimum. */
function liveSessionIn(entry: Entry<unknown> | undefined): StoredSession | undefined {
  if (entry === undefined) return undefined;
  const session = (typeof entry.value === "string" ? JSON.parse(entry.value) : entry.value) as StoredSession;
  return ttlOf(session) > 0 ? session : undefined;
}

/** Returns the milliseconds until the cookie expires. A cookie for the browser's session has null or false as `expires`. */
function ttlOf({ cookie }: StoredSession): number {
  const expiresAtMs = cookie?.expires ? new Date(cookie.expires as string).getTime() : NaN;
  return Number.isNaN(expiresAtMs) ? defaultTtlMs : Math.min(maxTtlMs, expiresAtMs - Date.now());
}

function hasCode(error: unknown, code: QuorateError["code"]): boolean {
  return (error as Partial<QuorateError> | undefined)?.code === code;
}

/** Passes the outcome of `call` to `done`. It waits for no timer, because the application's tests may have replaced the timers with fakes. */
function withCallback<T>(call: () => Promise<T>, done: StoreCallback<T> = () => undefined): void {
  call()
    .then(
      (result) => void done(null, result),
      (error: unknown) => void done(error),
    )
    .catch(throwUncaught);
}

/** An exception from a callback is an uncaught exception, as with other stores, and neither a failure of the call nor an unhandled rejection. */
function throwUncaught(error: unknown): void {
  setImmediate(() => {
    throw error;
  });
}
