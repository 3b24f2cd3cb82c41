/** Measures states, so that a search can limit its time and memory without a clock. */
import { types } from "node:util";
import { isActorRef, isMap, isSet } from "./values.ts";
import type { World } from "./world.ts";

/** A step to a state up to this size is not charged, so only the number of steps limits an ordinary chart. */
export const freeSize = 250;

export const sizeGap = "it stopped early because the states are large, and --effort raises that limit";

/** These weights follow the cost of a state's key, in which a number counts as 1. */
const objectSize = 4;
const actorSize = 10;
const charactersPerUnit = 32;

/** Returns the size of the data in a state. A shared object counts once, and none of the user's getters runs. */
export function sizeOf({ snapshot, timers, storage, settled }: World): number {
  const seen = new Set<object>();
  let size = settled.size;
  let next: object[] = [];
  const count = (value: unknown): void => {
    size += 1;
    if (typeof value === "string") size += Math.floor(value.length / charactersPerUnit);
    else if (typeof value === "bigint") size += value.toString(16).length;
    else if (typeof value === "object" && value !== null && seen.size < seen.add(value).size) next.push(value);
  };
  [snapshot.context, snapshot.output, snapshot.children, timers, storage].forEach(count);
  for (let depth = 0; next.length > 0; depth += 1) {
    const layer = next;
    next = [];
    // Depth has a price, so that the search leaves a linked history before its key overflows the stack.
    size += layer.length * objectSize + depth;
    for (const value of layer) {
      if (types.isProxy(value)) continue;
      if (Array.isArray(value) || isSet(value)) for (const item of value) count(item);
      else if (isMap(value)) for (const entry of value) entry.forEach(count);
      else if (ArrayBuffer.isView(value)) size += value.byteLength;
      else if (isActorRef(value)) size += actorSize;
      else
        for (const name of Object.keys(value)) {
          count(name);
          count(Reflect.getOwnPropertyDescriptor(value, name)?.value);
        }
    }
  }
  return size;
}

/** Whether a step has added over `maxGrowth` to a state that was that large already. Data that is loaded once passes. */
export function isOutgrown(before: World, after: World, maxGrowth: number): boolean {
  const size = sizeOf(before);
  return size > maxGrowth && sizeOf(after) - size > maxGrowth;
}
