/** The chart itself: a drawing, painted, with the active states and the last transition marked. */
import { computed } from "@preact/signals";
import { arrowHead, initialMark } from "../chart/arrow.ts";
import { seatsOf, titleRow, titleY, token } from "../chart/boxes.ts";
import type { Box, Drawing, Edge, Rectangle, TextLine } from "../chart/drawing.ts";
import { overlap, passesThrough, roundedPath, segmentsOf } from "../chart/geometry.ts";
import { isWithin } from "../chart/parts.ts";
import { shorten, titleLength } from "../chart/text.ts";
import { readable, scale, sight } from "./camera.ts";
import { sought, toggleState } from "./chart-view.ts";
import { heatLevel, heatOf } from "./heat.ts";
import { memo, steady } from "./memo.ts";
import { colourOf } from "./palette.ts";
import { hasTokens, lastMove, lastTaken, places, shown } from "./selection.ts";

/** Of a larger drawing only what is in sight is in the document. */
const maxShapes = 400;

/** From afar, texts would be too small: they are left out, and names are written larger. */
const isFar = computed(() => scale.value < readable);
/** What each node did last, also within a top-level state. */
const recent = steady(() =>
  shown.value.flatMap(({ lastStep }) =>
    String(lastStep?.record.before) === String(lastStep?.record.after) ? [] : (lastStep?.record.transitions ?? []),
  ),
);

export const Chart = memo(({ drawing }: { readonly drawing: Drawing }) => {
  const part = drawing.boxes.length + drawing.edges.length > maxShapes ? sight.value : null;
  const boxes = drawing.boxes.filter((box) => part === null || overlap(box, part));
  const edges = drawing.edges.filter(
    ({ points }) => part === null || segmentsOf(points).some(([from, to]) => passesThrough(from, to, part)),
  );
  const marks = edges.map((edge) => {
    const has = (ids: readonly string[]): boolean => edge.transitions.some((id) => ids.includes(id));
    return { edge, mark: has(lastTaken.value) ? " last" : has(recent.value) ? " recent" : "" };
  });
  return (
    <svg
      class={isFar.value ? "chart far" : "chart"}
      width={drawing.width * scale.value}
      height={drawing.height * scale.value}
      viewBox={`0 0 ${drawing.width} ${drawing.height}`}
      role="group"
      aria-label={`Statechart ${drawing.machine}`}
    >
      {boxes.map((box) => {
        const here = places.value.filter(({ at }) => at.some((path) => isWithin(path, box.path)));
        return (
          <State
            key={box.path}
            box={box}
            here={here.map(({ node }) => node).join(", ")}
            isSought={sought.value === box.path}
          />
        );
      })}
      {drawing.chips.map((chip) => (
        <g key={chip.id} class="chip" transform={at(chip)}>
          <rect width={chip.width} height={chip.height} rx="13" />
          <Lines lines={chip.lines} taken={lastTaken.value} />
        </g>
      ))}
      {marks.map((props) => (
        <Arrow key={props.edge.id} {...props} />
      ))}
      {marks.map(
        ({ edge, mark }) =>
          mark === " last" && (
            <path
              key={`${edge.id} ${lastMove.value?.serial}`}
              class="pulse"
              pathLength={1}
              d={roundedPath(edge.points)}
            />
          ),
      )}
      {isFar.value ? (
        <FarNames boxes={boxes} />
      ) : (
        marks.map((props) => props.edge.label.width > 0 && <Label key={props.edge.id} {...props} />)
      )}
    </svg>
  );
});

function at({ x, y }: Rectangle): string {
  return `translate(${x} ${y})`;
}

/** Undefined while heat is not shown. */
function timesTaken(ids: readonly string[]): number | undefined {
  const heat = heatOf();
  return heat === null || ids.length === 0 ? undefined : ids.reduce((sum, id) => sum + (heat.transitions[id] ?? 0), 0);
}

function heatClass(seen: number | undefined): string {
  return seen === undefined ? "" : ` heat${heatLevel(seen)}`;
}

interface EdgeProps {
  readonly edge: Edge;
  readonly mark: string;
}

const Arrow = memo(({ edge, mark }: EdgeProps) => {
  const seen = timesTaken(edge.transitions);
  return (
    <g class={`edge ${edge.kind}${mark}${heatClass(seen)}`} data-edge={edge.id} data-seen={seen}>
      <title>{edge.title}</title>
      <path class="line" d={roundedPath(edge.points)} />
      <path class="head" d={arrowHead(edge.points)} />
    </g>
  );
});

const Label = memo(({ edge: { label, title, transitions }, mark }: EdgeProps) => (
  <g class={`edge-label${mark}`} transform={at(label)}>
    <title>{title}</title>
    <rect width={label.width} height={label.height} rx="6" />
    <Lines lines={label.lines} taken={mark === " last" ? lastTaken.value : undefined} />
    <Count seen={timesTaken(transitions)} x={label.width} />
  </g>
));

function Count({ seen, x }: { readonly seen: number | undefined; readonly x: number }) {
  if (seen === undefined || isFar.value) return null;
  return (
    <text class={seen === 0 ? "count-mark never" : "count-mark"} x={x - 2} y="-3" text-anchor="end">
      {seen === 0 ? "never" : `${seen}×`}
    </text>
  );
}

