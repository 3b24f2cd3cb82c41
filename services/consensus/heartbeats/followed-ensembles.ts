/**
 * The follower's side of node heartbeats. For one other node, it tracks the local followers whose leaders run there and whose commit messages are
 * replaced by that node's heartbeats. The ensembles are hashed into buckets with one checksum each (commit-sums.ts).
 */
import { invariant } from "#common/errors";
import type { EnsembleName, PeerId } from "#protocol/identifiers";
import { beatBuckets } from "#protocol/messages";
import { allEqual, bucketOf, Buckets, isEqualIn, textOf, type CarriedCommit } from "./commit-sums.ts";

export interface Follower {
  readonly ensemble: EnsembleName;
  /** The time at which this peer last received an ordinary commit message, as opposed to a node heartbeat, from its leader. */
  commitAt(): number;
  /** The time at which a client last looked for this ensemble's leader. */
  askedAt(): number;
  leaderSilent(): void;
}

interface FollowedEnsemble {
  readonly follower: Follower;
  readonly leader: PeerId;
  readonly bucket: number;
  readonly commit: string;
}

export interface Contact {
  /** The time of the last heartbeat whose checksum for this bucket matched. */
  readonly at: number;
  /** Until this time, the followers in this checksum bucket vote for no other candidate (PROTOCOL R11). */
  readonly promisedUntil: number;
}

const never: Contact = { at: -Infinity, promisedUntil: -Infinity };

/**
 * At most this many followers are told in one tick that their leader is silent, because more concurrent elections would make each other time out.
 * Ensembles with waiting clients go first.
 */
const maxAtOnce = 50;
const joiningBeats = 4;

export class FollowedEnsembles {
  readonly #buckets = new Buckets();
  readonly #entries = new Map<EnsembleName, FollowedEnsemble>();
  readonly #contacts: Contact[] = Array.from({ length: beatBuckets }, () => never);
  /** The number of followed ensembles for each leader. */
  readonly #leaders = new Map<PeerId, number>();
  /** The followed ensembles whose leader is lost, because its node has stopped or restarted. */
  readonly #lost = new Set<FollowedEnsemble>();
  /**
   * Newly followed ensembles that the leader's node may not have added to its checksums yet. Each maps to the number of further heartbeats in which
   * it may be missing.
   */
  readonly #joining = new Map<FollowedEnsemble, number>();
  #beatAt = -Infinity;
  /** No bucket's contact is older than this time. */
  #allMatchedAt = -Infinity;
  /** No bucket's promise ends after this time. */
  #promisedUntil = -Infinity;

