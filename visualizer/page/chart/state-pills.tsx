/** The buttons on the border of a state: its numbers of durable actors above, and its child machines below. */
import type { Box } from "../../chart/drawing.ts";
import { shorten } from "../../chart/text.ts";
import { scale } from "./camera.ts";
import { childMachines, openMachine } from "./child-machines.ts";
import { listedState, tallies, toggleListed } from "../durable/durable-state.ts";

const letterWidth = 7.4;
const maxChildren = 3;

const widthOf = (text: string): number => 16 + letterWidth * text.length;

export function StatePills({ boxes }: { readonly boxes: readonly Box[] }) {
  if (tallies.value.length + childMachines.value.length === 0) return null;
  return boxes.flatMap(({ path, x, y, width, height }) => {
    const tally = tallies.value.find((one) => one.path === path);
    const { count = 0, crashed = 0 } = tally ?? {};
    const text = [count > 0 && count.toLocaleString("en-US"), crashed > 0 && `${crashed} crashed`]
      .filter(Boolean)
      .join(" + ");
    const own = childMachines.value.filter(({ states }) => states.includes(path)).map(({ name }) => name);
    const children = [...new Set(own)].slice(0, maxChildren);
    const texts = children.map((child) => `${shorten(child.split(".").at(-1) ?? "", 14)} ›`);
    return [
      tally && (
        <Pill
          key={path}
          x={x + width}
          y={y - 2}
          text={text}
          meaning={`in ${path}`}
          press={() => toggleListed(path)}
          marks={{
            class: crashed > 0 ? "tally crashed" : "tally",
            "data-count": path,
            "aria-pressed": listedState.value === path,
          }}
        />
      ),
      ...children.map((child, at) => (
        <Pill
          key={`${path} ${child}`}
          shift={texts.slice(at + 1).reduce((sum, later) => sum + widthOf(later) + 4, 0)}
          x={x + width}
          y={y + height + 4}
          text={texts[at] ?? ""}
          meaning="opens the child machine"
          press={() => openMachine(child)}
          marks={{ class: "tally", "data-child-of": path }}
        />
      )),
    ];
  });
}

interface PillProps {
  /** The middle of its right end. */
  readonly x: number;
  readonly y: number;
  /** The room that it leaves on its right for other pills. */
  readonly shift?: number;
  readonly text: string;
  readonly meaning: string;
  readonly marks: object;
  readonly press: () => void;
}

/** A pill keeps its size when the chart shrinks. */
function Pill({ x, y, shift = 0, text, meaning, marks, press }: PillProps) {
  const width = widthOf(text);
  return (
    <g
      {...marks}
      transform={`translate(${x + 6} ${y}) scale(${Math.max(1, 0.95 / scale.value)}) translate(${-shift})`}
      role="button"
      tabindex={0}
      aria-label={`${text} ${meaning}`}
      onClick={press}
      onKeyDown={(event) => {
        if (event.key !== "Enter" && event.key !== " ") return;
        event.preventDefault();
        press();
      }}
    >
      <rect x={-width} y="-9" width={width} height="18" rx="9" />
      <text x={-width / 2} y="4" text-anchor="middle">
        {text}
      </text>
    </g>
  );
}
