/** Runs the commands of the buttons of `quorate up`, and replays the episode that a button names. */
import { computed, signal, untracked } from "@preact/signals";
import type { Json } from "#protocol/trace";
import type { Episode } from "../../episodes/episode.ts";
import { groupOf } from "../../history/active-state.ts";
import { command } from "../state/connection.ts";
import { catchUp, lastSerial, presentFaults } from "../state/model.ts";
import { route } from "../state/route.ts";
import { chosenEnsemble } from "../state/selection.ts";
import { episodes } from "./episode-list.tsx";
import { closeReplay, play, reducedMotion, replayed } from "./replay.ts";

export interface Experiment {
  readonly name: string;
  readonly args?: Readonly<Record<string, Json>>;
  /** Says what was done. It gets the command's result. Without it, the pane says which faults are in force. */
  readonly done?: (result: Json) => string;
  /** The kind of episode that the button names. No other is replayed by itself. */
  readonly shows?: Episode["kind"];
}

/** A removal waits until the node's replicas have moved. */
const commandTimeoutMs = 300_000;
/** A later episode is not taken for the result of a button. */
const maxWaitMs = 60_000;

export const feedback = signal<{ readonly ok: boolean; readonly text?: string | undefined }>({ ok: true });
export const running = signal("");
export const isBusy = computed(() => running.value !== "");
export const awaited = signal<((episode: Episode) => boolean) | null>(null);
/** The node whose wipe awaits confirmation. */
export const doomed = signal("");
/** The newest experiment. An older one that ends later, as a put that waits while all is healed, starts no replay. */
let newest: Experiment | null = null;

// What a button has reported may no longer hold once the faults have changed.
presentFaults.subscribe(() => running.peek() === "" && (feedback.value = { ok: true }));
// The switch between the charts does not cancel a replay that is about to begin.
computed(() => JSON.stringify({ ...route.value, machine: null, params: null })).subscribe(
  () => (newest = awaited.value = null),
);

export const notDoneText = (message: string): string => `Not done: ${message.replace(/\.$/, "")}.`;

export async function run(experiment: Experiment): Promise<void> {
  const { name, args = {}, done, shows } = experiment;
  const since = lastSerial.value;
  const ensemble = chosenEnsemble.value;
  closeReplay();
  newest = experiment;
  awaited.value = null;
  doomed.value = "";
  running.value = name;
  feedback.value = { ok: true, text: "Working …" };
  const { ok, result, message } = await command(name, args, commandTimeoutMs);
  catchUp();
  running.value = "";
  // A put that the cluster has refused is a result of its command, because it has a replay too.
  const { code = "ok" } = Object(result) as { readonly code?: string };
  feedback.value = { ok: ok && code === "ok", text: ok ? done?.(result) : notDoneText(message) };
  if (!ok || shows === undefined || newest !== experiment) return;
  const until = performance.now() + maxWaitMs;
  awaited.value = ({ kind, end: { serial, record } }) =>
    kind === shows &&
    serial > since &&
    performance.now() < until &&
    (kind === "put" || ["", ensemble].includes(groupOf(record.actor))) &&
    (typeof result !== "string" || record.node === result);
}

/** Asks for confirmation, unless the wipe would be refused anyway. */
export async function askToWipe(node: string): Promise<void> {
  running.value = "node.checkWipe";
  feedback.value = { ok: true, text: "Checking …" };
  const { ok, message } = await command("node.checkWipe", { node }, commandTimeoutMs);
  running.value = "";
  feedback.value = { ok, text: ok ? "" : notDoneText(message) };
  if (ok) doomed.value = node;
}

export function playAwaited(): void {
  const episode = awaited.value && episodes.value.findLast(awaited.value);
  if (!episode) return;
  awaited.value = null;
  untracked(() => replayed.value === null && play(episode, reducedMotion.matches));
}
