/**
 * Reads LevelDB's manifest to find the live tables and log. A crash during a compaction leaves other, half-written tables,
 * which LevelDB deletes at its next open. Source: LevelDB doc/impl.md, db/version_edit.cc.
 */
import { checkLog, readRecords } from "./log-file.ts";
import { readVarint } from "./varint.ts";

/** The fields of each tag of a version edit: `n` is a varint, and `b` is a length-prefixed byte string. */
const layouts: Readonly<Record<number, string>> = {
  1: "b",
  2: "n",
  3: "n",
  4: "n",
  5: "nb",
  6: "nn",
  7: "nnnbb",
  9: "n",
};
const logNumber = 2;
const deletedFile = 6;
const newFile = 7;

/** The files that make up a store. */
interface Version {
  readonly tables: Set<number>;
  /** The oldest log whose writes are in no table, or 0 if the store has never had one. */
  log: number;
}

/** Returns the file numbers of the live tables, or undefined if the manifest cannot be read to its end. */
export function liveTables(manifest: Uint8Array): Set<number> | undefined {
  if (checkLog(manifest).damagedAt.length > 0) return undefined;
  const { tables, isWhole } = replay(manifest);
  return isWhole ? tables : undefined;
}

/** Returns the number of the log that LevelDB replays first, or 0. Like LevelDB, this function ignores an incomplete last record. */
export const liveLog = (manifest: Uint8Array): number => replay(manifest).log;

/** Applies the edits up to the first one that cannot be read. */
function replay(manifest: Uint8Array): Version & { readonly isWhole: boolean } {
  const version: Version = { tables: new Set(), log: 0 };
  const isWhole = [...readRecords(manifest)].every(
    (edit) => edit !== null && !edit.isUnverified && applyEdit(edit.content, version),
  );
  return { ...version, isWhole };
}

function applyEdit(edit: Buffer, version: Version): boolean {
  for (let at = 0; at < edit.length;) {
    const tag = readVarint(edit, at, edit.length);
    const layout = tag === undefined ? undefined : layouts[tag.value];
    if (tag === undefined || layout === undefined) return false;
    const numbers: number[] = [];
    at = tag.end;
    for (const part of layout) {
      const number = readVarint(edit, at, edit.length);
      if (number === undefined) return false;
      numbers.push(number.value);
      at = part === "b" ? number.end + number.value : number.end;
      if (at > edit.length) return false;
    }
    if (tag.value === logNumber) version.log = numbers[0] ?? 0;
    // For both of these tags, the first number is the level and the second is the file number.
    if (tag.value === newFile) version.tables.add(numbers[1] ?? 0);
    if (tag.value === deletedFile) version.tables.delete(numbers[1] ?? 0);
  }
  return true;
}
