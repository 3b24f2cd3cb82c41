/**
 * Tells when witnesses cost more than they save. Clients share no question to a witness, but they share an epoch check.
 * So the check is better if the gets of many clients queue at a node whose followers are near.
 */
import type { Clock } from "#protocol/ports";

/** A node is crowded if `minQueued` frames in a window have arrived in one turn behind those of two other clients. */
const windowMs = 100;
const minQueued = 50;
const crowdedForMs = 1000;
/** Over a longer round trip, the wait for a check costs more than the frames of the witnesses. */
const maxNearMs = 1;

export class Crowding {
  readonly #clock: Clock;
  readonly #nearestMs: () => number;
  #lastClient = "";
  #inTurn = 0;
  #queued = 0;
  #windowEndMs = -Infinity;
  #untilMs: number | null = null;

  /** @param nearestMs returns the shortest round trip to another node so far. Later ones are longer because of the load. */
  constructor(clock: Clock, nearestMs: () => number) {
    this.#clock = clock;
    this.#nearestMs = nearestMs;
  }

  get isCrowded(): boolean {
    if (this.#untilMs !== null && this.#clock.now() >= this.#untilMs) this.#untilMs = null;
    return this.#untilMs !== null;
  }

  /** Notes a frame with gets. */
  arrived(client: string): void {
    if (client === this.#lastClient) return;
    this.#lastClient = client;
    this.#inTurn += 1;
    if (this.#inTurn === 1) this.#clock.defer(() => this.#endTurn());
  }

  #endTurn(): void {
    const nowMs = this.#clock.now();
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + windowMs;
      this.#queued = 0;
    }
    this.#queued += Math.max(0, this.#inTurn - 2);
    this.#inTurn = 0;
    if (this.#queued >= minQueued && this.#nearestMs() <= maxNearMs) this.#untilMs = nowMs + crowdedForMs;
  }
}
