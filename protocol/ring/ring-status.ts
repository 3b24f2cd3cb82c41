/** What a node reports about its part of the ring. */
import { QuorateError } from "#common/errors";
import type { NodeName } from "../identifiers.ts";

/** A handoff that has not ended. */
export interface RingTransfer {
  readonly to: NodeName;
  /** The state of its chart: `comparing`, `sending`, `pausing`, `releasing` or `backOff`. */
  readonly state: string;
  /** The number of entries in the ranges that differ. */
  readonly total: number;
  /** How many of those the other node is known to have on disk. */
  readonly checked: number;
  /** How many writes older than 5 s the other node has lacked so far. Absent if there were none. */
  readonly missed?: number | undefined;
}

export interface RingStatus {
  /**
   * - `disabled`: the node is in no cluster, and the counts are 0.
   * - `loading`: the node reads its store, and the counts are still growing.
   * - `refilling`: the node has a new or damaged store, and waits for the data of the other nodes.
   * - `moving`: the owners of partitions have changed, and the data has not all arrived.
   * - `settled`: none of these.
   */
  readonly state: string;
  /** The keys with a value that this node stores. */
  readonly keys: number;
  readonly tombstones: number;
  /**
   * The keys and tombstones that this node stores but does not own. It deletes them when all their owners have them.
   */
  readonly toHandOff: number;
  readonly transfers: readonly RingTransfer[];
}

const stillMoving = "the ring's data is still moving off node";

/**
 * The error of a removal that waits only for the ring.
 * @param down the other nodes that are known not to answer.
 */
export function ringStillMoving(node: NodeName, down: readonly NodeName[] = []): QuorateError {
  const advice =
    down.length === 0
      ? "The move goes on while all other nodes run, and quorate cluster status shows it. Ask again to finish the removal"
      : `The move waits for ${down.join(", ")}: start or remove the nodes that are down, and ask again`;
  return new QuorateError("CHANGE_IN_PROGRESS", `${stillMoving} ${node}. ${advice}`);
}

/** Recognizes that error by its text, because only its code and its text cross the network. */
export function isRingStillMoving(error: unknown): boolean {
  return error instanceof QuorateError && error.code === "CHANGE_IN_PROGRESS" && error.message.includes(stillMoving);
}
