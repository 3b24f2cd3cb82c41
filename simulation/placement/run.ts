/**
 * A cluster that keeps itself whole, in virtual time. It grows from three to five nodes under writes, while nodes flap,
 * die in the middle of a move, stay away and return, and the leader of `root` is lost. No operator helps.
 */
import { rootEnsemble } from "#machines/protocol/cluster/cluster-state";
import type { NodeName } from "#machines/protocol/identifiers";
import { nodeLoads } from "#services/client/placement-status";
import type { ClusterStatus } from "#services/types/public-types";
import type { Violation } from "../checkers/verdict.ts";
import { Cluster, type SimulatedClient } from "../cluster.ts";
import { calmNetwork } from "../network.ts";
import { type SeededRandom, streamOf } from "../random.ts";
import { drawWeather } from "../ring/run.ts";
import { Waits } from "../ring/waits.ts";
import { EntryHistory } from "../wipes/entries.ts";
import { MoveChecker } from "./move-checker.ts";

export interface PlacementResult {
  readonly violations: readonly Violation[];
  /** How often each event has occurred, and how many writes were acknowledged. */
  readonly counts: Readonly<Record<string, number>>;
}

const firstMembers = ["n1", "n2", "n3"];
const ensembles = ["a", "b", "c"];
const replicas = 3;
const replaceAfterMs = 4000;
/** Late frames are limited, so that a node that is not heard for `replaceAfterMs` really is away. */
const lateUs = 100_000;
const troubles = ["flap", "outage", "rootLeader", "target", "source", "rootLeaderInMove"] as const;

export async function simulatePlacement({ seed }: { readonly seed: string | number }): Promise<PlacementResult> {
  const run = new PlacementRun(seed);
  await run.play();
  return run.result();
}

class PlacementRun {
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #entries: ReadonlyMap<string, EntryHistory>;
  readonly #observer: SimulatedClient;
  readonly #waits: Waits;
  readonly #checker: MoveChecker;
  readonly #counts: Record<string, number> = {};
  /** The nodes that are down or cut off, each with the function that brings it back. */
  readonly #away = new Map<NodeName, () => void>();
  /** The nodes that never return. */
  #dead: readonly NodeName[] = [];
  /** The troubles that wait for the next move. */
  readonly #inMove: (typeof troubles)[number][] = [];
  #flaw = "";

