/**
 * Extends a peer's timeouts when the configured ones are too short for its disk or its network. Timeouts decide only whether an ensemble makes
 * progress, so no rule of safety depends on this file. Leases are never extended. See docs/SETTINGS.md, "Slow disks and networks".
 */
import type { PeerContext } from "#machines/peer/types";
import type { Clock } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";

/** A round trip can wait for two writes at each end: the one in progress, and its own. */
const writesPerRound = 4;
/** The configured timeouts cover this much disk time in a round. */
const coveredDiskMs = 200;
const firstBackoffMs = 250;
const maxExtensionMs = 30_000;

/** How much longer a node waits whose durable writes take `writeMs`. */
export function diskExtensionMs(writeMs: number): number {
  return Math.min(maxExtensionMs, Math.max(0, Math.ceil(writesPerRound * writeMs) - coveredDiskMs));
}

/** @returns `settings` itself if `extensionMs` is 0. */
export function extendTimeouts(settings: Settings, extensionMs: number): Settings {
  if (extensionMs === 0) return settings;
  return {
    ...settings,
    quorumTimeoutMs: settings.quorumTimeoutMs + extensionMs,
    prefollowTimeoutMs: settings.prefollowTimeoutMs + extensionMs,
    followerTimeoutMs: settings.followerTimeoutMs + extensionMs,
    exchangeTimeoutMs: settings.exchangeTimeoutMs + extensionMs,
    // Candidates collide if they stand within one write of each other.
    electionJitterMs: settings.electionJitterMs + extensionMs / 2,
    // A new member starts, promises and accepts the proposal, each with a round trip.
    changeTimeoutMs: settings.changeTimeoutMs + 3 * extensionMs,
  };
}

export interface PeerTimeoutPorts {
  readonly clock: Clock;
  settings(): Settings;
  /** The expected duration of a durable write on this node. */
  writeMs(): number;
}

export class PeerTimeouts {
  readonly #ports: PeerTimeoutPorts;
  #cached: { readonly configured: Settings; readonly extensionMs: number; readonly extended: Settings } | null = null;
  #backoffMs = 0;
  #promisedEpoch: number | null = null;
  /** The time at which this peer promised its epoch; null once the epoch's first commit has succeeded. */
  #electingSinceMs: number | null = null;

  constructor(ports: PeerTimeoutPorts) {
    this.#ports = ports;
  }

  /** The configured settings, with the timeouts that apply now. A leader calls this for each request, so the result is cached. */
  current(): Settings {
    const configured = this.#ports.settings();
    const extensionMs = this.#extensionMs();
    if (this.#cached?.configured !== configured || this.#cached.extensionMs !== extensionMs)
      this.#cached = { configured, extensionMs, extended: extendTimeouts(configured, extensionMs) };
    return this.#cached.extended;
  }

  /**
   * Follows the peer's chart after each step. Each epoch that ends without a commit doubles the backoff.
   * @param isInSync the peer follows a leader, and has copied it.
   */
  observe({ self, promised, fact, leadership }: PeerContext, isInSync: boolean): void {
    if (promised.epoch !== this.#promisedEpoch) {
      if (this.#electingSinceMs !== null) this.#backOff();
      this.#promisedEpoch = promised.epoch;
      this.#electingSinceMs = promised.epoch === 0 ? null : this.#ports.clock.now();
    }
    const isCommitted = fact.epoch === promised.epoch && (fact.leader !== self || leadership.committedSeq > 0);
    if (isCommitted && this.#electingSinceMs !== null) this.#elected(this.#ports.clock.now() - this.#electingSinceMs);
    // A follower's timeout decides how fast a lost leader is replaced, so it must not stay extended.
    if (isInSync) this.#backoffMs = 0;
  }

  /** A probe that times out begins no epoch. Only its late reply shows that the timeout is too short. */
  probeAnswered(roundTripMs: number): void {
    if (roundTripMs > this.current().quorumTimeoutMs) this.#backOff();
  }

  #extensionMs(): number {
    return Math.max(this.#backoffMs, diskExtensionMs(this.#ports.writeMs()));
  }

  #backOff(): void {
    this.#backoffMs = Math.min(maxExtensionMs, Math.max(firstBackoffMs, 2 * this.#extensionMs()));
  }

  /** A quick election shows that the earlier ones failed for another reason. After a slow one, later rounds need a margin too. */
  #elected(durationMs: number): void {
    this.#electingSinceMs = null;
    const wasSlow = durationMs > this.#ports.settings().quorumTimeoutMs;
    this.#backoffMs = wasSlow ? Math.min(maxExtensionMs, 2 * this.#backoffMs, Math.ceil(durationMs)) : 0;
  }
}
