/** The levels of detail at which a chart can be drawn, so that the page can open it at one that fits. */
import type { ChartDefinition } from "./definition.ts";
import type { ChartView, Size } from "./drawing.ts";
import { type ChartPart, isWithin, overviewOf, partsOf, wholeView } from "./parts.ts";

/** The tightest layouts leave about half of their area to arrows and margins. */
const minAreaFactor = 2;
/** Above this size, each further layout takes seconds. */
const maxLiveTransitions = 25;

/**
 * Lists views from the most detailed to the overview. Labels are given up before states are: each depth of nesting comes first with its
 * labels, then with event names only, then without text on arrows. A cluster's large charts have only the two views that the build lays out.
 */
export function levelsOf(definition: ChartDefinition, hasTokens: boolean): ChartView[] {
  if (hasTokens && definition.transitions.length > maxLiveTransitions)
    return [{ ...wholeView, hasTokens }, overviewOf(definition, true)];
  const depths = new Map([["", -1]]);
  for (const { path, parent } of definition.states) depths.set(path, (depths.get(parent) ?? -1) + 1);
  const levels: ChartView[] = [];
  for (let depth = Math.max(0, ...depths.values()); depth >= 0; depth -= 1) {
    const collapsed = definition.states.flatMap(({ path, children }, at) =>
      depths.get(path) === depth && children.length > 0 ? [at] : [],
    );
    levels.push(
      { collapsed, hasLabels: true, hasTokens },
      { collapsed, hasLabels: false, hasTokens, hasEventNames: true },
      { collapsed, hasLabels: false, hasTokens },
    );
  }
  return levels;
}

/** The overview of a peer, opened down to the states of a change of members. */
export function membersViewOf({ states }: ChartDefinition): ChartView {
  const isOpen = (path: string): boolean => isWithin("leading.views", path);
  const collapsed = states.flatMap(({ path, parent, children }, at) =>
    children.length > 0 && isOpen(parent) && !isOpen(path) ? [at] : [],
  );
  return { collapsed, hasLabels: false, hasTokens: true };
}

/** Returns false if the boxes and labels of a view alone need more area than there is. That spares its layout. */
export function mayFit(definition: ChartDefinition, view: ChartView, room: Size): boolean {
  const areaOf = ({ shape, children, edges }: ChartPart): number =>
    [shape, ...edges.map(({ label }) => label)].reduce((sum, one) => sum + (one?.width ?? 0) * (one?.height ?? 0), 0) +
    children.reduce((sum, child) => sum + areaOf(child), 0);
  return minAreaFactor * areaOf(partsOf(definition, view)) <= room.width * room.height;
}
