/**
 * The Erlang terms that the shell needs, with their printed form and their conversion to and from stored values. An
 * atom is stored as `{ "atom": "v1" }`, and a tuple as `{ "tuple": [..] }`. Strings and binaries are stored as strings.
 */
import { controlCharacters } from "#common/control-characters";
import { invalid } from "#services/rpc/arguments";
import { bytesOf } from "#services/rpc/values/value-text";

export type ShellTerm =
  | { readonly kind: "atom"; readonly name: string }
  | { readonly kind: "number"; readonly value: number | bigint }
  | { readonly kind: "binary"; readonly text: string }
  | { readonly kind: "tuple"; readonly items: readonly ShellTerm[] }
  | { readonly kind: "list"; readonly items: readonly ShellTerm[] }
  | { readonly kind: "map"; readonly entries: readonly (readonly [ShellTerm, ShellTerm])[] };

export const atomTerm = (name: string): ShellTerm => ({ kind: "atom", name });
export const binaryTerm = (text: string): ShellTerm => ({ kind: "binary", text });
export const tupleTerm = (...items: readonly ShellTerm[]): ShellTerm => ({ kind: "tuple", items });
export const listTerm = (items: readonly ShellTerm[]): ShellTerm => ({ kind: "list", items });
export const numberTerm = (value: number | bigint): ShellTerm => ({ kind: "number", value });

const plainAtom = /^[a-z][\w@]*$/;

/** Formats a term on one line, as Erlang's `~p` does. */
export function printTerm(term: ShellTerm): string {
  switch (term.kind) {
    case "atom":
      return plainAtom.test(term.name) ? term.name : `'${escaped(term.name, "'")}'`;
    case "number":
      return Object.is(term.value, -0) ? "-0.0" : String(term.value);
    case "binary":
      return `<<"${escaped(term.text, '"')}">>`;
    case "tuple":
      return `{${term.items.map(printTerm).join(",")}}`;
    case "list":
      return `[${term.items.map(printTerm).join(",")}]`;
    case "map":
      return `#{${term.entries.map(([key, value]) => `${printTerm(key)} => ${printTerm(value)}`).join(",")}}`;
  }
}

const hexEscape = (character: string): string => `\\x{${character.charCodeAt(0).toString(16)}}`;

/** The last step keeps `##[error]` from commanding a CI runner. */
function escaped(text: string, quote: string): string {
  return text
    .replaceAll("\\", "\\\\")
    .replaceAll(quote, `\\${quote}`)
    .replaceAll("\n", "\\n")
    .replaceAll("\t", "\\t")
    .replaceAll(controlCharacters, hexEscape)
    .replaceAll(/(?<=##[a-z]{0,16})\[/gi, hexEscape);
}

const constants = new Map<string, boolean | null>([
  ["true", true],
  ["false", false],
  ["null", null],
]);

/** Converts a term to the value that is stored. */
export function toValue(term: ShellTerm): unknown {
  switch (term.kind) {
    case "atom":
      return constants.has(term.name) ? constants.get(term.name) : { atom: term.name };
    case "number":
      return term.value;
    case "binary":
      return term.text;
    case "tuple":
      return { tuple: term.items.map(toValue) };
    case "list":
      return term.items.map(toValue);
    case "map":
      return toFields(term.entries);
  }
}

/** @throws QuorateError INVALID_ARGUMENT if different keys, such as `a` and `"a"`, would name the same field. */
function toFields(entries: readonly (readonly [ShellTerm, ShellTerm])[]): object {
  const fields = Object.fromEntries(entries.map(([key, value]) => [keyOf(key), toValue(value)]));
  if (Object.keys(fields).length < new Set(entries.map(([key]) => printTerm(key))).size)
    throw invalid("the keys of a map are stored as strings, and two keys of this map would become the same");
  return fields;
}

function keyOf(term: ShellTerm): string {
  if (term.kind === "atom") return term.name;
  return term.kind === "binary" ? term.text : printTerm(term);
}

/** Converts a stored value to a term, also if another client has written it. */
export function fromValue(value: unknown): ShellTerm {
  if (value === null || value === undefined || typeof value === "boolean") return atomTerm(String(value));
  if (typeof value === "number" || typeof value === "bigint") return numberTerm(value);
  if (typeof value === "string") return binaryTerm(value);
  if (Array.isArray(value)) return listTerm(value.map(fromValue));
  if (value instanceof Map)
    return { kind: "map", entries: [...value].map(([key, item]) => [fromValue(key), fromValue(item)]) };
  if (value instanceof Set) return listTerm([...value].map(fromValue));
  if (value instanceof Date) return binaryTerm(Number.isNaN(value.getTime()) ? "Invalid Date" : value.toISOString());
  const bytes = bytesOf(value);
  if (bytes !== undefined) return binaryTerm(bytes.toString("base64"));
  const entries = Object.entries(value);
  const [[name, inner] = ["", undefined]] = entries;
  if (entries.length === 1 && name === "atom" && typeof inner === "string") return atomTerm(inner);
  if (entries.length === 1 && name === "tuple" && Array.isArray(inner)) return tupleTerm(...inner.map(fromValue));
  return { kind: "map", entries: entries.map(([key, item]) => [binaryTerm(key), fromValue(item)]) };
}
