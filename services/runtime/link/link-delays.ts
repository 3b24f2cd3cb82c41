/**
 * Measures how long messages wait in full links, so that timeouts can tell a queue from a failure (PROTOCOL R30).
 *
 * - A node pings its NATS server while it moves many bytes. That finds a queue in its own connection.
 * - A node puts a small `linkMark` for all nodes between its bytes. Marks that arrive further apart than they were sent
 *   reveal a queue anywhere on the path, also between two NATS servers. A mark announces a large frame before it.
 * - A node that has found a queue reports it in marks, so that both ends wait.
 *
 * A failed node sends no marks, so its delay is soon forgotten. A node with little traffic sends neither pings nor marks.
 */
import type { NodeName } from "#protocol/identifiers";
import type { LinkMark, Message } from "#protocol/messages";
import type { Bus, Clock, Subscription, TimerHandle } from "#protocol/ports";
import { messageBytes } from "./message-bytes.ts";

const tickMs = 100;
/** A node sends a mark after this many bytes. At the slowest rate, they take less than a follower's default timeout. */
const markEveryBytes = 96 * 1024;
/** A frame is awaited at this rate, which is that of two links of 4 Mbit/s in a row. Traffic below half of it is ignored. */
const slowestBytesPerMs = 250;
const maxFrameMs = 5000;
/** The configured timeouts allow for this much delay. */
const coveredMs = 100;
/** A measurement counts for this long, unless a newer one replaces it. */
const validMs = 1000;
/** A link counts as full for `fullForMs` after a queue of `fullMs`. */
const fullMs = 500;
const fullForMs = 5000;
const maxDelayMs = 30_000;
/** This share of the time between two marks is put down to the drift of clocks. */
const drift = 0.02;

interface Delay {
  readonly ms: number;
  readonly untilMs: number;
}

interface HeardMark {
  readonly mark: LinkMark;
  readonly atMs: number;
  /** How much longer the mark has taken than the fastest one before it. */
  readonly queuedMs: number;
}

const noDelay: Delay = { ms: 0, untilMs: -Infinity };

export class LinkDelays {
  /** The node's bus, with its traffic counted. */
  readonly bus: Bus;
  readonly #inner: Bus;
  readonly #clock: Clock;
  readonly #held: Subscription;
  readonly #heard = new Map<NodeName, HeardMark>();
  /** The bytes in each direction since they last reached `markEveryBytes`, and the time at which they did. */
  readonly #unmarked = { sent: { bytes: 0, atMs: 0 }, received: { bytes: 0, atMs: 0 } };
  #pingSinceMs: number | null = null;
  #fastestPingMs = Infinity;
  #lastPing = noDelay;
  #largestFrame = noDelay;
  #activeUntilMs = -Infinity;
  #markingUntilMs = -Infinity;
  #fullUntilMs = -Infinity;
  #timer: TimerHandle | null = null;
  #isClosed = false;

