/**
 * Reads the types that a TypeScript machine declares for its events, input, context and promise actors. It follows names and imports in
 * the syntax trees and runs no type checker, so a computed type, such as `z.infer<typeof schema>`, remains unknown.
 */
import { nodesOfFile, type SourceFile } from "./source-file.ts";
import { bare, nameOf, namesAlong, type Syntax } from "../engine/syntax.ts";

export interface Declared {
  readonly kind: "text" | "number" | "flag" | "date" | "list" | "object";
  /** The members of a union of literals, or of an enum. */
  readonly values?: readonly unknown[];
  /** The fields of an object. The elements of a list are its field `*`. A field's type is read on demand, because it can be recursive. */
  readonly fields?: ReadonlyMap<string, Field>;
  /** The type of each entry of a table: a `Record`, a mapped type or an index signature. */
  readonly entry?: Field | undefined;
  /** Whether an object may have more than its `fields`, because a part of its type is unknown. */
  readonly isOpen?: boolean;
}

export interface Field {
  readonly isOptional: boolean;
  readonly type: () => Declared | undefined;
}

/** The properties of the nodes of TypeScript that are read here. The parser's plug-in has no types for them. */
interface TypeNode {
  readonly type: string;
  readonly [part: string]: unknown;
}

const one = (node: unknown, ...path: readonly string[]): TypeNode | undefined =>
  path.reduce((at, name) => (at as TypeNode | null | undefined)?.[name] ?? undefined, node) as TypeNode | undefined;
const many = (node: unknown, ...path: readonly string[]): TypeNode[] => [one(node, ...path) ?? []].flat();
const textOf = (node: unknown, ...path: readonly string[]): string => nameOf(one(node, ...path) as never) ?? "";
const argumentsOf = (node: unknown): TypeNode[] =>
  many(one(node, "typeArguments") ?? one(node, "typeParameters"), "params");

const maxDepth = 16;
const keywords: Readonly<Record<string, Declared["kind"]>> = {
  TSStringKeyword: "text",
  TSNumberKeyword: "number",
  TSBooleanKeyword: "flag",
};
const declarations = new Set(["TSTypeAliasDeclaration", "TSInterfaceDeclaration", "TSEnumDeclaration"]);

function constant(value: unknown): Declared[] {
  const kind = ({ string: "text", number: "number", boolean: "flag" } as const)[typeof value as "string"];
  return kind === undefined ? [] : [{ kind, values: [value] }];
}

const objectOf = (fields: Iterable<readonly [string, Field]>): Declared => ({
  kind: "object",
  fields: new Map(fields),
});

/** Reduces a union to one type: its first member, with the literals of all members of that kind. */
function merged(members: readonly Declared[]): Declared | undefined {
  const [first] = members;
  const alike = members.filter(({ kind }) => kind === first?.kind);
  if (first?.fields === undefined)
    return (
      first && (alike.find(({ values }) => !values) ?? { ...first, values: alike.flatMap(({ values = [] }) => values) })
    );
  const names = new Set(alike.flatMap(({ fields = new Map() }) => [...fields.keys()] as string[]));
  const fieldOf = (name: string): Field => ({
    isOptional: first.fields?.get(name)?.isOptional ?? true,
    type: () => merged(alike.flatMap(({ fields }) => fields?.get(name)?.type() ?? [])),
  });
  return {
    ...first,
    isOpen: alike.some(mayHaveMore),
    fields: new Map([...names].map((name) => [name, fieldOf(name)])),
  };
}

