/**
 * The camera holds the visible part of the drawing and its scale. It follows the active states until the user moves it.
 */
import { batch, computed, effect, signal, untracked } from "@preact/signals";
import type { Point, Rectangle } from "../../chart/drawing.ts";
import { isWithin } from "../../chart/parts.ts";
import { drawn, isFirstPage, requestedState } from "./chart-view.ts";
import { steady } from "../widgets/memo.ts";
import { selected } from "../state/model.ts";
import { reads } from "../state/reads.ts";
import { route } from "../state/route.ts";
import { group, lastMove, lastTaken, leaders, shown } from "../state/selection.ts";
import { frame } from "./frame.ts";

/** At this scale the chart's smallest text has 11 pixels. */
export const readable = 0.92;
/** Down to this scale, enlarged names still fit their boxes. */
const readableNames = 0.65;
/** Down to this scale, the first screen shows all of its chart. */
const minWholeScale = 0.42;
const largest = { fitted: 1.3, zoomed: 3 };
const margin = 24;

/** The position of the drawing's upper left corner in the frame, in pixels. */
export const offset = signal({ x: 0, y: 0, isGliding: false });
export const isFollowing = signal(true);
/** The chosen zoom. Null fits the drawing but keeps it readable, and 0 shows all of it. */
const zoom = signal<number | null>(null);

const drawing = computed(() => drawn.value?.drawing);

/** The scale at which the whole drawing is visible. */
export const fitScale = computed(() => {
  const { width = 1, height = 1 } = drawing.value ?? {};
  return Math.max(0.005, Math.min(frame.value.width / width, frame.value.height / height, largest.fitted));
});

/** Whether the drawing has only names and markers. Their text is larger than that of labels. */
const isBare = computed(() => {
  const view = drawn.value?.view;
  return view?.hasTokens === true && !view.hasLabels && view.hasEventNames !== true;
});

const isFlat = computed(() => drawing.value?.boxes.every(({ depth }) => depth === 0) === true);

/** The smallest scale at which all text of the current drawing can be read. */
export const readableNow = computed(() => (isBare.value ? readableNames : readable));

export const scale = computed(() => {
  if (zoom.value === null && isFirstPage.value && isBare.value && fitScale.value >= minWholeScale && isFlat.value)
    return fitScale.value;
  if (zoom.value === null) return Math.max(fitScale.value, readable);
  return Math.max(zoom.value, zoom.value === 0 ? fitScale.value : Math.min(fitScale.value, readable));
});

/** The visible part of the drawing with a margin. It moves in steps, so that it seldom changes. */
export const sight = steady<Rectangle>(() => {
  const step = 100;
  const steps = (pixels: number): number => Math.floor(pixels / scale.value / step) * step;
  const { x, y } = offset.value;
  const { width, height } = frame.value;
  return { x: steps(-x) - step, y: steps(-y) - step, width: steps(width) + 4 * step, height: steps(height) + 4 * step };
});

/** The drawing never leaves the frame. @returns whether it moved. */
function moveTo(x: number, y: number, isGliding = false): boolean {
  const within = (wanted: number, side: "width" | "height"): number => {
    const spare = frame.peek()[side] - (drawing.peek()?.[side] ?? 0) * scale.peek();
    return Math.round(spare >= -1 ? spare / 2 : Math.min(0, Math.max(spare, wanted)));
  };
  const before = offset.peek();
  const next = { x: within(x, "width"), y: within(y, "height"), isGliding };
  if (next.x === before.x && next.y === before.y) return false;
  offset.value = next;
  return true;
}

export function panBy(x: number, y: number): boolean {
  const hasMoved = moveTo(offset.peek().x + x, offset.peek().y + y);
  if (hasMoved) isFollowing.value = false;
  return hasMoved;
}

/** @param around the point of the frame that stays. Without one, the view keeps what it follows in sight. */
export function zoomBy(factor: number, around?: Point): void {
  const before = scale.peek();
  const { x, y } = offset.peek();
  const at = around ?? { x: frame.peek().width / 2, y: frame.peek().height / 2 };
  batch(() => {
    zoom.value = Math.min(largest.zoomed, before * factor);
    const grown = scale.peek() / before;
    moveTo(at.x - (at.x - x) * grown, at.y - (at.y - y) * grown);
    if (around !== undefined) isFollowing.value = false;
    else aim(false);
  });
}

/** Whether nobody has zoomed or moved the camera. */
export const isUntouched = computed(() => isFollowing.value && (zoom.value ?? 0) === 0);

/** Chooses between the whole drawing and a readable size. A zoom that a person has set stays. */
export function showWhole(isWhole: boolean): void {
  if ((zoom.peek() ?? 0) !== 0) return;
  zoom.value = isWhole ? 0 : null;
  aim(false);
}

/** Turns the following of active states on or off. Following returns to a readable size. */
export function follow(isOn: boolean): void {
  batch(() => {
    [isFollowing.value, zoom.value, requestedState.value] = [isOn, null, null];
    aim(false);
  });
}

/** The active states of one actor, those that it has just entered first. */
export const followed = steady(() => {
  const entry = selected.value;
  const wanted = [
    entry?.what === "record" ? entry.record.node : null,
    ...[route.value.node, leaders.value.get(group.value)?.node, lastMove.value?.record.node],
  ];
  const [actor = shown.value[0]] = wanted.flatMap((name) => shown.value.filter(({ node }) => node === name));
  const before = actor?.lastStep?.record.before ?? [];
  return actor?.at.toSorted((a, b) => Number(before.includes(a)) - Number(before.includes(b))) ?? [];
});

/**
 * Shows as many of the followed states as fit, then the last label and their parents. The camera moves only if it must.
 */
function aim(isGliding: boolean): void {
  const paths =
    requestedState.peek() !== null ? [requestedState.peek() ?? ""] : isFollowing.peek() ? followed.peek() : [];
  const around = paths.map(
    (path) =>
      drawing
        .peek()
        ?.boxes.filter((box) => isWithin(path, box.path))
        .reverse() ?? [],
  );
  const taken =
    drawing.peek()?.edges.filter(({ transitions }) => transitions.includes(lastTaken.peek()[0] ?? "")) ?? [];
  const boxes: Rectangle[] = [
    ...around.flatMap((chain) => chain.slice(0, 1)),
    ...taken
      .map(({ label }) => label)
      .filter(({ width }) => width > 0 && isFollowing.peek() && requestedState.peek() === null),
    ...around.flat(),
  ];
  const along = (axis: "x" | "y", side: "width" | "height"): number => {
    const now = offset.peek()[axis];
    const available = frame.peek()[side];
    let from = Infinity;
    let to = -Infinity;
    for (const box of boxes) {
      const start = Math.min(from, box[axis] * scale.peek() - margin);
      const end = Math.max(to, (box[axis] + box[side]) * scale.peek() + margin);
      if (end - start <= available || from === Infinity) [from, to] = [start, Math.min(end, start + available)];
    }
    const stays = from === Infinity || (isGliding && from + now >= 0 && to + now <= available);
    return stays ? now : (available - from - to) / 2;
  };
  moveTo(along("x", "width"), along("y", "height"), isGliding);
}

const place = computed(() => drawn.value?.place);
const active = computed(() => [...followed.value].sort().join());

effect(() => {
  reads(place.value);
  untracked(() => follow(true));
});

effect(() => {
  reads(drawing.value, frame.value, requestedState.value);
  aim(false);
});

effect(() => {
  reads(active.value);
  if (!isFollowing.peek()) return;
  requestedState.value = null;
  aim(true);
});
