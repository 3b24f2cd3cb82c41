/** Colours an SVG by how often each transition was taken and each state entered: 0 stands out, more is warmer. */
import type { SvgHeat } from "./svg.ts";

type Counts = Readonly<Record<string, number>>;

const heatStyle = `
.h0 .edge,.h0 .box{stroke:#c92a2a;stroke-width:2.5;stroke-dasharray:3 3}.h0 .head{fill:#c92a2a}.h0 .label{fill:#ffe3e3;stroke:#c92a2a}
.h1 .edge{stroke:#74a9d8}.h2 .edge{stroke:#3d85c6;stroke-width:2}.h3 .edge{stroke:#1c5f9e;stroke-width:2.8}.h4 .edge{stroke:#0b3a6b;stroke-width:3.6}
.h1 .box{fill:#f3f8fd}.h2 .box{fill:#e3effa}.h3 .box{fill:#cfe3f6}.h4 .box{fill:#b9d5f0}`;

export function svgHeat(transitions: Counts, states: Counts): SvgHeat {
  return {
    style: heatStyle,
    ofTransitions: (ids) => heatOf(transitions, ids),
    ofState: (path) => heatOf(states, [path]),
  };
}

/** Returns how warm a count is beside the highest: h0 (never) to h4. */
function heatOf(counts: Counts, names: readonly string[]): string {
  const count = names.reduce((sum, name) => sum + (counts[name] ?? 0), 0);
  const most = Math.max(1, ...Object.values(counts));
  const level = count === 0 ? 0 : 1 + Math.min(3, Math.floor((4 * Math.log2(1 + count)) / Math.log2(2 + most)));
  return ` h${level}`;
}
