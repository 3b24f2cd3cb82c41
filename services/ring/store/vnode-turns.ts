/**
 * Detects a lost end of the ring's LevelDB log, which LevelDB takes for a torn write. Each batch stores its turn in a record, and a high-water
 * mark (storage/log/high-water.ts) repeats that turn.
 */
import { lossMark, markEntry } from "#protocol/ring/vnode-store";
import type { Files } from "../../storage/disk/files.ts";
import { type Mark, readMark } from "../../storage/log/high-water.ts";
import { decodeEntry, encodeEntry, vnodeKey } from "./vnode-codec.ts";

export const turnKey = vnodeKey(lossMark.partition, "turn");

export const encodeTurn = (turn: number): Buffer =>
  encodeEntry(turnKey, { value: markEntry.value, stamp: { ...markEntry.stamp, count: turn } });

/** Returns 0 for a missing or damaged record. */
export function decodeTurn(record: Buffer | undefined): number {
  const found = decodeEntry(turnKey, record);
  return found.kind === "found" ? found.entry.stamp.count : 0;
}

/** The mark lies beside the store's folder, so that it also reveals a removed folder or an older copy. */
export const highWaterPath = (dir: string): string => `${dir}.high-water`;

export const markOf = (turn: number): Mark => ({ turn, chain: 0, generation: 0 });

/** Describes the loss if the store in `dir` has acknowledged a later turn than `stored`. */
export async function describeLostTurns(files: Files, dir: string, stored: number): Promise<string | undefined> {
  const mark = await readMark(files, highWaterPath(dir));
  if (mark === undefined || mark.turn <= stored) return undefined;
  return `the newest writes are lost: the store ends at turn ${stored} of ${mark.turn}`;
}
