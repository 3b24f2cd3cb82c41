/**
 * The judge of one watch: of each key it tells newer and newer versions, each once, and in the end it has told of all that is there. One that asks for each
 * change gets each, or a `reset`.
 */
import type { WatchEvent } from "#machines/protocol/public-types";
import { placeOf } from "./versions.ts";

export class WatchJudge {
  /** Versions by key, as the reader of the watch knows them. */
  readonly copy = new Map<string, string>();
  /** The newest version of each key that was ever told. */
  readonly #newest = new Map<string, string>();
  /** The keys that the watch has delivered since its start or its last reset. */
  readonly #delivered = new Set<string>();
  /** By key, the versions that were told one after the other; another map after each `reset`. */
  readonly #runs: Map<string, number[]>[] = [];
  #isSynced = false;
  readonly #found: (what: string) => void;
  events = 0;

  constructor(found: (what: string) => void) {
    this.#found = found;
  }

  /** The watch goes on at a cursor. It cannot know which versions were told, so a repaired entry may come again. */
  resume(): void {
    this.#delivered.clear();
  }

  take(event: WatchEvent<unknown>): void {
    this.events += 1;
    if (event.type === "reset") {
      this.copy.clear();
      this.#delivered.clear();
      this.#isSynced = false;
    }
    if (event.type === "synced" && !this.#isSynced) {
      this.#isSynced = true;
      this.#runs.push(new Map([...this.copy].map(([key, version]) => [key, [placeOf(version)]])));
    }
    if (event.type === "delete") this.copy.delete(event.key);
    if (event.type !== "put") return;
    const { key, version } = event.entry;
    const newest = this.#newest.get(key);
    const order = newest === undefined ? 1 : placeOf(version) - placeOf(newest);
    if (order < 0 || (order === 0 && this.#delivered.has(key)))
      this.#found(`a watch tells of ${key} at ${version} after it has told of ${newest}`);
    else this.#newest.set(key, version);
    this.#delivered.add(key);
    this.copy.set(key, version);
    if (!this.#isSynced) return;
    const run = this.#runs.at(-1);
    const places = run?.get(key);
    if (places === undefined) run?.set(key, [placeOf(version)]);
    else places.push(placeOf(version));
  }

  /** @returns whether this write was left out between two others that were told. */
  isMissing(key: string, version: string): boolean {
    const place = placeOf(version);
    return this.#runs.some((run) => {
      const places = run.get(key) ?? [];
      return place > (places[0] ?? place) && place < (places.at(-1) ?? place) && !places.includes(place);
    });
  }

  /** @returns how the copy differs from what is there; empty when it does not. */
  differenceTo(entries: ReadonlyMap<string, string>): string {
    for (const [key, version] of entries)
      if (this.copy.get(key) !== version)
        return `${key} is at ${version}, and the watch told ${this.copy.get(key) ?? "nothing"}`;
    for (const key of this.copy.keys()) if (!entries.has(key)) return `${key} is gone, and the watch did not tell`;
    return "";
  }
}
