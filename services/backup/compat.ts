/** Tells what the nodes of a cluster can save and restore, while their releases may be mixed. */
import type { ClusterStatus } from "../types/public-types.ts";

/** Nodes of releases up to 0.3.0 neither list nor take the receipts of counters, and do not mark resized semaphores. */
export function handlesReceipts({ versions, heldBack }: ClusterStatus): boolean {
  const isOlder = (release = ""): boolean => release === "" || /^0\.[0-3]\./.test(release);
  return !heldBack.includes("counter-receipts") && !Object.values(versions).some((one) => isOlder(one?.release));
}
