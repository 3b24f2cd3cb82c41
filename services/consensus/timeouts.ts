/**
 * Extends a peer's timeouts when the configured ones are too short for its disk or its network. Timeouts decide only whether an ensemble makes
 * progress, so no rule of safety depends on this file. Leases are never extended. See docs/reference/SETTINGS.md, "Slow disks and networks".
 */
import type { PeerContext, PeerEvent } from "#machines/peer/types";
import { membersOf } from "#protocol/consensus/fact";
import type { Clock } from "#protocol/ports";
import type { Settings } from "#protocol/settings";
import { candidacyDelayMs } from "./candidacy.ts";

/** The number of disk writes for which a round trip can wait: on each of the two nodes, the write in progress and then the round's own. */
const writesPerRound = 4;
/** The configured timeouts allow for this much disk time in a round. Only the time beyond it extends them. */
const coveredDiskMs = 200;
/** Members stand for election one after another (`candidacyDelayMs`). This is the gap between two of them, as a fraction of the timeout extension. */
const turnShare = 0.5;
/** On a busy disk, a promise waits for the running write, and then shares a batch with objects, whose log has an fsync of its own. */
const writesPerBusyPromise = 3;
/** The backoff lets an election finish despite delays that this peer cannot measure: a slow network, or another member's disk. */
const firstBackoffMs = 250;
/** A follower resets its backoff once it has been in sync with a leader for this multiple of the backoff. */
const stableBackoffs = 4;
const maxExtensionMs = 30_000;
/** A write that outlasts the follower's timeout by this much indicates a hung disk. By default, that is after 1.2 s. */
const lateWriteGraceMs = 750;
/** A reply that takes longer is more likely due to a hang than to distance. */
const maxUsualReplyMs = 2500;

/** Returns the extension of the timeouts for a node whose durable writes take `writeMs`. */
export function diskExtensionMs(writeMs: number): number {
  return Math.min(maxExtensionMs, Math.max(0, Math.ceil(writesPerRound * writeMs) - coveredDiskMs));
}

/** Returns the age at which a write is late (PROTOCOL R31). The follower's timeout allows for the disk's measured speed. */
export function lateWriteMs({ followerTimeoutMs }: Settings): number {
  return followerTimeoutMs + lateWriteGraceMs;
}

/**
 * Returns the silence after which a node gives up the leaders on another one. A leader's message waits for two writes, and not for the four of a
 * round, so writes that were slower than usual count half.
 * @param settings are extended for `writeMs`.
 */
export function silenceMs(settings: Settings, writeMs: number, usualWriteMs: number): number {
  return settings.followerTimeoutMs - diskExtensionMs(writeMs) + diskExtensionMs(Math.max(usualWriteMs, writeMs / 2));
}

/** Adds `extensionMs` to the timeouts of the protocol. @returns `settings` itself if the extension is 0. */
export function extendTimeouts(
  settings: Settings,
  extensionMs: number,
  changeExtensionMs: number = extensionMs,
): Settings {
  if (extensionMs === 0) return settings;
  return {
    ...settings,
    quorumTimeoutMs: settings.quorumTimeoutMs + extensionMs,
    prefollowTimeoutMs: settings.prefollowTimeoutMs + extensionMs,
    followerTimeoutMs: settings.followerTimeoutMs + extensionMs,
    exchangeTimeoutMs: settings.exchangeTimeoutMs + extensionMs,
    // A membership change takes three round trips, in which the new member starts, promises the epoch and accepts the proposal.
    changeTimeoutMs: settings.changeTimeoutMs + 3 * changeExtensionMs,
  };
}

export interface PeerTimeoutPorts {
  readonly clock: Clock;
  settings(): Settings;
  /** The expected duration of a durable write on this node, and its median. */
  writeMs(): number;
  usualWriteMs(): number;
  /** Whether the running write has objects. */
  isBusy?(): boolean;
}

