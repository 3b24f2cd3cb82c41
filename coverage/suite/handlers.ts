/** Finds which states take which handlers of a chart, their own and those of their ancestors. */
import { type Chart, isWithin, leafPaths, type TransitionInfo } from "../engine/chart.ts";
import { triggerOf } from "../engine/transition-names.ts";
import { referencesOf } from "../engine/closures.ts";
import { isPlain } from "../engine/recording-proxy.ts";
import { matches } from "../engine/declared.ts";
import type { SearchedPlan } from "../plan/plan.ts";

/** All transitions that one state declares for one event, timer or outcome of an actor. */
export interface Handler {
  readonly source: string;
  readonly trigger: string;
  readonly targets: readonly string[];
  readonly branches: readonly [TransitionInfo, ...TransitionInfo[]];
}

const maxDepth = 8;

/** A timer or an actor belongs to its state, so its handler hides no other, and a copy of it behaves differently. */
export const isForEvent = ({ branches }: Handler): boolean => !branches[0].event.startsWith("xstate.");

const hasEffect = ({ targets, definition }: TransitionInfo): boolean => targets.length + definition.actions.length > 0;

/** A forbidden transition, as in `on: { cancel: undefined }`, only hides the handlers of its ancestors. */
export const isForbidding = (handler: Handler): boolean =>
  isForEvent(handler) && !handler.branches[0].guarded && !hasEffect(handler.branches[0]);

function handlersOf(chart: Chart): Handler[] {
  return chart.transitions
    .filter(({ index, event }) => index === 0 && event !== "" && !event.startsWith("xstate.done.state."))
    .map((first) => {
      const { source, event } = first;
      const others = chart.transitions.filter((one) => one !== first && one.source === source && one.event === event);
      const branches = [first, ...others] as const;
      const targets = [...new Set(branches.flatMap((one) => one.targets))];
      return { source, trigger: triggerOf(chart, first), targets, branches };
    });
}

/** Compares guards or actions. Two functions are alike if they have the same source, properties and free variables. */
function isAlike(a: unknown, b: unknown, depth = 0): boolean {
  if (Object.is(a, b)) return true;
  const partsOf = (value: unknown): unknown[] | undefined => {
    if (Array.isArray(value)) return value;
    if (isPlain(value)) return Object.entries(value).flat();
    if (typeof value !== "function") return undefined;
    const variables = referencesOf(value).map(({ values }) => values.at(-1));
    return [String(value).replaceAll(/\n\s*/g, "\n"), ...Object.entries(value).flat(), ...variables];
  };
  const left = depth < maxDepth ? partsOf(a) : undefined;
  const right = partsOf(b);
  if (left === undefined || left.length !== right?.length) return false;
  return left.every((part, at) => isAlike(part, right[at], depth + 1));
}

export class Handlers {
  readonly chart: Chart;
  readonly all: readonly Handler[];
  /** For each leaf state in which the machine can wait, the transitions that the search saw an input take there. */
  readonly #seen = new Map<string, Set<string>>();

  /** @param chart a copy of the plan's chart. `areAlike` needs one whose actions no tracer has wrapped. */
  constructor({ graph, tests }: SearchedPlan, chart: Chart = graph.chart) {
    this.chart = chart;
    this.all = handlersOf(chart);
    for (const { world, edges = [] } of graph.nodes.values())
      if (world.snapshot.status === "active") this.#note(leafPaths(world.snapshot.value), edges);
    for (const { first, steps } of tests)
      for (const [at, { states, status }] of [first, ...steps.map(({ expect }) => expect)].entries())
        if (status === "active") this.#note(states, steps.slice(at, at + 1));
  }

  #note(leaves: readonly string[], steps: readonly { readonly taken: readonly string[] }[]): void {
    const eventOf = (id = ""): string | undefined => this.chart.byId.get(id)?.event;
    // The later events of a step may arrive in other states.
    const ids = steps.flatMap(({ taken }) => taken.filter((id) => eventOf(id) === eventOf(taken[0])));
    for (const leaf of leaves) {
      const seen = this.#seen.get(leaf) ?? new Set();
      for (const id of ids) seen.add(id);
      this.#seen.set(leaf, seen);
    }
  }

  /** The leaf states in which the machine can wait, in the order of the chart. */
  get leaves(): string[] {
    return this.chart.states.map(({ path }) => path).filter((path) => this.#seen.has(path));
  }

  /** Lists the handlers that XState may consult in a state, the innermost first. */
  chainAt(leaf: string, trigger: string): Handler[] {
    const chain = this.all
      .filter((one) => matches(one.trigger, trigger) && isWithin(leaf, one.source))
      .sort(
        (a, b) => b.source.length - a.source.length || Number(b.trigger === trigger) - Number(a.trigger === trigger),
      );
    const last = chain.findIndex((one) => isForEvent(one) && one.branches.some(({ guarded }) => !guarded));
    return last === -1 ? chain : chain.slice(0, last + 1);
  }

  /** Whether a handler is known to do something in a state. Its guard may hold only in some states. */
  isTakenIn(leaf: string, handler: Handler): boolean {
    const position = this.chainAt(leaf, handler.trigger).indexOf(handler);
    const isFirst = position === 0 && isForEvent(handler);
    const isTaken = ({ id, index, guarded }: TransitionInfo): boolean =>
      (isFirst && index === 0 && !guarded) || this.#seen.get(leaf)?.has(id) === true;
    return position !== -1 && handler.branches.filter(hasEffect).some(isTaken);
  }

  /** Whether two handlers have the same guards, targets and actions. */
  areAlike(a: Handler, b: Handler): boolean {
    const outlineOf = ({ branches }: Handler): unknown[] =>
      branches.map(({ id, source, targets, definition }) => {
        const { entry, exit, invoke } = definition.source;
        // An ancestor's transition enters its target again, but that state's own transition does not.
        const staysInside = !definition.reenter && targets.some((path) => isWithin(path, source));
        const skipped = staysInside ? [...entry, ...exit, ...invoke] : [];
        return [targets, this.chart.guardOf(id), definition.actions, skipped];
      });
    return a === b || (isForEvent(a) && isAlike(outlineOf(a), outlineOf(b)));
  }
}
