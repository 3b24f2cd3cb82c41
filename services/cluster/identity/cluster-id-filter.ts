/**
 * Wraps a node's bus so that it drops frames with another cluster's id. Two clusters with the same name use the same
 * NATS subjects, so their nodes would otherwise accept each other's messages. See docs/internals/decisions/0016-identity.md.
 */
import type { NodeName } from "#protocol/identifiers";
import type { Batch, Bus, Clock, Log } from "#protocol/ports";

export interface ClusterIdFilterOptions {
  readonly node: NodeName;
  /** The cluster's name, for log messages. */
  readonly cluster: string;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly log: Log;
  /** Called with a batch that another cluster sent to this node's peer channel. */
  onForeignBatch(batch: Batch): void;
  /** Whether to accept a batch although it is from another cluster. */
  isExempt(batch: Batch): boolean;
}

/** Each foreign cluster is logged at most once in this interval. */
const reportEveryMs = 60_000;
/** The maximum number of foreign clusters that are logged in one interval. */
const maxReported = 100;

export class ClusterIdFilter {
  /** The filtered bus, which the parts of the node use. */
  readonly bus: Bus;
  readonly #options: ClusterIdFilterOptions;
  readonly #reportedAt = new Map<string, number>();
  #id = "";
  #refused = 0;

  constructor(options: ClusterIdFilterOptions) {
    this.#options = options;
    const { bus } = options;
    this.bus = {
      address: bus.address,
      maxMessageBytes: bus.maxMessageBytes,
      get maxFrameBytes() {
        return bus.maxFrameBytes;
      },
      subscribe: (channel, onBatch) =>
        bus.subscribe(channel, (batch) => {
          if (this.#isOwn(batch)) onBatch(batch);
          else if (channel.kind === "peer") options.onForeignBatch(batch);
        }),
      subscribeTraces: (onBatch) => bus.subscribeTraces(onBatch),
      publish: (channel, messages) => bus.publish(channel, messages),
      flowTo: (channel) => bus.flowTo?.(channel),
      listen: (events) => bus.listen(events),
      identify: (id) => {
        this.#id = id;
        bus.identify(id);
      },
      flush: () => bus.flush(),
      close: () => bus.close(),
    };
  }

  /** The number of frames of other clusters that were dropped since the node started. */
  get refused(): number {
    return this.#refused;
  }

  /**
   * Whether to accept a batch. It is always accepted if its sender or this node has no cluster id, as is the case for a client or a node that has not
   * joined yet.
   */
  #isOwn(batch: Batch): boolean {
    const { cluster, sender } = batch;
    if (cluster === this.#id || cluster === "" || this.#id === "" || this.#options.isExempt(batch)) return true;
    this.#refused += 1;
    this.#report(cluster, sender);
    return false;
  }

  #report(other: string, sender: string): void {
    const { clock, log, cluster, node } = this.#options;
    const now = clock.now();
    if (now - (this.#reportedAt.get(other) ?? -Infinity) < reportEveryMs) return;
    // A sender can put any cluster id into its frames, so limit the number of ids that are remembered and logged.
    for (const [id, reportedAt] of this.#reportedAt) if (now - reportedAt >= reportEveryMs) this.#reportedAt.delete(id);
    if (this.#reportedAt.size >= maxReported) return;
    this.#reportedAt.set(other, now);
    const message =
      `there are two clusters of the name ${cluster}: ${node} is in ${this.#id}, and ${sender} in ${other}. Messages of ${other} are ` +
      "refused. Stop the one that was made by mistake, and start its nodes with empty directories";
    log.write("error", message, { code: "SPLIT_CLUSTER", own: this.#id, other, sender, refused: this.#refused });
  }
}
