/**
 * The workload `survivors`: two members of an ensemble, of a keyspace and of `root` miss different writes, deletions
 * and elections, and all other nodes are then lost. The recovery must keep every acknowledged write that one of the two
 * has (PROTOCOL R34). Both are members of `demo`, which so keeps its majority.
 */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { shardNames } from "#protocol/cluster/keyspace";
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import { planRecoveries, type Recovery, statusForRecovery } from "#services/client/recovery-plan";
import { shardIn } from "#services/rpc/tags";
import type { SimulatedClient } from "../cluster.ts";
import { type Fault, procedures, warmUpMs } from "../faults.ts";
import type { SeededRandom } from "../random.ts";
import { count, type Stage } from "./stage.ts";
import { Waits } from "./waits.ts";
import type { Workload, WorkloadKind } from "./workload.ts";

/** With fewer members, two would be a majority, or share every acknowledged write. */
const minNodes = 5;
const ensemble = "pinned";
const keyspace = "sharded";
const shardCount = 2;
const shards = shardNames(keyspace, shardCount);
const keys = [ensemble, keyspace].flatMap((store) => Array.from({ length: 12 }, (_, n) => `${store}/k${n}`));
/** A leader reaps its tombstones, and a change of the rules reaches all connected nodes, within this time. */
const settleMs = 1500;

export const survivors: WorkloadKind = {
  brings: procedures.survivors,
  tolerates: [],
  runsAlone: true,
  shape: (_, { nodes }) => ({
    spareNodes: Math.max(0, minNodes - nodes),
    settings: { rootPeers: minNodes, gossipMs: 250 },
  }),
  plan: (random) => [{ kind: "loseMajority", atMs: warmUpMs + random.below(500), forMs: 0, nodes: [], amount: 0 }],
  create: (stage) => new Survivors(stage),
};

