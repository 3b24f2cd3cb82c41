/** The state of the player. A replay takes over the chart, while the rest of the page stays live. */
import { batch, computed, effect, signal } from "@preact/signals";
import type { Episode } from "../../episodes/episode.ts";
import { scenesOf } from "../../episodes/scenes.ts";
import { timingOf } from "../../episodes/timing.ts";
import { go, subject } from "../state/route.ts";

export const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

/** The episode of the transcript, which outlasts its replay. */
export const transcribed = signal<Episode | null>(null);
export const position = signal(0);
export const speed = signal(1);
const isOpen = signal(false);
const isRunning = signal(false);
/** Whether the user has paused or stepped. The replay then stays at its end. */
let isSteered = false;
/** Whether the user has switched from the transcript's chart to another one. */
const hasSwitched = signal(false);
let isSwitching = false;

export const replayed = computed(() => (isOpen.value ? transcribed.value : null));
/** The machine that the transcript selects. A put has no chart. */
export const transcribedMachine = computed(() =>
  hasSwitched.value || transcribed.value?.kind === "put" ? undefined : transcribed.value?.end.record.machine,
);
export const scenes = computed(() => (transcribed.value === null ? [] : scenesOf(transcribed.value)));
export const scene = computed(() => (isOpen.value ? scenes.value[position.value] : undefined));
export const isAtEnd = computed(() => position.value >= scenes.value.length - 1);
export const isPlaying = computed(() => isOpen.value && isRunning.value);

const timing = computed(() => timingOf(transcribed.value?.kind ?? "log", scenes.value));
export const flightMs = computed(() => timing.value.flightMs / speed.value);
const stayMs = computed(() => (timing.value.staysMs[position.value] ?? 0) / speed.value);

/** The control that has started the replay. It gets the focus back. */
let opener: Element | null = null;

export function play(episode: Episode, startsPaused = false): void {
  opener = document.activeElement;
  isSteered = false;
  batch(() => {
    transcribed.value = episode;
    position.value = 0;
    hasSwitched.value = false;
    isOpen.value = true;
    isRunning.value = !startsPaused;
  });
}

export function togglePause(): void {
  isSteered ||= isRunning.value;
  batch(() => {
    if (!isRunning.value && isAtEnd.value) position.value = 0;
    isRunning.value = !isRunning.value;
  });
}

/** While somebody points at a message to read its subject, the scene stays. */
export const isHeld = signal(false);

/** Pauses at a scene. If the replay has ended, this opens it again. */
export function goToScene(index: number): void {
  isSteered = true;
  batch(() => {
    hasSwitched.value = false;
    isOpen.value = true;
    isRunning.value = false;
    position.value = Math.max(0, Math.min(scenes.value.length - 1, index));
  });
}

/** Returns to the live chart. The transcript stays. */
export function closeReplay(): void {
  const losesFocus = document.activeElement?.closest(".player-bar, .narration, .packet") !== null;
  isOpen.value = false;
  if (losesFocus && opener instanceof HTMLElement) opener.focus({ preventScroll: true });
}

/** Shows the live chart of a machine. Unlike any other change of the address, this keeps the transcript. */
export function leaveReplayFor(machine: string): void {
  isSwitching = true;
  batch(() => {
    closeReplay();
    hasSwitched.value = true;
    go({ machine });
  });
  isSwitching = false;
}

export function closeTranscript(): void {
  forget();
  if (opener instanceof HTMLElement) opener.focus();
}

function forget(): void {
  batch(() => {
    isOpen.value = false;
    transcribed.value = null;
  });
}

/** Handles the keys of the player and of the transcript. */
export function takeReplayKey({ key, target }: KeyboardEvent): void {
  if (key === "Escape") closeReplay();
  if (!isOpen.value || !(target instanceof HTMLButtonElement)) return;
  if (key === "ArrowLeft") goToScene(position.value - 1);
  if (key === "ArrowRight") goToScene(position.value + 1);
}

function advance(from: number): void {
  if (!isAtEnd.value) position.value = from + 1;
  else if (isSteered) isRunning.value = false;
  else closeReplay();
}

effect(() => {
  if (!isPlaying.value || isHeld.value) return undefined;
  const from = position.value;
  const timer = setTimeout(() => advance(from), stayMs.value);
  return () => clearTimeout(timer);
});

// Any other view, actor or moment ends the replay.
subject.subscribe(() => isSwitching || forget());
