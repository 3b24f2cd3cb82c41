/** `quorate cluster remove`: removes a node, and shows meanwhile how its replicas and the ring's data move. */
import type { CallOptions, ClusterStatus, QuorateClient } from "#services/types/public-types";
import { defaultPollMs, warnOfLostMajority, whileWatching } from "./copy-progress.ts";
import type { Progress } from "./progress-bar.ts";

export function removeWithProgress(
  client: QuorateClient,
  node: string,
  options: CallOptions,
  progress: Progress,
  pollMs = defaultPollMs,
): Promise<void> {
  let stage = { what: "", most: 0 };
  const show = (status: ClusterStatus): void => {
    const held = Object.entries(status.ensembles).filter(([, { peers }]) => peers.some((peer) => peer.node === node));
    const replicas = held.length;
    warnOfLostMajority(progress, held);
    const [what, left] = replicas > 0 ? ["the replicas", replicas] : ["the ring's data", entriesLeft(status)];
    if (left === 0) return;
    if (what !== stage.what) progress.begin(`moving ${what} off ${node}`);
    // What has moved is no longer listed, so the largest backlog stands for the whole.
    stage = { what, most: Math.max(what === stage.what ? stage.most : 0, left) };
    progress.show(1 - left / stage.most);
  };
  return whileWatching(client, progress, () => client.admin.remove(node, options), show, pollMs);
}

function entriesLeft({ ring = {} }: ClusterStatus): number {
  return Object.values(ring)
    .flatMap(({ transfers }) => transfers)
    .reduce((sum, { total, checked }) => sum + total - checked, 0);
}
