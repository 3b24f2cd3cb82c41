/**
 * The router: takes frames off the bus and hands each message to its peer, to the manager, or to the calls of an operator.
 * Source: riak_ensemble "Message routing". Nothing here waits: a node that does not lead answers with a redirect
 * (HAZARDS P17), and answers go straight back to the sender.
 *
 * One long file: each message that reaches a node is sorted here.
 */
import type { Rights } from "#machines/protocol/access";
import { rootEnsemble } from "#machines/protocol/cluster-state";
import { QuorateError } from "#machines/protocol/errors";
import type { PeerRecord } from "#machines/protocol/fact";
import { nodeOf, nodesUser, type EnsembleName, type NodeName, type PeerId } from "#machines/protocol/identifiers";
import {
  adminCodes,
  type AdminCode,
  type AdminRequest,
  type Beat,
  type BeatReply,
  type ClientRequest,
  type ClientResponse,
  type Locate,
  type MembersDone,
  type MembersRequest,
  type Message,
  type PeerMessage,
  type TraceRequest,
} from "#machines/protocol/messages";
import type { LockGranted } from "#machines/protocol/lock";
import type { Batch, Bus, Channel, Clock, Inbox, Subscription } from "#machines/protocol/ports";
import type { RingRequest } from "#machines/protocol/ring-messages";
import type { Settings } from "#machines/protocol/settings";
import type { Versions } from "#machines/protocol/features";
import type { ViewChange } from "#machines/protocol/views";
import type { Change } from "#machines/protocol/watch";
import { type Result, unavailable } from "../consensus/leader/results.ts";
import type { AccessControl } from "./access-control.ts";
import { maxTimeoutMs } from "../rpc/arguments.ts";
import {
  validateRequest,
  checkFeatureGate,
  isInvitation,
  isPeerMessage,
  isSender,
  responseTo,
} from "./request-validation.ts";
import { isWriteOp, operations } from "#machines/protocol/operations";
import type { Identity } from "../cluster/identity/identity.ts";
import type { ClusterCalls } from "../cluster/manager/cluster-calls.ts";
import type { NodeHeartbeats } from "../consensus/heartbeats/node-heartbeats.ts";
import type { Manager } from "../cluster/manager/manager.ts";
import type { Metrics } from "../runtime/metrics.ts";
import type { Outbox } from "../runtime/outbox.ts";
import type { MembersOutcome } from "../consensus/member-changes.ts";
import type { PeerHost } from "../consensus/peer-host.ts";
import type { PeerCommands } from "./peer-commands.ts";
import type { PeerSet } from "./peer-set.ts";
import type { Quota } from "../runtime/quota.ts";
import { nodeTimeOf, type RequestMemories } from "./request-dedup.ts";
import { settingsFor } from "./value-limit.ts";
import type { RingHost } from "../features/ring/ring-host.ts";
import { publishAll } from "../runtime/publish.ts";
import type { SentFrames } from "../runtime/sent-frames.ts";
import type { Tracer } from "../runtime/tracer.ts";

export interface RouterPorts {
  readonly name: NodeName;
  readonly boot: string;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly tracer: Tracer;
  readonly liveness: NodeHeartbeats;
  readonly peers: PeerSet;
  readonly memories: RequestMemories;
  readonly quota: Quota;
  readonly access: AccessControl;
  readonly sent: SentFrames;
  readonly metrics: Metrics;
  readonly identity: Identity;
  /** What this node knows. */
  readonly versions: Versions;
  readonly calls: ClusterCalls;
  readonly commands: PeerCommands;
  /** Null on a node without a part in the ring. */
  ring(): RingHost | null;
  /** Undefined while it is not running. */
  manager(): Manager | undefined;
  /** Null while the store is closed. */
  outbox(): Outbox | null;
  /** Why the store is closed, if it has failed and has not opened again; else null. */
  storeFailure(): string | null;
  /** For how long no earlier boot of this node can have taken part in the cluster; 0 if that is not known. */
  uptimeMs(): number;
  recordOf(ensemble: EnsembleName, peer: PeerId): PeerRecord | undefined;
  /** A leader's commit names a peer of this node that does not run. */
  invited(ensemble: EnsembleName, peer: PeerId): void;
  changeMembers(
    ensemble: EnsembleName,
    changes: readonly ViewChange[],
    answer: (outcome: MembersOutcome) => void,
  ): void;
  settings(): Settings;
  connected(isConnected: boolean): void;
}