/** Finds the declaration of a type, through imports and re-exports. */
function lookUp(
  name: string,
  file: SourceFile | undefined,
  seen = new Set<SourceFile>(),
): [TypeNode, SourceFile] | null {
  if (file === undefined || seen.has(file)) return null;
  seen.add(file);
  const nodes = nodesOfFile(file) as readonly unknown[] as readonly TypeNode[];
  const own = nodes.find((node) => declarations.has(node.type) && textOf(node, "id") === name);
  if (own !== undefined) return [own, file];
  for (const statement of many(nodes[0], "body").filter((node) => one(node, "source"))) {
    const named = many(statement, "specifiers").find(
      (node) => (textOf(node, "exported") || textOf(node, "local")) === name,
    );
    if (named === undefined && statement.type !== "ExportAllDeclaration") continue;
    const original = textOf(named, "imported") || textOf(named, "local") || name;
    const found = lookUp(original, file.open?.(textOf(statement, "source")), seen);
    if (found !== null) return found;
  }
  return null;
}

/** Lists the members of a type, which is a union in general. Members that are unknown, null or undefined are left out. */
function membersOf(node: TypeNode | undefined, file: SourceFile, depth = 0): Declared[] {
  if (node === undefined || depth > maxDepth) return [];
  const inner = (part: TypeNode | undefined): Declared[] => membersOf(part, file, depth + 1);
  const kind = keywords[node.type];
  if (kind !== undefined) return [{ kind }];
  switch (node.type) {
    case "TSLiteralType":
      return constant(one(node, "literal", "value"));
    case "TSEnumDeclaration":
      return many(node, "members").flatMap((member, at) => constant(one(member, "initializer", "value") ?? at));
    case "TSUnionType":
      return many(node, "types").flatMap(inner);
    case "TSIntersectionType":
      return intersection(many(node, "types").map(inner));
    case "TSArrayType":
      return listOf(one(node, "elementType"), file);
    case "TSTypeLiteral":
      return [literalOf(many(node, "members"), file, depth)];
    case "TSMappedType":
      return [mapped(node, file, depth)];
    case "TSInterfaceDeclaration":
      return intersection([...many(node, "extends").map(inner), [literalOf(many(node, "body", "body"), file, depth)]]);
    case "TSIndexedAccessType":
      return inner(one(node, "objectType")).flatMap(
        ({ fields }) => fields?.get(textOf(node, "indexType", "literal") || "*")?.type() ?? [],
      );
    case "TSTypeReference":
    case "TSExpressionWithTypeArguments":
      return referenced(node, file, depth);
    default:
      return one(node, "operator") === ("keyof" as never) ? [] : inner(one(node, "typeAnnotation"));
  }
}

/**
 * Lists the keys that a type allows. Two made-up keys stand for a type that allows any, and an unknown one has none.
 */
function keysOf(node: TypeNode | undefined, file: SourceFile, depth: number): string[] {
  const isKeyOf = node?.["operator"] === "keyof";
  const members = membersOf(isKeyOf ? one(node, "typeAnnotation") : node, file, depth + 1);
  const keys = members.flatMap(({ values = [], fields }) => (isKeyOf ? [...(fields?.keys() ?? [])] : values));
  if (keys.length > 0 || members.length === 0) return keys.map(String);
  return members[0]?.kind === "number" ? ["101", "102"] : ["first", "second"];
}

function tableOf(keys: readonly string[], value: TypeNode | undefined, file: SourceFile): Declared {
  const entry: Field = { isOptional: false, type: () => merged(membersOf(value, file)) };
  return { ...objectOf(keys.map((key) => [key, entry])), entry };
}

/** Reads `{ [Key in Keys]: Value }`, where the value can be `Other[Key]`. */
function mapped(node: TypeNode, file: SourceFile, depth: number): Declared {
  const keys = keysOf(one(node, "typeParameter", "constraint"), file, depth);
  const value = one(node, "typeAnnotation");
  const isLookup = value?.type === "TSIndexedAccessType" && one(value, "indexType")?.type === "TSTypeReference";
  const source = isLookup ? merged(membersOf(one(value, "objectType"), file, depth + 1)) : tableOf(keys, value, file);
  const modifier = node["optional"];
  const fields = [...(source?.fields ?? [])]
    .filter(([key]) => keys.includes(key))
    .map(([key, field]) => [key, { ...field, isOptional: modifier ? modifier !== "-" : field.isOptional }] as const);
  return { ...source, ...objectOf(fields) };
}

