/** A chart as a static SVG document: for the documents and for tests. The page paints the same drawing live. */
import { arrowHead, initialMark } from "./arrow.ts";
import { seatsOf, titleY, token } from "./boxes.ts";
import type { Box, Drawing, Edge, TextLine } from "./drawing.ts";
import { roundedPath } from "./geometry.ts";
import { isWithin } from "./parts.ts";
import { visibleText } from "./text.ts";

/** Who is where, to be shown on the picture: token name -> paths it is in. An empty name marks states without a token. */
export interface SvgMarks {
  readonly tokens?: Readonly<Record<string, readonly string[]>>;
  /** Transition ids to mark as just taken. */
  readonly last?: readonly string[];
  readonly heat?: SvgHeat;
  /** The address that a click on a state opens, by the path of the state. */
  readonly links?: ReadonlyMap<string, string>;
}

/** The styles and the classes of `svgHeat`, which the page's script does without. */
export interface SvgHeat {
  readonly style: string;
  ofTransitions(ids: readonly string[]): string;
  ofState(path: string): string;
}

const style = `
svg{font:12px ui-monospace,SFMono-Regular,Menlo,Consolas,"DejaVu Sans Mono",monospace;background:#fff}
.box{fill:#fff;stroke:#8590a2}.shown{fill:#64748b12}.region{stroke-dasharray:6 4}.inner{fill:none!important}
.on .box{fill:#2458d31a;stroke:#2458d3;stroke-width:2}
.title{font:600 14px Inter,system-ui,"Segoe UI",Roboto,"DejaVu Sans",sans-serif;fill:#171c26}
.muted,.guard{fill:#556072}.event{fill:#171c26}
.edge{fill:none;stroke:#6b778c;stroke-width:1.3}.back .edge{stroke-dasharray:5 4}.fault .edge{stroke:#a0338c;stroke-dasharray:2 3}
.head{fill:#6b778c}.fault .head{fill:#a0338c}.label{fill:#eef1f5}
.last .edge{stroke:#c8480a;stroke-width:2.5}.last .head{fill:#c8480a}.last .label{fill:#ffeddf;stroke:#c8480a}
.chip{fill:none;stroke:#8590a2;stroke-dasharray:2 3}.token{fill:#171c26}.tokentext{fill:#fff;font-weight:700}`;

export function chartSvg(drawing: Drawing, marks: SvgMarks = {}): string {
  return (
    `<svg xmlns="http://www.w3.org/2000/svg" width="${drawing.width}" height="${drawing.height}" ` +
    `viewBox="0 0 ${drawing.width} ${drawing.height}" role="img" aria-label="${escape(drawing.machine)} statechart">` +
    `<style>${style}${marks.heat?.style ?? ""}</style>${shapesSvg(drawing, marks)}</svg>\n`
  );
}

/** The content of the `svg` element, without styles. */
export function shapesSvg(drawing: Drawing, marks: SvgMarks): string {
  const last = new Set(marks.last ?? []);
  const tokens = Object.entries(marks.tokens ?? {});
  const { heat } = marks;
  const edges = (paint: typeof edgeSvg): string[] =>
    drawing.edges.map((edge) => {
      const isLast = edge.transitions.some((id) => last.has(id));
      return paint(edge, isLast, heat?.ofTransitions(edge.transitions) ?? "");
    });
  return [
    ...drawing.boxes.map((box) =>
      linked(boxSvg(box, tokens, heat?.ofState(box.path) ?? ""), marks.links?.get(box.path)),
    ),
    ...drawing.chips.map(
      ({ x, y, width, height, lines, title }) =>
        `<g transform="translate(${x} ${y})">${title === undefined ? "" : `<title>${escape(title)}</title>`}<rect class="chip" width="${width}" height="${height}" rx="13"/>${lines.map(lineSvg).join("")}</g>`,
    ),
    ...edges(edgeSvg),
    ...edges(labelSvg),
  ].join("\n");
}

function linked(svg: string, address: string | undefined): string {
  if (address === undefined) return svg;
  return `<a href="${escape(address)}">${svg.replace('<text class="title"', '$& text-decoration="underline"')}</a>`;
}

function boxSvg(box: Box, tokens: readonly (readonly [string, readonly string[]])[], heat: string): string {
  const here = tokens.filter(([, paths]) => paths.some((path) => isWithin(path, box.path))).map(([name]) => name);
  const seats = seatsOf(box, box.depth === 0 ? here.filter((name) => name !== "") : []).map(
    ({ x, text }) =>
      `<rect class="token" ${frame({ ...token, x })} rx="10"/>` +
      `<text class="tokentext" x="${x + token.width / 2}" y="${titleY - 1}" text-anchor="middle">${escape(text)}</text>`,
  );
  const { width, height } = box;
  return (
    `<g class="${here.length > 0 ? "on" : ""}${heat}" data-state="${escape(box.path)}" transform="translate(${box.x} ${box.y})">` +
    `<title>${escape(box.title)}</title><rect class="box ${box.children}${box.isRegion ? " region" : ""}" width="${width}" height="${height}" rx="8"/>` +
    (box.type === "final"
      ? `<rect class="box inner" x="3" y="3" width="${width - 6}" height="${height - 6}" rx="5"/>`
      : "") +
    (box.initial ? `<path class="head" d="${initialMark}"/>` : "") +
    `<text class="title" x="12" y="${titleY}">${escape(box.label)}</text>${box.lines.map(lineSvg).join("")}${seats.join("")}</g>`
  );
}

function edgeSvg(edge: Edge, isLast: boolean, heat: string): string {
  // Pictures without a hash are compared by the ids of their arrows.
  const merged = edge.merged?.map((id) => `<g data-edge="${escape(id)}"/>`).join("") ?? "";
  return `${merged}<g class="${escape(edge.kind)}${isLast ? " last" : ""}${heat}" data-edge="${escape(edge.id)}"><path class="edge" d="${roundedPath(edge.points)}"/><path class="head" d="${arrowHead(edge.points)}"/></g>`;
}

function labelSvg(edge: Edge, isLast: boolean, heat: string): string {
  const { label } = edge;
  if (label.width === 0) return "";
  return (
    `<g class="${escape(edge.kind)}${isLast ? " last" : ""}${heat}" transform="translate(${label.x} ${label.y})"><title>${escape(edge.title)}</title>` +
    `<rect class="label" width="${label.width}" height="${label.height}" rx="4"/>${label.lines.map(lineSvg).join("")}</g>`
  );
}

function lineSvg(line: TextLine): string {
  const spans = line.spans.map((span) => `<tspan class="${span.tone}">${escape(span.text)}</tspan>`).join("");
  return `<text xml:space="preserve" x="${line.x}" y="${line.y}">${spans}</text>`;
}

function frame(shape: { x: number; y: number; width: number; height: number }): string {
  return `x="${shape.x}" y="${shape.y}" width="${shape.width}" height="${shape.height}"`;
}

function escape(text: string): string {
  return visibleText(text, "\n").replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
