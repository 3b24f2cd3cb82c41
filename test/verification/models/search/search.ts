/**
 * Searches all states within the bounds breadth first, so that the first counterexample is a shortest one. It searches
 * any `SearchModel`, such as the real chart of three peers (world.ts) or the data model (data-model.ts).
 */
import { invariant } from "#common/errors";
import { StateStore } from "./state-store.ts";

export interface Breach<Rule extends string = string> {
  readonly rule: Rule;
  readonly what: string;
}

export interface Visitor<Rule extends string = string> {
  /**
   * Reports a successor. `raw` has the original names, and `kept` is its canonical form. The model reuses both arrays,
   * so the visitor must copy them.
   */
  reached(raw: Int32Array, kept: Int32Array): void;
  breached(breach: Breach<Rule>): void;
}

export interface SearchModel<Move, Rule extends string> {
  /** The size of a state in words. The first `headWords` are compared for equality: see state-store.ts. */
  readonly words: number;
  readonly headWords: number;
  readonly counts: { readonly transitions: number };
  /** The move that led to the state which the visitor is being shown. */
  readonly move: Move;
  /** Calls `visitor` for every state one step after `state`. */
  expand(state: Int32Array, visitor: Visitor<Rule>): void;
  describe(state: Int32Array): string[];
  describeMove(move: Move): string;
}

export interface SearchProgress {
  readonly states: number;
  /** States whose successors are all known. */
  readonly expanded: number;
  readonly depth: number;
  readonly transitions: number;
  readonly bytes: number;
}

export interface SearchViolation<Rule extends string = string> extends Breach<Rule> {
  /** The steps of the counterexample, each with the resulting state. */
  readonly trace: readonly TraceStep[];
}

export interface TraceStep {
  readonly move: string;
  readonly world: readonly string[];
}

export interface SearchOptions {
  /** The search stops at this number of states. It has then seen every state up to the reported depth. */
  readonly maxStates: number;
  readonly onProgress?: (progress: SearchProgress) => void;
}

export interface SearchResult<Rule extends string> extends SearchProgress {
  readonly complete: boolean;
  readonly violation: SearchViolation<Rule> | null;
  /** States that differ by more than messages in flight. */
  readonly heads: number;
  readonly replaced: number;
}

/** The number of states between two progress reports. */
const reportEvery = 20_000;

class Stop extends Error {}

export function search<Move, Rule extends string>(
  model: SearchModel<Move, Rule>,
  first: Int32Array,
  { maxStates, onProgress }: SearchOptions,
): SearchResult<Rule> {
  const store = new StateStore(model.headWords, model.words);
  const state = new Int32Array(model.words);
  let index = 0;
  let depth = 0;
  let levelEnd = 1;
  const found: Breach<Rule>[] = [];
  const progress = (): SearchProgress => {
    const { transitions } = model.counts;
    return { states: store.count, expanded: index, depth, transitions, bytes: store.bytes };
  };
  store.add(first, -1, 0);
  const visitor = {
    reached: (_: Int32Array, kept: Int32Array) => {
      store.add(kept, index, levelEnd);
    },
    breached: (breach: Breach<Rule>) => {
      found.push(breach);
      throw new Stop();
    },
  };
  let isCut = false;
  try {
    for (; index < store.count; index += 1) {
      if (index === levelEnd) {
        depth += 1;
        levelEnd = store.count;
      }
      if (store.count >= maxStates) {
        isCut = true;
        break;
      }
      if (store.isReplaced(index)) continue;
      if (index % reportEvery === 0) onProgress?.(progress());
      store.read(index, state);
      model.expand(state, visitor);
    }
  } catch (error) {
    if (!(error instanceof Stop)) throw error;
  }
  const violation = found[0] === undefined ? null : traceOf(found[0].rule, index, store, model);
  const { heads, replaced } = store;
  return { ...progress(), heads, replaced, complete: violation === null && !isCut, violation };
}

/**
 * Returns the steps from the start to the violation. The stored states are canonical, so their names differ from row to
 * row. The path is therefore replayed under one set of names, choosing at each step the move that leads to the next
 * row.
 */
function traceOf<Move, Rule extends string>(
  rule: Rule,
  last: number,
  store: StateStore,
  model: SearchModel<Move, Rule>,
): SearchViolation<Rule> {
  const rows: number[] = [];
  for (let row = last; row !== -1; row = store.parent(row)) rows.unshift(row);
  let state = new Int32Array(model.words);
  store.read(rows[0] ?? 0, state);
  const trace: TraceStep[] = [{ move: "all have started", world: model.describe(state) }];
  const wanted = new Int32Array(model.words);
  for (const row of rows.slice(1)) {
    store.read(row, wanted);
    const next = stepTo(model, state, wanted);
    trace.push({ move: model.describeMove(next.move), world: model.describe(next.state) });
    state = next.state;
  }
  const final = breachFrom(model, state, rule);
  trace.push({ move: model.describeMove(final.move), world: [final.breach.what] });
  return { ...final.breach, trace };
}

function stepTo<Move, Rule extends string>(
  model: SearchModel<Move, Rule>,
  from: Int32Array,
  wanted: Int32Array,
): { state: Int32Array<ArrayBuffer>; move: Move } {
  const hits: { state: Int32Array<ArrayBuffer>; move: Move }[] = [];
  model.expand(from, {
    reached: (raw, kept) => {
      if (hits.length === 0 && kept.every((word, at) => word === wanted[at]))
        hits.push({ state: raw.slice(), move: model.move });
    },
    breached: () => {},
  });
  const [hit] = hits;
  invariant(hit !== undefined, "the way that was found can be walked again");
  return hit;
}

function breachFrom<Move, Rule extends string>(
  model: SearchModel<Move, Rule>,
  from: Int32Array,
  rule: Rule,
): { breach: Breach<Rule>; move: Move } {
  const breaches: { breach: Breach<Rule>; move: Move }[] = [];
  model.expand(from, {
    reached: () => {},
    breached: (breach) => {
      if (breach.rule === rule) breaches.push({ breach, move: model.move });
    },
  });
  const [first] = breaches;
  invariant(first !== undefined, "the breach that was found is there again");
  return first;
}
