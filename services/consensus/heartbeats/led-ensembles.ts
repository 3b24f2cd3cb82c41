/**
 * The ensembles that this node leads with a member on one other node. A beat stands for the commits of those whose member has acknowledged the
 * leader's present fact.
 */
import type { EnsembleName } from "#machines/protocol/identifiers";
import { beatBuckets } from "#machines/protocol/messages";
import type { Clock } from "#machines/protocol/ports";
import type { Grant } from "../lease/lease.ts";
import { readInstant, type Instant } from "../../runtime/instant.ts";
import { bucketOf, Buckets, isEqualIn, textOf, type CarriedCommit } from "./commit-sums.ts";

export interface CarriedLeader {
  readonly ensemble: EnsembleName;
  /** Beats do not stand for its commits at some member now. */
  commitDue(when?: "if silence is news"): void;
}

interface LedEnsemble {
  readonly leader: CarriedLeader;
  readonly bucket: number;
  /** Null while the member has not acknowledged the present fact. */
  readonly commit: string | null;
  /** The first beat that stands for it: an earlier one says nothing about the member (PROTOCOL R22). */
  readonly since: number;
  /** The last beat after which its leader was to send a commit. */
  dueAt: number;
}

/** Beats whose sending time is remembered. */
const remembered = 16;
/** So many leaders at a time send a commit of their own. Hundreds at once would miss their timeouts. */
export const maxDue = 16;

export class LedEnsembles {
  readonly #clock: Clock;
  readonly #buckets = new Buckets();
  readonly #entries = new Map<EnsembleName, LedEnsemble>();
  readonly #sent = new Map<number, Instant>();
  /** By bucket: what the other node has granted with its last answer that found the bucket equal, and the beat that it answered. */
  readonly #granted = new Map<number, { readonly number: number; readonly grant: Grant }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  leaders(): readonly CarriedLeader[] {
    return [...this.#entries.values()].map(({ leader }) => leader);
  }

  /** @param commit what the member has acknowledged; null when that is not the present fact. @param next the number of the next beat. */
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

  /** @returns the sums for the beat of this number, which is sent now. */
  beat(number: number): Uint8Array {
    this.#sent.set(number, readInstant(this.#clock));
    this.#sent.delete(number - remembered);
    return this.#buckets.sums.slice();
  }

  /** @returns the leaders that the beat did not stand for after all. If they are many, they take turns, bucket by bucket. */
  answered(number: number, leaseMs: number, equal: Uint8Array): readonly CarriedLeader[] {
    const sent = this.#sent.get(number);
    if (sent === undefined) return [];
    this.#sent.delete(number);
    // PROTOCOL R19: the lease counts from the time at which the beat was sent.
    const granted = { number, grant: { sent, leaseMs } };
    for (let bucket = 0; bucket < beatBuckets; bucket += 1)
      if (isEqualIn(equal, bucket) && (this.#granted.get(bucket)?.number ?? 0) < number)
        this.#granted.set(bucket, granted);
    if (equal.every((bits) => bits === 255)) return [];
    const due = [...this.#entries.values()]
      .filter(({ bucket, commit, since }) => commit !== null && since <= number && !isEqualIn(equal, bucket))
      .sort((a, b) => a.dueAt - b.dueAt || a.bucket - b.bucket)
      .slice(0, maxDue);
    for (const entry of due) entry.dueAt = number;
    return due.map(({ leader }) => leader);
  }

  /** What the member of this ensemble has granted; null when no beat has stood for the present fact yet. */
  grantOf(ensemble: EnsembleName): Grant | null {
    const entry = this.#entries.get(ensemble);
    if (entry === undefined || entry.commit === null) return null;
    const granted = this.#granted.get(entry.bucket);
    return granted !== undefined && granted.number >= entry.since ? granted.grant : null;
  }
}
