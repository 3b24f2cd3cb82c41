/** The peers of one node, each under a supervisor of its own, so that the crash of one never takes another down. */
import { rootEnsemble } from "#machines/protocol/cluster-state";
import { QuorateError } from "#machines/protocol/errors";
import type { View } from "#machines/protocol/fact";
import { recoveredRecord } from "#machines/protocol/recovery";
import { peerLabel, type EnsembleName, type PeerId } from "#machines/protocol/identifiers";
import type { Clock, Log, OpenReport, Random, Storage } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import type { ModifierTable } from "../consensus/leader/modifiers.ts";
import { rootModifiers } from "./user-modifiers.ts";
import { settingsFor } from "./value-limit.ts";
import type { NodeHeartbeats } from "../consensus/heartbeats/node-heartbeats.ts";
import type { PeerPlacement } from "../cluster/manager/membership.ts";
import { PeerTimeouts } from "../consensus/timeouts.ts";
import { ByteBudget } from "../runtime/byte-budget.ts";
import type { Metrics } from "../runtime/metrics.ts";
import type { Outbox } from "../runtime/outbox.ts";
import type { PeerHostOptions } from "../consensus/host-options.ts";
import { leaderLog } from "../consensus/leader-log.ts";
import { backgroundWork } from "../features/lists/key-index.ts";
import { PageCache } from "../features/lists/page-cache.ts";
import { ElectionQueue, maxElections } from "../consensus/election-queue.ts";
import { PeerHost } from "../consensus/peer-host.ts";
import type { Pacer } from "../runtime/pacer.ts";
import { Supervisor } from "../runtime/supervision.ts";
import type { Tracer } from "../runtime/tracer.ts";

export interface PeerSetOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly storage: Storage;
  readonly tracer: Tracer;
  readonly liveness: NodeHeartbeats;
  readonly log: Log;
  readonly metrics: Metrics;
  readonly modifiers: ModifierTable;
  /** It may change with each connection. */
  maxFrameBytes(): number;
  /** Whether all members of the ensemble know this feature. */
  uses(ensemble: EnsembleName, feature: string): boolean;
  settings(): Settings;
  /** See `Quota.isBusy`. */
  isBusy(): boolean;
  /** Null while the store is closed. */
  outbox(): Outbox | null;
  report(): OpenReport;
  /** The peer has learned that it is a member no more, and has stopped. */
  removed(ensemble: EnsembleName, peer: PeerId): void;
  /** A peer's state, leader, epoch, readiness or committed views changed, or a peer is gone. */
  changed(): void;
}

interface SupervisedPeer {
  readonly peer: PeerId;
  readonly supervisor: Supervisor;
}

/** After so many in a row, the other nodes seem to be gone, and a node that stops waits for them no more. */
const maxFailedHandovers = 3;
const reqsPerPeer = 2 ** 44;

export class PeerSet {
  readonly #options: PeerSetOptions;
  readonly #running = new Map<EnsembleName, SupervisedPeer>();
  readonly #hosts = new Map<EnsembleName, PeerHost>();
  /** Labels of the peers that an operator has recovered, until they have started again. */
  readonly #recovered = new Set<string>();
  /** The store's findings at its last open that still apply, by label. */
  #distrusted: { readonly report: OpenReport; readonly reasons: Map<string, string> } | null = null;
  readonly #pages = new PageCache();
  readonly #budget: ByteBudget;
  readonly #background: Pacer<() => void>;
  readonly #elections: ElectionQueue;

  constructor(options: PeerSetOptions) {
    this.#elections = new ElectionQueue(options.clock, options.random);
    this.#budget = new ByteBudget(options.clock);
    this.#background = backgroundWork(options.clock);
    this.#options = options;
  }

  get(ensemble: EnsembleName): PeerHost | undefined {
    return this.#hosts.get(ensemble);
  }

  /** Those that are up. */
  hosts(): Iterable<PeerHost> {
    return this.#hosts.values();
  }

