/** The names of the actors that run, or that have lines in the log. */
import { computed } from "@preact/signals";
import { ActorNames } from "../../application/actor-names.ts";
import { departed, hello, moves, slowStretch, world } from "../state/model.ts";
import { lastFound } from "../state/searches.ts";
import { steady } from "../widgets/memo.ts";

const logged = steady(() => {
  const entries = hello.value.cluster === "" ? [...lastFound.value, ...moves.value, ...slowStretch.value] : [];
  return [...new Set(entries.flatMap((entry) => (entry.what === "record" ? entry.record.actor : [])))];
});

const known = steady(() => {
  if (hello.value.cluster !== "") return [];
  const departedIds = departed.value.actors.map(({ actor }) => actor);
  return [...new Set([...logged.value, ...departedIds, ...world.value.actors.keys()])].sort();
});

export const actorNames = computed(() => new ActorNames(known.value));
