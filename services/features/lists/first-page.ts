/**
 * Joins the parts of a list's first page, so that a short list is one page and shows one point in time (docs/reference/GUARANTEES.md, S5).
 *
 * One read of the leader can end anywhere, for example at a run of tombstones, and it cannot use keys that are being written. The leader then settles
 * those keys and reads on. Meanwhile it applies each change within the bounds that it has read, so the joined entries are current when it sends them.
 */
import { compareKeys, isBetween, keyAfter } from "#protocol/operations/key-order";
import type { ListedEntry, ListPage, ListRequest } from "#protocol/operations/list";

export interface SizedEntry extends ListedEntry {
  /** The size of the stored value, also if the page omits values. */
  readonly valueBytes: number;
}

/** The result of one read. */
export interface PagePart extends ListPage {
  readonly entries: readonly SizedEntry[];
  /** The number of keys that the read has passed, including tombstones. */
  readonly taken: number;
}

type Selection = Pick<ListRequest, "start" | "end" | "reverse" | "limit">;

/** A list of at most this many entries is one page. */
export const onePageEntries = 200;
/** A list of at most this many bytes of keys and values is one page. */
export const onePageBytes = 128 * 1024;
/** An upper bound for what a stored value has beyond the user's bytes, such as the header of its expiry. */
const headerBytes = 160;
/** An upper bound for the encoded size of an entry without key and value. */
export const entryBytes = 48;

/** Whether a first page may end after these entries, although the selection continues. */
export function mayEndAfter(entries: readonly SizedEntry[], limit: number): boolean {
  if (entries.length >= limit || entries.length > onePageEntries) return true;
  const bytes = entries.reduce((sum, { key, valueBytes }) => sum + key.length + valueBytes, 0);
  return bytes > onePageBytes + entries.length * headerBytes;
}

export class FirstPage {
  readonly #selection: Selection;
  readonly #entries = new Map<string, SizedEntry>();
  /** The cursor after the last part. */
  #next = "";
  #taken = 0;

  constructor(selection: Selection) {
    this.#selection = selection;
  }

  /** Adds the next part. The caller has to do so in the turn in which it has read the part. */
  add({ entries, next, taken }: PagePart): void {
    for (const entry of entries) this.#entries.set(entry.key, entry);
    this.#next = next;
    this.#taken += taken;
  }

  /** The number of deleted keys that the parts have passed. */
  get skipped(): number {
    return this.#taken - this.#entries.size;
  }

  /** The part of the selection that is still to be read. */
  rest(): Selection {
    const { start, end, reverse, limit } = this.#selection;
    const bounds = reverse ? { start, end: this.#next } : { start: keyAfter(this.#next), end };
    return { ...bounds, reverse, limit: limit - this.#entries.size };
  }

  /** Whether one of the parts has covered this key. */
  hasRead(key: string): boolean {
    const { start, end, reverse } = this.#selection;
    if (this.#next === "") return isBetween(key, start, end);
    return reverse ? isBetween(key, this.#next, end) : isBetween(key, start, keyAfter(this.#next));
  }

  /** Applies a change of a key that has been read. @param entry null if the key was deleted. */
  change(key: string, entry: SizedEntry | null): void {
    if (entry === null) this.#entries.delete(key);
    else this.#entries.set(key, entry);
  }

  get mayEnd(): boolean {
    return this.#next === "" || mayEndAfter([...this.#entries.values()], this.#selection.limit);
  }

  /** Returns the joined page, cut to the request's limit and to `maxBytes`. It always has room for one entry. */
  page(maxBytes: number): ListPage {
    const { reverse, limit } = this.#selection;
    const all = [...this.#entries.values()].sort((a, b) => compareKeys(a.key, b.key) * (reverse ? -1 : 1));
    let bytes = 0;
    const cut = all.findIndex(({ key, value }, at) => {
      bytes += entryBytes + Buffer.byteLength(JSON.stringify(key)) + (value?.length ?? 0);
      return at === limit || (at > 0 && bytes > maxBytes);
    });
    if (cut === -1) return { entries: all, next: this.#next };
    return { entries: all.slice(0, cut), next: (all[cut - 1] as SizedEntry).key };
  }
}
