import type { Random } from "#protocol/ports";

const alphabet = "0123456789abcdefghijklmnopqrstuvwxyz";

/** Returns a random id of `length` digits and lowercase letters. */
export function drawId(random: Random, length: number): string {
  return Array.from({ length }, () => alphabet[random.below(alphabet.length)]).join("");
}
