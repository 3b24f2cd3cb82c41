/**
 * Checks each move against M1, M2, M3 and M10 of docs/operations/PLACEMENT.md. It knows what is on the disks and when each
 * node was really away, and uses nothing of the planner.
 */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { parseLabel } from "#protocol/cluster/obsolete-copy";
import type { Move } from "#protocol/cluster/placement";
import type { Fact } from "#protocol/consensus/fact";
import type { StoredObject } from "#protocol/consensus/object";
import { stageOf } from "#protocol/consensus/views";
import { type EnsembleName, type NodeName, nodeOf } from "#protocol/identifiers";
import { decodeState } from "#services/cluster/manager/state-codec";
import { reserveFor } from "#services/storage/space/disk-space";
import type { Cluster } from "../../cluster.ts";
import { reserveBytes } from "../../storage.ts";
import type { Stage } from "../stage.ts";
import { replicas, isRoomy } from "./roster.ts";

interface Outage {
  readonly node: NodeName;
  readonly fromMs: number;
  untilMs: number;
}

/** A proposed change, with the keys that were acknowledged before it. */
interface Proposal {
  readonly keys: readonly string[];
  isJoint: boolean;
}

export interface MoveCheckerOptions {
  readonly stage: Stage;
  readonly replaceAfterMs: number;
  /** Returns the keys that an ensemble certainly has. */
  keysOf(ensemble: EnsembleName): readonly string[];
  /** Is called when a change is first on a disk. */
  proposed(added: readonly NodeName[], removed: readonly NodeName[]): void;
  count(what: string): void;
}

/** A move may start on a survey of this age. */
const surveyAgeMs = 3000;
/** A node is last heard up to a gossip interval before its outage, and up to a restart after it. Messages can be lost too. */
const unheardMs = 1500;
/** A write of the root ensemble can take until its timeout. */
const writeMs = 6000;
/** Even a repair must leave this much free space on its target. */
export const repairLevelBytes = 1.25 * reserveBytes;
/** A disk may have grown by this much since the survey on which a move was planned. */
const growthBytes = 16_384;

export class MoveChecker {
  /** The last time at which another program has taken disk space. */
  filledMs = -Infinity;
  readonly #options: MoveCheckerOptions & { readonly cluster: Cluster };
  readonly #outages: Outage[] = [];
  /** By ensemble and the ballot of the proposal. */
  readonly #proposals = new Map<string, Proposal>();
  readonly #replacements = new Set<string>();
  readonly #planned = new Set<string>();
  /** The last time at which each node has started, come back, or was seen with a disk that others had filled. */
  readonly #unfitMs = new Map<NodeName, number>();

  constructor(options: MoveCheckerOptions) {
    this.#options = { ...options, cluster: options.stage.cluster };
  }

