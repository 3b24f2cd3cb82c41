/** How long a replay shows a scene. */

/** The time in which the eye finds what has moved. */
const glanceMs = 1000;
/** This is 240 words a minute. */
const wordMs = 250;

export function readingMs(text: string): number {
  // Chinese and Japanese have no spaces, so two of their characters count as a word.
  const words = text.match(/[\u3040-\u9fff]{1,2}|[^\s\u3040-\u9fff→]+/g) ?? [];
  return glanceMs + wordMs * words.length;
}
