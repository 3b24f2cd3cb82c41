/** Finds context values that enable a transition or make its guard fail, and the payloads that store those values in the context. */
import type { Chart, TransitionInfo } from "../chart.ts";
import type { Cases } from "./inferred-cases.ts";
import { freeze } from "../freeze.ts";
import type { Flow, UsageAnalysis } from "./analyze-usage.ts";
import { isPlain, join, spy } from "./recording-proxy.ts";
import type { RepeatableRandom } from "../random.ts";
import { candidates, valueAt, type PayloadSlot, type Sample, type Samples } from "./samples.ts";
import { keyOf } from "../values.ts";
import type { World } from "../world.ts";

/** The desired context values, keyed by path. */
export type ContextTarget = ReadonlyMap<string, unknown>;

interface ValuePool {
  readonly path: string;
  readonly values: readonly unknown[];
  /** The candidates with the same format as earlier payload values. They are likely to pass the guards that precede the assignment. */
  readonly alike: readonly unknown[];
}

const maxTries = 500;
/** The first tries, up to this number, use only the candidates in `ValuePool.alike`. */
const similarTries = 60;
const maxTargets = 6;
const maxBases = 4;

export class ContextTargets {
  readonly #chart: Chart;
  readonly #usage: UsageAnalysis;
  readonly #cases: Cases;
  readonly #random: RepeatableRandom;

  constructor(chart: Chart, usage: UsageAnalysis, cases: Cases, random: RepeatableRandom) {
    this.#chart = chart;
    this.#usage = usage;
    this.#cases = cases;
    this.#random = random;
  }

  /** @param value true to find contexts that enable the transition, false to find contexts in which its guard is evaluated and fails */
  find({ snapshot, nowMs }: World, transition: TransitionInfo, value: boolean): ContextTarget[] {
    const { source, event, index, id } = transition;
    const rows = this.#chart.transitions.filter(
      (row) => row.source === source && row.event === event && row.index <= index,
    );
    const reads = new Set<string>();
    let read = 0;
    const note = (path: string): void => {
      reads.add(path);
      read += 1;
    };
    /** Evaluates the transition's guard on a context. Returns null if an earlier transition is enabled or a guard throws. */
    const decide = (given: unknown): boolean | null => {
      read = 0;
      const context = spy(given, note);
      const changed: object = Object.assign(
        Object.create(Object.getPrototypeOf(snapshot) as object) as object,
        snapshot,
        { context },
      );
      const holds = ({ definition }: TransitionInfo): boolean => {
        const { guard } = definition as unknown as {
          readonly guard?: { readonly check: (...args: object[]) => boolean };
        };
        return guard === undefined || freeze(nowMs, 0, () => guard.check(changed, { context, event: { type: event } }));
      };
      try {
        const taken = rows.findIndex(holds);
        return taken === rows.length - 1 ? true : taken === -1 ? false : null;
      } catch {
        return null;
      }
    };
    decide(snapshot.context);
    const pools = new Map<string, ValuePool>();
    const literals = this.#usage.literalsFor([id]);
    const targets = new Map<string, ContextTarget>();
    let best: ContextTarget = new Map();
    let maxReads = 0;
    for (let tries = 0; tries < maxTries && targets.size < maxTargets; tries += 1) {
      // A guard reads further fields once its earlier checks pass, so new paths can appear in each try.
      for (const path of reads)
        if (!pools.has(path) && this.#isPlace(path, reads)) pools.set(path, this.#pool(path, snapshot, literals));
      if (pools.size === 0) break;
      const { path, values, alike } = this.#random.pick([...pools.values()]);
      const isAlike = alike.length > 0 && (tries < similarTries || tries % 2 === 0);
      const chosen =
        pools.size === 1 && !isAlike ? values[tries % values.length] : this.#random.pick(isAlike ? alike : values);
      const target = new Map(best).set(path, chosen);
      const result = decide(changedContext(snapshot.context, target));
      if (result === value) targets.set(keyOf([...target], { opaque: "name" }), target);
      if (result !== value && read < maxReads) continue;
      best = result === value ? new Map() : target;
      maxReads = result === value ? 0 : read;
    }
    return [...targets.values()];
  }

