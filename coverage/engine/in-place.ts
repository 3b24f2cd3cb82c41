/**
 * Undoes changes that a machine makes in place, as in `context.errors = errors` or `context.seen.add(id)`. Many steps start from one
 * snapshot and share its payloads, so such a change would otherwise leak into other tests.
 */
import { types } from "node:util";
import { isMap, isSet } from "./values.ts";

const builtInNames = new Set(["Object", "Array", "Map", "Set"]);
/** Whether a prototype is that of a built-in container. Under Jest, `structuredClone` gives those of another realm. */
const builtIns = new WeakMap<object, boolean>();

function isBuiltIn(prototype: object | null): boolean {
  if (prototype === null) return false;
  let known = builtIns.get(prototype);
  if (known === undefined) {
    const type: unknown = Reflect.getOwnPropertyDescriptor(prototype, "constructor")?.value;
    known = typeof type === "function" && builtInNames.has(type.name) && String(type).includes("[native code]");
    builtIns.set(prototype, known);
  }
  return known;
}

/** Limits the cost for each step. Containers that exceed it are not watched. */
const maxItems = 10_000;

/** Reading a proxy would count as a use of its fields, so proxies are opaque, like instances of classes. */
const isContainer = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !types.isProxy(value) && isBuiltIn(Reflect.getPrototypeOf(value));

/** Lists the elements of a container, or its keys followed by its values. */
function itemsOf(container: object): unknown[] {
  if (Array.isArray(container)) return [...container];
  if (Symbol.iterator in container && isMap(container)) return [...container.keys(), ...container.values()];
  if (Symbol.iterator in container && isSet(container)) return [...container];
  return (Object.keys(container) as unknown[]).concat(Object.values(container));
}

/** Compares a container with a result of `itemsOf`. It runs for each container in each step, so it copies little. */
function hasItems(container: object, items: readonly unknown[]): boolean {
  if (Array.isArray(container) || Symbol.iterator in container) {
    const now = Array.isArray(container) ? (container as unknown[]) : itemsOf(container);
    return now.length === items.length && items.every((item, at) => Object.is(item, now[at]));
  }
  const count = items.length / 2;
  let at = 0;
  for (const key in container) {
    if (key !== items[at] || !Object.is((container as Record<string, unknown>)[key], items[count + at])) return false;
    at += 1;
  }
  return at === count;
}

function refill(container: object, items: readonly unknown[]): void {
  const keys = items.slice(0, items.length / 2);
  if (isMap(container) || isSet(container)) container.clear();
  else if (Array.isArray(container)) container.length = 0;
  else for (const key of Object.keys(container)) if (!keys.includes(key)) Reflect.deleteProperty(container, key);
  if (isSet(container)) for (const item of items) container.add(item);
  else if (Array.isArray(container)) for (const item of items) container.push(item);
  else if (isMap(container)) keys.forEach((key, at) => container.set(key, items[keys.length + at]));
  else keys.forEach((key, at) => Reflect.set(container, key as string, items[keys.length + at]));
}

/** Deep-copies plain objects, arrays, maps and sets. All other values are shared with the original. */
export function copyPlain<T>(value: T, copies = new Map<unknown, object>()): T {
  if (!isContainer(value) || copies.has(value)) return (copies.get(value) ?? value) as T;
  const copy = Reflect.construct((Object.getPrototypeOf(value) as object).constructor, []) as object;
  copies.set(value, copy);
  const items = itemsOf(value).map((item) => copyPlain(item, copies));
  refill(copy, items);
  return copy as T;
}

/** Remembers the contents of the containers inside some values. */
export class Checkpoint {
  readonly contents = new Map<object, readonly unknown[]>();

  constructor(...roots: unknown[]) {
    let left = maxItems;
    const queue = new Set(roots.filter(isContainer));
    for (const container of queue) {
      if (Array.isArray(container) && container.length > left) continue;
      const items = itemsOf(container);
      if (items.length > left) continue;
      left -= items.length;
      this.contents.set(container, items);
      for (const item of items) if (isContainer(item)) queue.add(item);
    }
  }

  /** Restores the containers that have changed, and returns them. If there are any, it calls `before` first. */
  restore(before?: () => void): object[] {
    const changed: [object, readonly unknown[]][] = [];
    this.contents.forEach((items, container) => hasItems(container, items) || changed.push([container, items]));
    if (changed.length > 0) before?.();
    return changed.map(([container, items]) => (refill(container, items), container));
  }
}
