/** LMDB as an `abstract-level` database: a backend whose engine has nothing in common with LevelDB. */
import { AbstractIterator, AbstractLevel } from "abstract-level";
import { open, type RootDatabase } from "lmdb";

type Bounds = Partial<Record<"gte" | "lt", Buffer>> & { reverse: boolean };
type Operation = { type: "put" | "del"; key: Buffer; value: Buffer };

class LmdbIterator extends AbstractIterator<LmdbLevel, Buffer, Buffer> {
  readonly #entries: [Buffer, Buffer][];

  constructor(level: LmdbLevel, db: RootDatabase<Buffer, Buffer>, bounds: Bounds) {
    super(level, bounds);
    const range = db.getRange({ start: bounds.gte, end: bounds.lt });
    this.#entries = [...range.map(({ key, value }): [Buffer, Buffer] => [Buffer.from(key), Buffer.from(value)])];
    if (!bounds.reverse) this.#entries.reverse();
  }

  async _next() {
    return this.#entries.pop();
  }
}

export class LmdbLevel extends AbstractLevel<Buffer> {
  readonly #location: string;
  #db!: RootDatabase<Buffer, Buffer>;

  constructor(location: string) {
    super({ encodings: { buffer: true }, getSync: true } as never);
    this.#location = location;
  }

  async _open() {
    const options = { noSubdir: false, encoding: "binary", keyEncoding: "binary", overlappingSync: false } as const;
    this.#db = open({ path: this.#location, ...options });
  }

  _close() {
    return this.#db.close();
  }

  _getSync(key: Buffer) {
    return this.#db.getBinary(key);
  }

  /** A transaction of LMDB is atomic, and synced when it commits. */
  async _batch(operations: Operation[]) {
    this.#db.transactionSync(() => {
      for (const { type, key, value } of operations) {
        if (type === "put") this.#db.putSync(key, value);
        else this.#db.removeSync(key);
      }
    });
  }

  _iterator(bounds: Bounds) {
    return new LmdbIterator(this, this.#db, bounds);
  }
}
