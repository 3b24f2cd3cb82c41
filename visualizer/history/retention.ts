/**
 * Everything that the server has heard, up to a number of entries: sealed in compressed blocks, each with the world before it,
 * so that a page can ask for any piece of the past and a recording can be saved.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { isHeadline, isWrite } from "./lines.ts";
import type { StreamEntry, WorldData } from "./stream.ts";
import { countWithoutTasks } from "./task-entries.ts";
import { InspectedState } from "./world.ts";

const blockSize = 512;
const defaultCapacity = 200_000;
/** The records of tasks do not count towards the capacity, but all entries may exceed it only by this factor, or up to the default. */
const maxExcess = 5;
/** The newest entries stop at this many, including those of tasks, because a page keeps no more. */
const maxTail = 8000;

interface EntryBlock {
  readonly first: number;
  readonly firstTime: number;
  readonly last: number;
  readonly base: WorldData;
  readonly packed: Buffer;
  /** The number of entries that count towards the capacity. */
  readonly counted: number;
  readonly hasHeadlines: boolean;
  /** Highest and lowest record number by `node boot`. */
  readonly numbers: ReadonlyMap<string, readonly [number, number]>;
}

export class Retention {
  readonly #capacity: number;
  #blocks: EntryBlock[] = [];
  #open: StreamEntry[] = [];
  #openBase: WorldData = { nodes: [], actors: [] };
  readonly #world = new InspectedState();

  constructor(capacity = defaultCapacity) {
    this.#capacity = capacity;
  }

  /** The world after everything. Its owner feeds entries to `push` only. */
  get world(): InspectedState {
    return this.#world;
  }

  get first(): number {
    return this.#blocks[0]?.first ?? this.#open[0]?.serial ?? 0;
  }

  get firstTime(): number {
    return this.#blocks[0]?.firstTime ?? this.#open[0]?.time ?? 0;
  }

  get size(): number {
    return this.#blocks.length * blockSize + this.#open.length;
  }

  push(entry: StreamEntry): void {
    this.#open.push(entry);
    this.#world.take(entry);
    if (this.#open.length < blockSize) return;
    this.#blocks.push(seal(this.#open, this.#openBase));
    while (this.#isOverfull()) this.#blocks.shift();
    this.#open = [];
    this.#openBase = this.#world.data();
  }

  #isOverfull(): boolean {
    const counted = this.#blocks.reduce((sum, block) => sum + block.counted, 0);
    return (
      counted > this.#capacity ||
      this.#blocks.length * blockSize > Math.max(defaultCapacity, maxExcess * this.#capacity)
    );
  }

  /** The world before the first entry. Call before any. */
  begin(base: WorldData): void {
    for (const node of base.nodes) this.#world.nodes.set(node.node, node);
    for (const actor of base.actors) this.#world.actors.set(actor.actor, actor);
    this.#world.faults = base.faults;
    this.#world.remembered = base.remembered ?? [];
    this.#world.isCut = base.isCut === true;
    this.#openBase = this.#world.data();
  }

  /** The newest entries, at least `count` beside those of tasks when there are as many, and the world before them. */
  tail(count: number): { readonly base: WorldData; readonly entries: readonly StreamEntry[] } {
    let { base, entries } = { base: this.#openBase, entries: [...this.#open] };
    for (const block of this.#blocks.toReversed()) {
      if (countWithoutTasks(entries) >= count || entries.length >= Math.max(count, maxTail)) break;
      entries = [...unseal(block), ...entries];
      base = block.base;
    }
    return { base, entries };
  }

  /** The block with that entry, its neighbours with it; null when it is not here. */
  around(serial: number): { readonly base: WorldData; readonly entries: readonly StreamEntry[] } | null {
    if (
      this.size === 0 ||
      serial < this.first ||
      serial > (this.#open.at(-1) ?? { serial: this.#blocks.at(-1)?.last ?? 0 }).serial
    )
      return null;
    const at = this.#blocks.findIndex((block) => serial <= block.last);
    if (at === -1) return this.tail(blockSize);
    const wanted = this.#blocks.slice(Math.max(0, at - 1), at + 2);
    const entries = wanted.flatMap(unseal);
    if (at + 1 >= this.#blocks.length) entries.push(...this.#open);
    return { base: wanted[0]!.base, entries };
  }

  /** The serial of the entry that holds that record, or 0. */
  find(name: { readonly node: string; readonly boot: string; readonly n: number }): number {
    const key = `${name.node} ${name.boot}`;
    const isIt = (entry: StreamEntry): boolean =>
      entry.what === "record" &&
      entry.record.n === name.n &&
      entry.record.node === name.node &&
      entry.record.boot === name.boot;
    const open = this.#open.find(isIt);
    if (open !== undefined) return open.serial;
    for (const block of this.#blocks.toReversed()) {
      const numbers = block.numbers.get(key);
      if (numbers === undefined || name.n < numbers[0] || name.n > numbers[1]) continue;
      const found = unseal(block).find(isIt);
      if (found !== undefined) return found.serial;
    }
    return 0;
  }

  /** The blocks that have entries after a serial, newest first. Most blocks of a quiet cluster have no headline. */
  *newestAfter(
    serial: number,
    needsHeadlines = false,
  ): Generator<{ readonly base: WorldData; readonly entries: readonly StreamEntry[] }> {
    const blocks = this.#blocks
      .filter(({ last, hasHeadlines }) => last > serial && (hasHeadlines || !needsHeadlines))
      .reverse();
    yield { base: this.#openBase, entries: [...this.#open] };
    for (const block of blocks) yield { base: block.base, entries: unseal(block) };
  }

  /** Block by block, oldest first: a recording. */
  *all(): Generator<{ readonly base: WorldData; readonly entries: readonly StreamEntry[] }> {
    for (const block of [...this.#blocks]) yield { base: block.base, entries: unseal(block) };
    if (this.#open.length > 0) yield { base: this.#openBase, entries: [...this.#open] };
  }
}

function seal(entries: readonly StreamEntry[], base: WorldData): EntryBlock {
  const numbers = new Map<string, [number, number]>();
  for (const entry of entries) {
    if (entry.what !== "record") continue;
    const { node, boot, n } = entry.record;
    const known = numbers.get(`${node} ${boot}`);
    if (known === undefined) numbers.set(`${node} ${boot}`, [n, n]);
    else numbers.set(`${node} ${boot}`, [Math.min(known[0], n), Math.max(known[1], n)]);
  }
  return {
    first: entries[0]?.serial ?? 0,
    firstTime: entries[0]?.time ?? 0,
    last: entries.at(-1)?.serial ?? 0,
    base,
    packed: deflateRawSync(JSON.stringify(entries), { level: 1 }),
    counted: countWithoutTasks(entries),
    hasHeadlines: entries.some((entry) => isHeadline(entry) || isWrite(entry)),
    numbers,
  };
}

function unseal(block: EntryBlock): StreamEntry[] {
  return JSON.parse(inflateRawSync(block.packed).toString()) as StreamEntry[];
}
