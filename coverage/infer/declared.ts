/** The types that a TypeScript machine declares, as far as the search needs them. */

export interface Declared {
  readonly kind: "text" | "number" | "flag" | "date" | "list" | "object" | "function" | "bigint" | "null" | "undefined";
  /** The members of a union of literals, or of an enum. */
  readonly values?: readonly unknown[];
  /** The fixed parts of a template literal type. */
  readonly texts?: readonly string[];
  /** The fields of an object. The elements of a list are its field `*`, and those of a tuple have their positions. */
  readonly fields?: ReadonlyMap<string, Field>;
  /** The type of each entry of a table: a `Record` or an index signature. */
  readonly entry?: Field | undefined;
  /** Whether the `fields` of a table are only examples. */
  readonly hasAnyKeys?: boolean;
  /** Whether an object may have more than its `fields`. */
  readonly isOpen?: boolean;
  /** The name of a type with methods, whose instances cannot be made up in full. */
  readonly className?: string;
  /** The members of the union that `merged` has reduced to this type. */
  readonly members?: readonly Declared[];
}

/** A field's type is read on demand, because it can be recursive. */
export interface Field {
  readonly isOptional: boolean;
  /** The members of the field's union, with `null` and `undefined`. There are none if any value is allowed. */
  readonly members: () => readonly Declared[];
  /** The one type after which the field's usual value is made. */
  readonly type: () => Declared | undefined;
}

/**
 * The types of a machine by the keys of the search's moves: an event's type, `xstate.init` for the input, and
 * `xstate.done NAME` for an actor's result. The key `xstate.context` has the context.
 */
export type DeclaredTypes = ReadonlyMap<string, Declared>;

/** @param list returns the members of a union, with undefined for one that allows any value */
export function fieldOf(list: () => readonly (Declared | undefined)[], isOptional = false): Field {
  let known: { readonly members: readonly Declared[]; readonly type: Declared | undefined } | undefined;
  const read = (): NonNullable<typeof known> => {
    if (known !== undefined) return known;
    const all = list();
    const members = all.every((one) => one !== undefined) ? all : [];
    return (known = { members, type: merged(members) });
  };
  return { isOptional, members: () => read().members, type: () => read().type };
}

export const mayHaveMore = ({ fields, entry, isOpen }: Declared): boolean =>
  isOpen === true || entry !== undefined || (fields?.size ?? 0) === 0;

/** Reduces a union to one type: its first member with data, and the literals or fields of all members of that kind. */
export function merged(members: readonly Declared[]): Declared | undefined {
  const first = members.find(({ kind }) => !/^(null|undefined|function|bigint)$/.test(kind));
  const alike = members.filter(({ kind }) => kind === first?.kind);
  if (first === undefined) return undefined;
  if (first.fields === undefined) {
    const values = [...new Set(alike.flatMap((one) => one.values ?? []))];
    const isBoolean = first.kind === "flag" && values.length > 1;
    return { ...(alike.find((one) => !one.values) ?? { kind: first.kind, ...(!isBoolean && { values }) }), members };
  }
  if (alike.length === 1) return { ...first, members };
  const mergedField = (name: string): Field => {
    const all = alike.flatMap(({ fields }) => fields?.get(name) ?? []);
    const list = (): (Declared | undefined)[] =>
      all.flatMap((field): readonly (Declared | undefined)[] =>
        field.members().length === 0 ? [undefined] : field.members(),
      );
    return fieldOf(list, first.fields?.get(name)?.isOptional ?? true);
  };
  const names = new Set(alike.flatMap(({ fields }) => [...(fields?.keys() ?? [])]));
  const fields = new Map([...names].map((name) => [name, mergedField(name)]));
  return { ...first, isOpen: alike.some(mayHaveMore), fields, members };
}

/** Returns the field that a name selects in a type. */
export function fieldIn(type: Declared | undefined, name: string): Field | undefined {
  const own = type?.fields?.get(name);
  return own ?? (type?.kind === "list" && /^\d+$/.test(name) ? type.fields?.get("*") : type?.entry);
}

/** Returns the type of the field at a dotted path. */
export function declaredAt(type: Declared | undefined, path: string): Declared | undefined {
  return (path === "" ? [] : path.split(".")).reduce((at, name) => fieldIn(at, name)?.type(), type);
}
