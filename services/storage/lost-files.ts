/** Finds the log files that are missing or truncated, by comparing the places in the index with the files' lengths. */
import type { EnsembleName } from "#protocol/identifiers";
import type { Contents } from "./contents.ts";
import type { EnsembleIndex } from "./index/ensemble-index.ts";
import { placeIn } from "./index/row.ts";
import type { Row } from "./index/rows.ts";
import type { Log } from "./log/log.ts";
import { largePlaceIn, type RecordPlace, type ValuePlace } from "./objects/object-codec.ts";

/** The search yields to the event loop after this many pages of rows. */
const pagesPerPause = 64;

export interface LostFile {
  readonly path: string;
  /** The text that follows the path in a message, such as "is missing". */
  readonly what: string;
  readonly ensembles: ReadonlySet<EnsembleName>;
}

/** The row of a large value. Only its record has the value's place. */
interface LargeRow {
  readonly index: EnsembleIndex;
  readonly row: Row;
  readonly place: RecordPlace;
}

export async function findLostFiles({ ensembles, db }: Contents, log: Log): Promise<LostFile[]> {
  const lengths = new Map(log.sizes).set(log.end.file, log.end.offset);
  const isCut = ({ file, offset, length }: ValuePlace): boolean => offset + length > (lengths.get(file) ?? 0);
  const lost = new Map<number, Set<EnsembleName>>();
  const add = (file: number, { ensemble }: EnsembleIndex): void =>
    void lost.set(file, (lost.get(file) ?? new Set<EnsembleName>()).add(ensemble));
  const candidates: LargeRow[] = [];
  let pages = 0;
  for (const index of ensembles.values()) {
    const lastLarge = new Map<number, LargeRow>();
    const check = (row: Row, view: DataView, at: number): void => {
      const place = placeIn(view, at);
      if (isCut(place)) add(place.file, index);
      else if (place.isLarge && place.offset > (lastLarge.get(place.file)?.place.offset ?? 0))
        lastLarge.set(place.file, { index, row, place });
    };
    for (let page = 0; page < index.rows.pages; page++) {
      index.rows.visitPage(page, check);
      if (++pages % pagesPerPause === 0) await db.pause();
    }
    for (const last of lastLarge.values()) candidates.push(last);
  }
  // Large values have the order of their records. They are checked from the last one, so an intact file takes one read.
  const settled = new Set<number>();
  for (const { index, row, place } of candidates.sort((one, other) => other.place.offset - one.place.offset)) {
    if (settled.has(place.file)) continue;
    const value = largePlaceIn(index.ensemble, index.rows.key(row), log.read(place));
    if (value !== undefined && isCut(value)) add(place.file, index);
    else settled.add(place.file);
  }
  return [...lost].map(([file, names]) => ({
    path: log.pathOf(file),
    what: lengths.has(file) ? `is truncated to ${lengths.get(file)} bytes` : "is missing",
    ensembles: names,
  }));
}
