/** Draws the chart of a kind of durable actor, with the number of actors in each state. */
import { arrowHead, initialMark } from "../chart/arrow.ts";
import { titleY } from "../chart/boxes.ts";
import type { Box, Drawing, Rectangle, TextLine } from "../chart/drawing.ts";
import { roundedPath } from "../chart/geometry.ts";

interface Props {
  readonly drawing: Drawing;
  readonly counts: ReadonlyMap<string, number>;
  /** The paths of the states that are marked as active. */
  readonly active: readonly string[];
  readonly chosen: string;
  readonly choose: (path: string) => void;
}

/** The counts stand on the upper edges of the states, so the picture needs room around it. */
const margin = 14;
const digitWidth = 7.4;
/** Below this scale, texts would have less than 11 pixels, so a larger chart scrolls. */
const minScale = 0.93;

const at = ({ x, y }: Rectangle): string => `translate(${x} ${y})`;

export function DurableChart(props: Props) {
  const { boxes, edges, chips, machine } = props.drawing;
  const [width, height] = [props.drawing.width + 2 * margin, props.drawing.height + 2 * margin];
  return (
    <div class="durable-chart">
      <svg
        class="chart"
        viewBox={`${-margin} ${-margin} ${width} ${height}`}
        style={{ minWidth: `${width * minScale}px`, maxWidth: `${width * 1.25}px` }}
        role="group"
        aria-label={`Statechart ${machine}`}
      >
        {boxes.map((box) => (
          <State key={box.path} box={box} {...props} />
        ))}
        {chips.map((chip) => (
          <g key={chip.id} class="chip" transform={at(chip)}>
            <rect width={chip.width} height={chip.height} rx="13" />
            <Lines lines={chip.lines} />
          </g>
        ))}
        {edges.map(({ id, kind, title, points }) => (
          <g key={id} class={`edge ${kind}`}>
            <title>{title}</title>
            <path class="line" d={roundedPath(points)} />
            <path class="head" d={arrowHead(points)} />
          </g>
        ))}
        {edges
          .filter(({ label }) => label.width > 0)
          .map(({ id, label }) => (
            <g key={id} class="edge-label" transform={at(label)}>
              <rect width={label.width} height={label.height} rx="6" />
              <Lines lines={label.lines} />
            </g>
          ))}
        {boxes.map((box) => (
          <Tally key={box.path} box={box} count={props.counts.get(box.path) ?? 0} />
        ))}
      </svg>
    </div>
  );
}

function Lines({ lines }: { readonly lines: readonly TextLine[] }) {
  return lines.map(({ x, y, spans }) => (
    <text key={y} x={x} y={y}>
      {spans.map(({ tone, text }, index) => (
        <tspan key={index} class={tone}>
          {text}
        </tspan>
      ))}
    </text>
  ));
}

function State({ box, counts, active, chosen, choose }: Props & { readonly box: Box }) {
  const { path, width, height } = box;
  const marks = `${box.isRegion ? " region" : ""}${active.includes(path) ? " on" : ""}${chosen === path ? " sought" : ""}`;
  return (
    <g
      class={`state ${box.children}${marks}`}
      data-state={path}
      transform={at(box)}
      role="button"
      tabindex={0}
      aria-pressed={chosen === path}
      aria-description={`${counts.get(path) ?? 0} actors`}
      onClick={() => choose(path)}
      onKeyDown={({ key }) => key === "Enter" && choose(path)}
    >
      <title>{box.title}</title>
      <rect class="box" width={width} height={height} rx="8" />
      {box.type === "final" && <rect class="box inner" x="3" y="3" width={width - 6} height={height - 6} rx="5" />}
      {box.initial && <path class="head" d={initialMark} />}
      <text class="title" x={box.labelX} y={titleY}>
        {box.label}
      </text>
      <Lines lines={box.lines} />
    </g>
  );
}

function Tally({ box, count }: { readonly box: Box; readonly count: number }) {
  if (count === 0) return null;
  const text = count.toLocaleString("en-US");
  const width = 12 + digitWidth * text.length;
  return (
    <g
      class="tally"
      data-count={box.path}
      transform={`translate(${box.x + box.width - width + 6} ${box.y - 11})`}
      aria-hidden="true"
    >
      <rect width={width} height="18" rx="9" />
      <text x={width / 2} y="13" text-anchor="middle">
        {text}
      </text>
    </g>
  );
}
