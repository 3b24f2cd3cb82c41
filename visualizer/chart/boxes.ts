/** What is written in a state's box and on an arrow, and how large that makes them. */
import { type ChartState, type ChartTransition, signedName } from "./definition.ts";
import type { Box, ChartView, Chip, Edge, Span, TextLine } from "./drawing.ts";
import {
  breakList,
  breakWords,
  humanize,
  monoLineHeight,
  shorten,
  spansLength,
  titleLength,
  visibleText,
} from "./text.ts";

const padding = 12;
export const titleRow = 36;
/** The baseline of a state's name. */
export const titleY = 23;
export const token = { y: 8, width: 26, height: 20 };
const seats = 3;
const seatStep = token.width + 2;
/** The limits of one box or label. The tooltip and the table show everything. */
const maxLines = 200;
const maxNoteLines = 12;
const maxNameLength = 100;
const columns = 30;

type Standing = Pick<Box, "depth" | "isRegion" | "children">;

/** @param own its transitions that lead to no other box. */
export function measureBox(
  state: ChartState,
  standing: Standing,
  own: readonly ChartTransition[],
  view: ChartView,
): Box {
  const label = signedName(state, formatName(state.label));
  const labelX = standing.children === "none" ? padding : 30;
  const lines = view.hasLabels ? stacked([...noteLines(state), ...ownLines(own, view)], padding, titleRow + 8) : [];
  const beside = view.hasTokens && standing.depth === 0 ? seats * seatStep + 8 : padding;
  const head = {
    width: Math.max(72, labelX + titleLength(label) + beside, widthOf(lines) + 2 * padding),
    height: titleRow + lines.length * monoLineHeight + (lines.length > 0 ? 4 : 0),
  };
  const { path, type, initial } = state;
  return {
    path,
    type,
    initial,
    label,
    labelX,
    title: titleOf(state, own),
    ...standing,
    x: 0,
    y: 0,
    ...head,
    head,
    lines,
  };
}

/** Where the tokens of these names sit in a box. If there are too many, the last one counts the rest and has no name. */
export function seatsOf(box: Box, names: readonly string[]): { name: string; text: string; x: number }[] {
  const seated = names.length > seats ? [...names.slice(0, seats - 1), ""] : names;
  const end = (box.children === "shown" ? box.head.width : box.width) - 5;
  return seated.map((name, index) => ({
    name,
    text: name === "" ? `+${Math.min(99, names.length - index)}` : name.length <= 3 ? name : `…${name.slice(-2)}`,
    x: end - (seated.length - index) * seatStep,
  }));
}

export function measureChip(id: string, own: readonly ChartTransition[], view: ChartView): Chip {
  const lines = stacked([textLine([{ text: "any state", tone: "muted" }]), ...ownLines(own, view)], padding, 17);
  return { id, lines, x: 0, y: 0, width: widthOf(lines) + 2 * padding, height: lines.length * monoLineHeight + 10 };
}

/** Equal texts share a line. */
export function measureLabel(transitions: readonly ChartTransition[]): Edge["label"] {
  const groups = grouped(transitions, ({ label, guard }) => `${label} ${guard}`);
  const lines = stacked([...groups.values()].flatMap(eventLines), 7, 14);
  if (lines.length === 0) return { x: 0, y: 0, width: 0, height: 0, lines };
  return { x: 0, y: 0, width: widthOf(lines) + 14, height: lines.length * monoLineHeight + 4, lines };
}

export function describe({ source, targets, label, guard }: ChartTransition): string {
  const way = targets.length === 0 ? "stays" : `${source === "" ? "any state" : source} → ${targets.join(", ")}`;
  return `${label}${guard === "" ? "" : ` [${guard}]`}: ${way}`;
}

export function grouped<T>(items: readonly T[], keyOf: (item: T) => string): Map<string, [T, ...T[]]> {
  const groups = new Map<string, [T, ...T[]]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group === undefined) groups.set(keyOf(item), [item]);
    else group.push(item);
  }
  return groups;
}

