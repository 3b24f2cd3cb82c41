/** Walks ranges of an index in key order, for lists and for the checksums of watches. Each call does a bounded amount of work. */
import type { KeySum } from "#protocol/operations/key-sum";
import { maxListed } from "#protocol/operations/list";
import type { KeyScan } from "#protocol/ports";
import type { EnsembleIndex } from "./ensemble-index.ts";
import { ballotIn, epochIn, isTombstoneIn, probeKey, valueBytesAt } from "./row.ts";
import { offsetOf, type Row } from "./rows.ts";
import { leafRows } from "./sorted-rows.ts";

/** The most rows that one call examines. That takes a few milliseconds. */
const maxExamined = 16_384;
/** A selection ends after this many rows, even if most of them are unsettled tombstones. */
const maxSelected = 4 * maxListed;

/** Selects the first rows of a scan. @returns them, and the last row that was passed, or 0 if the range has no more. */
export function selectRows({ rows, sorted }: EnsembleIndex, scan: KeyScan): { selected: Row[]; last: Row } {
  const { reverse, limit, maxBytes, settledEpoch } = scan;
  const from = sorted.seek(probeKey(scan.start), 0);
  const to = sorted.seek(probeKey(scan.end), 0);
  const selected: Row[] = [];
  let last = 0;
  let live = 0;
  let bytes = 0;
  let examined = 0;
  for (let at = reverse ? sorted.before(to) : from; at >= from && at < to;) {
    const row = sorted.rowAt(at);
    const view = rows.view(row);
    const isTombstone = isTombstoneIn(view, offsetOf(row));
    if (++examined > maxExamined) return { selected, last };
    if (!isTombstone || epochIn(view, offsetOf(row)) < settledEpoch) {
      // The first row is always passed, because the caller takes a `last` of 0 for the end of the range.
      const isEnough = live >= limit || bytes > maxBytes || selected.length === maxSelected;
      if (isEnough && last !== 0) return { selected, last };
      selected.push(row);
      live += isTombstone ? 0 : 1;
      bytes += view.getUint32(offsetOf(row) + valueBytesAt, true);
    } else if (at === (reverse ? sorted.before(sorted.leafEnd(at)) : sorted.leafStart(at))) {
      // A leaf of settled tombstones is passed in one step, so that the head of a queue is found at once.
      examined += sorted.hasSummary(at) ? 0 : leafRows;
      const summary = sorted.summary(at);
      if (summary.live.count === 0 && summary.oldestEpoch >= settledEpoch)
        at = reverse ? sorted.leafStart(at) : sorted.before(sorted.leafEnd(at));
    }
    last = sorted.rowAt(at);
    at = reverse ? sorted.before(at) : sorted.after(at);
  }
  return { selected, last: 0 };
}

/** The number of rows that a caller of `addToSum` may still examine before it has to yield to the event loop. */
export interface Allowance {
  rows: number;
}

export const newAllowance = (): Allowance => ({ rows: maxExamined });

/**
 * Adds the keys with a value in `[start, end)` to `sum`, as far as the allowance goes.
 * @returns the key at which to continue, or null at the end of the range.
 */
export function addToSum(
  { rows, sorted }: EnsembleIndex,
  { start, end }: Pick<KeyScan, "start" | "end">,
  sum: KeySum,
  allowance: Allowance,
): string | null {
  const to = sorted.seek(probeKey(end), 0);
  for (let at = sorted.seek(probeKey(start), 0); at < to;) {
    const row = sorted.rowAt(at);
    if (allowance.rows <= 0) return rows.key(row);
    if (at === sorted.leafStart(at) && sorted.leafEnd(at) <= to) {
      allowance.rows -= sorted.hasSummary(at) ? 1 : leafRows;
      sum.include(sorted.summary(at).live);
      at = sorted.leafEnd(at);
      continue;
    }
    const view = rows.view(row);
    if (!isTombstoneIn(view, offsetOf(row))) sum.add(rows.key(row), ballotIn(view, offsetOf(row)));
    allowance.rows -= 1;
    at = sorted.after(at);
  }
  return null;
}
