import type { Random } from "#machines/protocol/ports";

const letters = "0123456789abcdefghijklmnopqrstuvwxyz";

/** So many random digits and letters. */
export function drawId(random: Random, length: number): string {
  return Array.from({ length }, () => letters[random.below(letters.length)]).join("");
}
