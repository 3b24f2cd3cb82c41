/**
 * Reads LevelDB's manifest to find the live table files. A crash during a compaction leaves other, half-written tables,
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
const deletedFile = 6;
const newFile = 7;

/** Returns the file numbers of the live tables, or undefined if the manifest cannot be read to its end. */
export function liveTables(manifest: Uint8Array): Set<number> | undefined {
  if (checkLog(manifest).damagedAt.length > 0) return undefined;
  const live = new Set<number>();
  for (const edit of readRecords(manifest)) {
    if (edit === null || !applyEdit(edit.content, live)) return undefined;
  }
  return live;
}

function applyEdit(edit: Buffer, live: Set<number>): boolean {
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
    // For both tags, the first number is the level and the second is the file number.
    if (tag.value === newFile) live.add(numbers[1] ?? 0);
    if (tag.value === deletedFile) live.delete(numbers[1] ?? 0);
  }
  return true;
}