/** Answers to changes of members that are remembered. */
const maxChanges = 256;
/** A client that has found no leader is notified of a new one within this time. So many can wait at once. */
const leaderWaitMs = 1000;
const maxLeaderWaiters = 4096;

/** Who asks, as the bus knows it. A frame's sender is only its own word, and good for traces. */
interface Caller {
  readonly name: string;
  readonly user: string;
  /** Where the answer goes. Requests are remembered by it too: nobody else knows it, and each start has another one. */
  readonly address: string;
}

interface LeaderWaiter {
  readonly address: string;
  readonly question: Locate;
  readonly untilMs: number;
}

export class Router {
  readonly #ports: RouterPorts;
  #subscriptions: Subscription[] = [];
  /** Of clients and operators. */
  #requests: Inbox[] = [];
  #nodes: Subscription | null = null;
  readonly #leaderWaiters = new Map<string, LeaderWaiter>();
  /** Admin requests that are being worked on: a frame may come twice. */
  readonly #operating = new Set<string>();
  /** Changes of members asked for by message, with how they ended; null while they are under way. */
  readonly #changes = new Map<string, MembersDone | null>();

  constructor(ports: RouterPorts) {
    this.#ports = ports;
  }

  open(): void {
    const { bus } = this.#ports;
    const on = (channel: Channel, handle: (batch: Batch) => void) => bus.subscribe(channel, handle);
    this.#subscriptions = [
      on({ kind: "gossip" }, (batch) => this.#fromManagers(batch)),
      on({ kind: "discover" }, (batch) => this.#fromLocator(batch)),
      on({ kind: "watch" }, (batch) => this.#fromInspector(batch)),
      bus.listen({
        undelivered: (channel, frame) => this.#undelivered(channel, frame),
        status: (status) => this.#ports.connected(status === "connected"),
      }),
    ];
  }

  /**
   * Subscribes under the node's name, once its store is open and no other process has that name. Until then NATS reports requests as undelivered,
   * so their senders know that nothing was done.
   */
  listenToNodes(): void {
    const { bus, name } = this.#ports;
    if (this.#nodes !== null) return;
    this.#nodes = bus.subscribe({ kind: "peer", node: name }, (batch) => this.#fromNodes(batch));
    this.#requests = [
      bus.subscribe({ kind: "client", node: name }, (batch) => this.#fromClient(batch)),
      bus.subscribe({ kind: "admin", node: name }, (batch) => this.#fromOperator(batch)),
    ];
  }

  close(): void {
    for (const subscription of [...this.#subscriptions, ...this.#requests]) subscription.close();
    this.#nodes?.close();
    this.#nodes = null;
    this.#subscriptions = [];
    this.#requests = [];
    this.#leaderWaiters.clear();
  }

  /** Resolves when no request reaches this node any more. NATS reports later ones to their senders as undelivered. */
  async refuseRequests(): Promise<void> {
    await Promise.all(this.#requests.map((inbox) => inbox.drain()));
  }

  /** A peer's state has changed. Notifies the clients that wait for its leader. */
  peersChanged(): void {
    const now = this.#ports.clock.now();
    for (const [key, { address, question, untilMs }] of this.#leaderWaiters) {
      const isLate = untilMs < now;
      const peer = this.#ports.peers.get(question.ensemble ?? "");
      if (!isLate && !(peer?.gate.serving === true && peer.status().serving)) continue;
      this.#leaderWaiters.delete(key);
      if (!isLate) this.#answer(address, question);
    }
  }

  // -------------------------------------------------------------------------------------------------- peers, managers

  #fromNodes(batch: Batch): void {
    const { peers, tracer, identity, liveness } = this.#ports;
    const ring = this.#ports.ring();
    const manager = this.#ports.manager();
    ring?.noteContact(batch.sender);
    for (const message of batch.messages) {
      if (message.type === "vnodeCommand" || message.type === "vnodeReply") {
        ring?.receive(batch.sender, message);
        continue;
      }
      if (message.type === "hello" || message.type === "staleStart") {
        identity.receive(batch, message);
        continue;
      }
      const isBeat = message.type === "beat" || message.type === "beatReply";
      if (!isBeat && !isPeerMessage(message)) {
        manager?.receive(batch, message);
        continue;
      }
      if (!identity.isCurrent(batch)) return;
      liveness.seen(batch);
      if (isBeat) {
        this.#beat(batch, message);
        continue;
      }
      const peer = peers.get(message.ensemble);
      // A frame says who sent it; a message that names another sender, or another receiver, is not for us.
      if (!isSender(batch.sender, message)) continue;
      if (manager?.isFenced(message.from) === true) {
        manager.notifyRemoved(batch.sender);
        continue;
      }
      if (peer === undefined) this.#maybeStart(message);
      if (peer === undefined || message.to !== peer.self) continue;
      tracer.received(message);
      peer.receive(message);
      tracer.causedBy("");
    }
  }

  /** A removed node may still think that it leads. Its beats are ignored. */
  #beat(batch: Batch, message: Beat | BeatReply): void {
    const { liveness } = this.#ports;
    const manager = this.#ports.manager();
    const isFenced = [...liveness.leadersAt(batch.sender)].some((leader) => manager?.isFenced(leader) === true);
    if (isFenced) manager?.notifyRemoved(batch.sender);
    else liveness.receive(batch, message);
  }

  /** A commit names a peer of this node that does not run: it is to be taken in. The next commit finds it. */
  #maybeStart(message: PeerMessage): void {
    const { name, recordOf, invited } = this.#ports;
    const { ensemble, to } = message;
    if (nodeOf(to) === name && isInvitation(message, () => recordOf(ensemble, to))) invited(ensemble, to);
  }

  #fromManagers(batch: Batch): void {
    if (batch.sender === this.#ports.name) return;
    for (const message of batch.messages)
      if (message.type === "askCluster") this.#ports.manager()?.receive(batch, message);
  }

  #undelivered(channel: Channel, frame: number): void {
    if (channel.kind !== "peer") return;
    const { sent, peers, liveness } = this.#ports;
    this.#ports.ring()?.undelivered(channel.node, frame);
    liveness.undelivered(channel.node);
    for (const message of sent.take(channel.node, frame)) peers.get(message.ensemble)?.undelivered(message);
  }

  // ---------------------------------------------------------------------------------------------------------- clients

  #fromClient(batch: Batch): void {
    if (batch.replyTo === "") return;
    const asker = askerIn(batch);
    const startMs = this.#ports.clock.now();
    this.#answerClient(asker, batch);
    this.#ports.quota.worked(asker.user, this.#ports.clock.now() - startMs);
  }

  #answerClient(asker: Caller, batch: Batch): void {
    for (const message of batch.messages) {
      if (message.type === "ringRequest") this.#ringRequest(asker, message);
      if (message.type !== "request") continue;
      const isRootWrite = message.ensemble === rootEnsemble && isWriteOp(message.op);
      if (!isRootWrite) this.#clientRequest(asker, message);
      else {
        const why = "the root ensemble is changed by the cluster's own calls only";
        this.#respond(asker, responseTo(message, refused("INVALID_ARGUMENT", why), undefined, this.#nodeTime()));
      }
    }
  }

  /** A node that knows no rule refuses nobody after its start. The request waits briefly, as if the network had delayed it. */
  #clientRequest(asker: Caller, request: ClientRequest): void {
    const { access, settings } = this.#ports;
    if (access.isCurrent || access.rules.length > 0) return this.#request(asker, request);
    return access.whenCurrent(settings().quorumTimeoutMs, () => this.#request(asker, request));
  }

  /** Clients do not repeat a request to the ring, so it waits for the access rules. */
  #ringRequest({ user, address }: Caller, request: RingRequest): void {
    const { access, clock } = this.#ports;
    const run = (asked: RingRequest): void =>
      this.#ports.ring()?.request(address, asked, access.forbidsInRing(user, asked));
    if (access.isCurrent) return run(request);
    const deadlineMs = clock.now() + request.timeoutMs;
    return access.whenCurrent(request.timeoutMs, () => {
      if (access.isCurrent) return run({ ...request, timeoutMs: Math.max(1, deadlineMs - clock.now()) });
      return void this.#ports.outbox()?.replyEarly(address, {
        ...{ type: "ringResponse", id: request.id, end: "UNAVAILABLE", message: access.reason },
        ...{ part: 1, parts: 1, partitions: 1, replies: [], missing: [] },
      });
    });
  }

  #request(asker: Caller, request: ClientRequest): void {
    const { peers, boot, metrics } = this.#ports;
    const { address, user } = asker;
    const sinceMs = metrics.begin(request.op);
    const memory = this.#ports.memories.of(user);
    const peer = peers.get(request.ensemble);
    if (request.op === "settle") memory.settle(address, request);
    if (!isWriteOp(request.op)) {
      return this.#run(asker, request, peer, (answer) => {
        metrics.answered(request.op, answer.code, sinceMs);
        this.#respond(asker, responseTo(request, this.#deliverable(user, answer), peer, this.#nodeTime()));
      });
    }
    // PROTOCOL R9, HAZARDS P20: another boot may have executed it.
    if (request.boot !== boot) {
      const value = new TextEncoder().encode(String(Math.floor(this.#ports.uptimeMs())));
      const answer = { ...refused("UNKNOWN_OUTCOME", "the node was restarted since the request was made"), value };
      return this.#respond(asker, responseTo(request, answer, peer, this.#nodeTime()));
    }
    const admission = memory.admit(address, request);
    if (admission.kind === "answered") return this.#respond(asker, admission.response);
    if (admission.kind === "ignore") return undefined;
    if (admission.kind === "refused")
      return this.#respond(asker, responseTo(request, unavailable(tooMuch(user)), peer, this.#nodeTime()));
    return this.#run(asker, request, peer, (answer) => {
      metrics.answered(request.op, answer.code, sinceMs);
      const response = responseTo(request, answer, peer, this.#nodeTime());
      memory.answer(address, response);
      this.#respond(asker, response);
    });
  }

  /** What was read, or why it is not sent. */
  #deliverable(user: string, answer: Result): Result {
    return this.#ports.quota.mayRespond(user, answer.value) ? answer : unavailable(tooMuch(user));
  }

  #nodeTime(): number {
    return nodeTimeOf(this.#ports.clock);
  }

  #run(asker: Caller, request: ClientRequest, peer: PeerHost | undefined, answer: (answer: Result) => void): void {
    const { name, bus, tracer, access } = this.#ports;
    if (this.#ports.manager()?.isDeleted(request.ensemble) === true)
      return answer(refused("NO_SUCH_ENSEMBLE", `ensemble ${request.ensemble} was deleted`));
    if (peer === undefined) return answer(refused("redirect", `${name} runs no peer of ${request.ensemble}`));
    // A write that is refused here is remembered like any other, so that it does not run later, should it come twice.
    if (asker.user !== nodesUser && operations[request.op].access !== "none") {
      // Clients repeat every kind of request after a redirect.
      if (!access.isCurrent) return answer(refused("redirect", access.reason));
      const forbidden = access.forbids(asker.user, request);
      if (forbidden !== null) return answer(refused("FORBIDDEN", forbidden));
    }
    const fault =
      validateRequest(
        request,
        settingsFor(request.ensemble, this.#ports.settings()).maxValueBytes,
        bus.maxMessageBytes,
      ) ?? checkFeatureGate(request, bus.maxFrameBytes, (feature) => this.#ports.manager()?.uses(feature) ?? true);
    if (fault !== null) return answer(refused("INVALID_ARGUMENT", fault));
    const end = this.#ports.quota.begin(peer, asker.user, request.value);
    if (end === null) return answer(unavailable(tooMuch(asker.user)));
    tracer.requested(asker.name, request);
    const sendGrant = (news: Omit<LockGranted, "ensemble">): void =>
      void this.#ports.outbox()?.reply(asker.address, { ensemble: request.ensemble, ...news });
    // The right is checked again for each change, since a watch outlives its request.
    const isAllowed = request.op === "watch" ? access.allows(asker.user, request) : undefined;
    // A change that is too much now is left out: the watcher notices, and reads what it has missed.
    const sendChange = (change: Omit<Change, "ensemble">): void => {
      if (isAllowed?.() === true && this.#ports.quota.mayRespond(asker.user, change.value))
        this.#ports.outbox()?.replyEarly(asker.address, { ensemble: request.ensemble, ...change });
    };
    const isAboutClaims = request.op === "renew" || request.op === "lock";
    const writable = isAboutClaims ? access.writable(asker.user, request.ensemble) : undefined;
    peer.request(request, endingWith(end, answer), { sendGrant, sendChange, user: asker.user, writable });
    return tracer.causedBy("");
  }

  #respond(asker: Caller, response: ClientResponse): void {
    this.#ports.tracer.responded(asker.name, response);
    const failure = this.#ports.storeFailure();
    if (failure === null) return this.#ports.outbox()?.replyEarly(asker.address, response);
    const isCaused = ["redirect", "UNAVAILABLE", "UNKNOWN_OUTCOME"].includes(response.code);
    return this.#replyWithoutStore(asker.address, isCaused ? { ...response, message: failure } : response);
  }

  /** The outbox closes when the store fails. An answer that promises nothing about the disk can still leave. */
  #replyWithoutStore(address: string, message: Message): void {
    publishAll(this.#ports.bus, { kind: "reply", id: address }, [message], () => undefined);
  }

  #fromLocator(batch: Batch): void {
    if (batch.replyTo === "") return;
    // Who is not answered asks again.
    for (const message of batch.messages)
      if (message.type === "locate" && this.#ports.quota.mayLocate(batch.user)) this.#located(batch.replyTo, message);
  }

  #located(address: string, message: Locate): void {
    const reason = this.#ports.storeFailure();
    if (reason !== null) return this.#replyWithoutStore(address, { type: "storeFailed", reason });
    this.#answer(address, message);
    const peer = message.ensemble === null ? undefined : this.#ports.peers.get(message.ensemble);
    if (peer === undefined || peer.status().serving) return;
    peer.asked();
    if (this.#leaderWaiters.size >= maxLeaderWaiters) return;
    const untilMs = this.#ports.clock.now() + leaderWaitMs;
    this.#leaderWaiters.set(`${address} ${message.ensemble}`, { address, question: message, untilMs });
  }

  #answer(address: string, message: Locate): void {
    const { name, peers } = this.#ports;
    const asked = message.ensemble === null ? [...peers.hosts()] : [peers.get(message.ensemble)];
    const found = asked.flatMap((peer) => peer?.status() ?? []);
    const membership = this.#ports.manager()?.membership(message.ensemble) ?? null;
    // A client waits only 200 ms for the answers, which may be less than a write to disk takes.
    this.#ports.outbox()?.replyEarly(address, {
      type: "located",
      id: message.id,
      node: name,
      nodeTime: this.#nodeTime(),
      peers: found,
      membership,
      versions: this.#ports.versions,
      requestTimeoutMs: Math.min(Math.ceil(this.#ports.settings().requestTimeoutMs), maxTimeoutMs),
    });
  }

  #fromInspector(batch: Batch): void {
    for (const message of batch.messages)
      if (message.type === "watch") this.#ports.tracer.watch(batch, message satisfies TraceRequest);
  }

  // -------------------------------------------------------------------------------------------------------- operators

  #fromOperator(batch: Batch): void {
    if (batch.replyTo === "") return;
    for (const message of batch.messages) {
      if (message.type === "admin") this.#operate(batch.replyTo, message);
      else if (message.type === "members") this.#changeMembers(batch.replyTo, message);
      // Managers change the cluster state with it: no operator writes it himself.
      else if (message.type === "request" && message.ensemble === rootEnsemble && batch.user === nodesUser)
        this.#request(askerIn(batch), message);
    }
  }

  /** A request that comes again, by the bus or because its answer was lost, is not a second change: it gets the same answer. */
  #changeMembers(address: string, { id, ensemble, changes }: MembersRequest): void {
    const key = `${address} ${id}`;
    const known = this.#changes.get(key);
    if (known === null) return;
    if (known !== undefined) return void this.#ports.outbox()?.reply(address, known);
    this.#changes.set(key, null);
    for (const oldest of this.#changes.keys()) {
      if (this.#changes.size <= maxChanges) break;
      if (this.#changes.get(oldest) !== null) this.#changes.delete(oldest);
      else break;
    }
    this.#ports.changeMembers(ensemble, changes, ({ code, message, leader }) => {
      const done = {
        type: "membersDone",
        id,
        code,
        message,
        leader: leader === "" ? "" : nodeOf(leader),
      } as const;
      this.#changes.set(key, done);
      this.#ports.outbox()?.reply(address, done);
    });
  }

  #operate(address: string, message: AdminRequest): void {
    const key = `${address} ${message.id}`;
    if (this.#operating.has(key)) return;
    this.#operating.add(key);
    const done = (code: AdminCode, text: string, result = ""): void => {
      this.#operating.delete(key);
      const reply = { type: "adminDone", id: message.id, code, message: text, result } as const;
      const failure = this.#ports.storeFailure();
      if (failure === null) this.#ports.outbox()?.reply(address, reply);
      else this.#replyWithoutStore(address, { ...reply, code: "UNKNOWN_OUTCOME", message: failure });
    };
    this.#carryOut(message).then(
      (result) => done("ok", "", typeof result === "string" ? result : ""),
      (error: unknown) => {
        const known = error instanceof QuorateError && isAdminCode(error.code) ? error.code : "UNKNOWN_OUTCOME";
        done(known, error instanceof Error ? error.message : String(error));
      },
    );
  }

  /** @returns what the command answers, as JSON. */
  async #carryOut(message: AdminRequest): Promise<string | void> {
    const { calls, commands } = this.#ports;
    const { command, ensemble, node, add, remove, options, timeoutMs } = message;
    const call = { timeoutMs: Math.max(1, timeoutMs) };
    switch (command) {
      case "stepDown":
        return commands.stepDown(ensemble, call.timeoutMs);
      case "recover":
        return commands.recover(ensemble, call.timeoutMs);
      case "enable":
        return calls.enable(call);
      case "join":
        return calls.join(node, call);
      case "remove":
        return calls.remove(node, call);
      case "createEnsemble":
        return calls.createEnsemble(ensemble, { ...objectIn(options), members: add }, call);
      case "deleteEnsemble":
        return calls.deleteEnsemble(ensemble, call);
      case "access": {
        const { user, rights } = objectIn(options) as { user?: string; rights?: Rights | null };
        if (user !== undefined) await calls.setAccess(user, rights ?? null, call);
        return JSON.stringify(await calls.access());
      }
      case "finalize":
        return calls.finalize(add, call);
      case "updateMembers":
        return calls.updateMembers(
          ensemble,
          [...add.map((one) => ({ add: one })), ...remove.map((one) => ({ remove: one }))],
          call,
        );
    }
  }
}

function endingWith(end: (() => void) | undefined, answer: (answer: Result) => void): (answer: Result) => void {
  if (end === undefined) return answer;
  return (given) => {
    end();
    answer(given);
  };
}

function tooMuch(user: string): string {
  return `too much is under way for the user ${user}; ask again later`;
}

const askerIn = ({ sender, user, replyTo }: Batch): Caller => ({ name: sender, user, address: replyTo });

function isAdminCode(code: string): code is AdminCode {
  return (adminCodes as readonly string[]).includes(code);
}

/** @throws QuorateError INVALID_ARGUMENT */
function objectIn(json: string): Readonly<Record<string, unknown>> {
  try {
    return JSON.parse(json === "" ? "{}" : json) as Readonly<Record<string, unknown>>;
  } catch {
    throw new QuorateError("INVALID_ARGUMENT", "the ensemble's options are no JSON");
  }
}

function refused(code: Result["code"], message: string): Result {
  return { code, value: null, version: "", message };
}
