/**
 * A node assembles its parts under one supervisor, and implements the public calls. Source: riak_ensemble "Process hierarchy".
 *
 * The supervisor starts router, storage, peers, manager and ring in this order, with the strategy rest-for-one. Each peer has its own supervisor, so
 * that its crash never stops another peer.
 */
import { type Ballot, compareBallots } from "#machines/protocol/consensus/ballot";
import { ensembleNamed, rootEnsemble, wantedPeers } from "#machines/protocol/cluster/cluster-state";
import { firstEpochOf } from "#machines/protocol/cluster/deleted-ensembles";
import { type EnsembleId, ensembleIdOf, ensembleNameOf } from "#machines/protocol/cluster/ensemble-id";
import { QuorateError } from "#common/errors";
import type { Finding } from "#machines/protocol/cluster/health";
import { usesPlacement } from "#machines/protocol/cluster/layout";
import type { PlacementReport } from "#machines/protocol/cluster/placement";
import { nodeOf, peerLabel, type EnsembleName, type NodeName, type PeerId } from "#machines/protocol/identifiers";
import { includesPeer } from "#machines/protocol/consensus/views";
import type { OpenReport } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import { drainTimeoutMs, makeSettings } from "#machines/protocol/settings";
import { ownVersions, type Versions } from "#machines/protocol/cluster/features";
import { ringHandoffFeature } from "#machines/protocol/ring/ring-transfer";
import { drawId } from "../runtime/draw-id.ts";
import { Identity } from "../cluster/identity/identity.ts";
import { ClusterCalls } from "../cluster/manager/cluster-calls.ts";
import { PlacementDriver } from "../cluster/placement/driver.ts";
import { NodeHeartbeats } from "../consensus/heartbeats/node-heartbeats.ts";
import type { FullNodes } from "../storage/space/full-nodes.ts";
import { Manager } from "../cluster/manager/manager.ts";
import { isPresent, type PeerChange, type PeerPlacement } from "../cluster/manager/membership.ts";
import { MembersClient } from "../cluster/manager/members-client.ts";
import { noPeer, notInCluster, type MembersOutcome } from "../consensus/member-changes.ts";
import { diskExtensionMs, extendTimeouts } from "../consensus/timeouts.ts";
import { rootBallotOf, RootClient } from "../cluster/manager/root.ts";
import { AccessControl } from "./access-control.ts";
import { diskFindings, hungDiskFindings, hungDiskMessage } from "./disk-findings.ts";
import { memoryFindings } from "./memory-findings.ts";
import { NodeWaits } from "./readiness.ts";
import { statusesOf } from "../rpc/discovery/discovery.ts";
import { Metrics } from "../runtime/metrics.ts";
import { reportToInspectors } from "./inspector-reports.ts";
import { ObsoleteCopies } from "./obsolete-copies.ts";
import { LinkDelays } from "../runtime/link/link-delays.ts";
import { Outbox } from "../runtime/outbox.ts";
import { PeerSet, type PeerSetOptions } from "./peer-set.ts";
import { AdminRequests } from "./admin-requests.ts";
import { fixedMembersLack, fixedMembersUse, type MemberVersions } from "./fixed-features.ts";
import { PeerCommands } from "./peer-commands.ts";
import { countCopying, findingsOf, type NodeFacts, notLoaded } from "./status.ts";
import type {
  CallOptions,
  MemberChange,
  NewEnsemble,
  NewKeyspace,
  NewPlacedEnsemble,
  NodeStatus,
  ReplicaCount,
} from "../types/public-types.ts";
import { messageOf } from "#common/realms";
import { isShortOfRoom, makeFullNodes, storeMetrics } from "./room-reports.ts";
import { Quota } from "../runtime/quota.ts";
import { RequestMemories, RequestDedup } from "./request-dedup.ts";
import { outlastLeases, RestartWaits } from "./restart-wait.ts";
import { RingPart } from "../ring/ring-part.ts";
import { ringOfEnsembles } from "../ring/static-ring.ts";
import { ShardKeys } from "./shard-keys.ts";
import { Router } from "./router.ts";
import { isRemembered, SentFrames } from "../runtime/sent-frames.ts";
import { Supervisor } from "../runtime/supervision.ts";
import { publishTrace, Tracer } from "../runtime/tracer.ts";
import type { NodeDeps, RunningNode, PeerToRun } from "./types.ts";
import { modifierTable } from "./user-modifiers.ts";

