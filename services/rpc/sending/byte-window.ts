/**
 * Limits the bytes that a client has in flight to each node. A leader's heartbeats share one NATS connection with the values, so a burst of large
 * values would delay the heartbeats until the followers elect another leader.
 *
 * The limit falls when requests come too late, and rises again with successes. Otherwise many clients could fill the
 * link to a leader with requests that expire on their way, and with that delay its followers' acknowledgements too.
 *
 * A small request, such as the renewal of a session, overtakes the waiting requests, unless one of them has the same key.
 * A crowd of small requests can fill a link too, so they count like large ones once some of them have timed out.
 */
import type { NodeName } from "#machines/protocol/identifiers";
import { operations } from "#machines/protocol/operations/operations";
import type { ClientOperation } from "./operation.ts";

/** A request is sent if fewer bytes than this are already in flight. Its own size is not checked, so even a larger value can be sent. */
export const maxInFlightBytes = 4 * 1024 * 1024;
/** Requests of up to this size usually count only against `maxInFlight` (requests.ts). */
export const smallBytes = 1024;

/** Small requests count after one of this many open ones has timed out. The limit then starts at `crowdedLimitBytes`. */
const crowd = 64;
const crowdedLimitBytes = 32 * 1024;
/** Small requests stop counting after this many prompt responses in a row, during which no request has waited. */
const calmResponses = 256;
const smallOverheadBytes = 128;

/** A request that succeeds within this time has met no long queue. */
const promptMs = 500;

/** Estimates the size of the next read's response. The estimate rises to a larger response at once, and decays by 1/8 with each smaller one. */
export function nextReadBytes(expectedBytes: number, receivedBytes: number): number {
  return Math.max(receivedBytes, Math.floor((7 * expectedBytes) / 8));
}

interface NodeWindow {
  inFlightBytes: number;
  /** The limit that applies now. It is above 0, so one request can always be sent. */
  limitBytes: number;
  /** The size that the next read is expected to return. */
  readBytes: number;
  /** Small requests count while this is above 0. It is the number of prompt responses that will end that. */
  crowdedFor: number;
  readonly waiting: Set<ClientOperation>;
}

export class ByteWindow {
  readonly #nodes = new Map<NodeName, NodeWindow>();
  /** The number of waiting operations for each key. Equal keys of different ensembles share a count. */
  readonly #waitingKeys = new Map<string, number>();

  get hasWaiting(): boolean {
    return this.#waitingKeys.size > 0;
  }

  /**
   * Queues the operation if the node's window is full or others are queued before it. `takeAdmitted` yields it later.
   * @returns whether the operation was queued.
   */
  holdBack(node: NodeName, operation: ClientOperation): boolean {
    const { key } = operation.command;
    const before = this.hasWaiting ? (this.#waitingKeys.get(key) ?? 0) : 0;
    if (before === 0 && this.#costOf(node, operation) === 0) return false;
    const window = this.#windowOf(node);
    if (window.waiting.size === 0 && window.inFlightBytes < window.limitBytes) return false;
    window.waiting.add(operation);
    this.#waitingKeys.set(key, before + 1);
    return true;
  }

  /**
   * Yields each node's waiting operations in order while the node is below its limit. The caller must call `charge` for each operation before it
   * takes the next.
   */
  *takeAdmitted(): Generator<ClientOperation> {
    for (const window of this.#nodes.values()) {
      for (const operation of window.waiting) {
        if (window.inFlightBytes >= window.limitBytes) break;
        window.waiting.delete(operation);
        const { key } = operation.command;
        const left = (this.#waitingKeys.get(key) ?? 0) - 1;
        if (left > 0) this.#waitingKeys.set(key, left);
        else this.#waitingKeys.delete(key);
        yield operation;
      }
    }
  }

  /** Adds a request that is being sent to the node's in-flight bytes. @returns the bytes to pass to `release` when the request has ended. */
  charge(node: NodeName, operation: ClientOperation): number {
    const bytes = this.#costOf(node, operation);
    if (bytes > 0) this.#windowOf(node).inFlightBytes += bytes;
    return bytes;
  }

  release(node: NodeName, bytes: number): void {
    if (bytes > 0) this.#windowOf(node).inFlightBytes -= bytes;
  }

  /** Records that a request with these charged bytes has timed out, or was refused because of overload. */
  tooLate(node: NodeName, bytes: number): void {
    if (bytes === 0) return;
    const window = this.#windowOf(node);
    window.limitBytes = Math.max(1, Math.min(window.limitBytes, window.inFlightBytes) - bytes);
  }

  /** Records that a request got no response in time, while `openCount` requests were in flight. */
  timedOut(node: NodeName, bytes: number, openCount: number): void {
    this.tooLate(node, bytes);
    if (bytes > 0 || openCount < crowd) return;
    const window = this.#windowOf(node);
    if (window.crowdedFor === 0) window.limitBytes = Math.min(window.limitBytes, crowdedLimitBytes);
    window.crowdedFor = calmResponses;
  }

  /** Prompt responses double the limit with each round trip, and slow ones raise it by an eighth. */
  succeeded(node: NodeName, bytes: number, durationMs: number): void {
    const window = this.#windowOf(node);
    window.limitBytes = Math.min(maxInFlightBytes, window.limitBytes + (durationMs < promptMs ? bytes : bytes / 8));
    if (window.crowdedFor > 0)
      window.crowdedFor = durationMs < promptMs && window.waiting.size === 0 ? window.crowdedFor - 1 : calmResponses;
  }

  /** Updates the expected size of reads with the size of a value that a response has carried. */
  received(node: NodeName, bytes: number): void {
    const window = bytes > smallBytes ? this.#windowOf(node) : this.#nodes.get(node);
    if (window !== undefined) window.readBytes = nextReadBytes(window.readBytes, bytes);
  }

  #costOf(node: NodeName, { command: { op, value } }: ClientOperation): number {
    const { throttledBy, waitsForBudget } = operations[op];
    if (throttledBy === "none") return 0;
    const window = this.#nodes.get(node);
    const bytes = throttledBy === "response" ? (window?.readBytes ?? 0) : (value?.length ?? 0);
    if (bytes > smallBytes) return bytes;
    if (window === undefined || window.crowdedFor === 0) return 0;
    // Locks and watches still overtake, because they would expire in the queue.
    return waitsForBudget || throttledBy === "response" ? bytes + smallOverheadBytes : 0;
  }

  #windowOf(node: NodeName): NodeWindow {
    let window = this.#nodes.get(node);
    if (window === undefined) {
      window = { inFlightBytes: 0, limitBytes: maxInFlightBytes, readBytes: 0, crowdedFor: 0, waiting: new Set() };
      this.#nodes.set(node, window);
    }
    return window;
  }
}
