/**
 * The ledger checks the protocol's internal invariants. It observes every frame that is sent and every write that
 * becomes durable, and checks that:
 * - each epoch has one leader, and each ballot has one object;
 * - a peer's facts and promises never go back, and it promises each epoch to one candidate;
 * - committed views only move forward;
 * - an acknowledged write is on the disks of a majority;
 * - an ensemble that reuses a name is led only in epochs above those of its predecessors.
 *
 * The ledger knows ensembles by id, except in `acknowledged` and `idOf`.
 */
import { compareBallots, type Ballot } from "#protocol/consensus/ballot";
import { type EnsembleId, ensembleNameOf } from "#protocol/cluster/ensemble-id";
import { compareFacts, newestFact, type Fact, type PeerRecord, type View, type Views } from "#protocol/consensus/fact";
import { nodeOf, type EnsembleName, type NodeName, type PeerId } from "#protocol/identifiers";
import type { Message } from "#protocol/messages";
import { commitRecordKey, decodeCommitRecord } from "#protocol/operations/commit";
import type { StoredObject } from "#protocol/consensus/object";
import { ballotOf } from "#protocol/operations/watch";
import { stageOf } from "#protocol/consensus/views";
import { isPlaceholder } from "#services/consensus/placeholder";
import type { Violation } from "./verdict.ts";

export interface LedgerOptions {
  /** The initial members of each ensemble. */
  readonly members: ReadonlyMap<EnsembleName, readonly NodeName[]>;
  nowMs(): number;
  found(violation: Violation): void;
}

/**
 * The record of one key: the newest object that was ever durable on each node, the object on each node's current disk,
 * and the object of each ballot.
 */
interface KeyLedger {
  readonly newest: Map<NodeName, StoredObject>;
  readonly newestOnDisk: Map<NodeName, StoredObject>;
  readonly byBallot: Map<string, StoredObject>;
  /** For each version: its first ballot, and when the ledger first saw it. */
  readonly firstBallot: Map<string, { readonly ballot: Ballot; readonly atMs: number }>;
}

/** Views that a quorum had on disk. They were in force until `untilMs`, when a quorum had the next ones. */
interface InForce {
  readonly views: Views;
  untilMs: number;
}

/** The facts that an ensemble's peers have on disk. */
interface ViewLedger {
  readonly facts: Map<PeerId, Fact>;
  /** The newest fact that a quorum of its own views has held at the same time. */
  committed: Fact | null;
  readonly inForce: InForce[];
}

export interface AcknowledgedWrite {
  readonly ensemble: EnsembleId;
  readonly key: string;
  readonly ballot: Ballot;
  readonly atMs: number;
}

export class Ledger {
  readonly #options: LedgerOptions;
  /** The peer that acts as leader, by `ensemble/epoch`. */
  readonly #leaders = new Map<string, PeerId>();
  readonly #records = new Map<string, PeerRecord>();
  /** Peers whose directory was replaced. They may have forgotten promises, so their records are not checked. */
  readonly #replaced = new Set<PeerId>();
  /** The candidate to which a peer promised an epoch, by `label/epoch`. */
  readonly #promises = new Map<string, PeerId>();
  /** The version of the first commit record that lists a write, by `ENSEMBLE/KEY@VERSION`. */
  readonly #recordOf = new Map<string, string>();
  readonly #keys = new Map<string, KeyLedger>();
  readonly #views = new Map<EnsembleName, ViewLedger>();
  /** The ids that each name has had, oldest first, with the highest epoch that had a leader. */
  readonly #ids = new Map<EnsembleName, Map<EnsembleId, number>>();
  /** The number of times that a new view was committed as the only one. */
  viewsSettled = 0;
  /** Called for each write that `acknowledged` is told of. */
  onAcknowledged: (write: AcknowledgedWrite) => void = () => undefined;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  /** The number of epochs that had a leader, over all ensembles. */
  get epochsLed(): number {
    return this.#leaders.size;
  }

  /** Whether the committed fact shows no membership change in progress. */
  isStable(ensemble: EnsembleName): boolean {
    const { committed } = this.#viewsOf(ensemble);
    return committed === null || stageOf(committed) === "stable";
  }

