/** Finds a NaN, which is what a computation makes of a field that an older actor lacks (A12). */
import { formatArgument } from "#services/rpc/arguments";
import { addressOf, partsOf } from "../storage/values.ts";

/** Returns the path of the first NaN in a value, such as `.items.0.price`. */
function pathOfNaN(value: unknown, seen: Set<object>): string | undefined {
  if (typeof value !== "object" || value === null) return Number.isNaN(value) ? "" : undefined;
  if (seen.has(value) || ArrayBuffer.isView(value) || addressOf in value) return undefined;
  seen.add(value);
  const parts = partsOf(value);
  for (const name of Object.keys(parts)) {
    const path = pathOfNaN(parts[name], seen);
    if (path !== undefined) return `.${name}${path}`;
  }
  return undefined;
}

export function hasNaN(value: unknown): boolean {
  return pathOfNaN(value, new Set()) !== undefined;
}

/** @throws RangeError if one of these values, which code has made from others without a NaN, has one. */
export function checkNumbers(made: Readonly<Record<string, unknown>>): void {
  const path = pathOfNaN(made, new Set());
  if (path !== undefined)
    throw new RangeError(
      `${formatArgument(path.slice(1))} would be NaN: if the actor lacks a new field, raise version and supply it in migrate, and store null for no number`,
    );
}
