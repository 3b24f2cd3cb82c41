/** The state of the player. A replay takes over the chart, while the rest of the page stays live. */
import { batch, computed, effect, signal } from "@preact/signals";
import type { Episode } from "../../episodes/episode.ts";
import { scenesOf } from "../../episodes/scenes.ts";
import { route } from "../state/route.ts";
import { readingMs } from "../../episodes/reading-time.ts";

export const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

export const replayed = signal<Episode | null>(null);
export const position = signal(0);
export const speed = signal(1);
/** The words that the narration shows for the current scene. */
export const narrated = signal("");
const isRunning = signal(false);

export const scenes = computed(() => (replayed.value === null ? [] : scenesOf(replayed.value)));
export const scene = computed(() => scenes.value[position.value]);
export const isAtEnd = computed(() => position.value >= scenes.value.length - 1);
export const isPlaying = computed(() => isRunning.value && !isAtEnd.value);

/** The control that has started the replay. It gets the focus back. */
let opener: Element | null = null;

export function play(episode: Episode, startsPaused = false): void {
  opener = document.activeElement;
  batch(() => {
    replayed.value = episode;
    position.value = 0;
    isRunning.value = !startsPaused;
  });
}

export function togglePause(): void {
  batch(() => {
    isRunning.value = !isPlaying.value;
    if (isAtEnd.value) position.value = 0;
  });
}

/** While somebody points at a message to read its subject, the scene stays. */
export const isHeld = signal(false);

export function goToScene(index: number): void {
  isRunning.value = false;
  position.value = Math.max(0, Math.min(scenes.value.length - 1, index));
}

export function closeReplay(): void {
  replayed.value = null;
  if (opener instanceof HTMLElement) opener.focus();
}

effect(() => {
  if (!isPlaying.value || isHeld.value || scene.value === undefined) return undefined;
  const timer = setTimeout(() => (position.value += 1), readingMs(narrated.value) / speed.value);
  return () => clearTimeout(timer);
});

// Any other view, actor or moment ends the replay.
route.subscribe(() => (replayed.value = null));