  begin(): void {
    const { cluster, stage } = this.#options;
    // The ballots of a new cluster begin again.
    stage.lossListeners.push({ began: (isRebuilt) => isRebuilt && this.#proposals.clear() });
    cluster.onPresence = (node) => this.#observe(node);
    cluster.onRecord = (label, { fact }) => this.#recorded(parseLabel(label).id, fact);
    cluster.onObject = (ensemble, object) => ensemble === rootEnsemble && this.#stored(object);
  }

  #observe(node: NodeName): void {
    const { cluster } = this.#options;
    this.#unfitMs.set(node, cluster.nowMs);
    const isAway = cluster.host(node).running?.bus.isConnected !== true;
    const outage = this.#outages.find((one) => one.node === node && one.untilMs === Infinity);
    if (isAway && outage === undefined) this.#outages.push({ node, fromMs: cluster.nowMs, untilMs: Infinity });
    if (!isAway && outage !== undefined) outage.untilMs = cluster.nowMs;
  }

  #recorded(ensemble: EnsembleName, fact: Fact): void {
    const stage = stageOf(fact);
    if (stage === "stable") return;
    const [next = [], old = []] = fact.pending.views.map((view) => view.map(nodeOf));
    const added = next.filter((node) => !old.includes(node));
    const removed = old.filter((node) => !next.includes(node));
    const id = `${ensemble} ${fact.pending.vsn.epoch} ${fact.pending.vsn.seq}`;
    const move = `${ensemble} moves from ${old.join()} to ${next.join()}`;
    let proposal = this.#proposals.get(id);
    if (proposal === undefined) {
      proposal = { keys: this.#keysToCopy(ensemble, old), isJoint: false };
      this.#proposals.set(id, proposal);
      this.#checkStart(move, added, [old, next]);
      for (const node of added) this.#checkRoom(move, ensemble, node, old);
      this.#options.proposed(added, removed);
    }
    if (stage === "proposed" || proposal.isJoint) return;
    proposal.isJoint = true;
    this.#options.count("moves");
    const hasTaker = this.#options.cluster.present.some((node) => !old.includes(node) && this.#canTake(node));
    const copies = old.filter((node) => hasTaker || !this.#isGivenUp(node)).length;
    if (next.length < Math.min(copies, replicas)) this.#violate(`M1: ${move}, and loses a copy`);
    for (const node of removed.length > 0 ? added : []) this.#checkCopy(move, ensemble, node, proposal.keys);
  }

  /** Whether the operator is removing a node that is away. Its copy may go if no node can take it (M1). */
  #isGivenUp(node: NodeName): boolean {
    const { cluster, stage } = this.#options;
    const sinceMs = cluster.nowMs - surveyAgeMs;
    return node === stage.leaving && this.#outages.some((one) => one.node === node && one.untilMs > sinceMs);
  }

  /** Whether a node was ready for any replica all the time in which a move that ends now can have been planned. */
  #canTake(node: NodeName): boolean {
    const { cluster, stage } = this.#options;
    const { disk, running } = cluster.host(node);
    const hasRoom = isRoomy(stage.setup, node) && !cluster.foreignMemory.has(node) && disk.foreignBytes === 0;
    const isSteady = (this.#unfitMs.get(node) ?? -Infinity) < cluster.nowMs - surveyAgeMs - writeMs;
    // After a recovery, a node may keep a copy that blocks a new replica (M9).
    return running?.bus.isConnected === true && hasRoom && isSteady && stage.losses === 0;
  }

  /** Checks that a new move fits together with all others that run to the same node, begun or not. */
  #checkBookings(moves: readonly Move[]): void {
    const { cluster, stage } = this.#options;
    const copies = moves.filter(({ name, add }) => add !== "" && name !== rootEnsemble);
    for (const { name, add, remove } of copies) {
      const id = `${name} ${add} ${remove}`;
      if (this.#planned.has(id)) continue;
      this.#planned.add(id);
      const node = nodeOf(add);
      const totalBytes = stage.setup.diskBytes?.[node];
      if (totalBytes === undefined || cluster.nowMs < this.filledMs + surveyAgeMs) continue;
      const names = copies.filter((move) => move.add === add).map((move) => move.name);
      const missingOf = (one: EnsembleName): number =>
        Math.max(0, ...cluster.membersOf(one).map((holder) => this.#bytesAt(holder, one) - this.#bytesAt(node, one)));
      const bytes = names.reduce((sum, one) => sum + missingOf(one), 0);
      const levelBytes = (repairLevelBytes / reserveBytes) * reserveFor(reserveBytes, totalBytes);
      const roomBytes = totalBytes - cluster.host(node).disk.usedBytes - levelBytes;
      if (names.length > 1 && bytes > Math.max(0, roomBytes) + growthBytes)
        this.#violate(`room: ${names.join(", ")} move ${bytes} bytes to ${node}, which has room for ${roomBytes}`);
    }
  }

  /** The ledger sees no removal, so it still has the keys of a copy that a recovery has left out. */
  #bytesAt(node: NodeName, ensemble: EnsembleName): number {
    const { cluster } = this.#options;
    const { running, disk } = cluster.host(node);
    const storage = disk.process?.isServing === true ? running?.storage : undefined;
    return cluster.ledger.bytesAt(node, ensemble, (key) => storage?.leaf(ensemble, key).kind !== "absent");
  }

  #checkStart(move: string, added: readonly NodeName[], views: readonly (readonly NodeName[])[]): void {
    const { nowMs } = this.#options.cluster;
    const isAway = (node: NodeName): boolean =>
      this.#outages.some((one) => one.node === node && one.untilMs > nowMs && one.fromMs < nowMs - surveyAgeMs);
    if (added.some(isAway)) this.#violate(`M2: ${move}, although its target is away`);
    if (views.some((view) => 2 * view.filter(isAway).length >= view.length))
      this.#violate(`M2: ${move} without a running majority`);
  }

  #checkRoom(move: string, ensemble: EnsembleName, node: NodeName, holders: readonly NodeName[]): void {
    const { cluster, stage } = this.#options;
    const totalBytes = stage.setup.diskBytes?.[node];
    if (totalBytes === undefined || cluster.nowMs < this.filledMs + surveyAgeMs) return;
    const bytes = Math.max(...holders.map((holder) => this.#bytesAt(holder, ensemble)));
    const roomBytes = totalBytes - cluster.host(node).disk.usedBytes - reserveFor(reserveBytes, totalBytes);
    if (ensemble !== rootEnsemble && bytes > roomBytes)
      this.#violate(`room: ${move} with ${bytes} bytes, and ${node} has room for ${roomBytes}`);
  }

  #keysAt(node: NodeName, ensemble: EnsembleName): ReadonlySet<string> {
    return new Set(this.#options.cluster.ledger.heldBy(node, ensemble).map(([key]) => key));
  }

  /** `keysOf` learns what a restore or a recovery has lost only when that ends. Until then, the old members' disks say. */
  #keysToCopy(ensemble: EnsembleName, old: readonly NodeName[]): readonly string[] {
    const disks = this.#options.stage.isLosing ? old.map((node) => this.#keysAt(node, ensemble)) : [];
    return this.#options.keysOf(ensemble).filter((key) => disks.every((held) => held.has(key)));
  }

  #checkCopy(move: string, ensemble: EnsembleName, node: NodeName, keysBefore: readonly string[]): void {
    const held = this.#keysAt(node, ensemble);
    const lacking = this.#options.keysOf(ensemble).filter((key) => keysBefore.includes(key) && !held.has(key));
    if (lacking.length > 0) this.#violate(`M1: ${move}, although ${node} lacks ${lacking.length} keys`);
  }

