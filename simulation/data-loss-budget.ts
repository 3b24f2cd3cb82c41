/**
 * Tracks which disks have lost data, and decides whether another may. No protocol can recover what a quorum has lost.
 * So in every view, including joint and pending ones, a quorum of the members must always be intact. Losses are tracked
 * by ensemble and peer.
 */
import { compareBallots } from "#protocol/consensus/ballot";
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { ensembleNameOf } from "#protocol/cluster/ensemble-id";
import { compareFacts, type PeerRecord, type View } from "#protocol/consensus/fact";
import { nodeOf, type EnsembleName, type NodeName, type PeerId } from "#protocol/identifiers";
import { includesPeer } from "#protocol/consensus/views";
import { isTrustedBy } from "#machines/peer/guards";
import type { Cluster } from "./cluster.ts";

type CountedView = readonly [EnsembleName, View];

interface Loss {
  readonly node: NodeName;
  readonly ensemble: EnsembleName;
  /** The peer's record at the time of the loss. The peer has recovered only when its record is at least as new. */
  readonly record: PeerRecord | undefined;
}

export class DataLossBudget {
  readonly #cluster: Cluster;
  /** The peers that have lost data and not yet recovered, by label (`demo/n1`). */
  readonly #lost = new Map<string, Loss>();
  /** Nodes that stay down until the others have shown that they can serve without them. */
  readonly gone = new Set<NodeName>();
  /** For each node, the number of active faults that lose its data. */
  readonly #losing = new Map<NodeName, number>();
  /** Views that an operator has requested, and that may not be on any disk yet. */
  readonly #expected = new Set<CountedView>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Reserves views that an operator is about to request.
   * @returns a function that ends the reservation, or null if one of the views would have no intact quorum and must not
   * be requested.
   */
  expect(views: readonly CountedView[]): (() => void) | null {
    if (!views.every((view) => this.#hasQuorum(view))) return null;
    for (const view of views) this.#expected.add(view);
    return () => {
      for (const view of views) this.#expected.delete(view);
    };
  }

  /**
   * All views that can result from removing `node`: without a replacement, or with any other node, because the cluster
   * chooses it. If the node held the only member, all data moves to a disk that must not be about to lose it.
   */
  without(node: NodeName): readonly CountedView[] {
    return this.#views()
      .filter(([, view]) => view.some((peer) => nodeOf(peer) === node))
      .flatMap(([ensemble, view]) => {
        const left = view.filter((peer) => nodeOf(peer) !== node);
        const held = new Set(view.map(nodeOf));
        const others = this.#cluster.nodeNames.filter((name) => !held.has(name));
        return [left, ...others.map((name) => [...left, this.#cluster.peerAt(name)])].map((after): CountedView => [
          ensemble,
          after,
        ]);
      });
  }

  /**
   * Starts a data loss on a node, whose disk does not count as intact until `end`.
   * @returns false if a quorum needs that disk, in which case the fault must not be applied.
   */
  begin(node: NodeName): boolean {
    if (!this.#views().every((view) => this.#hasQuorum(view, node))) return false;
    this.#losing.set(node, (this.#losing.get(node) ?? 0) + 1);
    this.note(node);
    return true;
  }

  /** Marks all peers of a node as lost. Call this just before its disk loses data. */
  note(node: NodeName): void {
    const { disk } = this.#cluster.host(node);
    for (const label of disk.labels) {
      const known = this.#lost.get(label)?.record;
      const record = disk.record(label);
      const isNewer = known === undefined || (record !== undefined && compareFacts(record.fact, known.fact) > 0);
      this.#lost.set(label, { node, ensemble: label.slice(0, label.indexOf("/")), record: isNewer ? record : known });
    }
  }

  end(node: NodeName): void {
    this.#losing.set(node, (this.#losing.get(node) ?? 1) - 1);
  }

  /** Whether each view in force has a quorum of healthy nodes whose disks are intact. */
  hasQuorumOf(ensemble: EnsembleName, isHealthy: (node: NodeName) => boolean): boolean {
    const views = this.#cluster.ledger.viewsInForce(ensemble);
    const isIntact = (peer: string): boolean =>
      isHealthy(nodeOf(peer)) && !this.#isLost(ensemble, peer) && !this.#wasOutside(ensemble, peer);
    return views.length > 0 && views.every((view) => view.filter(isIntact).length * 2 > view.length);
  }

  #views(): readonly CountedView[] {
    const { ledger } = this.#cluster;
    const known = ledger.ensembles.flatMap((ensemble) =>
      ledger.viewsAhead(ensemble).map((view): CountedView => [ensemble, view]),
    );
    return [...known, ...this.#expected];
  }

  /**
   * Whether a majority of the view is intact, counting `node` as lost. While any member is lost, members that were
   * removed and have not copied a leader since do not count either (docs/internals/decisions/0015).
   */
  #hasQuorum([ensemble, view]: CountedView, node: NodeName = ""): boolean {
    const intact = view.filter((peer) => nodeOf(peer) !== node && !this.#isLost(ensemble, peer));
    const outside = ensemble === rootEnsemble ? this.#losingOutside(view, node) : 0;
    if (intact.length === view.length && outside === 0) return true;
    return intact.filter((peer) => !this.#wasOutside(ensemble, peer)).length * 2 > view.length + outside;
  }

  /** Whether the peer's data stems from an earlier membership, because it was removed and possibly added again. */
  #wasOutside(ensemble: EnsembleName, peer: PeerId): boolean {
    const record = this.#cluster.host(nodeOf(peer)).disk.record(`${ensemble}/${peer}`);
    const newest = this.#cluster.ledger.newestFact(ensemble);
    if (record === undefined || newest === null) return false;
    return !includesPeer(newest, peer) || !isTrustedBy({ self: peer, ...record }, newest);
  }

  /**
   * Counts the nodes outside the view that are losing data. The cluster adds nodes to the root ensemble automatically,
   * so they may be in its next view.
   */
  #losingOutside(view: View, node: NodeName): number {
    const members = new Set(view.map(nodeOf));
    return this.#cluster.nodeNames.filter((name) => !members.has(name) && (name === node || this.#isLosing(name)))
      .length;
  }

  /** A ruined index outlasts its fault, because it may cost the node's members their trust at any later start. */
  #isLosing(node: NodeName): boolean {
    return this.gone.has(node) || (this.#losing.get(node) ?? 0) > 0 || this.#cluster.host(node).disk.hasRuinedIndex;
  }

  #isLost(ensemble: EnsembleName, peer: string): boolean {
    // Check the node too, because the peer may have become a member after the disk started to lose data.
    if (this.#isLosing(nodeOf(peer))) return true;
    const label = `${ensemble}/${peer}`;
    const loss = this.#lost.get(label);
    if (loss === undefined) return !this.#cluster.hasDirectoryOf(peer);
    if (!this.#hasRecovered(label, loss)) return true;
    this.#lost.delete(label);
    return false;
  }

  /**
   * Whether a peer has recovered: it reports itself as trusted, and its disk has everything that it ever acknowledged,
   * or newer versions.
   */
  #hasRecovered(label: string, { node, ensemble, record }: Loss): boolean {
    const name = ensembleNameOf(ensemble);
    const status = this.#cluster
      .node(node)
      ?.status()
      .peers.find((peer) => peer.ensemble === name && `${ensemble}/${peer.peer}` === label);
    const isTrusted = this.#cluster.node(node)?.isTrusted(name) === true;
    if (status === undefined || !isTrusted || !["leading", "following"].includes(status.state)) return false;
    const now = this.#cluster.host(node).disk.record(label);
    if (now === undefined) return false;
    if (record !== undefined && (compareFacts(now.fact, record.fact) < 0 || now.promised.epoch < record.promised.epoch))
      return false;
    return this.#cluster.ledger.heldBy(node, ensemble).every(([key, ballot]) => {
      const held = this.#cluster.ballotAt(node, ensemble, key);
      return held !== null && compareBallots(held, ballot) >= 0;
    });
  }
}
