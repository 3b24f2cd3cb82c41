/**
 * A client belongs to one cluster: the first that answers it, for as long as it is open. Two clusters of one name use the same subjects, and
 * their answers must never be mixed. While nodes of another one answer too, calls are refused: nobody but an operator can tell which
 * cluster has the data. See docs/decisions/0016-identity.md.
 */
import { QuorateError } from "#machines/protocol/errors";
import type { Batch, Bus, Clock } from "#machines/protocol/ports";

/** Without a sign of the other cluster for so long, calls go on. */
export const splitMs = 10_000;
/** While calls are refused nodes are asked so often whether the other one is still there. */
const probeIntervalMs = 1000;

export interface ClusterPinPorts {
  /** The cluster's name. */
  readonly cluster: string;
  readonly bus: Bus;
  readonly clock: Clock;
  nextId(): number;
}

export class ClusterPin {
  readonly #ports: ClusterPinPorts;
  #id = "";
  #other = { id: "", node: "", seenAtMs: -Infinity };
  #probedAtMs = -Infinity;

  constructor(ports: ClusterPinPorts) {
    this.#ports = ports;
  }

  /** Whether an answer is of this client's cluster; nodes that are in none may serve ensembles with fixed members. */
  isOwn({ cluster, sender }: Batch): boolean {
    if (cluster === "" || cluster === this.#id) return true;
    if (this.#id === "") {
      this.#id = cluster;
      return true;
    }
    this.#other = { id: cluster, node: sender, seenAtMs: this.#ports.clock.now() };
    return false;
  }

  /** Before anything is sent for a call. @returns SPLIT_CLUSTER while another cluster answers, too. */
  refusal(): QuorateError | null {
    const { cluster, bus, clock, nextId } = this.#ports;
    const { id, node, seenAtMs } = this.#other;
    if (id === "") return null;
    const now = clock.now();
    if (now - seenAtMs > splitMs) return null;
    if (now - this.#probedAtMs > probeIntervalMs) {
      this.#probedAtMs = now;
      bus.publish({ kind: "discover" }, [{ type: "locate", id: nextId(), ensemble: null }]);
    }
    return new QuorateError(
      "SPLIT_CLUSTER",
      `there are two clusters of the name ${cluster}: this client belongs to ${this.#id}, and ${node} answers for ${id}. Nothing was done. ` +
        "Stop the nodes of the cluster that was made by mistake; if that is this client's, make a new client with connect()",
    );
  }
}
