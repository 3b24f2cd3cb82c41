/** The frame around a chart: wheel, drag, pinch and keys move its camera. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Point } from "../../chart/drawing.ts";
import { distance } from "../../chart/geometry.ts";
import { follow, offset, panBy, zoomBy } from "./camera.ts";
import { drawn } from "./chart-view.ts";
import { fit } from "./fit.ts";
import { Minimap } from "./minimap.tsx";
import { frame } from "./frame.ts";

export const zoomStep = 1.25;
const panStep = 80;
/** A pointer that moves fewer pixels than this counts as a click. */
const minDrag = 4;

const keys: Readonly<Record<string, () => unknown>> = {
  ArrowLeft: () => panBy(panStep, 0),
  ArrowRight: () => panBy(-panStep, 0),
  ArrowUp: () => panBy(0, panStep),
  ArrowDown: () => panBy(0, -panStep),
  "+": () => zoomBy(zoomStep),
  "=": () => zoomBy(zoomStep),
  "-": () => zoomBy(1 / zoomStep),
  "0": fit,
  f: () => follow(true),
};

function takeKey(event: KeyboardEvent): void {
  const action = keys[event.key];
  if (action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  action();
}

function pointOf({ currentTarget, clientX, clientY }: MouseEvent): Point {
  const { x, y } = (currentTarget as Element).getBoundingClientRect();
  return { x: clientX - x, y: clientY - y };
}

/** Browsers report a pinch on a touchpad as the wheel with Ctrl. At the chart's end, the page scrolls. */
function takeWheel(event: WheelEvent): void {
  const { deltaX, deltaY, ctrlKey, metaKey, shiftKey } = event;
  if (ctrlKey || metaKey) zoomBy(Math.exp(-Math.max(-25, Math.min(25, deltaY)) / 100), pointOf(event));
  else if (!(shiftKey ? panBy(-deltaX - deltaY, 0) : panBy(-deltaX, -deltaY))) return;
  event.preventDefault();
}

const pointers = new Map<number, Point>();

function takeMove(event: PointerEvent): void {
  const { pointerId } = event;
  const before = pointers.get(pointerId);
  if (before === undefined) return;
  const element = event.currentTarget as Element;
  const now = pointOf(event);
  if (!element.hasPointerCapture(pointerId) && distance(before, now) < minDrag) return;
  element.setPointerCapture(pointerId);
  pointers.set(pointerId, now);
  const other = [...pointers].find(([id]) => id !== pointerId)?.[1];
  if (other === undefined) panBy(now.x - before.x, now.y - before.y);
  else zoomBy((distance(now, other) || 1) / (distance(before, other) || 1), other);
}

const release = ({ pointerId }: PointerEvent): void => void pointers.delete(pointerId);

export function Viewport({ children }: { readonly children: ComponentChildren }) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const measure = (): void => {
      const { clientWidth: width = 0, clientHeight: height = 0 } = element.current ?? {};
      if (width !== frame.peek().width || height !== frame.peek().height) frame.value = { width, height };
    };
    // The frame is measured before the chart is drawn, because a later change of scale would lay out all its texts
    // again.
    measure();
    const observer = new ResizeObserver(measure);
    if (element.current !== null) observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  const { x, y, isGliding } = offset.value;
  return (
    <div
      class="chart-view"
      ref={element}
      tabIndex={0}
      role="region"
      aria-label="Chart. Arrow keys move it, plus and minus zoom, 0 shows all, F follows the active state."
      onKeyDown={takeKey}
      onWheel={takeWheel}
      onPointerDown={(event) => event.button === 0 && pointers.set(event.pointerId, pointOf(event))}
      onPointerMove={takeMove}
      onPointerUp={release}
      onPointerLeave={release}
    >
      <div class={isGliding ? "canvas gliding" : "canvas"} style={{ transform: `translate(${x}px, ${y}px)` }}>
        {frame.value.width > 0 && children}
      </div>
      {frame.value.width > 0 && drawn.value !== null && <Minimap drawing={drawn.value.drawing} />}
    </div>
  );
}