const Lines = memo(
  ({ lines, taken = [] }: { readonly lines: readonly TextLine[]; readonly taken: readonly string[] | undefined }) =>
    (isFar.value ? [] : lines).map(({ x, y, spans, transitions }) => {
      const isTaken = transitions.some((id) => taken.includes(id));
      return (
        <text key={y} x={x} y={y} class={isTaken ? "hit" : timesTaken(transitions) === 0 ? "never" : undefined}>
          {spans.map(({ tone, text }) => (
            <tspan key={tone} class={tone}>
              {text}
            </tspan>
          ))}
        </text>
      );
    }),
);

/** `here`: the nodes that are in it, as one string, so that an unchanged state is not painted again. */
const State = memo(
  ({ box, here, isSought }: { readonly box: Box; readonly here: string; readonly isSought: boolean }) => {
    const { path, width, height } = box;
    const heat = heatOf();
    const seen = heat === null ? undefined : (heat.states[path] ?? 0);
    const marks = `${box.isRegion ? " region" : ""}${here === "" ? "" : " on"}${isSought ? " sought" : ""}`;
    return (
      <g
        class={`state ${box.children}${marks}${heatClass(seen)}`}
        data-state={path}
        transform={at(box)}
        role="group"
        aria-label={here === "" ? path : `${path}: ${hasTokens.value ? here : "active"}`}
      >
        <title>{box.title}</title>
        <rect class="box" width={width} height={height} rx="8" />
        {box.type === "final" && <rect class="box inner" x="3" y="3" width={width - 6} height={height - 6} rx="5" />}
        {box.initial && <path class="head" d={initialMark} />}
        {!isFar.value && (
          <text class="title" x={box.labelX} y={titleY}>
            {box.label}
          </text>
        )}
        {box.lines.length > 0 && <Lines lines={box.lines} taken={here === "" ? undefined : lastTaken.value} />}
        {box.children !== "none" && <Toggle box={box} />}
        {hasTokens.value && here !== "" && <Tokens box={box} names={here.split(", ")} />}
        {seen !== undefined && <Count seen={seen} x={width} />}
      </g>
    );
  },
);

function Toggle({ box: { path, children, head } }: { readonly box: Box }) {
  return (
    <g
      class="fold"
      role="button"
      tabindex={0}
      aria-expanded={children === "shown"}
      aria-label={`States within ${path}`}
      onClick={() => toggleState(path)}
      onKeyUp={({ key }) => key === "Tab" && (sought.value = path)}
      onKeyDown={(event) => {
        if (event.key !== "Enter" && event.key !== " ") return;
        event.preventDefault();
        toggleState(path);
      }}
    >
      <rect x="3" y="3" width={head.width - 6} height={titleRow - 6} rx="6" />
      <path d={children === "shown" ? "M13 16l4.5 4.5l4.5-4.5" : "M15 13.5l4.5 4.5l-4.5 4.5"} />
    </g>
  );
}

/** Tokens have room of their own in top-level states, so they cover nothing. Inner states get a dot for each node. */
function Tokens({ box, names }: { readonly box: Box; readonly names: readonly string[] }) {
  if (box.depth > 0 && box.children === "shown") return null;
  if (box.depth > 0 || isFar.value)
    return names
      .slice(0, 5)
      .map((name, index) => <circle key={index} class={`mark c${colourOf(name)}`} cx={16 + 12 * index} r="5.5" />);
  return seatsOf(box, names).map(({ name, text, x }) => (
    <g key={x} class={`token c${colourOf(name)}`} data-token={name} data-at={box.path}>
      <title>{name || names.join(", ")}</title>
      <rect x={x} {...token} rx="10" />
      <text x={x + token.width / 2} y={titleY - 1} text-anchor="middle">
        {text}
      </text>
    </g>
  ));
}

/** Names of at least 11 pixels on the screen, where they have room. From very far, only top-level states have it. */
function FarNames({ boxes }: { readonly boxes: readonly Box[] }) {
  const size = Math.max(14, 11.1 / scale.value);
  const isVeryFar = size > titleRow - 4;
  return (
    <g class="far-names" font-size={size} stroke-width={isVeryFar ? size / 3 : 0} aria-hidden="true">
      {boxes.map(({ path, label, x, y, width, height, depth, children, labelX }) => {
        const isHeading = children === "shown" && !isVeryFar;
        const room = width - (children === "none" || isVeryFar ? 4 : labelX);
        const letters = Math.floor((label.length * (room + 16)) / ((titleLength(label) * size) / 14));
        if (letters < Math.min(4, label.length) || size > height || (isVeryFar && depth > 0)) return null;
        const place = isHeading
          ? { x: x + labelX, y: y + titleRow / 2 }
          : { x: x + width - room / 2 - 2, y: y + height / 2 };
        return (
          <text key={path} {...place} dy="0.35em" text-anchor={isHeading ? "start" : "middle"}>
            {shorten(label, letters)}
          </text>
        );
      })}
    </g>
  );
}
