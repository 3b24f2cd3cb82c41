/**
 * A laid-out chart: every text and line has its place, so whoever draws it (the page, the static SVG) only paints. Plain
 * data, because the server ships it to the page. Lengths are in pixels at scale 1.
 */
import type { StateType, TransitionKind } from "./definition.ts";

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface Rectangle extends Point, Size {}

/** A piece of text in one tone; `event` stands out, `guard` and `muted` step back. */
export interface Span {
  readonly text: string;
  readonly tone: "event" | "guard" | "muted";
}

export interface TextLine {
  /** Left end of the baseline. */
  readonly x: number;
  readonly y: number;
  readonly spans: readonly Span[];
  /** Ids of the transitions that this line stands for. */
  readonly transitions: readonly string[];
}

/** What of a chart is drawn. */
export interface ChartView {
  /** States that are drawn without their children, by their places in `ChartDefinition.states`, ascending. */
  readonly collapsed: readonly number[];
  /** False for an overview: names of states, and arrows without their events. */
  readonly hasLabels: boolean;
  /** In a view without labels: events are still named, without guards and actions. */
  readonly hasEventNames?: boolean;
  /** If present, the top-level states are packed into rows without arrows, and the rows have this ratio of width to height. */
  readonly listAspect?: number;
  /** The width of the frame on the page over its height. A file has none, so that its picture is always the same. */
  readonly aspect?: number;
  /** The size up to which a drawing fits its frame with readable text. Only one that fits is folded into columns. */
  readonly room?: { readonly width: number; readonly height: number };
  /** Whether a view with labels leaves out the tags of states. */
  readonly hidesTags?: boolean;
  /** Whether the labels of transitions have their descriptions. */
  readonly hasDescriptions?: boolean;
  /** Whether top-level states have room for the tokens of several actors. */
  readonly hasTokens: boolean;
}

/** Rounds the aspect of a frame to one of a few, so that similar frames share a layout. */
export function nearestAspect(aspect: number): number {
  return [0.7, 1, 1.5, 2.2].reduce((best, one) => (Math.abs(one - aspect) < Math.abs(best - aspect) ? one : best));
}

/** Rounds a size down, so that similar frames share a layout. */
export function roomOf(width: number, height: number): Size {
  return { width: Math.floor(width / 20) * 20, height: Math.floor(height / 20) * 20 };
}

/** A view that names no room has room for everything. */
export function fitsRoom({ width, height }: Size, { room }: ChartView): boolean {
  return room === undefined || (width <= room.width && height <= room.height);
}

/** A state. Its lines are placed relative to it. */
export interface Box extends Rectangle {
  readonly path: string;
  readonly label: string;
  /** The whole name and all that is known of the state, for hovering. */
  readonly title: string;
  readonly type: StateType;
  readonly initial: boolean;
  /** 0 for a top-level state. */
  readonly depth: number;
  /** Whether its parent is parallel. */
  readonly isRegion: boolean;
  readonly children: "none" | "shown" | "collapsed";
  /** Where its name begins. */
  readonly labelX: number;
  /** The room for its name, tokens and lines, at its upper left corner. */
  readonly head: Size;
  /** Its description, and the transitions that lead to no other box. */
  readonly lines: readonly TextLine[];
}

/**
 * "Any state": the source of a transition from a parent to a state within it, or the events that the root handles.
 * A chip also lists the states that share an arrow. One more chip has the root's own actions and actors.
 */
export interface Chip extends Rectangle {
  readonly id: string;
  readonly title?: string;
  readonly lines: readonly TextLine[];
}

export interface Edge {
  readonly id: string;
  /** The ids of the further arrows that this one stands for. */
  readonly merged?: readonly string[];
  /** The path of a box, or the id of a chip. */
  readonly source: string;
  readonly target: string;
  readonly kind: TransitionKind;
  readonly transitions: readonly string[];
  readonly points: readonly Point[];
  readonly label: Rectangle & { readonly lines: readonly TextLine[] };
  /** What makes a node take this arrow, in an overview of usual ways. The page finds a place for it. */
  readonly words?: string | undefined;
  readonly title: string;
}

export interface Drawing extends Size {
  readonly machine: string;
  /** Parents before their children. */
  readonly boxes: readonly Box[];
  readonly chips: readonly Chip[];
  readonly edges: readonly Edge[];
}