export type Timeouts = Pick<PeerTimeouts, "current" | "candidacyDelayMs" | "handedOver" | "observe" | "replied">;

/** Whether the promised epoch has begun: a follower has accepted it, or its leader's first commit message has been accepted. */
function hasBegun({ self, promised, fact, leadership }: PeerContext): boolean {
  return fact.epoch === promised.epoch && (fact.leader !== self || leadership.committedSeq > 0);
}

export class PeerTimeouts {
  readonly #ports: PeerTimeoutPorts;
  #backoffMs = 0;
  /** The number of elections that have failed since the last successful one. */
  #failures = 0;
  /** The longest round trip in the election of the promised epoch. It reveals a member whose disk is slower than this node's. */
  #slowestReplyMs = 0;
  #latestReplyMs = 0;
  /** The last round trip of the last election. A hang that has delayed an earlier round, and is over, does not show in it. */
  #lastElectionReplyMs = 0;
  #promisedEpoch: number | null = null;
  /** The time at which this peer promised its epoch; null once the epoch's first commit message has been accepted. */
  #electingSinceMs: number | null = null;
  /** The time since which this peer has followed a leader whose data it has copied, or null. */
  #inSyncSinceMs: number | null = null;
  /** The last epoch whose leadership this peer has handed to another member. */
  #handedOverEpoch: number | null = null;

  constructor(ports: PeerTimeoutPorts) {
    this.#ports = ports;
  }

