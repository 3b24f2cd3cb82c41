/** What the tab "Actors" gives the chart to show. */
import { signal } from "@preact/signals";
import type { KindChart, StateCensus } from "../../cluster/actor-views.ts";
import type { ActorNow } from "../../history/stream.ts";
import { textParam } from "../state/route.ts";

export type KindName = { readonly ensemble: string; readonly kind: string };

interface DurableChart extends KindChart {
  readonly name: string;
  /** The arguments by which the inspector finds the chart. */
  readonly source: KindName & { readonly src: readonly string[] };
  /** Shows the chart at the end of a path of child machines. */
  readonly open: (src: readonly string[]) => void;
}

export const durableChart = signal<DurableChart | null>(null);
export const durableActor = signal<(ActorNow & { readonly hasCrashed: boolean }) | null>(null);
export const tallies = signal<readonly StateCensus[]>([]);
/** The path of the state whose actors are listed, or empty for all. */
export const listedState = textParam("state");

export function toggleListed(path: string): void {
  listedState.value = listedState.value === path ? "" : path;
}
