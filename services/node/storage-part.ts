/**
 * Opens and closes the node's store and its outbox, as a child of the node's supervisor. After a failed write, the
 * supervisor restarts this part and all later ones.
 */
import type { EnsembleId } from "#protocol/cluster/ensemble-id";
import { QuorateError } from "#common/errors";
import type { OpenReport } from "#protocol/ports";
import type { Identity } from "../cluster/identity/identity.ts";
import { hungDiskMessage } from "./disk-findings.ts";
import type { Metrics } from "../runtime/metrics.ts";
import { Outbox } from "../runtime/outbox.ts";
import { messageOf } from "#common/realms";
import { isRemembered, type SentFrames } from "../runtime/sent-frames.ts";
import type { Child } from "../runtime/supervision.ts";
import type { NodeDeps } from "./types.ts";

export interface StoragePartPorts {
  readonly identity: Identity;
  readonly metrics: Metrics;
  readonly sent: SentFrames;
  /** Returns the error that has ended the node for good, or null. */
  finalError(): QuorateError | null;
  /** Called when the outbox is ready. `isFirst` is false if the store has been open before in this boot. */
  opened(openedAtMs: number, isFirst: boolean): void;
  /** Called with an error of the opening that may be final. */
  startFailed(error: unknown): void;
  /** Called with the keys of damaged objects that the store has found in the background. */
  damaged(id: EnsembleId, keys: readonly string[]): void;
  crashed(error: unknown): void;
}

export class StoragePart {
  readonly child: Child = { name: "storage", start: () => this.#open(), stop: () => this.#close() };
  readonly #deps: NodeDeps;
  readonly #ports: StoragePartPorts;
  #outbox: Outbox | null = null;
  #report: OpenReport = { distrusted: new Map() };
  #hasOpened = false;
  #failure: string | null = null;

  constructor(deps: NodeDeps, ports: StoragePartPorts) {
    this.#deps = deps;
    this.#ports = ports;
  }

  /** The outbox, or null while the store is closed. */
  get outbox(): Outbox | null {
    return this.#outbox;
  }

  /** What the store found when it was last opened. */
  get report(): OpenReport {
    return this.#report;
  }

  /** The reason why the store is closed, from a failed write until it has opened again. */
  get failure(): string | null {
    return this.#failure;
  }

  /** Closes the outbox first, so that a failure that both the store and a commit report restarts the store once. */
  fail(error: unknown): void {
    if (this.#outbox === null) return;
    this.#outbox.close();
    this.#noteFailure(error);
    this.#ports.crashed(error);
  }

  async #open(): Promise<void> {
    const { storage, clock } = this.#deps;
    const { identity, metrics, sent, damaged } = this.#ports;
    let openedAtMs: number;
    try {
      this.#report = await storage.open({
        damaged,
        failed: (error) => this.fail(error),
      });
      openedAtMs = clock.now();
      await identity.begin(storage);
      // A node whose identity was rejected must not announce itself, because the rightful owner of its name could stop
      // in response.
      const refusal = this.#ports.finalError();
      if (refusal !== null) throw refusal;
    } catch (error) {
      // If the store has opened before, a CONFIG error is retried, because the disk may just be full, or unavailable
      // for some seconds.
      const mayPass = this.#hasOpened && error instanceof QuorateError && error.code === "CONFIG";
      if (!mayPass) this.#ports.startFailed(error);
      if (this.#hasOpened) this.#noteFailure(error);
      await this.#close();
      throw error;
    }
    this.#outbox = new Outbox({
      bus: identity.bus,
      clock,
      storage,
      metrics,
      onSent: (node, frame, frames, messages) => sent.add(node, frame, frames, messages.filter(isRemembered)),
      onHung: (ms) => this.#deps.log.write("warn", hungDiskMessage(this.#deps.name, ms)),
      onFailure: (error) => this.fail(error),
      onRefused: (channel, message, error) =>
        this.#deps.log.write("error", "the bus refused a message", {
          channel: channel.kind,
          type: message.type,
          error: String(error),
        }),
    });
    const isFirst = !this.#hasOpened;
    this.#hasOpened = true;
    this.#failure = null;
    this.#ports.opened(openedAtMs, isFirst);
  }

  async #close(): Promise<void> {
    this.#outbox?.close();
    this.#outbox = null;
    await this.#deps.storage.close().catch((error: unknown) => {
      this.#deps.log.write("error", "closing the store failed", { error: String(error) });
    });
  }

  #noteFailure(error: unknown): void {
    const cause = messageOf(error);
    this.#failure = `${this.#deps.name} cannot write to its disk: ${cause.slice(0, 400)}`;
  }
}