class Survivors implements Workload {
  readonly counts: Record<string, number> = {};
  readonly #stage: Stage;
  readonly #client: SimulatedClient;
  readonly #waits: Waits;
  /** The versions of the acknowledged puts, by `STORE/KEY`. Any other version of a key is a deletion's. */
  readonly #puts = new Map(keys.map((name) => [name, new Set<string>()]));
  /** The keys of which a write has an unknown outcome, so that a version may be neither. */
  readonly #uncertain = new Set<string>();
  readonly #users: string[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#client = stage.cluster.client("survivors");
    this.#waits = new Waits(stage.cluster, "operator");
  }

  async setUp(): Promise<void> {
    const { cluster } = this.#stage;
    const members = cluster.nodeNames;
    for (const name of members) cluster.admit(name);
    await this.#waits.until("root has its members", () => cluster.membersOf(rootEnsemble).length === minNodes);
    await this.#waits.ask(this.#client, "the creation", async (admin) => {
      await admin.ensureEnsemble(ensemble, { members });
      await admin.ensureKeyspace(keyspace, { shards: shardCount, replicas: members.length });
      await admin.setAccess("any", { write: ["*"] });
    });
  }

  begin(): void {}

  async perform(_: Fault, random: SeededRandom): Promise<boolean> {
    const { cluster } = this.#stage;
    await this.#waits.untilStatus(this.#client, "the cluster is healthy", ({ health }) =>
      health?.healthy === true ? "" : JSON.stringify(health),
    );
    const kept = random.shuffle(cluster.membersOf(cluster.home)).slice(0, 2);
    await this.#write(random, 30);
    await this.#waits.pass(random.pick([0, settleMs]));
    // A member that cannot begin an exchange takes new writes, but does not fetch those that it has missed.
    const from = kept.filter(() => random.chance(0.8));
    const endLoss = cluster.network.rules.add({
      pick: { from, kinds: ["exchange"] },
      selects: ({ messages }) =>
        messages.every((one) => one.type !== "exchange" || (!one.sync && one.ensemble !== cluster.home)),
      act: "lose",
    });
    for (let round = random.between(2, 4); round > 0; round -= 1) await this.#age(kept[round % 2] ?? "", random);
    const lost = cluster.nodeNames.filter((name) => !kept.includes(name));
    for (const name of lost) cluster.retire(name);
    endLoss();
    for (const name of kept.filter(() => random.chance(0.5))) {
      cluster.crash(name);
      cluster.start(name);
    }
    await this.#waits.pass(2000);
    const held = cluster.ledger.versions((_id, node) => kept.includes(node));
    const isComplete = (node: NodeName): boolean => {
      const own = cluster.ledger.versions((_id, one) => one === node);
      return keys.map((name) => this.#ledgerKey(name)).every((key) => own.get(key) === held.get(key));
    };
    if (!kept.some(isComplete)) count(this.counts, "incomparable");
    await this.#recover(random.chance(0.5) ? random.pick(kept) : undefined);
    await this.#judge(held);
    for (const name of lost) {
      cluster.replaceDisk(name);
      cluster.admit(name);
    }
    return true;
  }

  async finish(): Promise<void> {
    const { cluster } = this.#stage;
    await this.#waits.until("all nodes have joined", () =>
      cluster.nodeNames.every((name) => cluster.node(name)?.status().membership.state === "enabled"),
    );
  }

  /** Lets a node miss some writes, a change of the rules, and perhaps elections. */
  async #age(node: NodeName, random: SeededRandom): Promise<void> {
    const { cluster, nemesis } = this.#stage;
    const all = [rootEnsemble, ensemble, ...shards];
    cluster.setConnected(node, false);
    if (random.chance(0.3)) nemesis.operator.stepDown(random.pick(all));
    await this.#waits.until("others lead", () => all.every((name) => (cluster.leader(name) ?? node) !== node));
    await this.#write(random, random.between(4, 16));
    const user = `user${this.#users.length}`;
    await this.#waits.ask(this.#client, "the new rule", (admin) => admin.setAccess(user, { read: ["*"] }));
    this.#users.push(user);
    await this.#waits.pass(settleMs);
    cluster.setConnected(node, true);
    await this.#waits.pass(random.pick([300, settleMs]));
  }

  #write(random: SeededRandom, writes: number): Promise<void> {
    const planned = Array.from({ length: writes }, () => [random.pick(keys), random.chance(0.35)] as const);
    return this.#waits.ask(this.#client, "the writes", async () => {
      for (const [name, deletes] of planned) {
        const { store, key } = this.#open(name);
        try {
          if (deletes) await store.delete(key);
          else this.#puts.get(name)?.add((await store.put(key, "value")).version);
        } catch {
          this.#uncertain.add(name);
        }
      }
    });
  }

  /** @param only the node on which all ensembles are recovered, as with `--node`. */
  async #recover(only: NodeName | undefined): Promise<void> {
    let recoveries: readonly Recovery[] = [];
    await this.#waits.ask(this.#client, "the plan", async () => {
      ({ recoveries } = planRecoveries(await statusForRecovery(this.#client.api), only));
    });
    const rank = (one: Recovery): number => (one.ensemble === rootEnsemble ? 0 : 1);
    for (const { ensemble: name, node } of recoveries.toSorted((a, b) => rank(a) - rank(b))) {
      await this.#waits.ask(this.#client, `the recovery of ${name}`, (admin) => admin.recover(name, node));
      count(this.counts, "recoveries");
    }
  }

  /** @param held the version of each key's newest write on the survivors' disks before the recovery. */
  #judge(held: ReadonlyMap<string, string>): Promise<void> {
    const found = (what: string): void => this.#stage.found("durability", `R34: after the recovery, ${what}`);
    return this.#waits.ask(this.#client, "the check", async (admin) => {
      for (const name of keys.filter((one) => !this.#uncertain.has(one))) {
        const { store, key } = this.#open(name);
        const newest = held.get(this.#ledgerKey(name)) ?? "";
        const wanted = this.#puts.get(name)?.has(newest) === true ? newest : "none";
        const version = (await store.get(key))?.version ?? "none";
        if (version !== wanted) found(`${name} has the version ${version}, but a survivor had ${wanted}`);
        count(this.counts, "checkedKeys");
      }
      const rules = await admin.access();
      for (const user of this.#users) if (rules[user] === undefined) found(`the rule of ${user} is lost`);
    });
  }

  #open(name: string) {
    const [store, key = ""] = name.split("/");
    const { api } = this.#client;
    return { key, store: store === keyspace ? api.keyspace<string>(keyspace) : api.ensemble<string>(ensemble) };
  }

  #ledgerKey(name: string): string {
    const [store, key = ""] = name.split("/");
    const holder: EnsembleName = store === keyspace ? shardIn(shards, key) : ensemble;
    return `${this.#stage.cluster.ledger.idOf(holder)}/${key}`;
  }
}
