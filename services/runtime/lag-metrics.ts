/** Formats the lag of each follower of this node's leaders for Prometheus. */
import { membersOf } from "#protocol/consensus/fact";
import type { ReplicaLag } from "#protocol/consensus/lag";
import { nodeOf } from "#protocol/identifiers";
import type { PeerStatus } from "#protocol/messages";
import { header } from "./prometheus.ts";

const gauges: readonly (readonly [name: string, help: string, read: (lag: ReplicaLag) => number])[] = [
  ["quorate_replica_lag_seconds", "Age of the oldest write that a follower has not confirmed.", ({ ms }) => ms / 1000],
  ["quorate_replica_lag_writes", "Writes that a follower has not confirmed.", ({ writes }) => writes],
];

export function formatLags(peers: readonly PeerStatus[]): string {
  // During a change, two directories of one node can be members. Equal labels must appear only once.
  const series = new Map<string, ReplicaLag | undefined>();
  for (const { ensemble, peer: leader, views, lags } of peers) {
    if (lags === undefined) continue;
    for (const member of membersOf(views).filter((peer) => peer !== leader))
      series.set(
        `{ensemble="${ensemble}",replica="${nodeOf(member)}"}`,
        lags.find(({ peer }) => peer === member),
      );
  }
  return gauges
    .flatMap(([name, help, read]) => [
      header(name, "gauge", help),
      ...[...series].map(([labels, lag]) => `${name}${labels} ${lag === undefined ? 0 : read(lag)}\n`),
    ])
    .join("");
}
