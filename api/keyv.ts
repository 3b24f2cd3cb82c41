/** The entry `quorate/keyv`: a Keyv store for caches that several processes share. */
import { EventEmitter } from "node:events";
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleClient } from "#machines/protocol/public-types";

/**
 * Stores Keyv's entries in an ensemble. Each method rejects with the `QuorateError` of its ensemble call.
 * @example
 * const cache = new Keyv({ store: new KeyvQuorate(client.ensemble("cache")) });
 */
export class KeyvQuorate extends EventEmitter {
  /** The store claims to be etcd, because Keyv offers `iterator` only for stores with a dialect that it knows. */
  readonly opts = { dialect: "etcd", url: "quorate" };
  /** Keyv sets the namespace, and prefixes each key with it. */
  namespace: string | undefined;
  readonly #ensemble: EnsembleClient;

  /** @throws QuorateError INVALID_ARGUMENT if `ensemble` is not a result of `client.ensemble(name)`. */
  constructor(ensemble: EnsembleClient) {
    super();
    if (typeof (ensemble as Partial<typeof ensemble> | undefined)?.put !== "function")
      throw new QuorateError("INVALID_ARGUMENT", 'KeyvQuorate takes an ensemble, such as client.ensemble("cache")');
    this.#ensemble = ensemble;
  }

  /** Returns the value, or `undefined` if the key does not exist. */
  async get(key: string): Promise<unknown> {
    return (await this.#ensemble.get(key))?.value;
  }

  /** Returns the values in the order of `keys`, with `undefined` for a key that does not exist. */
  async getMany(keys: readonly string[]): Promise<unknown[]> {
    return (await this.#ensemble.getMany(keys)).map((entry) => entry?.value);
  }

  /** Stores a value. `ttl` is its time to live in milliseconds. Without a positive `ttl`, it does not expire. */
  async set(key: string, value: unknown, ttl?: number): Promise<void> {
    await this.#ensemble.put(key, value, ttl === undefined || ttl <= 0 ? {} : { ttlMs: Math.ceil(ttl) });
  }

  /** Stores the entries concurrently. The call is not atomic. */
  async setMany(
    entries: readonly { readonly key: string; readonly value: unknown; readonly ttl?: number }[],
  ): Promise<void> {
    await Promise.all(entries.map(({ key, value, ttl }) => this.set(key, value, ttl)));
  }

  /** Returns whether the key exists. */
  async has(key: string): Promise<boolean> {
    return (await this.#ensemble.get(key)) !== undefined;
  }

  /** Returns for each key whether it exists. */
  async hasMany(keys: readonly string[]): Promise<boolean[]> {
    return (await this.#ensemble.getMany(keys)).map((entry) => entry !== undefined);
  }

  /** Deletes a key, and returns whether it existed. Of concurrent calls, only the one that deletes the entry returns true. */
  async delete(key: string): Promise<boolean> {
    for (;;) {
      const entry = await this.#ensemble.get(key);
      if (entry === undefined) return false;
      try {
        await this.#ensemble.safeDelete(key, entry.version);
        return true;
      } catch (error) {
        // PRECONDITION_FAILED means that another client has written the key since the read, so the loop reads it again.
        if (!(error instanceof QuorateError && error.code === "PRECONDITION_FAILED")) throw error;
      }
    }
  }

  /** Deletes the keys, and returns whether at least one of them existed. */
  async deleteMany(keys: readonly string[]): Promise<boolean> {
    return (await Promise.all(keys.map((key) => this.delete(key)))).includes(true);
  }

  /** Deletes the entries of the namespace. Without a namespace, it deletes all entries of the ensemble. */
  async clear(): Promise<void> {
    await this.#ensemble.clear({ prefix: prefixOf(this.namespace) });
  }

  /** Yields the keys and values of a namespace in key order. */
  async *iterator(namespace?: string): AsyncGenerator<[string, unknown], void> {
    for await (const { key, value } of this.#ensemble.list({ prefix: prefixOf(namespace) })) yield [key, value];
  }
}

function prefixOf(namespace: string | undefined): string {
  return namespace === undefined || namespace === "" ? "" : `${namespace}:`;
}
