/**
 * Finds the actors, timers and guards of a saved path again in an edited machine. Their ids cannot serve for that,
 * because XState derives them from the names of the machine and its states, or counts them anew in each run.
 */
import { grouped } from "../chart/boxes.ts";

/** An actor, a timer or a guard, by what its author has written. */
export interface Subject {
  /** An actor's own id or else its `src`, a timer's delay or event, or a guard's name or text. It may be empty. */
  readonly name: string;
  /** The path of the state that declares it. It is empty for the root, and for what no state declares. */
  readonly state: string;
  /** The name of an actor's logic. */
  readonly src?: string;
}

/** The subjects among which a step chooses, in one version of a machine. */
export interface Cast {
  readonly present: readonly Subject[];
  /** The signatures of all that the machine declares, present or not. */
  readonly declared: readonly string[];
}

export const signatureOf = ({ name, state }: Subject): string => `${name}\n${state}`;

const keyOf = ({ state }: Subject): string => state.slice(state.lastIndexOf(".") + 1);

/** Subjects that give the same text are alike. An undefined result is like no other. */
type Likeness = (subject: Subject) => string | undefined;

const byName: readonly Likeness[] = [
  (one) => (one.name === "" ? undefined : `${one.name}\n${keyOf(one)}`),
  ({ name }) => name || undefined,
];
const byPlace: readonly Likeness[] = [({ src }) => src || undefined, ({ state }) => state, keyOf, () => ""];

/**
 * Pairs the subjects of two versions by their names. One that the edit has removed is also paired with one that it has
 * added, as a renamed one. Nothing else takes the place of a subject.
 * @returns the index in `now.present` for each index in `before.present` that has a counterpart.
 */
export function counterparts(before: Cast, now: Cast): Map<number, number> {
  const pairs = new Map<number, number>();
  const pair = (likeness: Likeness, isExact: boolean, mustBeRenamed: boolean): void => {
    const groupsOf = (own: Cast, other: Cast, paired: ReadonlySet<number>) => {
      const known = new Set(mustBeRenamed ? [...other.declared, ...other.present.map(signatureOf)] : []);
      const open = [...own.present.entries()].filter(
        ([at, one]) => !paired.has(at) && likeness(one) !== undefined && !known.has(signatureOf(one)),
      );
      return grouped(open, ([, one]) => likeness(one) ?? "");
    };
    const candidates = groupsOf(now, before, new Set(pairs.values()));
    for (const [text, old] of groupsOf(before, now, new Set(pairs.keys()))) {
      const alike = candidates.get(text) ?? [];
      if (!isExact && alike.length !== old.length) continue;
      for (const [rank, [at]] of old.slice(0, alike.length).entries()) pairs.set(at, alike[rank]?.[0] ?? 0);
    }
  };
  pair(signatureOf, true, false);
  for (const likeness of byName) pair(likeness, false, false);
  for (const likeness of byPlace) pair(likeness, false, true);
  return pairs;
}
