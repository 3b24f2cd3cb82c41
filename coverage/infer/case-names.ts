/** Names an inferred payload after the values that distinguish it, such as `force 4` or `no email, not isAdmin`. */
import { isError } from "#common/realms";
import { Expression, isEqual, isRecord } from "../engine/values.ts";
import { asCaseName } from "../engine/step.ts";

/** A value of a payload, with its path. An `Expression` stands for a value that the payload copies from the context. */
export type Trait = readonly [path: readonly string[], value: unknown];

const maxText = 24;
/** A name begins with this many traits, and gets more only to differ from another name. */
const usualTraits = 2;
const maxDepth = 8;

function phraseOf([path, value]: Trait): string {
  const keys = path.filter((key) => /[\p{L}_$]/u.test(key));
  const field = asCaseName(keys.slice(keys.at(-1) === "length" ? -2 : -1).join(" ")) || "value";
  if (value instanceof Expression) return `known ${field}`;
  if (typeof value === "boolean") return value ? field : `not ${field}`;
  if (value === null || value === undefined) return `no ${field}`;
  if (typeof value === "number" || typeof value === "bigint") return `${field} ${value}`;
  if (value === "" || (Array.isArray(value) && value.length === 0)) return `empty ${field}`;
  if (Array.isArray(value)) return `${field} with ${value.length} item${value.length === 1 ? "" : "s"}`;
  if (typeof value !== "string") return `with ${field}`;
  if (value.length > maxText) return `${field} of ${value.length} characters`;
  return asCaseName(value) === "" ? `blank ${field}` : `${field} ${asCaseName(value)}`;
}

/** Like `phraseOf`, but says where a value of the context comes from: `targetId from players.1.id`. */
function detailOf(trait: Trait): string {
  const [, value] = trait;
  if (!(value instanceof Expression)) return phraseOf(trait);
  const place =
    value.text
      .match(/[\p{L}\p{N}_$-]+/gu)
      ?.slice(1)
      .join(".") ?? "";
  return `${phraseOf(trait).slice("known ".length)} from ${asCaseName(place)}`;
}

/** Lists the innermost values in which `value` differs from `other`. */
function differences(value: unknown, other: unknown, path: readonly string[] = []): Trait[] {
  if (isEqual(value, other) && !isError(value)) return [];
  const isOpen = (one: unknown): one is Readonly<Record<string, unknown>> =>
    (isRecord(one) && !(one instanceof Expression)) || isError(one) || Array.isArray(one);
  if (!isOpen(value) || !isOpen(other) || value["length"] !== other["length"] || path.length > maxDepth)
    return [[path, value]];
  const keys = new Set([...Object.keys(value), ...Object.keys(other), ...(isError(value) ? ["message"] : [])]);
  return [...keys].flatMap((key) => differences(value[key], other[key], [...path, key]));
}

/**
 * Returns a name that no other case of the same event, actor or input has.
 * @param lead the first words, such as `error` for an outcome. They are the whole name of a case without traits.
 * @param traits the values that the search has chosen, the most telling first
 * @param valueOf returns the payload of the case with a name, or undefined if that name is free
 */
export function caseName(
  lead: readonly string[],
  traits: readonly Trait[],
  payload: unknown,
  valueOf: (name: string) => { readonly payload: unknown } | undefined,
): string {
  const words = [...new Set([...lead, ...traits.slice(0, usualTraits).map(phraseOf)])];
  for (;;) {
    const name = words.join(", ");
    const other = valueOf(name);
    if (other === undefined) return name;
    const found = differences(payload, other.payload);
    const isNew = (phrase: string): boolean => !words.includes(phrase);
    const phrase = found.map(phraseOf).find(isNew);
    const trait = found.find((one) => isNew(detailOf(one)));
    if (phrase !== undefined) words.push(phrase);
    else if (trait !== undefined) words[words.indexOf(phraseOf(trait))] = detailOf(trait);
    else {
      let count = 2;
      while (valueOf(`${name} (${count})`) !== undefined) count += 1;
      return `${name} (${count})`;
    }
  }
}
