/**
 * Shows a chart whole, at the most detailed level that fits the frame with readable text. The search runs when a chart opens and on
 * "Fit". It runs again after an edit or a resize of the window, unless a person has chosen another view or moved the camera.
 */
import { batch, computed, effect, signal, untracked } from "@preact/signals";
import type { ChartDefinition } from "../../chart/definition.ts";
import { roomOf } from "../../chart/drawing.ts";
import { levelsOf, mayFit } from "../../chart/levels.ts";
import { overviewOf, wholeView } from "../../chart/parts.ts";
import { fitScale, follow, isUntouched, readable, showWhole } from "./camera.ts";
import { chooseView, chosenView, drawn, isFirstPage, place, revision, view } from "./chart-view.ts";
import { reads } from "../state/reads.ts";
import { textParam } from "../state/route.ts";
import { chart, hasTokens } from "../state/selection.ts";
import { tests } from "../application/tests.ts";
import { frame } from "./frame.ts";

/** Below this scale the names of states would be cut, so the overview gives way to a list of states without arrows. */
const minOverviewScale = 0.65;
/** Below this scale a state has no room for any text, so only "Fit" shows such a list whole. */
const minListScale = 0.33;
/**
 * A small chart opens with its event names even if it then needs panning, down to this ratio of the frame's side to its own,
 * if both were squares. "Fit" still shows all of it.
 */
const minNamedScale = 0.45;
const maxSmallStates = 30;
/** So few states say little without their arrows, and never become a list. */
const maxTinyStates = 12;
/** A narrower frame, as on a phone, would show too little of such a chart. */
const minNamedWidth = 600;
/** A window that is being dragged is fitted once it has rested for this long. */
const resizeRestMs = 150;

/** The level that is being tried. Null when no search is in progress. */
const trial = signal<{ readonly level: number; readonly isRequested: boolean } | null>(null);
/** The choices of a view that the search has made. All others are a person's. */
const ownChoices = new WeakSet<object>();

const isReady = computed(() => chart.value !== null && frame.value.width > 0);

/** Returns the scale at which a level must fit the frame. The list of states, which follows the last level, always does. */
function minScaleOf(definition: ChartDefinition, level: number, isRequested: boolean): number {
  const levels = levelsOf(definition, hasTokens.peek());
  const keepsArrows = !hasTokens.peek() && definition.states.length <= maxTinyStates;
  if (level >= levels.length - 1) return level === levels.length - 1 && !keepsArrows ? minOverviewScale : 0;
  const keepsNames =
    !isRequested &&
    !hasTokens.peek() &&
    definition.states.length <= maxSmallStates &&
    levels[level]?.hasEventNames === true;
  return keepsNames && frame.peek().width >= minNamedWidth ? minNamedScale : readable;
}

function tryFrom(first: number, isRequested: boolean): void {
  const definition = chart.peek()?.definition;
  if (definition === undefined) return;
  const levels = levelsOf(definition, hasTokens.peek());
  const { width, height } = frame.peek();
  const level = levels.findIndex((one, at) => {
    const minScale = minScaleOf(definition, at, isRequested);
    return at >= first && mayFit(definition, one, { width: width / minScale, height: height / minScale });
  });
  const next = levels[level] ?? { ...overviewOf(definition, hasTokens.peek()), listAspect: width / height };
  batch(() => {
    trial.value = { level: level === -1 ? levels.length : level, isRequested };
    chooseView(next.hasEventNames === true ? { ...next, room: roomOf(width / readable, height / readable) } : next);
    ownChoices.add(chosenView.peek()!);
    showWhole(true);
  });
}

export function fit(): void {
  follow(true);
  tryFrom(0, true);
}

/** The first page has its overview already, and the player of tests needs every label to mark what is not covered. */
export function refit(): void {
  const chosen = chosenView.peek();
  const isOwnView = chosen === undefined ? !isFirstPage.peek() && tests.peek() === null : ownChoices.has(chosen);
  if (isReady.peek() && isOwnView && isUntouched.peek()) tryFrom(0, false);
}

/** The address has the level of detail that a person has chosen for the shown chart. */
const drawnParam = textParam("drawn");
let mirrored = "";

effect(() => {
  const definition = chart.value?.definition;
  const [wanted, chosen] = [drawnParam.value, chosenView.value];
  if (!isReady.value || definition === undefined) return;
  const isLinked = wanted !== mirrored && ["details", "overview"].includes(wanted);
  const { hasLabels, hasEventNames } = chosen?.view ?? {};
  const level = hasLabels && chosen?.paths.length === 0 ? "details" : hasLabels || hasEventNames ? "" : "overview";
  mirrored = isLinked ? wanted : chosen === undefined || ownChoices.has(chosen) ? "" : level;
  if (isLinked) chooseView(wanted === "details" ? wholeView : overviewOf(definition, hasTokens.peek()));
  else drawnParam.value = mirrored;
});

effect(() => {
  reads(place.value, revision.value, isReady.value);
  untracked(() => {
    trial.value = null;
    refit();
  });
});

let resizeTimer: ReturnType<typeof setTimeout> | undefined;

export function refitSoon(): void {
  clearTimeout(resizeTimer);
  resizeTimer = setTimeout(refit, resizeRestMs);
}

// The frame also changes when a toolbar wraps, which a refit can cause. So only the window is observed.
addEventListener("resize", refitSoon);

// A view that a person chooses ends the search, and opens at a readable size.
effect(() => {
  if (chosenView.value === undefined || ownChoices.has(chosenView.value)) return;
  untracked(() => {
    trial.value = null;
    showWhole(false);
  });
});

effect(() => {
  const tried = trial.value;
  const picture = drawn.value;
  const wanted = view.value;
  const definition = chart.peek()?.definition;
  if (tried === null || definition === undefined || picture?.place !== place.peek()) return;
  if (
    picture.layout === "pending" ||
    JSON.stringify(picture.view) !== JSON.stringify(wanted) ||
    picture.revision !== revision.peek()
  )
    return;
  untracked(() => {
    const { level, isRequested } = tried;
    const minScale = minScaleOf(definition, level, isRequested);
    const { width, height } = frame.peek();
    const byArea = Math.sqrt((width * height) / (picture.drawing.width * picture.drawing.height));
    if ((minScale === minNamedScale ? byArea : fitScale.peek()) < minScale) return tryFrom(level + 1, isRequested);
    trial.value = null;
    if (wanted.hasEventNames === true) return showWhole(false);
    return showWhole(fitScale.peek() < readable && (isRequested || fitScale.peek() >= minListScale));
  });
});
