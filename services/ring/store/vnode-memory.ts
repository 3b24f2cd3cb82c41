/** Stores vnodes in memory, for diskless nodes, tests and the simulator. A `VnodeDisk` survives a simulated crash. */
import { QuorateError } from "#common/errors";
import {
  comparePositions,
  maxPageBytes,
  type VnodeEntry,
  type VnodePage,
  type VnodePosition,
  type VnodeRead,
  type VnodeStore,
  type VnodeWrite,
} from "#protocol/ring/vnode-store";
import { PendingWrites } from "./vnode-pending.ts";

/** The durable entries, keyed by `PendingWrites.name`. */
export type VnodeDisk = Map<string, VnodeEntry>;

export interface MemoryVnodeOptions {
  readonly disk?: VnodeDisk;
  /**
   * Schedules `write` for the time when the simulated disk completes it. The function must not run `write` after a
   * simulated crash.
   */
  readonly defer?: (write: () => void) => void;
}

async function later(write: () => void): Promise<void> {
  await Promise.resolve();
  write();
}

export class MemoryVnodeStore implements VnodeStore {
  readonly #disk: VnodeDisk;
  readonly #defer: (write: () => void) => void;
  readonly #pending = new PendingWrites();
  #tail: Promise<void> = Promise.resolve();
  #open = false;
  /** The positions of the durable entries, in order. */
  #order: VnodePosition[] = [];

  constructor({ disk = new Map(), defer = (write) => void later(write) }: MemoryVnodeOptions = {}) {
    this.#disk = disk;
    this.#defer = defer;
  }

  async open(): Promise<void> {
    this.#pending.clear();
    this.#tail = Promise.resolve();
    this.#open = true;
    this.#order = [...this.#disk.keys()].map(PendingWrites.position).sort(comparePositions);
  }

  read(partition: number, key: string): VnodeRead {
    this.#requireOpen();
    const pending = this.#pending.read(partition, key);
    if (pending !== undefined) return pending;
    const entry = this.#disk.get(PendingWrites.name(partition, key));
    return entry === undefined ? { kind: "absent" } : { kind: "found", entry };
  }

  async persist(writes: readonly VnodeWrite[]): Promise<void> {
    this.#requireOpen();
    this.#pending.add(writes);
    const done = this.#tail.then(() => new Promise<void>((resolve) => this.#defer(() => resolve(this.#write(writes)))));
    this.#tail = done;
    await done;
    this.#pending.markDurable(writes);
  }

  async scan(after: VnodePosition, end: number, limit: number): Promise<VnodePage> {
    this.#requireOpen();
    const records: VnodeWrite[] = [];
    for (let at = this.#indexAfter(after), size = 0; ; at += 1) {
      const { partition = end, key = "" } = this.#order[at] ?? {};
      if (partition >= end || records.length === limit || size > maxPageBytes)
        return { records, isLast: partition >= end };
      const entry = this.#disk.get(PendingWrites.name(partition, key)) ?? null;
      records.push({ partition, key, entry });
      size += key.length + (entry?.value?.length ?? 0);
    }
  }

  async close(): Promise<void> {
    if (!this.#open) return;
    this.#open = false;
    await this.#tail;
  }

  #write(writes: readonly VnodeWrite[]): void {
    for (const { partition, key, entry } of writes) {
      const name = PendingWrites.name(partition, key);
      if (this.#disk.has(name) === (entry === null)) {
        const at = this.#indexAfter({ partition, key });
        if (entry === null) this.#order.splice(at - 1, 1);
        else this.#order.splice(at, 0, { partition, key });
      }
      if (entry === null) this.#disk.delete(name);
      else this.#disk.set(name, entry);
    }
  }

  #indexAfter(position: VnodePosition): number {
    let low = 0;
    for (let high = this.#order.length; low < high;) {
      const middle = (low + high) >> 1;
      if (comparePositions(this.#order[middle] as VnodePosition, position) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #requireOpen(): void {
    if (!this.#open) throw new QuorateError("CLOSED", "the vnodes' store is not open");
  }
}
