/**
 * States in rows, at once. That is the best layout for parallel regions and for a chain of states, whose rows run to and fro. For other charts it is
 * what the page shows until layout.ts has finished.
 */
import { noLabel, titleRow } from "./boxes.ts";
import type { ChartDefinition } from "./definition.ts";
import { type ChartView, type Drawing, type Edge, fitsRoom, type Point, type Rectangle } from "./drawing.ts";
import { assemble, type PartContent, headOf, inset, type ChartPart, partsOf, scaleOf } from "./parts.ts";

/** Half the distance between the arrows of two directions. */
const apart = 6;
/** The distance between the states of a list. */
const listGap = 8;

/** `isFinal`: layout.ts would draw the same. */
export function gridLayout(definition: ChartDefinition, view: ChartView): { drawing: Drawing; isFinal: boolean } {
  const root = partsOf(definition, view);
  if (view.listAspect !== undefined)
    return { drawing: { machine: definition.id, ...inList(root, view.listAspect) }, isFinal: true };
  const isFinal = (part: ChartPart): boolean => suitsGrid(part) && part.children.every(isFinal);
  const folded = allInGrids(root);
  const content = fitsRoom(folded, view) ? folded : allInGrids(root, true);
  return { drawing: { machine: definition.id, ...content }, isFinal: isFinal(root) };
}

/** Packs a part's children like words in a paragraph, and draws no arrows. */
function inList({ children }: ChartPart, aspect: number): PartContent {
  const heads = children.map(headOf);
  const rowHeight = titleRow + listGap;
  const length = heads.reduce((sum, { width }) => sum + width + listGap, 0);
  // A row loses half a state at its end, on average.
  const maxWidth = inset + Math.sqrt(length * rowHeight * aspect) + length / heads.length / 2;
  let x = inset;
  let y = listGap;
  let width = 0;
  const cells = children.map((part, at) => {
    const head = heads[at]!;
    if (x > inset && x + head.width > maxWidth) {
      x = inset;
      y = y + rowHeight;
    }
    const cell = { part, block: assemble(head, []), at: { x, y, ...head } };
    x += head.width + listGap;
    width = Math.max(width, x);
    return cell;
  });
  return assemble({ width: width - listGap + inset, height: y + rowHeight }, cells);
}

export function allInGrids(part: ChartPart, isStraight = false): PartContent {
  return inGrid(
    part,
    part.children.map((child) => allInGrids(child, isStraight)),
    isStraight,
  );
}

/** Whether arrows join neighbours only. */
export function suitsGrid({ children, edges }: ChartPart): boolean {
  const places = new Map(children.map(({ id }, at) => [id, at]));
  return edges.every(({ source, target }) => Math.abs((places.get(source) ?? NaN) - (places.get(target) ?? NaN)) === 1);
}

/**
 * @param blocks of the part's children.
 * @param isStraight whether a chain keeps to one row or one column.
 */
export function inGrid(part: ChartPart, blocks: readonly PartContent[], isStraight = false): PartContent {
  if (blocks.length === 0) return assemble(headOf(part), []);
  let best = arrange(part, blocks, 1);
  for (let columns = 2; columns <= blocks.length; columns += 1) {
    const next = arrange(part, blocks, columns);
    if (next.width > 2 * best.width + 900) break;
    // A chain reads best in long rows, as long as they fit.
    if (scaleOf(next) >= Math.min(scaleOf(best), part.edges.length > 0 ? 1.1 : Infinity)) best = next;
  }
  const isChain = part.edges.length > 0 && suitsGrid(part);
  if (isStraight && isChain && best.cells.some(({ at }) => at.y !== best.cells[0]!.at.y))
    best = arrange(part, blocks, 1);
  const block = assemble(best, best.cells);
  const spots = new Map<string, Rectangle>([
    ...block.boxes.map((box) => [box.path, box] as const),
    ...block.chips.map((chip) => [chip.id, chip] as const),
  ]);
  const ids = new Set(part.edges.map(({ id }) => id));
  const edges = part.edges.map((edge) =>
    routed(edge, spots.get(edge.source)!, spots.get(edge.target)!, ids.has(`${edge.target}->${edge.source}`)),
  );
  // Between states that are no neighbours, a label would cover something.
  const bare = suitsGrid(part) ? edges : edges.map((edge) => ({ ...edge, label: noLabel }));
  return { ...block, edges: [...block.edges, ...bare] };
}

function arrange(part: ChartPart, blocks: readonly PartContent[], columns: number) {
  const isChain = part.edges.length > 0;
  const labelWidth = part.edges.reduce((most, { label }) => Math.max(most, label.width), 0);
  const labelHeight = part.edges.reduce((most, { label }) => Math.max(most, label.height), 0);
  const overhang = Math.max(0, labelHeight - 8);
  const gap = isChain ? { x: labelWidth + 36, y: labelHeight + 2 * overhang + 24 } : { x: inset, y: 16 };
  const widths: number[] = [];
  const heights: number[] = [];
  const places = blocks.map((block, at) => {
    const row = Math.floor(at / columns);
    const column = isChain && row % 2 === 1 ? columns - 1 - (at % columns) : at % columns;
    // Where a chain turns, labels stand on both sides of its arrows.
    const isTurn = at % columns === 0 && row > 0;
    widths[column] = Math.max(widths[column] ?? 0, block.width, isTurn ? 2 * labelWidth : 0);
    heights[row] = Math.max(heights[row] ?? 0, block.height);
    return { block, row, column };
  });
  const head = headOf(part);
  const xs = starts(widths, inset, gap.x);
  const ys = starts(heights, Math.max(head.height + 4, inset) + overhang, gap.y);
  const cells = places.map(({ block, row, column }, at) => {
    const height = isChain || block.boxes.length === 0 ? block.height : heights[row]!;
    return { part: part.children[at]!, block, at: { x: xs[column]!, y: ys[row]!, width: widths[column]!, height } };
  });
  return { cells, width: Math.max(head.width, xs.at(-1)! - gap.x + inset), height: ys.at(-1)! - gap.y + overhang + 16 };
}

/** Where each begins, and where one more would. */
function starts(lengths: readonly number[], first: number, gap: number): number[] {
  let at = first;
  return [first, ...lengths.map((length) => (at += length + gap))];
}

/** A straight arrow, with its label beside it. */
function routed(edge: Edge, from: Rectangle, to: Rectangle, hasReverse: boolean): Edge {
  const { width, height } = edge.label;
  const line = (start: Point, end: Point, x: number, y: number): Edge => ({
    ...edge,
    points: [start, end],
    label: { ...edge.label, x: (start.x + end.x) / 2 + x, y: (start.y + end.y) / 2 + y },
  });
  const isForward = from.y === to.y ? from.x < to.x : from.y < to.y;
  const shift = hasReverse ? (isForward ? -apart : apart) : 0;
  if (from.y === to.y) {
    const y = from.y + Math.min(titleRow, from.height, to.height) / 2 + shift;
    const [start, end] = isForward ? [from.x + from.width, to.x] : [from.x, to.x + to.width];
    return line({ x: start, y }, { x: end, y }, -width / 2, shift > 0 ? 3 : -height - 3);
  }
  const start = { x: from.x + from.width / 2 + shift, y: isForward ? from.y + from.height : from.y };
  const end = { x: to.x + to.width / 2 + shift, y: isForward ? to.y : to.y + to.height };
  return line(start, end, shift < 0 ? -width - 4 : 4, -height / 2);
}
