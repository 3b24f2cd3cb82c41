/**
 * The workload `placement`: a cluster that keeps itself whole. It grows under writes, while nodes flap, fail in the
 * middle of a move, stay away, are lost for good, and run short of disk space or memory. No command repairs it.
 */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import type { NodeName } from "#protocol/identifiers";
import { nodeLoads } from "#services/client/placement-status";
import type { ClusterStatus } from "#services/types/public-types";
import { type Fault, type FaultKind, procedures, warmUpMs } from "../../faults.ts";
import { minMemoryBytes, roomyMemoryBytes } from "../../memory.ts";
import { calmNetwork } from "../../network.ts";
import type { Setup } from "../../plan.ts";
import type { SeededRandom } from "../../random.ts";
import { reserveBytes } from "../../storage.ts";
import { drawWeather, nodeNamesOf, spread } from "../draws.ts";
import { EntryHistory } from "../entries.ts";
import { count, type Stage } from "../stage.ts";
import type { DrawnFault, Workload, WorkloadKind } from "../workload.ts";
import { placeByHand } from "./commands.ts";
import { leaveInOutage, tightRepair } from "./dilemmas.ts";
import { MoveChecker } from "./move-checker.ts";
import { placementSettings, plainFaults, replaceAfterMs, replicas, roomyBytes, Roster, spareNodes } from "./roster.ts";

const ensembles = ["a", "b"];
/** Late frames are limited, so that a node that is not heard for `replaceAfterMs` really is away. */
const lateMs = 100;
const entryBytes = 32 * 1024;
/** How long another program keeps the disks nearly full. */
const filledMs = 15_000;

export const placement: WorkloadKind = {
  brings: procedures.placement,
  tolerates: [...plainFaults, ...procedures.operator],
  shape,
  plan,
  create: (stage) => new Placement(stage),
};

function plan(random: SeededRandom, kinds: readonly FaultKind[], setup: Setup): DrawnFault[] {
  const dilemmas: FaultKind[] = kinds.filter((kind) => ["tightRepair", "leaveInOutage", "placeByHand"].includes(kind));
  const others = kinds.filter((kind) => !dilemmas.includes(kind));
  const at = (kind: FaultKind, atMs: number): DrawnFault => ({ kind, atMs, forMs: 0, nodes: [], amount: 0 });
  return [
    ...(kinds.includes("grow") ? [at("grow", warmUpMs)] : []),
    ...(others.length > 0 ? spread(random, others, setup, 3) : []),
    // A dilemma needs a whole cluster, so it comes last.
    ...dilemmas.filter(() => others.length === 0 || random.chance(0.4)).map((kind) => at(kind, setup.endMs)),
  ];
}

function shape(random: SeededRandom, { nodes }: Setup): Partial<Setup> {
  const names = nodeNamesOf(nodes + spareNodes);
  const small = random.chance(0.5) ? names[nodes + random.below(2)] : undefined;
  const sizeOf = (name: NodeName): number =>
    name === small ? random.pick([0.5, 1, 2]) * reserveBytes : random.between(1, 4) * roomyBytes;
  const limitOf = (name: NodeName): number =>
    name === small ? random.pick([1, 2, 3]) * minMemoryBytes : random.between(1, 2) * roomyMemoryBytes;
  return {
    spareNodes,
    settings: { ...placementSettings, rootPeers: random.pick([3, 3, 5]) },
    ...(random.chance(0.3) && { zones: Object.fromEntries(names.map((name, at) => [name, "xxyyzz"[at % 6] ?? ""])) }),
    ...(random.chance(0.7)
      ? { diskBytes: Object.fromEntries(names.map((name) => [name, sizeOf(name)])) }
      : { memoryBytes: Object.fromEntries(names.map((name) => [name, limitOf(name)])) }),
  };
}

