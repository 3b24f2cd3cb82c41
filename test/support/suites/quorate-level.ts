/** An ensemble as a database of abstract-level, so that its test suite judges ranges, limits and orders of lists. */
import { AbstractIterator, AbstractLevel, type AbstractIteratorOptions } from "abstract-level";
import type { EnsembleClient, Entry } from "#services/types/public-types";

type Bytes = Uint8Array;
interface Range {
  readonly gt?: Bytes;
  readonly gte?: Bytes;
  readonly lt?: Bytes;
  readonly lte?: Bytes;
  readonly reverse: boolean;
  readonly limit: number;
}

interface Written {
  readonly type: "put" | "del";
  readonly key: Bytes;
  readonly value: Bytes;
}

/** Hexadecimal digits keep the order of bytes. */
function hex(bytes: Bytes): string {
  return Buffer.from(bytes).toString("hex");
}

export class QuorateLevel extends AbstractLevel<Bytes, string, string> {
  readonly #store: EnsembleClient<Bytes>;
  /** Begins its keys: each database has its own. */
  readonly #prefix: string;

  constructor(store: EnsembleClient<Bytes>, prefix: string, options: object = {}) {
    const supports = {
      encodings: { buffer: true },
      has: true,
      seek: true,
      implicitSnapshots: false,
      permanence: false,
    };
    super(supports, options);
    this.#store = store;
    this.#prefix = prefix;
  }

  keyOf(key: Bytes): string {
    return `${this.#prefix}${hex(key)}`;
  }

  /** From the first entry of the range on, or from `target`. */
  entries({ gt, gte, lt, lte, reverse, limit }: Range, target?: Bytes): AsyncIterator<Entry<Bytes>> {
    const after = (key: Bytes): string => `${this.keyOf(key)}\u0000`;
    let start = gte !== undefined ? this.keyOf(gte) : gt !== undefined ? after(gt) : this.#prefix;
    let end = lte !== undefined ? after(lte) : lt !== undefined ? this.keyOf(lt) : `${this.#prefix}g`;
    if (target !== undefined && reverse && after(target) < end) end = after(target);
    if (target !== undefined && !reverse && this.keyOf(target) > start) start = this.keyOf(target);
    if (start >= end) return [][Symbol.iterator]() as unknown as AsyncIterator<Entry<Bytes>>;
    const options = limit === Infinity || limit < 0 ? { reverse } : { reverse, limit };
    return this.#store.list({ start, end }, options)[Symbol.asyncIterator]();
  }

  keyIn(entry: Entry<Bytes>): Bytes {
    return Buffer.from(entry.key.slice(this.#prefix.length), "hex");
  }

  async _get(key: Bytes): Promise<Bytes | undefined> {
    return (await this.#store.get(this.keyOf(key)))?.value;
  }

  async _getMany(keys: readonly Bytes[]): Promise<(Bytes | undefined)[]> {
    const found = await this.#store.getMany(keys.map((key) => this.keyOf(key)));
    return found.map((entry) => entry?.value);
  }

  async _has(key: Bytes): Promise<boolean> {
    return (await this.#store.get(this.keyOf(key))) !== undefined;
  }

  async _hasMany(keys: readonly Bytes[]): Promise<boolean[]> {
    const found = await this.#store.getMany(keys.map((key) => this.keyOf(key)));
    return found.map((entry) => entry !== undefined);
  }

  async _put(key: Bytes, value: Bytes): Promise<void> {
    await this.#store.put(this.keyOf(key), value);
  }

  async _del(key: Bytes): Promise<void> {
    await this.#store.delete(this.keyOf(key));
  }

  async _batch(operations: readonly Written[]): Promise<void> {
    for (const { type, key, value } of operations) {
      if (type === "put") await this.#store.put(this.keyOf(key), value);
      else await this.#store.delete(this.keyOf(key));
    }
  }

  async _clear(range: Range): Promise<void> {
    const entries = this.entries(range);
    for (let next = await entries.next(); next.done !== true; next = await entries.next())
      await this.#store.delete(next.value.key);
  }

  _iterator(options: AbstractIteratorOptions<Bytes, Bytes>): AbstractIterator<this, Bytes, Bytes> {
    return new Entries(this, options as unknown as Range) as unknown as AbstractIterator<this, Bytes, Bytes>;
  }
}

class Entries extends AbstractIterator<QuorateLevel, Bytes, Bytes> {
  readonly #range: Range;
  #entries: AsyncIterator<Entry<Bytes>>;

  constructor(db: QuorateLevel, range: Range) {
    super(db as never, range as never);
    this.#range = range;
    this.#entries = db.entries(range);
  }

  async _next(): Promise<[Bytes, Bytes] | undefined> {
    const { value, done } = await this.#entries.next();
    return done === true || value === undefined ? undefined : [this.#db.keyIn(value), value.value];
  }

  _seek(target: Bytes): void {
    this.#entries = this.#db.entries(this.#range, target);
  }

  get #db(): QuorateLevel {
    return this.db as unknown as QuorateLevel;
  }
}
