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
  readonly #selection: number;
  /** Makes each cursor another one, also while no key changes. */
  #made = 0;

  constructor(selection: string) {
    this.#selection = crc32(selection);
  }

  /** @param place null: no history leads on from here. */
  at(place: HistoryPlace | null): string {
    this.#made += 1;
    return this.#sealed(`${place?.history ?? ""}.${place?.position ?? 0}.${this.#made}`);
  }

  /** @throws QuorateError INVALID_ARGUMENT */
  placeOf(cursor: string): HistoryPlace | null {
    const [, text = "", history = "", position] = /^(([\w-]*)\.(\d{1,15})\.\d+)\.\w+$/.exec(cursor) ?? [];
    if (position === undefined || this.#sealed(text) !== cursor)
      throw invalid("the cursor is damaged, or belongs to another watch: use the same ensemble and the same selector");
    return history === "" ? null : { history, position: Number(position) };
  }

  #sealed(text: string): string {
    return `${text}.${crc32(text, this.#selection)}`;
  }
}
