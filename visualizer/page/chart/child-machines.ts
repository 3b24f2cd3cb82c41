/** Finds the child machines of the shown chart, and the states that start them. */
import { computed } from "@preact/signals";
import { nameOf } from "../../history/active-state.ts";
import { durableChart } from "../durable/durable-state.ts";
import { steady } from "../widgets/memo.ts";
import { go } from "../state/route.ts";
import { actors, chart, chosenActor, isDurable, isProgram } from "../state/selection.ts";
import { isWorkbench, workbench } from "../workbench/workbench.ts";
import { request } from "../workbench/workbench-requests.ts";

export interface ChildMachine {
  /** Its `src` or its id. */
  readonly name: string;
  /** Empty if the chart does not tell, as for a `spawn` within `assign`. */
  readonly states: readonly string[];
}

const ownName = computed(() => nameOf(chosenActor.value?.actor ?? ""));

const names = steady<readonly string[]>(() => {
  if (isDurable.value) return durableChart.value?.machines ?? [];
  if (!isProgram.value) return [];
  const below = actors.value.map(({ actor }) => nameOf(actor)).filter((name) => name.startsWith(`${ownName.value}/`));
  return below.map((name) => name.slice(ownName.value.length + 1)).filter((name) => !name.includes("/"));
});

const runningChildren = computed(() =>
  names.value.map((name): ChildMachine => {
    const { id = "", states = [], transitions = [] } = chart.value?.definition ?? {};
    const spawn = `spawnChild(${name})`;
    const starting = states.filter(
      ({ path, invokes, entry }) => invokes.includes(name) || entry.includes(spawn) || name.endsWith(`.${id}.${path}`),
    );
    const handling = transitions.filter(
      ({ eventType, actions }) => eventType.endsWith(`.actor.${name}`) || actions.includes(spawn),
    );
    return { name, states: [...starting.map(({ path }) => path), ...handling.map(({ source }) => source)] };
  }),
);

const links = steady(() => workbench.value?.links ?? []);
const parentsInFile = computed(() =>
  links.value.filter(({ child }) => child === chart.value?.name).map(({ parent }) => parent),
);
/** The machine from which each child of a file was opened, because several can start the same one. */
const openedFrom = new Map<string, string>();

export const childMachines = computed((): ChildMachine[] => {
  if (!isWorkbench.value) return runningChildren.value;
  return links.value
    .filter(({ parent }) => parent === chart.value?.name)
    .map(({ child, state }) => ({ name: child, states: [state] }));
});

function openInFile(child: string | null): void {
  const shown = chart.peek()?.name ?? "";
  const parents = parentsInFile.peek();
  if (child !== null) openedFrom.set(child, shown);
  void request({
    type: "machine",
    name: child ?? parents.find((one) => one === openedFrom.get(shown)) ?? parents[0] ?? "",
  });
}

export const hasParent = computed(() =>
  isDurable.value
    ? (durableChart.value?.source.src.length ?? 0) > 0
    : parentsInFile.value.length > 0 ||
      (isProgram.value && actors.value.some(({ actor }) => ownName.value.startsWith(`${nameOf(actor)}/`))),
);

/** @param name a child, or null for the parent. */
export function openMachine(name: string | null): void {
  const moved = (path: readonly string[]): string[] => (name === null ? path.slice(0, -1) : [...path, name]);
  const durable = durableChart.peek();
  if (isWorkbench.peek()) openInFile(name);
  else if (durable === null) go({ node: moved(ownName.peek().split("/")).join("/") });
  else durable.open(moved(durable.source.src));
}
