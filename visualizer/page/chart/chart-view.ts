/**
 * Holds the chosen view of the chart and its drawing. A quick local layout is shown until the server sends a better
 * one.
 */
import { batch, computed, effect, signal } from "@preact/signals";
import { definitionHash } from "../../chart/definition.ts";
import type { ChartView, Drawing } from "../../chart/drawing.ts";
import { gridLayout } from "../../chart/grid-layout.ts";
import { isWithin, overviewOf, wholeView } from "../../chart/parts.ts";
import { askLayout, command } from "../state/connection.ts";
import { steady } from "../widgets/memo.ts";
import { opening, phase } from "../state/model.ts";
import { reads } from "../state/reads.ts";
import { route } from "../state/route.ts";
import { chart, hasTokens, isDurable, isProgram } from "../state/selection.ts";
import { isWorkbench } from "../workbench/workbench.ts";
import { durableChart } from "../durable/durable-state.ts";
import { frame } from "./frame.ts";
import { membersViewOf } from "../../chart/levels.ts";
import { replayed } from "../replay/replay.ts";

export interface Drawn {
  /** Identifies the machine, and whether it is on the first page. Each such place has its own view. */
  readonly place: string;
  readonly drawing: Drawing;
  /** The view that `drawing` shows. */
  readonly view: ChartView;
  /** The version of the workbench's chart that `drawing` shows. */
  readonly revision: string;
  /** The state of the server's layout: `pending` while it is computed, and `failed` if none was found in time. */
  readonly layout: "final" | "pending" | "failed";
}

/**
 * How long the page waits for the server before it shows the quick drawing: with an empty pane, with another view of
 * the chart, and after an edit.
 */
const layoutTimeoutMs = { empty: 500, drawn: 3000, edited: 500 };

const machine = computed(() => chart.value?.name);
/** The chart below the log has as little room as that of the first page, and shares its view. */
export const isFirstPage = computed(() => hasTokens.value && ["cluster", "log"].includes(route.value.view));
const showsMembers = computed(() => replayed.value?.kind === "members");
export const place = computed(() => `${isFirstPage.value} ${isDurable.value} ${showsMembers.value} ${machine.value}`);
/** Changes when an edit, a deployment or a machine with other params brings another chart under the same name. */
export const revision = computed(() => {
  if (chart.value === null || !(isWorkbench.value || isDurable.value || isProgram.value)) return "";
  const { name, definition } = chart.value;
  const hash = definitionHash(definition);
  if (isWorkbench.value || isDurable.value) return hash;
  // The page may have come with a drawing of the first revision.
  const first = opening.definitions.machines.find((one) => one.name === name);
  return first !== undefined && definitionHash(first.definition) === hash ? "" : hash;
});
/** Collapsed states are kept by path, because an edit changes their indexes. */
const choices = signal<Readonly<Record<string, { readonly paths: readonly string[]; readonly view: ChartView }>>>({});
export const chosenView = computed(() => choices.value[place.value]);

export const view = steady<ChartView>(() => {
  const definition = chart.value?.definition;
  const usual = isFirstPage.value && definition !== undefined ? overviewOf(definition, true) : wholeView;
  if (chosenView.value === undefined && showsMembers.value && definition !== undefined)
    return membersViewOf(definition);
  if (chosenView.value === undefined) return { ...usual, hasTokens: hasTokens.value };
  const { paths, view: chosen } = chosenView.value;
  const collapsed = definition?.states.flatMap(({ path }, at) => (paths.includes(path) ? [at] : [])) ?? [];
  return { ...chosen, collapsed, hasTokens: hasTokens.value };
});

export const drawn = signal<Drawn | null>(null);
/** The state that a person has last asked for: the camera shows it. */
export const requestedState = signal<string | null>(null);

export function chooseView(next: ChartView, state: string | null = null): void {
  const paths = next.collapsed.map((at) => chart.peek()?.definition.states[at]?.path ?? "");
  batch(() => {
    choices.value = { ...choices.peek(), [place.peek()]: { paths, view: next } };
    requestedState.value = state;
  });
}

export function toggleState(path: string): void {
  const at = chart.peek()?.definition.states.findIndex((state) => state.path === path) ?? -1;
  const collapsed = new Set(view.peek().collapsed);
  if (!collapsed.delete(at)) collapsed.add(at);
  chooseCollapsed(
    [...collapsed].sort((a, b) => a - b),
    path,
  );
}

/** A list has no room for inner states, so expanding one leaves the list. */
function chooseCollapsed(collapsed: readonly number[], state: string): void {
  const { listAspect, ...withArrows } = view.peek();
  const staysList = listAspect !== undefined && collapsed.length === withArrows.collapsed.length;
  chooseView(staysList ? view.peek() : { ...withArrows, collapsed }, state);
}

/** Expands all ancestors of the state. */
export function revealState(path: string): void {
  const states = chart.peek()?.definition.states ?? [];
  const collapsed = view.peek().collapsed.filter((at) => !isWithin(path, states[at]?.path ?? ""));
  chooseCollapsed(collapsed, path);
}

const quickLayout = computed(() => {
  reads(revision.value);
  const name = machine.value;
  const wanted = view.value;
  const definition = chart.peek()?.definition;
  return name === undefined || definition === undefined ? null : gridLayout(definition, wanted);
});

async function layoutOf(name: string, shown: ChartView): Promise<Drawing | null> {
  const { width, height } = frame.peek();
  // The charts of a cluster were laid out beforehand.
  const wanted = shown.hasTokens ? shown : { ...shown, aspect: width / height || innerWidth / innerHeight };
  if (!isDurable.peek()) return askLayout(name, wanted);
  const { result } = await command("actors.layout", { ...durableChart.peek()?.source, view: { ...wanted } });
  return result as unknown as Drawing | null;
}

effect(() => {
  const name = machine.value;
  const wanted = view.value;
  const { layout: given } = opening;
  if (drawn.peek()?.place !== place.value) [drawn.value, requestedState.value] = [null, null];
  let isWanted = true;
  const show = (drawing: Drawing, layout: Drawn["layout"], shown = wanted): void => {
    if (isWanted)
      drawn.value = {
        place: place.peek(),
        drawing,
        layout,
        view: shown,
        revision: drawing === drawn.peek()?.drawing ? (drawn.peek()?.revision ?? "") : revision.peek(),
      };
  };
  if (name === undefined) return undefined;
  if (revision.value === "" && given?.machine === name && JSON.stringify(given.view) === JSON.stringify(wanted))
    return show(given.drawing, "final");
  const quick = quickLayout.value;
  if (quick === null) return undefined;
  if (quick.isFinal) return show(quick.drawing, "final");
  const earlier = drawn.peek();
  const isEdited = earlier?.revision !== revision.peek();
  // Only the charts of a cluster were laid out beforehand.
  if (earlier === null && !wanted.hasTokens) show(quick.drawing, "pending");
  if (phase.value !== "open") return undefined;
  if (earlier !== null) show(earlier.drawing, "pending", earlier.view);
  const timer = setTimeout(
    () => show(quick.drawing, "pending"),
    layoutTimeoutMs[earlier === null ? "empty" : isEdited ? "edited" : "drawn"],
  );
  void layoutOf(name, wanted).then((drawing) => {
    clearTimeout(timer);
    show(drawing ?? quick.drawing, drawing === null ? "failed" : "final");
  });
  return () => void (isWanted = false);
});