function titleOf(
  { path, description, tags, entry, exit, invokes }: ChartState,
  own: readonly ChartTransition[],
): string {
  const lists = Object.entries({ tags, entry, exit, invokes }).filter(([, names]) => names.length > 0);
  const lines = [path, description, ...lists.map(([what, names]) => `${what}: ${names.join(", ")}`)];
  return [...lines, ...own.map(describe)].filter((line) => line !== "").join("\n");
}

/** The description when there is one, else what is done on entry. */
function noteLines({ description, entry, invokes }: ChartState): TextLine[] {
  const does = [
    ...entry.map((name) => humanize(name.replace(/^xstate\./, ""))),
    ...invokes.map((name) => `invokes ${name}`),
  ];
  return breakWords(description || does.join(", "), columns, maxNoteLines).map((text) =>
    textLine([{ text, tone: "muted" }]),
  );
}

/** Lists the transitions that stay in a state. Each gets its own lines, so that it can be clicked, except in the dense charts of a cluster. */
function ownLines(own: readonly ChartTransition[], { hasTokens }: ChartView): TextLine[] {
  const isListed = ({ guard }: ChartTransition): boolean => hasTokens || guard === "";
  const guarded = grouped(
    own.filter((one) => !isListed(one)),
    ({ label, guard }) => `${label} ${guard}`,
  );
  const marked = [...guarded.values()].flatMap(eventLines).map((line) => {
    const mark: Span = { text: line.spans[0]?.tone === "event" ? "↻ " : "  ", tone: "muted" };
    return { ...line, spans: [mark, ...line.spans] };
  });
  return [...listLines(own.filter(isListed), hasTokens ? columns : 0), ...marked];
}

/** Writes events as a list, separated by commas while a line has room. `↑` marks an event that re-enters an enclosing state. */
function listLines(own: readonly ChartTransition[], maxColumns: number): TextLine[] {
  const byText = grouped(own, ({ label, source, targets }) => {
    const isOutward = targets.some((target) => target.length < source.length);
    return `${formatName(label)}${isOutward ? " ↑" : ""}`;
  });
  return breakList([...byText], ([text]) => text, maxColumns).map((line, index) =>
    textLine(
      [
        { text: index === 0 ? "↻ " : "  ", tone: "muted" },
        { text: line.map(([text]) => text).join(", "), tone: "event" },
      ],
      line.flatMap(([, same]) => same.map(({ id }) => id)),
    ),
  );
}

/** `event [guard]`, the guard on lines of its own when both are long. */
function eventLines(same: readonly [ChartTransition, ...ChartTransition[]]): TextLine[] {
  const [{ label, guard }] = same;
  const ids = same.map(({ id }) => id);
  const event: Span = { text: formatName(label), tone: "event" };
  if (guard === "") return [textLine([event], ids)];
  const conditions = breakWords(`[${visibleText(guard)}]`, columns, maxLines).map((text): Span => ({
    text: ` ${text}`,
    tone: "guard",
  }));
  const isShort = event.text.length + guard.length <= 17 && conditions.length === 1;
  return isShort
    ? [textLine([event, ...conditions], ids)]
    : [event, ...conditions].map((span) => textLine([span], ids));
}

function formatName(name: string): string {
  return shorten(visibleText(name), maxNameLength);
}

function textLine(spans: readonly Span[], transitions: readonly string[] = []): TextLine {
  return { x: 0, y: 0, spans, transitions };
}

/** One below the other, from this baseline on. */
function stacked(lines: readonly TextLine[], x: number, y: number): TextLine[] {
  const hidden = [...new Set(lines.slice(maxLines - 1).flatMap(({ transitions }) => transitions))];
  const more = textLine([{ text: `… ${hidden.length} more`, tone: "muted" }], hidden);
  const shown = lines.length <= maxLines ? lines : [...lines.slice(0, maxLines - 1), more];
  return shown.map((line, index) => ({ ...line, x, y: y + index * monoLineHeight }));
}

function widthOf(lines: readonly TextLine[]): number {
  return Math.max(0, ...lines.map(({ spans }) => spansLength(spans)));
}
