/** Translates the compiler's types into those of the search. Each part is read when it is first asked for. */
import { type Declared, type Field, fieldOf } from "../../infer/declared.ts";
import { unblocked } from "../../side-effects/block.ts";
import type { Program, Type, TypeSymbol } from "./typescript.ts";

const scalars = [
  ["text", "StringLike"],
  ["number", "NumberLike"],
  ["flag", "BooleanLike"],
  ["bigint", "BigIntLike"],
  ["null", "Null"],
  ["undefined", "Undefined"],
  ["undefined", "Void"],
] as const;

const partsOf = (type: Type): readonly Type[] => type.getTypes?.() ?? type.types ?? [];

const byName = (a: { readonly name: string }, b: typeof a): number => Number(a.name > b.name) - Number(a.name < b.name);

export class TypeReader {
  readonly #program: Program;
  readonly #declared = new Map<Type, Declared | undefined>();

  constructor(program: Program) {
    this.#program = program;
  }

  /** Lists the members of a union. A type parameter counts as its constraint. */
  membersOf(type: Type | undefined): Type[] {
    if (type === undefined || this.#is(type, "Never")) return [];
    if (this.#is(type, "Union")) return partsOf(type).flatMap((part) => this.membersOf(part));
    if (!this.#is(type, "InstantiableNonPrimitive")) return [type];
    const constraint = this.#program.checker.getBaseConstraintOfType(type);
    return constraint === undefined || constraint === type ? [type] : this.membersOf(constraint);
  }

  /** Versions 5 and 6 order a union by when they have met its members, which depends on the other files of a run. */
  sorted(members: readonly Type[]): readonly Type[] {
    if (members.length < 2) return members;
    const named = members.map((type) => ({ type, name: this.#program.checker.typeToString(type) }));
    return named.sort(byName).map(({ type }) => type);
  }

  /** Lists the types at a path of properties, in all members of a union. */
  typesAt(type: Type | undefined, ...path: readonly string[]): Type[] {
    const { checker } = this.#program;
    const [name, ...rest] = path;
    if (name === undefined) return this.membersOf(type);
    return this.membersOf(type).flatMap((member) => {
      const symbol = checker.getPropertiesOfType(member).find((one) => one.name === name);
      return symbol === undefined ? [] : this.typesAt(checker.getTypeOfSymbol(symbol), ...rest);
    });
  }

  /** The compiler may be asked while the side effects of the user's code are blocked. */
  fieldFor(list: () => readonly (Type | undefined)[], isOptional = false): Field {
    const members = (): (Declared | undefined)[] =>
      this.sorted(list().flatMap((type) => this.membersOf(type))).map((type) => this.declaredOf(type));
    return fieldOf(() => unblocked(members), isOptional);
  }

  fieldForSymbol(symbol: TypeSymbol): Field {
    return this.fieldFor(() => [this.#program.checker.getTypeOfSymbol(symbol)], this.#has(symbol, "Optional"));
  }

  /** Translates a type that is no union. The result is undefined if the type allows any value. */
  declaredOf(type: Type): Declared | undefined {
    if (!this.#declared.has(type)) this.#declared.set(type, this.#read(type));
    return this.#declared.get(type);
  }

  #read(type: Type): Declared | undefined {
    const { checker } = this.#program;
    const parts = this.#is(type, "Intersection") ? partsOf(type) : [type];
    // A primitive with a brand remains the primitive.
    for (const [kind, flag] of scalars) {
      const scalar = parts.find((part) => this.#is(part, flag));
      if (scalar !== undefined) return { kind, ...this.#valuesOf(scalar) };
    }
    if (!parts.some((part) => this.#is(part, "Object"))) return undefined;
    const list = parts.find((part) => checker.isArrayType(part) || checker.isTupleType(part));
    if (list !== undefined) return this.#listOf(list);
    const name = type.getSymbol()?.name;
    if (name === "Date") return { kind: "date" };
    if (checker.getSignaturesOfType(type, 0).length > 0) return { kind: "function" };
    // The compiler's name for a key that is a symbol begins with these characters.
    const symbols = checker.getPropertiesOfType(type).filter((one) => !/^(__@|__#|#|\uFFFD|þ)/.test(one.name));
    // The keys of `Record<"a" | "b", Value>` are declared nowhere, and have the order of a union.
    const isTable = symbols.every(({ declarations = [] }) => declarations.length === 0);
    if (isTable) symbols.sort(byName);
    const fields = new Map(symbols.map((symbol) => [symbol.name, this.fieldForSymbol(symbol)]));
    if (name === "Error" || symbols.some((one) => this.#has(one, "Method") && !this.#has(one, "Optional")))
      return { kind: "object", fields, isOpen: true, className: name ?? "" };
    const [index] = checker.getIndexInfosOfType(type);
    if (index === undefined) {
      return fields.size === 0
        ? undefined
        : { kind: "object", fields, entry: isTable ? [...fields.values()][0] : undefined };
    }
    const entry = this.fieldFor(() => [index.valueType ?? index.type]);
    if (fields.size > 0) return { kind: "object", fields, isOpen: true };
    // Two made-up keys stand for a table that allows any.
    const keys = this.#is(index.keyType, "NumberLike") ? ["101", "102"] : ["first", "second"];
    return { kind: "object", fields: new Map(keys.map((key) => [key, entry])), entry, hasAnyKeys: true };
  }

  #valuesOf(type: Type): Pick<Declared, "values" | "texts"> {
    if (this.#is(type, "BooleanLiteral")) return { values: [this.#program.checker.typeToString(type) === "true"] };
    if (this.#is(type, "StringLiteral") || this.#is(type, "NumberLiteral")) return { values: [type.value] };
    return this.#is(type, "TemplateLiteral") && type.texts !== undefined ? { texts: type.texts } : {};
  }

  #listOf(type: Type): Declared {
    const { checker } = this.#program;
    const element = this.fieldFor(() => checker.getTypeArguments(type));
    const places = checker.isTupleType(type) ? checker.getPropertiesOfType(type) : [];
    const fixed = places
      .filter(({ name }) => /^\d+$/.test(name))
      .map((one) => [one.name, this.fieldForSymbol(one)] as const);
    const hasRest = places.length === 0 || this.typesAt(type, "length").some(({ value }) => value === undefined);
    return { kind: "list", fields: new Map(hasRest ? [...fixed, ["*", element]] : fixed) };
  }

  #is(type: Type, flag: string): boolean {
    return (type.flags & (this.#program.flags.TypeFlags[flag] ?? 0)) !== 0;
  }

  #has(symbol: TypeSymbol, flag: string): boolean {
    return (symbol.flags & (this.#program.flags.SymbolFlags[flag] ?? 0)) !== 0;
  }
}
