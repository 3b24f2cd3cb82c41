/** The lines of the log and of the sequence: the server's answer to a query, and the matches that have come since. */
import { computed, effect, type ReadonlySignal, signal } from "@preact/signals";
import { countSkipped, type Fates, Receipts } from "../../cluster/sequence.ts";
import { isSequence, type Lines, matcherOf, newestLines } from "../../history/lines.ts";
import type { LineQuery } from "../../history/stream.ts";
import { cursor, first, lookAt, lookNow, moves, phase, tailEntries } from "../state/model.ts";
import { searchFor } from "../state/searches.ts";
import { steady } from "../widgets/memo.ts";
import { clockText, lineText } from "../widgets/text.ts";

export interface ShownLines extends Lines {
  /** False until the server has searched all that it holds. */
  readonly isSearched: boolean;
  /** Whether the list ends shortly after the selected moment, which lies before the newest lines. */
  readonly lacksNewer: boolean;
  readonly untold: number;
  readonly fates: Fates;
}

/** A list that has gone back to a moment also has this many entries after it. */
const laterEntries = 200;

/** @param pace reads the signals at whose changes the new matches are added. */
export function linesFor(wanted: ReadonlySignal<LineQuery | null>, pace: () => void): ReadonlySignal<ShownLines> {
  const upTo = signal<number | undefined>(undefined);
  const query = steady((): LineQuery | null => wanted.value && { ...wanted.value, upTo: upTo.value });
  const found = searchFor(query);
  const lines = computed((): ShownLines => {
    const [asked, answer] = [query.value, found.value];
    const { fateOf: fates } = new Receipts(asked !== null && isSequence(asked) ? tailEntries() : []);
    const known = { isSearched: answer !== null, lacksNewer: asked?.upTo !== undefined, fates };
    if (asked === null) return { ...known, entries: [], older: 0, untold: 0 };
    pace();
    const { serial = 0, entries = [], older = 0, untold = 0 } = answer ?? {};
    const own = answer === null && !isSequence(asked) ? [...moves.peek(), ...tailEntries()] : tailEntries();
    const later = own.filter((entry) => entry.serial > serial);
    const matches = matcherOf(asked, lineText.value);
    const held = entries.filter((entry) => entry.serial >= first.value.serial);
    const earlier = { entries: held, older: older < first.value.serial ? 0 : older };
    const joined = newestLines(
      asked,
      earlier,
      later.filter((entry) => matches(entry, fates)),
    );
    return { ...known, ...joined, untold: untold + (known.lacksNewer ? 0 : countSkipped(later)) };
  });
  effect(() => {
    const at = cursor.value;
    if (at === null) return void (upTo.value = undefined);
    const { entries, older } = lines.value;
    const isBefore = at <= older && !entries.some(({ serial }) => serial === at);
    if (isBefore || at > (upTo.peek() ?? Infinity)) upTo.value = at + laterEntries;
    return undefined;
  });
  return lines;
}

/** Returns what an empty list says. @param nothing the text for a list that is known to be empty. */
export function emptyText({ isSearched }: Pick<ShownLines, "isSearched">, nothing: string): string {
  if (isSearched) return nothing;
  return phase.value === "open" || phase.value === "connecting" ? "Searching …" : "Not known without the inspector.";
}

/** Says what a list leaves out, and leads to it. */
export function LeftOut({ older, lacksNewer }: Pick<ShownLines, "older" | "lacksNewer">) {
  const hasForgotten = older === 0 && first.value.serial > 1;
  if (older === 0 && !lacksNewer && !hasForgotten) return null;
  return (
    <p class="hint buttons" data-left-out>
      {hasForgotten && `The inspector has forgotten what was before ${clockText(first.value.time)}.`}
      {older > 0 && (
        <button type="button" class="link" onClick={() => lookAt(older)}>
          Older ones are left out: go back to them
        </button>
      )}
      {lacksNewer && (
        <button type="button" class="link" onClick={lookNow}>
          Newer ones are left out: go to the newest
        </button>
      )}
    </p>
  );
}
