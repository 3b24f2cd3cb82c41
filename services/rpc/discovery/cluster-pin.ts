/**
 * Pins a client to the first cluster that replies to it. Two clusters with the same name use the same subjects, and their replies must never be
 * mixed. While a second cluster also replies, calls fail with SPLIT_CLUSTER, because only an operator can decide which one has the data. See
 * docs/internals/decisions/0016-identity.md.
 */
import { locate } from "#protocol/messages";
import { QuorateError } from "#common/errors";
import type { Batch, Bus, Clock } from "#protocol/ports";

/** Calls are allowed again when the other cluster has not replied for this long. */
export const splitMs = 10_000;
/** While calls are refused, the client checks at this interval whether the other cluster still replies. */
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

  get id(): string | undefined {
    return this.#id === "" ? undefined : this.#id;
  }

  /** Whether a batch comes from the pinned cluster. A node that is in no cluster is accepted too, because it may be about to join. */
  isOwn({ cluster, sender }: Batch): boolean {
    if (cluster === "" || cluster === this.#id) return true;
    if (this.#id === "") {
      this.#id = cluster;
      return true;
    }
    this.#other = { id: cluster, node: sender, seenAtMs: this.#ports.clock.now() };
    return false;
  }

  /** Fails pending calls after a reply of another cluster. They would otherwise wait for a cluster that may be lost, and report only its silence. */
  refusePending(pending: readonly { refused(error: QuorateError): void }[]): void {
    const error = this.refusal();
    if (error !== null) for (const calls of pending) calls.refused(error);
  }

  /** Returns a SPLIT_CLUSTER error if another cluster has replied recently, and otherwise null. Check it before sending a call. */
  refusal(): QuorateError | null {
    const { cluster, bus, clock, nextId } = this.#ports;
    const { id, node, seenAtMs } = this.#other;
    if (id === "") return null;
    const now = clock.now();
    if (now - seenAtMs > splitMs) return null;
    if (now - this.#probedAtMs > probeIntervalMs) {
      this.#probedAtMs = now;
      bus.publish({ kind: "discover" }, [locate(nextId(), null)]);
    }
    return new QuorateError(
      "SPLIT_CLUSTER",
      `there are two clusters of the name ${cluster}: this client belongs to ${this.#id}, and ${node} answers for ${id}. Nothing was done. ` +
        "Stop the nodes of the cluster that was made by mistake. If that is this client's, or if its cluster was lost and rebuilt, " +
        "restart the program, or make a new client with connect() and start its watches, mirrors and locks again",
    );
  }
}
