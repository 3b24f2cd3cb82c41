/** Implements `TestCluster` (types.ts): the nodes, the clients and the partitions of one network in memory. */
import { maxReplicas } from "#protocol/cluster/placement";
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { QuorateError } from "#common/errors";
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import type { Bus } from "#protocol/ports";
import type { CallOptions, ClientOptions, QuorateClient, QuorateNode } from "#services/types/public-types";
import type { Settings } from "#protocol/settings";
import { untilReady } from "#services/node/join-cluster";
import { checkName, checkOptions, formatArgument, formatNumber, invalid } from "#services/rpc/arguments";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { MemoryNetwork } from "#transport/memory-bus";
import { assembleClient } from "../wiring/assemble-client.ts";
import { userOf } from "../wiring/nats-target.ts";
import { makeId, systemRandom } from "../wiring/system-ports.ts";
import { testClusters, testClusterScheme } from "../wiring/test-clusters.ts";
import { type TestTime, testTime, type TimedWorker } from "../wiring/test-time.ts";
import { ClusterClock } from "./clocks.ts";
import { findLeader } from "./leader.ts";
import { LostReplies } from "./lost-replies.ts";
import { type Host, NodeProcess } from "./node-process.ts";
import type { ClusterPlan } from "./options.ts";
import { withNoMoreNodes } from "./no-more-nodes.ts";

const clusterName = "test";
/** The timeout for forming the cluster, which normally takes under a second. It is reached only with unusable settings, or on a stalled machine. */
const formTimeoutMs = 60_000;
const leaderPollMs = 10;
/** A stamp holds 100 years. */
const maxSkippedMs = 99 * 365 * 86_400_000;

/** A client's bus, and its sender name on that bus. */
interface ClientLink {
  readonly name: string;
  readonly bus: Bus;
}

export class InProcessCluster {
  readonly clientOptions: ClientOptions & { readonly servers: string };
  readonly #url = testClusterScheme + makeId("t", systemRandom);
  readonly #clock: ClusterClock;
  readonly #settings: Settings;
  readonly #network: MemoryNetwork;
  readonly #nodes = new Map<NodeName, { readonly host: Host; process: NodeProcess }>();
  /** The map is weak, so `isolate` and `kill` still accept a closed client without keeping it in memory. */
  readonly #clientLinks = new WeakMap<QuorateClient, ClientLink>();
  readonly #openClients = new Set<QuorateClient>();
  /** The partition of each isolated node or client, by the name of its bus. All others share one partition. */
  readonly #partitions = new Map<string, symbol>();
  /** The running workers of durable actors, for each open client. */
  readonly #workers = new Map<ClientLink, Set<TimedWorker>>();
  readonly #lostReplies = new LostReplies();
  readonly #storesOutcomes: boolean;
  #skippedMs = 0;
  #stopping: Promise<void> | undefined;

