/**
 * Sends ring requests to any node, which coordinates them, and collects the responses. Source: riak_core "Quorum
 * Requests", `wait_for_reqid`: the caller has its own timeout, independent of the coordinator's.
 *
 * A request is sent to another node if it was undelivered, or if its node is silent and also ignores a probe. Executing
 * a request twice is harmless, because each write carries its timestamp, and each own command its id.
 */
import type { NodeName } from "#protocol/identifiers";
import { locate, type Located, type Message } from "#protocol/messages";
import { hasHandlerRun, type RingReply, type RingRequest, type RingResponse } from "#protocol/ring/ring-messages";
import {
  type Batch,
  type Bus,
  type Channel,
  type Clock,
  finishMs,
  maxSentFrameBytes,
  type Withholding,
} from "#protocol/ports";
import { QuorateError } from "#common/errors";
import { type Charge, type Lane, nextReadBytes, SendQueue, smallBytes } from "../../rpc/sending/send-queue.ts";
import { ServiceTime } from "../../runtime/service-time.ts";
import type { Deadline, Deadlines } from "../../rpc/timeouts/deadlines.ts";
import * as callErrors from "../../rpc/call-errors.ts";
import { routesAdvice } from "../../rpc/discovery/routes-advice.ts";
import { PendingCalls } from "../../rpc/pending-calls.ts";
import { Coordinators } from "./coordinators.ts";
import { HandlerWaits } from "./handler-waits.ts";

/** The pause between two `locate` requests, while no node is known. */
const locateEveryMs = 100;
/**
 * The interval at which the list of nodes is refreshed while requests are made, so that restarted nodes are used again.
 */
const refreshEveryMs = 10_000;
/**
 * If a node has been silent for this fraction of a request's timeout, the client probes it with `locate`. It has
 * `probeTimeoutMs` to reply.
 */
const silenceFraction = 0.2;
const probeTimeoutMs = 250;
/** A long timeout does not delay the probe beyond this, except for a command, whose handler a repeat would run again. */
const maxSilenceMs = 1000;
/**
 * The coordinator's timeout is this much shorter than the caller's, so that its response with the partial results
 * arrives in time.
 */
const responseMarginMs = 250;
/** The interval of a node's quotas, after which a refused request is sent again. */
const quotaPauseMs = 100;
const requestOverheadBytes = 256;
/** The next node takes over after this many bytes of values, or an eighth of the window, so that all links are used. */
const turnBytes = 64 * 1024;

export type RingCommand = Omit<RingRequest, "type" | "id" | "timeoutMs" | "clusterId" | "sendWithinMs">;

/** A response with all its parts merged, or null if none arrived before the caller's timeout. */
export type RingResult =
  | (Omit<RingResponse, "type" | "id" | "part" | "parts" | "isOverQuota"> &
      Pick<PendingRingCall, "hasUnansweredAttempt">)
  | null;

export interface RingRequestPorts {
  readonly bus: Bus;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  /** Returns the next id for a `locate` request. The locator and surveys use the same sequence. */
  nextId(): number;
  /** Returns the error with which new calls must fail at once, or null if they may be sent. */
  refusal(): QuorateError | null;
  /** Returns the id of the first cluster that has answered this client. */
  clusterId(): string | undefined;
}

interface SentRingRequest {
  readonly node: NodeName;
  readonly frame: number;
  readonly frames: number;
  readonly atMs: number;
}

/**
 * Calls of one size, quorum and handler share a window, so that they do not wait for large values, for a replica that
 * they do not need, or for another command.
 */
interface CallKind {
  readonly name: string;
  readonly queue: SendQueue<PendingRingCall>;
  readonly lane: Lane<PendingRingCall>;
  readonly time: ServiceTime;
}

/** What the next call of an own command is expected to need. Both figures rise at once, and decay slowly. */
interface CommandForecast {
  resultBytes: number;
  readonly durationMs: number;
}

