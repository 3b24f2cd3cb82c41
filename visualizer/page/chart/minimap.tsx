/** A small picture of the whole chart that marks the visible part. Pressing or dragging in it moves the camera there. */
import { useRef } from "preact/hooks";
import type { Drawing } from "../../chart/drawing.ts";
import { isWithin } from "../../chart/parts.ts";
import { isFollowing, offset, panBy, scale } from "./camera.ts";
import { memo } from "../widgets/memo.ts";
import { places } from "../state/selection.ts";
import { frame } from "./frame.ts";

const maxSize = { width: 160, height: 120 };
/** The distance from the edges of the frame, as in chart.css. */
const inset = 8;

export function Minimap({ drawing }: { readonly drawing: Drawing }) {
  const { width, height } = frame.value;
  const zoom = scale.value;
  const { x, y } = offset.value;
  const isLeft = useRef(false);
  if (drawing.width * zoom <= width + 2 && drawing.height * zoom <= height + 2) return null;
  const factor = Math.min(Math.min(maxSize.width, width / 4) / drawing.width, maxSize.height / drawing.height);
  const coversFrom = (left: number): boolean =>
    activeIn(drawing).some(
      (box) =>
        (box.y + box.height) * zoom + y > height - inset - drawing.height * factor &&
        (box.x + box.width) * zoom + x > left &&
        box.x * zoom + x < left + drawing.width * factor,
    );
  // The map gives way to an active state, but stays in its corner while a person moves the camera.
  if (isFollowing.value) isLeft.current = coversFrom(width - inset - drawing.width * factor) && !coversFrom(inset);
  const centre = (event: PointerEvent): void => {
    event.stopPropagation();
    if (event.buttons !== 1) return;
    const map = event.currentTarget as Element;
    map.setPointerCapture(event.pointerId);
    const { left, top } = map.getBoundingClientRect();
    const pointX = (event.clientX - left) / factor;
    const pointY = (event.clientY - top) / factor;
    panBy(width / 2 - pointX * zoom - offset.peek().x, height / 2 - pointY * zoom - offset.peek().y);
  };
  return (
    <svg
      class={isLeft.current ? "minimap left" : "minimap"}
      width={drawing.width * factor}
      height={drawing.height * factor}
      viewBox={`0 0 ${drawing.width} ${drawing.height}`}
      role="img"
      aria-label="Minimap"
      onPointerDown={centre}
      onPointerMove={centre}
    >
      <Outlines drawing={drawing} />
      <ActiveStates drawing={drawing} />
      <rect class="minimap-window" x={-x / zoom} y={-y / zoom} width={width / zoom} height={height / zoom} />
    </svg>
  );
}

function outline(boxes: Drawing["boxes"]): string {
  return boxes.map(({ x, y, width, height }) => `M${x} ${y}h${width}v${height}h${-width}Z`).join("");
}

/** All states are one path, so a chart of a thousand states adds one element. */
const Outlines = memo(({ drawing }: { readonly drawing: Drawing }) => (
  <path class="minimap-states" d={outline(drawing.boxes)} />
));

function activeIn({ boxes }: Drawing): Drawing["boxes"] {
  const leaves = places.value.flatMap(({ at }) => at);
  return boxes.filter(({ path, children }) => children !== "shown" && leaves.some((leaf) => isWithin(leaf, path)));
}

const ActiveStates = memo(({ drawing }: { readonly drawing: Drawing }) => (
  <path class="minimap-active" d={outline(activeIn(drawing))} />
));
