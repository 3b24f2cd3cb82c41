/**
 * Tells the own commands that wait in their handlers from those that wait in a full link. Only the latter may count
 * against a congestion window, or a few long polls would fill it.
 *
 * A probe shares the links with the commands, but no handler delays it. So a command that is much older than a probe's
 * round trip has reached its handlers. It leaves the window only once it is also overdue, because the results of
 * handlers that are merely slow will soon need the link. Only overdue calls cause probes.
 */
import type { NodeName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { Deadlines } from "../../rpc/timeouts/deadlines.ts";

const probeEveryMs = 250;
/** A call is overdue after twice the usual time of its command, but after this time at the latest. */
const maxDueMs = 2000;
/** A command and its results cross four links, each of which may take as long as a probe. */
const hops = 4;
/** A reply to an older probe is ignored, because it shows a full link. */
const maxOpenProbes = 8;

interface SentCall {
  readonly sent: { readonly node: NodeName; readonly atMs: number } | undefined;
}

export interface HandlerWaitPorts<Call> {
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  /** Sends a probe to all nodes, and returns its id. */
  probe(): number;
  /** Returns the calls whose place in a window is worth a probe. */
  suspects(): Call[];
  usualMs(call: Call): number;
  /** @param isUnusual whether the call has already taken twice the usual time. */
  waitsInHandler(call: Call, isUnusual: boolean): void;
}

export class HandlerWaits<Call extends SentCall> {
  readonly #ports: HandlerWaitPorts<Call>;
  readonly #probes: { readonly id: number; readonly atMs: number; readonly answeredBy: Set<NodeName> }[] = [];
  #isWatching = false;

  constructor(ports: HandlerWaitPorts<Call>) {
    this.#ports = ports;
  }

  /** Probes the nodes at intervals, until no suspect is left. */
  watch(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    const { clock, deadlines, probe, suspects } = this.#ports;
    deadlines.set(clock.now() + probeEveryMs, () => {
      this.#isWatching = false;
      const atMs = clock.now();
      const calls = suspects();
      if (calls.length > 0) this.watch();
      if (!calls.some((call) => this.#overdueMs(call) >= 0)) return;
      this.#probes.push({ id: probe(), atMs, answeredBy: new Set() });
      if (this.#probes.length > maxOpenProbes) this.#probes.shift();
    });
  }

  /** Records a reply to a probe. Half of the nodes must reply, because a command also needs its replicas' links. */
  answered(id: number, node: NodeName, nodeCount: number): void {
    const probe = this.#probes.find((one) => one.id === id);
    if (probe === undefined) return;
    probe.answeredBy.add(node);
    if (2 * probe.answeredBy.size < nodeCount) return;
    const { clock, suspects, usualMs, waitsInHandler } = this.#ports;
    const linksMs = hops * (clock.now() - probe.atMs);
    for (const call of suspects()) {
      if (call.sent === undefined || !probe.answeredBy.has(call.sent.node)) continue;
      if (this.#overdueMs(call) >= linksMs) waitsInHandler(call, clock.now() - call.sent.atMs > 2 * usualMs(call));
    }
  }

  #overdueMs(call: Call): number {
    const { clock, usualMs } = this.#ports;
    const dueMs = Math.max(probeEveryMs / 2, Math.min(maxDueMs, 2 * usualMs(call)));
    return clock.now() - (call.sent?.atMs ?? Infinity) - dueMs;
  }
}