interface PendingRingCall {
  readonly timeoutMs: number;
  id: number;
  readonly command: RingCommand;
  readonly beganMs: number;
  /** Returns the call's deadline, which changes when the client learns the nodes' default timeout. */
  readonly deadlineMs: () => number;
  readonly onSent: ((node: NodeName) => void) | undefined;
  /** The timer that probes a silent node, or gives up on it. */
  silenceTimer: Deadline | undefined;
  /** All nodes that the request was sent to. `sent` describes the latest attempt. */
  readonly sentTo: Set<NodeName>;
  sent: SentRingRequest | undefined;
  /** Whether a silent node was given up. It may have executed the request, whatever the next node answers. */
  hasUnansweredAttempt: boolean;
  kind: CallKind | undefined;
  charge: Charge | undefined;
  /** Whether the call is known to wait in its handlers, so that its duration says nothing about the link. */
  isInHandler: boolean;
  /** The parts of a multi-part response that have arrived, by part number. */
  parts: { readonly from: NodeName; readonly byNumber: Map<number, RingResponse> } | undefined;
}

/** The result of a call that has waited in this client until it could not finish in time. */
function shed({ hasUnansweredAttempt }: PendingRingCall, why = callErrors.backlog): RingResult {
  const message = `not applied, because ${why}`;
  return { end: "UNAVAILABLE", message, partitions: 0, replies: [], missing: [], hasUnansweredAttempt };
}

