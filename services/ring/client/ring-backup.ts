/**
 * The two calls that `quorate backup` and `quorate restore` need beyond the public ones: reading a node's entries, and
 * writing with a given stamp. The list of a bucket's keys reads with the same scans.
 */
import { QuorateError } from "#common/errors";
import type { NodeName } from "#protocol/identifiers";
import type { Batch, Channel } from "#protocol/ports";
import type { QuorateClient } from "../../types/public-types.ts";
import type { RingPage, RingScan } from "#protocol/ring/ring-transfer";
import { closed } from "../../rpc/call-errors.ts";
import { PendingCalls } from "../../rpc/pending-calls.ts";
import type { RingCommand, RingRequestPorts, RingRequests, RingResult } from "./ring-requests.ts";

type ScanQuestion = Omit<RingScan, "type" | "id">;

interface PendingScan {
  readonly node: NodeName;
  readonly isOfKeys: boolean;
  frame?: number;
}

const cancelled = (): QuorateError => new QuorateError("CANCELLED", "the list of the ring's keys was cancelled");

const byRing = new WeakMap<QuorateClient["ring"], RingBackupCalls>();

export class RingBackupCalls {
  readonly #ports: RingRequestPorts;
  readonly #requests: RingRequests;
  readonly #scans = new PendingCalls<PendingScan, RingPage | null>();
  #isClosed = false;

  constructor(ports: RingRequestPorts, requests: RingRequests) {
    this.#ports = ports;
    this.#requests = requests;
  }

  /** Lets `of` find these calls for the client, and for a wrapper that spreads it. */
  attachTo(client: QuorateClient): void {
    byRing.set(client.ring, this);
  }

  /** Returns undefined for an object that `connect` has not made. */
  static of(client: QuorateClient): RingBackupCalls | undefined {
    return byRing.get(client.ring);
  }

  /** Resolves with null if the node does not answer in time. */
  scan(node: NodeName, range: number, after: string, timeoutMs: number): Promise<RingPage | null> {
    return this.#scan(node, { range, after }, timeoutMs);
  }

  /**
   * Like `scan`, but also resolves with null at once if the node is not on the bus.
   * @throws (rejects) like `throwIfEnded`.
   */
  async scanKeys(
    node: NodeName,
    question: ScanQuestion,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<RingPage | null> {
    this.throwIfEnded(signal);
    const refusal = this.#ports.refusal();
    if (refusal !== null) throw refusal;
    return this.#scan(node, question, timeoutMs, signal);
  }

  /** @throws QuorateError CLOSED, CANCELLED. */
  throwIfEnded(signal: AbortSignal | undefined): void {
    if (this.#isClosed) throw closed();
    if (signal?.aborted === true) throw cancelled();
  }

  undelivered(channel: Channel, frame: number): void {
    if (channel.kind !== "client") return;
    for (const [id, scan] of this.#scans.entries())
      if (scan.isOfKeys && scan.node === channel.node && scan.frame === frame) this.#scans.resolve(id, null);
  }

  /** A backup ends by its own signal. */
  close(): void {
    this.#isClosed = true;
    this.#scans.rejectAll(closed(), ({ isOfKeys }) => isOfKeys);
  }

  #scan(node: NodeName, question: ScanQuestion, timeoutMs: number, signal?: AbortSignal): Promise<RingPage | null> {
    const { bus, clock, deadlines } = this.#ports;
    const scan: PendingScan = { node, isOfKeys: question.keys !== undefined };
    return this.#scans.start(scan, (id) => {
      this.#scans.setDeadline(id, deadlines, clock.now() + timeoutMs, () => this.#scans.resolve(id, null));
      this.#scans.rejectOnAbort(id, signal, cancelled);
      scan.frame = bus.publish({ kind: "client", node }, [{ type: "ringScan", id, ...question }]).frame;
    });
  }

  request(command: RingCommand, timeoutMs: number): Promise<RingResult> {
    const deadlineMs = this.#ports.clock.now() + timeoutMs;
    return this.#requests.request(command, () => deadlineMs);
  }

  receive({ sender }: Batch, page: RingPage): void {
    if (this.#scans.get(page.id)?.node === sender) this.#scans.resolve(page.id, page);
  }
}