  /** The time until which all followed leaders are known to have been alive. */
  get heardAt(): number {
    if (this.#entries.size === 0) return Infinity;
    return this.#lost.size > 0 ? -Infinity : this.#allMatchedAt;
  }

  /** Whether local peers rely on the other node's heartbeats, and none has arrived since `sinceMs`. */
  missesBeat(sinceMs: number): boolean {
    return this.#entries.size > this.#lost.size && this.#beatAt < sinceMs;
  }

  leaders(): Iterable<PeerId> {
    return this.#leaders.keys();
  }

  /** Registers a peer that has accepted and acknowledged this commit message. */
  add(follower: Follower, commit: CarriedCommit): void {
    this.remove(follower.ensemble);
    const { ensemble, leader } = commit;
    const entry = { follower, leader, bucket: bucketOf(ensemble), commit: textOf(commit) };
    this.#buckets.toggle(entry.bucket, entry.commit);
    this.#entries.set(ensemble, entry);
    this.#joining.set(entry, joiningBeats);
    this.#leaders.set(leader, (this.#leaders.get(leader) ?? 0) + 1);
  }

  remove(ensemble: EnsembleName): void {
    const entry = this.#entries.get(ensemble);
    if (entry === undefined) return;
    this.#buckets.toggle(entry.bucket, entry.commit);
    this.#entries.delete(ensemble);
    this.#lost.delete(entry);
    this.#joining.delete(entry);
    const left = (this.#leaders.get(entry.leader) ?? 0) - 1;
    invariant(left >= 0, "R22: each followed ensemble is counted for its leader");
    if (left > 0) this.#leaders.set(entry.leader, left);
    else this.#leaders.delete(entry.leader);
  }

  /** Returns the peer's last contact with its leader through heartbeats, or null if heartbeats do not cover the ensemble. */
  contactOf(ensemble: EnsembleName): Contact | null {
    const entry = this.#entries.get(ensemble);
    return entry === undefined ? null : (this.#contacts[entry.bucket] ?? never);
  }

  /** Handles a heartbeat. @returns a bit set of the matching buckets. The peers in them grant their leaders a lease of `leaseMs`. */
  compare(sums: Uint8Array, now: number, leaseMs: number): Uint8Array {
    this.#beatAt = now;
    const contact: Contact = { at: now, promisedUntil: now + leaseMs };
    this.#promisedUntil = Math.max(this.#promisedUntil, contact.promisedUntil);
    if (contact.promisedUntil === this.#promisedUntil && this.#joining.size === 0 && this.#buckets.matches(sums)) {
      this.#allMatchedAt = now;
      this.#contacts.fill(contact);
      return allEqual;
    }
    const equal = this.#equalTo(sums);
    for (let bucket = 0; bucket < beatBuckets; bucket += 1) {
      if (!isEqualIn(equal, bucket)) continue;
      // An earlier promise stays in force if it ends later.
      const { promisedUntil } = this.#contacts[bucket] ?? never;
      this.#contacts[bucket] = promisedUntil <= contact.promisedUntil ? contact : { at: now, promisedUntil };
    }
    return equal;
  }

  /**
   * Compares the local checksums with a heartbeat's. A follower adds its commit to the checksums a moment before its leader does. So a bucket also
   * matches if it is equal without its newest entries, because this node then still follows every commit that the heartbeat includes. Without this
   * tolerance, each election would make all other leaders in the bucket send their own commit messages.
   */
  #equalTo(sums: Uint8Array): Uint8Array {
    const equal = this.#buckets.equalTo(sums);
    const leftOut: FollowedEnsemble[] = [];
    for (const [entry, beats] of [...this.#joining].toReversed()) {
      if (beats === 0 || isEqualIn(equal, entry.bucket)) {
        this.#joining.delete(entry);
        continue;
      }
      this.#joining.set(entry, beats - 1);
      this.#buckets.toggle(entry.bucket, entry.commit);
      leftOut.push(entry);
      for (const [at, bits] of this.#buckets.equalTo(sums).entries()) equal[at] = (equal[at] ?? 0) | bits;
    }
    for (const { bucket, commit } of leftOut) this.#buckets.toggle(bucket, commit);
    return equal;
  }

  /** Marks all leaders on the other node as lost, because that node has stopped or restarted. */
  lose(): void {
    for (const entry of this.#entries.values()) this.#lost.add(entry);
  }

  /** Notifies the peers whose leader is lost, or has sent neither a matching heartbeat nor a commit message for `timeoutMs`. */
  sweep(now: number, timeoutMs: number): void {
    if (now - this.heardAt < timeoutMs) return;
    const isLate = (at: number): boolean => now - at >= timeoutMs;
    const late = this.#contacts.map(({ at }) => isLate(at));
    if (this.#lost.size === 0 && !late.includes(true)) return;
    const silent: FollowedEnsemble[] = [];
    for (const entry of this.#entries.values())
      if (this.#lost.has(entry) || (late[entry.bucket] === true && isLate(entry.follower.commitAt())))
        silent.push(entry);
    const first = silent.toSorted((a, b) => b.follower.askedAt() - a.follower.askedAt()).slice(0, maxAtOnce);
    for (const { follower } of first) follower.leaderSilent();
  }
}