class Placement implements Workload {
  readonly #stage: Stage;
  readonly #roster: Roster;
  readonly #entries: ReadonlyMap<string, EntryHistory>;
  readonly #checker: MoveChecker;
  readonly #counts: Record<string, number> = {};
  /** The faults that wait for the next move. */
  readonly #inMove: ((target?: NodeName, source?: NodeName) => void)[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#roster = new Roster(stage, "placement");
    this.#entries = new Map(ensembles.map((name) => [name, new EntryHistory(stage, name)]));
    this.#checker = new MoveChecker({
      stage,
      replaceAfterMs,
      keysOf: (ensemble) => this.#entries.get(ensemble)?.present ?? [],
      proposed: ([target], [source]) => this.#inMove.shift()?.(target, source),
      count: (what) => count(this.#counts, what),
    });
  }

  get counts(): Readonly<Record<string, number>> {
    const entries = [...this.#entries.values()].reduce((sum, { acknowledged }) => sum + acknowledged, 0);
    return { ...this.#counts, entries };
  }

  async setUp(): Promise<void> {
    const { waits, client } = this.#roster;
    const random = this.#stage.random("placement/sizes");
    await waits.ask(client(), "the creation", (admin) =>
      Promise.all(ensembles.map((name) => admin.ensureEnsemble(name, { replicas }))),
    );
    const bytes = this.#stage.setup.diskBytes === undefined ? 0 : entryBytes;
    for (const history of this.#entries.values()) history.create(random.pick([2, 6, 16]), bytes);
    await this.#untilIdle("the first writes end");
  }

  begin(): void {
    this.#checker.begin();
    for (const [name, history] of this.#entries) history.start(this.#stage.random(`placement/${name}`), 1000);
  }

  async perform({ kind }: Fault, random: SeededRandom): Promise<boolean> {
    const stage = this.#stage;
    const { cluster } = stage;
    const node = random.pick(cluster.present);
    if (kind === "grow") return this.#grow(random);
    if (kind === "diskFills") return this.#fillDisks(random);
    if (kind === "tightRepair") return tightRepair(stage, this.#roster, this.#checker, ensembles);
    if (kind === "leaveInOutage") return leaveInOutage(stage, this.#roster, random.pick([rootEnsemble, ...ensembles]));
    if (kind === "placeByHand") return placeByHand(stage, this.#roster, random.pick(ensembles), random);
    if (kind === "death") return this.#kill(node);
    if (kind === "flap") for (const atMs of [0, 1200, 2400]) stage.after(atMs, () => this.#takeAway(node, random, 900));
    else if (kind === "outage") this.#takeAway(node, random, 8000, replaceAfterMs);
    else if (kind === "rootLeaderOutage") this.#takeAway(cluster.leader(rootEnsemble), random, 6000);
    else
      this.#inMove.push((target, source) =>
        // The fault comes after the disk's write has ended.
        stage.after(random.between(1, 40), () => {
          count(this.#counts, "movesHit");
          this.#takeAway([target, source, cluster.leader(rootEnsemble)][random.below(3)], random, 7000);
        }),
      );
    await this.#roster.waits.pass(random.between(500, kind === "outage" ? 8000 : 3500));
    return true;
  }

  async finish(): Promise<void> {
    const { cluster } = this.#stage;
    this.#inMove.length = 0;
    for (const name of cluster.nodeNames) cluster.host(name).disk.foreignBytes = 0;
    cluster.foreignMemory.clear();
    // A small node, or a copy that a recovery has left out, can forbid a balance.
    const canBalance = this.#roster.roomy.length === cluster.present.length && this.#stage.losses === 0;
    await this.#roster.untilWhole((status) => (canBalance ? imbalanceOf(status, cluster.present) : ""));
    for (const history of this.#entries.values()) history.stop();
    await this.#untilIdle("the last writes end");
    for (const history of this.#entries.values()) history.judge();
    await this.#untilIdle("the entries are read");
  }

  #untilIdle(what: string): Promise<void> {
    return this.#roster.waits.until(what, () => [...this.#entries.values()].every(({ isIdle }) => isIdle));
  }

  async #grow(random: SeededRandom): Promise<boolean> {
    const { network } = this.#stage.cluster;
    if (!(await this.#roster.join())) return false;
    if (random.chance(0.5)) await this.#roster.join();
    const forMs = random.between(500, 3000);
    network.conditions = drawWeather(random, lateMs);
    this.#stage.disturb(forMs);
    this.#stage.after(forMs, () => (network.conditions = calmNetwork));
    return true;
  }

  /** A node is lost with its disk, and nobody removes it. A new one joins if the others are too few. */
  async #kill(node: NodeName): Promise<boolean> {
    if (!this.#roster.canLoseNode) return false;
    await this.#roster.untilWhole();
    this.#stage.cluster.retire(node);
    await this.#roster.growTo(replicas);
    await this.#roster.waits.pass(replaceAfterMs + 1000);
    return true;
  }

  /** Another program fills most disks until little more than the reserve is free. */
  async #fillDisks(random: SeededRandom): Promise<boolean> {
    const { cluster, setup } = this.#stage;
    if (setup.diskBytes === undefined) return this.#fillMemory(random);
    for (const name of this.#roster.roomy.filter(() => random.chance(0.8))) {
      const { disk } = cluster.host(name);
      const freeBytes = reserveBytes + random.between(2, 20) * entryBytes;
      disk.foreignBytes += Math.max(0, (setup.diskBytes[name] ?? 0) - disk.usedBytes - freeBytes);
      this.#stage.after(filledMs, () => (disk.foreignBytes = 0));
    }
    this.#checker.filledMs = cluster.nowMs;
    this.#stage.disturb(filledMs);
    await this.#roster.waits.pass(random.between(500, 3500));
    return true;
  }

  /** An application fills the memory of most nodes, up to a few keys before the reserve or into it, and keys arrive. */
  async #fillMemory(random: SeededRandom): Promise<boolean> {
    const { cluster, setup } = this.#stage;
    if (setup.memoryBytes === undefined) return false;
    for (const name of this.#roster.roomy.filter(() => random.chance(0.6))) {
      cluster.foreignMemory.set(name, (setup.memoryBytes[name] ?? 0) * random.pick([0.865, 0.88, 0.91]));
      this.#stage.after(filledMs, () => cluster.foreignMemory.delete(name));
    }
    count(this.#counts, "memoryFills");
    this.#checker.filledMs = cluster.nowMs;
    this.#stage.disturb(filledMs);
    await this.#roster.waits.pass(random.between(500, 3500));
    for (const history of this.#entries.values()) history.create(20);
    return true;
  }

  /** Kills a node or cuts it off, for a random time. */
  #takeAway(node: NodeName | undefined, random: SeededRandom, mostMs: number, leastMs = 100): void {
    const stage = this.#stage;
    const { cluster } = stage;
    if (node === undefined || stage.isHealed || stage.isLosing || !cluster.isUp(node)) return;
    const isCut = random.chance(0.3);
    const forMs = random.between(leastMs + 100, mostMs);
    if (isCut) cluster.setConnected(node, false);
    else cluster.crash(node, random.pick([0, 100]));
    stage.disturb(forMs);
    stage.after(forMs, () => (isCut ? cluster.setConnected(node, true) : cluster.start(node)));
  }
}

/** Returns why the replicas are not spread evenly over the zones and the nodes, or "". */
function imbalanceOf(status: ClusterStatus, nodes: readonly NodeName[]): string {
  const loads = nodeLoads(status).filter(({ node }) => nodes.includes(node));
  const zones = new Set(loads.map(({ zone }) => zone));
  for (const [name, { peers }] of Object.entries(status.ensembles)) {
    const holders = loads.filter(({ node }) => peers.some((peer) => peer.node === node));
    if (new Set(holders.map(({ zone }) => zone)).size < zones.size) return `${name} leaves a zone out`;
  }
  const isUneven = loads.some((one) =>
    loads.some((other) => one.zone === other.zone && one.replicas > other.replicas + 1),
  );
  return isUneven ? `the loads are ${JSON.stringify(loads)}` : "";
}
