/**
 * Migrates a store of the formats 3 to 5 in place. The format number in the metadata file, and the folder `log.new/`,
 * record its progress:
 *
 *   old format             The old store is unchanged, and its release can still use it. All objects are copied into a
 *                          log in `log.new/`, and their index into records that no earlier release reads. An
 *                          interrupted copy begins again.
 *   current, `log.new/`    The copy is durable and complete. The old records and files are deleted.
 *   current                `log.new/` has become `log/`.
 */
import { QuorateError } from "#common/errors";
import { Contents } from "../contents.ts";
import { clearRanges, type Database } from "../database/database.ts";
import type { Disk } from "../disk/disk.ts";
import type { ChainPosition } from "../log/frame.ts";
import { Log, logFolder } from "../log/log.ts";
import { formats } from "../metadata/record-codec.ts";
import type { Losses } from "../recovery.ts";
import { StoredIndex } from "../snapshot/stored-index.ts";
import { allStripes } from "../snapshot/stripes.ts";
import type { StorageOptions, Tuning } from "../storage-options.ts";
import { Writer } from "../writer.ts";
import { copyObjects } from "./copy.ts";
import { oldRanges, type OldSource, openOldStore, valuesFolder } from "./old-store.ts";

export interface Migration extends StorageOptions {
  readonly disk: Disk;
  readonly tuning: Tuning;
}

export const newLogFolder = "log.new";
const objectsPerReport = 100_000;

/**
 * Writes the copy. The caller then saves the metadata file in the current format, and calls `completeMigration`.
 * @param highestTurn returns the highest turn that was ever written, given the last one that the old store has.
 * @throws QuorateError CONFIG.
 */
export async function copyOldStore(
  { disk, tuning, onEvent }: Migration,
  source: OldSource,
  highestTurn: (last: ChainPosition) => number,
): Promise<Losses> {
  const { files, dir } = disk;
  const { db, format } = source;
  const report = (what: string): void => onEvent?.({ type: "migration", what });
  report(`migrating ${dir} from format ${format} to format ${formats.current}`);
  const old = await openOldStore(dir, source);
  const log = new Log(files, `${dir}/${newLogFolder}`);
  const contents = new Contents(db, log.read, 0);
  try {
    await clearRanges(db, [allStripes]);
    await files.makeDirectory(`${dir}/${newLogFolder}`);
    const stored = new StoredIndex(contents, tuning, undefined, false);
    const ports = { contents, log, stored, tuning, failed: () => undefined, checkpointed: () => undefined };
    // The new chain begins above the high-water mark, and above each turn on which the trust of a peer depends.
    const writer = new Writer(ports, { turn: highestTurn((await old.readTail(() => undefined)).last) + 1, chain: 0 });
    await writer.inLogOrder(log.roll(writer.position));
    let count = 0;
    const copied = await copyObjects(old, {
      contents,
      write: async (batch) => {
        await writer.inLogOrder(writer.append(batch));
        await writer.roll(tuning.checkpointBytes);
        const reports = Math.floor(count / objectsPerReport);
        count += batch.objects.length;
        if (Math.floor(count / objectsPerReport) > reports) report(`migrated ${count} objects`);
      },
    });
    await writer.completeSnapshot();
    return copied;
  } catch (cause) {
    // The disk may be full, and the old release may have to keep running on it.
    await log
      .close()
      .then(() => files.remove(`${dir}/${newLogFolder}`))
      .then(() => clearRanges(db, [allStripes]))
      .then(() => db.compact(allStripes))
      .catch(() => undefined);
    const message = `the migration of ${dir} from format ${format} has stopped: ${(cause as Error).message}`;
    throw new QuorateError("CONFIG", `${message}. Nothing is lost, and the next start begins it again`, { cause });
  } finally {
    contents.release();
    await Promise.all([log.close(), old.log.close()]);
  }
}

/** Deletes the old store, if the copy has not taken its place yet. The directory has the current format. */
export async function completeMigration({ disk, onEvent }: Migration, db: Database): Promise<void> {
  const { files, dir } = disk;
  if (!(await files.list(dir)).includes(newLogFolder)) return;
  for (const folder of [logFolder, valuesFolder]) await files.remove(`${dir}/${folder}`);
  // Once the copy is renamed, no start would remove a folder that a power cut has brought back.
  await files.syncDirectory(dir);
  await clearRanges(db, oldRanges);
  for (const range of oldRanges) await db.compact(range);
  await files.rename(`${dir}/${newLogFolder}`, `${dir}/${logFolder}`);
  await files.syncDirectory(dir);
  onEvent?.({ type: "migration", what: `${dir} has format ${formats.current}` });
}
