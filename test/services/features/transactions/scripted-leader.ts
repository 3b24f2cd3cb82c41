/** The `LeaderContext` of the transactions' tests. Keys have FIFO queues as in a leader, but the test decides when and how each round ends. */
import type { StoredObject } from "#protocol/consensus/object";
import { commitRecordKey, decodeCommitRecord } from "#protocol/operations/commit";
import type { HeldKeyWriter } from "#services/consensus/feature-interfaces";
import type { Hold } from "#services/consensus/leader/operation";
import { type Result, versionOf } from "#services/consensus/leader/results";
import { contentHash } from "#services/storage/objects/content-hash";
import { ballotOf } from "#protocol/operations/watch";
import { VirtualClock } from "#test/support/virtual-clock";

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

export function objectOf(key: string, value: Uint8Array | null, version: string, ballot = ballotOf(version)) {
  return { key, value, version, ballot, hash: contentHash(key, version, value) } satisfies StoredObject;
}

export class ScriptedLeader {
  readonly clock = new VirtualClock();
  /** The objects that a quorum has. */
  readonly stored = new Map<string, StoredObject>();
  /** The keys that cannot be settled, and those whose queue takes no hold. */
  readonly failures = new Map<string, Result>();
  readonly fullQueues = new Set<string>();
  /** The time that the last hold of each key was given. */
  readonly waitsMs = new Map<string, number>();
  readonly #rounds = new Map<string, { readonly object: StoredObject; done(hasQuorum: boolean): void }>();
  readonly #queues = new Map<string, (() => void)[]>();
  #seq = 0;

  readonly hold: Hold = (key, deadline, held) => {
    if (this.fullQueues.has(key)) return false;
    this.waitsMs.set(key, deadline - this.clock.now());
    const queue = this.#queues.get(key) ?? [];
    const begin = (): void => {
      const failed = this.failures.get(key);
      held(failed === undefined ? { object: this.stored.get(key) ?? null } : { failed }, () => {
        if (queue.shift() !== begin) throw new Error(`${key} is released twice`);
        queue[0]?.();
      });
    };
    this.#queues.set(key, queue);
    if (queue.push(begin) === 1) begin();
    return true;
  };

  readonly writer: HeldKeyWriter = {
    reserve: (key, value, version) => {
      const ballot = { epoch: 6, seq: (this.#seq += 1) };
      return objectOf(key, value, version ?? versionOf(ballot), ballot);
    },
    replicate: (object, done) => {
      if (this.#rounds.has(object.key)) throw new Error(`${object.key} has two rounds at once`);
      this.#rounds.set(object.key, { object, done });
    },
    replicateSoon: (object, done) => this.writer.replicate(object, done),
  };

  get heldKeys(): string[] {
    return [...this.#queues].flatMap(([key, queue]) => (queue.length > 0 ? key : [])).sort();
  }

  /** The keys whose rounds are open. */
  get sentKeys(): string[] {
    return [...this.#rounds.keys()].sort();
  }

  /** The keys that the commit record in flight lists. */
  get sentRecord(): string[] | undefined {
    return decodeCommitRecord(this.sent(commitRecordKey)?.value ?? null)?.map(({ key }) => key);
  }

  sent(key: string): StoredObject | undefined {
    return this.#rounds.get(key)?.object;
  }

  store(key: string, value: Uint8Array | null, version: string): void {
    this.stored.set(key, objectOf(key, value, version));
  }

  endRound(key: string, hasQuorum = true): void {
    const round = this.#rounds.get(key);
    if (round === undefined) throw new Error(`${key} has no round`);
    this.#rounds.delete(key);
    if (hasQuorum) this.stored.set(key, round.object);
    round.done(hasQuorum);
  }

  /** Gives every round its quorum, until no further one begins. */
  async endRounds(): Promise<void> {
    for (await this.clock.settle(); this.#rounds.size > 0; await this.clock.settle())
      for (const key of this.sentKeys) this.endRound(key);
  }
}
