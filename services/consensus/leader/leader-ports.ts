/** What a leader's data plane needs from its peer. */
import type { EnsembleName, PeerId } from "#machines/protocol/identifiers";
import type { StoredObject } from "#machines/protocol/object";
import type { Clock } from "#machines/protocol/ports";
import type { Views } from "#machines/protocol/fact";
import type { Settings } from "#machines/protocol/settings";
import type { PeerObjects } from "../objects.ts";
import type { ByteBudget } from "../../runtime/byte-budget.ts";
import type { Outbox } from "../../runtime/outbox.ts";
import type { Lease } from "../lease/lease.ts";
import type { ModifierTable } from "./modifiers.ts";
import type { PageCache } from "../../features/lists/page-cache.ts";
import type { Tombstone } from "./reaper.ts";

export interface LeaderPorts {
  readonly self: PeerId;
  readonly epoch: number;
  /** The last epoch before this one in which a quorum can have stored a write. */
  readonly previousEpoch: number;
  readonly pages: PageCache;
  /** Shared by all leaders of the node. */
  readonly budget: ByteBudget;
  /** The number of the write after which another epoch has to begin; `lastSeq` of ballots unless given. */
  readonly lastSeq?: number;
  /** In force when it begins. */
  readonly views: Views;
  readonly clock: Clock;
  readonly lease: Lease;
  readonly objects: PeerObjects;
  readonly modifiers: ModifierTable;
  settings(): Settings;
  /** The settings with the timeouts that apply now (services/consensus/timeouts.ts). It costs more than `settings`. */
  timeouts(): Settings;
  /**
   * Whether a member has taken the views in force, in this epoch. Nothing is replicated to one that has not: should it lose
   * its data, it must know whom to fetch from what it acknowledged.
   */
  knowsViews(peer: PeerId): boolean;
  nextReq(): number;
  /** Runs code for this peer. An error in it stops this peer only. */
  guard(run: () => void): void;
  /** Leaves before this leader's own disk has it: see Outbox.sendEarly. */
  sendPut(to: PeerId, req: number, object: StoredObject): void;
  sendCheck(to: PeerId, req: number): void;
  sendFetch(to: PeerId, req: number, key: string): void;
  whenDurable(callback: () => void): void;
  /** Most bytes of values in one answer. */
  maxReplyBytes(): number;
  /** Id of the open write batch. Writes with equal ids are fsynced together. */
  currentBatchId(): number;
  higherEpochSeen(epoch: number): void;
  leaseLost(): void;
  /** One view, no change pending, synced: what reaping needs (PROTOCOL R10). */
  isSettled(): boolean;
  /** Every member holds exactly this leader's objects of earlier epochs (PROTOCOL R17). */
  isCopiedByAll(): boolean;
  sendReapCheck(to: PeerId, req: number, tombstones: readonly Tombstone[]): void;
  sendReap(to: PeerId, tombstones: readonly Tombstone[]): void;
  reaped(count: number): void;
  /** The tree does not say what a key holds: this peer cannot lead on. */
  treeDamaged(reason: string): void;
  /** The leader's own copy of a key is damaged, and is about to be fetched from others. */
  objectDamaged(key: string, what: string): void;
  /** It was fetched. */
  repaired?(): void;
}

/** The ports that send messages to the other members. */
export function leaderMessages(
  outbox: Outbox,
  ensemble: EnsembleName,
  from: PeerId,
  epoch: number,
): Pick<LeaderPorts, keyof LeaderPorts & `send${string}`> {
  return {
    sendPut: (to, req, object) => outbox.sendEarly({ type: "put", ensemble, from, to, req, epoch, object }),
    sendCheck: (to, req) => outbox.send({ type: "checkEpoch", ensemble, from, to, req, epoch }),
    sendFetch: (to, req, key) => outbox.send({ type: "fetch", ensemble, from, to, req, epoch, keys: [key] }),
    sendReapCheck: (to, req, tombstones) =>
      outbox.send({ type: "reapCheck", ensemble, from, to, req, epoch, tombstones }),
    sendReap: (to, tombstones) => outbox.send({ type: "reap", ensemble, from, to, epoch, tombstones }),
  };
}
