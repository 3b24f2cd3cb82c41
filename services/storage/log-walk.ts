/** Reads the current objects in the order of the log, in small steps, for the scrub, `verify` and compactions. Writes may go on meanwhile. */
import type { LeafEntry } from "#protocol/consensus/object";
import type { ReadResult } from "#protocol/ports";
import type { Contents } from "./contents.ts";
import type { EnsembleIndex } from "./index/ensemble-index.ts";
import { fileAt, offsetAt } from "./index/row.ts";
import type { Row } from "./index/rows.ts";
import { largePlaceIn, type RecordPlace, verifyObject } from "./objects/object-codec.ts";
import type { Rest } from "./rests.ts";

/** A step reads about this many bytes of records and values, which takes a few milliseconds. */
const stepBytes = 256 * 1024;
/** The search for rows yields to the event loop after this many pages of rows. */
const pagesPerPause = 64;
const rowSpan = 2 ** 31;
/** The rows are grouped by windows of the log with this many address bits, which is cheaper than sorting them. */
const windowBits = 17;

interface Located {
  readonly index: EnsembleIndex;
  readonly row: Row;
  readonly entry: LeafEntry;
  readonly place: RecordPlace;
}

/** What was at a place. The row may have changed during the read, so `damaged` is no proof of damage. */
export interface WalkedObject extends Located {
  readonly read: ReadResult;
}

/** For each index, the window at which its walk begins. */
type Starts = Map<EnsembleIndex, number>;

export interface Walk {
  readonly indexes: readonly EnsembleIndex[];
  /** Limits the walk to these log files. */
  readonly files?: ReadonlySet<number>;
  /** Called before each step. */
  readonly rest?: Rest | undefined;
  /** Called after each pause. It may throw, to end the walk. */
  check(): void;
}

/** An object can be yielded twice if an index is packed during the walk. */
export async function* walkLog(contents: Contents, walk: Walk): AsyncGenerator<WalkedObject[]> {
  let left: Starts = new Map(walk.indexes.map((index) => [index, 0]));
  while (left.size > 0) left = yield* walkFrom(contents, { ...walk, indexes: [...left.keys()] }, left);
}

/** @returns the indexes whose rows have moved meanwhile, and have to be searched again. */
async function* walkFrom(contents: Contents, walk: Walk, starts: Starts): AsyncGenerator<WalkedObject[], Starts> {
  const generations = new Map(walk.indexes.map((index) => [index, index.rows.generation]));
  const moved: Starts = new Map();
  const noteMoves = (window: number): void => {
    for (const [index, start] of starts)
      if (index.rows.generation !== generations.get(index) && !moved.has(index))
        moved.set(index, Math.max(start, window));
  };
  const windows = await findRows(contents, walk);
  noteMoves(0);
  let [step, bytes]: [Located[], number] = [[], 0];
  for (const window of [...windows.keys()].sort((a, b) => a - b)) {
    if (moved.size === starts.size) break;
    for (const id of windows.get(window) ?? []) {
      const index = walk.indexes[Math.floor(id / rowSpan)] as EnsembleIndex;
      if (moved.has(index) || window < (starts.get(index) as number)) continue;
      const row = (id % rowSpan) | 0;
      const place = index.placeOf(row);
      if (place === undefined || walk.files?.has(place.file) === false) continue;
      step.push({ index, row, entry: index.rows.entry(row), place });
      if ((bytes += place.length + (place.isLarge ? place.valueBytes : 0)) < stepBytes) continue;
      yield await readStep(contents, walk, step);
      noteMoves(window);
      step = [];
      bytes = 0;
    }
    // The deletion only frees memory, because the walk of a large store takes long.
    windows.delete(window);
  }
  if (step.length > 0) yield await readStep(contents, walk, step);
  return moved;
}

/** Returns the wanted rows by window. Each is one number, which combines it with the position of its index in the walk. */
async function findRows({ db }: Contents, { indexes, files, check }: Walk): Promise<Map<number, number[]>> {
  const windows = new Map<number, number[]>();
  let pages = 0;
  for (const [number, { rows }] of indexes.entries()) {
    const { generation } = rows;
    const add = (row: Row, view: DataView, at: number): void => {
      const file = view.getUint32(at + fileAt, true);
      if (files?.has(file) === false) return;
      const window = file * 2 ** (32 - windowBits) + (view.getUint32(at + offsetAt, true) >>> windowBits);
      const ids = windows.get(window);
      if (ids === undefined) windows.set(window, [number * rowSpan + row]);
      else ids.push(number * rowSpan + row);
    };
    for (let page = 0; page < rows.pages; page++) {
      rows.visitPage(page, add);
      if (++pages % pagesPerPause !== 0) continue;
      await db.pause().then(check);
      if (rows.generation !== generation) break;
    }
  }
  return windows;
}

async function readStep({ db, reads }: Contents, walk: Walk, step: readonly Located[]): Promise<WalkedObject[]> {
  await (walk.rest?.() ?? db.pause());
  walk.check();
  const records = await reads.readAll(step.map(({ place }) => place));
  const valuePlaces = step.map(({ index, entry }, at) => largePlaceIn(index.ensemble, entry.key, records[at]));
  const values = await reads.readAll(valuePlaces);
  walk.check();
  return step.map(({ index, row, entry, place }, at) => {
    return { index, row, entry, place, read: verifyObject(index.ensemble, entry, records[at], () => values[at]) };
  });
}
