/** The episodes and elections, as the server tells them. The page asks again whenever they have changed. */
import { computed, effect } from "@preact/signals";
import type { ChronicleView } from "../../episodes/chronicle-view.ts";
import { type KeptEpisode, versionOf } from "../../episodes/episode.ts";
import { current, type Known, unknown } from "../../history/known.ts";
import { askChronicle } from "./connection.ts";
import { chronicled, cursor, phase, revision } from "./model.ts";
import { reads } from "./reads.ts";
import { chosenEnsemble, isProgram } from "./selection.ts";

/** A busy ring changes the chronicle with each delta. */
const minPauseMs = 200;

let episodes = new Map<number, KeptEpisode>();
let isAsking = false;
let isOutdated = false;

export const chronicle = computed((): Known<ChronicleView> => {
  const view = chronicled.value;
  if (view?.ensemble !== chosenEnsemble.value)
    return unknown(phase.value === "open" || phase.value === "connecting" ? "yet" : "without the inspector");
  return phase.value === "open"
    ? current(view)
    : { kind: "old", value: view, why: "Later ones are not known without the inspector." };
});

/** Returns an episode that `chronicle` names. */
export function episodeOf(id: number | undefined): KeptEpisode | undefined {
  reads(chronicled.value);
  return episodes.get(id ?? -1);
}

async function ask(): Promise<void> {
  isOutdated = isAsking;
  if (isAsking) return;
  isAsking = true;
  const have = [...episodes.values()].map(versionOf);
  const answer = await askChronicle({ ensemble: chosenEnsemble.peek(), upTo: cursor.peek() ?? undefined, have });
  if (answer !== null) {
    const named = answer.view.episodes.flatMap((one) => (typeof one === "number" ? (episodes.get(one) ?? []) : one));
    episodes = new Map(named.map((one) => [one.id, one]));
    chronicled.value = answer.view;
  }
  setTimeout(() => {
    isAsking = false;
    if (isOutdated) void ask();
  }, minPauseMs);
}

effect(() => {
  reads(revision.value, chosenEnsemble.value, cursor.value);
  if (phase.value === "open" && !isProgram.value) void ask();
});
