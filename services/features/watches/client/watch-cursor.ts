/**
 * Encodes the cursors of a watch. A cursor is a position in a leader's history (its log of recent changes), with a checksum that also covers the
 * ensemble and the key range.
 */
import { crc32 } from "node:zlib";
import { invalid } from "../../../rpc/arguments.ts";

/** A position in the history of one leader. The watch has all changes up to it. */
export interface HistoryPlace {
  readonly history: string;
  readonly position: number;
}

export function damagedCursor(): Error {
  return invalid("the cursor is damaged, or belongs to another watch: use the same ensemble and the same selector");
}

export class WatchCursors {
  readonly #selectionChecksum: number;
  /** A counter that makes each cursor distinct, even while no key changes. */
  #count = 0;

  constructor(selection: string) {
    this.#selectionChecksum = crc32(selection);
  }

  /** Returns a new cursor. If `place` is null, a watch that resumes at this cursor begins with `reset`. */
  at(place: HistoryPlace | null): string {
    this.#count += 1;
    return this.#withChecksum(`${place?.history ?? ""}.${place?.position ?? 0}.${this.#count}`);
  }

  /** @throws QuorateError INVALID_ARGUMENT */
  placeOf(cursor: string): HistoryPlace | null {
    const [, text = "", history = "", position] = /^(([\w-]*)\.(\d{1,15})\.\d+)\.\w+$/.exec(cursor) ?? [];
    if (position === undefined || this.#withChecksum(text) !== cursor) throw damagedCursor();
    return history === "" ? null : { history, position: Number(position) };
  }

  #withChecksum(text: string): string {
    return `${text}.${crc32(text, this.#selectionChecksum)}`;
  }
}