  /** Whether the search may vary a context path. The path must be a leaf, and some payload must be assigned to it. */
  #isPlace(path: string, reads: ReadonlySet<string>): boolean {
    return ![...reads].some((other) => other.startsWith(`${path}.`)) && this.#flowTo(path) !== undefined;
  }

  #pool(path: string, snapshot: World["snapshot"], literals: readonly unknown[]): ValuePool {
    const { type = "", leaf = "" } = this.#flowTo(path) ?? {};
    const values = candidates(placeLike(path, valueAt(snapshot.context, path)), literals);
    const before = new Set(
      this.#cases.of(type).flatMap(({ samples }) => {
        const sample = samples.get(leaf);
        return sample !== undefined && "value" in sample ? [patternOf(sample.value)] : [];
      }),
    );
    return { path, values, alike: values.filter((one) => before.has(patternOf(one))) };
  }

  /** Finds the payload field that is assigned to a context path. */
  #flowTo(path: string): Flow | undefined {
    const { flows } = this.#usage;
    const whole = flows.find(({ place, field }) => place === path || (field !== null && path.startsWith(place)));
    if (whole !== undefined) return whole;
    const isAround = ({ place, field }: Flow): boolean => field === null && path.startsWith(`${place}.`);
    const part = flows.find(isAround) ?? flows.find(({ place, field }) => field === null && place === "");
    if (part === undefined) return undefined;
    const rest = part.place === "" ? path : path.slice(part.place.length + 1);
    return { ...part, leaf: join(part.leaf, rest), place: path };
  }

  /**
   * Builds payloads that assign the target's values, each with its case key. Every returned list starts from a different known case,
   * because the other fields of a payload may have to pass guards too.
   */
  payloadsFor(target: ContextTarget): { readonly key: string; readonly samples: Samples }[][] {
    const byKey = new Map<string, Map<string, Sample>[]>();
    for (const [path, value] of target) {
      const { type = "", leaf = "", field = null } = this.#flowTo(path) ?? {};
      const known = byKey.get(type) ?? [];
      byKey.set(type, known);
      if (field === null) {
        if (known.length === 0) known.push(new Map());
        known[0]?.set(leaf, { value });
      } else
        known.push(
          new Map<string, Sample>([
            [leaf, { value }],
            [field, { value: path.split(".").at(-1) }],
          ]),
        );
    }
    const bases = Math.max(...[...byKey.keys()].map((key) => this.#cases.of(key).length));
    return Array.from({ length: Math.min(bases, maxBases) }, (_, at) =>
      [...byKey].flatMap(([key, all]) => {
        const base = this.#cases.of(key).at(-at)?.samples ?? [];
        return all.map((samples) => ({ key, samples: new Map([...base, ...samples]) }));
      }),
    );
  }
}

function placeLike(path: string, value: unknown): PayloadSlot {
  // A string may be only the default for a field of unknown type, so its slot accepts any value.
  const kinds: Readonly<Record<string, PayloadSlot["kind"]>> = { number: "number", boolean: "flag" };
  return { path, kind: kinds[typeof value] ?? "any" };
}

/** Reduces a value to its format, so that `2030-01-02` and `1999-12-31` give the same pattern. */
function patternOf(value: unknown): string {
  return `${typeof value} ${String(value)
    .replaceAll(/\d/g, "0")
    .replaceAll(/[a-z]+/gi, "a")}`;
}

/** Returns a copy of a context with the values of `changes` at their paths. */
function changedContext(context: unknown, changes: ContextTarget): unknown {
  let made = context;
  for (const [path, value] of changes) made = withValue(made, path.split("."), value);
  return made;
}

function withValue(at: unknown, [name = "", ...rest]: readonly string[], value: unknown): unknown {
  const key = name === "*" ? "0" : name;
  const inner = (at as Readonly<Record<string, unknown>> | null)?.[key];
  const next = rest.length === 0 ? value : withValue(inner, rest, value);
  if (Array.isArray(at)) return (at as unknown[]).map((item, index) => (String(index) === key ? next : item));
  return { ...(isPlain(at) ? at : {}), [key]: next };
}
