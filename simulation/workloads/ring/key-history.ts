/** Clients that write, delete and read keys of the ring, one write of a key at a time, and the checker for lost and returned keys. */
import { QuorateError } from "#common/errors";
import type { Ring } from "#services/types/public-types";
import type { Cluster, SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { absent, mayStandFor, type RingWrite, watchStamps } from "./judge.ts";

const callMs = 1000;

/** Calls are frequent for `livelyMs` after a burst, and rare during the long waits between events. That halves the cost of a seed. */
const livelyMs = 700;
const quietMeanMs = 300;
const maxUsed = 16;

export class KeyHistory {
  readonly keys: readonly string[];
  readonly counts = { acknowledged: 0, unknown: 0, reads: 0, failedReads: 0 };
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #clients: readonly SimulatedClient[];
  readonly #writes = new Map<string, RingWrite[]>();
  /** At least a third of the keys is never touched again, so that only handoff can move or heal them. */
  readonly #used: readonly string[];
  #livelyUntilMs = 0;
  #open = 0;
  #isRunning = false;

  constructor(cluster: Cluster, keys: number, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
    this.keys = Array.from({ length: keys }, (_, index) => `k${index}`);
    this.#used = this.keys.slice(0, Math.min(maxUsed, Math.ceil((2 * keys) / 3)));
    this.#clients = ["r1", "r2", "r3"].map((name) => cluster.client(name, callMs));
    watchStamps(cluster, (key) => this.#writes.get(key)?.at(-1));
  }

  /** The history begins before the schedule, so it has the time since the first node started. */
  get nowMs(): number {
    return this.#cluster.time.nowUs / 1000;
  }

  get isIdle(): boolean {
    return this.#open === 0;
  }

  /** Every eighth key has five replicas, so that one partition holds keys with different owners. */
  replicasOf(key: string): number {
    return Number(key.slice(1)) % 8 === 7 ? 5 : 3;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  writesOf(key: string): readonly RingWrite[] {
    return this.#writes.get(key) ?? [];
  }

  writeAll(): void {
    for (const key of this.keys) this.#write(key, false);
  }

  /** Writes or reads all keys that are in use at once, for the short moments in which a fault can show. */
  burst(kind: "write" | "read"): void {
    this.#livelyUntilMs = this.nowMs + livelyMs;
    for (const key of this.#used)
      if (kind === "read") this.#read(key);
      else this.#write(key, this.#random.chance(0.3));
  }

  start(meanMs: number): void {
    const next = (): void => {
      if (!this.#isRunning) return;
      const key = this.#random.pick(this.#used);
      if (this.#random.chance(0.6)) this.#read(key);
      else this.#write(key, this.#random.chance(0.3));
      const isLively = this.nowMs < this.#livelyUntilMs;
      this.#cluster.time.after(this.#random.exponential(isLively ? meanMs : quietMeanMs) * 1000, next);
    };
    this.#isRunning = true;
    next();
  }

  stop(): void {
    this.#isRunning = false;
  }

  /** Checks a value that was seen between `sinceMs` and now: it must be the last acknowledged write's, or that of a write which may have followed. */
  judge(key: string, value: string, sinceMs: number, where: string): void {
    const writes = this.#writes.get(key) ?? [];
    const last = writes.findLast((write) => write.isAcknowledged && write.returnedAt <= sinceMs);
    if (last === undefined) return;
    if (writes.some((write) => write.value === value && mayStandFor(write, last))) return;
    this.#cluster.violate({
      judge: last.value === absent ? "ring-returned" : "ring-lost",
      what: `${where} has ${value} for ${key}, but ${last.value} was acknowledged at ${last.returnedAt.toFixed(1)} ms`,
      atMs: this.#cluster.nowMs,
    });
  }

  #write(key: string, isDelete: boolean): void {
    const writes = this.#writes.get(key) ?? [];
    if (writes.at(-1)?.returnedAt === Infinity) return;
    const value = isDelete ? absent : `${key}.${writes.length}`;
    const write: RingWrite = {
      key,
      value,
      invokedAt: this.nowMs,
      returnedAt: Infinity,
      isAcknowledged: false,
    };
    this.#writes.set(key, [...writes, write]);
    this.#call(
      key,
      (ring) => (isDelete ? ring.delete(key) : ring.put(key, value)),
      (isOk, code) => {
        write.isRefused = !isOk && code !== "UNKNOWN_OUTCOME";
        write.returnedAt = this.nowMs;
        write.isAcknowledged = isOk;
        this.counts[isOk ? "acknowledged" : "unknown"] += 1;
      },
    );
  }

  #read(key: string): void {
    const sinceMs = this.nowMs;
    this.#call(
      key,
      async (ring) =>
        this.judge(key, (await ring.read(key)) ?? absent, sinceMs, `a read from ${sinceMs.toFixed(1)} ms`),
      (isOk) => void (this.counts[isOk ? "reads" : "failedReads"] += 1),
    );
  }

  #call(
    key: string,
    call: (ring: Ring<string>) => Promise<unknown>,
    ended: (isOk: boolean, code?: string) => void,
  ): void {
    const { api, clock } = this.#random.pick(this.#clients);
    const end = (isOk: boolean, code?: string): void => {
      this.#open -= 1;
      ended(isOk, code);
    };
    this.#open += 1;
    clock.enter(() => {
      call(api.ring("bucket", { n: this.replicasOf(key) })).then(
        () => end(true),
        (error: unknown) => {
          if (!(error instanceof QuorateError) || error.code === "INVALID_ARGUMENT")
            this.#cluster.violate({ judge: "crash", what: String(error), atMs: this.#cluster.nowMs });
          end(false, (error as QuorateError).code);
        },
      );
    });
  }
}