function literalOf(members: readonly TypeNode[], file: SourceFile, depth: number): Declared {
  const fields = fieldsOf(members, file);
  const index = members.find(({ type }) => type === "TSIndexSignature");
  if (index === undefined || fields.length > 0) return { ...objectOf(fields), isOpen: fields.length < members.length };
  const [key] = many(index, "parameters");
  return tableOf(keysOf(one(key, "typeAnnotation"), file, depth), one(index, "typeAnnotation"), file);
}

function listOf(element: TypeNode | undefined, file: SourceFile): Declared[] {
  return [
    { kind: "list", fields: new Map([["*", { isOptional: false, type: () => merged(membersOf(element, file)) }]]) },
  ];
}

function fieldsOf(members: readonly TypeNode[], file: SourceFile): [string, Field][] {
  return members
    .filter((member) => member.type === "TSPropertySignature" && member["computed"] !== true)
    .map((member) => [
      textOf(member, "key"),
      { isOptional: member["optional"] === true, type: () => merged(membersOf(one(member, "typeAnnotation"), file)) },
    ]);
}

export const mayHaveMore = ({ fields, entry, isOpen }: Declared): boolean =>
  isOpen === true || entry !== undefined || (fields?.size ?? 0) === 0;

/** Combines each member of the first union with each member of the next. A primitive with a brand remains the primitive. */
function intersection(parts: readonly (readonly Declared[])[]): Declared[] {
  const both = (a: Declared, b: Declared): Declared =>
    a.kind === "object"
      ? { ...objectOf([...(a.fields ?? []), ...(b.fields ?? [])]), isOpen: [a, b].some(mayHaveMore) }
      : a;
  const isPartial = parts.some(({ length }) => length === 0);
  const [first = [], ...others] = parts.filter(({ length }) => length > 0);
  return others
    .reduce<Declared[]>((all, part) => all.flatMap((a) => part.map((b) => both(a, b))).slice(0, 200), [...first])
    .map((one) => (isPartial ? { ...one, isOpen: true } : one));
}

function referenced(node: TypeNode, file: SourceFile, depth: number): Declared[] {
  const reference = one(node, "typeName") ?? one(node, "expression");
  const name = textOf(reference) || textOf(reference, "left");
  const [declaration, home] = lookUp(name, file) ?? [];
  if (home !== undefined) {
    const member = many(declaration, "members").find((part) => textOf(part, "id") === textOf(reference, "right"));
    return member ? constant(one(member, "initializer", "value")) : membersOf(declaration, home, depth + 1);
  }
  const [first, second] = argumentsOf(node);
  if (name === "Record") return [tableOf(keysOf(first, file, depth), second, file)];
  if (name === "Date") return [{ kind: "date" }];
  if (name === "Array" || name === "ReadonlyArray") return listOf(first, file);
  if (!/^(Partial|Pick|Omit|Readonly|Required|NonNullable|Promise)$/.test(name)) return [];
  const keys = membersOf(second, file, depth + 1).flatMap(({ values = [] }) => values);
  const isKept = ([key]: readonly [string, Field]): boolean => keys.includes(key) === (name === "Pick");
  const changed = ([key, field]: readonly [string, Field]) =>
    [key, { ...field, isOptional: (field.isOptional && name !== "Required") || name === "Partial" }] as const;
  return membersOf(first, file, depth + 1).map((member) =>
    member.kind === "object"
      ? { ...member, ...objectOf([...(member.fields ?? [])].filter(isKept).map(changed)) }
      : member,
  );
}

/** Returns the type of the field at a dotted path. */
export function declaredAt(type: Declared | undefined, path: string): Declared | undefined {
  const names = path === "" ? [] : path.split(".");
  return names.reduce(
    (at, name) => (at?.fields?.get(at.kind === "list" && /^\d+$/.test(name) ? "*" : name) ?? at?.entry)?.type(),
    type,
  );
}

