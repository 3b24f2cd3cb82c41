/** What one view of a chart shows: a tree of boxes with the arrows between them, measured but not placed. */
import {
  describe,
  grouped,
  measureBox,
  measureChip,
  measureLabel,
  measureRootChip,
  measureSourcesChip,
} from "./boxes.ts";
import {
  type ChartDefinition,
  type ChartTransition,
  historyDefaultsOf,
  rootBehaviourOf,
  transitionText,
} from "./definition.ts";
import type { Box, ChartView, Chip, Drawing, Edge, Rectangle, Size } from "./drawing.ts";
import { moved } from "./geometry.ts";
import { usualWaysOf } from "./usual-ways.ts";
import { outcomeOf, worded } from "./wording.ts";

export interface ChartPart {
  /** The path of a state, or the id of a chip; empty for the root. */
  readonly id: string;
  /** Null for the root. */
  readonly shape: Box | Chip | null;
  readonly parent: ChartPart | null;
  readonly children: ChartPart[];
  /** Those whose ends lie in two different children. */
  readonly edges: Edge[];
  /** Whether an arrow crosses its border. Otherwise it can be laid out alone. */
  isCrossed: boolean;
}

/** What lies within a part, placed relative to it, and the size that this gives the part. */
export type PartContent = Omit<Drawing, "machine">;

/** Between a border and the states within it. */
export const inset = 22;

/** From this number on, equal arrows from sibling states to one target are drawn as one. */
export const minSharing = 4;

export const wholeView: ChartView = { collapsed: [], hasLabels: true, hasTokens: false };
/** Files have no tags, which would change the text of a stored picture whose chart has not changed. */
export const fileView: ChartView = { ...wholeView, hidesTags: true };

/** Top-level states only, and no events. */
export function overviewOf({ states }: ChartDefinition, hasTokens: boolean): ChartView {
  const collapsed = states.flatMap(({ parent, children }, at) => (parent === "" && children.length > 0 ? [at] : []));
  return { collapsed, hasLabels: false, hasTokens };
}

/** Whether the path is that state, or one within it. All are within the root. */
export function isWithin(path: string, state: string): boolean {
  return state === "" || path === state || path.startsWith(`${state}.`);
}

export function partsOf(definition: ChartDefinition, view: ChartView): ChartPart {
  const collapsed = new Set(view.collapsed.map((at) => definition.states[at]?.path));
  const boxOf = new Map([["", ""]]);
  for (const { path, parent } of definition.states) {
    const outer = boxOf.get(parent) ?? "";
    boxOf.set(path, collapsed.has(outer) ? outer : path);
  }
  const defaults = historyDefaultsOf(definition).filter(({ targets }) => targets.every((one) => boxOf.has(one)));
  const ways = [...worded(definition), ...defaults].flatMap((transition) => waysOf(transition, boxOf));
  const staying = grouped(
    ways.filter(({ from, to, transition }) => isWithin(from, to) && transition.source === from),
    ({ from }) => from,
  );
  const ownOf = (path: string): ChartTransition[] => staying.get(path)?.map(({ transition }) => transition) ?? [];

  const states = new Map(definition.states.map((state) => [state.path, state]));
  const hasEvents = view.hasLabels || view.hasEventNames === true;
  // Without events, the root's arrows are left out, unless their target would then look unreachable.
  const isEntered = (path: string): boolean =>
    states.get(path)?.initial === true ||
    ways.some(({ from, to }) => from !== "" && isWithin(to, path) && !isWithin(from, path));
  const leaving = ways.filter(({ from, to }) => !isWithin(from, to) && (hasEvents || from !== "" || !isEntered(to)));
  const isOverview = view.hasTokens && !hasEvents && [...boxOf.values()].every((path) => !states.get(path)?.parent);
  const usual = isOverview ? usualWaysOf(definition) : undefined;
  const arrows = [...grouped(leaving, ({ from, to }) => `${from || "*"}->${to}`)].filter(
    ([id]) => usual === undefined || id in usual,
  );
  const likeness = ([id, same]: (typeof arrows)[number]): string => {
    const [{ from, to }] = same;
    if (view.hasTokens || isWithin(to, from)) return id;
    // The failures of different actors count as one event.
    const texts = same.map(({ transition: one }) =>
      transitionText({ ...one, label: outcomeOf(one.eventType) ?? one.label }),
    );
    const descriptions = view.hasDescriptions === true && same.map(({ transition }) => transition.description);
    return JSON.stringify([states.get(from)?.parent, to, texts, descriptions]);
  };
  const alike = grouped(arrows, likeness);
  const sharingOf = (arrow: (typeof arrows)[number]): typeof arrows => {
    const equals = alike.get(likeness(arrow)) ?? [];
    return equals.length >= minSharing ? equals : [arrow];
  };
  // A shared arrow does not start at its states, so each of them names it.
  const sharedWays = grouped(
    arrows.filter((arrow) => sharingOf(arrow).length > 1).flatMap(([, same]) => same),
    ({ from }) => from,
  );

  const root = addPart("", null, null);
  const parts = new Map([["", root]]);
  for (const state of definition.states) {
    const parent = parts.get(state.parent);
    if (parent === undefined || boxOf.get(state.path) !== state.path) continue;
    const { depth, type } = (parent.shape as Box | null) ?? { depth: -1, type: definition.type };
    const children = state.children.length === 0 ? "none" : collapsed.has(state.path) ? "collapsed" : "shown";
    const box = measureBox(
      // The peer's state is named after the chart that it starts.
      usual !== undefined && state.path === "exchange" ? { ...state, label: "runs exchange" } : state,
      { depth: depth + 1, isRegion: type === "parallel" && state.type !== "history", children },
      ownOf(state.path),
      view,
      sharedWays.get(state.path),
    );
    parts.set(state.path, addPart(state.path, box, parent));
  }
  for (const arrow of arrows) {
    const sharing = sharingOf(arrow);
    const [id, [way]] = arrow;
    const from = parts.get(way.from);
    const to = parts.get(way.to);
    if (from === undefined || to === undefined || sharing[0] !== arrow) continue;
    const transitions = sharing.flatMap(([, same]) => same.map(({ transition }) => transition));
    const names = sharing.map(([, [one]]) => one.from.split(".").at(-1) ?? "");
    const shared = sharing.length > 1 ? addPart(`#${id}`, measureSourcesChip(`#${id}`, names), from.parent) : null;
    const source = shared ?? (isWithin(to.id, from.id) ? addChip(`#${id}`, from, to) : from);
    // An arrow is drawn as a fault only if all of its transitions are faults.
    const kind = transitions.find((transition) => transition.kind !== "fault")?.kind ?? "fault";
    connect(source, to, {
      id,
      source: source.id,
      target: to.id,
      points: [],
      kind,
      transitions: transitions.map((transition) => transition.id).filter(Boolean),
      ...(shared !== null && { merged: sharing.slice(1).map(([other]) => other) }),
      ...(usual !== undefined && { words: usual[id] }),
      label: measureLabel(transitions, view),
      title: transitions.map(describe).join("\n"),
    });
  }
  if (hasEvents && staying.has("")) addPart("#any", measureChip("#any", ownOf(""), view), root);
  const behaviour = rootBehaviourOf(definition);
  if (view.hasLabels && behaviour.length > 0) addPart("#root", measureRootChip("#root", behaviour), root);
  return root;
}

