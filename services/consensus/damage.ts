/** Tracks the known corruption in one peer's data. Damaged objects are fetched from other members. */
import type { PeerEvent } from "#machines/peer/types";
import type { Clock, Log, TimerHandle } from "#protocol/ports";
import { internalGet } from "./leader/operation.ts";
import type { KvLeader } from "./leader/leader.ts";
import type { Metrics } from "../runtime/metrics.ts";
import type { PeerObjects } from "./objects.ts";

export interface PeerDamagePorts {
  readonly label: string;
  readonly clock: Clock;
  readonly objects: PeerObjects;
  readonly log: Log;
  readonly metrics: Pick<Metrics, "damages" | "repairs">;
  /** Returns the leader's data plane while this peer serves clients, and otherwise null. */
  leader(): KvLeader | null;
  /** Whether the ensemble has another member, which may hold a sound copy. */
  hasOtherMembers(): boolean;
  /** Whether this peer follows a leader, and runs no exchange. */
  isIdleFollower(): boolean;
  fetchTimeoutMs(): number;
  send(event: PeerEvent): void;
  /** Called when the set of damaged keys has changed outside a step of the chart. */
  changed(): void;
}

/** After each failed fetch of a damaged object, a leader doubles its retry delay, within these bounds. */
const minRetryMs = 1000;
const maxRetryMs = 30_000;
const maxLoggedKeys = 100;

export class PeerDamage {
  /** The keys that are in the tree, but whose objects fail their checksums. A follower's exchange fetches them, and removes them from this set. */
  readonly keys = new Set<string>();
  readonly #ports: PeerDamagePorts;
  /** The timer for a leader's next fetch; null while a fetch runs, or none is needed. */
  #timer: TimerHandle | null = null;
  #recheckTimer: TimerHandle | null = null;
  #rechecks = 0;
  #isFetching = false;
  #retryMs = minRetryMs;

  constructor(ports: PeerDamagePorts) {
    this.#ports = ports;
  }

  /** Whether there are damaged objects, and another member that could supply them. */
  get isRepairing(): boolean {
    return this.keys.size > 0 && this.#ports.hasOtherMembers();
  }

  /** Records the keys of the damaged objects that a full verification has found. */
  verified(found: readonly string[]): void {
    const { log, metrics, objects, label: peer } = this.#ports;
    const keys = found.filter((key) => objects.rebuildTombstone(key) === null);
    const fields = {
      peer,
      damagedObjects: keys.length,
      ...(keys.length > 0 && { keys: keys.slice(0, maxLoggedKeys) }),
    };
    log.write(keys.length === 0 ? "info" : "warn", "checked the data of a peer", fields);
    metrics.damages += keys.length;
    for (const key of keys) this.keys.add(key);
  }

  /** Reports that the store has failed to read the tree. The peer verifies all its data before it takes part again. */
  foundInTree(reason: string): void {
    this.#count(reason);
    this.#ports.send({ type: "treeCorrupted", reason });
  }

  /**
   * Reports a damaged object that another member has requested. A leader fetches it without stepping down (PROTOCOL P11); a follower fetches it from
   * its leader.
   */
  foundByReplica(key: string, what: string): void {
    const leader = this.#ports.leader();
    if (leader !== null) return leader.repairKey(key);
    // An exchange has already been told of this key. A restart for each of the leader's fetches would keep it from ever completing.
    if (this.keys.has(key)) return undefined;
    this.foundByRead(key, what);
    return this.#ports.send({ type: "objectsDamaged" });
  }

  /** Records the keys that a scrub or a compaction has found. A leader fetches their objects from the other members, and a follower from its leader. */
  foundByStore(found: readonly string[]): void {
    const { log, metrics, objects, label: peer } = this.#ports;
    const keys = found.filter((key) => !this.keys.has(key) && objects.rebuildTombstone(key) === null);
    if (keys.length === 0) return;
    metrics.damages += keys.length;
    log.write("warn", "damage found", { peer, damagedObjects: keys.length, keys: keys.slice(0, maxLoggedKeys) });
    for (const key of keys) this.keys.add(key);
    this.schedule();
    this.#ports.changed();
    if (this.#ports.leader() === null) this.#ports.send({ type: "objectsDamaged" });
  }

  foundByRead(key: string, what: string): void {
    this.#count(`object ${JSON.stringify(key)}: ${what}`);
    this.keys.add(key);
    this.schedule();
    this.#ports.changed();
  }

  /** Reports a damaged tombstone that needed no other member's copy. A known one stays in `keys` until its next check. */
  rebuilt(key: string): void {
    if (!this.keys.has(key)) this.#count(`object ${JSON.stringify(key)}: a tombstone, which the tree has restored`);
    this.#ports.metrics.repairs += 1;
  }

  /** Starts the background work on damaged keys, unless it runs. */
  schedule(): void {
    if (!this.isRepairing) return;
    this.#fetchAsLeader();
    this.#recheckTimer ??= this.#ports.clock.setTimer(() => this.#recheck(), minRetryMs);
  }

  /**
   * Forgets the keys that have been overwritten. A follower with a placeholder also copies its leader again from time to time, because it may have
   * missed the write that repaired the key.
   */
  #recheck(): void {
    const { objects, isIdleFollower, send, changed, log, label: peer } = this.#ports;
    this.#recheckTimer = null;
    for (const key of this.keys) {
      if (objects.read(key).kind === "damaged") break;
      this.keys.delete(key);
    }
    if (this.keys.size === 0) log.write("info", "damage repaired", { peer });
    this.#rechecks = this.keys.size === 0 ? 0 : this.#rechecks + 1;
    if (this.#rechecks * minRetryMs >= maxRetryMs && isIdleFollower()) {
      this.#rechecks = 0;
      send({ type: "objectsDamaged" });
    }
    this.schedule();
    changed();
  }

  /**
   * Makes a leader read its damaged keys one by one. A read of a damaged key fetches the object from other members, so the repair does not wait for a
   * client to request the key.
   */
  #fetchAsLeader(pauseMs = 0): void {
    if (!this.isRepairing || this.#isFetching || this.#timer !== null || this.#ports.leader() === null) return;
    this.#timer = this.#ports.clock.setTimer(() => {
      this.#timer = null;
      this.#fetchNext();
    }, pauseMs);
  }

  close(): void {
    for (const timer of [this.#timer, this.#recheckTimer]) if (timer !== null) this.#ports.clock.clearTimer(timer);
    this.#timer = null;
    this.#recheckTimer = null;
  }

  #fetchNext(): void {
    const { clock, objects } = this.#ports;
    const leader = this.#ports.leader();
    const [key] = this.keys;
    if (leader === null || key === undefined) return;
    this.#isFetching = true;
    const timeoutMs = this.#ports.fetchTimeoutMs();
    const respond = (): void => {
      this.#isFetching = false;
      const isRepaired = objects.read(key).kind !== "damaged";
      // A key that stays damaged moves to the end of the set, so that it does not block the others.
      if (this.keys.delete(key) && !isRepaired) this.keys.add(key);
      this.#fetchAsLeader(isRepaired ? 0 : this.#retryMs);
      this.#retryMs = isRepaired ? minRetryMs : Math.min(maxRetryMs, 2 * this.#retryMs);
      this.#ports.changed();
    };
    const request = { ...internalGet, epoch: leader.epoch, key, timeoutMs };
    leader.submit({ request, deadline: clock.now() + timeoutMs, respond });
  }

  #count(what: string): void {
    this.#ports.metrics.damages += 1;
    this.#ports.log.write("warn", "damage found", { peer: this.#ports.label, what });
  }
}
