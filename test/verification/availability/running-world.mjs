/** Builds a world on a simulated cluster, and runs its loads and faults. laws.mjs judges the results. */
import { burst, steady, text } from "../../releases/same-work/streams.mjs";
import { connect, offer, startCluster, until } from "../../releases/same-work/virtual-cluster.mjs";
import { pageGapMs, ttlOf } from "./bounds.mjs";
import { faults, victimOf } from "./faults.mjs";
import { idleEnsemble, listedKeys, probesOf, streamsOf } from "./load.mjs";

const patient = { timeoutMs: 120_000 };
export const probeGapMs = 500;

export class RunningWorld {
  sessions = [];
  /** The last value of the key `watched` that the first client's watch has delivered. */
  watched;
  #rounds = 0;
  #fsyncMs = 0;

  constructor(build, world, onLog) {
    const { seed, nodes, roundTripMs, mbit, isFormed, features } = world;
    const options = { seed, nodes, onLog };
    if (features.includes("ring"))
      options.vnodes = (disk, defer) =>
        new build.MemoryVnodeStore({ disk, defer: (write) => this.#afterFsync(() => defer(write)) });
    const names = Array.from({ length: nodes }, (_, n) => `n${n + 1}`);
    this.ensembles = features.includes("idle ensemble") ? ["demo", idleEnsemble] : ["demo"];
    options.ensembles = Object.fromEntries(isFormed ? [] : this.ensembles.map((name) => [name, names]));
    if (isFormed) options.members = names;
    this.world = world;
    this.cluster = startCluster(build, roundTripMs, options);
    // These limits hold for every process that has none of its own.
    this.cluster.network.limits = { clients: { delayMs: 0, mbit } };
    this.clients = Array.from({ length: world.clients }, (_, n) => connect(this.cluster, `c${n}`));
    /** This client has no load, so its calls wait only for the cluster. */
    this.bystander = connect(this.cluster, "bystander");
    this.setFsync(world.fsyncMs);
  }

  async begin() {
    const { cluster, world } = this;
    if (world.isFormed) {
      await until(cluster, "the cluster", () => cluster.leader("root") !== undefined);
      for (const name of this.ensembles)
        await this.complete(1, ({ api }) => api.admin.ensureEnsemble(name, { members: cluster.nodeNames }, patient));
    }
    await this.roles();
    await this.wait(2000);
    // A node that leads only the idle ensemble has no puts of its own by which to judge its disk.
    if (this.ensembles.length > 1 && cluster.leader(idleEnsemble) === cluster.leader())
      this.offer(burst(1, ({ api }) => api.admin.stepDown(idleEnsemble, patient)));
    await this.wait(3000);
    const { follower } = await this.roles();
    cluster.network.limits[follower] = { delayMs: world.distantMs / 2, mbit: world.mbit };
    await this.complete(1, ({ store }) => store.put("sized", text(world.bytes), patient));
    for (const name of this.ensembles) {
      const putListed = ({ api }, n) => api.ensemble(name).put(listedKeys[n], n, patient);
      await this.complete(listedKeys.length, putListed, [this.bystander]);
    }
    const openSession = async (client) => {
      client.session = await client.store.session({ ttlMs: ttlOf(world), ...patient });
      this.sessions.push(client.session);
    };
    await this.complete(world.clients, openSession, this.clients);
    await this.complete(1, openSession, [this.bystander]);
    await this.complete(world.sessions - 1, openSession);
    if (world.features.includes("ring"))
      await this.complete(world.clients, ({ ring }) => ring.put("first", 1, patient), this.clients);
    if (world.features.includes("watches")) this.offer(burst(1, (client) => this.#watch(client)));
  }

  async #watch({ store }) {
    for await (const { entry } of store.watch({ prefix: "" })) if (entry?.key === "watched") this.watched = entry.value;
  }

  #afterFsync(run) {
    this.cluster.time.after(1000 * this.#fsyncMs, run);
  }

  setFsync(ms) {
    this.#fsyncMs = ms;
    for (const node of this.cluster.nodeNames) {
      const { disk } = this.cluster.host(node);
      disk.conditions = { ...disk.conditions, minSyncUs: 1000 * ms };
    }
  }

  wait(ms, isDone) {
    return this.cluster.runUntil(this.cluster.nowMs + ms, isDone);
  }

  /** Returns the roles in `demo`. The follower is the idle ensemble's leader, if another node leads that. */
  async roles() {
    const { cluster } = this;
    await until(cluster, "a leader", () => this.ensembles.every((name) => cluster.leader(name) !== undefined));
    const [leader, idleLeader = leader] = this.ensembles.map((name) => cluster.leader(name));
    const followers = cluster.nodeNames.filter((node) => node !== leader);
    return { leader, follower: idleLeader === leader ? followers[this.#rounds % followers.length] : idleLeader };
  }

  isWhole() {
    return this.cluster.nodeNames.every((node) => this.cluster.node(node)?.status().problems.length === 0);
  }

  /** Returns a function that counts the ensemble's elections from now on, as the nodes other than `faulty` see them. */
  countElections(ensemble, faulty) {
    const { cluster } = this;
    const epochAt = (node) =>
      cluster
        .node(node)
        ?.status()
        .peers.find((peer) => peer.ensemble === ensemble)?.epoch ?? 0;
    const before = epochAt(cluster.leader(ensemble));
    return () => Math.max(before, ...cluster.nodeNames.filter((node) => node !== faulty).map(epochAt)) - before;
  }

  offer(stream, clients = this.clients.slice(0, 1)) {
    return offer(this.cluster, clients, stream);
  }

  /** Offers a stream. @returns a list that gets each call, with its begin, end and error code, in ms from now. */
  record(stream, clients) {
    const { cluster } = this;
    const zeroMs = cluster.nowMs;
    const calls = [];
    async function call(client, n) {
      const noted = { beganMs: cluster.nowMs - zeroMs, endedMs: Infinity, code: undefined };
      calls.push(noted);
      try {
        await stream.call(client, n);
      } catch (error) {
        noted.code = error.code;
        throw error;
      } finally {
        noted.endedMs = cluster.nowMs - zeroMs;
      }
    }
    this.offer({ ...stream, call }, clients);
    return calls;
  }

  /** Makes `count` calls that must succeed. */
  async complete(count, call, clients) {
    const result = this.offer(burst(count, call), clients);
    await until(this.cluster, "the first calls", () => result.open === 0);
    if (result.latenciesMs.length < count) throw new Error(`first calls have failed: ${JSON.stringify(result.errors)}`);
  }

  /** Begins the load of `world`. @returns each stream with its result. */
  load(world, seconds) {
    return streamsOf(world, seconds, this.#rounds++).map((stream) => [stream, this.offer(stream, this.clients)]);
  }

  /**
   * Begins a fault of `ms`. Unless the world is quiet, the load begins before it, and lasts for `loadMs` of it.
   * @returns the faulty node if there is only one, the ensembles that it has led, counters of elections, and `end`.
   */
  async beginFault(kind, ms, loadMs) {
    const { cluster, world, ensembles } = this;
    if (!world.isQuiet) this.load(world, loadMs / 1000 + 1);
    await this.wait(500);
    const roles = await this.roles();
    const faulty = roles[victimOf(kind)];
    const led = ensembles.filter((name) => cluster.leader(name) === faulty);
    const elections = Object.fromEntries(ensembles.map((name) => [name, this.countElections(name, faulty)]));
    const clients = [...this.clients, this.bystander].map(({ name }) => name);
    const end = faults[kind]({ cluster, clients, ms, ...roles });
    if (world.isQuiet) this.offer(steady(1, 1, ({ store }) => store.put("quiet", ms)));
    return { faulty, led, elections, end };
  }

  /** Lets the bystander make each kind of call again and again. @returns each kind with its recorded calls. */
  probe(ms) {
    const gapMs = ({ readsPage }) => Math.max(probeGapMs, readsPage ? pageGapMs(this.world) : 0);
    return probesOf(this.world, this.#rounds++, { timeoutMs: 60_000 }).map((kind) => ({
      ...kind,
      calls: this.record(steady(1000 / gapMs(kind), ms / 1000, kind.call), [this.bystander]),
    }));
  }
}
