/**
 * One attempt of a handoff: descends the hash tree from ranges to segments, offers the keys of the segments that differ, and sends the entries that
 * the other node wants. It holds one batch in memory. When it ends, the other node has on disk what this node had for it at the start.
 */
import type { NodeName } from "#machines/protocol/identifiers";
import { maxPartitions } from "#machines/protocol/ring";
import type { KeyVersion, RingEntry, Span } from "#machines/protocol/ring-transfer";
import { maxPageBytes } from "#machines/protocol/vnode-store";
import { type Cursor, pageRecords } from "../replica/replica.ts";
import type { SumTree } from "../replica/sum-tree.ts";
import type { RingView } from "../ring-view.ts";
import type { HandoffPorts } from "./ports.ts";

/** The ranges with entries that `node` owns, and that have changed after the tree's count of changes was `since`. */
export function changedRanges(tree: SumTree, view: RingView, node: NodeName, since: number): Span[] {
  const minNs = new Map<number, number>();
  const changed = new Set<number>();
  for (const { from, n, changedAt } of tree.changes > since ? tree.blocks() : []) {
    const range = view.rangeOf(from);
    if (n < view.minN(range, node)) continue;
    // The other node may own keys with fewer replicas, which this node lacks. They must not enter its sum.
    minNs.set(range, Math.min(n, minNs.get(range) ?? n));
    if (changedAt > since) changed.add(range);
  }
  const width = view.segmentsPerRange;
  return [...changed].map((range) => ({ from: range * width, to: (range + 1) * width, minN: minNs.get(range) ?? 1 }));
}

const smallRange = pageRecords / 2;

export class Pass {
  /** The tree's count of changes when the pass began. */
  readonly upTo: number;
  readonly #ports: HandoffPorts;
  readonly #to: NodeName;
  readonly #view: RingView;
  #ranges: Span[];
  /** The runs of differing segments, and the position in the first. */
  #runs: Span[] = [];
  #cursor: Cursor | null = null;

  constructor(ports: HandoffPorts, to: NodeName, since: number) {
    this.#ports = ports;
    this.#to = to;
    this.#view = ports.view();
    this.upTo = ports.replica.tree.changes;
    this.#ranges = changedRanges(ports.replica.tree, this.#view, to, since);
  }

  /** Compares the ranges. @returns the number of entries in those that differ. */
  async compare(): Promise<number> {
    const { replica, self } = this.#ports;
    // Scans see only durable entries.
    await replica.durable();
    // Several nodes may have the same range for the receiver. If each starts with other ranges, they find most of the rest there already.
    const rankIn = ({ from }: Span): number => Math.min(this.#view.minN(this.#view.rangeOf(from), self), maxPartitions);
    this.#ranges = (await this.#differing(this.#ranges)).sort((one, other) => rankIn(one) - rankIn(other));
    return this.#entriesIn(this.#ranges);
  }

  /** Handles the next batch. @returns null if there is none. */
  async step(): Promise<{ readonly checked: number; readonly sent: number } | null> {
    // To offer the keys of a small range costs less than to compare its segments.
    while (this.#runs.length < pageRecords && this.#ranges[0] && this.#entriesIn([this.#ranges[0]]) <= smallRange)
      this.#runs.push(...this.#ranges.splice(0, 1));
    if (this.#runs.length > 0) return this.#sendBatch();
    const range = this.#ranges.shift();
    if (range === undefined) return null;
    const { minN } = range;
    const segments = this.#ports.replica.tree.segmentsIn(range).map((from) => ({ from, to: from + 1, minN }));
    const differing = new Set(await this.#differing(segments));
    segments.forEach((segment, at) => {
      if (!differing.has(segment)) return;
      const run = differing.has(segments[at - 1] as Span) ? this.#runs.pop() : segment;
      this.#runs.push({ from: (run ?? segment).from, to: segment.to, minN });
    });
    return { checked: this.#entriesIn(segments.filter((one) => !differing.has(one))), sent: 0 };
  }

  #entriesIn(spans: readonly Span[]): number {
    return spans.reduce((sum, span) => sum + this.#ports.replica.tree.summarize(span).entries, 0);
  }

  async #differing(spans: readonly Span[]): Promise<Span[]> {
    if (spans.length === 0) return [];
    const { calls, replica } = this.#ports;
    const indexes = await calls.ask(this.#to, this.#view, () => ({
      kind: "compare",
      spans: spans.map((span) => ({ ...span, sum: replica.tree.summarize(span).sum })),
    }));
    return indexes.flatMap((index) => spans[index] ?? []);
  }

  async #sendBatch(): Promise<{ readonly checked: number; readonly sent: number }> {
    const { calls, replica } = this.#ports;
    const versions: KeyVersion[] = [];
    const size = this.#ports.batchSize();
    for (let run = this.#runs[0], bytes = 0; run !== undefined; run = this.#runs[0]) {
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
    if (versions.length === 0) return { checked: 0, sent: 0 };
    const wanted = await calls.ask(this.#to, this.#view, () => ({ kind: "offer", versions }));
    const keys = wanted.flatMap((index) => versions[index]?.key ?? []);
    for (let rest = keys; rest.length > 0;) rest = rest.slice(await this.#store(rest));
    return { checked: versions.length, sent: keys.length };
  }

  /** Sends the current entries of as many keys as fit into one message. A large value travels alone. @returns the number of those keys. */
  async #store(keys: readonly string[]): Promise<number> {
    const { calls, replica } = this.#ports;
    let count = keys.length;
    await calls.ask(this.#to, this.#view, () => {
      const entries: RingEntry[] = [];
      let bytes = 0;
      for (const [at, key] of keys.slice(0, count).entries()) {
        const entry = replica.entry(key);
        bytes += key.length + (entry?.value?.length ?? 0);
        if (at > 0 && bytes > maxPageBytes) {
          // The count only shrinks, so the answer to any repetition covers it.
          count = at;
          break;
        }
        if (entry?.n !== undefined) entries.push({ key, stamp: entry.stamp, n: entry.n, value: entry.value });
      }
      return { kind: "store", entries };
    });
    return count;
  }
}
