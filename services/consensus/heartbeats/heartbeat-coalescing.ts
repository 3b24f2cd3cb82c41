/**
 * What beats between nodes mean for one peer: they stand for the commits that it sends as a leader, or gets as a follower.
 * PROTOCOL R11, R22; docs/decisions/0018.
 */
import { carriedMembers } from "#machines/peer/members";
import type { Leadership, PeerContext, PeerEvent } from "#machines/peer/types";
import type { EnsembleName, PeerId } from "#machines/protocol/identifiers";
import type { Clock } from "#machines/protocol/ports";
import type { Lease } from "../lease/lease.ts";
import type { NodeHeartbeats } from "./node-heartbeats.ts";
import { eventOf, type ChartMessage } from "../chart-events.ts";
import { LeasePromiseTimer } from "../lease/lease-promise.ts";

export interface PeerBeatsOptions {
  readonly ensemble: EnsembleName;
  readonly self: PeerId;
  /** What it runs for this peer may crash this peer only. */
  readonly clock: Clock;
  readonly liveness: NodeHeartbeats;
  /** What the peer's chart knows. */
  context(): PeerContext;
  /** Tells the chart. What throws there stops this peer only. */
  send(event: PeerEvent): void;
}

const urgentMs = 2000;

export class PeerBeats {
  readonly #options: PeerBeatsOptions;
  readonly #leasePromise: LeasePromiseTimer;
  /** What beats stand for, of a leader: as it was told last. */
  #led: (Pick<PeerContext, "fact"> & Pick<Leadership, "ackedSeqByPeer" | "copied">) | null = null;
  /** When a client last asked for this ensemble while this peer did not serve it. */
  #askedAt = 0;

  constructor(options: PeerBeatsOptions) {
    this.#options = options;
    this.#leasePromise = new LeasePromiseTimer(options.clock, (id) => options.send({ type: "leasePromiseEnded", id }));
  }

  /** The peer is no more. */
  close(): void {
    this.#options.liveness.unfollow(this.#options.ensemble);
    this.#leasePromise.close();
  }

  // ---------------------------------------------------------------------------------------------------------- of a leader

  /** After each step of a leader: beats stand for its commits as soon as they can. */
  lead(context: PeerContext): void {
    const { ensemble, self, clock, liveness } = this.#options;
    const { fact } = context;
    const { ackedSeqByPeer, copied } = context.leadership;
    const known = this.#led;
    if (known?.fact === fact && known.ackedSeqByPeer === ackedSeqByPeer && known.copied === copied) return;
    this.#led = { fact, ackedSeqByPeer, copied };
    // A new leader has not heard yet who is silent.
    if (known === null && liveness.silentNodes().length > 0) clock.defer(() => this.#commitDue());
    liveness.lead(
      { ensemble, commitDue: (when) => this.#commitDue(when !== undefined) },
      self,
      fact,
      carriedMembers(context),
    );
  }

  resign(): void {
    this.#led = null;
    this.#options.liveness.resign(this.#options.ensemble);
  }

  /** A read has found the lease expired: beats may have granted another one meanwhile. */
  renew(lease: Lease): void {
    if (this.#led === null) return;
    const { ensemble, liveness, context } = this.#options;
    const { fact, settings } = context();
    const grant = liveness.grantOf(ensemble, fact);
    if (grant !== null) lease.renew(grant.sent, grant.leaseMs, settings.clockDrift);
  }

  #commitDue(onlyNews = false): void {
    const { liveness, send, context } = this.#options;
    const silentNodes = liveness.silentNodes();
    if (this.#led === null || (onlyNews && silentNodes.join() === context().leadership.silentNodes.join())) return;
    send({ type: "commitDue", silentNodes });
  }

  // -------------------------------------------------------------------------------------------------------- of a follower

  promiseLease(id: number, ms: number): void {
    this.#leasePromise.promiseLease(id, ms);
  }

  /** From now on beats stand for its leader's commits. */
  join({ fact, leader }: PeerContext): void {
    const { ensemble, self, liveness, context, send } = this.#options;
    this.#leasePromise.hold();
    const follower = {
      ensemble,
      commitAt: () => context().leaderContactAt,
      askedAt: () => this.#askedAt,
      leaderSilent: () => send({ type: "leaderGone", leader }),
    };
    liveness.follow(follower, { ensemble, leader, member: self, ballot: fact });
  }

  /** They do so no more. What they have promised the leader stands (PROTOCOL R11). */
  leave(): void {
    const { ensemble, liveness } = this.#options;
    const promisedUntil = liveness.contactOf(ensemble)?.promisedUntil ?? 0;
    liveness.unfollow(ensemble);
    this.#leasePromise.release(promisedUntil);
  }

  /** A client looks for the leader. */
  asked(): void {
    this.#askedAt = this.#options.clock.now();
  }

  /** Whether a client has looked for the leader lately. */
  isUrgent(): boolean {
    return this.#askedAt > 0 && this.#options.clock.now() - this.#askedAt < urgentMs;
  }

  /** A message as an event for the chart, with what beats have said meanwhile. */
  eventOf(message: ChartMessage): PeerEvent {
    const { ensemble, clock, liveness } = this.#options;
    const contact = liveness.contactOf(ensemble);
    if (message.type === "prepare") this.#leasePromise.check(contact?.promisedUntil ?? 0);
    return eventOf(message, clock.now(), contact?.at ?? 0);
  }
}
