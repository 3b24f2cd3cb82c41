/** Reads a stopped node's directory as its next start would, in any format from 3 on, without changing it. */
import type { Database } from "../database/database.ts";
import type { Files } from "../disk/files.ts";
import { newLogFolder } from "../format-5/migrate.ts";
import { type OldStore, openOldStore } from "../format-5/old-store.ts";
import { Log, logFolder } from "../log/log.ts";
import type { Source } from "../recovery.ts";
import { closedName } from "../startup.ts";
import type { CheckedPromises } from "./promises.ts";

/** Describes a directory of the current format for `recover`. The caller closes the log. */
export async function sourceOf(files: Files, dir: string, db: Database, { mark }: CheckedPromises): Promise<Source> {
  const names = await files.list(dir);
  const log = await new Log(files, `${dir}/${names.includes(newLogFolder) ? newLogFolder : logFolder}`).list();
  return { db, files, log, mark, wasClosed: names.includes(closedName), cacheBytes: 0 };
}

/** Opens a directory of an earlier format. The caller closes the log. */
export async function oldStoreOf(
  files: Files,
  dir: string,
  db: Database,
  { mark, format }: CheckedPromises,
): Promise<OldStore & Pick<Source, "wasClosed">> {
  const wasClosed = (await files.list(dir)).includes(closedName);
  return { ...(await openOldStore(dir, { db, files, mark, wasClosed, format })), wasClosed };
}
