/** The window of a sender's own connection. No receiver sees that queue, which their credit together could fill. */
import type { Clock } from "#protocol/ports";
import { minWindowBytes, Window } from "./window.ts";

export interface UplinkUser {
  /** Whether it is in the middle of a message. */
  readonly isBegun: boolean;
  advance(): void;
}

export class Uplink {
  readonly #window: Window;
  readonly #ping: () => Promise<void>;
  readonly #waiting = new Set<UplinkUser>();
  #unconfirmedBytes = 0;
  #limitBytes = minWindowBytes;
  #isPinging = false;

  /** @param ping resolves when the server has read all earlier frames. */
  constructor(clock: Clock, ping: () => Promise<void>) {
    this.#window = new Window(clock);
    this.#ping = ping;
  }

  get windowBytes(): number {
    return this.#limitBytes;
  }

  /** Whether the link would be full after `moreBytes`. */
  isFull(moreBytes = 0): boolean {
    return this.#unconfirmedBytes + moreBytes >= this.#limitBytes;
  }

  /** Counts bytes that were just sent. */
  sent(bytes: number): void {
    this.#unconfirmedBytes += bytes;
    if (!this.#isPinging && 4 * this.#unconfirmedBytes > this.#limitBytes) void this.#confirm();
  }

  /** Advances the user when the link is no longer full. */
  wait(user: UplinkUser): void {
    this.#waiting.add(user);
  }

  async #confirm(): Promise<void> {
    const bytes = this.#unconfirmedBytes;
    this.#isPinging = true;
    this.#limitBytes = this.#window.bytes;
    await this.#ping();
    this.#isPinging = false;
    this.#unconfirmedBytes -= bytes;
    this.#window.passed(bytes);
    this.#limitBytes = this.#window.bytes;
    // Begun messages come first, so that under overload some arrive in time.
    for (const user of [...this.#waiting].sort((a, b) => Number(b.isBegun) - Number(a.isBegun))) {
      if (this.isFull()) break;
      this.#waiting.delete(user);
      user.advance();
    }
    this.sent(0);
  }
}
