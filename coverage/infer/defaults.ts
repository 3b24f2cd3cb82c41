/**
 * Chooses the default values of payload fields. No two fields of a machine get the same string or number, so that a test notices a
 * mixed-up field, and so that the search recognises a field in the operands of a comparison.
 */
import { dateAt, epochMs } from "../engine/freeze.ts";
import { shortHash } from "../engine/values.ts";

const people = ["Ann", "Bob", "Cem", "Dia", "Eve", "Finn", "Gus", "Hana", "Ida", "Jon"];
const person = (n: number): string =>
  `${people[n % people.length]}${n < people.length ? "" : Math.floor(n / people.length)}`;

/** Returns the `n`th plausible string for a field with this name. */
export function textFor(name: string, n = 0): string {
  const suffix = n === 0 ? "" : String(n + 1);
  if (/e?mail/i.test(name)) return `${person(n).toLowerCase()}@example.com`;
  if (/url|href|link|uri/i.test(name)) return `https://example.com${suffix && "/"}${suffix}`;
  if (/password/i.test(name)) return `Passw0rd!${suffix}`;
  if (/(^i|I)ds?$/.test(name)) return `${/^[a-z]\w*(?=Ids?$)/.exec(name)?.[0] ?? "id"}${n + 1}`;
  if (/message|error|reason/i.test(name)) return `failed${suffix}`;
  if (/name$/i.test(name)) return person(n);
  if (/phone/i.test(name)) return `+${4_930_123_456 + n}`;
  if (/^date|Date|At$/.test(name))
    return dateAt(epochMs + n * 86_400_000)
      .toISOString()
      .slice(0, 10);
  return `${/^[a-z][\w-]*$/i.test(name) ? name : "text"}${suffix}`;
}

/** The numbers of indexes and of limits stay small, because a large one needs a long list or a long test. */
const smallNames =
  /(index|idx|count|retries|attempts?|tries|size|length|rounds?|page|step|level|row|col|column)$|^(max|min|num|[xyz]$)/i;
const small = [2, 3, 4, 5, 6];
/** Sums, products and ratios of primes seldom coincide. */
const primes = [7, 11, 13, 17, 19, 23, 29, 31, 37, 41, 43, 47, 53, 59, 61, 67, 71, 73, 79, 83, 89, 97];

export class Defaults {
  readonly #values = new Map<string, string | number>();
  /** The payload that each value was last given to. */
  readonly #owners = new Map<unknown, string>();
  /** The constants of the source that each default value was compared with. */
  readonly #compared = new Map<unknown, Set<unknown>>();

  /** Returns the value of the field `path` in the payload `key`. It depends on few other fields, so an edit of the chart changes few. */
  of(key: string, path: string, name: string, kind: "text" | "number"): string | number {
    const id = `${kind} ${key} ${path}`;
    const value = this.#values.get(id) ?? (kind === "text" ? this.#text(name) : this.#number(name, key, id));
    this.#values.set(id, value);
    this.#owners.set(value, key);
    return value;
  }

  #text(name: string): string {
    // Fields of the same name are one apart, and the elements of a list ten apart.
    let n = 0;
    while (this.#owners.has(textFor(name, n))) n += n % 10 === 9 ? 91 : 1;
    return textFor(name, n);
  }

  #number(name: string, key: string, id: string): number {
    const isFree = (value: number): boolean => !this.#owners.has(value);
    const at = Number.parseInt(shortHash(id), 36) % primes.length;
    const own = smallNames.test(name)
      ? (small.find(isFree) ?? small.find((value) => this.#owners.get(value) !== key))
      : undefined;
    return own ?? [...primes.slice(at), ...primes.slice(0, at)].find(isFree) ?? 101 + 2 * this.#values.size;
  }

  /** Returns the `n`th other value of a field whose default is `value`, as for the `n`th element of a list. */
  static nth(value: unknown, name: string, n: number): unknown {
    if (typeof value === "number") return value + n * (value <= Math.max(...small) ? 1 : 10);
    const own = Array.from({ length: 10 }, (_, at) => textFor(name, at)).indexOf(value as string);
    return own === -1 ? `${value as string}${n === 0 ? "" : `-${n}`}` : textFor(name, own + 10 * n);
  }

  noteComparison(value: unknown, constant: unknown): void {
    if (this.#owners.has(value)) this.#compared.set(value, (this.#compared.get(value) ?? new Set()).add(constant));
  }

  /** Lists the constants that a default value was compared with, also in later steps. */
  comparedWith(value: unknown): unknown[] {
    return [...(this.#compared.get(value) ?? [])];
  }
}
