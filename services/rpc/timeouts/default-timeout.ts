/** How long a call may take unless it says otherwise: the client's own `timeoutMs`, or else the nodes' setting `requestTimeoutMs`. */
import type { NodeName } from "#machines/protocol/identifiers";
import type { Located } from "#machines/protocol/messages";
import { defaultSettings } from "#machines/protocol/settings";

export class DefaultTimeout {
  readonly #isFixed: boolean;
  readonly #announced = new Map<NodeName, number>();
  #ms: number;

  constructor(fixedMs: number | undefined) {
    this.#isFixed = fixedMs !== undefined;
    this.#ms = fixedMs ?? defaultSettings.requestTimeoutMs;
  }

  /** Gives `ports` a `timeoutMs` that is always the current one. A copy made by spreading would keep the first. */
  addTo<Ports extends object>(ports: Ports): Ports & { readonly timeoutMs: number } {
    return Object.defineProperty(ports, "timeoutMs", { get: () => this.#ms }) as Ports & { readonly timeoutMs: number };
  }

  /** Nodes that disagree, as during a rolling restart, give the longest of their times. @returns by how much the timeout has changed. */
  learn({ node, requestTimeoutMs }: Located): number {
    if (this.#isFixed || requestTimeoutMs === 0 || this.#announced.get(node) === requestTimeoutMs) return 0;
    this.#announced.set(node, requestTimeoutMs);
    const beforeMs = this.#ms;
    this.#ms = Math.max(...this.#announced.values());
    return this.#ms - beforeMs;
  }
}
