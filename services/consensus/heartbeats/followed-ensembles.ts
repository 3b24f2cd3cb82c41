/** The ensembles that this node follows under leaders on one other node, and that beats of that node stand for. */
import type { EnsembleName, PeerId } from "#machines/protocol/identifiers";
import { beatBuckets } from "#machines/protocol/messages";
import { bucketOf, Buckets, isEqualIn, textOf, type CarriedCommit } from "./commit-sums.ts";

export interface Follower {
  readonly ensemble: EnsembleName;
  /** When its leader last sent it a commit of its own. */
  commitAt(): number;
  /** When a client last looked for its leader. */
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
  /** When a beat last stood for the commits of this bucket. */
  readonly at: number;
  /** Until then its peers promise nobody but their leaders (PROTOCOL R11). */
  readonly promisedUntil: number;
}

const never: Contact = { at: -Infinity, promisedUntil: -Infinity };

/**
 * So many peers look for another leader in one tick. All at once would be in each other's way; those that clients are asking for
 * come first.
 */
const maxAtOnce = 50;
const joiningBeats = 4;

export class FollowedEnsembles {
  readonly #buckets = new Buckets();
  readonly #entries = new Map<EnsembleName, FollowedEnsemble>();
  readonly #contacts: Contact[] = Array.from({ length: beatBuckets }, () => never);
  /** How many entries each leader has. */
  readonly #leaders = new Map<PeerId, number>();
  /** The other node is gone: no leader is there any more. */
  readonly #lost = new Set<FollowedEnsemble>();
  /** The newest entries, whose leaders may not have heard of them yet, and for how many more beats that is believed. */
  readonly #joining = new Map<FollowedEnsemble, number>();
  #beatAt = -Infinity;

  /** Whether peers here rely on beats, and none has come since then. */
  missesBeat(sinceMs: number): boolean {
    return this.#entries.size > this.#lost.size && this.#beatAt < sinceMs;
  }

  leaders(): Iterable<PeerId> {
    return this.#leaders.keys();
  }

  /** The peer has accepted this commit, and says so. */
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
    if (left > 0) this.#leaders.set(entry.leader, left);
    else this.#leaders.delete(entry.leader);
  }

  /** Of the peer's leader by beats; null while they do not stand for its commits. */
  contactOf(ensemble: EnsembleName): Contact | null {
    const entry = this.#entries.get(ensemble);
    return entry === undefined ? null : (this.#contacts[entry.bucket] ?? never);
  }

  /** A beat has come. @returns for which buckets it stands: their peers grant their leaders a lease of `leaseMs` by it. */
  compare(sums: Uint8Array, now: number, leaseMs: number): Uint8Array {
    const equal = this.#equalTo(sums);
    this.#beatAt = now;
    const contact: Contact = { at: now, promisedUntil: now + leaseMs };
    for (let bucket = 0; bucket < beatBuckets; bucket += 1) {
      if (!isEqualIn(equal, bucket)) continue;
      // An earlier promise may have been for longer.
      const { promisedUntil } = this.#contacts[bucket] ?? never;
      this.#contacts[bucket] = promisedUntil <= contact.promisedUntil ? contact : { at: now, promisedUntil };
    }
    return equal;
  }

  /**
   * A peer joins its set a moment before its leader hears of it. So a bucket also counts if it is equal without its newest entries: all that
   * the beat stands for is followed here. Otherwise each election would make all neighbours in the bucket send commits.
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

  /** The other node is gone, or was restarted. */
  lose(): void {
    for (const entry of this.#entries.values()) this.#lost.add(entry);
  }

  /** Tells peers whose leaders were silent for `timeoutMs`: neither a beat nor a commit of their own has come. */
  sweep(now: number, timeoutMs: number): void {
    if (this.#entries.size === 0) return;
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
