/** The version of each key that the reader of a watch knows. */
import type { ListPage } from "#machines/protocol/list";

export class KnownVersions {
  readonly byKey = new Map<string, string>();
  /** After a cursor, the reader knows more than its watch. The watch lists the versions, and notes which keys change meanwhile. */
  #listing: { readonly versions: Map<string, string>; readonly changed: Set<string>; next: string | null } | null;

  constructor(isResumed: boolean) {
    this.#listing = isResumed ? { versions: new Map(), changed: new Set(), next: "" } : null;
  }

  get isComplete(): boolean {
    return this.#listing === null;
  }

  /** @param version null if the key is gone. */
  set(key: string, version: string | null): void {
    this.#listing?.changed.add(key);
    if (version === null) this.byKey.delete(key);
    else this.byKey.set(key, version);
  }

  clear(): void {
    this.byKey.clear();
    this.#listing = null;
  }

  /** Lists up to so many more pages. @returns whether it has read the last one now. */
  async list(pages: number, read: (after: string) => Promise<ListPage>): Promise<boolean> {
    const listing = this.#listing;
    for (let left = pages; left > 0 && typeof listing?.next === "string"; left -= 1) {
      const { entries, next } = await read(listing.next);
      for (const { key, version } of entries) listing.versions.set(key, version);
      listing.next = next === "" ? null : next;
      if (next === "") return true;
    }
    return false;
  }

  /** The watch has all changes up to a moment after the pages that were read so far. */
  caughtUp(): void {
    if (this.#listing?.next !== null) return;
    const { versions, changed } = this.#listing;
    for (const [key, version] of versions) if (!changed.has(key)) this.byKey.set(key, version);
    this.#listing = null;
  }
}
