/** The reply to `healthCommand`, as cli/inspect/health-command.ts sends it. */
import type { ClusterHealth } from "#protocol/cluster/health";
import type { ReplicaLag } from "#protocol/consensus/lag";

/** What the state of a cluster means for its users. */
export interface Impact {
  /** `bad` means that calls fail. `weak` means that they succeed, but something needs attention. */
  readonly tone: "good" | "weak" | "bad" | "unknown";
  readonly headline: string;
  readonly detail?: string;
}

export interface NodeLag extends ReplicaLag {
  readonly node: string;
}

export interface HealthView extends ClusterHealth {
  readonly impact: Impact;
  /** Each ensemble whose leader reports lag, with the replicas that have unconfirmed writes. */
  readonly lags: readonly (readonly [ensemble: string, behind: readonly NodeLag[]])[];
  /** Each ensemble, with the number of keys of each replica that has reported its size. */
  readonly keys: readonly (readonly [ensemble: string, counts: readonly (readonly [node: string, keys: number])[]])[];
}
