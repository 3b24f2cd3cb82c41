/** A node that waits to join its cluster, as after the loss of its disk, cannot tell which ensembles exist. */
import type { Located } from "#protocol/messages";

/** Whether the reply to a request for one ensemble comes from such a node. */
export function isJoining({ findings }: Located): boolean {
  return findings?.problems.some(({ kind }) => kind === "node-not-joined") === true;
}
