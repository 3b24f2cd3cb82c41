/** What is written in a state's box and on an arrow, and how large that makes them. */
import {
  behaviourOf,
  type ChartState,
  type ChartTransition,
  ownTagsOf,
  signedName,
  transitionText,
} from "./definition.ts";
import type { Box, ChartView, Chip, Edge, Span, TextLine } from "./drawing.ts";
import { breakList, breakWords, monoLineHeight, shorten, spansLength, titleLength, visibleText } from "./text.ts";
import type { WordedTransition } from "./wording.ts";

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
const maxJoinedLength = 20;

interface SharedWay {
  readonly to: string;
  readonly transition: ChartTransition;
}

type Standing = Pick<Box, "depth" | "isRegion" | "children">;

/**
 * @param own its transitions that lead to no other box.
 * @param shared its ways to other boxes whose arrow starts elsewhere.
 */
export function measureBox(
  state: ChartState,
  standing: Standing,
  own: readonly ChartTransition[],
  view: ChartView,
  shared: readonly SharedWay[] = [],
): Box {
  const label = signedName(state, formatName(state.label));
  const labelX = standing.children === "none" ? padding : 30;
  const notes = view.hasLabels ? noteLines(state, view) : [];
  const lines = stacked([...notes, ...ownLines(own, view), ...sharedLines(shared, view)], padding, titleRow + 8);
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
  const chip = chipOf(id, [...mutedLines("any state"), ...ownLines(own, view)]);
  return own.length === 0 ? chip : { ...chip, title: own.map(transitionText).join("\n") };
}

/** @param names the states that share the arrow which starts at this chip. */
export function measureSourcesChip(id: string, names: readonly string[]): Chip {
  return { ...chipOf(id, mutedLines(`from ${names.join(", ")}`, maxNoteLines)), title: names.join("\n") };
}

/** @param behaviour the actions and actors of the machine as a whole. */
export function measureRootChip(id: string, behaviour: readonly string[]): Chip {
  return chipOf(
    id,
    ["the machine", ...behaviour].flatMap((text) => mutedLines(text)),
  );
}

function chipOf(id: string, texts: readonly TextLine[]): Chip {
  const lines = stacked(texts, padding, 17);
  return { id, lines, x: 0, y: 0, width: widthOf(lines) + 2 * padding, height: lines.length * monoLineHeight + 10 };
}

/** Equal texts share a line. */
export function measureLabel(transitions: readonly ChartTransition[], view: ChartView): Edge["label"] {
  const lines = stacked([...grouped(reduced(transitions, view), shownText).values()].flatMap(eventLines), 7, 14);
  if (lines.length === 0) return noLabel;
  return { x: 0, y: 0, width: widthOf(lines) + 14, height: lines.length * monoLineHeight + 4, lines };
}

export const noLabel: Edge["label"] = { x: 0, y: 0, width: 0, height: 0, lines: [] };

/** Returns the transitions with the parts that a view shows. The dense charts of a cluster have no room for actions. */
function reduced(
  given: readonly WordedTransition[],
  { hasLabels, hasEventNames, hasTokens, hasDescriptions }: ChartView,
): readonly ChartTransition[] {
  const transitions = given.map((one) => ({
    ...one,
    label: one.shownLabel ?? one.label,
    guard: one.shownGuard ?? one.guard,
    description: hasDescriptions === true ? one.description : "",
  }));
  if (hasLabels) return hasTokens ? transitions.map((one) => ({ ...one, actions: [] })) : transitions;
  if (hasEventNames !== true) return [];
  // Without its guard, a transition would seem to block its event always.
  return transitions.map((one) => ({ ...one, guard: one.ignored ? one.guard : "", actions: [] }));
}

function shownText(transition: ChartTransition): string {
  return [transitionText(transition), transition.description].filter(Boolean).join("\n");
}