/**
 * Returns the declared types by the keys of the search's moves: an event's type, `xstate.init` for the input, and `xstate.done NAME`
 * for an actor's result. The key `xstate.context` has the context. If a file has several machines, the first declaration of a key counts.
 */
export function declaredTypes(file: SourceFile): Map<string, Declared> {
  const types = new Map<string, Declared>();
  const add = (key: string, type: Declared | undefined): void => {
    const first = types.get(key);
    if (type !== undefined) types.set(key, first === undefined ? type : { ...first, isOpen: true });
  };
  for (const node of nodesOfFile(file)) {
    if (node.type !== "Property" && node.type !== "VariableDeclarator") continue;
    const [name, value] = node.type === "Property" ? [nameOf(node.key), node.value] : [nameOf(node.id), node.init];
    if (value === null || value === undefined) continue;
    if (value.type === "CallExpression" && namesAlong(value.callee).at(-1) === "fromPromise") {
      const output = argumentsOf(value)[0] ?? one(value.arguments[0], "returnType");
      add(
        `xstate.done ${name}`,
        objectOf([["output", { isOptional: false, type: () => merged(membersOf(output, file)) }]]),
      );
    }
    if (name !== "types") continue;
    add("xstate.init", merged(membersOf(partOf(value, "input", file), file)));
    add("xstate.context", merged(membersOf(partOf(value, "context", file), file)));
    for (const { fields = new Map<string, Field>() } of membersOf(partOf(value, "events", file), file))
      for (const type of fields.get("type")?.type()?.values ?? [])
        add(String(type), objectOf([...fields].filter(([key]) => key !== "type")));
  }
  return types;
}

/** Returns the kind of value that a node gives a property: `reps: number`, `reps: z.number().int()` or `reps: 0`. */
function kindIn(value: TypeNode | undefined): Declared["kind"] | undefined {
  if (value === undefined) return undefined;
  if (value.type === "Literal") return constant(value["value"])[0]?.kind;
  if (value.type === "TSUnionType") return many(value, "types").map(kindIn).find(Boolean);
  if (value.type !== "CallExpression") return keywords[value.type];
  const kind = (["number", "string", "boolean"] as const).find((name) => name === textOf(value, "callee", "property"));
  return kind === undefined
    ? kindIn(one(value, "callee", "object"))
    : ({ number: "number", string: "text", boolean: "flag" } as const)[kind];
}

/** Returns the property names that some files use only for numbers. They type the fields that nothing else does. */
export function numericNames(nodes: readonly Syntax[]): Set<string> {
  const numeric = new Set<string>();
  const others = new Set<string>();
  for (const node of nodes.filter(({ type }) => /^(Property|TSPropertySignature)$/.test(type))) {
    const kind = kindIn(one(node, "value") ?? one(node, "typeAnnotation", "typeAnnotation"));
    if (kind !== undefined) (kind === "number" ? numeric : others).add(textOf(node, "key"));
  }
  // These names are too general to mean the same everywhere.
  return new Set(
    [...numeric].filter((name) => !others.has(name) && !/^(value|data|payload|output|input|error)$/.test(name)),
  );
}

/** Finds one type of `types`, which is either `{ events: {} as Events }` or `{} as { events: Events }`. */
function partOf(types: Syntax, name: string, file: SourceFile): TypeNode | undefined {
  const whole = one(types, "typeAnnotation");
  const named = lookUp(textOf(whole, "typeName"), file)?.[0];
  const parts = [bare(types), whole, one(named, "typeAnnotation")].flatMap((node) => [
    ...many(node, "properties"),
    ...many(node, "members"),
  ]);
  const part = [...parts, ...many(named, "body", "body")].find((node) => textOf(node, "key") === name);
  return one(part, "value") ?? part;
}
