/**
 * The peer host: carries out what one peer's chart decides, and gates its data plane by the chart's state.
 *
 * Nothing here changes a lifecycle. Messages become events; effects become entries of the outbox; the lease, the exchange
 * and the leader's data plane live and die with the states that ask for them.
 *
 * One long file: it is the one place that knows all effects of the peer's chart; what any of them needs is in files of its own.
 */
import type { Actor } from "xstate";
import { leaseMachine } from "#machines/lease/machine";
import { peerMachine } from "#machines/peer/machine";
import { holdsViews, isCopiedByAll, isStable, successorOf } from "#machines/peer/members";
import type {
  AskParams,
  AnswerParams,
  ChangeAnswer,
  ExchangeParams,
  PeerContext,
  PeerEvent,
} from "#machines/peer/types";
import { initialFact, membersOf, noPromise, type Fact, type PeerRecord } from "#machines/protocol/fact";
import { peerLabel, type EnsembleName, type PeerId } from "#machines/protocol/identifiers";
import type { ClientRequest, PeerMessage, PeerStatus, Reply, ReplyBody } from "#machines/protocol/messages";
import type { Clock, DamageReport } from "#machines/protocol/ports";
import type { ExchangeAsk } from "#machines/exchange/types";
import { castAll } from "#machines/protocol/quorum-messaging";
import { drainTimeoutMs, type Settings } from "#machines/protocol/settings";
import { dataViews, type ViewChange } from "#machines/protocol/views";
import { hosted, makeChart } from "../runtime/actors.ts";
import { closedGate, gateOf, hasMoved, type Gate } from "./gate.ts";
import { redirected, type Result } from "./leader/results.ts";
import { KvLeader } from "./leader/leader.ts";
import { leaderMessages } from "./leader/leader-ports.ts";
import { checkEpoch, checkReap, answerFetch, reap, replicate, showTree, type ReplicaPorts } from "./follower.ts";
import type { Requester } from "./leader/operation.ts";
import { Lease } from "./lease/lease.ts";
import { readInstant, type Instant } from "../runtime/instant.ts";
import { ExchangeRunner } from "./exchange-runner.ts";
import type { PeerHostOptions } from "./host-options.ts";
import { guardedClock } from "./guarded-clock.ts";
import { MemberChanges, type MembersOutcome } from "./member-changes.ts";
import { PeerObjects } from "./objects.ts";
import { PeerBeats } from "./heartbeats/heartbeat-coalescing.ts";
import { CopyProgress } from "./copy-progress.ts";
import { PeerDamage } from "./damage.ts";
import { isComplete, readinessOf, type Readiness } from "./readiness.ts";
import { peerDelays } from "./ticks.ts";
import { offlineNack } from "./offline.ts";

/** Three ranges of request ids, so that a reply finds its round: the chart's, the exchange's, the data plane's. */
const exchangeReqs = 2 ** 42;
const kvReqs = 2 ** 43;
/** Rounds whose sending time is remembered, for the lease of the commit among them. */
const sentRounds = 8;

export class PeerHost {
  readonly ensemble: EnsembleName;
  readonly self: PeerId;
  readonly label: string;
  /** The event that the chart handles now; null for one of its timers. */
  cause: PeerEvent | null = null;
  readonly #options: PeerHostOptions;
  /** The node's clock; what it runs for this peer may crash this peer only. */
  readonly #clock: Clock;
  readonly #objects: PeerObjects;
  readonly #lease: Lease;
  readonly #exchange: ExchangeRunner;
  readonly #actor: Actor<typeof peerMachine>;
  readonly #leaseActor: Actor<typeof leaseMachine>;
  readonly #unfollow: (() => void)[] = [];
  readonly #replica: ReplicaPorts;
  readonly #beats: PeerBeats;
  readonly #damage: PeerDamage;
  readonly #copy: CopyProgress;
  readonly #changes = new MemberChanges(() => this.#gate.leader);
  #kv: KvLeader | null = null;
  #gate: Gate = closedGate;
  #readiness: Readiness = "checking";
  /** An operator has declared this peer's data the truth. Its next check of the data costs no trust, whatever it finds. */
  #isRecovering: boolean;
  #saved: PeerRecord | null = null;
  /** The exchange that the chart waits for; none once it has cancelled it. */
  #wantedJob: number | null = null;
  #sentAt: { readonly req: number; readonly at: Instant; readonly ask: AskParams["ask"] }[] = [];
  /** The last fact of this leader that a quorum has accepted. */
  #committed: Fact | null = null;
  /** Of the newest fact that this peer had before it led. */
  #previousEpoch = 0;
  #nextKvReq: number;
  #stopped = false;

