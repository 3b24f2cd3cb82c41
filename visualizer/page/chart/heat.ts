/**
 * The heat map shows how often each state, transition and cell has occurred, either since the inspector started or in a
 * file of counts.
 */
import { computed, effect, signal } from "@preact/signals";
import type { MachineChart, MachineCounts } from "../../history/stream.ts";
import { askCounts } from "../state/connection.ts";
import { hello, phase } from "../state/model.ts";
import { chart } from "../state/selection.ts";
import { tests } from "../application/tests.ts";

export const isHeatShown = signal(false);
/** The source of counts that the user has chosen. Until then it is null, and the file is used if there is one. */
const chosen = signal<"here" | "file" | null>(null);
export const countsFile = computed(() => hello.value.counts);
export const heatSource = computed(() => chosen.value ?? (countsFile.value === "" ? "here" : "file"));
export function chooseHeat(source: "here" | "file"): void {
  chosen.value = source;
}

export const counts = signal<Readonly<Record<string, MachineCounts>>>({});
export const heatProblem = signal("");

const everyMs = 1000;

// The heat map is turned on for planned tests, because their coverage is what the user wants to see.
effect(() => {
  if (tests.value !== null) isHeatShown.value = true;
});

effect(() => {
  if (!isHeatShown.value || phase.value !== "open" || tests.value !== null) return undefined;
  const source = heatSource.value;
  const ask = (): void => {
    askCounts(source).then(
      ({ machines }) => {
        counts.value = machines;
        heatProblem.value = "";
      },
      (error: unknown) => (heatProblem.value = error instanceof Error ? error.message : String(error)),
    );
  };
  ask();
  if (source === "file") return undefined;
  const timer = setInterval(ask, everyMs);
  return () => clearInterval(timer);
});

/** Returns the counts of the shown chart, or null while the heat map is hidden. */
export function heatOf(): MachineCounts | null {
  if (!isHeatShown.value) return null;
  if (tests.value !== null) return tests.value.counts;
  return counts.value[chart.value?.name ?? ""] ?? { states: {}, transitions: {}, cells: {} };
}

/** Returns the counted names that the chart lacks, which show that the file is from another version. */
export function foreignOf({ definition }: MachineChart, { states, transitions }: MachineCounts): number {
  const ids = new Set(definition.transitions.map(({ id }) => id));
  const boxes = new Set(definition.children);
  const isForeign = (path: string): boolean => !boxes.has(path.split(".", 1)[0] ?? "");
  return Object.keys(transitions).filter((id) => !ids.has(id)).length + Object.keys(states).filter(isForeign).length;
}

/** Returns 0 for a count of zero, and otherwise a level from 1 to 4. Each level is about ten times the previous one. */
export function heatLevel(count: number): number {
  return count <= 0 ? 0 : Math.min(4, 1 + Math.floor(Math.log10(count)));
}
