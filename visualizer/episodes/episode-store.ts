/** Keeps the episodes that the server has found, and chooses those that are worth listing. */
import { groupOf } from "../history/active-state.ts";
import type { Episode, KeptEpisode } from "./episode.ts";

export const maxListed = 30;
/** Episodes of one kind within this interval usually share one cause, such as a killed node. */
export const sameCauseMs = 5000;

/** Requests and puts have shelves of their own, as each ensemble has, so that a flood of one displaces no other. */
const shelfSizes = new Map([
  ["a request", 2],
  ["a put", 5],
]);
const maxOfEnsemble = 100;
const maxSteps = 30_000;

const ensembleOf = ({ end }: Episode): string => groupOf(end.record.actor);
const shelfOf = (one: Episode): string => (shelfSizes.has(`a ${one.kind}`) ? `a ${one.kind}` : ensembleOf(one));

export class EpisodeStore {
  /** Counts the changes. */
  revision = 0;
  /** Whether an episode other than a request or a put has had to make room. */
  hasForgotten = false;
  /** By id, oldest first. */
  readonly #all = new Map<number, KeptEpisode>();
  readonly #shelves = new Map<string, Set<number>>();
  #steps = 0;

  get all(): KeptEpisode[] {
    return [...this.#all.values()];
  }

  get(id: number | undefined): KeptEpisode | undefined {
    return this.#all.get(id ?? -1);
  }

  /** Adds an episode, or replaces the one with its id. */
  keep(episode: KeptEpisode): void {
    const name = shelfOf(episode);
    const shelf = this.#shelves.get(name) ?? new Set();
    this.#steps += episode.steps.length - (this.get(episode.id)?.steps.length ?? 0);
    this.#all.set(episode.id, { ...episode, revision: (this.revision += 1) });
    this.#shelves.set(name, shelf.add(episode.id));
    for (const id of shelf) if (shelf.size > (shelfSizes.get(name) ?? maxOfEnsemble)) this.#forget(id);
    for (const id of this.#all.keys()) {
      if (this.#steps <= maxSteps) break;
      this.#forget(id);
    }
  }

  drop(id: number): void {
    const episode = this.get(id);
    if (episode === undefined) return;
    const shelf = this.#shelves.get(shelfOf(episode));
    shelf?.delete(id);
    if (shelf?.size === 0) this.#shelves.delete(shelfOf(episode));
    this.#all.delete(id);
    this.#steps -= episode.steps.length;
    this.revision += 1;
  }

  #forget(id: number): void {
    this.hasForgotten ||= !shelfSizes.has(shelfOf(this.get(id)!));
    this.drop(id);
  }

  /**
   * Returns the episodes for a page that shows this ensemble, newest first. One killed node can cause a thousand
   * elections. So an episode of another ensemble is listed only if no similar one is, and of the root ensemble only an
   * election.
   */
  worthListing(ensemble: string): KeptEpisode[] {
    const newestFirst = (a: Episode, b: Episode): number => b.end.serial - a.end.serial;
    const isNear = (one: Episode): boolean => one.kind === "put" || ["", ensemble].includes(ensembleOf(one));
    const all = this.all.sort(newestFirst);
    const listed = all.filter(isNear);
    for (const one of all) {
      if (isNear(one) || (ensembleOf(one) === "root" && one.kind !== "election")) continue;
      if (!listed.some(({ kind, end }) => kind === one.kind && Math.abs(end.time - one.end.time) < sameCauseMs))
        listed.push(one);
    }
    return listed.sort(newestFirst);
  }
}
