/**
 * Connects one peer to the node heartbeats. While its ensemble is idle, they replace the periodic commit messages that the peer would send as a
 * leader or receive as a follower. See PROTOCOL R11, R22 and decision 0018.
 */
import { carriedMembers } from "#machines/peer/members";
import type { Leadership, PeerContext, PeerEvent } from "#machines/peer/types";
import type { EnsembleName, PeerId } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { Lease } from "../lease/lease.ts";
import type { NodeHeartbeats } from "./node-heartbeats.ts";
import type { PeerMessage } from "#protocol/messages";
import { LeasePromiseTimer } from "../lease/lease-promise.ts";

export interface PeerBeatsOptions {
  readonly ensemble: EnsembleName;
  readonly self: PeerId;
  /** An exception in a callback of this clock crashes only this peer. */
  readonly clock: Clock;
  readonly liveness: NodeHeartbeats;
  /** The current context of the peer's chart. */
  context(): PeerContext;
  /** Sends an event to the peer's chart. An exception there crashes only this peer. */
  send(event: PeerEvent): void;
  /** Calls back as soon as the peer's record is durable. */
  whenSaved(callback: () => void): void;
}

const urgentMs = 2000;

export class PeerBeats {
  /** The time of the last node heartbeat that stood for a commit, as of this follower's last `leave`. */
  lastBeatAt = 0;
  readonly #options: PeerBeatsOptions;
  readonly #leasePromise: LeasePromiseTimer;
  /** The leader's state as it was last passed to the node heartbeats; null while this peer does not lead. */
  #led: (Pick<PeerContext, "fact"> & Pick<Leadership, "ackedSeqByPeer" | "copied">) | null = null;
  /** When a client last asked for this ensemble while this peer did not serve it. */
  #askedAt = 0;
  #follower: object | null = null;

  constructor(options: PeerBeatsOptions) {
    this.#options = options;
    this.#leasePromise = new LeasePromiseTimer(options.clock, (id) => options.send({ type: "leasePromiseEnded", id }));
  }

  /** Unregisters the peer when it stops. */
  close(): void {
    this.#options.liveness.unfollow(this.#options.ensemble);
    this.#leasePromise.close();
  }

  // ------------------------------------------------------------------------------------------------ leader side

  /**
   * Passes the leader's current fact to the node heartbeats after each step of its chart, so that they replace the commit messages to a member as
   * soon as that member has acknowledged the fact.
   */
  lead(context: PeerContext): void {
    const { ensemble, self, clock, liveness } = this.#options;
    const { fact } = context;
    const { ackedSeqByPeer, copied } = context.leadership;
    const known = this.#led;
    if (known?.fact === fact && known.ackedSeqByPeer === ackedSeqByPeer && known.copied === copied) return;
    this.#led = { fact, ackedSeqByPeer, copied };
    // A new leader has missed the earlier notifications about silent nodes, so notify it now.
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

  /** Renews an expired lease, if replies to node heartbeats have granted a newer one. */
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

  // ---------------------------------------------------------------------------------------------- follower side

  promiseLease(id: number, ms: number): void {
    this.#leasePromise.promiseLease(id, ms);
  }

  /** Lets node heartbeats replace the commit messages of this peer's leader, once its fact and lease length are durable. */
  join({ fact, leader }: PeerContext): void {
    const { ensemble, self, liveness, context, send } = this.#options;
    this.#leasePromise.hold();
    const follower = {
      ensemble,
      commitAt: () => context().leaderContactAt,
      askedAt: () => this.#askedAt,
      leaderSilent: () => send({ type: "leaderGone", leader }),
    };
    this.#follower = follower;
    this.#options.whenSaved(() => {
      if (this.#follower === follower) liveness.follow(follower, { ensemble, leader, member: self, ballot: fact });
    });
  }

  /** Stops relying on node heartbeats. A lease promise that this follower has made in a heartbeat reply stays in force (PROTOCOL R11). */
  leave(): void {
    const { ensemble, liveness } = this.#options;
    const { promisedUntil = 0, at = 0 } = liveness.contactOf(ensemble) ?? {};
    this.lastBeatAt = Math.max(this.lastBeatAt, at);
    this.#follower = null;
    liveness.unfollow(ensemble);
    this.#leasePromise.release(promisedUntil);
  }

  /** Records that a client is looking for the leader. */
  asked(): void {
    this.#askedAt = this.#options.clock.now();
  }

  /** Whether a client has recently looked for the leader, which gives this peer's election priority. */
  isUrgent(): boolean {
    return this.#askedAt > 0 && this.#options.clock.now() - this.#askedAt < urgentMs;
  }

  /** Converts a message into an event of the chart. A `probe` event also gets the time of the last node heartbeat that covered this ensemble. */
  eventOf(message: ChartMessage): PeerEvent {
    const { ensemble, clock, liveness } = this.#options;
    const contact = liveness.contactOf(ensemble);
    if (message.type === "prepare") this.#leasePromise.check(contact?.promisedUntil ?? 0);
    return eventOf(message, clock.now(), contact?.at ?? 0);
  }
}

/** The messages between peers that the chart handles. The data plane handles all others. */
export type ChartMessage = Exclude<
  PeerMessage,
  { readonly type: "put" | "reply" | "checkEpoch" | "tree" | "fetch" | "reapCheck" | "reap" }
>;

/**
 * Converts a message into an event of the chart.
 * @param at the arrival time on the peer's clock.
 * @param contactAt the time of the last node heartbeat that covered this ensemble.
 */
function eventOf(message: ChartMessage, at: number, contactAt: number): PeerEvent {
  switch (message.type) {
    case "probe":
      return { type: "probe", from: message.from, req: message.req, at, contactAt };
    case "prepare":
      return { type: "prepare", from: message.from, req: message.req, epoch: message.epoch, at };
    case "newEpoch":
      return { type: "newEpoch", from: message.from, req: message.req, epoch: message.epoch, at };
    case "commit":
      return { type: "commit", from: message.from, req: message.req, fact: message.fact, at };
    case "exchange": {
      const { from, req, epoch, sync, joined } = message;
      return { type: "exchange", from, req, epoch, sync, joined, at };
    }
    case "handover":
      return { type: "handover", from: message.from, epoch: message.epoch, successor: message.successor };
  }
}
