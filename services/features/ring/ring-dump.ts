/** Reads the ring's entries from a stopped node's data directory, in both layouts. Does not change the directory. */
import type { RingEntry } from "#machines/protocol/ring-transfer";
import { lossMark } from "#machines/protocol/vnode-store";
import { openReadCopy, openTempDirectory } from "../../storage/check/read-copy.ts";
import { isStore } from "../../storage/check/store-check.ts";
import { eachRecord } from "../../storage/database.ts";
import { checkTables } from "../../storage/leveldb/salvage.ts";
import { nodeFiles } from "../../storage/node-files.ts";
import { decodeEntry, parseVnodeKey } from "../../storage/vnode-codec.ts";
import { defaultReplicas } from "./replica/layout.ts";

export type RingDumpItem = RingEntry | { readonly damaged: string };

export async function hasRingEntries(dir: string): Promise<boolean> {
  const entries = readRingEntries(dir);
  const { done } = await entries.next();
  await entries.return(undefined);
  return done !== true;
}

/** A key may occur more than once. @throws QuorateError LOCKED if a node uses the directory. */
export async function* readRingEntries(dir: string): AsyncGenerator<RingDumpItem> {
  const path = `${dir}/ring`;
  if (!(await isStore(dir)) || (await nodeFiles.list(path)).length === 0) return;
  const temp = await openTempDirectory(dir);
  try {
    let isDamaged = false;
    for await (const { damages } of checkTables(nodeFiles, path)) isDamaged ||= damages.length > 0;
    const { db, refused } = await openReadCopy(nodeFiles, path, temp.dir, isDamaged);
    try {
      if (isDamaged || refused !== undefined) yield { damaged: `a part of ${path}` };
      for await (const [at, bytes] of eachRecord(db, { gte: Buffer.alloc(1), lt: Buffer.alloc(3, 0xff) })) {
        const found = decodeEntry(at, bytes);
        if (found.kind !== "found") yield { damaged: "a record of the ring" };
        else {
          const { partition, key } = parseVnodeKey(at);
          if (partition !== lossMark.partition) yield { key, n: defaultReplicas, ...found.entry };
        }
      }
    } finally {
      await db.close();
    }
  } finally {
    await temp.close();
  }
}
