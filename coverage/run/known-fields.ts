/**
 * The fields that a context had, at any depth, when its tests were written. The tests ignore all others, so that a new
 * field fails none of them. Arrays, maps and sets add no level: the fields of their elements count as theirs.
 */
import { isEqual, isMap, isRecord, isSet } from "../engine/values.ts";

/** Field names, with an object for those that have fields themselves: `["turn", { players: ["id", "score"] }]`. */
export type Fields = readonly (string | { readonly [name: string]: Fields })[];

/** `Fields` as a tree. A value without a shape is compared as a whole. */
export type Shape = Map<string, Shape | undefined>;

/** Stands for every key of a lookup table. */
const everyKey = "*";
/** An object is taken for a lookup table if it has this many entries, all with the same fields and a digit in the key. */
const minTableEntries = 8;

export function readFields(fields: Fields): Shape {
  return new Map(
    fields.flatMap((field): [string, Shape | undefined][] =>
      typeof field === "string"
        ? [[field, undefined]]
        : Object.entries(field).map(([name, inner]) => [name, readFields(inner)]),
    ),
  );
}

export function writeFields(shape: Shape): Fields {
  const entries = [...shape].sort(([a], [b]) => (a < b ? -1 : 1));
  const nested = entries.flatMap(([name, inner]) => (inner === undefined ? [] : [[name, writeFields(inner)] as const]));
  const [, first] = nested[0] ?? [];
  const isTable = nested.length >= minTableEntries && nested.length === entries.length;
  if (isTable && first !== undefined && nested.every(([name, inner]) => /\d/.test(name) && isEqual(inner, first)))
    return [{ [everyKey]: first }];
  const plain = entries.flatMap(([name, inner]) => (inner === undefined ? [name] : []));
  return nested.length === 0 ? plain : [...plain, Object.fromEntries(nested)];
}

function elementsOf(value: unknown): readonly unknown[] | undefined {
  if (Array.isArray(value) || isSet(value)) return [...(value as Iterable<unknown>)];
  return isMap(value) ? [...value.keys(), ...value.values()] : undefined;
}

/** Adds the fields of a value without cycles to a shape. Returns the shape, or a new one if the value needs one. */
export function withFieldsOf(value: unknown, shape?: Shape): Shape | undefined {
  if (!isRecord(value))
    return (elementsOf(value) ?? []).reduce<Shape | undefined>((all, element) => withFieldsOf(element, all), shape);
  const own = shape ?? new Map<string, Shape | undefined>();
  for (const [name, inner] of Object.entries(value)) own.set(name, withFieldsOf(inner, own.get(name)));
  return own;
}

/** Copies a value without the fields that its shape lacks, and collects their names in `added`. */
export function knownPart(
  value: unknown,
  shape: Shape | undefined,
  added: Set<string>,
  above: unknown[] = [],
): unknown {
  if (shape === undefined || typeof value !== "object" || above.includes(value)) return value;
  const element = (one: unknown): unknown => knownPart(one, shape, added, [...above, value]);
  if (Array.isArray(value)) return value.map(element);
  if (isSet(value)) return new Set([...value].map(element));
  if (isMap(value)) return new Map([...value].map(([key, one]) => [element(key), element(one)]));
  if (!isRecord(value)) return value;
  const known = Object.entries(value).flatMap(([name, inner]) => {
    const key = shape.has(name) ? name : everyKey;
    if (shape.has(key)) return [[name, knownPart(inner, shape.get(key), added)] as const];
    added.add(name);
    return [];
  });
  return Object.fromEntries(known);
}

/**
 * Copies `actual` without the fields of the names `added` that `expected` lacks. Parameters, inputs, events and outputs
 * can embed any part of the context, under any name.
 */
export function withoutAdded(actual: unknown, expected: unknown, added: ReadonlySet<string>): unknown {
  if (added.size === 0) return actual;
  const inside = (one: unknown, other: unknown): unknown => withoutAdded(one, other, added);
  if (Array.isArray(actual) && Array.isArray(expected)) return actual.map((one, at) => inside(one, expected[at]));
  if (isSet(actual) && isSet(expected)) return new Set(inside([...actual], [...expected]) as unknown[]);
  if (isMap(actual) && isMap(expected)) {
    const keys = [...expected.keys()];
    return new Map(
      [...actual].map(([key, one], at) => {
        const other = expected.has(key) ? key : keys[at];
        return [inside(key, other), inside(one, expected.get(other))];
      }),
    );
  }
  if (!isRecord(actual) || !isRecord(expected)) return actual;
  const kept = Object.entries(actual).filter(([name]) => Object.hasOwn(expected, name) || !added.has(name));
  return Object.fromEntries(kept.map(([name, one]) => [name, inside(one, expected[name])]));
}
