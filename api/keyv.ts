/**
 * The package's entry `quorate/keyv`: an ensemble as a store of Keyv, for caches that all processes share. docs/API.md describes it.
 *
 *     new Keyv({ store: new KeyvQuorate(client.ensemble("cache")) })
 */
import { EventEmitter } from "node:events";
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleClient } from "#machines/protocol/public-types";

export class KeyvQuorate extends EventEmitter {
  /** Keyv goes through the entries only of stores whose kind it knows. */
  readonly opts = { dialect: "etcd", url: "quorate" };
  /** Set by Keyv, which puts it before each key. */
  namespace: string | undefined;
  readonly #ensemble: EnsembleClient;

  constructor(ensemble: EnsembleClient) {
    super();
    if (typeof (ensemble as Partial<typeof ensemble> | undefined)?.put !== "function")
      throw new QuorateError("INVALID_ARGUMENT", 'KeyvQuorate takes an ensemble, such as client.ensemble("cache")');
    this.#ensemble = ensemble;
  }

  async get(key: string): Promise<unknown> {
    return (await this.#ensemble.get(key))?.value;
  }

  async getMany(keys: readonly string[]): Promise<unknown[]> {
    return (await this.#ensemble.getMany(keys)).map((entry) => entry?.value);
  }

  /** @param ttl milliseconds; none means that it does not expire. */
  async set(key: string, value: unknown, ttl?: number): Promise<void> {
    await this.#ensemble.put(key, value, ttl === undefined || ttl <= 0 ? {} : { ttlMs: Math.ceil(ttl) });
  }

  async setMany(
    entries: readonly { readonly key: string; readonly value: unknown; readonly ttl?: number }[],
  ): Promise<void> {
    await Promise.all(entries.map(({ key, value, ttl }) => this.set(key, value, ttl)));
  }

  async has(key: string): Promise<boolean> {
    return (await this.#ensemble.get(key)) !== undefined;
  }

  async hasMany(keys: readonly string[]): Promise<boolean[]> {
    return (await this.#ensemble.getMany(keys)).map((entry) => entry !== undefined);
  }

  /** @returns whether this call has deleted it. */
  async delete(key: string): Promise<boolean> {
    for (;;) {
      const entry = await this.#ensemble.get(key);
      if (entry === undefined) return false;
      try {
        await this.#ensemble.safeDelete(key, entry.version);
        return true;
      } catch (error) {
        // Somebody has written it meanwhile.
        if (!(error instanceof QuorateError && error.code === "PRECONDITION_FAILED")) throw error;
      }
    }
  }

  /** @returns whether one of them was there. */
  async deleteMany(keys: readonly string[]): Promise<boolean> {
    return (await Promise.all(keys.map((key) => this.delete(key)))).includes(true);
  }

  /** Deletes the entries of the namespace; without one, all of the ensemble. */
  async clear(): Promise<void> {
    await this.#ensemble.clear({ prefix: prefixOf(this.namespace) });
  }

  async *iterator(namespace?: string): AsyncGenerator<[string, unknown], void> {
    for await (const { key, value } of this.#ensemble.list({ prefix: prefixOf(namespace) })) yield [key, value];
  }
}

function prefixOf(namespace: string | undefined): string {
  return namespace === undefined || namespace === "" ? "" : `${namespace}:`;
}