export function describe(transition: ChartTransition): string {
  const { source, targets } = transition;
  const way = targets.length === 0 ? "stays" : `${source === "" ? "any state" : source} → ${targets.join(", ")}`;
  return `${transitionText(transition)}: ${way}`;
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

function titleOf(state: ChartState, own: readonly ChartTransition[]): string {
  const { path, description, tags } = state;
  const lines = [path, description, tags.length === 0 ? "" : `tags: ${tags.join(", ")}`, ...behaviourOf(state)];
  return [...lines, ...own.map(describe)].filter((line) => line !== "").join("\n");
}

/** In the dense charts of a cluster, a description replaces the actions. */
function noteLines(state: ChartState, { hasTokens, hidesTags }: ChartView): TextLine[] {
  const behaviour = hasTokens && state.description !== "" ? [] : behaviourOf(state);
  const tags = hidesTags === true ? [] : ownTagsOf(state).map((tag) => `#${tag}`);
  return [
    ...mutedLines(state.description, maxNoteLines),
    ...mutedLines(tags.join(" "), maxNoteLines),
    ...behaviour.flatMap((text) => mutedLines(text)),
  ];
}

function mutedLines(text: string, most = maxLines): TextLine[] {
  return breakWords(text, columns, most).map((line) => textLine([{ text: line, tone: "muted" }]));
}

/**
 * Lists the transitions that stay in a state, and then those that block an event. Each gets its own lines, so that it
 * can be clicked, except in the dense charts of a cluster.
 */
function ownLines(own: readonly ChartTransition[], view: ChartView): TextLine[] {
  const shown = reduced(own, view);
  const isListed = (one: ChartTransition): boolean => !one.ignored && (view.hasTokens || shownText(one) === one.label);
  const others = shown.filter((one) => !isListed(one)).sort((a, b) => Number(a.ignored) - Number(b.ignored));
  const marked = [...grouped(others, shownText).values()].flatMap((same) =>
    eventLines(same).map((line, index) => {
      const mark: Span = { text: index > 0 ? "  " : same[0].ignored ? "× " : "↻ ", tone: "muted" };
      return { ...line, spans: [mark, ...line.spans] };
    }),
  );
  return [...listLines(shown.filter(isListed), view.hasTokens ? columns : 0), ...marked];
}

/** Writes `CLOSE → menu` for each target. The label of the arrow has the guards and actions. */
function sharedLines(shared: readonly SharedWay[], view: ChartView): TextLine[] {
  return Array.from(
    grouped(shared, ({ to }) => to),
    ([to, same]) => {
      const transitions = same.map(({ transition }) => transition);
      const events = [...new Set(reduced(transitions, view).map(({ label }) => label))].join(", ");
      const spans: Span[] = [
        { text: events === "" ? "" : `${formatName(events)} `, tone: "event" },
        { text: `→ ${formatName(to.slice(to.lastIndexOf(".") + 1))}`, tone: "muted" },
      ];
      return textLine(
        spans,
        transitions.map(({ id }) => id),
      );
    },
  );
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

/** `event [guard] / actions`, each part on lines of its own when they are long together. */
function eventLines(same: readonly [ChartTransition, ...ChartTransition[]]): TextLine[] {
  const [{ label, guard, actions, ignored, description }] = same;
  const ids = same.map(({ id }) => id).filter(Boolean);
  const part = (text: string, tone: Span["tone"]): Span[] =>
    breakWords(visibleText(text), columns, maxLines).map((line) => ({ text: ` ${line}`, tone }));
  const spans: Span[] = [
    { text: formatName(label), tone: "event" },
    ...part(guard === "" ? "" : `[${guard}]`, "guard"),
    ...part(ignored ? "(ignored)" : actions.length === 0 ? "" : `/ ${actions.join(", ")}`, "muted"),
  ];
  const isShort = spans.reduce((sum, { text }) => sum + text.length, 0) <= maxJoinedLength;
  const lines = isShort ? [textLine(spans, ids)] : spans.map((span) => textLine([span], ids));
  return [
    ...lines,
    ...mutedLines(description && `“${description}”`, maxNoteLines).map((line) => ({ ...line, transitions: ids })),
  ];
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
