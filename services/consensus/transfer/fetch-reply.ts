/**
 * Answers another member's fetch. A cold disk allows only a few reads in one turn, so a reply may take several turns.
 * Replying after the first one would cost the requester a round trip for each few objects.
 */
import type { StoredObject } from "#protocol/consensus/object";
import type { Fetch } from "#protocol/messages";
import type { FollowerPorts } from "../follower.ts";
import { rejectFetchReason } from "../gate.ts";
import { placeholderOf } from "../placeholder.ts";
import { objectBytes } from "./reply-bytes.ts";

/** No turn begins after this time, which stays below the delay at which the requester shrinks its window. */
const maxCollectMs = 200;
/** The requester repeats a fetch after a quarter of the exchange's timeout, so the reply must come well before that. */
const timeoutShare = 1 / 8;

/**
 * Replies with as many of the requested objects as fit into the reply and its time. The requester fetches the rest with
 * another request. A lost object is sent as a placeholder (PROTOCOL R26).
 */
export function answerFetch(ports: FollowerPorts, message: Fetch): void {
  new FetchReply(ports, message).collect();
}

class FetchReply {
  readonly #ports: FollowerPorts;
  readonly #message: Fetch;
  readonly #untilMs: number;
  readonly #objects: StoredObject[] = [];
  readonly #missing: string[] = [];
  readonly #damaged = new Map<string, string>();
  #next = 0;
  #bytes = 0;
  #isFull = false;
  #isTrusted = true;

  constructor(ports: FollowerPorts, message: Fetch) {
    this.#ports = ports;
    this.#message = message;
    this.#untilMs = ports.clock.now() + Math.min(maxCollectMs, timeoutShare * ports.exchangeTimeoutMs());
  }

  /** Runs one turn. Between two turns, this peer may lose its trust or promise another epoch. */
  collect(): void {
    const ports = this.#ports;
    const { from, req, epoch, keys } = this.#message;
    const gate = ports.gate();
    const refusal = rejectFetchReason(gate, epoch);
    if (refusal !== null) return ports.reply(from, req, { kind: "nack", reason: refusal });
    this.#isTrusted &&= gate.trusted;
    for (; this.#next < keys.length; this.#next += 1) {
      if (!this.#isFull && this.#bytes > 0 && ports.objects.pacing.isOverdrawn) {
        if (this.#damaged.size === 0 && ports.clock.now() < this.#untilMs)
          return void ports.clock.setTimer(() => this.collect(), 1);
        this.#isFull = true;
      }
      this.#add(keys[this.#next] as string);
    }
    ports.reply(from, req, {
      kind: "objects",
      trusted: this.#isTrusted,
      objects: this.#objects,
      missing: this.#missing,
    });
    // Each damaged key needs a repair, or every exchange with this peer would keep failing on it (PROTOCOL P9).
    for (const [key, what] of this.#damaged) ports.damagedKey(key, what);
    return undefined;
  }

  #add(key: string): void {
    const ports = this.#ports;
    if (this.#isFull && ports.objects.leaf(key).kind === "found") return;
    const result = ports.objects.read(key);
    const size = objectBytes(key, result.kind === "found" ? (result.object.value?.length ?? 0) : 0);
    if (this.#bytes > 0 && this.#bytes + size > ports.maxReplyBytes()) {
      this.#isFull = true;
      return;
    }
    this.#bytes += size;
    const leaf = result.kind === "damaged" && ports.isLost?.(key) === true ? ports.objects.leaf(key) : null;
    if (result.kind === "found") this.#objects.push(result.object);
    else if (leaf?.kind === "found") this.#objects.push(placeholderOf(leaf.entry));
    else this.#missing.push(key);
    if (result.kind === "damaged") this.#damaged.set(key, result.what);
  }
}
