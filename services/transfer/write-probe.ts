/**
 * Finds out whether the nodes would accept the writes of an import, without writing. A probe is an `update` with a
 * version that no entry has. The nodes check rights, sizes and features as for any write, and then refuse it for its
 * version.
 */
import { toCodedError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import type { Store } from "../client/stores.ts";
import { formatArgument } from "../rpc/arguments.ts";
import { repeat, type Timing } from "../backup/job.ts";
import type { SourceEntry } from "./source.ts";
import type { StagedEntry } from "./staged-entries.ts";

/** No leader has the epoch 0. */
const impossibleVersion = "0.0";

export class WriteProbe {
  readonly #store: Store;
  readonly #timing: Timing;
  /** The user may write all keys that begin with this. */
  #writable: string | undefined;
  #largest: StagedEntry | undefined;
  #expiring: StagedEntry | undefined;

  constructor(store: Store, timing: Timing) {
    this.#store = store;
    this.#timing = timing;
  }

  /**
   * Checks the right to write each key. Rights are granted for prefixes, so sorted keys need few probes.
   * @throws QuorateError
   */
  async add(batch: readonly StagedEntry[]): Promise<void> {
    for (const entry of batch) {
      if (entry.bytes > (this.#largest?.bytes ?? -1)) this.#largest = entry;
      if (entry.ttlMs !== undefined) this.#expiring ??= entry;
      if (this.#writable !== undefined && entry.key.startsWith(this.#writable)) continue;
      this.#writable = await this.#writablePrefixOf(entry.key).catch((cause: unknown) => refuse(entry, cause));
    }
  }

  /** Checks the largest value, and one with an expiry. @throws QuorateError */
  async finish(): Promise<void> {
    for (const entry of new Set([this.#largest, this.#expiring]))
      if (entry !== undefined) await this.#probe(entry).catch((cause: unknown) => refuse(entry, cause));
  }

  async #writablePrefixOf(key: string): Promise<string> {
    let prefix = "";
    for (const character of key) {
      prefix += character;
      try {
        await this.#probe({ key: prefix, value: null });
        break;
      } catch (error) {
        if (prefix === key || toCodedError(error).code !== "FORBIDDEN") throw error;
      }
    }
    return prefix;
  }

  async #probe({ key, value, ttlMs }: Omit<SourceEntry, "place">): Promise<void> {
    const options = { timeoutMs: this.#timing.timeoutMs, ...(ttlMs === undefined ? {} : { ttlMs }) };
    await repeat(this.#timing, async () => {
      try {
        await this.#store.update(key, impossibleVersion, value, options);
      } catch (cause) {
        const { code, message } = toCodedError(cause);
        // The outcome of a probe is never unknown, because it cannot be applied.
        if (code === "UNKNOWN_OUTCOME") throw new QuorateError("UNAVAILABLE", message, { cause });
        if (code !== "PRECONDITION_FAILED") throw cause;
      }
    });
  }
}

/** The arguments were accepted, so the code is never INVALID_ARGUMENT. */
function refuse({ key }: SourceEntry, cause: unknown): never {
  const { code, message } = toCodedError(cause);
  throw new QuorateError(
    code === "INVALID_ARGUMENT" ? "CONFIG" : code,
    `the key ${formatArgument(key)} cannot be imported: ${message}. Nothing was written`,
    { cause },
  );
}
