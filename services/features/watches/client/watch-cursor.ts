/** The cursor of a watch: a place in a leader's history, with a checksum that also covers ensemble and selection. */
import { crc32 } from "node:zlib";
import { invalid } from "../../../rpc/arguments.ts";

/** All changes up to this one were told. */
export interface HistoryPlace {
  readonly history: string;
  readonly position: number;
}

export class WatchCursors {
  /** Its checksum. */
  readonly #selectionChecksum: number;
  /** Makes each cursor another one, also while no key changes. */
  #count = 0;

  constructor(selection: string) {
    this.#selectionChecksum = crc32(selection);
  }

  /** @param place null: no history leads on from here. */
  at(place: HistoryPlace | null): string {
    this.#count += 1;
    return this.#withChecksum(`${place?.history ?? ""}.${place?.position ?? 0}.${this.#count}`);
  }

  /** @throws QuorateError INVALID_ARGUMENT */
  placeOf(cursor: string): HistoryPlace | null {
    const [, text = "", history = "", position] = /^(([\w-]*)\.(\d{1,15})\.\d+)\.\w+$/.exec(cursor) ?? [];
    if (position === undefined || this.#withChecksum(text) !== cursor)
      throw invalid("the cursor is damaged, or belongs to another watch: use the same ensemble and the same selector");
    return history === "" ? null : { history, position: Number(position) };
  }

  #withChecksum(text: string): string {
    return `${text}.${crc32(text, this.#selectionChecksum)}`;
  }
}