  /** What leaders here have had committed. */
  placements(): readonly PeerPlacement[] {
    const placements: PeerPlacement[] = [];
    for (const { ensemble, self, committed } of this.#hosts.values())
      if (committed !== null) placements.push({ ensemble, leader: self, fact: committed });
    return placements;
  }

  /** Those that are to be up; one that is being stopped counts until it is gone. */
  get running(): ReadonlyMap<EnsembleName, PeerId> {
    return new Map([...this.#running].map(([ensemble, { peer }]) => [ensemble, peer]));
  }

  /** @param members what a peer without a record begins from. @param firstEpoch leaders have higher ones. */
  start(ensemble: EnsembleName, peer: PeerId, members: View, firstEpoch = 0): void {
    if (this.#running.has(ensemble)) return;
    const { clock, log, tracer, settings } = this.#options;
    const label = peerLabel(ensemble, peer);
    let host: PeerHost | null = null;
    const supervisor: Supervisor = new Supervisor({
      id: `supervisor:${label}`,
      clock,
      log,
      tracer,
      settings,
      children: [
        {
          name: label,
          start: async () => {
            host = this.#startHost(ensemble, peer, { members, firstEpoch }, supervisor);
          },
          stop: async () => {
            if (host !== null) this.#stopHost(ensemble, host);
          },
        },
      ],
    });
    this.#running.set(ensemble, { peer, supervisor });
    supervisor.start();
  }

  async stop(ensemble: EnsembleName): Promise<void> {
    const running = this.#running.get(ensemble);
    if (running === undefined) return;
    await running.supervisor.stop();
    if (this.#running.get(ensemble) === running) this.#running.delete(ensemble);
    this.#options.changed();
  }

  /** At once: its supervisor ends in its own time, and the peer may be started again by then. */
  drop(ensemble: EnsembleName): void {
    const running = this.#running.get(ensemble);
    const host = this.#hosts.get(ensemble);
    if (running === undefined) return;
    this.#running.delete(ensemble);
    if (host !== undefined) this.#stopHost(ensemble, host);
    void running.supervisor.stop();
    this.#options.changed();
  }

  /**
   * This node's member becomes the only one of its ensemble: an operator's word, when a quorum is gone for good. The peer checks its data
   * before it serves.
   * @throws QuorateError NO_SUCH_ENSEMBLE, INVALID_ARGUMENT (it serves).
   */
  recover(ensemble: EnsembleName): void {
    const { storage, random, log } = this.#options;
    const running = this.#running.get(ensemble);
    const record = running === undefined ? undefined : storage.record(peerLabel(ensemble, running.peer));
    if (running === undefined || record === undefined)
      throw new QuorateError("NO_SUCH_ENSEMBLE", `this node holds no data of ensemble ${ensemble}`);
    if (this.#hosts.get(ensemble)?.gate.serving === true)
      throw new QuorateError("INVALID_ARGUMENT", `ensemble ${ensemble} is served: there is nothing to recover`);
    this.drop(ensemble);
    const label = peerLabel(ensemble, running.peer);
    log.write("warn", "recovered an ensemble: this node's data is the truth now", { peer: label });
    // The peer begins when this is durable.
    this.#options.outbox()?.saveRecord(label, recoveredRecord(record, running.peer, random.below(2 ** 20)));
    this.#recovered.add(label);
    this.#distrustReasons().delete(label);
    this.start(ensemble, running.peer, []);
  }

  /**
   * Leaders here end what they have begun, and hand over, a few at a time. They vote for their successors before they go.
   * @param until waits for a condition, but not for long. It resolves with whether the condition holds.
   * @returns whether any of them has a successor.
   */
  async handOver(reason: string, until: (condition: () => boolean) => Promise<boolean>): Promise<boolean> {
    const asked = new Set<PeerHost>();
    // A peer here may win an election meanwhile.
    const next = (): PeerHost | undefined =>
      [...this.hosts()].find((peer) => peer.gate.state === "leading" && !asked.has(peer));
    const handOverEach = async (): Promise<void> => {
      let failures = 0;
      for (let peer = next(); peer !== undefined; peer = next()) {
        asked.add(peer);
        const hasSuccessor = peer.successor() !== "";
        if (!peer.stepDown(reason) || !hasSuccessor || failures === maxFailedHandovers) continue;
        const isFollowing = await until(() => peer.gate.replicating || peer.gate.state === "stopped");
        failures = isFollowing ? 0 : failures + 1;
      }
    };
    await Promise.all(Array.from({ length: maxElections }, handOverEach));
    return [...asked].some(({ gate }) => gate.replicating);
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((ensemble) => this.stop(ensemble)));
  }

  #startHost(
    ensemble: EnsembleName,
    self: PeerId,
    first: Pick<PeerHostOptions, "members" | "firstEpoch">,
    supervisor: Supervisor,
  ): PeerHost {
    const { clock, random, storage, log, tracer, liveness, modifiers, settings, maxFrameBytes, metrics } =
      this.#options;
    const outbox = this.#options.outbox();
    if (outbox === null) throw new QuorateError("CLOSED", "the store is closed");
    const label = peerLabel(ensemble, self);
    const logLeader = leaderLog(log);
    const host: PeerHost = new PeerHost({
      ensemble,
      self,
      ...first,
      clock,
      outbox,
      storage,
      tracer,
      liveness,
      elections: this.#elections,
      pages: this.#pages,
      budget: this.#budget,
      timeouts: new PeerTimeouts({
        ...{ clock, settings },
        writeMs: () => outbox.writeMs,
        isBusyLeader: () => host.gate.state === "leading" && this.#options.isBusy(),
      }),
      background: this.#background,
      log,
      metrics,
      distrusted: this.#distrustReasons().get(label) ?? null,
      isRecovered: this.#recovered.delete(label),
      // A random start below 2^50, so that replies to an earlier boot meet no open request.
      firstReq: 1 + random.below(2 ** 5) * reqsPerPeer + random.below(2 ** 40),
      seed: random.below(2 ** 32),
      uses: (feature) => this.#options.uses(ensemble, feature),
      maxReplyBytes: () => Math.floor(maxFrameBytes() / 2),
      modifiers: ensemble === rootEnsemble ? rootModifiers : modifiers,
      settings: () => settingsFor(ensemble, settings()),
      crashed: (error) => {
        this.#hosts.delete(ensemble);
        supervisor.failed(label, error);
      },
      changed: () => {
        logLeader(host);
        this.#options.changed();
      },
      removed: () => this.#options.removed(ensemble, self),
    });
    this.#hosts.set(ensemble, host);
    host.start();
    return host;
  }

  #distrustReasons(): Map<string, string> {
    const report = this.#options.report();
    if (this.#distrusted?.report !== report) this.#distrusted = { report, reasons: new Map(report.distrusted) };
    return this.#distrusted.reasons;
  }

  #stopHost(ensemble: EnsembleName, host: PeerHost): void {
    host.stop();
    if (this.#hosts.get(ensemble) === host) this.#hosts.delete(ensemble);
  }
}
