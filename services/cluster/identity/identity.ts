/** Who a node is: its data directory, its cluster, and this start. Everything that it sends and hears goes by it. */
import { emptyState } from "#machines/protocol/cluster-state";
import { QuorateError } from "#machines/protocol/errors";
import type { NodeName } from "#machines/protocol/identifiers";
import type { Hello, KnownCluster, Message, StaleStart } from "#machines/protocol/messages";
import type { Batch, Bus, Clock, Log, Storage } from "#machines/protocol/ports";
import type { Versions } from "#machines/protocol/features";
import type { Outbox } from "../../runtime/outbox.ts";
import { Handshake } from "./handshake.ts";
import { NodeRecord } from "./node-record.ts";
import { ClusterIdFilter } from "./cluster-id-filter.ts";
import { isDuplicateCluster, wasMadeBefore } from "./split-cluster.ts";

export interface IdentityPorts {
  readonly node: NodeName;
  readonly cluster: string;
  readonly boot: string;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly log: Log;
  /** For a directory that has none yet. */
  readonly instance: string;
  /** What this node knows. */
  readonly versions: Versions;
  /** Null while the store is closed. */
  outbox(): Outbox | null;
  /** Nodes that this one knows by its options. */
  others(): readonly NodeName[];
  timeoutMs(): number;
  /** A directory that is written to grows older so often: a copy of it that is older than this is noticed. */
  growMs(): number;
  /** This node must not go on. */
  refused(error: QuorateError): void;
}

/** Pause between two questions to an older cluster of the same name. */
const askOlderMs = 100;

export class Identity {
  readonly record: NodeRecord;
  readonly #ports: IdentityPorts;
  readonly #cluster: ClusterIdFilter;
  readonly #handshake: Handshake;
  #written = 0;
  #timer: unknown = null;
  #askedOlderAt = -Infinity;

  constructor(ports: IdentityPorts) {
    const { node, boot, clock, timeoutMs, refused, instance, versions } = ports;
    this.#ports = ports;
    this.#cluster = new ClusterIdFilter({ ...ports, metOther: (batch) => this.#metOther(batch) });
    this.record = new NodeRecord(instance, (bytes) => ports.outbox()?.saveManager(bytes));
    this.#handshake = new Handshake({
      ...{ node, boot, clock, timeoutMs, refused, versions, bus: this.bus, record: this.record },
      others: () => this.#others(),
    });
  }

  /** What the parts of the node speak on: it carries the cluster's id, and lets no other cluster in. */
  get bus(): Bus {
    return this.#cluster.bus;
  }

  /** Frames of other clusters since the start. */
  get refusedFrames(): number {
    return this.#cluster.refused;
  }

  /** Of the other nodes. */
  versions(): ReadonlyMap<NodeName, Versions> {
    return this.#handshake.versions();
  }

  /**
   * Takes the directory for this start, once nobody has anything against it. Does nothing when a store is opened again.
   * @throws QuorateError DUPLICATE_NODE, STALE_DATA, SPLIT_CLUSTER, CONFIG, CORRUPT
   */
  async begin(storage: Storage): Promise<void> {
    const { record } = this;
    const { boot } = this.#ports;
    record.read(storage);
    if (record.firstCluster !== "") throw this.#secondCluster();
    const { manager } = record;
    if (manager !== null && manager.phase !== "accepted") this.bus.identify(manager.state.id);
    if (record.starts.at(-1)?.boot === boot) return;
    await this.#handshake.ask();
    const { bytes, saved } = record.grow(boot);
    await storage.commit({ records: new Map(), objects: [], removed: [], manager: bytes });
    saved();
  }

  /** The node can be reached by its name now. */
  announce(): void {
    this.#handshake.announce(true);
    this.#growLater();
  }

  isCurrent(batch: Batch): boolean {
    return this.#handshake.isCurrent(batch);
  }

  receive(batch: Batch, message: Hello | StaleStart): void {
    this.#handshake.receive(batch, message);
  }

  close(): void {
    this.#handshake.close();
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
  }

  /**
   * Nodes of two clusters tell each other only which cluster they are in. The younger one asks: it may have been made by mistake, and then
   * this node ends.
   */
  #metOther({ cluster, sender, messages }: Batch): void {
    const { node, clock } = this.#ports;
    const { manager, instance } = this.record;
    if (manager?.phase !== "member") return;
    const { id, members, removed } = manager.state;
    const sendBack = (message: Message) => this.bus.publish({ kind: "peer", node: sender }, [message]);
    for (const message of messages) {
      if (message.type === "askCluster") {
        const state = { ...emptyState(id, true), members, removed };
        sendBack({ type: "knownCluster", node, instance, members: [], state } satisfies KnownCluster);
      }
      if (message.type !== "knownCluster" || message.state === null) continue;
      if (isDuplicateCluster(manager.state, message.state, { name: node, instance }))
        return this.#giveWay(message.state.id);
    }
    if (!wasMadeBefore(cluster, id) || clock.now() - this.#askedOlderAt < askOlderMs) return;
    this.#askedOlderAt = clock.now();
    sendBack({ type: "askCluster" });
  }

  /** For ever: this directory must not serve when the first cluster is down again. */
  #giveWay(firstCluster: string): void {
    const outbox = this.#ports.outbox();
    if (outbox === null || this.record.firstCluster !== "") return;
    this.record.saveFirstCluster(firstCluster);
    outbox.whenDurable(() => this.#ports.refused(this.#secondCluster()));
  }

  #secondCluster(): QuorateError {
    const { node, cluster } = this.#ports;
    const { firstCluster, manager } = this.record;
    return new QuorateError(
      "SPLIT_CLUSTER",
      `there are two clusters of the name ${cluster}, and ${node} is in the second one. Its earlier data directory was lost, and the cluster ` +
        `${manager?.state.id} was made while no node of the first cluster ${firstCluster} answered. Its present directory holds only what was ` +
        `written since then. Nothing was deleted. Move the directory away, and start ${node} with an empty one: it joins ${firstCluster} again`,
    );
  }

  /** If the node has written since the last time, the other nodes refuse each copy from before now. */
  grow(): void {
    const outbox = this.#ports.outbox();
    if (outbox === null || outbox.written === this.#written) return;
    const { bytes, saved } = this.record.grow(this.#ports.boot);
    outbox.saveManager(bytes);
    outbox.whenDurable(() => {
      saved();
      this.#handshake.announce(false);
    });
    this.#written = outbox.written;
  }

  #growLater(): void {
    const { clock } = this.#ports;
    if (this.#timer !== null) clock.clearTimer(this.#timer);
    this.#timer = clock.setTimer(() => {
      this.grow();
      this.#growLater();
    }, this.#ports.growMs());
  }

  #others(): readonly NodeName[] {
    const members = this.record.manager?.state.members.nodes ?? [];
    return [...this.#ports.others(), ...members.map(({ name }) => name)];
  }
}
