/** What a peer's host is given: its ports, and what it begins from. */
import type { View } from "#machines/protocol/fact";
import type { EnsembleName, PeerId } from "#machines/protocol/identifiers";
import type { Clock, Log, Storage } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import type { ModifierTable } from "./leader/modifiers.ts";
import type { PageCache } from "../features/lists/page-cache.ts";
import type { NodeHeartbeats } from "./heartbeats/node-heartbeats.ts";
import type { ByteBudget } from "../runtime/byte-budget.ts";
import type { Metrics } from "../runtime/metrics.ts";
import type { Outbox } from "../runtime/outbox.ts";
import type { Pacer } from "../runtime/pacer.ts";
import type { Tracer } from "../runtime/tracer.ts";
import type { ElectionQueue } from "./election-queue.ts";
import type { Timeouts } from "./timeouts.ts";

export interface PeerHostOptions {
  readonly ensemble: EnsembleName;
  readonly self: PeerId;
  readonly members: View;
  /** What the first members promise nobody before they have met a leader; 0 unless given. */
  readonly firstEpoch?: number;
  readonly clock: Clock;
  readonly outbox: Outbox;
  readonly liveness: NodeHeartbeats;
  readonly elections: ElectionQueue;
  readonly timeouts: Timeouts;
  readonly pages: PageCache;
  readonly budget: ByteBudget;
  /** Runs the work of key indexes that nobody waits for. */
  readonly background?: Pacer<() => void>;
  readonly storage: Storage;
  readonly tracer: Tracer;
  readonly log: Log;
  readonly metrics: Pick<Metrics, "elections" | "damages" | "repairs" | "quorumRounds">;
  /** The store found damage or a lost tail: whatever the record says, this peer's objects are not to be trusted. */
  readonly distrusted: string | null;
  /** An operator has just declared this peer's data the truth: it checks the data, and stays trusted. */
  readonly isRecovered?: boolean;
  /** Request ids count up from here; the host uses 2^44 of them. */
  readonly firstReq: number;
  readonly seed: number;
  maxReplyBytes(): number;
  /** What `modify` requests may name. */
  readonly modifiers: ModifierTable;
  /** Whether all members know this feature: machines/protocol/features.ts. */
  uses(feature: string): boolean;
  settings(): Settings;
  crashed(error: unknown): void;
  /** The peer's state, leader, epoch or readiness changed. */
  changed(): void;
  /** The peer has learned that it is a member no more, and has stopped. Its record stays: it must not forget its promises. */
  removed(): void;
}
