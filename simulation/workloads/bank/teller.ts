/** A client that moves money with `transaction()` and `atomic()`, and makes single-key calls on the same keys. It makes one call at a time. */
import type { QuorateError } from "#common/errors";
import type { CallOptions, Entry, EntryOptions, Transaction } from "#services/types/public-types";
import type { KeyValues, SerialOperation } from "../../checkers/serializability.ts";
import type { SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { codeOf, pause } from "../stage.ts";
import { accounts, balanceIn, bankKeys, type Books, notes, noValues, valueOf, valuesOf } from "./books.ts";

/** The effect that a call has if it succeeds. */
interface Intent {
  readonly reads: KeyValues;
  readonly writes: KeyValues;
  /** The lifetime of the notes that it puts. */
  readonly ttlMs: number | undefined;
}

/** A write with one of these codes may have been applied. */
const unknownCodes: ReadonlySet<string> = new Set(["UNKNOWN_OUTCOME", "CANCELLED"]);
/** An entry must exist for at least this share of its TTL. The margin allows for clock drift. */
const minTtlShare = 0.97;
/** A transaction's function throws this after its reads. */
const declined = new Error("the transfer is declined");

export class Teller {
  readonly #client: SimulatedClient;
  readonly #books: Books;
  readonly #random: SeededRandom;
  #lastId = 0;
  /** The write that is in flight, as an operation with an unknown outcome. */
  #open: SerialOperation | null = null;

  constructor(client: SimulatedClient, books: Books, random: SeededRandom) {
    this.#client = client;
    this.#books = books;
    this.#random = random;
  }

  /** Makes random calls until `untilMs`. */
  async work(untilMs: number, meanPauseMs: number): Promise<void> {
    const calls = [
      ...[1, 2, 3].map(() => () => this.transact(this.#callOptions())),
      ...[1, 2].map(() => () => this.#commitAtomically()),
      () => this.#writeAccount(),
      () => this.#writeNotes(),
    ];
    while (this.#books.nowMs < untilMs) {
      await this.#random.pick(calls)().catch(codeOf);
      await pause(this.#client, this.#random.exponential(meanPauseMs));
    }
  }

  /** Runs a transfer as a transaction. Only its last attempt may have an effect. @returns whether it has ended without an error of Quorate. */
  async transact(options: CallOptions): Promise<boolean> {
    const keys = this.#pickKeys();
    const invokedAt = this.#books.nowMs;
    const isDeclined = this.#random.chance(0.1);
    let reads = noValues;
    let isOver = false;
    const work = async (tx: Transaction<string>): Promise<void> => {
      this.#withdraw();
      const entries = await tx.getMany(keys);
      // The call may have timed out during the reads.
      if (isOver) return;
      reads = valuesOf(entries, keys);
      if (isDeclined) throw declined;
      const intent = this.#planTransfer(reads);
      this.#begin("transaction", intent);
      addWrites(tx, intent);
    };
    const call = this.#client.ensemble.transaction(work, options).catch((error: unknown) => {
      if (error !== declined) throw error;
      this.#books.read(`${this.#client.name} declined transaction`, invokedAt, reads);
    });
    return this.#end(
      "transaction",
      call.finally(() => (isOver = true)),
    );
  }

  async #commitAtomically(): Promise<boolean> {
    const keys = this.#pickKeys();
    const entries = await Promise.all(keys.map((key) => this.#get(key)));
    const intent = this.#planTransfer(valuesOf(entries, keys));
    const atomic = this.#client.ensemble.atomic();
    for (const [index, key] of keys.entries()) atomic.check(key, entries[index]?.version);
    addWrites(atomic, intent);
    this.#begin("atomic", intent);
    return this.#end("atomic", atomic.commit(this.#callOptions()));
  }

  /** Makes a conditional single-key write that keeps the balance. */
  async #writeAccount(): Promise<boolean> {
    const { ensemble } = this.#client;
    const key = this.#random.pick(accounts);
    const entry = await this.#get(key);
    const balance = balanceIn(entry?.value);
    const value = entry !== undefined && balance === 0 ? null : valueOf(balance, this.#nextId());
    const options = this.#callOptions();
    this.#begin("single key", { reads: valuesOf([entry], [key]), writes: new Map([[key, value]]), ttlMs: undefined });
    if (value === null) return this.#end("single key", ensemble.safeDelete(key, entry?.version ?? "", options));
    return this.#end(
      "single key",
      entry === undefined ? ensemble.create(key, value, options) : ensemble.update(key, entry.version, value, options),
    );
  }

  /** Makes a blind write: a put or a delete of one note, or a commit of both. */
  #writeNotes(): Promise<boolean> {
    const { ensemble } = this.#client;
    const key = this.#random.pick(notes);
    const value = this.#random.chance(0.3) ? null : valueOf(0, this.#nextId());
    const isCommit = this.#random.chance(0.3);
    const writes = new Map((isCommit ? notes : [key]).map((one) => [one, value]));
    const intent = { reads: noValues, writes, ttlMs: this.#pickTtl() };
    const options = this.#callOptions();
    this.#begin(isCommit ? "atomic" : "single key", intent);
    if (isCommit) return this.#end("atomic", addWrites(ensemble.atomic(), intent).commit(options));
    return this.#end(
      "single key",
      value === null ? ensemble.delete(key, options) : ensemble.put(key, value, { ...options, ...lifetimeOf(intent) }),
    );
  }

  // ---------------------------------------------------------------------------------------------------------- planning

  /** Picks two to four accounts, and sometimes a note. */
  #pickKeys(): string[] {
    const keys = this.#random.shuffle(accounts).slice(0, this.#random.pick([2, 2, 2, 3, 4]));
    return this.#random.chance(0.3) ? [...keys, this.#random.pick(notes)] : keys;
  }

  /** Moves money from the first account to the second one, and sometimes closes the first. Further keys may only be read, which tests write skew. */
  #planTransfer(reads: KeyValues): Intent {
    const [from = "", to = "", ...others] = reads.keys();
    const id = this.#nextId();
    const closes = this.#random.chance(0.2);
    const amount = closes ? balanceIn(reads.get(from)) : this.#random.between(1, 1000);
    const writes = new Map([
      [from, closes ? null : valueOf(balanceIn(reads.get(from)) - amount, id)],
      [to, valueOf(balanceIn(reads.get(to)) + amount, id)],
    ]);
    for (const key of others) if (this.#random.chance(0.5)) writes.set(key, valueOf(balanceIn(reads.get(key)), id));
    return { reads, writes, ttlMs: this.#pickTtl() };
  }

  #pickTtl(): number | undefined {
    return this.#random.chance(0.5) ? this.#random.pick([100, 400, 1500]) : undefined;
  }

  #callOptions(): CallOptions {
    const timeoutMs = this.#random.pick([30, 150, 400, 1500]);
    if (!this.#random.chance(0.03)) return { timeoutMs };
    const controller = new AbortController();
    this.#client.clock.setTimer(() => controller.abort("the caller gave up"), this.#random.between(1, 30));
    return { timeoutMs, signal: controller.signal };
  }

  #nextId(): string {
    this.#lastId += 1;
    return `${this.#client.name}-${this.#lastId}`;
  }

  // --------------------------------------------------------------------------------------------------------- recording

  async #get(key: string): Promise<Entry<string> | undefined> {
    const invokedAt = this.#books.nowMs;
    const entry = await this.#client.ensemble.get(key, { timeoutMs: 400 });
    this.#books.read(`${this.#client.name} get`, invokedAt, valuesOf([entry], [key]));
    return entry;
  }

  /** Records a write with an unknown outcome, which it keeps if the run ends first. An expiration is a conditional delete that may happen. */
  #begin(call: string, { reads, writes, ttlMs }: Intent): void {
    const { history, nowMs: invokedAt } = this.#books;
    this.#open = { name: `${this.#client.name} ${call}`, invokedAt, returnedAt: Infinity, reads, writes };
    history.push(this.#open);
    for (const [key, value] of writes)
      if (ttlMs !== undefined && value !== null && notes.includes(key))
        history.push({
          name: "expiry",
          invokedAt: invokedAt + minTtlShare * ttlMs,
          returnedAt: Infinity,
          reads: new Map([[key, value]]),
          writes: new Map([[key, null]]),
        });
  }

  /** Removes the open write from the history, so any read of its values is a violation. */
  #withdraw(): SerialOperation | null {
    const open = this.#open;
    const { history } = this.#books;
    if (open !== null) history.splice(history.lastIndexOf(open), 1);
    this.#open = null;
    return open;
  }

  /** Records the outcome of the open write. @returns whether the call has succeeded. */
  async #end(name: string, call: Promise<unknown>): Promise<boolean> {
    const error = await call.then(
      () => null,
      (thrown: unknown) => thrown,
    );
    const code = error === null ? "ok" : codeOf(error);
    const open = this.#withdraw();
    this.#books.count(`${name}: ${code}`);
    if (open === null) return code === "ok";
    if (code === "ok") this.#books.history.push({ ...open, returnedAt: this.#books.nowMs });
    // A transaction also reports a conflict if it had to yield, or for an attempt before its last one.
    if (code === "PRECONDITION_FAILED" && name !== "transaction") {
      const failed = (error as QuorateError).keys ?? bankKeys;
      const failedChecks = new Map([...open.reads].filter(([key]) => failed.includes(key)));
      if (failedChecks.size === 0) this.#books.found("bank", `${open.name} has failed, but names no failed check`);
      this.#books.read(open.name, open.invokedAt, noValues, { failedChecks });
    }
    if (!unknownCodes.has(code)) return code === "ok";
    this.#books.history.push(open);
    if (this.#random.chance(0.8)) await this.#settle(open);
    return false;
  }

  /** Settles any one of the written keys, which has to decide the whole write (X4). */
  async #settle(decides: SerialOperation): Promise<void> {
    const key = this.#random.pick([...decides.writes.keys()]);
    for (let attempt = 0; attempt < 5; attempt += 1) {
      const invokedAt = this.#books.nowMs;
      const entry = await this.#client.ensemble.settle(key, { timeoutMs: 500 }).catch(codeOf);
      if (typeof entry === "string") continue;
      this.#books.count("settle: ok");
      return this.#books.read(`${this.#client.name} settle`, invokedAt, valuesOf([entry], [key]), { decides });
    }
    return undefined;
  }
}

function lifetimeOf({ ttlMs }: Intent): EntryOptions {
  return { ttlMs, keepTtl: false };
}

function addWrites<T extends Pick<Transaction<string>, "put" | "delete">>(target: T, intent: Intent): T {
  for (const [key, value] of intent.writes)
    if (value === null) target.delete(key);
    else target.put(key, value, notes.includes(key) ? lifetimeOf(intent) : {});
  return target;
}
