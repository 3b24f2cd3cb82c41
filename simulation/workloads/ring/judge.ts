/**
 * Checks the ring's guarantee for reads. It assumes r + w > n, no concurrent writes of a key, and at most one replica
 * down at a time. The replies to a read must then include the last acknowledged write, or a write that began after it.
 * A write with an unknown outcome counts, whenever it began, if and only if its stamp is the higher one.
 */
import type { Stamp } from "#protocol/ring/ring-stamp";
import type { Cluster } from "../../cluster.ts";

/** A write of one key. A deletion writes `absent`. */
export interface RingWrite {
  readonly key: string;
  readonly value: string;
  readonly invokedAt: number;
  /** Infinity if the write was not acknowledged. */
  returnedAt: number;
  isAcknowledged: boolean;
  /** Whether the write has failed with another code than UNKNOWN_OUTCOME, which says that it was not applied. */
  isRefused?: boolean;
  /** The stamp of the write's last attempt. A write that was never sent has none. */
  stamp?: Stamp;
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

/** Notes the stamp of each write as its client sends it. @param lastWriteOf returns the open write of a key. */
export function watchStamps({ taps }: Cluster, lastWriteOf: (key: string) => RingWrite | undefined): void {
  taps.push({
    published: (_sender, _channel, { messages }) => {
      for (const message of messages) {
        if (message.type !== "ringRequest" || message.stamp === null || typeof message.key !== "string") continue;
        const write = lastWriteOf(message.key);
        if (write !== undefined) write.stamp = message.stamp;
      }
    },
  });
}

/** Whether a read may see `write` after `last` was acknowledged. It does not use the product's order of stamps. */
export function mayStandFor(write: RingWrite, last: RingWrite): boolean {
  if (write.isAcknowledged) return write.invokedAt >= last.invokedAt;
  const { stamp } = write;
  if (write.isRefused === true || stamp === undefined || last.stamp === undefined) return false;
  const order = stamp.ms - last.stamp.ms || stamp.count - last.stamp.count;
  return order === 0 ? stamp.writer > last.stamp.writer : order > 0;
}

/** @param writes the writes, which for each key must be in the order of invocation. */
export function judgeReads(writes: readonly RingWrite[], reads: readonly RingRead[]): RingFault[] {
  const faults: RingFault[] = [];
  for (const read of reads) {
    const mine = writes.filter(({ key }) => key === read.key);
    const last = mine.findLastIndex((write) => write.isAcknowledged && write.returnedAt <= read.invokedAt);
    const missed = mine[last];
    if (missed === undefined) continue;
    const isRead = ({ value, invokedAt }: RingWrite): boolean =>
      invokedAt <= read.returnedAt && read.values.includes(value);
    if (!mine.some((write) => isRead(write) && mayStandFor(write, missed))) faults.push({ read, missed });
  }
  return faults;
}

export function explainRingFault({ read, missed }: RingFault): string {
  return (
    `a read of ${read.key} from ${read.invokedAt.toFixed(1)} to ${read.returnedAt.toFixed(1)} ms saw ` +
    `${read.values.join(", ")}, but ${missed.value} was acknowledged at ${missed.returnedAt.toFixed(1)} ms`
  );
}