/** The codes of errors that no restart can repair. They make the node's start fail. */
const finalErrors = new Set([
  ...["LOCKED", "CORRUPT", "CONFIG"],
  ...["NOT_A_MEMBER", "DUPLICATE_NODE", "STALE_DATA", "SPLIT_CLUSTER"],
]);

export function createNode(deps: NodeDeps): RunningNode {
  return new Node(deps);
}

class Node implements RunningNode {
  readonly name: NodeName;
  readonly #deps: NodeDeps;
  readonly #link: LinkDelays;
  readonly #identity: Identity;
  readonly #versions: Versions;
  #settings: Settings;
  readonly #tracer: Tracer;
  readonly #supervisor: Supervisor;
  readonly #liveness: NodeHeartbeats;
  readonly #fullNodes: FullNodes;
  readonly #peers: PeerSet;
  readonly #quota: Quota;
  readonly #router: Router;
  readonly #access: AccessControl;
  readonly #calls: ClusterCalls;
  readonly #driver: PlacementDriver;
  readonly #ring: RingPart | null;
  readonly #root: RootClient;
  readonly #members: MembersClient;
  /** The peers of ensembles with fixed members that this node has to run: from the configuration, from a leader's invitation, or from `want`. */
  readonly #wanted = new Map<EnsembleName, PeerToRun>();
  #runsPeers = false;
  /** Null while the manager is not running. */
  #obsolete: ObsoleteCopies | null = null;
  readonly #restartWaits = new RestartWaits((node) => this.#identity.isAcceptedBy(node));
  readonly #sent = new SentFrames();
  #manager: Manager | undefined;
  #outbox: Outbox | null = null;
  #report: OpenReport = { fresh: true, distrusted: new Map() };
  #hasOpened = false;
  /** The reason why the store is closed, from a failed write until it has opened again. */
  #storeFailure: string | null = null;
  /**
   * The time since which this boot has owned the node's name: it has locked the directory, and the cluster knows no other directory under that name.
   */
  #ownsNameSinceMs: number | null = null;
  #connected = true;
  #finalError: QuorateError | null = null;
  #stopping: Promise<void> | null = null;
  readonly #waits: NodeWaits;
  readonly #metrics: Metrics;

