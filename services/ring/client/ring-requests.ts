/**
 * Sends ring requests to any node, which coordinates them, and collects the responses. Source: riak_core "Quorum
 * Requests", `wait_for_reqid`: the caller has its own timeout, independent of the coordinator's.
 *
 * A request is sent to another node if it was undelivered, or if its node is silent and also ignores a probe. Executing
 * a request twice is harmless, because each write carries its timestamp.
 */
import type { NodeName } from "#machines/protocol/identifiers";
import type { Located } from "#machines/protocol/messages";
import type { RingReply, RingRequest, RingResponse } from "#machines/protocol/ring/ring-messages";
import type { Batch, Bus, Channel, Clock } from "#machines/protocol/ports";
import { QuorateError } from "#common/errors";
import { maxInFlightBytes, nextReadBytes, smallBytes } from "../../rpc/sending/byte-window.ts";
import type { Deadline, Deadlines } from "../../rpc/timeouts/deadlines.ts";
import * as callErrors from "../../rpc/call-errors.ts";
import { PendingCalls } from "../../rpc/pending-calls.ts";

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
/**
 * The coordinator's timeout is this much shorter than the caller's, so that its response with the partial results
 * arrives in time.
 */
const responseMarginMs = 250;
const requestOverheadBytes = 256;
/**
 * The coordinating node forwards each value to about this many replicas, so the limit of in-flight bytes
 * (`maxInFlightBytes`) is divided by it.
 */
const usualReplicas = 3;

export type RingCommand = Omit<RingRequest, "type" | "id" | "timeoutMs">;

/** A response with all its parts merged, or null if none arrived before the caller's timeout. */
export type RingResult =
  (Omit<RingResponse, "type" | "id" | "part" | "parts"> & Pick<PendingRingCall, "hasUnansweredAttempt">) | null;

export interface RingRequestPorts {
  readonly bus: Bus;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  /** Returns the next id for a `locate` request. The locator and surveys use the same sequence. */
  nextId(): number;
  /** Returns the error with which new calls must fail at once, or null if they may be sent. */
  refusal(): QuorateError | null;
}

interface SentRingRequest {
  readonly node: NodeName;
  readonly frame: number;
  readonly frames: number;
  readonly atMs: number;
}

interface PendingRingCall {
  readonly command: RingCommand;
  /** Returns the call's deadline, which changes when the client learns the nodes' default timeout. */
  readonly deadlineMs: () => number;
  /** The timer that probes a silent node, or gives up on it. */
  silenceTimer: Deadline | undefined;
  /** All nodes that the request was sent to. `sent` describes the latest attempt. */
  readonly sentTo: Set<NodeName>;
  sent: SentRingRequest | undefined;
  /** Whether a silent node was given up. It may have executed the request, whatever the next node answers. */
  hasUnansweredAttempt: boolean;
  /** The bytes that this call counts against the limit of bytes in flight. */
  chargedBytes: number;
  /** The parts of a multi-part response that have arrived, by part number. */
  parts: { readonly from: NodeName; readonly byNumber: Map<number, RingResponse> } | undefined;
}

export class RingRequests {
  readonly #ports: RingRequestPorts;
  readonly #pending = new PendingCalls<PendingRingCall, RingResult>((call) => this.#release(call));
  /** The nodes that are considered reachable, each with the time of its last message. */
  readonly #nodes = new Map<NodeName, number>();
  #ready: number[] = [];
  #inFlightBytes = 0;
  /**
   * The size that the next read is expected to return. The initial guess is large enough to throttle a first burst of
   * reads of unknown size.
   */
  #readBytes = 16 * 1024;
  #scheduled = false;
  #nextLocate: Deadline | undefined;
  #locatedAtMs = Number.NEGATIVE_INFINITY;
  #turn = 0;
  #closed = false;

  constructor(ports: RingRequestPorts) {
    this.#ports = ports;
  }

  /** The number of pending calls, for tests and status. */
  get inFlight(): number {
    return this.#pending.size;
  }

