/**
 * Derives the payloads that suit one state: a player who has not joined yet, the id of each one who has, or a card on the board. A
 * step's comparisons show which values of the context each field is matched against.
 */
import { keyOf } from "../engine/values.ts";
import type { SearchMove } from "./analyze-usage.ts";
import type { Executor, Reached } from "./executor.ts";
import type { Case } from "./inferred-cases.ts";
import { attempt, isPlain } from "../engine/recording-proxy.ts";
import { valueAt, type PayloadSlot, type Sample } from "./samples.ts";
import { replacements } from "./solve.ts";
import type { Comparison } from "./tracer.ts";

const maxValues = 400;
const maxMembers = 30;
/** The further variants for each field of a form that one event can set. */
const perKey = 5;
const found = new WeakMap<object, Map<unknown, string | null>>();

/** Maps the strings and numbers of a context to their shortest paths. The keys of its objects have no path. */
export function valuesIn(context: unknown): ReadonlyMap<unknown, string | null> {
  if (!isPlain(context)) return new Map();
  const known = found.get(context);
  if (known !== undefined) return known;
  const values = new Map<unknown, string | null>();
  const queue: [unknown, string][] = Object.entries(context).map(([name, value]) => [value, name]);
  for (const [value, path] of queue) {
    if (typeof value === "string" || typeof value === "number") values.set(value, values.get(value) ?? path);
    if (queue.length > maxValues || !(isPlain(value) || Array.isArray(value))) continue;
    for (const [name, inner] of Object.entries(value).slice(0, maxMembers)) {
      if (isPlain(value) && !values.has(name)) values.set(name, null);
      if (!name.includes(".")) queue.push([inner, `${path}.${name}`]);
    }
  }
  found.set(context, values);
  return values;
}

/** An event copies an id or a list's element from the context, because such a value can differ between states and between runs. */
export function sampleOf(value: unknown, move: SearchMove, context: unknown): Sample {
  const from = move.kind === "send" && value !== "" ? valuesIn(context).get(value) : undefined;
  const isId = typeof value === "string" && /\d|^[\w-]{16,}$/.test(value);
  return typeof from === "string" && (isId || from.includes(".0")) ? { from } : { value };
}

/** Whether a sample that a comparison suggests would write a secret, or its neighbour, into a test. */
export const isRevealing = ({ isSecret }: Comparison, sample: Sample): boolean =>
  isSecret === true && "value" in sample;

/** Lists the values that a comparison matches `value` against. */
function counterparts(value: unknown, { operator, operands }: Comparison): unknown[] {
  if (!operands.includes(value) || /^[<>]/.test(operator)) return [];
  return operands.flatMap((other): unknown[] => {
    if (other instanceof Map || other instanceof Set) return [...other.keys()].slice(0, maxMembers);
    if (Array.isArray(other)) return (operator === "index" ? [...other.keys()] : other).slice(0, maxMembers);
    return isPlain(other) ? (operator === "call" ? [] : Object.keys(other).slice(0, maxMembers)) : [other];
  });
}

/** Lists a few strings that may pass the patterns and the lengths which a step has checked `value` against. */
function formats(value: unknown, slot: PayloadSlot, comparisons: readonly Comparison[]): unknown[] {
  if (typeof value !== "string") return [];
  const isFormat = ({ operands, site }: Comparison): boolean =>
    (operands.includes(value) && operands.some((one) => one instanceof RegExp)) ||
    (operands.includes(value.length) && site.includes("length"));
  return comparisons
    .filter((one) => one.isSecret !== true && isFormat(one))
    .flatMap((comparison) => {
      const { exact = [], derived = [] } = attempt(() => replacements(value, slot, comparison)) ?? {};
      return [...exact, ...derived].slice(0, 2);
    });
}

export interface VariantOptions {
  readonly limit: number;
  /** Whether to try every match of a field, and its constants too. Otherwise only its first two matches in the context are tried. */
  readonly isWide: boolean;
}

/** Calls `take` with a move's default payload, and then with its variants. `take` returns the comparisons of its step. */
export function tryVariants(
  { cases }: Executor,
  from: Reached,
  move: SearchMove,
  options: VariantOptions,
  take: (one: Case) => readonly Comparison[],
): void {
  const { isWide } = options;
  const context: unknown = from.world.snapshot.context;
  const usual = cases.usual(move.key);
  const { template } = usual;
  if (template.isEmpty) return void take(usual);
  const values = valuesIn(context);
  const fresh = template.freshSamples((value) => values.has(value));
  const keyed = isWide ? cases.keyed(move.key) : [];
  const queue = [usual, ...(fresh.size === 0 ? [] : [{ template, samples: fresh }]), ...keyed];
  const limit = options.limit + keyed.length * perKey;
  const seen = new Set<string>();
  for (const one of queue) {
    const comparisons = take(one);
    const payload = cases.payload(one, context);
    const choicesFor = (slot: PayloadSlot): Sample[] => {
      const value = valueAt(payload, slot.path);
      const isKey = typeof value === "string" || typeof value === "number";
      const usable = (each: Comparison): unknown[] =>
        counterparts(value, each).filter((other) => !isRevealing(each, sampleOf(other, move, context)));
      const matched = isKey ? (attempt(() => comparisons.flatMap(usable)) ?? []) : [];
      const others = [...new Set(matched)].filter((other) => other !== value && Object(other) !== other);
      const known = others.filter((other) => other !== "" && (values.has(other) || typeof other === "number"));
      const chosen = isWide
        ? new Set([...others, ...template.choicesFor(slot), ...formats(value, slot, comparisons)])
        : known.slice(0, 2);
      return [...chosen].map((other) => sampleOf(other, move, context));
    };
    for (const slot of template.places.filter(({ path }) => !one.samples.has(path))) {
      for (const sample of queue.length < limit ? choicesFor(slot) : []) {
        const samples = new Map([...one.samples, [slot.path, sample]]);
        const key = keyOf(Object.fromEntries(samples), { opaque: "name" });
        if (queue.length < limit && !seen.has(key)) queue.push({ template, samples });
        seen.add(key);
      }
    }
  }
}
