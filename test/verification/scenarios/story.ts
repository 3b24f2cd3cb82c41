/** Scenario scripts: a simulated cluster whose story is told line by line. Virtual time moves only while a line waits. */
import { onTestFinished } from "vitest";
import type { NodeName } from "#protocol/identifiers";
import type { MembersCode, PeerStatus } from "#protocol/messages";
import type { Settings } from "#protocol/settings";
import type { ViewChange } from "#protocol/consensus/views";
import { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
import type { EnsembleClient, Entry } from "#services/types/public-types";
import { Cluster, ensembleName, type LogLine, type SimulatedClient } from "#simulation/cluster";
import type { ConnectionLimits } from "#simulation/connection";
import { isReply, Script } from "#test/verification/planted/script";

export interface StoryOptions {
  readonly nodes?: number;
  /** The connection of each node. Such nodes also get the store sizes of production, which suit more data. */
  readonly connection?: ConnectionLimits;
  readonly hasRing?: boolean;
  readonly settings?: Partial<Settings>;
  /** Nodes that hold a peer at first; all unless given. */
  readonly members?: readonly NodeName[];
  /** The ensembles, each on all nodes. By default there is only `demo`. */
  readonly ensembles?: readonly string[];
  /** Whether each node also has an ensemble of its own, such as `solo-n1`. */
  readonly hasSolos?: boolean;
}

/** Begins a story inside a test. The test fails if a judge has found a violation by its end. */
export function beginStory(seed: string, options?: StoryOptions): Story {
  const story = new Story(seed, options);
  onTestFinished(() => {
    const [violation] = story.cluster.violations;
    if (violation !== undefined) throw new Error(`${violation.judge}: ${violation.what}`);
  });
  return story;
}

export class Story {
  readonly cluster: Cluster;
  /** What nodes logged. */
  readonly log: LogLine[] = [];
  #clients = 0;

  constructor(seed: string, options: StoryOptions = {}) {
    const { nodes = 3, settings, members, ensembles } = options;
    const all = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
    this.cluster = new Cluster({
      seed,
      nodes,
      ...(settings === undefined ? {} : { settings }),
      ...(members === undefined ? {} : { ensembles: { [ensembleName]: members } }),
      ...(ensembles && { ensembles: Object.fromEntries(ensembles.map((name) => [name, all])) }),
      ...(options.hasSolos === true && {
        ensembles: { [ensembleName]: all, ...Object.fromEntries(all.map((name) => [`solo-${name}`, [name]])) },
      }),
      ...(options.hasRing === true && { vnodes: (disk, defer) => new MemoryVnodeStore({ disk, defer }) }),
      onLog: (line) => void this.log.push(line),
    });
    const { connection } = options;
    if (connection !== undefined) {
      this.cluster.network.limits = Object.fromEntries(this.cluster.nodeNames.map((name) => [name, connection]));
      for (const name of this.cluster.nodeNames) this.cluster.host(name).tuning = {};
    }
    for (const name of this.cluster.nodeNames) this.cluster.start(name);
  }

  /** Changes the members: `+n4` adds, `-n1` removes. @returns the code that the leader answers. */
  async change(...changes: readonly string[]): Promise<MembersCode> {
    const leader = await this.leader();
    return this.settle(
      new Promise((resolve) => this.cluster.updateMembers(leader, changes.map(asChange), ({ code }) => resolve(code))),
    );
  }

  /** Adds a member without waiting for its copy: the leader hears no acknowledgement from it until the change has ended. */
  async addUnheard(name: NodeName): Promise<void> {
    const hear = new Script(this.cluster).lose({ from: [name], holding: isReply("granted") });
    const code = await this.change(`+${name}`);
    hear();
    if (code !== "ok") throw new Error(`${name} was not added: ${code}`);
  }

  /** Nodes that run a peer, with its state. */
  peers(): Record<NodeName, string> {
    const running = this.cluster.nodeNames.map((name) => [name, this.stateOf(name)] as const);
    return Object.fromEntries(running.filter(([, state]) => state !== "down"));
  }

  /** Nodes whose disk holds a key. */
  holders(key: string): NodeName[] {
    return this.cluster.nodeNames.filter((name) => this.cluster.host(name).disk.sortedKeys(ensembleName).includes(key));
  }

  get nowMs(): number {
    return this.cluster.nowMs;
  }

  client(timeoutMs = 5000): SerialClient {
    this.#clients += 1;
    return new SerialClient(this, this.cluster.client(`c${this.#clients}`, timeoutMs));
  }

  async wait(ms: number): Promise<void> {
    await this.cluster.time.runUntil((this.nowMs + ms) * 1000);
  }

  /** @throws when it has not come true within `withinMs` of virtual time. */
  async until(what: string, isTrue: () => boolean, withinMs = 10_000): Promise<void> {
    await this.cluster.time.runUntil((this.nowMs + withinMs) * 1000, isTrue);
    if (!isTrue()) throw new Error(`not within ${withinMs} ms: ${what}`);
  }

  /** The node that serves; another one than `not`. */
  async leader(not = ""): Promise<NodeName> {
    await this.until(`a leader other than ${not || "nobody"}`, () => this.#newest(not) !== undefined);
    return this.#newest(not) ?? "";
  }

  /** A paused node does not know that it is deposed: of those that say they serve, the newest epoch counts. */
  #newest(not: NodeName): NodeName | undefined {
    const leader = this.cluster.leader();
    return leader === not ? undefined : leader;
  }

  /** The status of the node's peer of `demo`. */
  peerOn(name: NodeName): PeerStatus | undefined {
    return this.cluster
      .node(name)
      ?.status()
      .peers.find(({ ensemble }) => ensemble === ensembleName);
  }

  epochOf(name: NodeName): number {
    return this.peerOn(name)?.epoch ?? 0;
  }

  isTrusted(name: NodeName): boolean {
    return this.cluster.node(name)?.isTrusted(ensembleName) ?? false;
  }

  stateOf(name: NodeName): string {
    return this.peerOn(name)?.state ?? "down";
  }

  /** Waits for a promise of the cluster's world while virtual time goes on. */
  async settle<T>(promise: Promise<T>, withinMs = 60_000): Promise<T> {
    const state: { end: { readonly value: T } | { readonly error: unknown } | null } = { end: null };
    promise.then(
      (value) => (state.end = { value }),
      (error: unknown) => (state.end = { error }),
    );
    await this.until("an answer", () => state.end !== null, withinMs);
    if (state.end !== null && "value" in state.end) return state.end.value;
    throw (state.end as unknown as { readonly error: unknown }).error;
  }
}

function asChange(change: string): ViewChange {
  return { op: change.startsWith("+") ? "add" : "remove", peer: change.slice(1) };
}

/** A client that waits for each of its answers. */
export class SerialClient {
  readonly #story: Story;
  readonly client: SimulatedClient;
  readonly ensemble: EnsembleClient<string>;

  constructor(story: Story, client: SimulatedClient) {
    this.#story = story;
    this.client = client;
    this.ensemble = client.api.ensemble<string>(ensembleName);
  }

  put(key: string, value: string): Promise<Entry<string>> {
    return this.#story.settle(this.ensemble.put(key, value));
  }

  /** The value, or undefined. */
  async get(key: string): Promise<string | undefined> {
    return (await this.#story.settle(this.ensemble.get(key)))?.value;
  }
}
