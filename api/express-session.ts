/** The entry `quorate/express-session`: a session store that all instances of a web application share. */
import { type SessionData, Store } from "express-session";
import { maxTtlMs } from "#machines/protocol/expiry";
import type { EnsembleClient } from "#machines/protocol/public-types";

type StoreCallback<T = void> = (error: unknown, result?: T) => void;

/** The time to live of a session whose cookie has no expiry date. */
const defaultTtlMs = 24 * 3600 * 1000;

/**
 * Stores Express sessions in an ensemble. Each method passes the `QuorateError` of its ensemble call to its callback.
 * @example
 * app.use(session({ store: new SessionStore(client.ensemble("sessions")), secret, resave: false, saveUninitialized: false }));
 */
export class SessionStore extends Store {
  readonly #ensemble: EnsembleClient;
  readonly #prefix: string;

  /** @param options `prefix` is prepended to each session id to form its key. Default: `session/`. */
  constructor(ensemble: EnsembleClient, { prefix = "session/" }: { readonly prefix?: string } = {}) {
    super();
    this.#ensemble = ensemble;
    this.#prefix = prefix;
  }

  /** Reads a session. The result is null if it does not exist or has expired. */
  override get(id: string, done: StoreCallback<SessionData | null>): void {
    withCallback(
      async () => ((await this.#ensemble.get(this.#prefix + id))?.value ?? null) as SessionData | null,
      done,
    );
  }

  /** Stores a session. It expires with its cookie, or after 24 hours if the cookie has no expiry date. */
  override set(id: string, session: SessionData, done?: StoreCallback): void {
    withCallback(async () => {
      // Store the session's JSON form, because express-session expects to read its cookie back in that form.
      const value = JSON.parse(JSON.stringify(session)) as unknown;
      await this.#ensemble.put(this.#prefix + id, value, { ttlMs: ttlOf(session) });
    }, done);
  }

  /** Extends the expiry of a session without rewriting it. It does not recreate a session that has expired or was destroyed. */
  override touch(id: string, session: SessionData, done?: StoreCallback): void {
    withCallback(async () => {
      await this.#ensemble.touch(this.#prefix + id, ttlOf(session)).catch((error: { code?: string }) => {
        // PRECONDITION_FAILED means that the session has expired or was destroyed.
        if (error.code !== "PRECONDITION_FAILED") throw error;
      });
    }, done);
  }

  /** Deletes a session. */
  override destroy(id: string, done?: StoreCallback): void {
    withCallback(() => this.#ensemble.delete(this.#prefix + id), done);
  }

  /** Deletes all sessions under the prefix. */
  override clear(done?: StoreCallback): void {
    withCallback(async () => void (await this.#ensemble.clear({ prefix: this.#prefix })), done);
  }

  /** Counts the sessions by listing their keys. */
  override length(done: StoreCallback<number>): void {
    const list = this.#ensemble.list({ prefix: this.#prefix }, { values: false });
    withCallback(async () => (await list.toArray()).length, done);
  }

  /** Reads all sessions. */
  override all(done: StoreCallback<SessionData[]>): void {
    const list = this.#ensemble.list({ prefix: this.#prefix });
    withCallback(async () => (await list.toArray()).map(({ value }) => value as SessionData), done);
  }
}

function ttlOf({ cookie }: SessionData): number {
  const expires = cookie.expires === undefined || cookie.expires === null ? undefined : new Date(cookie.expires);
  const leftMs = expires === undefined ? defaultTtlMs : expires.getTime() - Date.now();
  return Math.min(maxTtlMs, Math.max(1, Math.ceil(leftMs)));
}

/** Calls `done` outside the promise chain, so that an exception from the callback is not mistaken for a failure of the call. */
function withCallback<T>(call: () => Promise<T>, done: StoreCallback<T> = () => undefined): void {
  call().then(
    (result) => setImmediate(done, null, result),
    (error: unknown) => setImmediate(done, error),
  );
}
