/**
 * What one leader of the root ensemble knows of the nodes' liveness. It costs no message, because every node gossips to
 * that leader in each interval. A new leader starts with a new watch, and so counts `replaceAfterMs` again (M3).
 */
import type { NodeCondition } from "#protocol/cluster/planner";
import type { NodeName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { Settings } from "#protocol/settings";

interface Contact {
  heardAtMs: number;
  upSinceMs: number;
  /** Empty until the node has gossiped. */
  boot: string;
  /** How often the node has failed without a long run in between. */
  failures: number;
  /** Whether the node has said that it is short of disk space. */
  isShort: boolean;
}

/** A node is down after this many gossip intervals without a message. */
const silentIntervals = 3;
/** A node is steady after this many gossip intervals. Each repeated failure doubles that, up to `replaceAfterMs` (M6). */
const steadyIntervals = 5;

export class NodeWatch {
  readonly #clock: Clock;
  readonly #settings: () => Settings;
  readonly #contacts = new Map<NodeName, Contact>();

  constructor(clock: Clock, settings: () => Settings) {
    this.#clock = clock;
    this.#settings = settings;
  }

  heard(node: NodeName, boot?: string, isShort?: boolean): void {
    const contact = this.#contactOf(node);
    const hasRestarted = boot !== undefined && contact.boot !== "" && boot !== contact.boot;
    if (hasRestarted || this.#isSilent(contact)) this.failed(node);
    contact.heardAtMs = this.#clock.now();
    contact.boot = boot ?? contact.boot;
    contact.isShort = isShort ?? contact.isShort;
  }

  isShort(node: NodeName): boolean {
    const contact = this.#contactOf(node);
    return contact.isShort && !this.#isSilent(contact);
  }

  /** Makes a node wait again until it is steady, because it was away or a move to it has failed. */
  failed(node: NodeName): void {
    const contact = this.#contactOf(node);
    const hadLongRun = contact.heardAtMs - contact.upSinceMs >= this.#settings().replaceAfterMs;
    contact.failures = hadLongRun ? 1 : contact.failures + 1;
    contact.upSinceMs = this.#clock.now();
  }

  conditionOf(node: NodeName): NodeCondition {
    const contact = this.#contactOf(node);
    if (this.#isSilent(contact)) return this.msUntilLost(node) === 0 ? "lost" : "down";
    const { gossipMs, replaceAfterMs } = this.#settings();
    const leastMs = steadyIntervals * gossipMs;
    const steadyMs = Math.max(leastMs, Math.min(replaceAfterMs, leastMs * 2 ** (contact.failures - 1)));
    return contact.heardAtMs - contact.upSinceMs >= steadyMs ? "steady" : "ready";
  }

  msUntilLost(node: NodeName): number {
    return Math.max(0, this.#contactOf(node).heardAtMs + this.#settings().replaceAfterMs - this.#clock.now());
  }

  /** Forgets all other nodes, so that a removed node's name starts without a past. */
  keep(nodes: readonly NodeName[]): void {
    for (const node of this.#contacts.keys()) if (!nodes.includes(node)) this.#contacts.delete(node);
  }

  #isSilent({ heardAtMs }: Contact): boolean {
    return this.#clock.now() - heardAtMs > silentIntervals * this.#settings().gossipMs;
  }

  #contactOf(node: NodeName): Contact {
    const nowMs = this.#clock.now();
    const contact = this.#contacts.get(node) ?? {
      heardAtMs: nowMs,
      upSinceMs: nowMs,
      boot: "",
      failures: 0,
      isShort: false,
    };
    this.#contacts.set(node, contact);
    return contact;
  }
}