  #stored({ value }: StoredObject): void {
    const { cluster, replaceAfterMs } = this.#options;
    const moves = (value && decodeState(value).placement?.moves) ?? [];
    for (const node of cluster.present)
      if (cluster.host(node).disk.foreignBytes > 0) this.#unfitMs.set(node, cluster.nowMs);
    this.#checkBookings(moves);
    for (const { name, add, remove, reason } of moves) {
      const id = `${name} ${add} ${remove}`;
      if (reason !== "lost" || this.#replacements.has(id)) continue;
      this.#replacements.add(id);
      this.#options.count("replacements");
      if (this.#longestOutageMs(nodeOf(remove), cluster.nowMs - writeMs) < replaceAfterMs - unheardMs)
        this.#violate(`M3: ${remove} is replaced in ${name} before replaceAfterMs`);
    }
  }

  /** Of the outages that lasted beyond `sinceMs`. Outages count as one if the node had no time to gossip in between. */
  #longestOutageMs(node: NodeName, sinceMs: number): number {
    let longestMs = 0;
    let startMs = 0;
    let endMs = -Infinity;
    for (const { fromMs, untilMs } of this.#outages.filter((one) => one.node === node)) {
      if (fromMs - endMs > unheardMs / 3) startMs = fromMs;
      endMs = Math.min(untilMs, this.#options.cluster.nowMs);
      if (endMs >= sinceMs) longestMs = Math.max(longestMs, endMs - startMs);
    }
    return longestMs;
  }

  #violate(what: string): void {
    const { cluster } = this.#options;
    cluster.violate({ judge: "placement", what, atMs: cluster.nowMs });
  }
}
