/**
 * Which cluster a node is in, on its bus: each frame that it sends names the cluster's id, and frames of another id are refused. Two
 * clusters of one name use the same subjects, so without this their members would take each other's messages for their own. See
 * docs/decisions/0016-identity.md.
 */
import type { NodeName } from "#machines/protocol/identifiers";
import type { Batch, Bus, Clock, Log } from "#machines/protocol/ports";

export interface OwnClusterOptions {
  readonly node: NodeName;
  /** The cluster's name, for messages. */
  readonly cluster: string;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly log: Log;
  /** Another cluster has sent this to the channel that only nodes use. */
  metOther(batch: Batch): void;
}

/** Each other cluster is reported once in this time. */
const reportEveryMs = 60_000;
/** Other clusters that are counted apart. */
const maxReported = 100;

export class ClusterIdFilter {
  /** What the parts of the node speak on. */
  readonly bus: Bus;
  readonly #options: OwnClusterOptions;
  readonly #reportedAt = new Map<string, number>();
  #id = "";
  #refused = 0;

  constructor(options: OwnClusterOptions) {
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
          else if (channel.kind === "peer") options.metOther(batch);
        }),
      subscribeTraces: (onBatch) => bus.subscribeTraces(onBatch),
      publish: (channel, messages) => bus.publish(channel, messages),
      listen: (events) => bus.listen(events),
      identify: (id) => {
        this.#id = id;
        bus.identify(id);
      },
      flush: () => bus.flush(),
      close: () => bus.close(),
    };
  }

  /** Frames of other clusters since the start. */
  get refused(): number {
    return this.#refused;
  }

  /** Who is in no cluster may talk to everybody: clients, and nodes that are about to join. */
  #isOwn({ cluster, sender }: Batch): boolean {
    if (cluster === this.#id || cluster === "" || this.#id === "") return true;
    this.#refused += 1;
    this.#report(cluster, sender);
    return false;
  }

  #report(other: string, sender: string): void {
    const { clock, log, cluster, node } = this.#options;
    const now = clock.now();
    if (now - (this.#reportedAt.get(other) ?? -Infinity) < reportEveryMs) return;
    // A client may claim any id: it must not fill the log.
    for (const [id, reportedAt] of this.#reportedAt) if (now - reportedAt >= reportEveryMs) this.#reportedAt.delete(id);
    if (this.#reportedAt.size >= maxReported) return;
    this.#reportedAt.set(other, now);
    const message =
      `there are two clusters of the name ${cluster}: ${node} is in ${this.#id}, and ${sender} in ${other}. Messages of ${other} are ` +
      "refused. Stop the one that was made by mistake, and start its nodes with empty directories";
    log.write("error", message, { code: "SPLIT_CLUSTER", own: this.#id, other, sender, refused: this.#refused });
  }
}
