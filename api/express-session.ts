/**
 * The package's entry `quorate/express-session`: sessions of a web application that all its instances share. docs/API.md describes it.
 *
 *     app.use(session({ store: new SessionStore(client.ensemble("sessions")), ... }))
 */
import { type SessionData, Store } from "express-session";
import { maxTtlMs } from "#machines/protocol/expiry";
import type { EnsembleClient } from "#machines/protocol/public-types";

type StoreCallback<T = void> = (error: unknown, result?: T) => void;

/** Of sessions whose cookie ends with the browser. */
const defaultTtlMs = 24 * 3600 * 1000;

export class SessionStore extends Store {
  readonly #ensemble: EnsembleClient;
  readonly #prefix: string;

  /** @param options `prefix` begins the keys of the sessions; default `session/`. */
  constructor(ensemble: EnsembleClient, { prefix = "session/" }: { readonly prefix?: string } = {}) {
    super();
    this.#ensemble = ensemble;
    this.#prefix = prefix;
  }

  override get(id: string, done: StoreCallback<SessionData | null>): void {
    withCallback(
      async () => ((await this.#ensemble.get(this.#prefix + id))?.value ?? null) as SessionData | null,
      done,
    );
  }

  override set(id: string, session: SessionData, done?: StoreCallback): void {
    withCallback(async () => {
      // express-session expects the JSON form of its cookie back.
      const value = JSON.parse(JSON.stringify(session)) as unknown;
      await this.#ensemble.put(this.#prefix + id, value, { ttlMs: ttlOf(session) });
    }, done);
  }

  /** The session was used: it lives on for its whole time. */
  override touch(id: string, session: SessionData, done?: StoreCallback): void {
    withCallback(async () => {
      await this.#ensemble.touch(this.#prefix + id, ttlOf(session)).catch((error: { code?: string }) => {
        // It has ended meanwhile.
        if (error.code !== "PRECONDITION_FAILED") throw error;
      });
    }, done);
  }

  override destroy(id: string, done?: StoreCallback): void {
    withCallback(() => this.#ensemble.delete(this.#prefix + id), done);
  }

  override clear(done?: StoreCallback): void {
    withCallback(async () => void (await this.#ensemble.clear({ prefix: this.#prefix })), done);
  }

  override length(done: StoreCallback<number>): void {
    const list = this.#ensemble.list({ prefix: this.#prefix }, { values: false });
    withCallback(async () => (await list.toArray()).length, done);
  }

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

/** What the callback throws is its own, and no answer to the call. */
function withCallback<T>(call: () => Promise<T>, done: StoreCallback<T> = () => undefined): void {
  call().then(
    (result) => setImmediate(done, null, result),
    (error: unknown) => setImmediate(done, error),
  );
}
