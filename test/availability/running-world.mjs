/** Builds a world on a simulated cluster, and runs its loads and faults. laws.mjs judges the results. */
import { burst, steady, text } from "../releases/same-work/streams.mjs";
import { connect, offer, startCluster, until } from "../releases/same-work/virtual-cluster.mjs";
import { ttlOf } from "./bounds.mjs";
import { faults } from "./faults.mjs";
import { streamsOf } from "./load.mjs";

const patient = { timeoutMs: 120_000 };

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
    if (isFormed) {
      options.ensembles = {};
      options.members = Array.from({ length: nodes }, (_, n) => `n${n + 1}`);
    }
    this.world = world;
    this.cluster = startCluster(build, roundTripMs, options);
    // These limits hold for every process that has none of its own.
    this.cluster.network.limits = { clients: { delayMs: 0, mbit } };
    this.clients = Array.from({ length: world.clients }, (_, n) => connect(this.cluster, `c${n}`));
    this.setFsync(world.fsyncMs);
  }

  async begin() {
    const { cluster, world } = this;
    if (world.isFormed) {
      await until(cluster, "the cluster", () => cluster.leader("root") !== undefined);
      await this.complete(1, ({ api }) => api.admin.ensureEnsemble("demo", { members: cluster.nodeNames }, patient));
    }
    await this.roles();
    await this.wait(5000);
    const { follower } = await this.roles();
    cluster.network.limits[follower] = { delayMs: world.distantMs / 2, mbit: world.mbit };
    await this.complete(1, ({ store }) => store.put("sized", text(world.bytes), patient));
    const openSession = async (client) => {
      client.session = await client.store.session({ ttlMs: ttlOf(world), ...patient });
      this.sessions.push(client.session);
    };
    await this.complete(world.clients, openSession, this.clients);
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

  async roles() {
    const { cluster } = this;
    await until(cluster, "a leader", () => cluster.leader() !== undefined);
    const leader = cluster.leader();
    const followers = cluster.nodeNames.filter((node) => node !== leader);
    return { leader, follower: followers[this.#rounds % followers.length] };
  }

  offer(stream, clients = this.clients.slice(0, 1)) {
    return offer(this.cluster, clients, stream);
  }

  /** Makes `count` calls that must succeed. */
  async complete(count, call, clients) {
    const result = this.offer(burst(count, call), clients);
    await until(this.cluster, "the first calls", () => result.open === 0);
    if (result.latenciesMs.length < count) throw new Error(`first calls have failed: ${JSON.stringify(result.errors)}`);
  }

  /** Begins the load of `world`. @returns the name and the result of each stream. */
  load(world, seconds) {
    const streams = Object.entries(streamsOf(world, seconds, this.#rounds++));
    return streams.map(([name, stream]) => [name, this.offer(stream, this.clients)]);
  }

  /** Runs a fault to its end. Unless the world is quiet, the load begins before it and outlasts it. */
  async suffer({ kind, ms }) {
    const { cluster, world } = this;
    if (!world.isQuiet) this.load(world, ms / 1000 + 1);
    await this.wait(500);
    const clients = this.clients.map(({ name }) => name);
    const end = faults[kind]({ cluster, clients, ms, ...(await this.roles()) });
    if (world.isQuiet) this.offer(steady(1, 1, ({ store }) => store.put("quiet", ms)));
    await this.wait(ms);
    end();
  }
}