  /** @throws (rejects) QuorateError SPLIT_CLUSTER, CLOSED, CANCELLED. */
  request(command: RingCommand, deadlineMs: () => number, signal?: AbortSignal): Promise<RingResult> {
    const refusal = this.#closed ? callErrors.closed() : this.#ports.refusal();
    if (refusal !== null) return Promise.reject(refusal);
    const call: PendingRingCall = {
      command,
      deadlineMs,
      sentTo: new Set(),
      silenceTimer: undefined,
      sent: undefined,
      hasUnansweredAttempt: false,
      parts: undefined,
      chargedBytes: 0,
    };
    return this.#pending.start(call, (id) => {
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
    if (response.parts <= 1) return this.#complete(response.id, response, response.replies);
    // If two nodes have run the request, their parts must not be mixed.
    if (call.parts === undefined || call.parts.from !== batch.sender)
      call.parts = { from: batch.sender, byNumber: new Map() };
    const { byNumber } = call.parts;
    byNumber.set(response.part, response);
    if (byNumber.size < response.parts) return undefined;
    const all = [...byNumber.values()].sort((one, other) => one.part - other.part);
    return this.#complete(
      response.id,
      response,
      all.flatMap(({ replies }) => replies),
    );
  }

  /**
   * Records a node that has replied to any `locate` request. A node with no cluster and no peers is skipped, because it
   * has no ring.
   */
  located({ node, membership, peers, leaving }: Located): void {
    if (membership === null && peers.length === 0) return;
    this.#noteContact(node, leaving);
    if (this.#ready.length > 0) this.#schedule();
  }

  undelivered(channel: Channel, frame: number): void {
    if (channel.kind !== "client") return;
    for (const [id, { sent }] of this.#pending.entries()) {
      if (sent === undefined || sent.node !== channel.node) continue;
      if (frame < sent.frame || frame >= sent.frame + sent.frames) continue;
      this.#nodes.delete(channel.node);
      this.#enqueue(id);
    }
  }

  #noteContact(node: NodeName, isLeaving = false): void {
    if (isLeaving) this.#nodes.delete(node);
    else this.#nodes.set(node, this.#ports.clock.now());
  }

  /**
   * Starts the silence timer. If the node has sent nothing since the request, it is probed once. If it stays silent,
   * another node gets the request.
   */
  #armSilenceTimer(
    id: number,
    call: PendingRingCall,
    sent: SentRingRequest,
    wasProbed: boolean,
    sinceMs = sent.atMs,
  ): void {
    const { clock, deadlines } = this.#ports;
    const pauseMs = wasProbed
      ? probeTimeoutMs
      : Math.max(probeTimeoutMs, (call.deadlineMs() - sent.atMs) * silenceFraction);
    if (clock.now() + pauseMs >= call.deadlineMs()) return;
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
      this.#nodes.delete(sent.node);
      call.hasUnansweredAttempt = true;
      this.#enqueue(id);
    });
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

  #complete(id: number, response: RingResponse, replies: readonly RingReply[]): void {
    const { end, partitions, missing, message, noSpace } = response;
    const { command, hasUnansweredAttempt = false } = this.#pending.get(id) ?? {};
    if (command?.op === "get")
      this.#readBytes = nextReadBytes(
        this.#readBytes,
        Math.max(0, ...replies.map(({ body }) => ("value" in body ? body.value.length : 0))),
      );
    this.#pending.resolve(id, { end, partitions, missing, message, replies, noSpace, hasUnansweredAttempt });
  }

  #setDeadline(id: number, call: PendingRingCall): void {
    this.#pending.setDeadline(id, this.#ports.deadlines, call.deadlineMs(), () => {
      if (call.sent !== undefined) this.#nodes.delete(call.sent.node);
      this.#pending.resolve(id, null);
    });
  }

  #release({ chargedBytes, silenceTimer }: PendingRingCall): void {
    this.#inFlightBytes -= chargedBytes;
    if (chargedBytes > 0 && this.#ready.length > 0) this.#schedule();
    this.#ports.deadlines.cancel(silenceTimer);
  }

  // ---------------------------------------------------------------------------------------------------------- sending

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

  /** Sends all queued requests to one node. The nodes are chosen round-robin. */
  #flush(): void {
    if (this.#closed) return;
    const ids = this.#ready.filter((id) => this.#pending.get(id) !== undefined);
    this.#ready = [];
    if (ids.length === 0) return;
    const nodes = [...this.#nodes.keys()];
    if (this.#ports.clock.now() - this.#locatedAtMs > refreshEveryMs) this.#locate();
    this.#turn += 1;
    const node = nodes[this.#turn % nodes.length];
    if (node === undefined) {
      this.#ready = ids;
      this.#waitForNode();
      return;
    }
    const { maxFrameBytes } = this.#ports.bus;
    let batch: RingRequest[] = [];
    let bytes = 0;
    for (const id of ids) {
      if (!this.#admit(this.#pending.get(id) as PendingRingCall)) {
        this.#ready.push(id);
        continue;
      }
      const request = this.#toRequest(id);
      const size = requestOverheadBytes + (request.value?.length ?? 0) + 3 * 2048;
      // Each batch fits into one frame, so an undelivered frame identifies exactly the requests that were lost.
      if (bytes + size > maxFrameBytes && batch.length > 0) {
        this.#publish(node, batch);
        batch = [];
        bytes = 0;
      }
      batch.push(request);
      bytes += size;
    }
    if (batch.length > 0) this.#publish(node, batch);
  }

  /**
   * Counts a large request against the limit of in-flight bytes. A request that is sent again is not counted twice.
   * @returns false if the limit is reached, so that the request must wait.
   */
  #admit(call: PendingRingCall): boolean {
    const { op, value } = call.command;
    const bytes = op === "get" ? this.#readBytes : (value?.length ?? 0);
    if (call.chargedBytes > 0 || bytes <= smallBytes) return true;
    if (this.#inFlightBytes >= maxInFlightBytes / usualReplicas) return false;
    call.chargedBytes = bytes;
    this.#inFlightBytes += bytes;
    return true;
  }

  #toRequest(id: number): RingRequest {
    const { command, deadlineMs } = this.#pending.get(id) as PendingRingCall;
    const leftMs = deadlineMs() - this.#ports.clock.now();
    const timeoutMs = Math.max(1, leftMs - Math.min(responseMarginMs, leftMs / 5));
    return { type: "ringRequest", id, ...command, timeoutMs };
  }

  #publish(node: NodeName, batch: readonly RingRequest[]): void {
    try {
      const { frame, frames } = this.#ports.bus.publish({ kind: "client", node }, batch);
      for (const { id } of batch) {
        const call = this.#pending.get(id);
        if (call === undefined) continue;
        const sent: SentRingRequest = { node, frame, frames, atMs: this.#ports.clock.now() };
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
      if (this.#ready.length > 0) this.#flush();
    });
  }

  #locate(): void {
    const { bus, clock, nextId } = this.#ports;
    this.#locatedAtMs = clock.now();
    bus.publish({ kind: "discover" }, [{ type: "locate", id: nextId(), ensemble: null }]);
  }
}

function cancelled(): QuorateError {
  return new QuorateError(
    "CANCELLED",
    "the request to the ring was cancelled: a write may have been applied, or may be later",
  );
}
