/**
 * What the page calls the actors of an application. An actor's id, such as `cart:shop/x:1`, has its machine and its
 * path. It stays as it is in links and recordings.
 */
import { grouped } from "../chart/boxes.ts";
import { nameOf } from "../history/active-state.ts";
import { isTask } from "./task-chart.ts";

/** A longer name is abbreviated on a badge. */
const maxLetters = 14;

/** XState numbers an actor without an id as `x:1`. If `spawnChild` has started it, its parent calls it `undefined`. */
const anonymous = /(?<=^| )(?:x:(\d+)|undefined)(?=(?:-\d+)?$)/;

const machineOf = (actor: string): string => actor.slice(0, actor.indexOf(":"));

export class ActorNames {
  readonly #machines = new Map<string, string>();
  readonly #badges = new Map<string, string>();
  /** A filter asks for them at each line of the log. */
  readonly #aliases = new Map<string, readonly string[]>();

  /** @param actors the ids of all actors that the page can show. */
  constructor(actors: readonly string[]) {
    for (const actor of actors)
      if (!isTask({ machine: machineOf(actor) })) this.#machines.set(nameOf(actor), machineOf(actor));
    const all = Array.from(this.#machines.keys(), (path) => ({ path, parts: this.partsOf(path) }));
    const ends = all.flatMap(({ parts }) => endsOf(parts));
    const namesakes = grouped(ends, (end) => end);
    const named = all.map(({ path, parts }) => ({
      path,
      letters: Array.from(endsOf(parts).find((end) => namesakes.get(end)?.length === 1) ?? parts.join("/")),
    }));
    const shortened = [...grouped(named, ({ letters }) => abbreviated(letters))].flatMap(([text, alike]) => {
      const differsAt = alike[0].letters.findIndex((letter, at) => alike.some((one) => one.letters[at] !== letter));
      return alike.map((one) => ({ ...one, text: alike.length === 1 ? text : abbreviated(one.letters, differsAt) }));
    });
    for (const [text, alike] of grouped(shortened, (one) => one.text))
      for (const { path, letters } of alike) this.#badges.set(path, alike.length === 1 ? text : letters.join(""));
  }

  /** Returns the names of an actor's ancestors and its own, such as `shop` and `cart#1` for the path `shop/x:1`. */
  partsOf(path: string): string[] {
    const keys = path.split("/");
    return keys.map((key, at) => {
      const machine = this.#machines.get(keys.slice(0, at + 1).join("/"));
      if (machine === undefined) return key;
      const name = machine.replaceAll("/", "-");
      return key.replace(anonymous, (_, number?: string) => (number === undefined ? name : `${name}#${number}`));
    });
  }

  fullName(path: string): string {
    return this.partsOf(path).join("/");
  }

  /** Returns a short text that tells the actor from all others. It names ancestors only if it needs them for that. */
  badgeOf(path: string): string {
    return this.#badges.get(path) ?? abbreviated(Array.from(this.partsOf(path).at(-1) ?? ""));
  }

  /** Returns each name that the filter `actor:` takes for an actor. */
  aliasesOf(path: string): readonly string[] {
    const known = this.#aliases.get(path);
    if (known !== undefined) return known;
    const ends = [...endsOf(this.partsOf(path)), ...endsOf(path.split("/"))];
    const forms = ends.flatMap((end) => [end, shortName(end), end.replace(/#\d+$/, "")]);
    const aliases = [...new Set([...forms, this.badgeOf(path)])];
    this.#aliases.set(path, aliases);
    return aliases;
  }
}

/** Returns a name as the list of actors shows it. The actors of one machine often differ only at their ends. */
export function shortName(name: string): string {
  const letters = Array.from(name);
  return letters.length <= 26 ? name : `${letters.slice(0, 16).join("")}…${letters.slice(-9).join("")}`;
}

/** Returns `c`, `b/c` and `a/b/c`. */
function endsOf(parts: readonly string[]): string[] {
  return parts.map((_, at) => parts.slice(-1 - at).join("/"));
}

/** Keeps the start of a long name, and its end or else the letters around an index. */
function abbreviated(letters: readonly string[], around = letters.length): string {
  if (letters.length <= maxLetters) return letters.join("");
  const kept = maxLetters / 2;
  const from = Math.max(kept - 1, Math.min(around - 3, letters.length - kept));
  const middle = `${from < kept ? "" : "…"}${letters.slice(from, from + kept).join("")}`;
  return `${letters.slice(0, kept - 1).join("")}${middle}${from + kept < letters.length ? "…" : ""}`;
}
