/** The keys and values of the bank workload, and the history that its clients record. */
import type { Entry } from "#services/types/public-types";
import type { KeyValues, SerialOperation } from "../../checkers/serializability.ts";
import type { Violation } from "../../checkers/verdict.ts";
import { type Cluster, homeTag, type SimulatedClient } from "../../cluster.ts";

export const bankPrefix = `${homeTag}/`;
/** An absent account has the balance 0, and a balance may be negative. So the sum of all balances is 0 in every state, the empty one included. */
export const accounts = ["a0", "a1", "a2", "a3", "a4", "a5"].map((name) => bankPrefix + name);
/** Notes hold no money, so they can expire, and be written blindly. */
export const notes = ["n0", "n1"].map((name) => bankPrefix + name);
export const bankKeys = [...accounts, ...notes];

/** A value is a balance and the id of its write. All values of one commit have the same id, and no other write has it. */
export const valueOf = (balance: number, id: string): string => `${balance}@${id}`;
export const balanceIn = (value: string | null | undefined): number => Number(value?.split("@")[0] ?? 0);
export const idIn = (value: string): string => value.split("@")[1] ?? "";

export const noValues: KeyValues = new Map();

/** Returns the value of each of `keys` among the entries, or null. */
export function valuesOf(entries: Iterable<Entry<string> | undefined>, keys: readonly string[] = bankKeys): KeyValues {
  const values = new Map<string, string | null>(keys.map((key) => [key, null]));
  for (const entry of entries) if (entry !== undefined && values.has(entry.key)) values.set(entry.key, entry.value);
  return values;
}

export class Books {
  readonly history: SerialOperation[] = [];
  /** How often each kind of call has had each outcome. */
  readonly counts: Record<string, number> = {};
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get nowMs(): number {
    return this.#cluster.nowMs;
  }

  /** The ensemble or shard that has the bank. */
  get ensemble(): string {
    return this.#cluster.home;
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** Records a read that returns now. If it includes all accounts, their sum is checked at once. */
  read(name: string, invokedAt: number, reads: KeyValues, more: Partial<SerialOperation> = {}): void {
    this.history.push({ name, invokedAt, returnedAt: this.nowMs, reads, writes: noValues, ...more });
    if (!accounts.every((key) => reads.has(key))) return;
    const sum = accounts.reduce((total, key) => total + balanceIn(reads.get(key)), 0);
    if (sum !== 0) this.found("bank", `${name} shows the sum ${sum}, not 0: ${JSON.stringify([...reads])}`);
  }

  found(judge: Violation["judge"], what: string): void {
    this.#cluster.violate({ judge, what, atMs: this.nowMs });
  }

  /** Runs a client's task in its process. An exception is a violation. */
  run(client: SimulatedClient, task: () => Promise<void>): void {
    const threw = (error: unknown): void =>
      this.found("crash", `${client.name}: ${error instanceof Error ? error.stack : String(error)}`);
    client.clock.enter(() => void task().catch(threw));
  }
}
