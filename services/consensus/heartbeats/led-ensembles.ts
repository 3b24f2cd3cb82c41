/**
 * The leader's side of node heartbeats. For one other node, it tracks the ensembles that this node leads and that have a member there. A heartbeat
 * covers an ensemble, and so replaces its commit message, once that member has acknowledged the leader's current fact.
 */
import type { EnsembleName } from "#protocol/identifiers";
import { beatBuckets } from "#protocol/messages";
import type { Clock } from "#protocol/ports";
import type { Grant } from "../lease/lease.ts";
import { readInstant, type Instant } from "../../runtime/instant.ts";
import { ServiceTime } from "../../runtime/service-time.ts";
import { bucketOf, Buckets, isEqualIn, textOf, type CarriedCommit } from "./commit-sums.ts";

export interface CarriedLeader {
  readonly ensemble: EnsembleName;
  /** Called when node heartbeats no longer cover a member, or a node has become silent. The leader must send its own commit message. */
  commitDue(when?: "if silence is news"): void;
}

interface LedEnsemble {
  readonly leader: CarriedLeader;
  readonly bucket: number;
  /** The serialised commit that the member has acknowledged; null while it has not acknowledged the current fact. */
  readonly commit: string | null;
  /**
   * The sequence number of the first heartbeat whose checksums include this ensemble's commit. A reply to an earlier heartbeat does not confirm that
   * commit (PROTOCOL R22).
   */
  readonly since: number;
  /** The number of the last heartbeat after which this leader was told to send a commit message. */
  dueAt: number;
}

/** The lease of a reply, and the sequence number of its heartbeat. */
interface Granted {
  readonly number: number;
  readonly grant: Grant;
}

/** The send times of this many recent heartbeats are kept. */
const remembered = 16;
/** At most this many leaders are told to send a commit message at a time. Hundreds at once would miss their timeouts. */
export const maxDue = 16;

export class LedEnsembles {
  readonly roundTrip = new ServiceTime();
  shortestTripMs = Infinity;
  readonly #clock: Clock;
  readonly #buckets = new Buckets();
  readonly #entries = new Map<EnsembleName, LedEnsemble>();
  readonly #sent = new Map<number, Instant>();
  /** For each bucket, the newest reply in which it matched while another one did not. */
  readonly #granted = new Map<number, Granted>();
  /** The newest reply in which all buckets matched. */
  #grantedAll: Granted | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  leaders(): readonly CarriedLeader[] {
    return [...this.#entries.values()].map(({ leader }) => leader);
  }

  /**
   * Adds or updates an ensemble.
   * @param commit the current fact if the member has acknowledged it, and otherwise null.
   * @param next the number of the next heartbeat.
   */
  set(leader: CarriedLeader, commit: CarriedCommit | null, next: number): void {
    const { ensemble } = leader;
    const text = commit === null ? null : textOf(commit);
    if (this.#entries.get(ensemble)?.commit === text) return;
    this.remove(ensemble);
    const bucket = bucketOf(ensemble);
    if (text !== null) this.#buckets.toggle(bucket, text);
    this.#entries.set(ensemble, { leader, bucket, commit: text, since: next, dueAt: 0 });
  }

  remove(ensemble: EnsembleName): void {
    const entry = this.#entries.get(ensemble);
    if (entry === undefined) return;
    if (entry.commit !== null) this.#buckets.toggle(entry.bucket, entry.commit);
    this.#entries.delete(ensemble);
  }

  /** Records the send time of a heartbeat. @returns the checksums to send. */
  beat(number: number): Uint8Array {
    this.#sent.set(number, readInstant(this.#clock));
    this.#sent.delete(number - remembered);
    return this.#buckets.snapshot();
  }

  /**
   * Handles the reply to a heartbeat.
   * @returns the leaders that must send their own commit message because their bucket's checksum did not match: at most `maxDue`, starting with those
   * that have waited longest.
   */
  answered(number: number, leaseMs: number, equal: Uint8Array): readonly CarriedLeader[] {
    const sent = this.#sent.get(number);
    if (sent === undefined) return [];
    this.#sent.delete(number);
    this.roundTrip.record(sent.now, this.#clock);
    this.shortestTripMs = Math.min(this.shortestTripMs, this.#clock.now() - sent.now);
    // The lease counts from the time at which the heartbeat was sent (PROTOCOL R19).
    const granted = { number, grant: { sent, leaseMs } };
    if (equal.every((bits) => bits === 255)) {
      if ((this.#grantedAll?.number ?? 0) < number) this.#grantedAll = granted;
      return [];
    }
    for (let bucket = 0; bucket < beatBuckets; bucket += 1)
      if (isEqualIn(equal, bucket) && (this.#granted.get(bucket)?.number ?? 0) < number)
        this.#granted.set(bucket, granted);
    const due = [...this.#entries.values()]
      .filter(({ bucket, commit, since }) => commit !== null && since <= number && !isEqualIn(equal, bucket))
      .sort((a, b) => a.dueAt - b.dueAt || a.bucket - b.bucket)
      .slice(0, maxDue);
    for (const entry of due) entry.dueAt = number;
    return due.map(({ leader }) => leader);
  }

  /** Returns the lease that this ensemble's member has granted, or null if no answered heartbeat has covered the current fact yet. */
  grantOf(ensemble: EnsembleName): Grant | null {
    const entry = this.#entries.get(ensemble);
    if (entry === undefined || entry.commit === null) return null;
    const own = this.#granted.get(entry.bucket);
    const granted = (own?.number ?? 0) > (this.#grantedAll?.number ?? 0) ? own : this.#grantedAll;
    return granted !== undefined && granted.number >= entry.since ? granted.grant : null;
  }
}