/** From which box to which boxes a transition leads. */
function waysOf(transition: ChartTransition, boxOf: ReadonlyMap<string, string>) {
  const { source, targets, ignored, label } = transition;
  const from = boxOf.get(source) ?? "";
  // A collapsed state names the inner states that block an event, which could otherwise seem to lead out of all of it.
  if (ignored && from !== source) {
    const inner = { ...transition, source: from, label: `${label} in ${source.slice(from.length + 1)}` };
    return [{ from, to: from, transition: inner }];
  }
  const ends = new Set((targets.length === 0 ? [source] : targets).map((target) => boxOf.get(target) ?? ""));
  return [...ends].map((to) => ({ from, to, transition }));
}

function addPart(id: string, shape: ChartPart["shape"], parent: ChartPart | null, at = Infinity): ChartPart {
  const part = { id, shape, parent, children: [], edges: [], isCrossed: false };
  parent?.children.splice(at, 0, part);
  return part;
}

/** Right before the child that holds its target. */
function addChip(id: string, parent: ChartPart, target: ChartPart): ChartPart {
  const at = parent.children.findIndex((child) => isWithin(target.id, child.id));
  return addPart(id, measureChip(id, [], wholeView), parent, at);
}

function connect(source: ChartPart, target: ChartPart, edge: Edge): void {
  const around = ({ parent }: ChartPart): ChartPart[] => (parent === null ? [] : [parent, ...around(parent)]);
  const left = around(source);
  const entered = around(target);
  left.find((part) => entered.includes(part))?.edges.push(edge);
  for (const part of [...left, ...entered]) if (left.includes(part) !== entered.includes(part)) part.isCrossed = true;
}

export function headOf({ shape }: ChartPart): Size {
  return { width: shape?.width ?? 0, height: shape?.height ?? 0 };
}

/** Puts parts, each with what is within it, at their places. */
export function assemble(
  size: Size,
  children: readonly { readonly part: ChartPart; readonly block: PartContent; readonly at: Rectangle }[],
): PartContent {
  const boxes: Box[] = [];
  const chips: Chip[] = [];
  const edges: Edge[] = [];
  for (const { part, block, at } of children) {
    if (part.shape !== null && "path" in part.shape) boxes.push({ ...part.shape, ...at });
    else if (part.shape !== null) chips.push({ ...part.shape, ...at });
    for (const box of block.boxes) boxes.push(moved(box, at));
    for (const chip of block.chips) chips.push(moved(chip, at));
    for (const edge of block.edges)
      edges.push({ ...edge, points: edge.points.map((point) => moved(point, at)), label: moved(edge.label, at) });
  }
  return { width: Math.ceil(size.width), height: Math.ceil(size.height), boxes, chips, edges };
}

/** How large a drawing can be shown in a common window: layouts are compared by it. */
export function scaleOf({ width, height }: Size, aspect = 1.5): number {
  return Math.min(900 / width, 900 / aspect / height);
}
