/**
 * A leader's record of the puts that one follower has not acknowledged (PROTOCOL R28).
 *
 * Puts are identified by their request ids, which rise within an epoch. A put is _open_ while it may be on its way, and
 * _missed_ once it was refused, skipped or lost. Missed puts are only counted, because an exchange finds their keys.
 */
import { invariant } from "#common/errors";
import type { FollowerLag } from "#protocol/consensus/lag";
import type { PeerId } from "#protocol/identifiers";
import { InFlight } from "../../runtime/in-flight.ts";

/** The size of the open puts for one node, from all leaders of this node. */
export interface Backlog {
  bytes: number;
}

/** A put counts with this many bytes in addition to its key and value, for the memory of its message. */
export const putOverheadBytes = 512;

export interface TrackedPut {
  readonly bytes: number;
  readonly atMs: number;
}

export class FollowerProgress {
  readonly backlog: Backlog;
  /** The id of the newest missed put, or 0 if the follower has fetched all of them. */
  missedReq = 0;
  /** Whether a put was sent after the ones that the last check has asked about. */
  hasUncheckedPuts = false;
  /** The arrival of the last acknowledgement. */
  storedAtMs = -Infinity;
  /** The id of the put that it has acknowledged, and the time that this took. */
  #storedReq = 0;
  #storedInMs = 0;
  readonly #open = new InFlight<number, TrackedPut>();
  #missed = { writes: 0, bytes: 0, sinceMs: Infinity };
  /** The follower has begun an exchange that fetches all puts with a lower id. */
  #offeredReq = 0;
  /** The time of the oldest missed put that this exchange may not fetch. */
  #unofferedSinceMs = Infinity;

  constructor(backlog: Backlog) {
    this.backlog = backlog;
  }

  get isCurrent(): boolean {
    return this.#open.size === 0 && this.missedReq === 0;
  }

  hasOpenBefore(req: number): boolean {
    const [oldest = Infinity] = this.#open.keys();
    return oldest < req;
  }

  sent(req: number, put: TrackedPut): void {
    this.hasUncheckedPuts = true;
    if (this.#open.has(req)) return;
    this.#open.set(req, put);
    this.backlog.bytes += putOverheadBytes + put.bytes;
  }

  /** Ends an open put that the follower has stored, and notes how long that took. */
  stored(req: number, nowMs: number): void {
    const put = this.#open.get(req);
    if (put === undefined) return;
    this.storedAtMs = nowMs;
    this.#storedReq = req;
    this.#storedInMs = nowMs - put.atMs;
    this.answered(req, true);
  }

  /** Returns the time that the follower needs for a put: that of its last one, unless the next has waited longer. */
  paceMs(nowMs: number): number {
    return this.missedReq > this.#storedReq ? Infinity : Math.max(this.#storedInMs, this.waitMs(nowMs));
  }

  /** Returns the age of the oldest open put. One that an acknowledgement has overtaken is lost, and does not count. */
  waitMs(nowMs: number): number {
    for (const [req, { atMs }] of this.#open) if (req > this.#storedReq) return nowMs - atMs;
    return 0;
  }

  /** Ends an open put. Other ids are ignored. */
  answered(req: number, isStored: boolean): void {
    const put = this.#open.get(req);
    if (put === undefined) return;
    this.#open.delete(req);
    this.backlog.bytes -= putOverheadBytes + put.bytes;
    invariant(this.backlog.bytes >= 0, "R28: a put leaves the backlog once");
    if (!isStored) this.missed(req, put);
  }

  /** Counts the open puts with an id below `req` as missed. */
  giveUpBefore(req: number): void {
    for (const open of this.#open.keys()) if (open < req) this.answered(open, false);
  }

  missed(req: number, { bytes, atMs }: TrackedPut): void {
    this.missedReq = Math.max(this.missedReq, req);
    this.#missed.writes += 1;
    this.#missed.bytes += bytes;
    this.#missed.sinceMs = Math.min(this.#missed.sinceMs, atMs);
    if (req >= this.#offeredReq) this.#unofferedSinceMs = Math.min(this.#unofferedSinceMs, atMs);
  }

  /** Records that the follower begins an exchange, which fetches all puts with an id below `req`. */
  offered(req: number): void {
    this.#offeredReq = req;
    this.#unofferedSinceMs = Infinity;
  }

  /** Records that the follower has fetched all puts with an id below `req`. */
  copied(req: number): void {
    if (req <= this.missedReq) return;
    this.missedReq = 0;
    this.#missed = { writes: 0, bytes: 0, sinceMs: Infinity };
    this.#unofferedSinceMs = Infinity;
  }

  lag(peer: PeerId, nowMs: number): FollowerLag {
    let { bytes, sinceMs } = this.#missed;
    let overdueSinceMs = this.#unofferedSinceMs;
    for (const [req, put] of this.#open) {
      bytes += put.bytes;
      sinceMs = Math.min(sinceMs, put.atMs);
      if (req >= this.#offeredReq) overdueSinceMs = Math.min(overdueSinceMs, put.atMs);
    }
    const ageOf = (atMs: number): number => Math.max(0, Math.round(nowMs - atMs));
    const writes = this.#missed.writes + this.#open.size;
    return { peer, writes, bytes, ms: ageOf(sinceMs), overdueMs: ageOf(overdueSinceMs) };
  }
}
