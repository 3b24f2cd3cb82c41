/** A small picture of the whole chart that marks the visible part. Pressing or dragging in it moves the camera there. */
import { useRef } from "preact/hooks";
import type { Drawing } from "../../chart/drawing.ts";
import { overlap } from "../../chart/geometry.ts";
import { isWithin } from "../../chart/parts.ts";
import { offset, panBy, scale } from "./camera.ts";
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
  const place = useRef("");
  const map = useRef<SVGSVGElement>(null);
  if (drawing.width * zoom <= width + 2 && drawing.height * zoom <= height + 2) return null;
  const factor = Math.min(Math.min(maxSize.width, width / 4) / drawing.width, maxSize.height / drawing.height);
  const size = { width: drawing.width * factor, height: drawing.height * factor };
  const isFree = (corner: string): boolean => {
    const left = corner.includes("left") ? inset : width - inset - size.width;
    const top = corner.includes("upper") ? inset : height - inset - size.height;
    const area = { x: (left - x) / zoom, y: (top - y) / zoom, width: size.width / zoom, height: size.height / zoom };
    return !drawing.boxes.some((box) => overlap(area, { ...box, ...(box.children === "shown" && box.head) }));
  };
  // The map takes a corner without a state, or else shrinks. It stays as it is while a person points at it.
  if (!map.current?.matches(":hover")) place.current = ["", "left", "upper", "upper left"].find(isFree) ?? "small";
  const centre = (event: PointerEvent): void => {
    event.stopPropagation();
    if (event.buttons !== 1) return;
    const element = event.currentTarget as Element;
    element.setPointerCapture(event.pointerId);
    const shown = element.getBoundingClientRect();
    const pointX = ((event.clientX - shown.left) * drawing.width) / shown.width;
    const pointY = ((event.clientY - shown.top) * drawing.height) / shown.height;
    panBy(width / 2 - pointX * zoom - offset.peek().x, height / 2 - pointY * zoom - offset.peek().y);
  };
  return (
    <svg
      class={`minimap ${place.current}`}
      ref={map}
      {...size}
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
