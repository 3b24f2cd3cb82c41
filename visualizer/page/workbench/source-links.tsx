/** Links the states and transitions of the workbench to the lines that declare them. Other pages know no source. */
import { computed, signal } from "@preact/signals";
import { steady } from "../widgets/memo.ts";
import { workbench } from "./workbench.ts";

const known = steady(() => workbench.value?.places ?? null);
const ofStates = computed(() => new Map(known.value?.states));
const ofTransitions = computed(() => new Map(known.value?.transitions));

/** What was clicked last. Its places are looked up anew, because an edit moves them. */
const pointed = signal<{ readonly state: string } | { readonly transitions: readonly string[] }>({ state: "" });
const maxPointed = 3;

export function placesOfState(path: string): string[] {
  return [ofStates.value.get(path) ?? []].flat();
}

export function placesOfTransitions(ids: readonly string[]): string[] {
  return [...new Set(ids.flatMap((id) => ofTransitions.value.get(id) ?? []))];
}

/** Appends places to the text of a tooltip. */
export function withPlaces(title: string, places: readonly string[]): string {
  return [title, ...places].join("\n");
}

export function pointAtState(state: string): void {
  pointed.value = { state };
}

export function pointAtTransitions(transitions: readonly string[]): void {
  pointed.value = { transitions };
}

/** Shows where the last clicked state or transition is declared, and at first where the machine is. */
export function PointedSource() {
  const what = pointed.value;
  const places = "state" in what ? placesOfState(what.state) : placesOfTransitions(what.transitions);
  if (places.length === 0) return null;
  return (
    <span class="cut" data-source>
      <SourceLinks places={places.slice(0, maxPointed)} />
    </span>
  );
}

export function SourceLinks({ places }: { readonly places: readonly string[] }) {
  return places.map((place) => (
    <a key={place} class="source-link" href={editorUrl(place)} title={`Open ${place} in Visual Studio Code`}>
      {place.split(/[\\/]/).at(-1)}
    </a>
  ));
}

function editorUrl(place: string): string {
  const segments = `${known.value?.directory}/${place}`.split(/[\\/]/).filter((segment) => segment !== "");
  return new URL(`vscode://file/${segments.map(encodeURIComponent).join("/").replaceAll("%3A", ":")}`).href;
}