  constructor(bus: Bus, clock: Clock) {
    this.#inner = bus;
    this.#clock = clock;
    this.#held = bus.listen({ sendingHeld: (bytes) => this.#announce(bytes) });
    this.bus = {
      address: bus.address,
      maxMessageBytes: bus.maxMessageBytes,
      get maxFrameBytes() {
        return bus.maxFrameBytes;
      },
      subscribe: (channel, onBatch) =>
        bus.subscribe(channel, (batch) => {
          if (this.#isBulk("received", bytesOf(batch.messages))) this.#receivedBulk();
          onBatch(batch);
        }),
      subscribeTraces: (onBatch) => bus.subscribeTraces(onBatch),
      publish: (channel, messages) => {
        const bytes = bytesOf(messages);
        if (this.#isBulk("sent", bytes)) this.#announce(bytes);
        return bus.publish(channel, messages);
      },
      flowTo: (channel) => bus.flowTo?.(channel),
      listen: (events) => bus.listen(events),
      identify: (id) => bus.identify(id),
      flush: () => bus.flush(),
      close: () => bus.close(),
    };
  }

  /** Whether messages between this node and another one have queued lately. */
  get isFull(): boolean {
    return this.#timer !== null && this.#clock.now() < this.#fullUntilMs;
  }

  /** The time that a round trip between this node and its server has lately spent in a full link. */
  get queuedMs(): number {
    return this.isFull ? this.#pingMs(this.#clock.now()) : 0;
  }

  /** Returns the time by which queues may delay a message from `node`, or a round trip to it. By default, that is any node. */
  extensionMs(node?: NodeName): number {
    if (this.#timer === null) return 0;
    const nowMs = this.#clock.now();
    let othersMs = 0;
    for (const [sender, { mark, queuedMs }] of this.#heard)
      if (node === undefined || node === sender) othersMs = Math.max(othersMs, queuedMs + mark.queuedMs + mark.frameMs);
    return Math.min(maxDelayMs, Math.ceil(this.#pingMs(nowMs) + current(this.#largestFrame, nowMs) + othersMs));
  }

  /** Takes another node's mark. */
  receive(node: NodeName, mark: LinkMark): void {
    const atMs = this.#clock.now();
    const last = this.#heard.get(node);
    let queuedMs = 0;
    if (last !== undefined && mark.sentAtMs >= last.mark.sentAtMs)
      queuedMs = Math.max(0, last.queuedMs + (1 - drift) * (atMs - last.atMs) - (mark.sentAtMs - last.mark.sentAtMs));
    this.#heard.set(node, { mark, atMs, queuedMs });
    this.#scheduleTick();
  }

  /** Pings the server for a while. That is also due when a node falls silent, because a large frame may be arriving. */
  measure(): void {
    const nowMs = this.#clock.now();
    if (nowMs >= this.#activeUntilMs) this.#ping(nowMs);
    this.#activeUntilMs = nowMs + validMs;
    this.#scheduleTick();
  }

  close(): void {
    this.#isClosed = true;
    this.#held.close();
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /** Counts a batch. The clock is read only once in many batches. */
  #isBulk(way: "sent" | "received", bytes: number): boolean {
    const unmarked = this.#unmarked[way];
    unmarked.bytes += bytes;
    if (unmarked.bytes < markEveryBytes) return false;
    const nowMs = this.#clock.now();
    const isBulk = bytes >= markEveryBytes / 2 || nowMs - unmarked.atMs < (2 * markEveryBytes) / slowestBytesPerMs;
    unmarked.bytes = 0;
    unmarked.atMs = nowMs;
    return isBulk;
  }

  /** The marks of a receiver show its senders a queue on the way back, which their clients' requests can cause. */
  #receivedBulk(): void {
    const nowMs = this.#clock.now();
    if (nowMs >= this.#markingUntilMs) this.#sendMark(nowMs);
    this.#markingUntilMs = nowMs + fullForMs;
    this.measure();
  }

  #announce(bytes: number): void {
    const nowMs = this.#clock.now();
    const ms = Math.min(maxFrameMs, Math.ceil(bytes / slowestBytesPerMs));
    if (ms >= current(this.#largestFrame, nowMs)) this.#largestFrame = { ms, untilMs: nowMs + ms + validMs };
    this.#sendMark(nowMs, ms);
    // A mark behind the frame ends the wait for it, so a node that freezes later is not excused by it.
    if (ms > coveredMs) this.#clock.defer(() => void (this.#isClosed || this.#sendMark(this.#clock.now())));
    this.measure();
  }

  #sendMark(nowMs: number, frameMs = 0): void {
    const mark: LinkMark = {
      type: "linkMark",
      sentAtMs: Math.max(0, Math.floor(nowMs)),
      queuedMs: this.#ownQueueMs(nowMs),
      frameMs,
    };
    this.#inner.publish({ kind: "gossip" }, [mark]);
  }

  /** Returns the delay that this node has measured itself. Passing on the reports of others would feed them back. */
  #ownQueueMs(nowMs: number): number {
    let longestMs = 0;
    for (const { queuedMs } of this.#heard.values()) longestMs = Math.max(longestMs, queuedMs);
    return Math.min(maxDelayMs, Math.floor(longestMs + this.#pingMs(nowMs)));
  }

  /** A message that was sent between two pings can have waited as long as both together. */
  #pingMs(nowMs: number): number {
    const sinceMs = this.#pingSinceMs ?? nowMs;
    return current(this.#lastPing, sinceMs) + nowMs - sinceMs;
  }

  #ping(sinceMs: number): void {
    if (this.#pingSinceMs !== null || this.#isClosed) return;
    this.#pingSinceMs = sinceMs;
    const answered = (): void => {
      const nowMs = this.#clock.now();
      this.#pingSinceMs = null;
      this.#fastestPingMs = Math.min(this.#fastestPingMs, nowMs - sinceMs, coveredMs);
      const ms = nowMs - sinceMs - this.#fastestPingMs;
      if (ms >= current(this.#lastPing, nowMs)) this.#lastPing = { ms, untilMs: nowMs + validMs };
    };
    this.#inner.flush().then(answered, answered);
  }

  #scheduleTick(): void {
    if (!this.#isClosed) this.#timer ??= this.#clock.setTimer(() => this.#tick(), tickMs);
  }

  #tick(): void {
    const nowMs = this.#clock.now();
    for (const [node, { mark, atMs }] of this.#heard) {
      if (nowMs > atMs + mark.frameMs + validMs) this.#heard.delete(node);
      else if (mark.queuedMs > fullMs) this.#fullUntilMs = nowMs + fullForMs;
    }
    const queueMs = this.#ownQueueMs(nowMs);
    if (queueMs > fullMs) this.#fullUntilMs = nowMs + fullForMs;
    if (queueMs > coveredMs || nowMs < this.#markingUntilMs) this.#sendMark(nowMs);
    if (nowMs < this.#activeUntilMs || current(this.#lastPing, nowMs) > coveredMs) this.#ping(nowMs);
    const untilMs = Math.max(
      this.#activeUntilMs,
      this.#fullUntilMs,
      this.#markingUntilMs,
      this.#lastPing.untilMs,
      this.#largestFrame.untilMs,
    );
    this.#timer = null;
    if (nowMs < untilMs || this.#pingSinceMs !== null || this.#heard.size > 0) this.#scheduleTick();
  }
}

function current({ ms, untilMs }: Delay, nowMs: number): number {
  return nowMs < untilMs ? ms : 0;
}

function bytesOf(messages: readonly Message[]): number {
  let bytes = 0;
  for (const message of messages) bytes += messageBytes(message);
  return bytes;
}
