/**
 * A follower's record of the puts that it has missed (PROTOCOL R28). The follower is not ready until it has completed an
 * exchange that began after them. One that was already running may have passed their keys.
 */
import type { Clock } from "#protocol/ports";

/** A follower waits this long between two such exchanges, so that its leader can see the completed one (PROTOCOL R12). */
const pauseMs = 1000;

export interface MissedWritesPorts {
  readonly clock: Clock;
  /** Starts an exchange, unless one is running or the peer follows no leader. */
  fetch(): void;
}

export class MissedWrites {
  readonly #ports: MissedWritesPorts;
  /** The epoch to which the request ids below belong. */
  #epoch = 0;
  #missedReq = 0;
  /** The last completed exchange has fetched all puts with a lower id. */
  #copiedReq = 1;
  /** The running exchange fetches all puts with a lower id. */
  #copyingReq = 1;
  #isPausing = false;
  /** Whether this peer knows that it lacks writes. That stays true if its leader is lost. */
  lacksWrites = false;

  constructor(ports: MissedWritesPorts) {
    this.#ports = ports;
  }

  /**
   * Records that a put of the current leader was missed. 0 stands for none.
   * @returns the id below which this peer has fetched all puts of that leader.
   */
  note(epoch: number, req: number): number {
    this.#enter(epoch);
    this.#missedReq = Math.max(this.#missedReq, req);
    if (this.#missedReq >= this.#copiedReq) {
      this.lacksWrites = true;
      if (!this.#isPausing) this.#ports.fetch();
    }
    return this.#copiedReq;
  }

  exchangeBegan(epoch: number): void {
    this.#enter(epoch);
    this.#copyingReq = this.#missedReq + 1;
  }

  /** @param offeredReq the leader's next request id when the exchange began, or 0 if the leader has not sent it. */
  exchangeCompleted(offeredReq: number): void {
    this.#copiedReq = Math.max(this.#copiedReq, this.#copyingReq, offeredReq);
    this.lacksWrites = this.#missedReq >= this.#copiedReq;
    if (this.#missedReq === 0 || this.#isPausing) return;
    this.#isPausing = true;
    this.#ports.clock.setTimer(() => {
      this.#isPausing = false;
      if (this.lacksWrites) this.#ports.fetch();
    }, pauseMs);
  }

  #enter(epoch: number): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    this.#missedReq = 0;
    this.#copiedReq = 1;
    this.#copyingReq = 1;
  }
}
