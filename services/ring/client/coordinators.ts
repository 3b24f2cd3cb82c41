/**
 * Chooses the node that coordinates a client's next requests: the one with the fewest open requests. Equal nodes take
 * turns. A caller that awaits each request never has an open one, so a node that was lately slow counts one more.
 */
import type { NodeName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";

/** A node is slow if its last request took this multiple of the fastest node's, and `noiseMs` more. */
const slowFactor = 2;
const noiseMs = 20;
/** A slow node is tried again after this multiple of its last duration, so it delays a caller for 5 % of the time. */
const memoryFactor = 20;

interface CoordinatorLoad {
  open: number;
  lastDurationMs: number;
  retryAtMs: number;
}

export class Coordinators {
  readonly #clock: Clock;
  readonly #loads = new Map<NodeName, CoordinatorLoad>();
  #turn = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param nodes the reachable nodes, of which there is at least one. */
  choose(nodes: readonly NodeName[]): NodeName {
    const nowMs = this.#clock.now();
    const loads = nodes.map((node) => this.#loadOf(node));
    const slowMs = slowFactor * Math.min(...loads.map(({ lastDurationMs }) => lastDurationMs)) + noiseMs;
    const costs = loads.map((load) => load.open + Number(load.lastDurationMs > slowMs && nowMs < load.retryAtMs));
    const lowest = Math.min(...costs);
    do this.#turn = (this.#turn + 1) % nodes.length;
    while (costs[this.#turn] !== lowest);
    return nodes[this.#turn] as NodeName;
  }

  opened(node: NodeName): void {
    this.#loadOf(node).open += 1;
  }

  /** Records that a request has ended, or has gone to another node. */
  closed({ node, atMs }: { readonly node: NodeName; readonly atMs: number }): void {
    const nowMs = this.#clock.now();
    const load = this.#loadOf(node);
    load.open -= 1;
    load.lastDurationMs = nowMs - atMs;
    load.retryAtMs = nowMs + memoryFactor * load.lastDurationMs;
  }

  #loadOf(node: NodeName): CoordinatorLoad {
    let load = this.#loads.get(node);
    if (load === undefined) this.#loads.set(node, (load = { open: 0, lastDurationMs: 0, retryAtMs: 0 }));
    return load;
  }
}
