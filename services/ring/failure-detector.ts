/**
 * Estimates which nodes of the ring are down. A node is down when the bus reports that it has no subscriber, or when it
 * misses several pings. Any message from it marks it as up again. The estimate is used only to choose fallback vnodes.
 *
 * Pings are sent only after a recent ring request, so a cluster that does not use the ring sends none.
 */
import type { NodeName } from "#protocol/identifiers";
import type { Clock, TimerHandle } from "#protocol/ports";
import type { Settings } from "#protocol/settings";

export interface FailureDetectorOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  settings(): Settings;
  /** Returns all nodes of the ring. */
  nodes(): readonly NodeName[];
  ping(node: NodeName): void;
}

/** A node counts as down after this many unanswered pings. */
const missedPings = 3;
/** Pings continue for this long after the last ring request. */
const interestMs = 30_000;

export class FailureDetector {
  readonly #options: FailureDetectorOptions;
  /**
   * The unanswered pings of each node. Counting pings instead of time means that a pause of this process adds at most
   * one.
   */
  readonly #missed = new Map<NodeName, number>();
  readonly #down = new Set<NodeName>();
  #interestedUntilMs = 0;
  #timer: TimerHandle | undefined;

  constructor(options: FailureDetectorOptions) {
    this.#options = options;
  }

  get down(): readonly NodeName[] {
    return [...this.#down];
  }

  /** Starts or extends the pinging. The ring calls this for each request. */
  needed(): void {
    const { clock } = this.#options;
    this.#interestedUntilMs = clock.now() + interestMs;
    if (this.#timer !== undefined) return;
    // Pinging resumes after a pause, so the counts of unanswered pings are outdated.
    this.#missed.clear();
    this.#tick();
  }

  noteContact(node: NodeName): void {
    this.#missed.delete(node);
    this.#down.delete(node);
  }

  gone(node: NodeName): void {
    if (node !== this.#options.self) this.#down.add(node);
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimer(this.#timer);
    this.#timer = undefined;
  }

  #others(): NodeName[] {
    const { nodes, self } = this.#options;
    return nodes().filter((node) => node !== self);
  }

  #tick(): void {
    const { clock, settings, ping } = this.#options;
    const now = clock.now();
    this.#timer = undefined;
    if (now >= this.#interestedUntilMs) return;
    const { ringPingMs } = settings();
    for (const node of this.#others()) {
      const missed = this.#missed.get(node) ?? 0;
      if (missed >= missedPings) this.#down.add(node);
      this.#missed.set(node, missed + 1);
      ping(node);
    }
    this.#timer = clock.setTimer(() => this.#tick(), ringPingMs);
  }
}
