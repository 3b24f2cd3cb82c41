/** Names the events of an arrow that has no readable label, while it is pointed at or replayed. */
import { signal } from "@preact/signals";
import type { Drawing, Edge, Point } from "../../chart/drawing.ts";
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
    const { x, y } = placeOn(edge, drawing, width / scale.value / 2, 9 / scale.value);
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

/** Returns the middle of the arrow's segment at which the name covers the least of any state. */
function placeOn({ points }: Edge, { boxes, width }: Drawing, halfWidth: number, halfHeight: number): Point {
  const shared = (centre: number, half: number, start: number, length: number): number =>
    Math.max(0, Math.min(centre + half, start + length) - Math.max(centre - half, start));
  const leaves = boxes.filter(({ children }) => children !== "shown");
  const places = points.slice(1).map((end, at) => {
    const length = distance(points[at]!, end);
    const { x: wanted, y } = along(points[at]!, end, length / 2);
    // The name stands beside an arrow that it would hide.
    const shift = distance(points[0]!, points.at(-1)!) < 4 * halfHeight ? halfWidth + halfHeight : 0;
    const x = Math.max(halfWidth, Math.min(width - halfWidth, wanted + shift));
    const covered = leaves.reduce(
      (sum, box) => sum + shared(x, halfWidth, box.x, box.width) * shared(y, halfHeight, box.y, box.height),
      0,
    );
    return { x, y, length, covered };
  });
  return places.sort((a, b) => a.covered - b.covered || b.length - a.length)[0] ?? { x: 0, y: 0 };
}
