/**
 * Checks the ring's guarantee for reads. It assumes r + w > n, no concurrent writes of a key, and at most one replica
 * down at a time. The replies to a read must then include the last acknowledged write, or a write that began after it.
 * An earlier write with an unknown outcome may take effect later too, unless a read has already returned it.
 */

/** A write of one key. A deletion writes `absent`. */
export interface RingWrite {
  readonly key: string;
  readonly value: string;
  readonly invokedAt: number;
  /** Infinity if the write was not acknowledged. */
  returnedAt: number;
  isAcknowledged: boolean;
}

export interface RingRead {
  readonly key: string;
  readonly invokedAt: number;
  readonly returnedAt: number;
  readonly values: readonly string[];
}

export const absent = "(absent)";

export interface RingFault {
  readonly read: RingRead;
  readonly missed: RingWrite;
}

/** @param writes the writes, which for each key must be in the order of invocation. */
export function judgeReads(writes: readonly RingWrite[], reads: readonly RingRead[]): RingFault[] {
  const faults: RingFault[] = [];
  for (const read of reads) {
    const mine = writes.filter(({ key }) => key === read.key);
    const last = mine.findLastIndex((write) => write.isAcknowledged && write.returnedAt <= read.invokedAt);
    const missed = mine[last];
    if (missed === undefined) continue;
    const seen = mine.slice(last).filter(({ invokedAt }) => invokedAt <= read.returnedAt);
    const isRead = ({ value }: RingWrite): boolean => read.values.includes(value);
    const isLate = ({ value, isAcknowledged }: RingWrite): boolean =>
      !isAcknowledged &&
      !reads.some((one) => one.key === read.key && one.returnedAt <= missed.invokedAt && one.values.includes(value));
    if (!seen.some(isRead) && !mine.slice(0, last).filter(isRead).some(isLate)) faults.push({ read, missed });
  }
  return faults;
}

export function explainRingFault({ read, missed }: RingFault): string {
  return (
    `a read of ${read.key} from ${read.invokedAt.toFixed(1)} to ${read.returnedAt.toFixed(1)} ms saw ` +
    `${read.values.join(", ")}, but ${missed.value} was acknowledged at ${missed.returnedAt.toFixed(1)} ms`
  );
}
