/** The nodes of a cluster with placed ensembles, as the workloads `placement` and `operator` change and judge them. */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import type { NodeName } from "#protocol/identifiers";
import type { Settings } from "#protocol/settings";
import { internalsOf } from "#services/cluster/client-internals";
import type { AdminClient, ClusterStatus } from "#services/types/public-types";
import type { Violation } from "../../checkers/verdict.ts";
import type { SimulatedClient } from "../../cluster.ts";
import type { FaultKind } from "../../faults.ts";
import { roomyMemoryBytes } from "../../memory.ts";
import type { Setup } from "../../plan.ts";
import { reserveBytes } from "../../storage.ts";
import type { Stage } from "../stage.ts";
import { Waits } from "../waits.ts";

export const replicas = 3;
export const replaceAfterMs = 4000;
export const placementSettings: Partial<Settings> = { gossipMs: 250, replaceAfterMs, changeTimeoutMs: 1000 };
export const spareNodes = 4;
/** A disk of this size has room for all data of a run. */
export const roomyBytes = 8 * reserveBytes;
/** The faults of the nemesis in which a node is either reachable or away, so that the checker of moves knows which. */
export const plainFaults: readonly FaultKind[] = [
  "crash",
  "powerCut",
  "disconnect",
  "wallJump",
  "stepDown",
  "handovers",
];

/** The time after which the operator wants to know what a removal waits for. */
const removalMs = 15_000;

/** Whether a node's disk and memory have room for all data of a run. */
export function isRoomy({ diskBytes, memoryBytes }: Setup, name: NodeName): boolean {
  return (diskBytes?.[name] ?? Infinity) >= roomyBytes && (memoryBytes?.[name] ?? Infinity) >= roomyMemoryBytes;
}

export class Roster {
  readonly waits: Waits;
  readonly client: () => SimulatedClient;
  readonly #stage: Stage;

  constructor(stage: Stage, judge: Violation["judge"]) {
    this.#stage = stage;
    this.client = stage.lastingClient(`${judge}-admin`);
    this.waits = new Waits(stage.cluster, judge);
  }

  /** The nodes that have room for every replica. */
  get roomy(): NodeName[] {
    return this.#stage.cluster.present.filter((name) => this.#isRoomy(name));
  }

  /** The nodes that have never started, in the order in which they join. */
  get spares(): NodeName[] {
    const { cluster } = this.#stage;
    return [...cluster.absent].filter((name) => cluster.host(name).starts === 0);
  }

  /** Whether the cluster can lose a node and still get all its replicas. */
  get canLoseNode(): boolean {
    return [...this.roomy, ...this.spares].filter((name) => this.#isRoomy(name)).length > replicas;
  }

  /** Starts a spare node, and waits until it has joined. @returns false if there is none. */
  async join(): Promise<boolean> {
    const { cluster } = this.#stage;
    const [name] = this.spares;
    if (name === undefined) return false;
    cluster.members = cluster.present;
    cluster.admit(name);
    await this.waits.until(`${name} joins`, () => cluster.node(name)?.status().membership.state === "enabled");
    return true;
  }

  /** Lets spare nodes join until so many have room. */
  async growTo(nodes: number): Promise<void> {
    while (this.roomy.length < nodes) if (!(await this.join())) return;
  }

  /** Waits until the cluster has repaired itself. @param otherFlawOf adds a condition. */
  untilWhole(otherFlawOf: (status: ClusterStatus) => string = () => ""): Promise<void> {
    return this.waits.untilStatus(this.client(), "the cluster is whole", (status) => {
      this.#followAdvice(JSON.stringify(status.health ?? {}));
      return this.#flawOf(status) || otherFlawOf(status);
    });
  }

  /** Waits until a paused cluster is whole, or its health asks for moves. @returns whether it is whole. */
  async isWholeWhilePaused(): Promise<boolean> {
    let flaw = "";
    await this.waits.untilStatus(this.client(), "the cluster is whole", (status) => {
      flaw = this.#flawOf(status);
      return flaw.endsWith("call quorate cluster resume") ? "" : flaw;
    });
    return flaw === "";
  }

  /** Removes a node from the cluster, and then stops it for good. */
  async remove(node: NodeName): Promise<void> {
    const remove = (admin: AdminClient): Promise<void> =>
      admin.remove(node, { timeoutMs: removalMs }).catch((error: unknown) => {
        this.#followAdvice(String(error));
        throw error;
      });
    this.#stage.leaving = node;
    await this.waits.ask(this.client(), `the removal of ${node}`, remove, "NOT_IN_CLUSTER");
    this.#stage.leaving = undefined;
    this.#stage.cluster.retire(node);
  }

  /**
   * Only an operator may give up a copy that a recovery has left out (M9). This one does so when the cluster asks for
   * it. If the call fails, the cluster asks again.
   */
  #followAdvice(message: string): void {
    const node = /quorate cluster discard (\w+)/.exec(message)?.[1];
    if (node === undefined || this.#stage.losses === 0) return;
    const { api, clock } = this.client();
    clock.enter(() => void Promise.allSettled([internalsOf(api.admin).discard(node)]));
  }

  #isRoomy(name: NodeName): boolean {
    return isRoomy(this.#stage.setup, name);
  }

  /** Returns why the cluster is not whole without its absent nodes, or "". */
  #flawOf(status: ClusterStatus): string {
    const { absent, shards } = this.#stage.cluster;
    const missing = shards.find((name) => status.ensembles[name] === undefined);
    if (missing !== undefined) return `${missing} is missing`;
    if (status.moves !== undefined) return `moves are running: ${JSON.stringify(status.moves)}`;
    for (const [name, { peers, placed }] of Object.entries(status.ensembles)) {
      const dead = peers.find(({ node }) => absent.has(node));
      if (dead !== undefined) return `${name} keeps the dead node ${dead.node}`;
      const copies = peers.filter(({ trusted }) => trusted).length;
      if (copies !== peers.length || (name === rootEnsemble ? copies < replicas : copies !== replicas))
        return `${name} has ${copies} complete copies on ${peers.length} members`;
      if (placed === false) return `${name} is pinned`;
    }
    const problems = status.health?.problems ?? [];
    const isExcused = (kind: string, node: NodeName): boolean =>
      absent.has(node) || (kind === "disk-full" && !this.#isRoomy(node));
    return problems.find(({ kind, node = "" }) => !isExcused(kind, node))?.message ?? "";
  }
}
