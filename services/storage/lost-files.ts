/** Finds the log files that are missing or truncated, by comparing the places in the index with the files' lengths. It reads no file. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { Contents } from "./contents.ts";
import { placeIn } from "./index/row.ts";
import type { Row } from "./index/rows.ts";
import type { Log } from "./log/log.ts";

/** The search yields to the event loop after this many pages of rows. */
const pagesPerPause = 64;

export interface LostFile {
  readonly path: string;
  /** Describes the loss, as a predicate of the file. */
  readonly what: string;
  readonly ensembles: ReadonlySet<EnsembleName>;
}

export async function findLostFiles({ ensembles, db }: Contents, log: Log): Promise<LostFile[]> {
  const lengths = new Map(log.sizes).set(log.end.file, log.end.offset);
  const lost = new Map<number, Set<EnsembleName>>();
  let pages = 0;
  for (const { ensemble, rows } of ensembles.values()) {
    const check = (_: Row, view: DataView, at: number): void => {
      const { file, offset, length, isLarge, valueBytes } = placeIn(view, at);
      // A large value lies somewhere after its record, so this is a lower bound of its end. The scrub finds the rest.
      if (offset + length + (isLarge ? valueBytes : 0) <= (lengths.get(file) ?? 0)) return;
      lost.set(file, (lost.get(file) ?? new Set<EnsembleName>()).add(ensemble));
    };
    for (let page = 0; page < rows.pages; page++) {
      rows.visitPage(page, check);
      if (++pages % pagesPerPause === 0) await db.pause();
    }
  }
  return [...lost].map(([file, names]) => ({
    path: log.pathOf(file),
    what: lengths.has(file) ? `is truncated to ${lengths.get(file)} bytes` : "is missing",
    ensembles: names,
  }));
}
