/**
 * The workload `ring`: quorum requests under faults. Writers take turns on each key and wait for their replies, and readers read at
 * any time. One node at a time is down, paused or cut off.
 */
import { QuorateError } from "#common/errors";
import type { Ring, VnodeAnswer } from "#services/types/public-types";
import type { Cluster, SimulatedClient } from "../../cluster.ts";
import { type FaultKind, warmUpMs } from "../../faults.ts";
import type { Setup } from "../../plan.ts";
import type { SeededRandom } from "../../random.ts";
import { drawWeather, nodeNamesOf } from "../draws.ts";
import type { Stage } from "../stage.ts";
import { Waits } from "../waits.ts";
import type { DrawnFault, Workload, WorkloadKind } from "../workload.ts";
import { CommandsAndKeys } from "./commands-and-keys.ts";
import { absent, explainRingFault, judgeReads, type RingRead, type RingWrite, watchStamps } from "./judge.ts";

type RingCounts = NonNullable<Setup["quorums"]>;

const clients = 4;
const callMs = 1500;

export const ring: WorkloadKind = {
  brings: ["crash", "restart", "pause", "suspend", "isolate"],
  tolerates: [],
  shape: (random, { nodes }) => ({
    hasRing: true,
    firstMembers: nodeNamesOf(nodes),
    quorums: drawCounts(nodes, random),
    settings: { ringPartitions: 64, ringPingMs: random.pick([100, 500]) },
    network: drawWeather(random, 3000),
  }),
  plan: planFaults,
  create: (stage) => new RingWorkload(stage),
};

/** Draws n, r and w. If a request needs all N replies, it requires primaries, because a fallback could replace one. */
function drawCounts(nodes: number, random: SeededRandom): RingCounts {
  const n = random.pick(nodes === 5 ? [3, 5] : [3]);
  const w = random.pick([1, 2, 2, n - 1, n]);
  const r = random.between(n - w + 1, n);
  return { n, r, w, ...(r === n && { pr: r }), ...(w === n && { pw: w }) };
}

/** Plans faults for one node at a time. A paused node has resumed before the next fault begins. */
function planFaults(random: SeededRandom, kinds: readonly FaultKind[], { nodes, endMs }: Setup): DrawnFault[] {
  const faults: DrawnFault[] = [];
  for (let atMs = warmUpMs; ;) {
    atMs += Math.ceil(random.exponential(random.pick([50, 1500])));
    if (atMs >= endMs) return faults;
    const kind = random.pick(kinds);
    const forMs = Math.min(endMs - atMs, random.between(20, 3000));
    const amount = kind === "crash" ? 100 : kind === "isolate" ? random.below(2) : 0;
    faults.push({ kind, atMs, forMs, nodes: [random.pick(nodeNamesOf(nodes))], amount });
    atMs += forMs;
  }
}

class RingWorkload implements Workload {
  readonly writes: RingWrite[] = [];
  readonly reads: RingRead[] = [];
  failedReads = 0;
  fallbackReplies = 0;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #clients: { readonly client: SimulatedClient; readonly bucket: Ring<string> }[];
  readonly #keys: readonly string[];
  /**
   * Whether several clients may write a key in turns. If W is more than half of N, two consecutive writes share a
   * vnode, which reports the first one's stamp to the second. Otherwise another client may write the key only after
   * reading it.
   */
  readonly #takeTurns: boolean;
  readonly #endMs: number;
  readonly #others: CommandsAndKeys;
  #value = 0;

