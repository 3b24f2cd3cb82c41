/**
 * A block is a copy of the entries of one range, encoded as a page. A leader joins blocks into pages without looking at their entries.
 * That takes a tenth of the time that LevelDB needs for the same entries. A block can be missing at any time.
 */
import { isExpiring } from "#machines/protocol/expiry";
import { compareKeys } from "#machines/protocol/key-order";
import { decodePage, encodePage, type ListedEntry, openPage } from "#machines/protocol/list";
import type { SpillHandle, ScannedKey } from "#machines/protocol/ports";
import type { KeySource } from "./key-source.ts";

/** After more writes, a new scan is cheaper. */
const maxOutdated = 8;
/** With larger values, the time goes into their bytes, and a block saves little. */
const maxValueBytes = 1024;
const maxBlockBytes = 128 * 1024;

export class Block {
  #kept: SpillHandle | null;
  /** Keys that were written since the copy was made. */
  #outdated: string[];

  private constructor(kept: SpillHandle | null, outdated: string[]) {
    this.#kept = kept;
    this.#outdated = outdated;
  }

  /** @param keys all keys of a range, in their order. @returns null if they do not suit a block. */
  static of(keys: readonly ScannedKey[], source: KeySource): Block | null {
    const entries: ListedEntry[] = [];
    const unread: string[] = [];
    for (const { key, isDeleted, object } of keys) {
      if (isDeleted) continue;
      if (object === undefined) unread.push(key);
      else entries.push(object);
    }
    const bytes = unread.length > maxOutdated ? null : encode(entries);
    return bytes === null ? null : new Block(source.keep(bytes), unread);
  }

  get isLost(): boolean {
    return this.#kept === null;
  }

  noteWrite(key: string): void {
    if (this.#kept === null || this.#outdated.includes(key)) return;
    if (this.#outdated.push(key) > maxOutdated) [this.#kept, this.#outdated] = [null, []];
  }

  /** The entries as they are now; null if the block is lost. */
  read(source: KeySource): Uint8Array | null {
    let bytes = this.#kept?.() ?? null;
    if (bytes !== null && this.#outdated.length > 0) {
      bytes = updated(bytes, this.#outdated, source);
      [this.#kept, this.#outdated] = [bytes && source.keep(bytes), []];
    }
    if (bytes === null) this.#kept = null;
    return bytes;
  }
}

function updated(bytes: Uint8Array, outdated: readonly string[], source: KeySource): Uint8Array | null {
  const page = openPage(bytes);
  if (page === null) return null;
  const entries = [...decodePage(page).entries];
  for (const key of outdated) {
    const read = source.read(key);
    if (read.kind === "damaged") return null;
    const behind = entries.findIndex((entry) => compareKeys(entry.key, key) >= 0);
    const now = read.kind === "found" && read.object.value !== null ? [read.object] : [];
    entries.splice(behind === -1 ? entries.length : behind, entries[behind]?.key === key ? 1 : 0, ...now);
  }
  return encode(entries);
}

/** An entry that expires shows the time that it has left, so it cannot be copied. */
function encode(entries: readonly ListedEntry[]): Uint8Array | null {
  const valueBytes = entries.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
  if (valueBytes > maxValueBytes * entries.length || entries.some(({ value }) => isExpiring(value))) return null;
  const bytes = encodePage({ entries, next: "" }, true);
  return bytes.length > maxBlockBytes ? null : bytes;
}
