/** Shows the progress of a command that waits while data moves. It polls the cluster's status. */
import { setTimeout as sleep } from "node:timers/promises";
import { hasLostMajority, lostMajority } from "#services/client/recovery-plan";
import type { ClusterStatus, EnsembleStatus, QuorateClient } from "#services/types/public-types";
import type { Progress } from "./progress-bar.ts";

export const defaultPollMs = 1000;

/** Runs `work`, and passes the cluster's status to `show` at each interval meanwhile. */
export async function whileWatching(
  client: QuorateClient,
  progress: Progress,
  work: () => Promise<void>,
  show: (status: ClusterStatus) => void,
  pollMs = defaultPollMs,
): Promise<void> {
  const ended = new AbortController();
  const { signal } = ended;
  const watch = async (): Promise<void> => {
    for (;;) {
      await sleep(pollMs, undefined, { signal });
      const status = await client.status({ signal }).catch(() => undefined);
      if (status !== undefined && !signal.aborted) show(status);
    }
  };
  // The watch ends only through the signal.
  watch().catch(() => undefined);
  await progress.during(() => work().finally(() => ended.abort()));
}

/** Runs a change of an ensemble's members, and shows how much of the data the slowest new member has. */
export function copyWithProgress(
  client: QuorateClient,
  ensemble: string,
  progress: Progress,
  change: () => Promise<void>,
): Promise<void> {
  progress.begin(`copying ${ensemble}`);
  return whileWatching(client, progress, change, ({ ensembles }) => {
    warnOfLostMajority(
      progress,
      Object.entries(ensembles).filter(([name]) => name === ensemble),
    );
    progress.show(copiedShare(ensembles[ensemble]));
  });
}

/** Says why a command that waits for these ensembles makes no progress. */
export function warnOfLostMajority(progress: Progress, awaited: readonly (readonly [string, EnsembleStatus])[]): void {
  const lost = awaited.find((entry) => hasLostMajority(...entry));
  if (lost !== undefined) progress.warnOnce(`ensemble ${lost[0]} ${lostMajority(lost[1])}`);
}

/** Returns the share of the leader's bytes that the smallest incomplete copy has, or undefined if that is not known. */
export function copiedShare(ensemble: EnsembleStatus | undefined): number | undefined {
  const sizes = ensemble?.peers.flatMap(({ trusted, size }) => (trusted ? [] : (size?.bytes ?? []))) ?? [];
  const total = ensemble?.size?.bytes ?? 0;
  return total === 0 || sizes.length === 0 ? undefined : Math.min(1, Math.min(...sizes) / total);
}
