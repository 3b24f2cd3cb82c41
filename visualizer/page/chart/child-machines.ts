/** Finds the child machines of the shown chart, and the states that start them. */
import { computed } from "@preact/signals";
import { nameOf } from "../../history/active-state.ts";
import { durableChart } from "../durable/durable-state.ts";
import { steady } from "../widgets/memo.ts";
import { go } from "../state/route.ts";
import { actors, chart, chosenActor, isDurable, isProgram } from "../state/selection.ts";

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

export const childMachines = computed(() =>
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

export const hasParent = computed(() =>
  isDurable.value
    ? (durableChart.value?.source.src.length ?? 0) > 0
    : isProgram.value && actors.value.some(({ actor }) => ownName.value.startsWith(`${nameOf(actor)}/`)),
);

/** @param name a child, or null for the parent. */
export function openMachine(name: string | null): void {
  const moved = (path: readonly string[]): string[] => (name === null ? path.slice(0, -1) : [...path, name]);
  const durable = durableChart.peek();
  if (durable === null) go({ node: moved(ownName.peek().split("/")).join("/") });
  else durable.open(moved(durable.source.src));
}
