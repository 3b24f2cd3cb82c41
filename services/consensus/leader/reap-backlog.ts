/**
 * The keys that the reaper has yet to examine, a page at a time.
 *
 * A leader remembers the keys that it deletes, so reaping does not depend on the size of the ensemble. A walk of the
 * tree finds the other tombstones: those of earlier epochs, and those that did not fit into memory while a member was
 * down.
 */
import { isTombstoneHash } from "../../storage/objects/content-hash.ts";
import type { PeerObjects } from "../objects.ts";

/** The number of keys or tree entries in the smallest page. It also limits the tombstones in one round. */
export const pageEntries = 256;
/** The limits on the number and the total length of the keys that are remembered for the next pass. */
const maxKeys = 50_000;
const maxKeyChars = 8 * 2 ** 20;
/** The limit on the total length of the remembered keys in one page. */
const maxPageChars = 2 * 2 ** 20;
/** A pass over this many keys does not wait for further ones. */
const longPassKeys = 8 * pageEntries;

/**
 * What follows a page: more `keys` or tombstones that are known to be there, more of a `walk` that may find none, a new
 * `pass` over the few keys that were deleted meanwhile, or `nothing`.
 */
type NextPage = "keys" | "walk" | "pass" | "nothing";

export class ReapBacklog {
  readonly #objects: Pick<PeerObjects, "leaves" | "tombstones">;
  /** The keys of the current pass that have not been examined, and the keys for the next pass. */
  #current: string[] = [];
  #next = new Set<string>();
  #nextChars = 0;
  /** The keys that wait for a pass without causing one. */
  #parked: string[] = [];
  /** The position of the running walk, or null if none is running. */
  #walk: { readonly after: string | null } | null = { after: null };
  #needsWalk = false;
  /** Makes `advance` drop the page that `page` has returned last. */
  #drop = (): void => undefined;

  constructor(objects: Pick<PeerObjects, "leaves" | "tombstones">) {
    this.#objects = objects;
  }

  /** Whether more than a page of tombstones can be found only by a walk. */
  get hasForgotten(): boolean {
    return this.#objects.tombstones > this.#current.length + this.#next.size + this.#parked.length + pageEntries;
  }

  /** Whether enough keys wait for a pass to begin at once. */
  get isLong(): boolean {
    return this.#next.size >= longPassKeys;
  }

  add(key: string): void {
    if (this.#next.has(key)) return;
    if (this.#next.size >= maxKeys || this.#nextChars >= maxKeyChars) return this.walkAgain();
    this.#next.add(key);
    this.#nextChars += key.length;
  }

  /** Asks for a walk that begins after this call. */
  walkAgain(): void {
    this.#needsWalk = true;
  }

  /** Keeps a key whose tombstone is pinned. It is examined again after the next deletion, so an idle leader needs no timer for it. */
  park(key: string): void {
    this.#parked.push(key);
  }

  /** Returns the keys of the first page, of about this size. They stay in the backlog until `advance` is called. */
  async page(size = pageEntries): Promise<readonly string[]> {
    // During a walk, a pass begins only for a full page of keys. Otherwise a steady trickle of deletions would keep the walk from ever going on.
    if (this.#current.length === 0 && (this.#walk === null || this.#next.size >= pageEntries)) this.#beginPass();
    let first = this.#current.length;
    const lowest = Math.max(0, first - size);
    for (let chars = 0; first > lowest && chars < maxPageChars;) chars += this.#current[--first]?.length ?? 0;
    const keys = this.#current.slice(first);
    const dropKeys = (): void => void this.#current.splice(first);
    const { hasForgotten } = this;
    if (this.#walk === null || (keys.length > 0 && !hasForgotten)) {
      this.#drop = dropKeys;
      return keys;
    }
    const entries = await this.#objects.leaves(
      this.#walk.after,
      hasForgotten ? Math.max(pageEntries, size / 8) : pageEntries,
    );
    const last = entries.at(-1);
    this.#drop = () => {
      dropKeys();
      this.#walk = last === undefined ? null : { after: last.key };
    };
    return [...new Set([...keys, ...entries.flatMap(({ key, hash }) => (isTombstoneHash(hash) ? key : []))])];
  }

  advance(): NextPage {
    this.#drop();
    if (this.#walk === null && this.#needsWalk) {
      this.#walk = { after: null };
      this.#needsWalk = false;
    }
    if (this.#current.length > 0) return "keys";
    if (this.#walk !== null) return this.hasForgotten ? "keys" : "walk";
    return this.#next.size > 0 ? "pass" : "nothing";
  }

  #beginPass(): void {
    for (const key of this.#parked) this.#next.add(key);
    this.#current = [...this.#next];
    this.#next = new Set();
    this.#parked = [];
    this.#nextChars = 0;
  }
}
