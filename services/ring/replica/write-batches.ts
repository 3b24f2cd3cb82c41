/**
 * Group commit for the ring's store: the writes of a turn are fsynced as one batch, and the turns that pass meanwhile
 * form the next one.
 */
import type { Clock } from "#protocol/ports";
import type { VnodeEntry, VnodeRead, VnodeStore, VnodeWrite } from "#protocol/ring/vnode-store";
import { DiskWatch } from "../../runtime/disk-watch.ts";
import { maxWaitingBytes } from "../../runtime/outbox.ts";

export interface DiskReports {
  stored(durationMs: number): void;
  /** Called once for each write that hangs. */
  readonly hung: (durationMs: number) => void;
}

/** An estimate of the memory that a waiting write or reply takes in addition to its content. */
const waitingOverheadBytes = 500;

interface VnodeTurn {
  /** The latest write of each record in this batch. */
  readonly writes: Map<string, VnodeWrite>;
  /** Each is called with whether the batch has become durable. */
  readonly waiting: ((isDurable: boolean) => void)[];
}

const emptyTurn = (): VnodeTurn => ({ writes: new Map(), waiting: [] });

export class WriteBatches {
  readonly #store: VnodeStore;
  readonly #clock: Clock;
  readonly #failed: (error: unknown) => void;
  readonly #reports: DiskReports | undefined;
  readonly #disk: DiskWatch;
  /** The size of the writes and replies that have begun to wait since the last batch started. */
  #waitingBytes = 0;
  #turn = emptyTurn();
  /** The batch that the store is writing. */
  #writing: VnodeTurn | null = null;
  #scheduled = false;
  #closed = false;

  constructor(store: VnodeStore, clock: Clock, failed: (error: unknown) => void, reports?: DiskReports) {
    this.#reports = reports;
    this.#disk = new DiskWatch(clock);
    this.#store = store;
    this.#clock = clock;
    this.#failed = failed;
  }

  /** See `DiskWatch.hungMs`. */
  get hungMs(): number {
    return this.#disk.hungMs;
  }

  /** Whether `maxWaitingBytes` wait for the running batch. */
  get isBacklogged(): boolean {
    return this.#writing !== null && this.#waitingBytes >= maxWaitingBytes;
  }

  /** Logs the running batch if it hangs. */
  checkDisk(): void {
    this.#disk.report(this.#reports?.hung);
  }

  /** Sees all writes, durable or not. */
  read(partition: number, key: string): VnodeRead {
    const write = this.#turn.writes.size === 0 ? undefined : this.#turn.writes.get(`${partition} ${key}`);
    if (write === undefined) return this.#store.read(partition, key);
    return write.entry === null ? { kind: "absent" } : { kind: "found", entry: write.entry };
  }

  isPending(partition: number, key: string): boolean {
    if (this.#writing === null && this.#turn.writes.size === 0) return false;
    const name = `${partition} ${key}`;
    return this.#turn.writes.has(name) || this.#writing?.writes.has(name) === true;
  }

  write(partition: number, key: string, entry: VnodeEntry | null): void {
    this.#turn.writes.set(`${partition} ${key}`, { partition, key, entry });
    this.#waitingBytes += waitingOverheadBytes + key.length + (entry?.value?.length ?? 0);
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.defer(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  /** Calls back when all writes so far are durable, or cannot become so. The callback holds `heldBytes` in memory. */
  whenDurable(callback: (isDurable: boolean) => void, heldBytes = 0): void {
    this.#waitingBytes += waitingOverheadBytes + heldBytes;
    const turn = this.#turn.writes.size > 0 ? this.#turn : this.#writing;
    if (this.#closed || turn === null) callback(!this.#closed);
    else turn.waiting.push(callback);
  }

  close(): void {
    this.#closed = true;
    for (const turn of [this.#writing, this.#turn])
      for (const callback of turn?.waiting.splice(0) ?? []) callback(false);
  }

  #flush(): void {
    const turn = this.#turn;
    this.checkDisk();
    if (this.#writing !== null || this.#closed || turn.writes.size === 0) return;
    this.#turn = emptyTurn();
    this.#writing = turn;
    this.#waitingBytes = 0;
    this.#persist(turn).then(() => {
      this.#writing = null;
      for (const callback of turn.waiting.splice(0)) callback(true);
      this.#flush();
    }, this.#failed);
  }

  /** The method is async so that a synchronous exception of the store becomes a rejection. */
  async #persist(turn: VnodeTurn): Promise<void> {
    this.#disk.began();
    try {
      await this.#store.persist([...turn.writes.values()]);
    } finally {
      const durationMs = this.#disk.ended();
      this.#reports?.stored(durationMs);
    }
  }
}
