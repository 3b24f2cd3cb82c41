/** Makes a payload conform to its declared type: it replaces what contradicts the type, and adds what that requires. */
import { isError } from "#common/realms";
import { errorLike } from "../engine/error-classes.ts";
import { dateAt, epochMs } from "../engine/freeze.ts";
import { isPlain, join } from "../engine/recording-proxy.ts";
import { Expression, tagOf, withText } from "../engine/values.ts";
import { type Declared, type Field, fieldIn, mayHaveMore } from "./declared.ts";
import { textFor } from "./defaults.ts";

/** A part of a payload that was added, removed or replaced. */
export interface Repair {
  readonly path: string;
  /** A union's member is chosen by the sum. It should keep what is given, and above all what the search has chosen. */
  readonly cost: number;
}

export interface Conformed {
  readonly value: unknown;
  readonly repairs: readonly Repair[];
}

/** Says whether the search has chosen the value at a path. */
export type IsChosen = (path: string) => boolean;

/** A type that requires itself has no value, so the additions end at this depth. */
const maxDepth = 12;
const costs = { added: 1, replaced: 100, emptied: 500, chosen: 10_000 };

/** The classes whose instances a test file can spell. */
const instances: Readonly<Record<string, ((value: unknown) => object) | undefined>> = {
  Error: (value) => errorLike(isPlain(value) ? value : { message: value }),
  Map: () => new Map(),
  Set: (value) => new Set(Array.isArray(value) ? value : []),
  RegExp: () => /text/,
  Uint8Array: () => new Uint8Array([1, 2, 3]),
  URL: () => new URL(textFor("url")),
};

const makerOf = (className = ""): (typeof instances)[string] => instances[className.replace(/^Readonly/, "")];

/** Whether the payloads have real instances of a type. */
export const isSpelled = (type: Declared | undefined): boolean => makerOf(type?.className) !== undefined;

const nameIn = (path: string): string => path.split(".").findLast((part) => !/^\d+$/.test(part)) ?? "";

function hasKind(value: unknown, { kind, values, texts }: Declared): boolean {
  if (values !== undefined) return values.includes(value);
  if (kind === "null") return value === null;
  if (kind === "date") return tagOf(Object(value) as object) === "Date";
  if (kind !== "text") return typeof value === (kind === "flag" ? "boolean" : kind);
  const pattern = texts?.map((text) => text.replaceAll(/\W/g, String.raw`\$&`)).join(".+");
  return typeof value === "string" && (pattern === undefined || new RegExp(`^${pattern}$`, "s").test(value));
}

function exampleOf({ kind, values, texts }: Declared, path: string): unknown {
  if (values !== undefined) return values[0];
  // A digit suits a gap of any type.
  if (kind === "text") return texts?.join("1") ?? textFor(nameIn(path));
  if (kind === "date") return dateAt(epochMs);
  if (kind === "function")
    return withText(
      () => undefined,
      () => "() => undefined",
    );
  return { number: 1, bigint: 1n, flag: true, null: null }[kind as string];
}

class Conformer {
  readonly #isChosen: IsChosen;

  constructor(isChosen: IsChosen) {
    this.#isChosen = isChosen;
  }

  /** Fits a value to the member of a union that takes the fewest repairs. */
  toUnion(value: unknown, members: readonly Declared[], path: string): Conformed {
    // An expression stands for a value of the context, which has been checked in its place.
    if (members.length === 0 || value instanceof Expression) return { value, repairs: [] };
    let best = { value, repairs: [] as readonly Repair[], cost: Infinity };
    for (const member of members) {
      const one = this.#toMember(value, member, path, members);
      if (one.repairs.length === 0) return one;
      const cost = one.repairs.reduce((sum, repair) => sum + repair.cost, 0);
      if (cost < best.cost) best = { ...one, cost };
    }
    return best;
  }

  #repair(path: string, cost: number): Repair {
    return { path, cost: this.#isChosen(path) ? costs.chosen : cost };
  }

  #replaced(old: unknown, value: unknown, path: string): Conformed {
    const cost =
      old === undefined ? costs.added : value === undefined || value === null ? costs.emptied : costs.replaced;
    return { value, repairs: [this.#repair(path, cost)] };
  }

  #toMember(value: unknown, type: Declared, path: string, union: readonly Declared[]): Conformed {
    if (type.kind !== "list" && type.kind !== "object")
      return hasKind(value, type) ? { value, repairs: [] } : this.#replaced(value, exampleOf(type, path), path);
    if (type.className !== undefined) return this.#toInstance(value, type.className, path);
    const isList = type.kind === "list";
    const fits = typeof value === "object" && value !== null && Array.isArray(value) === isList;
    const whole = fits ? { value, repairs: [] } : this.#replaced(value, isList ? [] : {}, path);
    if (path.split(".").length > maxDepth) return whole;
    const given = whole.value as Readonly<Record<string, unknown>>;
    // A tuple has no further element, and a member of a union has no field of another one.
    const isRuledOut = (name: string): boolean =>
      isList || (!mayHaveMore(type) && union.some(({ fields }) => fields?.has(name)));
    const declared = type.hasAnyKeys === true ? [] : [...(type.fields?.keys() ?? [])].filter((name) => name !== "*");
    const repairs = [...whole.repairs];
    const changed = new Map<string, unknown>();
    for (const name of new Set([...declared, ...Object.keys(given)])) {
      const field = fieldIn(type, name);
      if (field === undefined && !isRuledOut(name)) continue;
      const part = field
        ? this.#toField(given[name], field, join(path, name))
        : { value: undefined, repairs: [this.#repair(join(path, name), costs.added)] };
      if (part.repairs.length > 0) changed.set(name, part.value);
      repairs.push(...part.repairs);
    }
    if (changed.size === 0) return whole;
    const entries = Object.entries({ ...given, ...Object.fromEntries(changed) });
    const parts = Object.fromEntries(entries.filter(([, part]) => part !== undefined));
    if (isList) return { value: Object.assign([], parts), repairs };
    return { value: isError(given) ? errorLike({ message: given.message, ...parts }) : parts, repairs };
  }

  #toField(value: unknown, field: Field, path: string): Conformed {
    if (value === undefined && field.isOptional) return { value, repairs: [] };
    return this.toUnion(value, field.members(), path);
  }

  /** An object with the members that the machine reads stands for an instance. */
  #toInstance(value: unknown, className: string, path: string): Conformed {
    const make = makerOf(className);
    const isObject = typeof value === "object" && value !== null;
    const isBare = isPlain(value) && !Object.values(value).some((part) => typeof part === "function");
    const isMade = make !== undefined && (isBare || (Array.isArray(value) && className.endsWith("Set")));
    if (!isObject) return this.#replaced(value, make?.(value) ?? {}, path);
    return isMade ? { value: make(value), repairs: [this.#repair(path, costs.added)] } : { value, repairs: [] };
  }
}

/** Returns a payload itself if it conforms. */
export function conformed(payload: unknown, type: Declared, isChosen: IsChosen): Conformed {
  return new Conformer(isChosen).toUnion(payload, type.members ?? [type], "");
}
