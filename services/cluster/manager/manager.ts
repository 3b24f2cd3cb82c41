/**
 * The manager of one node: carries out what its chart decides. Source: riak_ensemble "Manager".
 *
 * What the chart saves goes into the turn's batch; peers are started and stopped, calls answered and other nodes told only
 * once that is durable. Calls that change the cluster go to the root ensemble; what it answers is gossip like any other.
 */
import type { Ballot } from "#machines/protocol/ballot";
import type { Actor } from "xstate";
import { managerMachine } from "#machines/manager/machine";
import type {
  CallAnswerParams,
  JoinParams,
  ManagerContext,
  ManagerEvent,
  ManagerRecord,
  WaitParams,
} from "#machines/manager/types";
import { removedMessage } from "#machines/manager/context";
import type { AccessRule } from "#machines/protocol/access";
import {
  emptyState,
  ensembleNamed,
  ensemblesIn,
  find,
  isFenced,
  memberNamed,
  membersIn,
  placesOf,
  wantedPeers,
  type ClusterState,
  type EnsembleInfo,
} from "#machines/protocol/cluster-state";
import { QuorateError } from "#machines/protocol/errors";
import { nodeOf, type EnsembleName, type NodeName, type PeerId } from "#machines/protocol/identifiers";
import type { Batch, Clock, Log, Random } from "#machines/protocol/ports";
import type { View } from "#machines/protocol/fact";
import type { Gossip, KnownCluster, Membership, Message } from "#machines/protocol/messages";
import type { Settings } from "#machines/protocol/settings";
import { makeChart } from "../../runtime/actors.ts";
import { drawClusterId } from "../identity/split-cluster.ts";
import type { NodeRecord } from "../identity/node-record.ts";
import type { Outbox } from "../../runtime/outbox.ts";
import type { MembershipStatus } from "#machines/protocol/public-types";
import type { Tracer } from "../../runtime/tracer.ts";
import { Gossiper } from "./gossiper.ts";
import { reportOf, type PeerKnowledge, type PeerPlacement } from "./membership.ts";
import type { RootClient } from "./root.ts";

/** The peers that this node runs for the cluster; those of `options.ensembles` are none of the manager's business. */
export interface ManagedPeers {
  /** By ensemble; one that is being stopped counts until it is gone. */
  running(): ReadonlyMap<EnsembleName, PeerId>;
  /** `vsn` is the fact by which the peer is wanted. */
  start(info: EnsembleInfo, peer: PeerId, members: View, vsn: Ballot): void;
  stop(ensemble: EnsembleName): void;
  /** What the leaders among them have had committed. */
  placements(): readonly PeerPlacement[];
  hosts(): Iterable<PeerKnowledge>;
}

export interface ManagerOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly random: Random;
  readonly outbox: Outbox;
  readonly record: NodeRecord;
  readonly tracer: Tracer;
  readonly log: Log;
  readonly root: RootClient;
  /** What this node knows beyond the oldest version. */
  readonly features: readonly string[];
  readonly peers: ManagedPeers;
  /** The nodes that make the cluster together, in order; empty when this node waits for calls. */
  readonly members: readonly NodeName[];
  settings(): Settings;
  /** The node is in the cluster of this id from now on. */
  identify(cluster: string): void;
  /** Its state changed. */
  changed(): void;
  /** The cluster has removed this node. */
  removed(): void;
  crashed(error: unknown): void;
  /** At each interval of gossip, while it is a member. */
  onGossipTick(): void;
}

interface OpenCall {
  resolve(): void;
  reject(error: QuorateError): void;
}

/** Why the node is in no cluster yet is logged when it has waited for so long, then when the reason changes, and again after a while. */
const waitMs = 2000;
const changedReasonMs = 5000;
const waitReportMs = 60_000;
const fewEnsembles = 32;