  constructor(stage: Stage) {
    const { cluster, setup } = stage;
    const random = stage.random("ring/workload");
    const counts = setup.quorums ?? { n: 3, r: 2, w: 2 };
    this.#endMs = setup.endMs;
    this.#cluster = cluster;
    this.#random = random;
    this.#takeTurns = counts.w * 2 > counts.n;
    this.#keys = Array.from({ length: random.between(1, 6) }, (_, index) => `k${index}`);
    this.#clients = Array.from({ length: clients }, (_, index) => {
      const client = cluster.client(`r${index + 1}`, callMs);
      return { client, bucket: client.api.ring<string>("bucket", counts) };
    });
    this.#others = new CommandsAndKeys(cluster, stage.random("ring/commands"), {
      keys: this.#keys,
      nowMs: () => cluster.nowMs,
      writesOf: (key) => this.writes.filter((write) => write.key === key),
      countsOf: () => counts,
    });
  }

  get counts(): Readonly<Record<string, number>> {
    const { writes, reads, failedReads, fallbackReplies } = this;
    const acknowledged = writes.filter(({ isAcknowledged }) => isAcknowledged).length;
    return {
      acknowledged,
      unknown: writes.length - acknowledged,
      reads: reads.length,
      failedReads,
      fallbackReplies,
      ...this.#others.counts,
    };
  }

  setUp(): Promise<void> {
    const cluster = this.#cluster;
    return new Waits(cluster, "ring").until("the ring starts", () =>
      cluster.present.every((name) => cluster.node(name)?.status().ring?.state === "settled"),
    );
  }

  finish(): Promise<void> {
    return this.#cluster.runUntil(this.#endMs + callMs);
  }

  judge(): number {
    for (const fault of judgeReads(this.writes, this.reads))
      this.#cluster.violate({ judge: "ring", what: explainRingFault(fault), atMs: fault.read.returnedAt });
    this.#others.judge();
    return 0;
  }

  begin(): void {
    const untilMs = this.#endMs;
    watchStamps(this.#cluster, (key) => this.writes.findLast((write) => write.key === key));
    this.#others.start(() => this.#cluster.nowMs < untilMs);
    for (const [index, key] of this.#keys.entries()) {
      this.#writeAgain(key, index % clients, untilMs);
      for (let reader = 0; reader < 2; reader += 1) this.#readAgain(key, untilMs);
    }
  }

  #after(meanMs: number, untilMs: number, act: () => void): void {
    const atMs = this.#cluster.nowMs + this.#random.exponential(meanMs);
    if (atMs < untilMs) this.#cluster.at(atMs, act);
  }

  #writeAgain(key: string, owner: number, untilMs: number): void {
    this.#after(this.#random.pick([1, 40, 800]), untilMs, () => {
      const writer = this.#takeTurns ? this.#random.below(clients) : owner;
      this.#write(key, writer, () => this.#writeAgain(key, owner, untilMs));
    });
  }

  #write(key: string, writer: number, done: () => void): void {
    const { client, bucket } = this.#clientAt(writer);
    const isDelete = this.#random.chance(0.15);
    const value = isDelete ? absent : `v${(this.#value += 1)}`;
    const write: RingWrite = {
      key,
      value,
      invokedAt: this.#cluster.nowMs,
      returnedAt: Number.POSITIVE_INFINITY,
      isAcknowledged: false,
    };
    this.writes.push(write);
    const ended = (isAcknowledged: boolean): void => {
      write.returnedAt = this.#cluster.nowMs;
      write.isAcknowledged = isAcknowledged;
      done();
    };
    client.clock.enter(() => {
      const call = isDelete ? bucket.delete(key) : bucket.put(key, value);
      call.then(
        (answers) => {
          this.#count(answers);
          ended(true);
        },
        (error: unknown) => {
          this.#expected(error);
          write.isRefused = (error as QuorateError).code !== "UNKNOWN_OUTCOME";
          ended(false);
        },
      );
    });
  }

  #readAgain(key: string, untilMs: number): void {
    this.#after(this.#random.pick([5, 50]), untilMs, () => {
      const { client, bucket } = this.#clientAt(this.#random.below(clients));
      const invokedAt = this.#cluster.nowMs;
      client.clock.enter(() => {
        bucket.get(key).then(
          (answers) => {
            this.#count(answers);
            const values = answers.map((one) => (one.status === "found" ? one.value : absent));
            this.reads.push({ key, invokedAt, returnedAt: this.#cluster.nowMs, values });
            this.#readAgain(key, untilMs);
          },
          (error: unknown) => {
            this.failedReads += 1;
            this.#expected(error);
            this.#readAgain(key, untilMs);
          },
        );
      });
    });
  }

  #clientAt(index: number): { readonly client: SimulatedClient; readonly bucket: Ring<string> } {
    const found = this.#clients[index];
    if (found === undefined) throw new RangeError(`no client ${index}`);
    return found;
  }

  #count(answers: readonly VnodeAnswer[]): void {
    this.fallbackReplies += answers.filter(({ fallback }) => fallback).length;
  }

  #expected(error: unknown): void {
    if (error instanceof QuorateError && error.code !== "INVALID_ARGUMENT") return;
    const what = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#cluster.violate({ judge: "crash", what, atMs: this.#cluster.nowMs });
  }
}
