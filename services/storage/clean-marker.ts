/**
 * The clean marker is a LevelDB record that is written when a store closes. It states that the stored inner tree pages match the last turn, and holds
 * the top hash and the checksum (`Sum` in tree/hashes.ts) of each tree. If the store finds the marker when it opens, it skips the scan of all
 * segments, and durably deletes the marker before any other write.
 *
 * The marker is valid only for the turn that it records, because an old marker can reappear when LevelDB loses later writes.
 *
 * Layout: CRC-32, format, turn (double), chain value (commit-chain.ts), number of trees (32 bits), then for each tree: length of the ensemble's name,
 * name, top hash, sum.
 */
import { crc32 } from "node:zlib";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { hashBytes } from "#machines/protocol/object";
import type { TreeState } from "./tree/tree.ts";
import { type Db, isCorruption } from "./level-db.ts";
import type { ChainPosition } from "./commit-chain.ts";

export const markerKey: Buffer = Buffer.from("c");
const format = 1;
const treesAt = 21;

export type TreeStates = ReadonlyMap<EnsembleName, TreeState>;

export function encodeMarker({ turn, chain }: ChainPosition, trees: TreeStates): Buffer {
  const header = Buffer.alloc(treesAt);
  header[4] = format;
  header.writeDoubleBE(turn, 5);
  header.writeUInt32BE(chain, 13);
  header.writeUInt32BE(trees.size, 17);
  const parts: Uint8Array[] = [header];
  for (const [ensemble, { topHash, sum }] of trees) {
    const name = Buffer.from(ensemble);
    parts.push(Buffer.from([name.length]), name, topHash, sum);
  }
  const record = Buffer.concat(parts);
  record.writeUInt32BE(crc32(record.subarray(4)), 0);
  return record;
}

/** Returns the tree states, or undefined unless the marker verifies and belongs to the last turn. */
function decodeMarker(record: Buffer, last: ChainPosition): TreeStates | undefined {
  if (record.length < treesAt || record.readUInt32BE(0) !== crc32(record.subarray(4)) || record[4] !== format)
    return undefined;
  if (record.readDoubleBE(5) !== last.turn || record.readUInt32BE(13) !== last.chain) return undefined;
  const trees = new Map<EnsembleName, TreeState>();
  let at = treesAt;
  for (let left = record.readUInt32BE(17); left > 0; left--) {
    const topAt = at + 1 + (record[at] ?? 0);
    const name = record.toString("utf8", at + 1, topAt);
    const bytes = (from: number): Uint8Array => new Uint8Array(record.subarray(from, from + hashBytes));
    trees.set(name, { topHash: bytes(topAt), sum: bytes(topAt + hashBytes) });
    at = topAt + 2 * hashBytes;
  }
  return at === record.length ? trees : undefined;
}

/**
 * Reads the clean marker. `present` is true if there is a marker to delete, valid or not. `trees` is undefined unless the marker is valid for the
 * turn `last`.
 */
export async function readMarker(
  db: Db,
  last: ChainPosition,
): Promise<{ readonly present: boolean; readonly trees: TreeStates | undefined }> {
  try {
    const record = await db.get(markerKey);
    if (record === undefined) return { present: false, trees: undefined };
    return { present: true, trees: decodeMarker(record, last) };
  } catch (error) {
    if (!isCorruption(error)) throw error;
    return { present: true, trees: undefined };
  }
}