export class Manager {
  readonly #options: ManagerOptions;
  readonly #actor: Actor<typeof managerMachine>;
  readonly #gossip: Gossiper;
  readonly #calls = new Map<number, OpenCall>();
  #unfollow: () => void = () => undefined;
  #nextReq = 1;
  #saved: ManagerRecord | null = null;
  /** Why this node is in no cluster yet, since when it has waited, and what of it was logged when. */
  #wait = { reason: "", sinceMs: 0, logged: "", loggedAtMs: -Infinity };
  /** The time of the last notice to each removed node. There is at most one entry for each fence. */
  readonly #removalNoticeAt = new Map<NodeName, number>();
  #stopped = false;
  /** The write batch after which peers are started and stopped next: once is enough for each. */
  #appliedWith = -1;
  /** Peers have changed, and it is yet to be said. */
  #isReporting = false;

  constructor(options: ManagerOptions) {
    const { self, outbox, clock } = options;
    this.#options = options;
    this.#gossip = new Gossiper({
      self,
      random: options.random,
      send: (node, message) => outbox.publish({ kind: "peer", node }, message),
    });
    this.#actor = makeChart(this.#machine(), {
      id: `manager:${self}`,
      clock,
      input: {
        ...{ self, features: options.features, settings: options.settings() },
        instance: options.record.instance,
        newId: drawClusterId(options.random, clock.wall()),
      },
      stepped: () => options.changed(),
      crashed: (error) => this.#crash(error),
    });
  }

  /**
   * @throws QuorateError CORRUPT (its state cannot be read), NOT_A_MEMBER (this directory was removed from its cluster), CONFIG (this version
   * is too old for the cluster).
   */
  start(): void {
    const { tracer, self } = this.#options;
    const record = this.#options.record.manager;
    if (record?.phase === "removed") throw new QuorateError("NOT_A_MEMBER", removedMessage(self, record.state.id));
    if (record !== null) this.#checkFeatures(record.state);
    this.#saved = record;
    this.#unfollow = tracer.follow(`manager:${self}`, "manager", this.#actor, () => {
      const { state } = this;
      return {
        cluster: state?.id ?? "",
        nodes: state?.members.nodes.length ?? 0,
        ensembles: state?.ensembles.length ?? 0,
      };
    });
    this.#wait = { ...this.#wait, sinceMs: this.#options.clock.now() };
    this.#actor.start();
    this.send({ type: "loaded", record, members: this.#options.members });
  }

  /** Calls that wait end CLOSED. */
  stop(): void {
    if (this.#stopped) return;
    this.#actor.send({ type: "stop" });
    this.#dispose(new QuorateError("CLOSED", `${this.#options.self} was stopped`));
  }

  // ---------------------------------------------------------------------------------------------------------- reading

  /** The chart's top-level state. */
  get phase(): string {
    const { value } = this.#actor.getSnapshot();
    return typeof value === "string" ? value : (Object.keys(value)[0] ?? "");
  }

  /** The cluster as far as this node, being a member, knows it. */
  get state(): ClusterState | null {
    const { record } = this.#context();
    return record?.phase === "member" ? record.state : null;
  }

  /** Drops whatever comes from a peer whose node was removed: it may not know (HAZARDS P13). */
  isFenced(peer: PeerId): boolean {
    const state = this.#context().record?.state ?? null;
    return state !== null && state.removed.length > 0 && isFenced(state, peer);
  }

  /** Empty while everybody may do everything. */
  get access(): readonly AccessRule[] {
    return this.#saved?.state.members.access ?? [];
  }

  /** Whether every node of the cluster knows `feature`, and will. */
  uses(feature: string): boolean {
    return this.#saved?.state.features.includes(feature) ?? true;
  }

  isDeleted(ensemble: EnsembleName): boolean {
    return find(this.state?.ensembles ?? [], ensemble)?.deleted === true;
  }

  status(): MembershipStatus {
    const { self } = this.#options;
    const { record } = this.#context();
    const state = record === null || record.phase === "accepted" ? null : record.state;
    return {
      state: this.phase,
      waitsFor: state === null ? this.#wait.reason : "",
      id: state?.id ?? null,
      incarnation: state === null ? 0 : (memberNamed(state, self)?.incarnation ?? 0),
      nodes: state === null ? [] : membersIn(state).map(({ name }) => name),
      ensembles: state === null ? [] : ensemblesIn(state).map(({ name }) => name),
      holds: this.state === null ? [] : heldBy(this.state, self),
    };
  }

  /** @param ensemble the one that is asked for; null: all. */
  membership(ensemble: EnsembleName | null): Membership | null {
    const { state } = this;
    if (state === null) return null;
    const { id, members, features } = state;
    const infos = ensemble === null ? ensemblesIn(state) : [ensembleNamed(state, ensemble)];
    const ensembles = infos.flatMap((info) => info?.name ?? []);
    return { cluster: id, vsn: members.vsn, nodes: membersIn(state).map(({ name }) => name), features, ensembles };
  }

  // ------------------------------------------------------------------------------------------------------------ calls

  enable(timeoutMs: number): Promise<void> {
    return this.#call((req) => ({ type: "enable", req, timeoutMs }));
  }

  join(target: NodeName, timeoutMs: number): Promise<void> {
    return this.#call((req) => ({ type: "join", req, target, timeoutMs }));
  }

  /** What the root ensemble, or a leader here, says: merged, and told to others at once. */
  report(state: ClusterState): void {
    this.send({ type: "reported", state });
  }

  /**
   * Peers of this node changed: leaders among them say where their ensembles are. Not within the peer's own step, and once for all that
   * change in one turn.
   */
  peersChanged(): void {
    if (this.#isReporting || this.state === null || this.#stopped) return;
    const { clock } = this.#options;
    this.#isReporting = true;
    const report = (): void => {
      this.#isReporting = false;
      this.#reportPeers();
    };
    // Every node stores the whole state again after a report. So with many ensembles, more changes go into one.
    const count = this.state.ensembles.length;
    if (count <= fewEnsembles) clock.defer(report);
    else clock.setTimer(report, Math.min(count, this.#options.settings().gossipMs));
  }

  /** Starts and stops peers by difference, when what is known is durable. */
  apply(): void {
    const { batchId: number } = this.#options.outbox;
    if (this.#appliedWith === number) return;
    this.#appliedWith = number;
    this.#whenDurable(() => this.#apply());
  }

  settingsChanged(settings: Settings): void {
    this.send({ type: "settingsChanged", settings });
  }

  send(event: ManagerEvent): void {
    if (!this.#stopped) this.#actor.send(event);
  }

  // --------------------------------------------------------------------------------------------------------- messages

  receive(batch: Batch, message: Message): void {
    if (this.#stopped) return;
    switch (message.type) {
      case "askCluster":
        return this.#sendTo(batch.sender, this.#known(this.#context()));
      case "knownCluster":
        // A node speaks for itself only.
        return message.node === batch.sender ? this.#onKnownCluster(message) : undefined;
      case "gossip":
        return message.node === batch.sender ? this.#gossiped(message) : undefined;
      default:
        return undefined;
    }
  }

  /** Notifies a removed node that still sends messages. The rate of notices is limited. */
  notifyRemoved(node: NodeName): void {
    const { state } = this;
    const now = this.#options.clock.now();
    if (state === null || now - (this.#removalNoticeAt.get(node) ?? -Infinity) < this.#options.settings().gossipMs)
      return;
    this.#removalNoticeAt.set(node, now);
    const removed = state.removed.filter(({ name }) => name === node);
    this.#gossip.sendTo(node, state, { ...emptyState(state.id, true), removed });
  }

  #known(context: ManagerContext): KnownCluster {
    const { self, members, record } = this.#options;
    return {
      ...{ type: "knownCluster", node: self, instance: record.instance, members },
      state: context.record?.state ?? null,
    };
  }

  #onKnownCluster({ node, instance, members, state }: KnownCluster): void {
    this.send({ type: "clusterAnswered", answer: { name: node, instance, members, state } });
  }

  #gossiped(message: Gossip): void {
    if (message.news !== null) this.send({ type: "gossiped", state: message.news });
    const { state } = this;
    if (state !== null && message.cluster === state.id) this.#gossip.answer(state, message);
  }

  #sendTo(node: NodeName, message: Message): void {
    this.#options.outbox.publish({ kind: "peer", node }, message);
  }

  // ---------------------------------------------------------------------------------------------------------- effects

  #machine() {
    return managerMachine.provide({
      actions: {
        load: () => undefined,
        save: ({ context }) => this.#save(context),
        apply: () => this.apply(),
        answer: (_, params: CallAnswerParams) => this.#whenDurable(() => this.#answer(params)),
        askCluster: (_, { node }: { readonly node: string }) => this.#ask(node),
        askRoot: (_, params: JoinParams) => this.#whenDurable(() => this.#join(params)),
        notifyMembers: ({ context }) => {
          for (const member of context.members) if (member !== context.self) this.#sendTo(member, this.#known(context));
        },
        reportWait: (_, { reason }: WaitParams) => this.#reportWait(reason),
        gossip: ({ context }) => this.#onGossipTick(context),
        spread: ({ context }, { state }: { readonly state: ClusterState }) => {
          const known = context.record?.state ?? null;
          if (known !== null) this.#gossip.spread(known, state);
        },
        reportRemoval: ({ context }) => {
          const message = removedMessage(context.self, context.record?.state.id ?? "");
          this.#options.log.write("error", message, { code: "NOT_A_MEMBER" });
          this.#options.removed();
        },
        close: () => undefined,
      },
    });
  }

  #save({ record }: ManagerContext): void {
    if (record === null || record === this.#saved) return;
    const wasMember = this.#saved?.phase === "member";
    this.#checkFeatures(record.state);
    this.#saved = record;
    this.#options.record.saveManager(record);
    if (!wasMember && record.phase === "member" && record.state.members.nodes.length === 1) this.#warnAlone(record);
  }

  /** It cannot know what a node knows that is down. */
  #warnAlone({ state: { id } }: ManagerRecord): void {
    const { self, log } = this.#options;
    log.write(
      "warn",
      `${self} has made a new cluster ${id} of itself alone. If it was in a cluster before and has lost its disk, this is a second cluster, ` +
        `without the data of the first: stop ${self}, start another node of the first cluster, and then ${self} with an empty directory. ` +
        "If all nodes have the same list --members, this cannot happen",
    );
  }

  #identify(): void {
    const record = this.#saved;
    if (record !== null && record.phase !== "accepted") this.#options.identify(record.state.id);
  }

  #apply(): void {
    this.#identify();
    const { peers, self } = this.#options;
    const wanted = new Map(
      (this.state === null ? [] : wantedPeers(this.state, self)).map((one) => [one.info.name, one] as const),
    );
    const running = peers.running();
    for (const [ensemble, peer] of running) if (wanted.get(ensemble)?.peer !== peer) peers.stop(ensemble);
    for (const [ensemble, { info, peer, vsn }] of wanted) {
      // One that was not there from the beginning waits for a commit that takes it in: views never come from gossip (PROTOCOL R4).
      if (!running.has(ensemble)) peers.start(info, peer, info.created.includes(peer) ? info.created : [], vsn);
    }
  }

  #ask(node: NodeName | ""): void {
    const message: Message = { type: "askCluster" };
    if (node === "") this.#options.outbox.publish({ kind: "gossip" }, message);
    else this.#sendTo(node, message);
  }

  /** Hears no other cluster meanwhile: there may be two of the name. */
  #join({ req, known, timeoutMs }: JoinParams): void {
    const { root, self, record, identify } = this.#options;
    const joins = async (): Promise<ClusterState> => {
      this.#checkFeatures(known);
      identify(known.id);
      return root.change(
        known,
        known.id,
        { type: "join", node: self, instance: record.instance, known },
        { timeoutMs },
      );
    };
    joins().then(
      (state) => this.send({ type: "joinAnswered", req, code: "ok", message: "", state }),
      (error: unknown) => {
        if (this.state === null) identify("");
        const { code, message } = asQuorateError(error);
        this.send({ type: "joinAnswered", req, code, message, state: null });
      },
    );
  }

  /** @throws QuorateError CONFIG */
  #checkFeatures({ features }: ClusterState): void {
    const unknown = features.filter((feature) => !this.#options.features.includes(feature));
    if (unknown.length === 0) return;
    throw new QuorateError(
      "CONFIG",
      `the cluster uses what this version of Quorate does not know (${unknown.join(", ")}): start ${this.#options.self} with a newer version`,
    );
  }

  /** The reason may name what changes all the time, such as the states of peers. So its age does not count. */
  #reportWait(reason: string): void {
    const now = this.#options.clock.now();
    const { sinceMs, logged, loggedAtMs } = this.#wait;
    this.#wait = { ...this.#wait, reason };
    if (now - sinceMs < waitMs || now - loggedAtMs < (reason === logged ? waitReportMs : changedReasonMs)) return;
    this.#wait = { ...this.#wait, logged: reason, loggedAtMs: now };
    this.#options.log.write("warn", `${this.#options.self} is in no cluster yet: ${reason}`);
  }

  #reportPeers(): void {
    const { state } = this;
    if (state === null || this.#stopped) return;
    const { peers } = this.#options;
    const news = reportOf(state, peers.placements(), peers.hosts());
    if (news !== null) this.report(news);
  }

  #onGossipTick({ record }: ManagerContext): void {
    if (record === null) return;
    this.#gossip.round(record.state);
    // These calls send events to the chart, so they must run after its step.
    this.#options.clock.defer(() => {
      if (this.#stopped) return;
      this.#reportPeers();
      this.apply();
      this.#options.onGossipTick();
    });
  }

  #answer({ req, code, message }: CallAnswerParams): void {
    const call = this.#calls.get(req);
    this.#calls.delete(req);
    if (code === "ok") call?.resolve();
    else call?.reject(new QuorateError(code, message));
  }

  #call(make: (req: number) => ManagerEvent): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#stopped) throw new QuorateError("CLOSED", `${this.#options.self} was stopped`);
      const req = this.#nextReq;
      this.#nextReq += 1;
      this.#calls.set(req, { resolve, reject });
      this.send(make(req));
    });
  }

  /** Nobody else hears what it throws: it ends this manager, which is started again. */
  #whenDurable(callback: () => void): void {
    this.#options.outbox.whenDurable(() => {
      if (this.#stopped) return;
      try {
        callback();
      } catch (error) {
        this.#crash(error);
      }
    });
  }

  #context(): ManagerContext {
    return this.#actor.getSnapshot().context;
  }

  #crash(error: unknown): void {
    if (this.#stopped) return;
    this.#dispose(new QuorateError("UNKNOWN_OUTCOME", "the manager failed; ask again", { cause: error }));
    this.#options.crashed(error);
  }

  #dispose(error: QuorateError): void {
    this.#stopped = true;
    this.#unfollow();
    this.#actor.stop();
    for (const call of this.#calls.values()) call.reject(error);
    this.#calls.clear();
  }
}

function asQuorateError(error: unknown): QuorateError {
  return error instanceof QuorateError ? error : new QuorateError("UNKNOWN_OUTCOME", String(error), { cause: error });
}

/** With those that still have a lost directory of this node as a member: they need its new one. */
function heldBy(state: ClusterState, self: NodeName): EnsembleName[] {
  return ensemblesIn(state)
    .filter((info) => placesOf(state, info).some((peer) => nodeOf(peer) === self))
    .map(({ name }) => name);
}
