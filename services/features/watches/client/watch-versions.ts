/** Tracks the version of each key that a watch has delivered, so that the watch can compare its state with the leader's. */
import type { ListPage } from "#protocol/operations/list";

export class KnownVersions {
  readonly byKey = new Map<string, string>();
  /**
   * The state of the background listing, or null once `byKey` is complete. A watch that resumes at a cursor does not know which versions its reader
   * has. So it lists the versions in the background, and records the keys that change meanwhile.
   */
  #listing: { readonly versions: Map<string, string>; readonly changed: Set<string>; next: string | null } | null;

  constructor(isResumed: boolean) {
    this.#listing = isResumed ? { versions: new Map(), changed: new Set(), next: "" } : null;
  }

  get isComplete(): boolean {
    return this.#listing === null;
  }

  /** Records the version of a key. Null means that the key was deleted. */
  set(key: string, version: string | null): void {
    this.#listing?.changed.add(key);
    if (version === null) this.byKey.delete(key);
    else this.byKey.set(key, version);
  }

  clear(): void {
    this.byKey.clear();
    this.#listing = null;
  }

  /** Continues the background listing for at most `pages` pages. @returns whether this call has read the last page. */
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

  /** Adopts the listed versions if the listing has ended. Call it when the watch has all changes up to a time after the last page was read. */
  caughtUp(): void {
    if (this.#listing?.next !== null) return;
    const { versions, changed } = this.#listing;
    for (const [key, version] of versions) if (!changed.has(key)) this.byKey.set(key, version);
    this.#listing = null;
  }
}
