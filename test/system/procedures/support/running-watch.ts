/** A watch that keeps a copy of the ledger's entries from its events alone. */
import type { EnsembleClient } from "#services/types/public-types";
import { eventually } from "#test/support/cluster";
import { tick } from "./history.ts";
import { surely } from "./kinds.ts";

const prefix = "ledger/";
const sentinel = `${prefix}sentinel`;

export class RunningWatch {
  readonly #copy = new Map<string, number>();
  isSynced = false;
  /** What has ended the watch. */
  end: string | undefined;

  /** The watch runs until the client of `store` is closed. */
  constructor(store: EnsembleClient<number>) {
    this.#follow(store).then(
      () => (this.end = "no error"),
      (error: unknown) => (this.end = `${(error as { code?: string }).code}: ${String(error)}`),
    );
  }

  /** Events keep their order, so the copy is complete when it has a value that `writer` has just written. No other write may run. */
  async losses(writer: EnsembleClient<number>, silenceMs?: number): Promise<string[]> {
    const value = tick();
    await surely(() => writer.put(sentinel, value));
    const hasArrived = () => this.end !== undefined || (this.isSynced && this.#copy.get(sentinel) === value);
    if (!(await eventually("the watch delivers", hasArrived, silenceMs).catch(() => false))) return ["it is silent"];
    if (this.end !== undefined) return [`it has ended with ${this.end}`];
    const stored = new Map((await surely(() => writer.list({ prefix }).toArray())).map((one) => [one.key, one.value]));
    return [...new Set([...stored.keys(), ...this.#copy.keys()])]
      .filter((key) => stored.get(key) !== this.#copy.get(key))
      .map((key) => `it shows ${key} as ${this.#copy.get(key) ?? "absent"}, not ${stored.get(key) ?? "absent"}`);
  }

  async #follow(store: EnsembleClient<number>): Promise<void> {
    for await (const event of store.watch({ prefix }, { timeoutMs: 300_000 })) {
      if (event.type === "put") this.#copy.set(event.entry.key, event.entry.value);
      else if (event.type === "delete") this.#copy.delete(event.key);
      else this.isSynced = event.type === "synced";
      if (event.type === "reset") this.#copy.clear();
    }
  }
}
