/** Opens a chart at the most detailed level that fits the frame with readable text. "Fit" repeats that search. */
import { batch, computed, effect, signal, untracked } from "@preact/signals";
import { levelsOf, mayFit } from "../chart/levels.ts";
import { fitScale, follow, frame, readable, zoomToFit } from "./camera.ts";
import { chooseView, chosenView, drawn, isFirstPage, place, view } from "./chart-view.ts";
import { reads } from "./reads.ts";
import { chart, hasTokens } from "./selection.ts";
import { tests } from "./tests.ts";

/** Below this scale the names of states would be cut, so a chart opens at a readable size around its active state instead. */
const minOpeningScale = 0.65;

/** The level that is being tried. Null when no search is in progress. */
const trial = signal<{ readonly level: number; readonly isRequested: boolean } | null>(null);

const isReady = computed(() => chart.value !== null && frame.value.width > 0);

function tryFrom(first: number, isRequested: boolean): void {
  const definition = chart.peek()?.definition;
  if (definition === undefined) return;
  const levels = levelsOf(definition, hasTokens.peek());
  const room = { width: frame.peek().width / readable, height: frame.peek().height / readable };
  const level = levels.findIndex(
    (one, at) => at >= first && (at === levels.length - 1 || mayFit(definition, one, room)),
  );
  const next = levels[level];
  batch(() => {
    trial.value = next === undefined ? null : { level, isRequested };
    if (next !== undefined) chooseView(next);
    else if (isRequested || fitScale.peek() >= minOpeningScale) zoomToFit();
  });
}

export function fit(): void {
  follow(true);
  tryFrom(0, true);
}

// The first page has its overview already, and the player of tests needs every label to mark what is not covered.
effect(() => {
  reads(place.value);
  if (!isReady.value) return;
  untracked(() => {
    trial.value = null;
    if (!isFirstPage.peek() && tests.peek() === null && chosenView.peek() === undefined) tryFrom(0, false);
  });
});

effect(() => {
  const [tried, picture, definition] = [trial.value, drawn.value, chart.peek()?.definition];
  if (tried === null || definition === undefined) return;
  const wanted = JSON.stringify(view.value);
  const isOverridden = wanted !== JSON.stringify(levelsOf(definition, hasTokens.peek())[tried.level]);
  if (
    !isOverridden &&
    (picture?.place !== place.peek() || picture.layout === "pending" || JSON.stringify(picture.view) !== wanted)
  )
    return;
  untracked(() => {
    if (isOverridden || fitScale.peek() >= readable) trial.value = null;
    else tryFrom(tried.level + 1, tried.isRequested);
  });
});
