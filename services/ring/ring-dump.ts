/** Reads the ring's entries from a stopped node's data directory, in both layouts. Does not change the directory. */
import { decodeRingKey } from "#protocol/ring/ring-key";
import type { RingEntry } from "#protocol/ring/ring-transfer";
import { lossMark, type VnodePosition } from "#protocol/ring/vnode-store";
import type { Finding } from "../storage/check/findings.ts";
import { openReadCopy, openTempDirectory } from "../storage/check/read-copy.ts";
import { isStore } from "../storage/check/store-check.ts";
import { eachRecord } from "../storage/database/database.ts";
import { findDamage } from "../storage/leveldb/salvage.ts";
import { nodeFiles } from "../storage/disk/node-files.ts";
import { decodeEntry, parseVnodeKey, vnodeKey } from "./store/vnode-codec.ts";
import { decodeTurn, describeLostTurns, turnKey } from "./store/vnode-turns.ts";
import { defaultReplicas, filledMark, hashedMark } from "./replica/layout.ts";

export type RingDumpItem = RingEntry | { readonly damaged: string } | { readonly lacks: string };

/** The key of a damaged record can be damaged too. */
function describeRecord(key: string): string {
  try {
    const { bucket, key: name } = decodeRingKey(Buffer.from(key, "latin1"));
    return `the ring: key ${JSON.stringify([bucket, name])}`;
  } catch {
    return "a record of the ring";
  }
}

export async function hasRingEntries(dir: string): Promise<boolean> {
  for await (const item of readRingEntries(dir)) if ("key" in item) return true;
  return false;
}

/** Returns the damage that a dump of the ring would meet. */
export async function checkRing(dir: string): Promise<Finding[]> {
  const findings: Finding[] = [];
  for await (const item of readRingEntries(dir))
    if ("damaged" in item) findings.push({ part: "ring", severity: "damage", where: "ring", what: item.damaged });
  return findings;
}

/** A key may occur more than once. @throws QuorateError LOCKED if a node uses the directory. */
export async function* readRingEntries(dir: string): AsyncGenerator<RingDumpItem> {
  const path = `${dir}/ring`;
  if (!(await isStore(dir))) return;
  if ((await nodeFiles.list(path)).length === 0) {
    if ((await describeLostTurns(nodeFiles, path, 0)) !== undefined)
      yield { damaged: `${path} (its files are missing)` };
    return;
  }
  const temp = await openTempDirectory(dir);
  try {
    const damage = await findDamage(nodeFiles, path, () => true);
    const { db, refused } = await openReadCopy(nodeFiles, path, temp.dir, damage !== undefined);
    try {
      const cause = damage?.what ?? refused ?? (await describeLostTurns(nodeFiles, path, decodeTurn(db.get(turnKey))));
      if (cause !== undefined) yield { damaged: `a part of ${path} (${cause})` };
      for await (const [at, bytes] of eachRecord(db, { gte: Buffer.alloc(1), lt: Buffer.alloc(3, 0xff) })) {
        const found = decodeEntry(at, bytes);
        const position = parseVnodeKey(at);
        if (found.kind !== "found") yield { damaged: describeRecord(position.key) };
        else if (position.partition !== lossMark.partition)
          yield { key: position.key, n: defaultReplicas, ...found.entry };
      }
      const has = ({ partition, key }: VnodePosition): boolean => db.get(vnodeKey(partition, key)) !== undefined;
      if (has(lossMark) || (has(hashedMark) && !has(filledMark)))
        yield { lacks: "the dump may lack keys of the ring, because the node was waiting for a refill" };
    } finally {
      await db.close();
    }
  } finally {
    await temp.close();
  }
}
