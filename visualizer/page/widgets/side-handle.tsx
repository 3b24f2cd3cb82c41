/** The handle between the main pane and the side column. The browser remembers the width that it has set. */
import { signal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { refitSoon } from "../chart/fit.ts";

const storageKey = "quorate-side-width";
/** The widths in pixels that the column and the main pane keep. frame.css has the same. */
const minWidth = 320;
const minRest = 520;
const keyStep = 24;

/** The width that the column has on the screen. */
const measured = signal(minWidth);
const maxWidth = (): number => Math.max(minWidth, document.documentElement.clientWidth - minRest);

/** @param width 0 for the default. */
function show(width: number): void {
  document.documentElement.style.setProperty("--chosen-side", width > 0 ? `${width}px` : null);
}

function withStorage(use: (storage: Storage) => void): void {
  try {
    use(localStorage);
  } catch {
    // A browser can refuse its storage. The width then lasts until the next reload.
  }
}

withStorage((storage) => show(Number(storage.getItem(storageKey))));

function choose(wanted: number | null): void {
  const width = wanted === null ? 0 : Math.round(Math.min(maxWidth(), Math.max(minWidth, wanted)));
  show(width);
  withStorage((storage) => storage.setItem(storageKey, String(width)));
  refitSoon();
}

function takeKey(event: KeyboardEvent & { readonly currentTarget: HTMLElement }): void {
  const now = widthBeside(event.currentTarget);
  const widths = { ArrowLeft: now + keyStep, ArrowRight: now - keyStep, Home: 0, End: Infinity, Enter: null };
  if (!Object.hasOwn(widths, event.key) || event.altKey || event.metaKey) return;
  event.preventDefault();
  choose(widths[event.key as keyof typeof widths]);
}

/** The handle's parent is as wide as the column. */
function widthBeside(handle: HTMLElement): number {
  return handle.parentElement?.offsetWidth ?? minWidth;
}

export function SideHandle() {
  const column = useRef<HTMLDivElement>(null);
  /** The column's width plus the pointer's position, which a drag keeps constant. */
  const grip = useRef(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => (measured.value = column.current?.offsetWidth || minWidth));
    if (column.current !== null) observer.observe(column.current);
    return () => observer.disconnect();
  }, []);
  return (
    <div class="side-handle" ref={column}>
      <div
        role="separator"
        tabIndex={0}
        aria-orientation="vertical"
        aria-label="Width of the side column"
        aria-valuemin={minWidth}
        aria-valuemax={maxWidth()}
        aria-valuenow={measured.value}
        title="Drag, or use the arrow keys. A double click or Enter resets the width."
        onKeyDown={takeKey}
        onDblClick={() => choose(null)}
        onPointerDown={({ button, currentTarget, pointerId, clientX }) => {
          grip.current = widthBeside(currentTarget) + clientX;
          if (button === 0) currentTarget.setPointerCapture(pointerId);
        }}
        onPointerMove={({ currentTarget, pointerId, clientX }) =>
          currentTarget.hasPointerCapture(pointerId) && choose(grip.current - clientX)
        }
      />
    </div>
  );
}
