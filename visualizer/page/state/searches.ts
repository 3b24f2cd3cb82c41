/** Asks the inspector for the lines of a pane, because a page has only the newest entries. */
import { computed, effect, type ReadonlySignal, signal } from "@preact/signals";
import { continuedBy } from "../../history/lines.ts";
import type { Found, LineQuery } from "../../history/stream.ts";
import { askSearch } from "./connection.ts";
import { calm, missed, phase, tailEntries } from "./model.ts";
import { reads } from "./reads.ts";

/** The entries of the last answer, whose actors need names. */
export const lastFound = signal<Found["entries"]>([]);

/** @returns the answer to the current query, or null while there is none. */
export function searchFor(query: ReadonlySignal<LineQuery | null>): ReadonlySignal<Found | null> {
  const answer = signal<{ readonly to: LineQuery; readonly found: Found } | null>(null);
  const found = computed(() => (answer.value?.to === query.value ? answer.value.found : null));
  /** Changes when the page's own entries no longer have all that has come after the answer. */
  const shortfall = computed(() => {
    reads(calm.value);
    const serial = found.peek()?.serial ?? Infinity;
    if ((tailEntries()[0]?.serial ?? 0) > serial + 1) outgrown = serial;
    return `${missed.value} ${outgrown}`;
  });
  let outgrown = 0;
  let asked: LineQuery | null = null;
  let isAsking = false;
  const ask = async (): Promise<void> => {
    const [to, earlier] = [query.peek(), found.peek()];
    if (to === null || (isAsking && asked === to)) return;
    [asked, isAsking] = [to, true];
    const next = await askSearch(to, earlier?.serial ?? 0);
    if (asked !== to) return;
    isAsking = false;
    if (next === null) return;
    const whole = earlier === null ? next : continuedBy(to, earlier, next);
    lastFound.value = whole.entries;
    answer.value = { to, found: whole };
  };
  effect(() => {
    reads(query.value, shortfall.value);
    if (phase.value === "open") void ask();
  });
  return found;
}