  constructor(deps: NodeDeps) {
    const { name, boot, cluster, clock, random, storage, log } = deps;
    this.#deps = deps;
    this.name = name;
    this.#settings = deps.settings;
    this.#metrics = new Metrics(clock, log);
    const settings = (): Settings => this.#settings;
    const manager = (): Manager | undefined => this.#manager;
    const outbox = (): Outbox | null => this.#outbox;
    this.#versions = deps.versions ?? ownVersions;
    this.#link = new LinkDelays(deps.bus, clock);
    this.#identity = this.#makeIdentity();
    const { bus } = this.#identity;
    this.#tracer = new Tracer({
      node: name,
      boot,
      clock,
      sink: deps.trace,
      publish: (batch) => publishTrace(bus, log, batch),
    });
    const tracer = this.#tracer;
    this.#liveness = this.#makeHeartbeats();
    this.#quota = new Quota(clock, () => deps.bus.flush());
    this.#fullNodes = makeFullNodes(deps, bus);
    this.#peers = new PeerSet({
      fullNodes: this.#fullNodes,
      clock,
      random,
      storage,
      tracer,
      log,
      settings,
      outbox,
      liveness: this.#liveness,
      metrics: this.#metrics,
      link: this.#link,
      restartWaits: this.#restartWaits,
      modifiers: modifierTable(deps.modifiers ?? {}),
      maxFrameBytes: () => bus.maxFrameBytes,
      ...this.#featureChecks(),
      timeSkips: deps.timeSkips,
      report: () => this.#report,
      changed: () => this.#peersChanged(),
      removed: (id, peer, fact) => {
        this.want(ensembleNameOf(id), { peer, members: [] }, "stop");
        this.#obsolete?.removed(peerLabel(id, peer), fact);
      },
    });
    this.#waits = new NodeWaits({
      name,
      clock,
      settings,
      manager,
      peers: this.#peers,
      isFixed: (ensemble) => this.#isFixed(ensemble),
      isStopped: () => this.#stopping !== null,
      refusal: () => this.#finalError,
      awaitsRules: () => this.#awaitsRules(),
      storeFailure: () => this.#storeFailure,
    });
    this.#root = new RootClient({
      cluster,
      bus,
      clock,
      random,
      timeoutMs: () => this.#settings.requestTimeoutMs,
      clientMemoryMs: () => this.#settings.clientMemoryMs,
    });
    this.#members = new MembersClient({
      self: name,
      bus,
      clock,
      manager,
      timeoutMs: () => this.#settings.changeTimeoutMs,
      local: (ensemble, changes, respond) => this.changeMembers(ensemble, changes, respond),
    });
    this.#calls = new ClusterCalls({
      self: name,
      clock,
      log,
      manager,
      settings,
      root: this.#root,
      fullNodes: this.#fullNodes,
      zone: deps.zone ?? "",
      membership: deps.membership ?? this.#members,
      rootBallot: () => rootBallotOf(this.#peers.get(rootEnsemble)?.gate, storage),
      placements: () => this.#placements(),
      ring: () => this.#ring?.host ?? null,
      waitFor: (...wait) => this.#waits.untilTimeout(...wait),
    });
    this.#access = new AccessControl({
      name,
      clock,
      settings,
      manager,
      readRules: () => this.#calls.access(),
      confirmed: () => this.#waits.check(),
    });
    this.#driver = this.#makeDriver();
    this.#ring = this.#makeRing();
    this.#router = this.#makeRouter();
    this.#supervisor = this.#makeSupervisor();
  }

  #makeHeartbeats(): NodeHeartbeats {
    const { name, boot, clock } = this.#deps;
    return new NodeHeartbeats({
      isOutrun: (sinceMs) => [...this.#peers.hosts()].some((peer) => peer.isOutrun(sinceMs)),
      // A leader that does not serve yet has no puts to compare, and no reads to lose. No successor is named, so that
      // the other nodes' election queues pace the elections.
      diskLate: (isOverdue) => {
        for (const peer of this.#peers.hosts())
          if ((isOverdue || !peer.gate.serving) && peer.successor() !== "") peer.stepDown("its disk hangs", 0, "");
      },
      name,
      boot,
      clock,
      tracer: this.#tracer,
      outbox: () => this.#outbox,
      link: this.#link,
      settings: () => this.#timeouts(),
      crashed: (error) => this.#supervisor.failed("peers", error),
    });
  }

  #makeDriver(): PlacementDriver {
    const { name: self, clock, log, membership = this.#members } = this.#deps;
    return new PlacementDriver({
      self,
      clock,
      log,
      membership,
      tracer: this.#tracer,
      bus: this.#identity.bus,
      settings: () => this.#settings,
      state: () => this.#manager?.state ?? null,
      rootEpoch: () => {
        const gate = this.#peers.get(rootEnsemble)?.gate;
        return gate?.serving === true && this.#stopping === null ? gate.epoch : null;
      },
      isShort: () => isShortOfRoom(this.#deps),
      survey: () => this.#calls.survey(),
      change: (command) => this.#calls.change(command),
    });
  }

  #placementReport(): PlacementReport | undefined {
    const state = this.#manager?.state ?? null;
    if (state === null || !usesPlacement(state)) return undefined;
    const led = this.#placements().map(({ ensemble }) => ensemble);
    const idle = this.#obsolete?.report((id) => this.#peers.withId(id) !== undefined) ?? {
      leftOut: [],
      kept: [],
      isDeleting: false,
    };
    return this.#calls.placement.report(state, led, idle, this.#driver.status());
  }

  #makeSupervisor(): Supervisor {
    const { name, clock, log } = this.#deps;
    return new Supervisor({
      id: `supervisor:${name}`,
      clock,
      log,
      tracer: this.#tracer,
      settings: () => this.#settings,
      changed: () => this.#waits.check(),
      children: [
        { name: "router", start: async () => this.#router.open(), stop: async () => this.#router.close() },
        { name: "storage", start: () => this.#openStorage(), stop: () => this.#closeStorage() },
        { name: "peers", start: async () => this.#startPeers(), stop: () => this.#stopPeers() },
        { name: "manager", start: () => this.#startManager(), stop: async () => this.#stopManager() },
        ...(this.#ring === null ? [] : [this.#ring.child]),
      ],
    });
  }

  #makeRouter(): Router {
    const { name, boot, clock, storage } = this.#deps;
    const settings = (): Settings => this.#settings;
    const uptimeMs = (): number => clock.now() - (this.#ownsNameSinceMs ?? clock.now());
    reportToInspectors(this.#tracer, {
      name,
      metrics: this.#metrics,
      space: this.#deps.space,
      memorySpace: this.#deps.memorySpace,
      uptimeMs,
      state: () => this.#manager?.state ?? null,
    });
    return new Router({
      name,
      boot,
      clock,
      settings,
      bus: this.#identity.bus,
      identity: this.#identity,
      versions: this.#versions,
      tracer: this.#tracer,
      liveness: this.#liveness,
      fullNodes: this.#fullNodes,
      peers: this.#peers,
      ring: () => this.#ring?.host ?? null,
      manager: () => this.#manager,
      outbox: () => this.#outbox,
      memories: new RequestMemories(() => new RequestDedup(clock, settings)),
      storeFailure: () => this.#storeFailure,
      findings: () => findingsOf(this.#facts(this.#manager?.status() ?? notLoaded)),
      placement: () => this.#placementReport(),
      uptimeMs,
      admin: new AdminRequests({
        bus: this.#identity.bus,
        calls: this.#calls,
        driver: this.#driver,
        commands: new PeerCommands(name, this.#peers, this.#waits, {
          storage,
          manager: () => this.#manager,
          obsolete: () => this.#obsolete,
        }),
        outbox: () => this.#outbox,
        storeFailure: () => this.#storeFailure,
        changeMembers: (ensemble, changes, respond) => this.changeMembers(ensemble, changes, respond),
      }),
      link: this.#link,
      quota: this.#quota,
      access: this.#access,
      shardKeys: new ShardKeys(storage, () => this.#manager?.state ?? null),
      sent: this.#sent,
      metrics: this.#metrics,
      recordOf: (ensemble, peer) => (this.#outbox === null ? undefined : storage.record(peerLabel(ensemble, peer))),
      invited: (ensemble, peer) => this.#invited(ensemble, peer),
      connected: (isConnected) => {
        if (this.#connected && !isConnected) this.#metrics.connectionLosses += 1;
        this.#connected = isConnected;
      },
    });
  }

  #makeIdentity(): Identity {
    const { name, cluster, boot, clock, random, log, members = [], ensembles } = this.#deps;
    const { bus } = this.#link;
    return new Identity({
      node: name,
      cluster,
      boot,
      bus,
      clock,
      log,
      instance: drawId(random, 16),
      versions: this.#versions,
      outbox: () => this.#outbox,
      others: () => [...members, ...Object.values(ensembles).flatMap((ensemble) => ensemble.members)],
      timeoutMs: () => this.#settings.quorumTimeoutMs,
      growMs: () => this.#settings.directoryAgeMs,
      refused: (error) => this.#refuse(error),
      accepted: () => this.#restartWaits.checkAll(),
    });
  }

  async start(): Promise<void> {
    this.#supervisor.start();
    const isStopped = () => this.#stopping !== null;
    const hasEnded = () => this.#supervisor.state === "running" || this.#finalError !== null || isStopped();
    await this.#waits.until(hasEnded);
    if (this.#finalError === null && !isStopped()) return;
    await this.stop();
    throw this.#finalError ?? new QuorateError("CLOSED", `${this.name} was stopped before it had started`);
  }

  status(): NodeStatus {
    const { cluster, boot } = this.#deps;
    const node = this.name;
    const connected = this.#connected;
    const refused = this.#identity.refusedFrames;
    const versions = Object.fromEntries(this.#identity.versions());
    const peers = [...this.#peers.hosts()].map((peer) => peer.statusWithSize());
    const membership = this.#manager?.status() ?? notLoaded;
    const ring = this.#ring?.host;
    const { problems, warnings } = findingsOf(this.#facts(membership));
    return {
      node,
      cluster,
      boot,
      connected,
      refused,
      versions,
      peers,
      membership,
      problems: problems.map(({ message }) => message),
      warnings: warnings.map(({ message }) => message),
      ...(ring && { ring: ring.status() }),
    };
  }

  async metrics(): Promise<string> {
    const status = this.status();
    const traffic = this.#deps.bus.traffic?.() ?? { sent: 0, received: 0 };
    const { space, storage } = this.#deps;
    const indexBytes = storage.indexBytes?.();
    const disk = space?.size && { freeBytes: space.size.freeBytes, reserveBytes: space.reserveBytes };
    const copying = countCopying(this.#facts(status.membership));
    return (
      this.#metrics.format(status, traffic, copying, this.#ring?.sent, disk, indexBytes) +
      storeMetrics(this.#deps) +
      this.#driver.metrics()
    );
  }

  #facts(membership: NodeStatus["membership"]): NodeFacts {
    const peers = [...this.#peers.hosts()];
    return {
      node: this.name,
      connected: this.#connected,
      peers,
      membership,
      fixed: [...this.#wanted.keys()],
      awaitsRules: this.#awaitsRules(),
      failure: this.#failure(),
      parts: [
        diskFindings(this.name, this.#deps.space),
        memoryFindings(this.#deps, peers),
        this.#ring?.findings() ?? {},
        hungDiskFindings(this.name, Math.max(this.#outbox?.disk.hungMs ?? 0, this.#ring?.host.hungMs ?? 0)),
        this.#peers.recentElections.findings(this.#deps.clock.now()),
      ],
    };
  }

  #failure(): Finding | null {
    const end = this.#finalError?.message ?? (this.#stopping === null ? null : `${this.name} stops`);
    if (end !== null) return { kind: "node-stopping", message: end };
    return this.#storeFailure === null ? null : { kind: "store-failed", message: this.#storeFailure };
  }

  #awaitsRules(): string | null {
    return this.#manager === undefined || this.#access.isCurrent ? null : this.#access.reason;
  }

  isTrusted(ensemble: EnsembleName): boolean {
    return this.#peers.get(ensemble)?.gate.trusted === true;
  }

  /** Returns the settings, with timeouts that are extended for this node's disk. */
  #timeouts(): Settings {
    return extendTimeouts(this.#settings, diskExtensionMs(this.#outbox?.disk.writeMs ?? 0));
  }

  enable(options?: CallOptions): Promise<void> {
    return this.#calls.enable(options);
  }

  join(node: NodeName, options?: CallOptions): Promise<void> {
    return this.#calls.join(node, options);
  }

  remove(node: NodeName, options?: CallOptions): Promise<void> {
    return this.#calls.remove(node, options);
  }

  createEnsemble(
    ensemble: EnsembleName,
    config: NewEnsemble | NewPlacedEnsemble,
    options?: CallOptions,
  ): Promise<void> {
    return this.#calls.createEnsemble(ensemble, config, options);
  }

  ensureEnsemble(
    ensemble: EnsembleName,
    config: NewEnsemble | NewPlacedEnsemble,
    options?: CallOptions,
  ): Promise<void> {
    return this.#calls.ensureEnsemble(ensemble, config, options);
  }

  place(ensemble: EnsembleName, count: ReplicaCount, options?: CallOptions): Promise<void> {
    return this.#calls.placement.place(ensemble, count, options);
  }

  async deleteEnsemble(ensemble: EnsembleName, options?: CallOptions): Promise<void> {
    await this.#calls.deleteEnsemble(ensemble, options);
  }

  ensureKeyspace(name: string, config?: NewKeyspace, options?: CallOptions): Promise<void> {
    return this.#calls.ensureKeyspace(name, config, options);
  }

  async deleteKeyspace(name: string, options?: CallOptions): Promise<void> {
    await this.#calls.deleteKeyspace(name, options);
  }

  updateMembers(ensemble: EnsembleName, changes: readonly MemberChange[], options?: CallOptions): Promise<void> {
    return this.#calls.updateMembers(ensemble, changes, options);
  }

  whenJoined(options?: CallOptions): Promise<void> {
    return this.#waits.joined(options);
  }

  whenRemoved(): Promise<QuorateError> {
    return this.#waits.removed();
  }

  ready(ensemble: EnsembleName, options?: CallOptions): Promise<void> {
    return this.#waits.ready(ensemble, options);
  }

  configure(settings: Partial<Settings>): void {
    this.#settings = makeSettings({ ...this.#settings, ...settings });
    for (const peer of this.#peers.hosts()) peer.settingsChanged(this.#settings);
    this.#manager?.settingsChanged(this.#settings);
  }

  failStore(error: unknown): void {
    this.#storeFailed(error);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  // -------------------------------------------------------------------------------------------------------- lifecycle

  /** Stops the node for good, because another process or directory has taken its name and the other nodes ignore it. */
  #refuse(error: QuorateError): void {
    if (this.#finalError !== null) return;
    this.#deps.log.write("error", error.message, { code: error.code });
    this.#finalError = error;
    void this.stop();
  }

  async #stop(): Promise<void> {
    this.#waits.check();
    if (this.#finalError === null) await this.#leave();
    await this.#supervisor.stop();
    this.#identity.close();
    this.#root.close();
    this.#members.close();
    this.#tracer.close();
    this.#link.close();
    await Promise.all([this.#deps.releaseDirectory?.(), this.#deps.bus.flush()]);
  }

  async #leave(): Promise<void> {
    // After this time the followers start an election even without a handover.
    const handOverTimeoutMs = drainTimeoutMs(this.#timeouts()) + this.#timeouts().followerTimeoutMs;
    const hasSuccessors = await this.#peers.handOver("the node stops", (condition) =>
      this.#waits.untilTimeout(condition, handOverTimeoutMs),
    );
    // The node keeps running for one more tick, because a new leader may need this node's data for its sync, and would step down without a reply.
    if (hasSuccessors) await this.#waits.untilTimeout(() => false, this.#settings.tickMs);
    await this.#router.refuseRequests();
    if (this.#manager?.phase !== "removed") this.#identity.grow();
    await this.#outbox?.drained();
  }

  async #openStorage(): Promise<void> {
    const { storage, clock } = this.#deps;
    const { bus } = this.#identity;
    let openedAtMs: number;
    try {
      this.#report = await storage.open({
        damaged: (id, keys) => this.#peers.withId(id)?.objectsDamaged(keys),
        failed: (error) => this.#storeFailed(error),
      });
      openedAtMs = clock.now();
      await this.#identity.begin(storage);
      // A node whose identity was rejected must not announce itself, because the rightful owner of its name could stop in response.
      if (this.#finalError !== null) throw this.#finalError;
    } catch (error) {
      // If the store has opened before, a CONFIG error is retried, because the disk may just be full, or unavailable for some seconds.
      const mayPass = this.#hasOpened && error instanceof QuorateError && error.code === "CONFIG";
      if (!mayPass) this.#noteFinal(error);
      if (this.#hasOpened) this.#noteStoreFailure(error);
      await this.#closeStorage();
      throw error;
    }
    this.#outbox = new Outbox({
      bus,
      clock,
      storage,
      metrics: this.#metrics,
      onSent: (node, frame, frames, messages) => this.#sent.add(node, frame, frames, messages.filter(isRemembered)),
      onHung: (ms) => this.#deps.log.write("warn", hungDiskMessage(this.name, ms)),
      onFailure: (error) => this.#storeFailed(error),
      onRefused: (channel, message, error) =>
        this.#deps.log.write("error", "the bus refused a message", {
          channel: channel.kind,
          type: message.type,
          error: String(error),
        }),
    });
    if (!this.#hasOpened && this.#identity.followsCleanStop) this.#restartWaits.allow(storage.labels());
    this.#hasOpened = true;
    this.#storeFailure = null;
    if (Object.keys(this.#deps.ensembles).length > 0 || this.#identity.record.manager?.phase === "member")
      this.#ownsNameSinceMs ??= openedAtMs;
    this.#router.listenToNodes();
    this.#identity.announce();
  }

  async #closeStorage(): Promise<void> {
    this.#outbox?.close();
    this.#outbox = null;
    await this.#deps.storage.close().catch((error: unknown) => {
      this.#deps.log.write("error", "closing the store failed", { error: String(error) });
    });
  }

  /** Closes the outbox first, so that a failure that both the store and a commit report restarts the store once. */
  #storeFailed(error: unknown): void {
    if (this.#outbox === null) return;
    this.#outbox.close();
    this.#noteStoreFailure(error);
    this.#supervisor.failed("storage", error);
  }

  #noteStoreFailure(error: unknown): void {
    const cause = messageOf(error);
    this.#storeFailure = `${this.name} cannot write to its disk: ${cause.slice(0, 400)}`;
  }

  #noteFinal(error: unknown): void {
    if (!(error instanceof QuorateError) || !finalErrors.has(error.code)) return;
    this.#finalError = error;
    this.#waits.check();
  }

  #startPeers(): void {
    const { ensembles, storage } = this.#deps;
    for (const [ensemble, { members }] of Object.entries(ensembles)) {
      const record = storage.record(peerLabel(ensemble, this.name));
      // The stored fact takes precedence over the configured members, since the membership may have changed.
      const isMine = record === undefined ? members.includes(this.name) : includesPeer(record.fact, this.name);
      if (isMine && !this.#wanted.has(ensemble)) this.#wanted.set(ensemble, { peer: this.name, members });
    }
    this.#runsPeers = true;
    this.#liveness.open();
    for (const [ensemble, { peer, members }] of this.#wanted) this.#peers.start(ensemble, peer, members);
  }

  async #stopPeers(): Promise<void> {
    this.#runsPeers = false;
    await this.#peers.stopAll();
    this.#liveness.close();
    if (this.#stopping !== null && this.#finalError === null && this.#deps.stopsAtOnce !== true)
      await this.#recordCleanStop();
  }

  /** Waits out the leases of the stopped peers, and records that, so that the next start need not wait (PROTOCOL R11). */
  async #recordCleanStop(): Promise<void> {
    const { storage, clock, boot } = this.#deps;
    // A node without peers must not answer: clients would conclude that their ensembles do not exist.
    this.#router.close();
    await this.#outbox?.drained();
    if (this.#storeFailure !== null || !(await outlastLeases(storage, clock))) return;
    this.#identity.record.saveOutlastedLeases(boot);
    await this.#outbox?.drained();
  }

  want(ensemble: EnsembleName, wanted: PeerToRun, what: "start" | "stop"): void {
    const running = this.#peers.running.get(ensemble) ?? this.#wanted.get(ensemble)?.peer;
    if (what === "stop") {
      if (running !== wanted.peer) return;
      this.#wanted.delete(ensemble);
      this.#peers.drop(ensemble);
      return;
    }
    if (running !== undefined) return;
    this.#wanted.set(ensemble, wanted);
    // While the store is closed the peer is only recorded, and `#startPeers` starts it later.
    if (this.#runsPeers) this.#peers.start(ensemble, wanted.peer, wanted.members);
  }

  /**
   * Starts a local peer that a leader's commit message names as a member. Unless the ensemble has fixed members, the cluster state must list the peer
   * too. This covers a peer that the manager has not started because its stored record shows an earlier removal.
   */
  #invited(id: EnsembleId, peer: PeerId): void {
    if (!this.#runsPeers) return;
    if (this.#isFixed(id)) return this.want(id, { peer, members: [] }, "start");
    const state = this.#manager?.state ?? null;
    const info = state === null ? undefined : ensembleNamed(state, ensembleNameOf(id));
    if (state === null || info === undefined || ensembleIdOf(info) !== id) return;
    const [wanted] = wantedPeers({ ...state, ensembles: [info] }, this.name);
    if (wanted?.peer === peer) this.#peers.start(id, peer, []);
  }

  changeMembers(
    ensemble: EnsembleName,
    changes: readonly PeerChange[],
    respond: (outcome: MembersOutcome) => void,
  ): void {
    const peer = this.#peers.get(ensemble);
    if (peer === undefined) return respond(noPeer(this.name, ensemble));
    const unknownNodeChange = changes.find((change) => change.op === "add" && !this.#knowsNode(ensemble, change.peer));
    if (unknownNodeChange !== undefined) return respond(notInCluster(unknownNodeChange.peer, peer.gate.leader));
    return peer.updateMembers(changes, respond);
  }

  /** Whether this peer's node is in the cluster. No other node may become a member (PROTOCOL P12). */
  #knowsNode(ensemble: EnsembleName, peer: PeerId): boolean {
    const { knowsNode = () => true } = this.#deps;
    if (this.#isFixed(ensemble)) return knowsNode(nodeOf(peer));
    const state = this.#manager?.state ?? null;
    return state !== null && isPresent(state, peer);
  }

  async #startManager(): Promise<void> {
    const { name, clock, random, storage, log } = this.#deps;
    const outbox = this.#outbox;
    if (outbox === null) throw new QuorateError("CLOSED", "the store is closed");
    // A crashed manager may have left its record in the outbox, so the new manager starts only after the outbox's writes are durable.
    await new Promise<void>((resolve) => outbox.whenDurable(resolve));
    const manager = new Manager({
      self: name,
      clock,
      random,
      outbox,
      log,
      tracer: this.#tracer,
      root: this.#root,
      record: this.#identity.record,
      features: this.#versions.features,
      members: (this.#deps.members ?? []).toSorted(),
      peers: {
        running: () => new Map([...this.#peers.running].filter(([ensemble]) => !this.#isFixed(ensemble))),
        start: (info, peer, members, vsn) => {
          if (this.#isFixed(info.name)) return;
          const record = storage.record(peerLabel(ensembleIdOf(info), peer));
          // A removed peer is not restarted by gossip that is older than its removal.
          if (record !== undefined && !includesPeer(record.fact, peer) && compareBallots(vsn, record.fact) <= 0) return;
          this.#peers.start(ensembleIdOf(info), peer, members, firstEpochOf(info));
        },
        stop: (ensemble) => void this.#peers.stop(ensemble).then(() => this.#manager?.apply()),
        drop: (ensemble) => void (this.#isFixed(ensemble) || this.#peers.drop(ensemble)),
        applied: () => this.#obsolete?.check(),
        placements: () => this.#placements(),
        hosts: () => this.#peers.hosts(),
      },
      settings: () => this.#settings,
      identify: (id) => this.#identity.bus.identify(id),
      changed: () => {
        const saved = this.#identity.record.manager;
        if (saved?.phase === "member") {
          this.#ownsNameSinceMs ??= clock.now();
          this.#ring?.follow(saved.state, (callback) => outbox.whenDurable(callback));
        }
        this.#waits.check();
      },
      crashed: (error) => {
        this.#access.managerStopped();
        this.#manager = undefined;
        this.#supervisor.failed("manager", error);
      },
      // A removed node stops listening, because another process may take its name.
      removed: () => {
        this.#router.close();
        this.#identity.close();
      },
      onGossipTick: () => {
        this.#calls.onGossipTick();
        this.#driver.onGossipTick();
      },
      heard: (node, boot, isShort) => this.#driver.heard(node, boot, isShort),
      isShort: () => isShortOfRoom(this.#deps),
    });
    try {
      manager.start();
    } catch (error) {
      this.#noteFinal(error);
      throw error;
    }
    this.#manager = manager;
    this.#access.managerStarted();
    this.#startDeletingCopies(outbox);
  }

  #startDeletingCopies(outbox: Outbox): void {
    this.#obsolete?.close();
    const { clock, log, storage } = this.#deps;
    this.#obsolete = new ObsoleteCopies({
      clock,
      log,
      storage,
      outbox,
      record: this.#identity.record,
      isSupervised: (id) => this.#peers.isSupervised(id),
      survey: async (name) => [
        ...statusesOf(await this.#root.discovery.surveyOnce(name, this.#timeouts().quorumTimeoutMs), name),
      ],
      isFixed: (ensemble) => this.#isFixed(ensemble),
    });
    this.#obsolete.check();
  }

  #stopManager(): void {
    this.#driver.stop();
    this.#obsolete?.close();
    this.#obsolete = null;
    this.#access.managerStopped();
    this.#manager?.stop();
    this.#manager = undefined;
  }

  // -------------------------------------------------------------------------------------------------------------- ring

  #makeRing(): RingPart | null {
    const { name, ensembles, vnodes: store, clock, random, log } = this.#deps;
    const { bus } = this.#identity;
    if (store === undefined) return null;
    const fixed = ringOfEnsembles(ensembles, this.#settings);
    const parts = { name, store, bus, clock, random, log, tracer: this.#tracer, settings: () => this.#settings };
    const moveEnd = {
      isLeader: () => this.#peers.get(rootEnsemble)?.gate.serving === true,
      finish: (vsn: Ballot) => this.#calls.ringMoved(vsn),
    };
    const supportsHandoff = (node: NodeName): boolean =>
      (node === name ? this.#versions : this.#identity.versions().get(node))?.features.includes(ringHandoffFeature) ===
      true;
    return new RingPart(
      {
        ...parts,
        fullNodes: this.#fullNodes,
        moveEnd,
        supportsHandoff,
        isNewDirectory: () => this.#report.fresh,
        metrics: this.#metrics,
        handlers: this.#deps.vnodeCommands ?? {},
        onHung: (ms) => log.write("warn", hungDiskMessage(name, ms)),
      },
      fixed,
    );
  }

  #isFixed(ensemble: EnsembleName): boolean {
    return Object.hasOwn(this.#deps.ensembles, ensemble);
  }

  #featureChecks(): Pick<PeerSetOptions, "uses" | "lacks"> {
    const versionsOf = (ensemble: EnsembleName): MemberVersions => {
      const announced = this.#identity.versions();
      const members = this.#peers.get(ensemble)?.context.fact.views.flat().map(nodeOf) ?? [];
      return members.map((node) => (node === this.name ? this.#versions : announced.get(node)));
    };
    return {
      uses: (ensemble, feature) =>
        this.#isFixed(ensemble)
          ? fixedMembersUse(feature, () => versionsOf(ensemble))
          : this.#manager?.uses(feature) === true,
      lacks: (ensemble, feature) => this.#isFixed(ensemble) && fixedMembersLack(feature, versionsOf(ensemble)),
    };
  }

  #placements(): readonly PeerPlacement[] {
    return this.#peers.placements().filter(({ ensemble }) => !this.#isFixed(ensemble));
  }

  #peersChanged(): void {
    this.#router.peersChanged();
    this.#manager?.peersChanged();
    this.#waits.check();
  }
}
