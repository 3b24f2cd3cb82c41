/** Completes the commits that an earlier leader has left in the commit record. This is step 6 of decision 0028. */
import { commitRecordKey, decodeCommitRecord, encodeCommitRecord, type RecordedWrite } from "#machines/protocol/commit";
import type { Clock } from "#machines/protocol/ports";
import { compareVersions } from "#machines/protocol/watch";
import type { LeaderContext } from "../../consensus/feature-interfaces.ts";
import { corrupt, damagedForGood, redirected, type Result } from "../../consensus/leader/results.ts";
import type { PeerObjects } from "../../consensus/objects.ts";
import { holdTimeoutMs } from "./commit-record.ts";

export interface RecoveryPorts {
  readonly clock: Clock;
  readonly leader: Pick<LeaderContext, "hold" | "writer">;
  readonly objects: Pick<PeerObjects, "leaf">;
}

/** The refusal has the code `redirect`, because that is a response after which clients retry every kind of request. */
const recovering = redirected("the leader is completing the commits of its predecessor");
const recordLost = corrupt(
  'the commit record is damaged, and no other member has a copy: save the keys with "quorate dump", and restore them',
);

export class Recovery {
  readonly #ports: RecoveryPorts;
  #refusal: Result | null = recovering;
  #isRunning = false;

  constructor(ports: RecoveryPorts) {
    this.#ports = ports;
  }

  /**
   * Returns the error with which requests are refused until the recovery is complete, and then null. A call also starts the recovery, or retries a
   * failed one, so it is allowed only after the leader has synced with a quorum.
   */
  refusal(): Result | null {
    if (this.#refusal === null || this.#isRunning) return this.#refusal;
    if (this.#ports.objects.leaf(commitRecordKey).kind === "absent") this.#refusal = null;
    else this.#run();
    return this.#refusal;
  }

  #run(): void {
    const { leader, clock } = this.#ports;
    this.#isRunning = true;
    // Holding the record's key settles the record under a ballot of this epoch, which supersedes any later record that only a minority has stored.
    const isQueued = leader.hold(commitRecordKey, clock.now() + holdTimeoutMs, (held, release) => {
      const end = (refusal: Result | null): void => {
        [this.#refusal, this.#isRunning] = [refusal, false];
        release();
      };
      if ("failed" in held) return end(held.failed === damagedForGood ? recordLost : stalled(held.failed));
      const writes = decodeCommitRecord(held.object?.value ?? null);
      if (writes === null) return end(recordLost);
      if (writes.length === 0) return end(null);
      return this.#applyAll(writes, (failure) => {
        if (failure !== null) return end(stalled(failure));
        const empty = leader.writer.reserve(commitRecordKey, encodeCommitRecord([]));
        return leader.writer.replicate(empty, (hasQuorum) => end(hasQuorum ? null : recovering));
      });
    });
    if (!isQueued) this.#isRunning = false;
  }

  #applyAll(writes: readonly RecordedWrite[], done: (failure: Result | null) => void): void {
    let missing = writes.length;
    let failure: Result | null = null;
    for (const write of writes)
      this.#apply(write, (result) => {
        failure ??= result;
        if ((missing -= 1) === 0) done(failure);
      });
  }

  /** Ensures that a quorum stores the recorded write of one key, or a later write of that key. */
  #apply({ key, value, version }: RecordedWrite, done: (failure: Result | null) => void): void {
    const { leader, clock } = this.#ports;
    const isQueued = leader.hold(key, clock.now() + holdTimeoutMs, (held, release) => {
      const end = (failure: Result | null): void => {
        release();
        done(failure);
      };
      // A key whose only copy is damaged is skipped. It stays unreadable, so no client can see a partial commit through it.
      if ("failed" in held) return end(held.failed === damagedForGood ? null : held.failed);
      if (held.object !== null && compareVersions(held.object.version, version) >= 0) return end(null);
      const object = leader.writer.reserve(key, value, version);
      return leader.writer.replicate(object, (hasQuorum) => end(hasQuorum ? null : recovering));
    });
    if (!isQueued) done(recovering);
  }
}

function stalled({ message }: Result): Result {
  return redirected(`${recovering.message}: ${message}`);
}
