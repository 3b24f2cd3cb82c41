/**
 * The node `a` with a real replica in virtual time. Its questions are applied to real replicas of the other nodes, unless the test answers them.
 *
 * The usual ring has 8 ranges and the owners a to d. With three replicas, `a` is the first owner of ranges 3 and 7, the second of 2 and 6, the third
 * of 1 and 5, and no owner of 0 and 4.
 */
import { emptyState } from "#protocol/cluster/cluster-state";
import {
  type NodeProgress,
  type RingAsk,
  type RingEntry,
  type RingQuestion,
  type RingVerdict,
} from "#protocol/ring/ring-transfer";
import { makeSettings, type Settings } from "#protocol/settings";
import { NodeCalls } from "#services/ring/handoff/node-calls";
import { type HandoffPorts, Sleeps } from "#services/ring/handoff/ports";
import { applyQuestion } from "#services/ring/handoff/receive";
import { Throttle } from "#services/ring/handoff/throttle";
import { segmentOf } from "#services/ring/replica/layout";
import { Replica } from "#services/ring/replica/replica";
import { RingView } from "#services/ring/ring-view";
import { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
import { VirtualClock } from "#test/support/virtual-clock";

export const rangeSegments = 2048;

/** Each letter is a node. The version 0 stands for a ring outside a cluster. */
export function viewOf({ owners = "abcdabcd", former = "", nodes = "abcd", leaving = "", version = 1 } = {}): RingView {
  const ring = {
    version,
    partitions: 8,
    owners: owners.split("").map((node) => node.trim()),
    ...(former && { former: former.split("") }),
  };
  const empty = emptyState("cluster", true);
  const members = nodes
    .split("")
    .map((name) => ({ name, incarnation: 1, instance: name, leaving: leaving.includes(name) }));
  const state = {
    ...empty,
    members: { ...empty.members, vsn: { epoch: 1, seq: version }, nodes: members },
  };
  return new RingView(ring, version === 0 ? null : (state as never));
}

/** Finds keys in the segments from `from` up to `to`, in the order of the store. */
export function keysBetween(from: number, to: number, count: number): string[] {
  const found: { key: string; segment: number }[] = [];
  for (let at = 0; found.length < count; at += 1) {
    const key = `k${String(at).padStart(7, "0")}`;
    const segment = segmentOf(key);
    if (segment >= from && segment < to) found.push({ key, segment });
  }
  return found.sort((one, other) => one.segment - other.segment).map(({ key }) => key);
}

export const keysIn = (range: number, count: number): string[] =>
  keysBetween(range * rangeSegments, (range + 1) * rangeSegments, count);
export const keyIn = (range: number): string => keysIn(range, 1).join();

export function entryOf(key: string, { ms = 1, n = 3, bytes = 8 as number | null } = {}): RingEntry {
  return { key, n, stamp: { ms, count: 0, writer: "w" }, value: bytes === null ? null : new Uint8Array(bytes) };
}

export function progress(parts: Partial<NodeProgress> = {}): NodeProgress {
  return { kind: "status", hasData: true, hasServed: true, hasMoved: true, ...parts };
}

/** A verdict, a message that the network reports as undelivered, one that it loses, or the answer of the node's replica. */
export type Reaction = RingVerdict | "undelivered" | "lost" | undefined;

export class OneNode {
  readonly clock = new VirtualClock();
  readonly asked: { readonly to: string; readonly atMs: number; readonly ask: RingAsk }[] = [];
  readonly failures: unknown[] = [];
  readonly ports: HandoffPorts;
  view = viewOf();
  isBusy = false;
  react: (to: string, question: RingQuestion) => Reaction = () => undefined;
  /** The calls that get the answers. */
  calls: NodeCalls;
  readonly #replicas = new Map<string, Replica>();
  /** The fsyncs of `a` that wait, while its disk stalls. */
  #stalled: (() => void)[] | null = null;
  readonly #beganMs = this.clock.now();

  /** @param hashed the nodes whose replicas are loaded. */
  static async start(settings: Partial<Settings> = {}, hashed = "abcde"): Promise<OneNode> {
    const stores = new Map<string, MemoryVnodeStore>();
    const defer = (name: string) => (write: () => void) =>
      name === "a" && node.#stalled !== null ? void node.#stalled.push(write) : write();
    for (const name of "abcde") stores.set(name, new MemoryVnodeStore({ defer: defer(name) }));
    await Promise.all([...stores.values()].map((store) => store.open()));
    const node: OneNode = new OneNode(makeSettings(settings), stores);
    await Promise.all(hashed.split("").map((name) => node.replicaOf(name).startHashing(() => node.view)));
    await node.clock.settle();
    return node;
  }

  private constructor(settings: Settings, stores: ReadonlyMap<string, MemoryVnodeStore>) {
    const { clock } = this;
    for (const [name, store] of stores)
      this.#replicas.set(name, new Replica({ store, clock, failed: (error) => void this.failures.push(error) }));
    this.calls = new NodeCalls(clock, 0, this.send);
    this.ports = {
      ...{ self: "a", clock, replica: this.replica, calls: this.calls, sleeps: new Sleeps(clock) },
      throttle: new Throttle({ clock, load: () => (this.isBusy ? 200 : 0), fixedRate: () => settings.ringHandoffRate }),
      settings: () => settings,
      view: () => this.view,
    };
  }

  get replica(): Replica {
    return this.replicaOf("a");
  }

  /** The time since the start. */
  get nowMs(): number {
    return this.clock.now() - this.#beganMs;
  }

  replicaOf(name: string): Replica {
    return this.#replicas.get(name) as Replica;
  }

  readonly send = (to: string, ask: RingAsk): void => {
    const { req, body } = ask;
    this.asked.push({ to, atMs: this.nowMs, ask });
    this.clock.defer(() => {
      const reaction = this.react(to, body) ?? this.#verdictOf(to, body);
      if (reaction === "undelivered") this.calls.undelivered(ask);
      else if (reaction !== "lost") this.calls.receive(to, { type: "ringAnswer", req, body: reaction });
    });
  };

  /** Stores entries durably on these nodes. */
  async store(keys: readonly string[], parts: Parameters<typeof entryOf>[1] = {}, nodes = "a"): Promise<void> {
    for (const name of nodes) for (const key of keys) this.replicaOf(name).merge(key, entryOf(key, parts));
    await this.clock.settle();
  }

  /** Returns those of the keys that a node has. */
  held(keys: readonly string[], name = "a"): string[] {
    return keys.filter((key) => this.replicaOf(name).entry(key) !== undefined);
  }

  /** Returns the questions of one kind. */
  questions<Kind extends RingQuestion["kind"]>(kind: Kind) {
    return this.asked.flatMap(({ to, atMs, ask: { body } }) =>
      body.kind === kind ? { to, atMs, ...(body as Extract<RingQuestion, { kind: Kind }>) } : [],
    );
  }

  /** Holds back the fsyncs of `a`. @returns the function that completes them. */
  stallDisk(): () => Promise<void> {
    const stalled = (this.#stalled = [] as (() => void)[]);
    return () => {
      this.#stalled = null;
      for (const write of stalled) write();
      return this.clock.advance(0);
    };
  }

  /** Follows work that runs while the test moves the clock. */
  follow<T>(work: Promise<T>): { endedAtMs?: number; result?: T; error?: unknown } {
    const seen = {};
    work.then(
      (result) => Object.assign(seen, { endedAtMs: this.nowMs, result }),
      (error: unknown) => Object.assign(seen, { endedAtMs: this.nowMs, error }),
    );
    return seen;
  }

  /** Lets time pass until the work has ended. */
  async end<T>(work: Promise<T>): Promise<T> {
    const seen = this.follow(work);
    for (let ms = 0; seen.endedAtMs === undefined; ms = 2 * ms + 1) {
      if (ms > 1e6) throw new Error("the work does not end");
      await this.clock.advance(ms);
    }
    return work;
  }

  #verdictOf(self: string, question: RingQuestion): RingVerdict {
    if (question.kind === "status") return progress();
    const indexes = applyQuestion({ self, replica: this.replicaOf(self), view: () => this.view }, question);
    return { kind: "done", indexes: indexes ?? [] };
  }
}
