/** A client that reads the whole bank in every way that must not show half a commit (X5): transaction, list, snapshot, mirror and watch. */
import type { Entry, Mirror } from "#services/types/public-types";
import type { KeyValues } from "../../checkers/serializability.ts";
import type { SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { codeOf, pause } from "../stage.ts";
import { bankKeys, bankPrefix, type Books, idIn, valuesOf } from "./books.ts";

const selector = { prefix: bankPrefix };

export class Auditor {
  readonly #client: SimulatedClient;
  readonly #books: Books;
  readonly #random: SeededRandom;
  #mirror: Mirror<string> | null = null;

  constructor(client: SimulatedClient, books: Books, random: SeededRandom) {
    this.#client = client;
    this.#books = books;
    this.#random = random;
  }

  /** The values in the open mirror, or null while there is none. */
  get mirrored(): KeyValues | null {
    return this.#mirror && valuesOf(this.#mirror.entries());
  }

  /** Reads the bank again and again until `untilMs`. */
  async audit(untilMs: number): Promise<void> {
    const calls = [() => this.readAll(500), () => this.#list(), () => this.#list(), () => this.#snapshot()];
    while (this.#books.nowMs < untilMs) {
      await this.#random.pick<() => Promise<unknown>>(calls)().catch(codeOf);
      await pause(this.#client, this.#random.exponential(120));
    }
  }

  /** Reads all keys in a transaction without writes. */
  async readAll(timeoutMs: number): Promise<KeyValues> {
    const invokedAt = this.#books.nowMs;
    const values = valuesOf(await this.#client.ensemble.transaction((tx) => tx.getMany(bankKeys), { timeoutMs }));
    this.#record("read-only transaction", invokedAt, values);
    return values;
  }

  /** Keeps a mirror open, and replaces it now and then until `untilMs`. A mirror may be stale, but it must show a state that the bank has had. */
  async mirror(untilMs: number): Promise<void> {
    for (;;) {
      const invokedAt = this.#books.nowMs;
      const mirror = await this.#client.ensemble.mirror(selector, { timeoutMs: 3000 }).catch(codeOf);
      if (typeof mirror === "string") continue;
      let shown = "";
      const inspect = (): void => {
        const values = valuesOf(mirror.entries());
        const text = [...values.values()].join();
        if (text !== shown) this.#record("mirror", invokedAt, values);
        shown = text;
      };
      this.#mirror = mirror;
      inspect();
      mirror.onChange(inspect);
      await pause(this.#client, this.#random.pick([100, 3000, 8000]));
      if (this.#books.nowMs >= untilMs) return;
      this.#mirror = null;
      await mirror[Symbol.asyncDispose]();
    }
  }

  /** Checks that a synced watch of every change delivers no other put between the puts of one commit. A delete does not name its commit. */
  async watch(): Promise<void> {
    const ended = new Set<string>();
    let current = "";
    let isSynced = false;
    for await (const event of this.#client.ensemble.watch(selector, { changes: "every" })) {
      if (event.type === "reset" || event.type === "synced") {
        [current, isSynced] = ["", event.type === "synced"];
        ended.clear();
      }
      if (event.type !== "put" || !isSynced) continue;
      const id = idIn(event.entry.value);
      this.#books.count("watched put");
      if (ended.has(id))
        this.#books.found("watches", `${this.#client.name}: a put of ${current} splits the commit ${id}`);
      if (id !== current) ended.add(current);
      current = id;
    }
  }

  async #snapshot(): Promise<void> {
    const invokedAt = this.#books.nowMs;
    const { entries } = await this.#client.api.ensemble<string>(this.#books.ensemble).snapshot({ timeoutMs: 500 });
    this.#record("snapshot", invokedAt, valuesOf(entries));
  }

  /**
   * A listing may consist of several pages, and only a page is atomic. The entries of one page arrive at the same virtual time. An absent key counts
   * for a page if it lies between two of its entries, or after the entries with which the listing ends.
   */
  async #list(): Promise<void> {
    const invokedAt = this.#books.nowMs;
    const reverse = this.#random.chance(0.3);
    const order = reverse ? bankKeys.toReversed() : bankKeys;
    const pages = new Map<number, Entry<string>[]>();
    for await (const entry of this.#client.ensemble.list(selector, { reverse, timeoutMs: 500 }))
      pages.set(this.#books.nowMs, [...(pages.get(this.#books.nowMs) ?? []), entry]);
    for (const [atMs, entries] of pages) {
      const from = order.indexOf(entries[0]?.key ?? "");
      const to = atMs === this.#books.nowMs ? order.length : order.indexOf(entries.at(-1)?.key ?? "") + 1;
      this.#record("page", invokedAt, valuesOf(entries, order.slice(from, to)));
    }
  }

  #record(call: string, invokedAt: number, values: KeyValues): void {
    this.#books.count(call);
    this.#books.read(`${this.#client.name} ${call}`, invokedAt, values);
  }
}
