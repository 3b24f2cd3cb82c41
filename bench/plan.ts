/** Decides which systems a part measures, and in which order. */
import type { BenchOptions } from "./options.ts";
import type { Part } from "./part.ts";
import { otherCheckout } from "./results.ts";

export function systemsOf(part: Part, options: BenchOptions): string[] {
  const isSelected = (name: string): boolean => options.systems?.includes(name) ?? true;
  const asked = (part.name === "memory" ? options.memorySystems : null) ?? options.systems ?? part.systems;
  const hasOther = options.against !== null && options.againstParts.includes(part.name);
  return [...part.systems, ...(part.otherSystems ?? [])]
    .filter((name) => asked.includes(name) && isSelected(name))
    .flatMap((name) => (name === "quorate" && hasOther ? [name, otherCheckout] : [name]));
}

/** The order is reversed in every second round, so that a drift in the host's speed favours no system. */
export function inTurns(systems: readonly string[], rounds: number): { system: string; round: number }[] {
  return Array.from({ length: rounds }, (_, round) =>
    (round % 2 === 0 ? systems : systems.toReversed()).map((system) => ({ system, round })),
  ).flat();
}
