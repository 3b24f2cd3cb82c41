/**
 * Reads a store of the formats 3 to 5, for its migration and for the offline tools. It changes nothing.
 *
 * The database has a record for each object and for each segment of a tree. Format 5 adds a checkpoint record and a log,
 * whose tail has the newest turns. Format 3 has a batch chain instead (format-3/commit-chain.ts). Large values are in
 * the files of `log/` or `values/`.
 */
import { QuorateError } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import { type Database, hasRecords, type Range, rangeOf } from "../database/database.ts";
import { decodeRecord } from "../database/records.ts";
import type { OpenedDatabase } from "../disk/disk.ts";
import type { Files } from "../disk/files.ts";
import { checkChain } from "../format-3/commit-chain.ts";
import type { ChainPosition, ReadFrame } from "../log/frame.ts";
import type { Mark } from "../log/high-water.ts";
import { Log, logFolder } from "../log/log.ts";
import { logStart, readTail, type Tail } from "../log/tail.ts";
import { formats } from "../metadata/record-codec.ts";
import { noCheckpoint } from "../recovery.ts";
import { segmentKind } from "./segments.ts";

export interface OldSource extends OpenedDatabase {
  readonly files: Files;
  readonly mark: Mark | undefined;
  readonly wasClosed: boolean;
  readonly format: number;
}

export interface OldStore {
  readonly db: Database;
  readonly log: Log;
  /** The sum that each tree has in the database. Undefined if the checkpoint is lost, or the batch chain is broken. */
  readonly sums: ReadonlyMap<EnsembleName, Uint8Array> | undefined;
  /** The trees that were rebuilt before the last stop, and may lack entries. */
  readonly inDoubt: readonly EnsembleName[];
  /** Passes the turns that the database lacks to `replay`. */
  readTail(replay: (frame: ReadFrame) => void | Promise<void>): Promise<Tail>;
}

interface OldCheckpoint extends ChainPosition {
  /** The log file that begins at this turn. */
  readonly file: number;
  readonly trees: readonly { readonly ensemble: EnsembleName; readonly sum: string; readonly isInDoubt?: true }[];
}

export const valuesFolder = "values";
const checkpointKey = Buffer.from("k");
/**
 * The ranges of all records, by their first letter: clean marker, checkpoint, inner pages, objects, segments, batch
 * chain, the mark of a value log, and sizes.
 */
export const oldRanges: readonly Range[] = ["c", "k", "n", "o", "s", "t", "v", "z"].map((kind) =>
  rangeOf(Buffer.from(kind)),
);

export const hasOldObjects = (db: Database): Promise<boolean> => hasRecords(db, rangeOf(Buffer.of(segmentKind)));

/** The caller closes the log. */
export async function openOldStore(dir: string, source: OldSource): Promise<OldStore> {
  const { db, files, mark, lost, isBlockDamage } = source;
  const log = await new Log(files, `${dir}/${logFolder}`).list(`${dir}/${valuesFolder}`);
  if (source.format < formats.logged) {
    const { turn, chain, sums, problem } = await checkChain(db, mark);
    // Damage within blocks need not cost the peers their trust: if the batch chain is intact up to the high-water mark,
    // its tree sums show whether each tree is complete.
    const isProved = isBlockDamage === true && mark !== undefined && problem === undefined;
    const last = { turn: Math.max(0, turn), chain };
    const tail = { last, newest: undefined, isEmpty: false, damaged: [] };
    return {
      db,
      log,
      sums: problem === undefined ? sums : undefined,
      inDoubt: [],
      readTail: async () => ({ ...tail, problem: isProved ? undefined : (lost ?? problem) }),
    };
  }
  const content = decodeRecord(checkpointKey, db.get(checkpointKey));
  const checkpoint = content && (JSON.parse(String(content)) as OldCheckpoint);
  const trees = checkpoint?.trees ?? [];
  return {
    db,
    log,
    sums: checkpoint && new Map(trees.map(({ ensemble, sum }) => [ensemble, Buffer.from(sum, "hex")])),
    inDoubt: trees.flatMap(({ ensemble, isInDoubt }) => (isInDoubt ? ensemble : [])),
    readTail: async (replay) => {
      if (checkpoint !== undefined) return readTail({ ...source, log }, { ...checkpoint, offset: 0 }, replay);
      // The frames of the last two files are contiguous up to the end, so they never replace a newer object with an older one.
      const file = log.numbers.filter((number) => log.pathOf(number).endsWith(".wal")).at(-2) ?? 0;
      return { ...(await readTail({ ...source, log }, { ...logStart, file }, replay)), problem: noCheckpoint };
    },
  };
}

/** Yields the records of a range in lists. A range that the database cannot finish just ends, and the sums reveal what is missing. */
export async function* readableRecords(db: Database, range: Range, values = true): ReturnType<Database["scan"]> {
  try {
    yield* db.scan(range, values);
  } catch (error) {
    if (!(error instanceof QuorateError && error.code === "CORRUPT")) throw error;
  }
}
