/**
 * Keeps a fixed member out of its ensemble until it knows whether another directory has run in its place (PROTOCOL R33).
 * A cluster gives such a directory another peer id. A fixed member keeps its id, so the others would count it as the
 * member whose promises and writes it lacks.
 *
 * Until the decision, the peer's chart receives nothing, so it neither votes nor acknowledges. A crash therefore begins
 * anew. See docs/internals/decisions/0016-identity.md, "Fixed members".
 */
import { hasQuorum } from "#machines/peer/members";
import { type EnsembleId, ensembleNameOf } from "#protocol/cluster/ensemble-id";
import { type Fact, membersOf, newestFact, noPromise, type PeerRecord } from "#protocol/consensus/fact";
import { includesPeer, newestView } from "#protocol/consensus/views";
import { type NodeName, peerLabel, type PeerId } from "#protocol/identifiers";
import type { PeerMessage } from "#protocol/messages";
import type { Clock, Log, Storage, TimerHandle } from "#protocol/ports";
import { restartWaitMs, type Settings } from "#protocol/settings";
import type { Outbox } from "../../runtime/outbox.ts";
import { type Answer, type Inheritance, inheritanceOf } from "./inheritance.ts";

/** What the nodes know of the directories that have run under this node's name. */
export interface NameHistory {
  /** Whether another directory may have made promises or taken writes that `part`, such as an ensemble, lacks here. */
  isOutdated(part: string, hasRecord?: boolean): boolean;
  /** Whether `node` knows the name of each directory that it has seen. Undefined until its hello has arrived. */
  knowsAllNames(node: NodeName): boolean | undefined;
  /** Treats this node as having had an earlier directory, although no node can name it. */
  assumeLost(): void;
  /** Claims the node's name for this directory, which outdates all others. */
  claim(): void;
  /** Whether `witness` has stored that claim. If not, the claim is sent to it again. */
  keepsClaim(witness: NodeName): boolean;
  /** Records that `part` has made up for the other directories. */
  settle(part: string): void;
}

export interface SuccessionOptions {
  readonly ensemble: EnsembleId;
  readonly self: PeerId;
  readonly names: NameHistory;
  /** The stored record, or the one of a new member. */
  readonly record: PeerRecord;
  readonly hasRecord: boolean;
  /** The request id of the probes. It differs for each run of the peer, so that no older reply counts. */
  readonly req: number;
  readonly clock: Clock;
  settings(): Settings;
  changed(): void;
  /** Replaces the peer's host by one that reads the stored record. */
  restart(): void;
}

interface NodeParts {
  readonly outbox: Outbox;
  readonly storage: Storage;
  readonly log: Log;
}

const erasedKeysPerStep = 1000;

export function describeWait(ensemble: string, awaited: readonly PeerId[]): string {
  return (
    `${ensemble} waits for ${awaited.join(", ")}, because this node has run on another data directory, whose writes it may lack. ` +
    "Start the missing members. If the disk of one is lost too, start it with an empty directory"
  );
}

export class Succession {
  readonly #node: NodeParts;
  readonly #options: SuccessionOptions;
  readonly #answers = new Map<PeerId, Answer>();
  readonly #senders = new Set<PeerId>();
  readonly #beganAtMs: number;
  #fact: Fact;
  #hadQuorumAtMs: number | null = null;
  #logged = "";
  #timer: TimerHandle | null = null;
  #isHolding = true;