  constructor(options: PeerHostOptions) {
    const { ensemble, self, outbox, storage } = options;
    this.#options = options;
    const clock = guardedClock(options.clock, (run) => this.#guard(run));
    this.#clock = clock;
    this.ensemble = ensemble;
    this.self = self;
    this.label = peerLabel(ensemble, self);
    this.#nextKvReq = options.firstReq + kvReqs;
    this.#objects = new PeerObjects(ensemble, storage, outbox, clock, options.background);
    this.#isRecovering = options.isRecovered === true;
    this.#copy = new CopyProgress(this.label, clock, options.log);
    this.#damage = new PeerDamage({
      ...{ label: this.label, clock, objects: this.#objects, log: options.log, metrics: options.metrics },
      leader: () => (this.#gate.serving ? this.#kv : null),
      hasOtherMembers: () => membersOf(this.context.fact.views).length > 1,
      fetchTimeoutMs: () => drainTimeoutMs(this.timeouts),
      send: (event) => this.#send(event),
      changed: () => this.#noteReadiness() && options.changed(),
    });
    this.#lease = new Lease(clock, () => this.#beats.renew(this.#lease));
    this.#beats = new PeerBeats({
      liveness: options.liveness,
      ...{ ensemble, self, clock },
      context: () => this.context,
      send: (event) => this.#guard(() => this.#send(event)),
    });
    this.#exchange = this.#makeExchange();
    this.#actor = this.#makeActor();
    this.#leaseActor = makeChart(hosted(leaseMachine, { actions: {} }), {
      id: `lease:${this.label}`,
      clock,
      crashed: (error) => this.#crash(error),
    });
    this.#replica = {
      objects: this.#objects,
      gate: () => this.#gate,
      reply: (to, req, body) => this.#reply(to, req, this.#gate.epoch, body),
      damaged: (reason) => this.#damage.foundInTree(reason),
      damagedKey: (key, what) => this.#damage.foundByReplica(key, what),
      maxReplyBytes: () => options.maxReplyBytes(),
    };
  }

  start(): void {
    const { tracer } = this.#options;
    this.#unfollow.push(
      tracer.follow(`peer:${this.label}`, "peer", this.#actor, () => ({})),
      tracer.follow(`lease:${this.label}`, "lease", this.#leaseActor, () => ({ leader: this.#gate.leader })),
      tracer.report(`locks:${this.label}`, "locks", () => this.#kv?.locks.report()),
    );
    this.#leaseActor.start();
    this.#actor.start();
    this.#stepped();
  }

  /** Stops at once. Running operations end as in a crash, but their clients get an answer. */
  stop(): void {
    if (this.#stopped) return;
    this.#send({ type: "stop" });
    this.#dispose();
  }

  status(): PeerStatus {
    const { epoch, leader, state } = this.#gate;
    const trusted = isComplete(this.#readiness);
    const serving = this.#gate.serving && this.#kv?.isDraining !== true;
    const { ensemble, self: peer } = this;
    return { ensemble, peer, state, epoch, leader, trusted, serving, views: this.context.fact.views };
  }

  /**
   * What this leader has had accepted by a quorum, views and all; null while it has not, or does not lead. Managers hear it: an old
   * member may stop once they do, so nothing that only this leader knows belongs here.
   */
  get committed(): Fact | null {
    return this.#committed;
  }

  get gate(): Gate {
    return this.#gate;
  }

  /** A leader that drains serves nobody, although its chart has not left `leading` yet. */
  get readiness(): Readiness {
    return this.#kv?.isDraining === true ? "leaderless" : this.#readiness;
  }

  /** The settings, with the timeouts that apply to this peer now. */
  get timeouts(): Settings {
    return this.#options.timeouts.current();
  }

  /** The successor a leader would name; empty when there is nobody else. */
  successor(): PeerId | "" {
    return successorOf(this.context);
  }

  /** Once what it has begun for clients has ended. @returns false when it does not lead. */
  stepDown(reason: string): boolean {
    const { epoch, state } = this.#gate;
    if (state !== "leading") return false;
    this.#kv?.drain(() => {
      if (this.#gate.state === "leading" && this.#gate.epoch === epoch)
        this.#send({ type: "stepDown", reason, successor: this.successor() });
    });
    return true;
  }

  /**
   * Adds and removes members. Source: riak_ensemble `update_members`. `answer` is called once: `ok` when the new view stands
   * alone, by a quorum; it goes on when nobody waits any more.
   */
  updateMembers(changes: readonly ViewChange[], answer: (outcome: MembersOutcome) => void): void {
    if (this.#gate.state !== "leading") {
      const message = `${this.label} does not lead: it is ${this.#gate.state}`;
      return answer({ code: "redirect", message, leader: this.#gate.leader });
    }
    return this.#guard(() => this.#send({ type: "updateMembers", id: this.#changes.open(answer), changes }));
  }

  settingsChanged(settings: Settings): void {
    this.#send({ type: "settingsChanged", settings });
  }

  receive(message: PeerMessage): void {
    if (this.#stopped) return;
    try {
      this.#receive(message);
    } catch (error) {
      this.#crash(error);
    }
  }

  #receive(message: PeerMessage): void {
    switch (message.type) {
      case "put":
        return replicate(this.#replica, message);
      case "reply":
        return this.#receiveReply(message);
      case "checkEpoch":
        return checkEpoch(this.#replica, message);
      case "tree":
        return showTree(this.#replica, message);
      case "fetch":
        return answerFetch(this.#replica, message);
      case "reapCheck":
        return checkReap(this.#replica, message);
      case "reap":
        return reap(this.#replica, message);
      default:
        return this.#send(this.#beats.eventOf(message));
    }
  }

  /** The bus could not deliver `message` to anybody: an offline nack, and news about a leader. */
  undelivered(message: PeerMessage): void {
    if (this.#stopped) return;
    const nack = offlineNack(message);
    if (nack !== null) this.receive(nack);
    if (message.to === this.#gate.leader) this.#send({ type: "leaderGone", leader: message.to });
  }

  /** A client's request. `answer` is called once, unless this peer crashes. */
  request(request: ClientRequest, answer: (answer: Result) => void, requester: Requester = {}): void {
    const kv = this.#kv;
    if (kv === null) this.asked();
    if (kv === null || !this.#gate.serving || (request.epoch !== kv.epoch && request.op !== "get"))
      return answer(redirected(`${this.label} does not serve this request: it is ${this.#gate.state}`));
    try {
      const { user = "", sendGrant, sendChange, writable } = requester;
      const deadline = this.#options.clock.now() + request.timeoutMs;
      return kv.submit({ request, deadline, respond: answer, user, sendGrant, sendChange, writable });
    } catch (error) {
      return this.#crash(error);
    }
  }

  /** A client looks for the leader of this ensemble. */
  asked(): void {
    this.#beats.asked();
  }

  // ------------------------------------------------------------------------------------------------------- the chart

  #makeActor(): Actor<typeof peerMachine> {
    const options = this.#options;
    const machine = hosted(peerMachine, {
      actions: {
        // A peer that crashed may have left a promise in the outbox: not before that is durable (PROTOCOL R7, R15).
        open: () => this.#whenDurable(() => this.#begin()),
        close: () => {},
        ask: (_, params: AskParams) => this.#ask(params),
        answer: (_, { to, req, epoch, body }: AnswerParams) => this.#reply(to, req, epoch, body),
        saveRecord: ({ context }) => this.#saveRecord(context),
        promiseLease: (_, { id, ms }: { readonly id: number; readonly ms: number }) => this.#beats.promiseLease(id, ms),
        joinBeats: ({ context }) => this.#beats.join(context),
        leaveBeats: () => this.#beats.leave(),
        carryLease: () => this.#leaseActor.send({ type: "carried" }),
        startExchange: (_, params: ExchangeParams) => this.#wantExchange(params),
        cancelExchange: () => this.#cancelExchange(),
        startRepair: (_, { job }: { readonly job: number }) => this.#clock.defer(() => this.#repair(job)),
        lead: ({ context }, { epoch }: { readonly epoch: number }) => this.#lead(context, epoch),
        resign: () => this.#resign(),
        renewLease: (_, { req, grantMs }: { readonly req: number; readonly grantMs: number }) =>
          this.#renewLease(req, grantMs),
        handOver: ({ context }, { epoch, successor }: { readonly epoch: number; readonly successor: string }) => {
          const cast = castAll({ type: "handover", epoch, successor } as const, this.self, context.fact.views);
          for (const to of cast.to)
            options.outbox.send({ ensemble: this.ensemble, from: this.self, to, ...cast.message });
        },
        drain: () => this.#kv?.drain(() => this.#send({ type: "drained" })),
        answerChange: (_, answer: ChangeAnswer) => this.#changes.answer(answer),
        // Not within the chart's own step.
        notifyRemoved: () => this.#clock.defer(() => options.removed()),
      },
      delays: peerDelays(this.#clock, options.elections, this.#options.timeouts),
    });
    return makeChart(machine, {
      id: `peer:${this.label}`,
      // The one timer of the state `election` makes this peer a candidate.
      clock: guardedClock(this.#clock, (run) =>
        this.#gate.state === "election" ? options.elections.add(this.#beats, () => this.#guard(run)) : run(),
      ),
      input: { self: this.self, settings: options.settings(), firstReq: options.firstReq, seed: options.seed },
      stepped: () => this.#stepped(),
      crashed: (error) => this.#crash(error),
    });
  }

  #send(event: PeerEvent): void {
    // A peer that was removed has reached its end by itself, and is stopped by its node a moment later.
    if (this.#stopped || this.#actor.getSnapshot().status !== "active") return;
    this.cause ??= event;
    this.#actor.send(event);
    if (this.cause === event) this.cause = null;
  }

  /** Whatever throws while it runs for this peer stops this peer, never its node. */
  #guard(run: () => void): void {
    if (this.#stopped) return;
    try {
      run();
    } catch (error) {
      this.#crash(error);
    }
  }

  #whenDurable(callback: () => void): void {
    this.#options.outbox.whenDurable(() => this.#guard(callback));
  }

  /** What its chart knows. */
  get context(): PeerContext {
    return this.#actor.getSnapshot().context;
  }

  /** After each step: what the data plane may do now. */
  #stepped(): void {
    const snapshot = this.#actor.getSnapshot();
    const { fact, leadership } = snapshot.context;
    const before = this.#gate;
    this.#gate = gateOf(before, snapshot);
    this.#kv?.changeViews(dataViews(fact, leadership.committedSeq));
    if (this.#kv === null) this.#previousEpoch = fact.epoch;
    else this.#beats.lead(snapshot.context);
    this.#options.timeouts.observe(snapshot.context, this.#gate.replicating && !this.#gate.exchanging);
    this.#damage.fetchAsLeader();
    if (!this.#noteReadiness() && !hasMoved(before, this.#gate)) return;
    this.#options.elections.moved(this.#beats, this.#gate.state, this.#gate.serving);
    this.#options.changed();
  }

  /** @returns whether the readiness has changed. */
  #noteReadiness(): boolean {
    const before = this.#readiness;
    const [hasUnfinishedCopy, isFetchingDamage] = [this.#copy.isUnfinished, this.#damage.isRepairing];
    this.#readiness = readinessOf({
      ensemble: this.ensemble,
      gate: this.#gate,
      context: this.context,
      hasUnfinishedCopy,
      isFetchingDamage,
    });
    return this.#readiness !== before;
  }

  /**
   * A peer that is not trusted checks all that it holds before it copies a leader: lost records leave entries without their objects
   * (HAZARDS P9).
   */
  #begin(): void {
    const { storage, members, distrusted, settings, firstEpoch = 0 } = this.#options;
    const found = storage.record(this.label);
    // A new peer has acknowledged nothing. So it holds all that it should, unless it found somebody else's data here.
    const isEmpty = storage.topHash(this.ensemble).every((byte) => byte === 0);
    this.#objects.index.rebuild(isEmpty);
    const promised = members.includes(this.self) ? { ...noPromise, epoch: firstEpoch } : noPromise;
    const record = found ?? { promised, fact: initialFact(members), trusted: isEmpty, restartWaitMs: 0 };
    this.#saved = record;
    this.#send({ type: "ready", record: distrusted === null ? record : { ...record, trusted: false } });
    const isChecked =
      found !== undefined && (settings().treeValidation === "always" || storage.hasDamage?.(this.ensemble) === true);
    if (distrusted !== null || found?.trusted === false || isChecked || this.#isRecovering)
      this.#send({ type: "treeCorrupted", reason: distrusted ?? "checked at the start" });
  }

  /** The chart calls it whenever the record may have changed. It writes only if the record has changed. */
  #saveRecord(context: PeerContext): void {
    const { promised, fact, trusted, restartWaitMs } = context;
    const saved = this.#saved;
    const isSaved = saved !== null && saved.promised === promised && saved.fact === fact && saved.trusted === trusted;
    // A shorter wait is not worth a write: the longer one does no harm.
    if (isSaved && restartWaitMs <= saved.restartWaitMs) return;
    this.#saved = { promised, fact, trusted, restartWaitMs };
    this.#options.outbox.saveRecord(this.label, this.#saved);
  }

  #ask({ req, to, ask }: AskParams): void {
    if (this.#sentAt.push({ req, at: readInstant(this.#options.clock), ask }) > sentRounds) this.#sentAt.shift();
    const { ensemble, self: from } = this;
    const { outbox } = this.#options;
    // The spread comes last: with fields after it, V8 makes a hidden class for each object, which takes 50 times as long.
    for (const peer of to) outbox.send({ ensemble, from, to: peer, req, ...ask });
  }

  #reply(to: PeerId, req: number, epoch: number, body: ReplyBody): void {
    this.#options.outbox.send({ type: "reply", ensemble: this.ensemble, from: this.self, to, req, epoch, body });
  }

  #receiveReply(message: Reply): void {
    const { from, req, epoch, body } = message;
    const { firstReq, clock } = this.#options;
    if (req >= firstReq + kvReqs) this.#kv?.reply(from, req, epoch, body);
    else if (req >= firstReq + exchangeReqs) this.#exchange.reply(from, req, epoch, body);
    else {
      const sent = this.#gate.serving ? undefined : this.#sentAt.find((round) => round.req === req);
      if (sent !== undefined) this.#options.timeouts.replied(clock.now() - sent.at.now);
      this.#send({ type: "reply", from, req, epoch, body, at: clock.now() });
    }
  }

  // ------------------------------------------------------------------------------------------------------- its effects

  #lead(context: PeerContext, epoch: number): void {
    const { outbox, metrics } = this.#options;
    metrics.elections += 1;
    this.#kv = new KvLeader({
      self: this.self,
      epoch,
      previousEpoch: this.#previousEpoch,
      pages: this.#options.pages,
      budget: this.#options.budget,
      views: dataViews(context.fact, context.leadership.committedSeq),
      knowsViews: (peer) => holdsViews(this.context, peer),
      clock: this.#clock,
      lease: this.#lease,
      objects: this.#objects,
      modifiers: this.#options.modifiers,
      settings: () => this.#options.settings(),
      timeouts: () => this.timeouts,
      maxReplyBytes: () => this.#options.maxReplyBytes(),
      nextReq: () => {
        metrics.quorumRounds += 1;
        return this.#nextKvReq++;
      },
      whenDurable: (callback) => this.#whenDurable(callback),
      guard: (run) => this.#guard(run),
      currentBatchId: () => outbox.batchId,
      higherEpochSeen: (seen) => this.#send({ type: "higherEpochSeen", epoch: seen }),
      leaseLost: () => this.#send({ type: "leaseLost", epoch }),
      isSettled: () => this.#gate.serving && isStable(this.context),
      isCopiedByAll: () => isCopiedByAll(this.context) && this.#options.uses("exact-copies"),
      reaped: (count) => this.#options.log.write("debug", "reaped tombstones", { peer: this.label, count }),
      treeDamaged: (reason) => this.#damage.foundInTree(reason),
      objectDamaged: (key, what) => this.#damage.foundByRead(key, what),
      repaired: () => void (metrics.repairs += 1),
      ...leaderMessages(outbox, this.ensemble, this.self, epoch),
    });
  }

  /** PROTOCOL R6: at once. The lease goes first, so that nothing ended here is answered under it. */
  #resign(): void {
    this.#lease.release();
    this.#leaseActor.send({ type: "released" });
    this.#committed = null;
    this.#beats.resign();
    const kv = this.#kv;
    this.#kv = null;
    kv?.stop();
  }

  #renewLease(req: number, grantMs: number): void {
    const sent = this.#sentAt.find((round) => round.req === req);
    if (sent?.ask.type === "commit" && sent.ask.fact !== this.#committed) {
      this.#committed = sent.ask.fact;
      this.#options.changed();
    }
    if (sent === undefined || grantMs <= 0) return;
    const leftMs = this.#lease.renew(sent.at, grantMs, this.#options.settings().clockDrift);
    if (leftMs > 0) this.#leaseActor.send({ type: "granted", durationMs: leftMs });
  }

  #makeExchange(): ExchangeRunner {
    const options = this.#options;
    return new ExchangeRunner(
      {
        self: this.self,
        ensemble: this.ensemble,
        label: this.label,
        clock: this.#clock,
        objects: this.#objects,
        damagedKeys: this.#damage.keys,
        tracer: options.tracer,
        timeoutMs: () => this.timeouts.exchangeTimeoutMs,
        ask: (params: ExchangeAsk) => {
          for (const to of params.to)
            options.outbox.send({ ensemble: this.ensemble, from: this.self, to, req: params.req, ...params.ask });
        },
        whenDurable: (callback) => this.#whenDurable(callback),
        repaired: () => void (options.metrics.repairs += 1),
        fetched: (objects) => this.#copy.fetched(objects),
        complete: (job) => {
          this.#copy.finished();
          this.#send({ type: "exchangeComplete", job });
        },
        failed: (job, reason) => {
          options.log.write("debug", "exchange failed", { peer: this.label, reason });
          this.#send({ type: "exchangeFailed", job, reason });
        },
        damaged: (reason) => this.#damage.foundInTree(reason),
        crashed: (error) => this.#crash(error),
      },
      options.firstReq + exchangeReqs,
    );
  }

  #wantExchange(params: ExchangeParams): void {
    this.#wantedJob = params.job;
    this.#clock.defer(() => {
      // The state that asked for it may be gone by now.
      if (this.#wantedJob !== params.job) return;
      // A copy from before the first commit counts for nothing, so beats would never stand for this peer's commits.
      if (params.sync || this.context.copy.runningSeq > 0) this.#exchange.start(params);
      else this.#send({ type: "exchangeFailed", job: params.job, reason: "the leader has sent no commit yet" });
    });
  }

  #cancelExchange(): void {
    this.#wantedJob = null;
    this.#exchange.cancel();
  }

  /** Damaged segments are made anew from their objects; damaged objects are fetched from the leader later. */
  #repair(job: number): void {
    this.#objects.verify().then(
      (report) => this.#guard(() => this.#restore(job, report)),
      (error: unknown) => this.#crash(error),
    );
  }

  #restore(job: number, report: DamageReport): void {
    if (this.#gate.state !== "repair" || this.context.job !== job) return;
    this.#damage.restore(report);
    const isWhole = report.isWhole || this.#isRecovering;
    this.#isRecovering = false;
    this.#whenDurable(() => this.#send({ type: "repairComplete", job, isWhole }));
  }

  #crash(error: unknown): void {
    if (this.#stopped) return;
    this.#dispose();
    this.#options.crashed(error);
  }

  #dispose(): void {
    this.#stopped = true;
    this.#gate = closedGate;
    this.#cancelExchange();
    this.#resign();
    this.#objects.index.close();
    this.#changes.close();
    this.#damage.close();
    this.#leaseActor.stop();
    this.#actor.stop();
    this.#beats.close();
    this.#options.elections.moved(this.#beats, closedGate.state, false);
    for (const unfollow of this.#unfollow) unfollow();
  }
}
