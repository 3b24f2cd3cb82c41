/**
 * Which disks have lost what they had, and whether another one may. What a quorum has lost no protocol can bring back; so of each view,
 * joint ones and those to come included, a quorum of members is always without loss. It is counted by ensemble and peer.
 */
import { compareBallots } from "#machines/protocol/ballot";
import { rootEnsemble } from "#machines/protocol/cluster-state";
import { compareFacts, type PeerRecord, type View } from "#machines/protocol/fact";
import { nodeOf, type EnsembleName, type NodeName, type PeerId } from "#machines/protocol/identifiers";
import { includesPeer } from "#machines/protocol/views";
import { isTrustedBy } from "#machines/peer/guards";
import type { Cluster } from "./cluster.ts";

type CountedView = readonly [EnsembleName, View];

interface Loss {
  readonly node: NodeName;
  readonly ensemble: EnsembleName;
  /** What it knew when it lost something: it has to know that again. */
  readonly record: PeerRecord | undefined;
}

export class Losses {
  readonly #cluster: Cluster;
  /** By peer label (`demo/n1`). */
  readonly #lost = new Map<string, Loss>();
  /** Nodes that are down until the others have shown that they do without. */
  readonly gone = new Set<NodeName>();
  /** Nodes whose disk still loses what is written. */
  readonly #losing = new Map<NodeName, number>();
  /** Views that an operator has asked for, which no disk may know yet. */
  readonly #expected = new Set<CountedView>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * An operator is about to ask for these views, and waits for them until what is returned is called. @returns null when one of them would
   * have no quorum without loss: it must not be asked for.
   */
  expect(views: readonly CountedView[]): (() => void) | null {
    if (!views.every((view) => this.#hasQuorum(view))) return null;
    for (const view of views) this.#expected.add(view);
    return () => {
      for (const view of views) this.#expected.delete(view);
    };
  }

  /**
   * What may become of all views when the node goes: nobody takes its place, or any other node does. An operator does not know which one the
   * cluster chooses. Where the node held the only member, all data move to a disk that must not be about to lose them.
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

  /** From now until `end` the node's disk counts for nothing. @returns false, and nothing may be lost, when it is needed. */
  begin(node: NodeName): boolean {
    if (!this.#views().every((view) => this.#hasQuorum(view, node))) return false;
    this.#losing.set(node, (this.#losing.get(node) ?? 0) + 1);
    this.note(node);
    return true;
  }

  /** The node's disk is about to lose something. */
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

  /** Whether each view that counts now has a quorum of such nodes, whose disks hold all that they should. */
  hasQuorumOf(ensemble: EnsembleName, isWell: (node: NodeName) => boolean): boolean {
    const views = this.#cluster.ledger.viewsInForce(ensemble);
    const isSound = (peer: string): boolean =>
      isWell(nodeOf(peer)) && !this.#isLost(ensemble, peer) && !this.#wasOutside(ensemble, peer);
    return views.length > 0 && views.every((view) => view.filter(isSound).length * 2 > view.length);
  }

  #views(): readonly CountedView[] {
    const { ledger } = this.#cluster;
    const known = ledger.ensembles.flatMap((ensemble) =>
      ledger.viewsAhead(ensemble).map((view): CountedView => [ensemble, view]),
    );
    return [...known, ...this.#expected];
  }

  /**
   * Whether more than half of its members have lost nothing; `node` counts as one that has. While any of them has, those that were outside and
   * have not copied a leader since count as little: docs/decisions/0015.
   */
  #hasQuorum([ensemble, view]: CountedView, node: NodeName = ""): boolean {
    const whole = view.filter((peer) => nodeOf(peer) !== node && !this.#isLost(ensemble, peer));
    const outside = ensemble === rootEnsemble ? this.#losingOutside(view, node) : 0;
    if (whole.length === view.length && outside === 0) return true;
    return whole.filter((peer) => !this.#wasOutside(ensemble, peer)).length * 2 > view.length + outside;
  }

  /** It was a member before, and its data are of that time. */
  #wasOutside(ensemble: EnsembleName, peer: PeerId): boolean {
    const record = this.#cluster.host(nodeOf(peer)).disk.record(`${ensemble}/${peer}`);
    const newest = this.#cluster.ledger.newestFact(ensemble);
    if (record === undefined || newest === null) return false;
    return !includesPeer(newest, peer) || !isTrustedBy({ self: peer, ...record }, newest);
  }

  /** The cluster takes nodes into the root ensemble by itself: a disk that loses something may be in its next view. */
  #losingOutside(view: View, node: NodeName): number {
    const members = new Set(view.map(nodeOf));
    return this.#cluster.nodeNames.filter((name) => !members.has(name) && (name === node || this.#isLosing(name)))
      .length;
  }

  #isLosing(node: NodeName): boolean {
    return this.gone.has(node) || (this.#losing.get(node) ?? 0) > 0;
  }

  #isLost(ensemble: EnsembleName, peer: string): boolean {
    // It may have become a member since its disk began to lose something.
    if (this.#isLosing(nodeOf(peer))) return true;
    const label = `${ensemble}/${peer}`;
    const loss = this.#lost.get(label);
    if (loss === undefined) return !this.#cluster.hasDirectoryOf(peer);
    if (!this.#isBack(label, loss)) return true;
    this.#lost.delete(label);
    return false;
  }

  /** It counts again, by its own word, and its disk has all that it ever acknowledged, or something newer. */
  #isBack(label: string, { node, ensemble, record }: Loss): boolean {
    const status = this.#cluster
      .node(node)
      ?.status()
      .peers.find((peer) => `${ensemble}/${peer.peer}` === label);
    const isTrusted = this.#cluster.node(node)?.isTrusted(ensemble) === true;
    if (status?.ensemble !== ensemble || !isTrusted || !["leading", "following"].includes(status.state)) return false;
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