  constructor(seed: string | number) {
    this.#random = streamOf(seed, "placement");
    const hasZones = this.#random.chance(0.3);
    this.#cluster = new Cluster({
      ...{ seed, nodes: 5, ensembles: {}, members: firstMembers },
      ...(hasZones && { zones: { n1: "x", n2: "x", n3: "y", n4: "y", n5: "z" } }),
      settings: { gossipMs: 250, replaceAfterMs, changeTimeoutMs: 1000, rootPeers: replicas, ringPartitions: 8 },
    });
    this.#entries = new Map(ensembles.map((name) => [name, new EntryHistory(this.#cluster, name)]));
    this.#observer = this.#cluster.client("observer");
    this.#waits = new Waits(this.#cluster, "service", () => this.#flaw);
    this.#checker = new MoveChecker({
      ...{ cluster: this.#cluster, replaceAfterMs },
      keysOf: (ensemble) => this.#entries.get(ensemble)?.present ?? [],
      // The fault comes after the disk's write has ended.
      proposed: (added, removed) => this.#after(1, 40, () => this.#hitMove(added, removed)),
      count: (what) => this.#count(what),
    });
  }

  result(): PlacementResult {
    const entries = [...this.#entries.values()].reduce((sum, { acknowledged }) => sum + acknowledged, 0);
    return { violations: this.#cluster.violations, counts: { ...this.#counts, entries } };
  }

  async play(): Promise<void> {
    const [cluster, random, waits] = [this.#cluster, this.#random, this.#waits];
    const histories = [...this.#entries.values()];
    const isIdle = (): boolean => histories.every((history) => history.isIdle);
    for (const name of firstMembers) cluster.start(name);
    await waits.ask(this.#observer, "the creation", (admin) =>
      Promise.all(ensembles.map((name) => admin.ensureEnsemble(name, { replicas }))),
    );
    for (const history of histories) history.create(4);
    await waits.until("the first writes end", isIdle);
    for (const history of histories) history.start(random, 1000);
    for (const name of ["n4", "n5"]) cluster.start(name);
    await waits.until("the new nodes join", () =>
      cluster.nodeNames.every((name) => cluster.node(name)?.status().membership.nodes.length === 5),
    );
    const weather = drawWeather(random);
    cluster.network.conditions = { ...weather, lateUs: Math.min(weather.lateUs, lateUs) };
    this.#after(500, 3000, () => (cluster.network.conditions = calmNetwork));
    for (let left = 3; left > 0; left -= 1) {
      this.#trouble(random.pick(troubles));
      await waits.pass(random.between(500, 3500));
    }
    this.#inMove.length = 0;
    const dead = (this.#dead = random.chance(0.3) ? [...this.#away.keys()].slice(0, 1) : []);
    for (const node of dead) this.#away.delete(node);
    if (dead.length > 0) this.#count("deaths");
    await waits.until("the nodes return", () => this.#away.size === 0);
    await this.#untilWhole(dead);
    for (const history of histories) history.stop();
    await waits.until("the last writes end", isIdle);
    for (const history of histories) history.judge();
    await waits.until("the entries are read", isIdle);
  }

  #trouble(trouble: (typeof troubles)[number]): void {
    const node = this.#random.pick(this.#cluster.nodeNames);
    if (trouble === "flap")
      for (const atMs of [0, 1200, 2400]) this.#after(atMs, atMs + 100, () => this.#takeAway(node, "flaps", 900));
    else if (trouble === "outage") this.#takeAway(node, "outages", 8000, 4000);
    else if (trouble === "rootLeader") this.#takeAway(this.#cluster.leader(rootEnsemble), "rootLeaders", 6000);
    else this.#inMove.push(trouble);
  }

  #hitMove([target]: readonly NodeName[], [source]: readonly NodeName[]): void {
    const trouble = this.#inMove.shift();
    if (trouble === "target") this.#takeAway(target, "targets", 7000);
    else if (trouble === "source") this.#takeAway(source, "sources", 7000);
    else if (trouble !== undefined) this.#takeAway(this.#cluster.leader(rootEnsemble), "rootLeadersInMove", 3000);
  }

  /** Kills a node or cuts it off, for a random time. */
  #takeAway(node: NodeName | undefined, what: string, mostMs: number, leastMs = 100): void {
    const [cluster, random] = [this.#cluster, this.#random];
    if (node === undefined || this.#away.has(node) || this.#dead.includes(node) || !cluster.isUp(node)) return;
    this.#count(what);
    const [isCut, returned] = [random.chance(0.3), this.#checker.away(node)];
    if (isCut) cluster.setConnected(node, false);
    else cluster.crash(node, random.pick([0, 100]));
    const bringBack = (): void => {
      this.#away.delete(node);
      returned();
      if (isCut) cluster.setConnected(node, true);
      else cluster.start(node);
    };
    this.#away.set(node, bringBack);
    this.#after(leastMs + 100, mostMs, () => this.#away.get(node) === bringBack && bringBack());
  }

  async #untilWhole(dead: readonly NodeName[]): Promise<void> {
    const { api, clock } = this.#observer;
    const judge = (status?: ClusterStatus): void => {
      this.#flaw = status === undefined ? "no node answers" : flawOf(status, dead);
      if (this.#flaw !== "") this.#after(500, 600, ask);
    };
    const ask = (): void => clock.enter(() => void api.status().then(judge, () => judge()));
    this.#flaw = "no status has come";
    ask();
    await this.#waits.until("the cluster is whole", () => this.#flaw === "");
  }

  #after(fromMs: number, toMs: number, run: () => unknown): void {
    this.#cluster.time.after(this.#random.between(fromMs, toMs) * 1000, run);
  }

  #count(name: string): void {
    this.#counts[name] = (this.#counts[name] ?? 0) + 1;
  }
}

/** Returns why the cluster is not whole and balanced without the dead nodes, or "". */
function flawOf(status: ClusterStatus, dead: readonly NodeName[]): string {
  const problem = status.health?.problems.find(({ node = "" }) => !dead.includes(node));
  if (problem !== undefined) return problem.message;
  if (status.moves !== undefined) return `moves are running: ${JSON.stringify(status.moves)}`;
  const loads = nodeLoads(status).filter(({ node }) => !dead.includes(node));
  const zones = new Set(loads.map(({ zone }) => zone));
  for (const [name, { peers }] of Object.entries(status.ensembles)) {
    const holders = loads.filter(({ node }) => peers.some((peer) => peer.node === node && peer.trusted));
    if (holders.length !== replicas || peers.length !== replicas)
      return `${name} has ${holders.length} complete copies`;
    if (new Set(holders.map(({ zone }) => zone)).size < zones.size) return `${name} leaves a zone out`;
  }
  const isUneven = loads.some((one) =>
    loads.some((other) => one.zone === other.zone && one.replicas > other.replicas + 1),
  );
  return isUneven ? `the loads are ${JSON.stringify(loads)}` : "";
}
