/** The timeout of calls that have none of their own: the client's option `timeoutMs`, or else the nodes' setting `requestTimeoutMs`. */
import type { NodeName } from "#protocol/identifiers";
import type { Located } from "#protocol/messages";
import { defaultSettings } from "#protocol/settings";

export class DefaultTimeout {
  readonly #isFixed: boolean;
  readonly #announced = new Map<NodeName, number>();
  #ms: number;

  constructor(fixedMs: number | undefined) {
    this.#isFixed = fixedMs !== undefined;
    this.#ms = fixedMs ?? defaultSettings.requestTimeoutMs;
  }

  get isKnown(): boolean {
    return this.#isFixed || this.#announced.size > 0;
  }

  /** Adds a getter `timeoutMs` to `ports` that returns the current default. Spreading `ports` does not copy the getter. */
  addTo<Ports extends object>(ports: Ports): Ports & { readonly timeoutMs: number } {
    return Object.defineProperty(ports, "timeoutMs", { get: () => this.#ms }) as Ports & { readonly timeoutMs: number };
  }

  /**
   * Records the timeout that a node has announced. If nodes disagree, as during a rolling restart, the longest timeout wins.
   * @returns the change of the default timeout, in milliseconds.
   */
  learn({ node, requestTimeoutMs }: Located): number {
    if (this.#isFixed || requestTimeoutMs === 0 || this.#announced.get(node) === requestTimeoutMs) return 0;
    this.#announced.set(node, requestTimeoutMs);
    const beforeMs = this.#ms;
    this.#ms = Math.max(...this.#announced.values());
    return this.#ms - beforeMs;
  }
}
