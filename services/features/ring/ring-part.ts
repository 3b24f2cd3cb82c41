/**
 * Runs the `RingHost`, which serves this node's vnodes and coordinates ring requests, as a child of the node's supervisor. Each start uses a new
 * `RingHost`. One exists even while the ring is stopped, so that requests are refused at once.
 */
import type { Child } from "../../runtime/supervision.ts";
import type { RingHost } from "./ring-host.ts";

export class RingPart {
  readonly #make: () => RingHost;
  #host: RingHost;

  constructor(make: () => RingHost) {
    this.#make = make;
    this.#host = make();
  }

  get host(): RingHost {
    return this.#host;
  }

  get child(): Child {
    const stop = async (): Promise<void> => {
      const host = this.#host;
      this.#host = this.#make();
      await host.stop();
    };
    return { name: "ring", start: () => this.#host.start(), stop };
  }
}
