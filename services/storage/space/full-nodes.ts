/**
 * Knows which nodes have a full disk, or a full memory. A node announces that to all others at once, and repeats it
 * while it lasts. A node that announces nothing counts as having room.
 */
import type { NodeName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { DiskSpace } from "./disk-space.ts";
import type { MemorySpace } from "./memory-space.ts";

export type Resource = "disk" | "memory";
/** What the gauges of both resources have in common. */
export type Gauge = Pick<DiskSpace, "isFull" | "listen" | "admit">;

export interface FullNodesOptions<Space> {
  /** The default is the disk. */
  readonly resource?: Resource;
  readonly memory?: FullNodes<MemorySpace>;
  readonly self: NodeName;
  readonly clock: Clock;
  /** Undefined if the node does not measure this resource. */
  readonly space: Space | undefined;
  announce(isFull: boolean): void;
}

/** An announcement is forgotten after this time, because its end may be lost, or its node may stop. */
const validMs = 5000;

export class FullNodes<Space extends Gauge = DiskSpace> {
  readonly resource: Resource;
  /** This node's own gauge. */
  readonly space: Space | undefined;
  /** On the list for disks: the list for memory. */
  readonly memory: FullNodes<MemorySpace> | undefined;
  readonly #self: NodeName;
  readonly #clock: Clock;
  /** The other nodes that are full, with the time of their last announcement. */
  readonly #heardAtMs = new Map<NodeName, number>();

  constructor({ self, clock, space, announce, resource = "disk", memory }: FullNodesOptions<Space>) {
    this.resource = resource;
    this.memory = memory;
    this.space = space;
    this.#self = self;
    this.#clock = clock;
    let wasFull = false;
    space?.listen(() => {
      if (space.isFull || wasFull) announce(space.isFull);
      wasFull = space.isFull;
    });
  }

  /** False if all nodes have room. Every write asks this first, so it is cheap. */
  get mayHaveAny(): boolean {
    return this.#heardAtMs.size > 0 || this.space?.isFull === true;
  }

  has(node: NodeName): boolean {
    if (node === this.#self) return this.space?.isFull === true;
    const oldestMs = this.#clock.now() - validMs;
    for (const [other, atMs] of this.#heardAtMs) if (atMs < oldestMs) this.#heardAtMs.delete(other);
    return this.#heardAtMs.has(node);
  }

  receive(node: NodeName, isFull: boolean): void {
    if (isFull) this.#heardAtMs.set(node, this.#clock.now());
    else this.#heardAtMs.delete(node);
  }

  /**
   * Returns the reason why these nodes cannot store more data, or null if they can.
   * @param needed how many of them must have room.
   */
  shortage(nodes: readonly NodeName[], needed: number): string | null {
    const full = nodes.filter((node) => this.has(node));
    return full.length === 0 || nodes.length - full.length >= needed
      ? null
      : describeFull([...new Set(full)].sort(), this.resource);
  }
}

export function describeFull(nodes: readonly NodeName[], resource: Resource = "disk"): string {
  if (resource === "memory")
    return `the memory of ${nodes.join(", ")} is full, so no new key is taken, and nothing was written. Delete keys or add memory (memoryLimitBytes), and try again`;
  const what = nodes.length === 1 ? `the disk of ${nodes.join()} is` : `the disks of ${nodes.join(", ")} are`;
  return `${what} full, so nothing was written. Delete data or add disk space, and try again; no node needs a restart`;
}

export function majorityOf(members: readonly unknown[]): number {
  return Math.floor(members.length / 2) + 1;
}
