/** A list with rows of equal height, which renders only the visible rows. */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { ComponentChildren } from "preact";

const spareRows = 6;

interface WindowedProps<T> {
  readonly rows: readonly T[];
  readonly rowHeight: number;
  readonly label: string;
  readonly empty: string;
  /** Whether the list stays scrolled to its end when rows are appended. */
  readonly follow?: boolean;
  /** Scrolls to this row when it changes; -1 for none. */
  readonly reveal?: number;
  readonly onKeyDown?: (event: KeyboardEvent) => void;
  row(row: T, index: number, top: number): ComponentChildren;
}

export function Windowed<T>({
  rows,
  rowHeight,
  label,
  empty,
  follow = false,
  reveal = -1,
  onKeyDown,
  row,
}: WindowedProps<T>) {
  const view = useRef<HTMLDivElement>(null);
  const top = useRef(0);
  const [, redraw] = useState({});
  const [height, setHeight] = useState(400);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setHeight(entry?.contentRect.height ?? 400));
    if (view.current !== null) observer.observe(view.current);
    return () => observer.disconnect();
  }, []);
  const end = follow ? Math.max(0, rows.length * rowHeight - height) : null;
  // The rows at the end are rendered at once, without waiting for the scroll event.
  useMemo(() => (top.current = end ?? top.current), [end]);
  useLayoutEffect(() => {
    if (end !== null) view.current?.scrollTo(0, end);
  }, [end]);
  useEffect(() => {
    const element = view.current;
    if (element === null || reveal < 0) return;
    const at = reveal * rowHeight;
    if (at < element.scrollTop || at + rowHeight > element.scrollTop + element.clientHeight)
      element.scrollTop = at - element.clientHeight / 2;
  }, [reveal]);
  const first = Math.max(0, Math.floor(top.current / rowHeight) - spareRows);
  const count = Math.ceil(height / rowHeight) + 2 * spareRows;
  return (
    <div
      class="rows"
      ref={view}
      tabIndex={0}
      role="region"
      aria-label={label}
      data-list
      onKeyDown={onKeyDown}
      onScroll={({ currentTarget: { scrollTop } }) => {
        if (Math.abs(scrollTop - top.current) < rowHeight) return;
        top.current = scrollTop;
        redraw({});
      }}
    >
      {rows.length === 0 && <p class="empty">{empty}</p>}
      <ol style={{ height: `${rows.length * rowHeight}px` }}>
        {rows.slice(first, first + count).map((each, index) => row(each, first + index, (first + index) * rowHeight))}
      </ol>
    </div>
  );
}