  /**
   * The configured settings, with the timeouts that apply now.
   * @param context is given for a round of the chart. Until its epoch has begun, such a round waits for promises to be stored.
   */
  current(context?: PeerContext): Settings {
    this.#expireBackoff();
    const promiseMs = context === undefined || hasBegun(context) ? 0 : this.#promiseWriteMs();
    const extensionMs = this.#backoffMs + diskExtensionMs(Math.max(this.#ports.writeMs(), promiseMs));
    const settings = extendTimeouts(this.#ports.settings(), extensionMs, extensionMs === 0 ? 0 : this.#lastingMs());
    // A member answers a question of an exchange after two waits for its disk, and a question of an election after one.
    const slowMemberMs = Math.min(maxExtensionMs, 2 * (this.#slowestReplyMs - coveredDiskMs));
    return slowMemberMs <= 0 ? settings : { ...settings, exchangeTimeoutMs: settings.exchangeTimeoutMs + slowMemberMs };
  }

  /**
   * Returns this peer's delay (candidacy.ts), with turns that are as long as its disk and its backoff require.
   * @param cause has begun the election.
   */
  candidacyDelayMs({ self, promised, fact }: PeerContext, cause?: PeerEvent): number {
    // A timeout ends with the awaited reply, but this delay passes in full. So it ignores the late votes and slow writes of a disk that has hung.
    this.#expireBackoff();
    const backoffMs = Math.min(this.#backoffMs, Math.max(firstBackoffMs, this.#latestReplyMs) * 2 ** this.#failures);
    const turnMsFor = (writeMs: number): number => turnShare * (backoffMs + diskExtensionMs(writeMs));
    // On an idle disk, a collision with the successor costs less than the wait for one that has failed.
    const yieldsTurn = cause?.type === "handover" && cause.successor !== "" && this.#ports.isBusy?.() === true;
    const { followerTimeoutMs, electionJitterMs } = this.#ports.settings();
    return candidacyDelayMs({
      self,
      members: membersOf(fact.views),
      epoch: promised.epoch,
      turnMs: turnMsFor(this.#promiseWriteMs()),
      // The successor's turn is short, because after its failure a longer one would end in the turn of a faster former leader.
      yieldsTo: yieldsTurn ? { ...cause, turnMs: turnMsFor(this.#ports.usualWriteMs()) } : undefined,
      noticeMs: fact.epoch === this.#handedOverEpoch ? followerTimeoutMs + electionJitterMs : undefined,
    });
  }

  handedOver(epoch: number): void {
    this.#handedOverEpoch = epoch;
  }

  /**
   * Updates the backoff, which is added to the timeouts, after each step of the chart. Each epoch that ends without an accepted commit message
   * doubles the backoff.
   * @param isInSync the peer follows a leader, and has copied its data.
   */
  observe(context: PeerContext, isInSync: boolean): void {
    const { promised } = context;
    if (promised.epoch !== this.#promisedEpoch) {
      if (this.#electingSinceMs !== null) this.#backOff();
      this.#promisedEpoch = promised.epoch;
      this.#slowestReplyMs = 0;
      this.#electingSinceMs = promised.epoch === 0 ? null : this.#ports.clock.now();
    }
    if (this.#electingSinceMs !== null && hasBegun(context))
      this.#elected(this.#ports.clock.now() - this.#electingSinceMs);
    if (!isInSync) this.#expireBackoff();
    this.#inSyncSinceMs = isInSync ? (this.#inSyncSinceMs ?? this.#ports.clock.now()) : null;
  }

  /**
   * Records the round trip of a reply in an election. A reply that comes after the timeout raises the backoff to that round trip.
   * @returns whether the backoff has risen.
   */
  replied(roundTripMs: number): boolean {
    if (roundTripMs <= maxUsualReplyMs) this.#latestReplyMs = Math.ceil(roundTripMs);
    if (this.#electingSinceMs !== null) this.#lastElectionReplyMs = Math.ceil(roundTripMs);
    this.#slowestReplyMs = Math.max(this.#slowestReplyMs, Math.ceil(roundTripMs));
    if (roundTripMs <= this.current().quorumTimeoutMs) return false;
    const beforeMs = this.#backoffMs;
    this.#backoffMs = Math.min(maxExtensionMs, Math.max(beforeMs, Math.ceil(roundTripMs)));
    return this.#backoffMs > beforeMs;
  }

  #promiseWriteMs(): number {
    return this.#ports.usualWriteMs() * (this.#ports.isBusy?.() === true ? writesPerBusyPromise : 1);
  }

  /** Drops the backoff under a stable leader, because a follower's timeouts decide how fast a lost leader is replaced. */
  #expireBackoff(): void {
    if (this.#backoffMs === 0 || this.#inSyncSinceMs === null) return;
    if (this.#ports.clock.now() - this.#inSyncSinceMs > stableBackoffs * this.#backoffMs) this.#backoffMs = 0;
  }

  #backOff(): void {
    this.#failures += 1;
    this.#backoffMs = Math.min(maxExtensionMs, Math.max(firstBackoffMs, 2 * this.#backoffMs));
  }

  /**
   * Adjusts the backoff after a successful election. A fast election shows that the configured timeouts suffice, and resets the backoff. After a slow
   * election, later rounds need extra time too, so the backoff is doubled, up to the election's duration.
   */
  #elected(durationMs: number): void {
    this.#electingSinceMs = null;
    this.#failures = 0;
    this.#backoffMs = this.#backoffAfter(durationMs);
  }

  #backoffAfter(electionMs: number): number {
    const wasSlow = electionMs > this.#ports.settings().quorumTimeoutMs;
    return wasSlow ? Math.min(maxExtensionMs, 2 * this.#backoffMs, Math.ceil(electionMs)) : 0;
  }

  /**
   * Returns the extension without a few slow writes, and as it would be if the running election succeeded now. A new leader
   * sets the timer of an inherited change before its first commit, and that timer outlasts the election.
   */
  #lastingMs(): number {
    const sinceMs = this.#electingSinceMs;
    const afterMs = sinceMs === null ? Infinity : this.#backoffAfter(this.#ports.clock.now() - sinceMs);
    return Math.min(this.#backoffMs, afterMs, this.#lastElectionReplyMs) + diskExtensionMs(this.#ports.usualWriteMs());
  }
}