export class RingRequests {
  readonly #ports: RingRequestPorts;
  readonly #pending = new PendingCalls<PendingRingCall, RingResult>((call) => this.#release(call));
  /** The nodes that are considered reachable, each with the time of its last message. */
  readonly #nodes = new Map<NodeName, number>();
  #ready: number[] = [];
  readonly #kinds = new Map<string, CallKind>();
  readonly #coordinators: Coordinators;
  /**
   * The size that the next read is expected to return. The initial guess is large enough to throttle a first burst of
   * reads of unknown size.
   */
  #readBytes = 16 * 1024;
  /** The forecast for each name of an own command whose handlers have run. */
  readonly #forecasts = new Map<string, CommandForecast>();
  readonly #handlerWaits: HandlerWaits<PendingRingCall>;
  #scheduled = false;
  #nextLocate: Deadline | undefined;
  #locatedAtMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(ports: RingRequestPorts) {
    this.#ports = ports;
    this.#coordinators = new Coordinators(ports.clock);
    this.#handlerWaits = new HandlerWaits({
      clock: ports.clock,
      deadlines: ports.deadlines,
      probe: () => this.#locate(),
      suspects: () => Array.from(this.#pending.entries(), ([, call]) => call).filter(mayHoldBackOthers),
      usualMs: ({ command }) => this.#forecastOf(command)?.durationMs ?? 0,
      waitsInHandler: (call, isUnusual) => this.#leaveWindow(call, isUnusual),
    });
  }

  /** @throws (rejects) QuorateError SPLIT_CLUSTER, CLOSED, CANCELLED. */
  request(
    command: RingCommand,
    deadlineMs: () => number,
    signal?: AbortSignal,
    onSent?: (node: NodeName) => void,
  ): Promise<RingResult> {
    const refusal = this.#closed ? callErrors.closed() : this.#ports.refusal();
    if (refusal !== null) return Promise.reject(refusal);
    const call: PendingRingCall = {
      id: 0,
      command,
      beganMs: this.#ports.clock.now(),
      deadlineMs,
      onSent,
      timeoutMs: deadlineMs() - this.#ports.clock.now(),
      kind: undefined,
      sentTo: new Set(),
      silenceTimer: undefined,
      sent: undefined,
      hasUnansweredAttempt: false,
      parts: undefined,
      charge: undefined,
      isInHandler: false,
    };
    return this.#pending.start(call, (id) => {
      call.id = id;
      this.#setDeadline(id, call);
      this.#pending.rejectOnAbort(id, signal, cancelled);
      if (signal?.aborted !== true) this.#enqueue(id);
    });
  }

  /** Sets the deadlines of pending calls again, after the default timeout has changed. */
  renewDeadlines(): void {
    for (const [id, call] of this.#pending.entries()) this.#setDeadline(id, call);
  }

  receive(batch: Batch, response: RingResponse): void {
    const call = this.#pending.get(response.id);
    // Drop a response that is late, is a duplicate, or comes from a node that did not get the request.
    if (call === undefined || !call.sentTo.has(batch.sender)) return;
    this.#noteContact(batch.sender, response.leaving);
    if (response.isOverQuota === true && this.#hasTime(call)) {
      const { clock, deadlines } = this.#ports;
      deadlines.cancel(call.silenceTimer);
      call.silenceTimer = deadlines.set(clock.now() + quotaPauseMs, () => this.#enqueue(call.id));
      return undefined;
    }
    if (response.parts <= 1) return this.#complete(call, response, response.replies);
    // If two nodes have run the request, their parts must not be mixed.
    if (call.parts === undefined || call.parts.from !== batch.sender)
      call.parts = { from: batch.sender, byNumber: new Map() };
    const { byNumber } = call.parts;
    byNumber.set(response.part, response);
    if (byNumber.size < response.parts) return undefined;
    const all = [...byNumber.values()].sort((one, other) => one.part - other.part);
    return this.#complete(
      call,
      response,
      all.flatMap(({ replies }) => replies),
    );
  }

  /**
   * Records a node that has replied to any `locate` request. A node with no cluster and no peers is skipped, because it
   * has no ring.
   */
  located({ id, node, membership, peers, leaving }: Located): void {
    if (membership === null && peers.length === 0) return;
    this.#noteContact(node, leaving);
    this.#handlerWaits.answered(id, node, this.#nodes.size);
    if (this.#hasUnsent) this.#schedule();
  }

  undelivered(channel: Channel, frame: number): void {
    if (channel.kind !== "client") return;
    for (const [id, { sent }] of this.#pending.entries()) {
      if (sent === undefined || sent.node !== channel.node) continue;
      // A request in parts is reported once for each part, and must be sent again only once.
      if (frame !== sent.frame + sent.frames - 1) continue;
      this.#nodes.delete(channel.node);
      this.#enqueue(id);
    }
  }

  /** Handles a request that the bus has held and given up. It is sent again while its outcome can become known. */
  withheld(channel: Channel, message: Message, why: Withholding): void {
    const call = message.type === "ringRequest" ? this.#pending.get(message.id) : undefined;
    if (call === undefined || channel.kind !== "client" || call.sent?.node !== channel.node) return;
    this.#ports.deadlines.cancel(call.silenceTimer);
    if (why === "absent") this.#nodes.delete(channel.node);
    if (why === "absent" || (why === "late" && this.#hasTime(call))) this.#enqueue(call.id);
    else this.#pending.resolve(call.id, shed(call, callErrors.withheld(channel.node, why)));
  }

  #hasTime({ deadlineMs, timeoutMs }: PendingRingCall): boolean {
    return deadlineMs() - this.#ports.clock.now() > finishMs(timeoutMs);
  }

  /** Takes the call's request back. @returns whether the bus still held it. */
  #withdraw({ id, sent }: PendingRingCall): boolean {
    const flow = sent && this.#ports.bus.flowTo?.({ kind: "client", node: sent.node });
    return flow?.withdraw("ringRequest", id) === true;
  }

  #noteContact(node: NodeName, isLeaving = false): void {
    if (isLeaving) this.#nodes.delete(node);
    else this.#nodes.set(node, this.#ports.clock.now());
  }

  /**
   * Starts the silence timer. If the node has sent nothing since the request, it is probed once. If it stays silent,
   * a node that has answered gets the request.
   */
  #armSilenceTimer(
    id: number,
    call: PendingRingCall,
    sent: SentRingRequest,
    wasProbed: boolean,
    sinceMs = sent.atMs,
  ): void {
    const { bus, clock, deadlines } = this.#ports;
    // A node behind a full link is silent for longer, and a second attempt that cannot finish would only add to the load.
    const expectedMs = call.kind?.time.recentMs(clock.now()) ?? 0;
    const shareMs = (call.deadlineMs() - call.beganMs) * silenceFraction;
    const silenceMs = call.command.own === undefined ? Math.min(maxSilenceMs, shareMs) : shareMs;
    const queuedMs = bus.flowTo?.({ kind: "client", node: sent.node })?.roundTripMs ?? 0;
    const pauseMs = wasProbed ? probeTimeoutMs + 2 * queuedMs : Math.max(probeTimeoutMs, silenceMs) + expectedMs;
    if (clock.now() + pauseMs + expectedMs >= call.deadlineMs()) return;
    call.silenceTimer = deadlines.set(clock.now() + pauseMs, () => {
      if (call.sent !== sent) return;
      const heardAtMs = this.#nodes.get(sent.node) ?? 0;
      // A node that has answered other requests may have failed since.
      if (heardAtMs > sinceMs) return this.#armSilenceTimer(id, call, sent, false, heardAtMs);
      if (!wasProbed) {
        // Requests that time out together share one probe. A probe for each would swamp a node that is only busy.
        if (clock.now() - this.#locatedAtMs >= probeTimeoutMs / 4) this.#locate();
        this.#armSilenceTimer(id, call, sent, true, sinceMs);
        return;
      }
      // Another node that has ignored the probe too is no better, and a second attempt would only lengthen its queue.
      for (const [node, atMs] of this.#nodes) if (atMs <= sinceMs) this.#nodes.delete(node);
      this.#measure(call, false);
      if (!this.#withdraw(call)) call.hasUnansweredAttempt = true;
      this.#enqueue(id);
    });
  }

  /** The end of the message of a call that has reached too few nodes. */
  get routesAdvice(): string {
    return routesAdvice(this.#ports.bus);
  }

  /** Fails the calls that were not sent yet, after the NATS server has denied a permission. */
  refused(error: QuorateError): void {
    this.#pending.rejectAll(error, ({ sent }) => sent === undefined);
  }

  close(): void {
    this.#closed = true;
    this.#pending.rejectAll(callErrors.closed());
    this.#ready = [];
  }

  #complete(call: PendingRingCall, response: RingResponse, replies: readonly RingReply[]): void {
    const { end, partitions, missing, message, noSpace } = response;
    const { id, command, hasUnansweredAttempt } = call;
    // The response to an earlier attempt would seem faster than it was.
    if (end === "met" || end === "timeout") this.#measure(call, end === "met" && !hasUnansweredAttempt);
    if (command.op === "get") this.#readBytes = nextReadBytes(this.#readBytes, largestValueIn(replies));
    if (command.own !== undefined && replies.some(hasHandlerRun)) this.#noteResult(call, largestValueIn(replies));
    this.#pending.resolve(id, { end, partitions, missing, message, replies, noSpace, hasUnansweredAttempt });
  }

  #forecastOf({ own }: RingCommand): CommandForecast | undefined {
    return own && this.#forecasts.get(own.name);
  }

  #noteResult({ command, sent }: PendingRingCall, bytes: number): void {
    if (command.own === undefined || sent === undefined) return;
    const { resultBytes = 0, durationMs = 0 } = this.#forecastOf(command) ?? {};
    this.#forecasts.set(command.own.name, {
      resultBytes: nextReadBytes(resultBytes, bytes),
      durationMs: Math.max(this.#ports.clock.now() - sent.atMs, (7 * durationMs) / 8),
    });
  }

  /** Takes a waiting command out of its window. Its argument stays charged, because the nodes hold it. */
  #leaveWindow(call: PendingRingCall, isUnusual: boolean): void {
    const { kind, charge, command } = call;
    if (kind === undefined || charge === undefined) return;
    kind.queue.release(charge);
    call.charge = kind.queue.charge(kind.lane, requestOverheadBytes + (command.value?.length ?? 0));
    kind.queue.passed(call.charge);
    call.isInHandler = true;
    const forecast = this.#forecastOf(command);
    // A call that is unlike the earlier ones counts as an empty result, so that ever more of its kind begin at once.
    if (isUnusual && forecast !== undefined) forecast.resultBytes = nextReadBytes(forecast.resultBytes, 0);
  }

  #setDeadline(id: number, call: PendingRingCall): void {
    this.#pending.setDeadline(id, this.#ports.deadlines, call.deadlineMs(), () => {
      if (call.sent !== undefined) {
        this.#nodes.delete(call.sent.node);
        this.#measure(call, false);
      }
      if (this.#withdraw(call))
        this.#pending.resolve(id, shed(call, callErrors.withheld(call.sent?.node ?? "", "late")));
      else this.#pending.resolve(id, call.kind?.lane.waiting.has(call) === true ? shed(call) : null);
    });
  }

  #measure({ kind, charge, sent, command, timeoutMs, isInHandler }: PendingRingCall, isMet: boolean): void {
    if (kind === undefined || charge === undefined || sent === undefined) return;
    const { clock } = this.#ports;
    if (isMet || isInHandler || charge.state === "in link") kind.time.record(sent.atMs, clock);
    // A small command takes as long as its handler, which says nothing about the link.
    if (isInHandler || (command.own !== undefined && charge.bytes <= smallBytes)) return;
    if (isMet) kind.queue.replied(charge, clock.now() - sent.atMs, timeoutMs);
    else kind.queue.timedOut(charge);
  }

  #release(call: PendingRingCall): void {
    const { kind, charge, silenceTimer, sent, command } = call;
    if (sent !== undefined) this.#coordinators.closed(sent);
    if (charge === undefined) kind?.lane.waiting.delete(call);
    else kind?.queue.release(charge);
    if (kind !== undefined && kind.lane.waiting.size > 0) this.#schedule();
    this.#ports.deadlines.cancel(silenceTimer);
    // A caller can make up any number of names, so only those with a handler keep an idle window.
    const isUnknown = command.own !== undefined && !this.#forecasts.has(command.own.name);
    if (isUnknown && kind?.lane.openBytes === 0 && kind.lane.waiting.size === 0) this.#kinds.delete(kind.name);
  }

  // ---------------------------------------------------------------------------------------------------------- sending

  get #hasUnsent(): boolean {
    return this.#ready.length > 0 || [...this.#kinds.values()].some(({ lane }) => lane.waiting.size > 0);
  }

  #enqueue(id: number): void {
    this.#ready.push(id);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#ports.clock.defer(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  /** Sends the queued requests that have room. */
  #flush(): void {
    if (this.#closed) return;
    this.#ready = this.#ready.filter((id) => this.#pending.get(id) !== undefined);
    if (!this.#hasUnsent) return;
    const nodes = [...this.#nodes.keys()];
    if (this.#ports.clock.now() - this.#locatedAtMs > refreshEveryMs) this.#locate();
    if (nodes.length === 0) {
      this.#waitForNode();
      return;
    }
    const nextNode = (): NodeName => this.#coordinators.choose(nodes);
    const maxFrameBytes = Math.min(maxSentFrameBytes, this.#ports.bus.maxFrameBytes);
    let batch: RingRequest[] = [];
    let bytes = 0;
    let loadBytes = 0;
    for (const id of this.#takeSendable()) {
      const request = this.#toRequest(id);
      const windowBytes = this.#pending.get(id)?.kind?.queue.window.bytes ?? 0;
      const size = requestOverheadBytes + (request.value?.length ?? 0) + 3 * 2048;
      // Each batch fits into one frame, so an undelivered frame identifies exactly the requests that were lost.
      if ((bytes + size > maxFrameBytes || loadBytes > Math.min(turnBytes, windowBytes / 8)) && batch.length > 0) {
        this.#publish(nextNode(), batch);
        batch = [];
        bytes = 0;
        loadBytes = 0;
      }
      batch.push(request);
      bytes += size;
      loadBytes += this.#valueBytes(request);
    }
    if (batch.length > 0) this.#publish(nextNode(), batch);
  }

  /** Returns the calls that are sent again, and those for which their window has room. It refuses the late ones. */
  #takeSendable(): number[] {
    const ids: number[] = [];
    const admit = ({ queue, lane }: CallKind, call: PendingRingCall): void => {
      call.charge ??= queue.charge(lane, requestOverheadBytes + this.#valueBytes(call.command));
      ids.push(call.id);
      if (mayHoldBackOthers(call)) this.#handlerWaits.watch();
    };
    const nowMs = this.#ports.clock.now();
    for (const kind of this.#kinds.values())
      for (const call of kind.queue.takeAdmitted()) {
        const deadlineMs = call.deadlineMs();
        const usualMs = this.#forecastOf(call.command)?.durationMs;
        if (kind.time.isTooLate(deadlineMs - nowMs, deadlineMs - call.beganMs, usualMs))
          this.#pending.resolve(call.id, shed(call));
        else admit(kind, call);
      }
    for (const id of this.#ready.splice(0)) {
      const call = this.#pending.get(id) as PendingRingCall;
      const kind = (call.kind ??= this.#kindOf(call.command));
      if (call.charge !== undefined || !kind.queue.holdBack(kind.lane, call)) admit(kind, call);
      else if (call.command.own !== undefined) this.#handlerWaits.watch();
    }
    return ids;
  }

  #kindOf(command: RingCommand): CallKind {
    const what = command.own === undefined ? command.op : `command ${command.own.name}`;
    const name = `${what} ${command.n} ${command.required} ${command.primaries} ${this.#valueBytes(command) > smallBytes}`;
    const known = this.#kinds.get(name);
    if (known !== undefined) return known;
    const queue = new SendQueue<PendingRingCall>(this.#ports.clock);
    // The coordinator forwards each value to about three replicas.
    queue.maxOpenBytes /= 3;
    // The coordinators have different queues, so one request can take twice as long as the last.
    const kind = { name, queue, lane: queue.lane(name), time: new ServiceTime(2) };
    this.#kinds.set(name, kind);
    return kind;
  }

  #valueBytes({ op, value, own }: RingCommand): number {
    if (op === "get") return this.#readBytes;
    return (value?.length ?? 0) + (own === undefined ? 0 : (this.#forecasts.get(own.name)?.resultBytes ?? 0));
  }

  #toRequest(id: number): RingRequest {
    const call = this.#pending.get(id) as PendingRingCall;
    const { command } = call;
    const leftMs = call.deadlineMs() - this.#ports.clock.now();
    const sendWithinMs = command.op === "get" ? leftMs : leftMs - finishMs(call.timeoutMs);
    const timeoutMs = Math.max(1, leftMs - Math.min(responseMarginMs, leftMs / 5));
    return { type: "ringRequest", id, ...command, timeoutMs, clusterId: this.#ports.clusterId(), sendWithinMs };
  }

  #publish(node: NodeName, batch: readonly RingRequest[]): void {
    try {
      const { frame, frames } = this.#ports.bus.publish({ kind: "client", node }, batch);
      for (const { id } of batch) {
        const call = this.#pending.get(id);
        if (call === undefined) continue;
        const sent: SentRingRequest = { node, frame, frames, atMs: this.#ports.clock.now() };
        if (call.sent !== undefined) this.#coordinators.closed(call.sent);
        this.#coordinators.opened(node);
        call.onSent?.(node);
        call.sent = sent;
        call.sentTo.add(node);
        this.#ports.deadlines.cancel(call.silenceTimer);
        this.#armSilenceTimer(id, call, sent, false);
      }
    } catch (error) {
      for (const { id } of batch) this.#pending.reject(id, error);
    }
  }

  #waitForNode(): void {
    if (this.#nextLocate !== undefined) return;
    const { clock, deadlines } = this.#ports;
    if (clock.now() > this.#locatedAtMs) this.#locate();
    this.#nextLocate = deadlines.set(clock.now() + locateEveryMs, () => {
      this.#nextLocate = undefined;
      this.#flush();
    });
  }

  /** Returns the id of the request. */
  #locate(): number {
    const { bus, clock, nextId } = this.#ports;
    this.#locatedAtMs = clock.now();
    const id = nextId();
    bus.publish({ kind: "discover" }, [locate(id, null)]);
    return id;
  }
}

/** Whether the call is an own command that takes a large part of its window, or a part that others wait for. */
function mayHoldBackOthers({ command, charge, isInHandler }: PendingRingCall): boolean {
  if (command.own === undefined || charge === undefined || isInHandler) return false;
  return charge.bytes > smallBytes || charge.lane.waiting.size > 0;
}

function largestValueIn(replies: readonly RingReply[]): number {
  return Math.max(0, ...replies.map(({ body }) => ("value" in body ? body.value.length : 0)));
}

function cancelled(): QuorateError {
  return new QuorateError(
    "CANCELLED",
    "the request to the ring was cancelled: a write may have been applied, or may be later",
  );
}