  constructor(node: NodeParts, options: SuccessionOptions) {
    this.#node = node;
    this.#options = options;
    this.#fact = options.record.fact;
    this.#beganAtMs = options.clock.now();
    if (!this.#mayRelease()) this.#timer = options.clock.setTimer(() => this.#tick(), 0);
    else this.#isHolding = false;
  }

  /** Whether the chart may store its record. A first record would make an undecided member look like an old one. */
  get mayStore(): boolean {
    return !this.#isHolding || (this.#options.hasRecord && !this.#isOutdated);
  }

  /** The members that have not answered, or null unless this peer waits for its inheritance. */
  get awaited(): readonly PeerId[] | null {
    return this.#isHolding && this.#isOutdated ? this.#others.filter((peer) => !this.#answers.has(peer)) : null;
  }

  /** Whether a message must not reach the peer. */
  holdsBack(message: PeerMessage): boolean {
    if (!this.#isHolding) return false;
    const { ensemble, self, req } = this.#options;
    const isOffline = message.type === "reply" && message.body.kind === "nack" && message.body.reason === "offline";
    if (isOffline) this.#answers.delete(message.from);
    else this.#senders.add(message.from);
    if (message.type === "commit") this.#fact = newestFact(this.#fact, [message.fact]);
    if (message.type === "reply" && message.req === req && !isOffline) this.#note(message.from, message);
    if (this.#mayRelease()) this.close();
    // A member that is offline ends the chart's round of probes early.
    if (!this.#isHolding || isOffline) return false;
    if (message.type === "probe")
      this.#node.outbox.send({
        type: "reply",
        ensemble,
        from: self,
        to: message.from,
        req: message.req,
        ...this.#refusal,
      });
    return true;
  }

  close(): void {
    this.#isHolding = false;
    if (this.#timer !== null) this.#options.clock.clearTimer(this.#timer);
  }

  get #isOutdated(): boolean {
    return this.#options.names.isOutdated(this.#options.ensemble, this.#options.hasRecord);
  }

  get #refusal(): Answer {
    if (!this.#isOutdated) return { epoch: 0, body: { kind: "nack", reason: "state" } };
    return { epoch: this.#options.record.promised.epoch, body: { kind: "nack", reason: "untrusted" } };
  }

  get #others(): readonly PeerId[] {
    return membersOf(this.#fact.views).filter((peer) => peer !== this.#options.self);
  }

  #note(from: PeerId, { epoch, body }: Answer): void {
    const { names, hasRecord } = this.#options;
    this.#answers.set(from, { epoch, body });
    if (body.kind !== "probed") return;
    this.#fact = newestFact(this.#fact, [body.fact]);
    // An earlier release cannot tell whom it has seen. If the ensemble has had a leader, it may have been this member.
    if (!hasRecord && body.fact.epoch > 0 && names.knowsAllNames(from) !== true) names.assumeLost();
  }

  /** Whether a quorum, counting this member, has reported no directory that outdates this one. */
  #mayRelease(): boolean {
    const { self, names, record, hasRecord, clock, settings } = this.#options;
    if (this.#isOutdated) return false;
    // A member that is only being added knows no others to ask, and its leader has said hello.
    if (!includesPeer(record.fact, self)) return true;
    const view = newestView(this.#fact);
    if (hasRecord) {
      // Senders outside the stored view count too, because the members may have changed since.
      const met = new Set([self, ...this.#senders, ...view.filter((peer) => names.knowsAllNames(peer) !== undefined)]);
      return 2 * met.size > view.length;
    }
    const isClear = (peer: PeerId): boolean =>
      peer === self || this.#answers.has(peer) || names.knowsAllNames(peer) === true;
    if (!hasQuorum(view, isClear)) return false;
    // A running node of an earlier release gets some time to answer, although the quorum does not need it.
    this.#hadQuorumAtMs ??= clock.now();
    const isPatient = clock.now() - this.#hadQuorumAtMs < settings().exchangeTimeoutMs;
    return !isPatient || view.every((peer) => isClear(peer) || names.knowsAllNames(peer) === undefined);
  }

  #tick(): void {
    const { ensemble, self, names, hasRecord, req, clock, settings, changed } = this.#options;
    if (this.#mayRelease()) return this.close();
    const inheritance = this.#isOutdated ? this.#claim() : null;
    if (inheritance !== null) return this.#inherit(inheritance);
    for (const to of this.#others)
      if (this.#isOutdated || (!hasRecord && names.knowsAllNames(to) === false))
        this.#node.outbox.send({ type: "probe", ensemble, from: self, to, req });
    this.#timer = clock.setTimer(() => this.#tick(), settings().tickMs);
    if (!this.#isOutdated) return;
    this.#logWait();
    changed();
  }

  /**
   * Claims the name only once the answers suffice, so that a directory which never takes part outdates no other.
   * @returns null until the members whose answers count have stored the claim.
   */
  #claim(): Inheritance | null {
    const { self, names } = this.#options;
    const decide = (answers: readonly [PeerId, Answer][]): Inheritance | null =>
      inheritanceOf(self, this.#fact, new Map([...answers, [self, this.#refusal]]));
    if (decide([...this.#answers]) === null) return null;
    names.claim();
    return decide([...this.#answers].filter(([peer]) => names.keepsClaim(peer)));
  }

  /** Stores what the other directory may have promised, including a lease (R11), and starts again from that record. */
  #inherit({ epoch, trusted, mayLackWrites }: Inheritance): void {
    const { ensemble, self, names, record, clock, settings, restart } = this.#options;
    const { outbox, storage, log } = this.#node;
    // A trusted member's objects reach the next leader, so outdated ones would bring deleted keys back.
    if (trusted && !mayLackWrites && !storage.isEmpty(ensemble)) {
      for (const { key } of storage.entries(ensemble, null, erasedKeysPerStep)) outbox.removeObject(ensemble, key);
      return outbox.whenDurable(() => this.#isHolding && clock.defer(() => this.#tick()));
    }
    if (trusted) {
      const cause = `${ensembleNameOf(ensemble)} has no majority of members with current data, so it goes on with the data that is left`;
      log.write("warn", mayLackWrites && epoch > 0 ? `${cause}. Acknowledged writes may be lost` : cause);
    }
    outbox.saveRecord(peerLabel(ensemble, self), {
      promised: { ...noPromise, epoch },
      fact: includesPeer(this.#fact, self) ? this.#fact : record.fact,
      trusted,
      restartWaitMs: Math.max(record.restartWaitMs, restartWaitMs(settings())),
    });
    names.settle(ensemble);
    restart();
  }

  #logWait(): void {
    const { ensemble, clock, settings } = this.#options;
    const awaited = this.awaited ?? [];
    const isLate = clock.now() - this.#beganAtMs >= settings().quorumTimeoutMs;
    if (!isLate || awaited.length === 0 || awaited.join() === this.#logged) return;
    this.#logged = awaited.join();
    this.#node.log.write("warn", describeWait(ensembleNameOf(ensemble), awaited));
  }
}