  constructor({ names: members, settings, functions, storeOutcomes }: ClusterPlan) {
    this.#storesOutcomes = storeOutcomes;
    this.#clock = new ClusterClock(Math.min(settings.tickMs, settings.quorumTimeoutMs) / 2);
    const network = new MemoryNetwork({ cluster: clusterName, defer: this.#clock.defer, canReach: this.#canReach });
    this.#settings = settings;
    this.#network = network;
    for (const name of members) {
      const host = {
        name,
        members,
        settings,
        functions,
        clock: this.#clock,
        network,
        disk: new MemoryDisk(),
        vnodeDisk: new Map(),
        // Entries expire by real time, so a stall counts for them like a call of `advance`.
        skippedMs: () => this.#skippedMs + Math.floor(this.#clock.stalledMs),
      };
      this.#nodes.set(name, { host, process: new NodeProcess(host) });
    }
    this.clientOptions = Object.freeze({ cluster: clusterName, servers: this.#url });
    testClusters().set(this.#url, (options) => this.#connect(options));
  }

  /** Starts the nodes as first members, so the cluster is created with all features enabled. */
  async form(ensembles: readonly EnsembleName[]): Promise<void> {
    const members = [...this.#nodes.keys()];
    const wait = { timeoutMs: formTimeoutMs };
    await Promise.all([...this.#nodes.values()].map(({ process }) => process.start()));
    const nodes = members.map((name) => this.node(name));
    await Promise.all(nodes.map((node) => node.whenJoined(wait)));
    const creator = this.node(await this.#leader(rootEnsemble, formTimeoutMs));
    // The ensembles are placed, as those of an application's own `ensureEnsemble` are.
    const config = members.length <= maxReplicas ? { replicas: members.length } : { members };
    await Promise.all(ensembles.map((ensemble) => creator.createEnsemble(ensemble, config, wait)));
    // A node evaluates all its pending waits after each change, so waiting for all ensembles at once would take quadratic time.
    for (const ensemble of ensembles) await Promise.all(nodes.map((node) => node.ready(ensemble, wait)));
    // `AbortSignal.timeout` would use the global timers under jsdom, which may be fake.
    const timeout = new AbortController();
    const timer = this.#clock.setTimer(() => timeout.abort(), formTimeoutMs);
    const ready = Promise.all(nodes.map((node) => untilReady(node, timeout.signal, this.#clock)));
    await ready.finally(() => this.#clock.clearTimer(timer));
  }

  /**
   * Connects a client.
   * @param surplus the arguments of the public call, which takes none. Options are refused, because a test whose `user` was silently ignored would
   * check the wrong rights.
   */
  async connect(surplus: readonly unknown[]): Promise<QuorateClient> {
    if (surplus.some((argument) => typeof argument === "object"))
      throw invalid('cluster.connect() takes no options: call connect({ ...cluster.clientOptions, … }) of "quorate"');
    return this.#connect(this.clientOptions);
  }

  node(name: NodeName): QuorateNode {
    const { process } = this.#nodeNamed(name);
    if (!process.isRunning) throw new QuorateError("CLOSED", `${name} is down: call restart("${name}") first`);
    return process.node;
  }

  async leader(ensemble: EnsembleName): Promise<NodeName> {
    checkName("the ensemble", ensemble);
    return this.#leader(ensemble, this.#electionsMs());
  }

  async advance(ms: number): Promise<void> {
    this.#requireRunning();
    const maxMs = maxSkippedMs - this.#skippedMs;
    if (typeof ms !== "number" || !(ms >= 0 && ms <= maxMs))
      throw invalid(`advance takes milliseconds from 0 to ${Math.floor(maxMs)}, not ${formatNumber(ms)}`);
    // An entry that has no stamp yet would miss the skip if its leader were replaced now.
    await this.#catchUp();
    // An isolated worker may never reach a leader, so it is not waited for.
    const all = [...this.#workers].flatMap(([{ name }, set]) => [...set].map((worker) => ({ name, worker })));
    const workers = all.filter(({ name }) => this.#reachesMajority(name)).map(({ worker }) => worker);
    try {
      await Promise.all(workers.map((worker) => worker.hold()));
      for (const worker of workers) await worker.catchUp();
      this.#skippedMs = Math.min(maxSkippedMs, this.#skippedMs + ms);
      await this.#catchUp();
      for (const worker of workers) await worker.catchUp();
    } finally {
      // The others begin their search again, because the time for which they had set their timers has moved.
      for (const { worker } of all) if (!workers.includes(worker)) void worker.hold();
      for (const { worker } of all) worker.release();
    }
  }

  async idle(options?: CallOptions): Promise<void> {
    const timeoutMs = checkOptions(options, this.#electionsMs());
    const deadlineMs = this.#clock.now() + timeoutMs;
    for (;;) {
      this.#requireRunning();
      const workers = [...this.#workers].flatMap(([{ name }, set]) => (this.#reachesMajority(name) ? [...set] : []));
      // A commit can move a job into a range of keys that was read before.
      const marks = workers.map(({ commitMark }) => commitMark);
      const busy = (await Promise.all(workers.map((worker) => worker.busyActor()))).find(Boolean);
      const isSteady = workers.every(({ commitMark }, at) => commitMark !== undefined && commitMark === marks[at]);
      if (busy === undefined && isSteady) return;
      if (options?.signal?.aborted === true)
        throw new QuorateError("CANCELLED", "the wait for idle workers was cancelled");
      if (this.#clock.now() >= deadlineMs)
        throw new QuorateError("TIMEOUT", `${busy ?? "an actor"} still has a due or running job after ${timeoutMs} ms`);
      await new Promise<void>((resolve) => this.#clock.setTimer(resolve, leaderPollMs));
    }
  }

  #reachesMajority(name: string): boolean {
    return 2 * [...this.#nodes.keys()].filter((node) => this.#canReach(name, node)).length > this.#nodes.size;
  }

  /** Gives each ensemble and keyspace of a client the time of this cluster, for durable actors. */
  #shareTime(client: QuorateClient, link: ClientLink): void {
    const { now, wall, setTimer, clearTimer, defer } = this.#clock;
    const clock = { now, wall: () => wall() + Math.floor(this.#skippedMs), setTimer, clearTimer, defer };
    const time: TestTime = { clock, workers: new Set(), storesOutcomes: this.#storesOutcomes };
    const { ensemble, keyspace } = client;
    client.ensemble = <T>(...args: Parameters<typeof ensemble>) =>
      Object.assign(ensemble<T>(...args), { [testTime]: time });
    client.keyspace = <T>(...args: Parameters<typeof keyspace>) =>
      Object.assign(keyspace<T>(...args), { [testTime]: time });
    this.#workers.set(link, time.workers);
    link.bus.listen({ status: (status) => void (status === "closed" && this.#workers.delete(link)) });
  }

  /** Waits until each ensemble has a leader, each entry that is due is deleted, and each other one has its stamp. */
  async #catchUp(): Promise<void> {
    for (;;) {
      this.#requireRunning();
      const running = [...this.#nodes.values()].flatMap(({ process }) => (process.isRunning ? process : []));
      const statuses = running.map(({ node }) => node.status());
      const ensembles = new Set([rootEnsemble, ...statuses.flatMap(({ membership }) => membership.ensembles)]);
      const leaderless = [...ensembles].find((name) => findLeader(statuses, name, this.#canReach) === undefined);
      if (leaderless !== undefined) await this.#leader(leaderless, this.#electionsMs());
      else if (running.map((process) => process.catchUp()).every(Boolean)) return;
      await new Promise<void>((resolve) => this.#clock.setTimer(resolve, leaderPollMs));
    }
  }

  /** A wait that is long enough for several elections, even if the test has set `requestTimeoutMs` to less than one election takes. */
  #electionsMs(): number {
    const { requestTimeoutMs, followerTimeoutMs, electionJitterMs } = this.#settings;
    return Math.max(requestTimeoutMs, 5 * (followerTimeoutMs + electionJitterMs));
  }

  async kill(target: NodeName | QuorateClient): Promise<void> {
    if (typeof target === "string") return this.#nodeNamed(target).process.kill();
    // The bus closes first, so that the client stops its timers and fails its calls without telling any node.
    await this.#linkOf(target, "kill").bus.close();
    return target.close();
  }

  async restart(name: NodeName): Promise<void> {
    const node = this.#nodeNamed(name);
    node.process.kill();
    node.process = new NodeProcess(node.host);
    await node.process.start();
  }

  isolate(parts: readonly (NodeName | QuorateClient)[]): void {
    this.#requireRunning();
    if (parts.length === 0) throw invalid("isolate takes at least one node name or client");
    const partition = Symbol("partition");
    for (const name of parts.map((part) => this.#busNameOf(part))) this.#partitions.set(name, partition);
  }

  heal(): void {
    this.#requireRunning();
    this.#partitions.clear();
  }

  loseNextReply(client: QuorateClient | undefined): void {
    this.#requireRunning();
    this.#lostReplies.loseNext(client === undefined ? undefined : this.#linkOf(client, "loseNextReply").bus);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    testClusters().delete(this.#url);
    // Heal all partitions first: a closing client ends its sessions, and would wait for a timeout if it reached no leader.
    this.#partitions.clear();
    await Promise.allSettled([...this.#openClients].map((client) => client.close()));
    for (const { process } of this.#nodes.values()) process.kill();
    this.#nodes.clear();
    await this.#clock.whenIdle();
  }

  async #connect(options: ClientOptions): Promise<QuorateClient> {
    this.#requireRunning();
    if (options.cluster !== clusterName)
      throw new QuorateError(
        "CONFIG",
        `a test cluster is named "${clusterName}": keep the cluster of its clientOptions`,
      );
    // Take the user from the options only. The environment and the configuration file are ignored, because they describe a real cluster.
    const user = userOf(options.user, options.nats?.user);
    let link!: ClientLink;
    const makeBus = async (name: string, boot: string): Promise<Bus> => {
      link = { name, bus: this.#lostReplies.attach(this.#network.bus(name, boot, user)) };
      return link.bus;
    };
    const client = await assembleClient(options, makeBus, this.#clock);
    Object.assign(client.admin, withNoMoreNodes(client.admin));
    this.#clientLinks.set(client, link);
    this.#openClients.add(client);
    this.#shareTime(client, link);
    link.bus.listen({ status: (status) => void (status === "closed" && this.#openClients.delete(client)) });
    // The cluster may have been stopped while the client was assembled.
    if (this.#stopping !== undefined) await client.close();
    this.#requireRunning();
    return client;
  }

  async #leader(ensemble: EnsembleName, timeoutMs: number): Promise<NodeName> {
    const deadlineMs = this.#clock.now() + timeoutMs;
    for (;;) {
      this.#requireRunning();
      const running = [...this.#nodes.values()].filter(({ process }) => process.isRunning);
      const statuses = running.map(({ process }) => process.node.status());
      const leader = findLeader(statuses, ensemble, this.#canReach);
      if (leader !== undefined) return leader;
      // Report NO_SUCH_ENSEMBLE only if the root ensemble has a leader. Otherwise the only nodes that know the ensemble may be down.
      const isListed = statuses.some(({ membership }) => membership.ensembles.includes(ensemble));
      if (!isListed && findLeader(statuses, rootEnsemble, this.#canReach) !== undefined)
        throw new QuorateError("NO_SUCH_ENSEMBLE", `the test cluster has no ensemble ${ensemble}`);
      if (this.#clock.now() >= deadlineMs) {
        const cause = "a majority of its members must run, and reach each other";
        throw new QuorateError("UNAVAILABLE", `ensemble ${ensemble} had no leader within ${timeoutMs} ms: ${cause}`);
      }
      await new Promise<void>((resolve) => this.#clock.setTimer(resolve, leaderPollMs));
    }
  }

  readonly #canReach = (from: string, to: string): boolean => this.#partitions.get(from) === this.#partitions.get(to);

  #busNameOf(part: NodeName | QuorateClient): string {
    return typeof part === "string" ? this.#nodeNamed(part).host.name : this.#linkOf(part, "isolate").name;
  }

  #linkOf(client: QuorateClient, call: string): ClientLink {
    this.#requireRunning();
    const link = this.#clientLinks.get(client);
    if (link === undefined)
      throw invalid(
        `${call} takes ${call === "loseNextReply" ? "" : "node names, and "}clients that were connected to this cluster`,
      );
    return link;
  }

  #nodeNamed(name: NodeName): { readonly host: Host; process: NodeProcess } {
    this.#requireRunning();
    checkName("the node", name);
    const node = this.#nodes.get(name);
    if (node !== undefined) return node;
    const names = [...this.#nodes.keys()].join(", ");
    throw new QuorateError("NOT_IN_CLUSTER", `the test cluster has no node ${formatArgument(name)}, only ${names}`);
  }

  #requireRunning(): void {
    if (this.#stopping !== undefined) throw new QuorateError("CLOSED", "the test cluster is stopped");
  }
}
