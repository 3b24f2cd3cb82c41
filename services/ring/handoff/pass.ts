/**
 * One attempt of a handoff: descends the hash tree from ranges towards segments, offers the keys of the spans that
 * differ, and sends the entries that the other node wants. It holds one batch in memory. When it ends, the other node
 * has on disk what this node had for it at the start.
 */
import { invariant } from "#common/errors";
import { maxLagMs } from "#protocol/consensus/lag";
import type { NodeName } from "#protocol/identifiers";
import { maxPartitions } from "#protocol/ring/ring";
import type { KeyVersion, RingEntry, Span } from "#protocol/ring/ring-transfer";
import { maxPageBytes } from "#protocol/ring/vnode-store";
import { type Cursor, pageRecords } from "../replica/replica.ts";
import { blockSegments } from "../replica/sum-tree.ts";
import type { RingView } from "../ring-view.ts";
import type { HandoffPorts } from "./ports.ts";
import { costs } from "./throttle.ts";

/** The value of `since` before the first handoff in a ring has ended. */
export const nothingAcknowledged = -1;

/** The ranges with entries that `node` owns, and that have changed after the tree's count of changes was `since`. */
export function changedRanges(
  { self, replica: { tree } }: HandoffPorts,
  view: RingView,
  node: NodeName,
  since: number,
): Span[] {
  const minNs = new Map<number, number>();
  const changed = new Set<number>();
  for (const { from, n, changedAt } of tree.changes > since ? tree.blocks() : []) {
    const range = view.rangeOf(from);
    if (n < view.minN(range, node)) continue;
    // The other node may own keys with fewer replicas, which this node lacks. They must not enter its sum.
    minNs.set(range, Math.min(n, minNs.get(range) ?? n));
    // A new owner would only offer back what it is being sent. The end of the move makes these blocks count as changed
    // again.
    if (changedAt > since && (since === nothingAcknowledged || !view.isArriving(range, self, n))) changed.add(range);
  }
  const width = view.segmentsPerRange;
  return [...changed].map((range) => ({ from: range * width, to: (range + 1) * width, minN: minNs.get(range) ?? 1 }));
}

/** To offer the keys of a span with at most this many entries costs less than to compare its parts. */
const smallSpan = pageRecords / 2;
const fanOut = 16;

export interface Step {
  /** The number of entries that the other node is now known to have, and how many of them were sent. */
  readonly checked: number;
  readonly sent: number;
  /** The cost for the throttle. */
  readonly cost: number;
}

/** Splits a span into whole blocks of the tree, and a single block into its segments. */
function partsOf({ from, to, minN }: Span): Span[] {
  const width = to - from > blockSegments ? Math.max(blockSegments, (to - from) / fanOut) : 1;
  return Array.from({ length: (to - from) / width }, (_, at) => ({
    from: from + at * width,
    to: from + (at + 1) * width,
    minN,
  }));
}

export class Pass {
  /** The tree's count of changes when the pass began. */
  readonly upTo: number;
  /** The number of sent entries that the other node lacked, although they were too old to be still in flight. */
  missed = 0;
  readonly #ports: HandoffPorts;
  readonly #to: NodeName;
  readonly #view: RingView;
  readonly #since: number;
  /** The spans that differ, and are still to be split or offered. */
  #spans: Span[] = [];
  /** The runs of adjacent spans whose keys are being offered, and the position in the first. */
  readonly #runs: Span[] = [];
  #cursor: Cursor | null = null;
  /**
   * Whether the other node lacked most of the last batch. The next one is then sent without an offer, which saves a
   * round trip.
   */
  #lacksMost = false;

  constructor(ports: HandoffPorts, to: NodeName, since: number) {
    this.#ports = ports;
    this.#to = to;
    this.#view = ports.view();
    this.#since = since;
    this.upTo = ports.replica.tree.changes;
  }

