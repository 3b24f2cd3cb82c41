/**
 * Finds the context fields that affect a machine's behaviour: the fields that guards and delays read, and the fields that those are
 * computed from. Exploration ignores the other fields, which would only multiply equivalent states.
 */
import { isActorRef, tagOf } from "../engine/values.ts";

/** A context field that an action assigns, and the context paths that the assigned value depends on. */
export interface FieldWrite {
  readonly field: string;
  readonly reads: readonly string[];
}

const rootOf = (path: string): string => path.split(".", 1)[0] ?? "";

/** Extends `deciding`, the paths that guards and delays read, with the paths that they are computed from. */
export function relevantPaths(writes: readonly FieldWrite[], deciding: ReadonlySet<string>): string[] {
  const relevant = new Set(deciding);
  for (let size = -1; size !== relevant.size;) {
    size = relevant.size;
    const roots = new Set([...relevant].map(rootOf));
    for (const { field, reads } of writes.filter((write) => roots.has(write.field)))
      for (const read of reads) if (rootOf(read) !== field && !roots.has(rootOf(read))) relevant.add(read);
  }
  // A path is dropped if a longer path below it is in the list, because only that part of the value is read.
  const all = [...relevant].sort();
  return all.filter((path) => !all.some((other) => other.startsWith(`${path}.`)));
}

/** Abstracts a context to its values at `paths`. Primitives are kept, and other values are reduced to their kind and size. */
export function project(context: unknown, paths: readonly string[], largest = Infinity): Record<string, unknown> {
  return Object.fromEntries(
    paths.map((path) => [path, projectAt(context, path === "" ? [] : path.split("."), largest)]),
  );
}

const maxElements = 4;

function projectAt(value: unknown, path: readonly string[], largest: number): unknown {
  const [name, ...rest] = path;
  if (Number.isInteger(value)) return Math.min(value as number, largest);
  if (name === undefined || typeof value !== "object" || value === null) return summarize(value);
  if (name === "*" && Array.isArray(value)) {
    const shown = value.slice(0, maxElements).map((item) => projectAt(item, rest, largest));
    return [Math.min(value.length, maxElements), ...shown];
  }
  return projectAt((value as Readonly<Record<string, unknown>>)[name], rest, largest);
}

function summarize(value: unknown): unknown {
  if (typeof value === "function") return "a function";
  if (typeof value === "symbol") return String(value);
  if (typeof value !== "object" || value === null) return value;
  if (isActorRef(value)) return "an actor";
  if (tagOf(value) === "Date") return Number(value);
  if (Array.isArray(value)) return `${Math.min(value.length, maxElements)} items`;
  if (value instanceof Map || value instanceof Set) return `${Math.min(value.size, maxElements)} entries`;
  return "an object";
}
