/**
 * Sends the requests of an exchange chart, which names all pages or keys that it wants and accepts a reply with only some
 * of them. Each request is cut to the congestion window. A reply must fit into a frame, so a large fetch travels as several
 * requests, whose replies are merged. Unanswered requests are sent again, until the chart gives up.
 */
import type { ExchangeAsk } from "#machines/exchange/types";
import type { PeerId } from "#protocol/identifiers";
import type { ReplyBody } from "#protocol/messages";
import type { Clock, TimerHandle } from "#protocol/ports";
import { betweenNodesMs, CongestionWindow, firstBytes } from "../../runtime/congestion-window.ts";
import { innerPageBytes, objectBytes, segmentBytes } from "./reply-bytes.ts";

const maxParts = 8;
/** The ids of the parts of a fetch are this far apart, which keeps them within their exchange's range. */
const partReqs = 2 ** 21;
/** The size of a full inner page, which is assumed until a level's first reply. */
const firstPageBytes = 266;
/** A reply of this size passes a link of 4 Mbit/s within the delay that the timeouts allow for. */
const harmlessBytes = 32 * 1024;

export interface ExchangeRequestPorts {
  readonly clock: Clock;
  resendMs(): number;
  maxReplyBytes(): number;
  /** Whether the node measures no queue in its links (PROTOCOL R30). */
  readonly isLinkClear?: (() => boolean) | undefined;
  send(ask: ExchangeAsk): void;
}

type Objects = Extract<ReplyBody, { kind: "objects" }>;

interface OpenRequest {
  readonly whole: ExchangeAsk;
  readonly sentAtMs: number;
  /** The unanswered parts, with the members that have not replied. */
  parts: readonly ExchangeAsk[];
  readonly replies: Objects[];
}

export class ExchangeRequests {
  readonly #ports: ExchangeRequestPorts;
  #window = new CongestionWindow();
  /** The mean size of a page in the last reply, by level. */
  readonly #pageBytes = new Map<number, number>();
  /** The mean size of a value in the last reply. */
  #valueBytes = 0;
  #open: OpenRequest | null = null;
  #timer: TimerHandle | null = null;

  constructor(ports: ExchangeRequestPorts) {
    this.#ports = ports;
  }

  ask(whole: ExchangeAsk): void {
    this.close();
    // The partner of another exchange may be behind another link.
    if (whole.ask.type === "exchange") this.#window = new CongestionWindow(this.#window.bytes);
    const parts = this.#cut(whole.ask).map((ask, index) => ({ ...whole, req: whole.req + index * partReqs, ask }));
    this.#open = { whole, sentAtMs: this.#ports.clock.now(), parts, replies: [] };
    this.#send(this.#open);
  }

  /** @returns the reply for the chart, or null if this one is a duplicate or other parts are still missing. */
  reply(from: PeerId, req: number, body: ReplyBody): { readonly req: number; readonly body: ReplyBody } | null {
    const open = this.#open;
    const part = open?.parts.find((one) => one.req === req && one.to.includes(from));
    if (open === null || part === undefined) return null;
    const rest = { ...part, to: part.to.filter((peer) => peer !== from) };
    open.parts = open.parts.map((one) => (one === part ? rest : one)).filter(({ to }) => to.length > 0);
    let merged = body;
    // A refused or untrusted part goes to the chart as it is, and fails the whole fetch.
    if (body.kind === "objects" && body.trusted) {
      open.replies.push(body);
      if (open.parts.length > 0) return null;
      const objects = open.replies.flatMap((reply) => reply.objects);
      merged = { ...body, objects, missing: open.replies.flatMap((reply) => reply.missing) };
    }
    if (open.parts.length === 0) this.close();
    const bytes = this.#measure(part, merged);
    if (bytes > 0) this.#resize(bytes, this.#ports.clock.now() - open.sentAtMs);
    return { req: open.whole.req, body: merged };
  }

  /** Stops waiting for the open request. */
  close(): void {
    const open = this.#open;
    if (open === null) return;
    if (open.parts.length > 0 && open.whole.ask.type !== "exchange") this.#window.unanswered(this.#window.bytes);
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#timer = null;
    this.#open = null;
  }

  /**
   * Sizes the window by a reply. A slow disk delays replies of any size, so a small one may take longer, and only a queue
   * in a link justifies a tiny window. Otherwise each key would cost a round trip and several fsyncs.
   */
  #resize(bytes: number, durationMs: number): void {
    const window = this.#window;
    const leastBytes = this.#ports.isLinkClear?.() === true ? Math.min(harmlessBytes, 2 * window.bytes) : 0;
    window.replied({ bytes, flightBytes: bytes }, durationMs, (bytes > firstBytes ? 1 : 3) * betweenNodesMs);
    window.bytes = Math.max(window.bytes, leastBytes);
  }

  #send(open: OpenRequest): void {
    const { clock, send, resendMs } = this.#ports;
    for (const part of open.parts) send(part);
    this.#timer = clock.setTimer(() => this.#send(open), resendMs());
  }

  #cut(ask: ExchangeAsk["ask"]): ExchangeAsk["ask"][] {
    if (ask.type === "exchange") return [ask];
    if (ask.type === "fetch") return this.#cutKeys(ask.keys).map((keys) => ({ ...ask, keys }));
    const bytes = Math.min(this.#window.bytes, this.#ports.maxReplyBytes());
    const count = Math.floor(bytes / (this.#pageBytes.get(ask.level) ?? firstPageBytes));
    return [{ ...ask, indices: ask.indices.slice(0, Math.max(1, count)) }];
  }

  #cutKeys(keys: readonly string[]): string[][] {
    const parts: string[][] = [];
    let windowLeft = this.#window.bytes;
    let partLeft = 0;
    for (const key of keys) {
      const bytes = objectBytes(key, this.#valueBytes);
      if (bytes > windowLeft && parts.length > 0) break;
      if (bytes > partLeft) {
        if (parts.length === maxParts) break;
        parts.push([]);
        partLeft = this.#ports.maxReplyBytes();
      }
      parts.at(-1)?.push(key);
      partLeft -= bytes;
      windowLeft -= bytes;
    }
    return parts;
  }

  /** Updates the mean sizes. @returns the size of the reply. */
  #measure({ ask }: ExchangeAsk, body: ReplyBody): number {
    if (body.kind === "objects") {
      const valueBytes = sumOf(body.objects, ({ value }) => value?.length ?? 0);
      this.#valueBytes = Math.floor(valueBytes / Math.max(1, body.objects.length));
      return valueBytes + sumOf(body.objects, ({ key }) => objectBytes(key, 0));
    }
    if (ask.type !== "tree" || (body.kind !== "pages" && body.kind !== "segments")) return 0;
    const bytes = body.kind === "pages" ? sumOf(body.pages, innerPageBytes) : sumOf(body.pages, segmentBytes);
    if (bytes > 0) this.#pageBytes.set(ask.level, bytes / body.pages.length);
    return bytes;
  }
}

function sumOf<T>(items: readonly T[], sizeOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + sizeOf(item), 0);
}
