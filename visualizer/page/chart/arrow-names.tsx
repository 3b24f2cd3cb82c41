/** Names the events of an arrow that has no readable label, while it is pointed at or replayed. */
import { signal } from "@preact/signals";
import type { Drawing, Edge, Point, Rectangle } from "../../chart/drawing.ts";
import { distance } from "../../chart/geometry.ts";
import { shorten } from "../../chart/text.ts";
import { worded } from "../../chart/wording.ts";
import { along } from "../picture/seating.ts";
import { replayed } from "../replay/replay.ts";
import { chart, lastTaken } from "../state/selection.ts";
import { scale } from "./camera.ts";

/** The id of the arrow under the pointer. */
export const hoveredArrow = signal<string | null>(null);

const maxLetters = 48;
const letterWidth = 7.3;

const wordLetterWidth = 6.2;

/** Labels the arrows of an overview of usual ways. */
export function ArrowWords({ drawing }: { readonly drawing: Drawing }) {
  const taken = replayed.value === null ? [] : lastTaken.value;
  const side = 10 / scale.value;
  const heads = drawing.edges.filter(({ words }) => words).map(({ points }) => points.at(-1)!);
  const obstacles = [
    ...leavesOf(drawing),
    ...heads.map(({ x, y }) => ({ x: x - side / 2, y: y - side, width: side, height: 2 * side })),
  ];
  return drawing.edges.map((edge) => {
    const text = edge.words;
    if (text === undefined) return null;
    const halfWidth = (text.length * wordLetterWidth) / scale.value / 2;
    const halfHeight = 6 / scale.value;
    const { x, y } = placeOn(edge, drawing.width, obstacles, halfWidth, halfHeight);
    obstacles.push({ x: x - halfWidth, y: y - halfHeight, width: 2 * halfWidth, height: 2 * halfHeight });
    // The name of its event takes the place of the words.
    if (edge.id === hoveredArrow.value || edge.transitions.some((id) => taken.includes(id))) return null;
    return (
      <text key={edge.id} class="arrow-words" y="4" transform={`translate(${x} ${y}) scale(${1 / scale.value})`}>
        {text}
      </text>
    );
  });
}

export function ArrowNames({ drawing, isFar }: { readonly drawing: Drawing; readonly isFar: boolean }) {
  const taken = replayed.value === null ? [] : lastTaken.value;
  const hovered = hoveredArrow.value;
  const definition = chart.value?.definition;
  return drawing.edges.map((edge) => {
    const ids = edge.id === hovered ? edge.transitions : edge.transitions.filter((id) => taken.includes(id));
    if (ids.length === 0 || definition === undefined || (edge.label.width > 0 && !isFar)) return null;
    const labels = worded(definition).flatMap((one) => (ids.includes(one.id) ? (one.shownLabel ?? one.label) : []));
    const text = shorten([...new Set(labels)].join(", "), maxLetters);
    const width = text.length * letterWidth + 14;
    const { x, y } = placeOn(edge, drawing.width, leavesOf(drawing), width / scale.value / 2, 9 / scale.value);
    return (
      <g
        key={edge.id}
        class={edge.id === hovered ? "arrow-name pointed" : "arrow-name"}
        transform={`translate(${x} ${y}) scale(${1 / scale.value})`}
      >
        <rect x={-width / 2} y="-9" width={width} height="18" rx="9" />
        <text y="4">{text}</text>
      </g>
    );
  });
}

function leavesOf({ boxes }: Drawing): Rectangle[] {
  return boxes.filter(({ children }) => children !== "shown");
}

/** Returns the place on the arrow at which the name covers the least of any obstacle. */
function placeOn(
  { points }: Edge,
  width: number,
  obstacles: readonly Rectangle[],
  halfWidth: number,
  halfHeight: number,
): Point {
  const shared = (centre: number, half: number, start: number, length: number): number =>
    Math.max(0, Math.min(centre + half, start + length) - Math.max(centre - half, start));
  const places = points.slice(1).flatMap((end, at) => {
    const length = distance(points[at]!, end);
    const { x: wanted, y } = along(points[at]!, end, length / 2);
    const beside = halfWidth + halfHeight;
    // The name stands beside an arrow that it would hide, and may do so beside any upright segment.
    const isShort = distance(points[0]!, points.at(-1)!) < 4 * halfHeight;
    const shifts = [...(isShort ? [] : [0]), ...(isShort || points[at]!.x === end.x ? [beside, -beside] : [])];
    return shifts.map((shift) => {
      const x = Math.max(halfWidth, Math.min(width - halfWidth, wanted + shift));
      const covered = obstacles.reduce(
        (sum, box) => sum + shared(x, halfWidth, box.x, box.width) * shared(y, halfHeight, box.y, box.height),
        0,
      );
      return { x, y, length: shift === 0 ? length : 0, covered };
    });
  });
  return places.sort((a, b) => a.covered - b.covered || b.length - a.length)[0] ?? { x: 0, y: 0 };
}