  /** The views that are currently in force, according to the disks of a quorum. */
  viewsOf(ensemble: EnsembleName): Views {
    return this.#viewsOf(ensemble).inForce.at(-1)?.views ?? [];
  }

  /**
   * The views in which a new leader needs a quorum: the committed ones, and any newer ones that some peer has accepted.
   */
  viewsInForce(ensemble: EnsembleName): Views {
    const { committed, facts } = this.#viewsOf(ensemble);
    const newer = [...facts.values()].filter((fact) => committed === null || compareFacts(fact, committed) > 0);
    return [...(committed?.views ?? []), ...newer.flatMap(({ views }) => views)];
  }

  /** The newest fact on any disk. */
  newestFact(ensemble: EnsembleName): Fact | null {
    const { committed, facts } = this.#viewsOf(ensemble);
    const [first, ...others] = committed === null ? [...facts.values()] : [committed, ...facts.values()];
    return first === undefined ? null : newestFact(first, others);
  }

  /** The newest ensemble of each name. */
  get ensembles(): readonly EnsembleId[] {
    return [...this.#views.keys()].filter((id) => this.idOf(ensembleNameOf(id)) === id);
  }

  /** The id of the newest ensemble of this name that has reached a disk. */
  idOf(name: EnsembleName): EnsembleId {
    return [...(this.#ids.get(name)?.keys() ?? [])].at(-1) ?? name;
  }

  /** Every view that counts now or may count later, according to the facts on all disks. */
  viewsAhead(ensemble: EnsembleName): readonly View[] {
    const { committed, facts } = this.#viewsOf(ensemble);
    const ahead = [...facts.values()].filter((fact) => committed === null || compareFacts(fact, committed) >= 0);
    return [
      ...new Map(
        ahead.flatMap(({ views, pending }) => [...views, ...pending.views]).map((view) => [view.join(" "), view]),
      ).values(),
    ];
  }

  /**
   * The ballot of the last object that the node's disk stored for each key. Tombstones are omitted, because they may
   * have been reaped.
   */
  heldBy(node: NodeName, ensemble: EnsembleName): (readonly [string, Ballot])[] {
    return [...this.#keys].flatMap(([name, { newestOnDisk }]) => {
      const object = newestOnDisk.get(node);
      return object === undefined || object.value === null || !name.startsWith(`${ensemble}/`)
        ? []
        : [[object.key, object.ballot] as const];
    });
  }

  /**
   * Returns the version of each key's newest write, by `ENSEMBLE/KEY`. A commit is acknowledged once its record is
   * durable, so the writes in that record count too.
   * @param isCounted selects the disks that are read for an ensemble. By default all are.
   */
  versions(isCounted: (ensemble: EnsembleName, node: NodeName) => boolean = () => true): Map<string, string> {
    const newest = new Map<string, Pick<StoredObject, "ballot" | "version">>();
    const note = (name: string, ballot: Ballot, version: string): void => {
      const known = newest.get(name);
      if (known === undefined || compareBallots(ballot, known.ballot) > 0) newest.set(name, { ballot, version });
    };
    for (const [name, { newestOnDisk, firstBallot }] of this.#keys)
      for (const [node, { key, value, ballot, version }] of newestOnDisk) {
        if (!isCounted(ensembleOf(name), node)) continue;
        note(name, ballot, version);
        if (key !== commitRecordKey) continue;
        // A later leader writes the record again, which does not make its writes newer.
        const committed = firstBallot.get(version)?.ballot ?? ballot;
        for (const write of decodeCommitRecord(value) ?? [])
          note(`${ensembleOf(name)}/${write.key}`, committed, write.version);
      }
    return new Map(Array.from(newest, ([name, { version }]) => [name, version]));
  }

  /** Whether the node's disk has neither this write nor a later one. A key that was deleted since may have been reaped. */
  lacks(node: NodeName, { ensemble, key, ballot }: AcknowledgedWrite): boolean {
    const { newestOnDisk, byBallot } = this.#key(ensemble, key);
    const held = newestOnDisk.get(node);
    if (held !== undefined && compareBallots(held.ballot, ballot) >= 0) return false;
    return ![...byBallot.values()].some((later) => later.value === null && compareBallots(later.ballot, ballot) > 0);
  }

  /** Returns the bytes of the values of an ensemble on a node's disk, without those that another disk knows to be outdated. */
  bytesAt(node: NodeName, ensemble: EnsembleName, isKept: (key: string) => boolean = () => true): number {
    let bytes = 0;
    for (const [name, { newestOnDisk }] of this.#keys) {
      const held = newestOnDisk.get(node);
      if (held === undefined || ensembleOf(name) !== ensemble || !isKept(held.key)) continue;
      const replaces = ({ ballot, version }: StoredObject): boolean =>
        version !== held.version && compareBallots(ballot, held.ballot) > 0;
      if (![...newestOnDisk.values()].some(replaces)) bytes += held.value?.length ?? 0;
    }
    return bytes;
  }

  /**
   * Records that the node now has an older or an empty directory. Its peers' earlier promises and facts are no longer
   * compared with later ones.
   */
  replaced(node: NodeName, isEmpty: boolean): void {
    for (const label of this.#records.keys()) if (nodeOf(peerOf(label)) === node) this.#replaced.add(peerOf(label));
    for (const { facts } of this.#views.values())
      for (const peer of facts.keys()) if (nodeOf(peer) === node) facts.delete(peer);
    if (isEmpty) for (const { newestOnDisk } of this.#keys.values()) newestOnDisk.delete(node);
  }

  /** Called when a node sends a frame. */
  sent(messages: readonly Message[]): void {
    for (const message of messages) {
      switch (message.type) {
        case "commit":
          this.#checkLeader(message.ensemble, message.fact.epoch, message.from);
          break;
        case "newEpoch":
        case "checkEpoch":
          this.#checkLeader(message.ensemble, message.epoch, message.from);
          break;
        case "put":
          this.#checkLeader(message.ensemble, message.epoch, message.from);
          this.#checkBallot(message.ensemble, message.object);
          break;
        case "reply":
          this.#checkVote(message);
          break;
        default:
          break;
      }
    }
  }

  /** PROTOCOL R7: a vote reveals no promise and no fact that a crash could take back. */
  #checkVote({ ensemble, from, epoch, body }: Extract<Message, { type: "reply" }>): void {
    if (body.kind !== "promise" && body.kind !== "granted" && body.kind !== "ok") return;
    const record = this.#records.get(`${ensemble}/${from}`);
    if (record === undefined || this.#replaced.has(from)) return;
    const lacksFact = body.kind === "granted" && compareBallots(record.fact, { epoch, seq: body.seq }) < 0;
    if (lacksFact || record.promised.epoch < epoch)
      this.#report(
        "durability",
        `${ensemble}/${from} replied "${body.kind}" in epoch ${epoch} before its record was durable`,
      );
  }

  /** Called when a peer's record has become durable. */
  recorded(label: string, record: PeerRecord): void {
    const before = this.#records.get(label);
    this.#records.set(label, record);
    const { promised, fact } = record;
    if (fact.leader !== "") this.#checkLeader(ensembleOf(label), fact.epoch, fact.leader);
    this.#recordFact(ensembleOf(label), peerOf(label), fact);
    if (before === undefined || this.#replaced.has(peerOf(label))) return;
    if (promised.epoch < before.promised.epoch)
      this.#report("promisesRise", `${label} promised epoch ${before.promised.epoch}, then ${promised.epoch}`);
    if (compareFacts(fact, before.fact) < 0)
      this.#report("factsRise", `${label} went from fact ${formatBallot(before.fact)} back to ${formatBallot(fact)}`);
    else if (compareFacts(fact, before.fact) === 0 && fact.leader !== before.fact.leader)
      this.#report(
        "factsRise",
        `${label} holds two facts ${formatBallot(fact)}: of ${before.fact.leader} and of ${fact.leader}`,
      );
    this.#checkPromise(label, promised.epoch, promised.candidate);
  }

  /** Called when an object has become durable on a node. */
  stored(node: NodeName, ensemble: EnsembleName, object: StoredObject): void {
    this.#checkBallot(ensemble, object);
    const key = this.#key(ensemble, object.key);
    const known = key.newest.get(node);
    if (known === undefined || compareBallots(object.ballot, known.ballot) > 0) key.newest.set(node, object);
    // The stored object may be older than the previous one on this disk (PROTOCOL R18).
    key.newestOnDisk.set(node, object);
  }

  /**
   * Called when a client's write is acknowledged with `version`. Checks that a quorum has it on disk (PROTOCOL R7,
   * R15).
   */
  acknowledged(name: EnsembleName, keyName: string, version: string): void {
    const ids = [...(this.#ids.get(name)?.keys() ?? [])];
    // In an ensemble with histories, a write is acknowledged once its commit record is durable.
    const record = [name, ...ids].map((id) => this.#recordOf.get(`${id}/${keyName}@${version}`)).findLast(Boolean);
    if (record !== undefined) return this.acknowledged(name, commitRecordKey, record);
    const ensemble = ids.findLast((id) => firstSightOf(this.#key(id, keyName), version) !== undefined) ?? name;
    const key = this.#key(ensemble, keyName);
    const first = firstSightOf(key, version);
    if (first !== undefined)
      this.onAcknowledged({ ensemble, key: keyName, ballot: first.ballot, atMs: this.#options.nowMs() });
    const holders = [...key.newest].flatMap(([node, newest]) =>
      first !== undefined && compareBallots(newest.ballot, first.ballot) >= 0 ? [node] : [],
    );
    const hasQuorum = (views: Views): boolean =>
      isQuorum(
        holders,
        views.map((view) => view.map(nodeOf)),
      );
    // The ledger does not know which views the leader used, so accept any that were in force during the write.
    const { inForce } = this.#viewsOf(ensemble);
    const since = first?.atMs ?? 0;
    if (inForce.some(({ views, untilMs }) => untilMs >= since && hasQuorum(views))) return;
    this.#report(
      "durability",
      `the write of ${JSON.stringify(keyName)} with version ${version} was acknowledged, but durable only at [${holders.join(", ")}]`,
    );
  }

  #viewsOf(ensemble: EnsembleName): ViewLedger {
    let ledger = this.#views.get(ensemble);
    if (ledger === undefined) {
      const members = this.#options.members.get(ensemble);
      const inForce = members === undefined ? [] : [{ views: [members], untilMs: Number.POSITIVE_INFINITY }];
      ledger = { facts: new Map(), committed: null, inForce };
      this.#views.set(ensemble, ledger);
    }
    return ledger;
  }

  /**
   * Records a durable fact, and checks PROTOCOL R4: once a quorum holds a fact with new views, no quorum of older views
   * may hold an older fact.
   */
  #recordFact(ensemble: EnsembleName, peer: PeerId, fact: Fact): void {
    const ledger = this.#viewsOf(ensemble);
    ledger.facts.set(peer, fact);
    const ids = this.#ids.get(ensembleNameOf(ensemble)) ?? new Map<EnsembleId, number>();
    if (!ids.has(ensemble)) this.#ids.set(ensembleNameOf(ensemble), ids.set(ensemble, 0));
    const holders = [...ledger.facts].flatMap(([other, held]) => (compareFacts(held, fact) === 0 ? [other] : []));
    if (!isQuorum(holders, fact.views)) return;
    const before = ledger.committed;
    if (before !== null && compareFacts(fact, before) < 0) {
      const isReliable = holders.every((holder) => !this.#replaced.has(holder));
      if (isReliable && formatViews(before.views) !== formatViews(fact.views))
        this.#report(
          "views",
          `a quorum of ${formatViews(fact.views)} holds fact ${formatBallot(fact)}, after one of ${formatViews(before.views)} held ${formatBallot(before)}`,
        );
      return;
    }
    ledger.committed = fact;
    const last = ledger.inForce.at(-1);
    if (last !== undefined && formatViews(last.views) === formatViews(fact.views)) return;
    if (last !== undefined) last.untilMs = this.#options.nowMs();
    if (last !== undefined && fact.views.length === 1) this.viewsSettled += 1;
    ledger.inForce.push({ views: fact.views, untilMs: Number.POSITIVE_INFINITY });
  }

  #checkLeader(ensemble: EnsembleName, epoch: number, peer: PeerId): void {
    const name = `${ensemble}/${epoch}`;
    const known = this.#leaders.get(name);
    if (known === undefined) {
      this.#leaders.set(name, peer);
      this.#checkGeneration(ensemble, epoch);
    } else if (known !== peer) {
      this.#leaders.set(name, peer);
      this.#report("oneLeader", `epoch ${epoch} of ${ensemble} is led by ${known} and by ${peer}`);
    }
  }

  #checkGeneration(ensemble: EnsembleId, epoch: number): void {
    const ids = this.#ids.get(ensembleNameOf(ensemble));
    if (ids?.has(ensemble) !== true) return;
    ids.set(ensemble, Math.max(epoch, ids.get(ensemble) ?? 0));
    for (const [earlier, last] of ids) {
      if (earlier === ensemble) return;
      if (last >= epoch)
        this.#report("ballots", `${ensemble} is led in epoch ${epoch}, after ${earlier} was in epoch ${last}`);
    }
  }

  #checkPromise(label: string, epoch: number, candidate: PeerId): void {
    if (candidate === "") return;
    const name = `${label}/${epoch}`;
    const known = this.#promises.get(name);
    if (known === undefined) this.#promises.set(name, candidate);
    else if (known !== candidate)
      this.#report("promisesRise", `${label} promised epoch ${epoch} to ${known} and to ${candidate}`);
  }

  /** Checks that a ballot always identifies the same version and value. */
  #checkBallot(ensemble: EnsembleName, object: StoredObject): void {
    const key = this.#key(ensemble, object.key);
    const { ballot } = object;
    const name = formatBallot(ballot);
    const known = key.byBallot.get(name);
    // A placeholder has no content of its own, so only its hash must be that of its ballot's object (PROTOCOL R26).
    if (isPlaceholder(object) && (known === undefined || sameBytes(known.hash, object.hash))) return;
    if (known === undefined) {
      key.byBallot.set(name, object);
      for (const write of object.key === commitRecordKey ? (decodeCommitRecord(object.value) ?? []) : []) {
        const listed = `${ensemble}/${write.key}@${write.version}`;
        if (!this.#recordOf.has(listed)) this.#recordOf.set(listed, object.version);
      }
      if (!key.firstBallot.has(object.version))
        key.firstBallot.set(object.version, { ballot, atMs: this.#options.nowMs() });
      return;
    }
    if (known === object || (known.version === object.version && sameBytes(known.value, object.value))) return;
    this.#report(
      "ballots",
      `ballot ${formatBallot(ballot)} of key ${JSON.stringify(object.key)} names two objects: versions ${known.version} and ${object.version}`,
    );
  }

  #key(ensemble: EnsembleName, key: string): KeyLedger {
    const name = `${ensemble}/${key}`;
    let ledger = this.#keys.get(name);
    if (ledger === undefined) {
      ledger = { newest: new Map(), newestOnDisk: new Map(), byBallot: new Map(), firstBallot: new Map() };
      this.#keys.set(name, ledger);
    }
    return ledger;
  }

  #report(judge: Violation["judge"], what: string): void {
    this.#options.found({ judge, what, atMs: this.#options.nowMs() });
  }
}

/**
 * Returns the ballot of a version, and when the ledger first saw it. A sole member sends no put, and can overwrite a
 * write within its batch. The key's next write of the same epoch then stands in for it, and has to be durable.
 */
function firstSightOf({ firstBallot }: KeyLedger, version: string): ReturnType<KeyLedger["firstBallot"]["get"]> {
  const { epoch, seq } = ballotOf(version);
  return (
    firstBallot.get(version) ??
    [...firstBallot.values()].find(({ ballot }) => ballot.epoch === epoch && ballot.seq > seq)
  );
}

function ensembleOf(label: string): EnsembleName {
  return label.slice(0, label.indexOf("/"));
}

function peerOf(label: string): PeerId {
  return label.slice(label.indexOf("/") + 1);
}

function formatBallot({ epoch, seq }: Ballot): string {
  return `(${epoch}, ${seq})`;
}

function formatViews(views: Views): string {
  return views.map((view) => `{${view.join(" ")}}`).join("+");
}

function isQuorum(holders: readonly PeerId[], views: Views): boolean {
  return views.every((view) => view.filter((peer) => holders.includes(peer)).length * 2 > view.length);
}

function sameBytes(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === b) return true;
  if (a === null || b === null || a.length !== b.length) return false;
  return Buffer.compare(a, b) === 0;
}