  /** Compares the ranges. @returns the number of entries in those that differ. */
  async compare(): Promise<number> {
    const { replica, self, sleeps, throttle } = this.#ports;
    await sleeps.sleep(throttle.book(costs.comparison));
    // Scans see only durable entries.
    await replica.durable();
    const ranges = await this.#differing(changedRanges(this.#ports, this.#view, this.#to, this.#since));
    // Several nodes may have the same range for the receiver. If each starts with other ranges, they find most of the
    // rest there already.
    const rankIn = ({ from }: Span): number => Math.min(this.#view.minN(this.#view.rangeOf(from), self), maxPartitions);
    this.#spans = ranges.sort((one, other) => rankIn(one) - rankIn(other));
    return this.#entriesIn(ranges);
  }

  /** Sends the next batch, or compares the parts of the next span. @returns null if there is neither. */
  async step(): Promise<Step | null> {
    this.#takeRuns();
    if (this.#runs.length > 0) return this.#sendBatch();
    const span = this.#spans.shift();
    invariant(this.#cursor === null, "a pass leaves no run half offered");
    if (span === undefined) return null;
    const parts = partsOf(span).filter((part) => this.#entriesIn([part]) > 0);
    // The sum of an acknowledged part can differ only because the other node has newer entries.
    const isChanged = (part: Span): boolean =>
      this.#ports.replica.tree.blocksIn(part).some(({ changedAt }) => changedAt > this.#since);
    const differing = await this.#differing(parts.filter(isChanged));
    this.#spans.unshift(...differing);
    return {
      checked: this.#entriesIn(parts.filter((one) => !differing.includes(one))),
      sent: 0,
      cost: costs.comparison,
    };
  }

  /** Moves the leading spans that are not worth splitting to the runs. */
  #takeRuns(): void {
    for (let span = this.#spans[0]; span !== undefined && this.#runs.length < pageRecords; span = this.#spans[0]) {
      if (span.to - span.from > 1 && this.#entriesIn([span]) > smallSpan) return;
      const last = this.#runs.at(-1);
      if (last?.to === span.from && last.minN === span.minN) this.#runs.splice(-1, 1, { ...last, to: span.to });
      else this.#runs.push(span);
      this.#spans.shift();
    }
  }

  #entriesIn(spans: readonly Span[]): number {
    return spans.reduce((sum, span) => sum + this.#ports.replica.tree.entriesIn(span), 0);
  }

  async #differing(spans: readonly Span[]): Promise<Span[]> {
    if (spans.length === 0) return [];
    const { calls, replica } = this.#ports;
    const indexes = await calls.ask(this.#to, this.#view, () => ({
      kind: "compare",
      spans: spans.map((span) => ({ ...span, sum: replica.tree.sumOf(span) })),
    }));
    return indexes.flatMap((index) => spans[index] ?? []);
  }

  async #sendBatch(): Promise<Step> {
    const { calls, replica } = this.#ports;
    const versions: KeyVersion[] = [];
    const size = this.#ports.throttle.batchSize;
    let bytes = 0;
    for (let run = this.#runs[0]; run !== undefined; run = this.#runs[0]) {
      const { entries, next } = await replica.page(
        this.#cursor ?? { segment: run.from, key: "" },
        run.to,
        size - versions.length,
      );
      for (const { key, stamp, n, value } of entries) {
        if (n < run.minN) continue;
        versions.push({ key, stamp, n });
        bytes += key.length + (value?.length ?? 0);
      }
      this.#cursor = next;
      if (next === null) this.#runs.shift();
      if (next !== null || versions.length >= size || bytes > maxPageBytes) break;
    }
    if (versions.length === 0) return { checked: 0, sent: 0, cost: 0 };
    const all = versions.map(({ key }) => key);
    const wanted = this.#lacksMost
      ? all
      : (await calls.ask(this.#to, this.#view, () => ({ kind: "offer", versions }))).flatMap((at) => all[at] ?? []);
    let sent = 0;
    let sentBytes = 0;
    for (let rest = wanted; rest.length > 0;) {
      const stored = await this.#store(rest);
      invariant(stored.count > 0, "each message of a batch covers a key");
      rest = rest.slice(stored.count);
      sent += stored.added;
      sentBytes += stored.bytes;
    }
    this.#lacksMost = 2 * sent > all.length;
    return { checked: all.length, sent, cost: all.length + (sentBytes + bytes * costs.unsent) * costs.byte };
  }

  /**
   * Sends the current entries of as many keys as fit into one message. A large value travels alone.
   * @returns the number of those keys, their size, and the number of entries that the other node lacked.
   */
  async #store(
    keys: readonly string[],
  ): Promise<{ readonly count: number; readonly bytes: number; readonly added: number }> {
    const { calls, clock, replica } = this.#ports;
    const overdueBeforeMs = clock.wall() - maxLagMs;
    let entries: RingEntry[] = [];
    let count = keys.length;
    let bytes = 0;
    const added = await calls.ask(this.#to, this.#view, () => {
      entries = [];
      bytes = 0;
      for (const [at, key] of keys.slice(0, count).entries()) {
        const entry = replica.entry(key);
        const size = key.length + (entry?.value?.length ?? 0);
        if (at > 0 && bytes + size > maxPageBytes) {
          // The count only shrinks, so the answer to any repetition covers it.
          count = at;
          break;
        }
        bytes += size;
        if (entry?.n !== undefined) entries.push({ key, stamp: entry.stamp, n: entry.n, value: entry.value });
      }
      return { kind: "store", entries };
    });
    this.missed += added.filter((at) => (entries[at]?.stamp.ms ?? Infinity) < overdueBeforeMs).length;
    return { count, bytes, added: added.length };
  }
}
