/** Builds the coverage report, and has the phrases that its formats share. */
import { withAncestors } from "../engine/chart.ts";
import type { Finding } from "../check/finding.ts";
import type { CoverageItem, CriterionCoverage } from "../plan/cover.ts";
import type { MutationReport } from "../mutate/mutate.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import { describeTransition } from "../engine/transition-names.ts";
import type { Difference } from "../run/difference.ts";
import type { RunResult } from "../run/run.ts";
import { type InvariantReport, invariantReport } from "../check/sequences.ts";
import { stubbedItems } from "../plan/stubbed.ts";
import { criterionOf } from "../engine/items.ts";

/** The result of running a generated test file. */
export interface WrittenResult {
  readonly path: string;
  readonly passed: boolean;
  readonly tests: number;
  /** The reason for the failure, or an empty string if the file passed. */
  readonly message: string;
  /** The path of the test runner configuration that had to be created, or an empty string. */
  readonly config: string;
}

export interface Report {
  readonly machine: string;
  readonly tests: number;
  readonly steps: number;
  /** The number of transitions in the chart. */
  readonly transitions: number;
  /** The display name of each transition by its id, with its file and line if they are known. */
  readonly names?: Readonly<Record<string, string>>;
  readonly explored: { readonly states: number; readonly steps: number; readonly complete: boolean };
  readonly criteria: readonly CriterionCoverage[];
  /**
   * The number of transitions that the search has not reached, if any. The totals of all criteria but `states`,
   * `transitions` and `guards` then lack what lies behind them.
   */
  readonly unreached?: number;
  /** The uncovered items, each with its reason. */
  readonly uncovered: readonly Pick<CoverageItem, "id" | "criterion" | "unreachable" | "reason">[];
  readonly cuts: readonly string[];
  readonly notices: readonly string[];
  /** Messages about defects in the chart. */
  readonly lint: readonly string[];
  readonly failures: readonly { readonly configuration: string; readonly input: string; readonly message: string }[];
  readonly wrongClaims: readonly string[];
  /**
   * How often the tests take each transition (`taken`) and visit each state (`visited`). Diagrams are coloured by these
   * counts.
   */
  readonly taken: Readonly<Record<string, number>>;
  readonly visited: Readonly<Record<string, number>>;
  readonly run: {
    readonly tests: number;
    readonly failed: number;
    readonly steps: number;
    readonly left: number;
  } | null;
  readonly mutation: MutationReport | null;
  /** The result of running the generated file with its test runner, or null if no file was run. */
  readonly written: WrittenResult | null;
  /** The ids of the covered items that were reached only through a stubbed guard. */
  readonly stubbed?: readonly string[];
  /** The result of the search for violations, if the model has invariants. */
  readonly invariants?: InvariantReport;
  /** The faults that a short run of the search of `quorate check` has found. Only the command sets them. */
  readonly findings?: readonly Finding[];
  /** How the chart differs from the test file that the command has found, with the losses first. */
  readonly differences?: readonly Difference[];
}

/** @param parts `places` has the `file:line` of transitions, by their ids. */
export function report(
  plan: SearchedPlan,
  parts: {
    readonly run?: RunResult | undefined;
    readonly mutation?: MutationReport | undefined;
    readonly places?: ReadonlyMap<string, string> | undefined;
  } = {},
): Report {
  const { coverage, graph, model, tests, steps } = plan;
  const { run, mutation, places } = parts;
  const names = graph.chart.transitions.map((transition) => {
    const place = places?.get(transition.id);
    return [
      transition.id,
      `${describeTransition(graph.chart, transition)}${place === undefined ? "" : ` (${place})`}`,
    ] as const;
  });
  const taken = new Map<string, number>(graph.chart.transitions.map(({ id }) => [id, 0]));
  const visited = new Map<string, number>(graph.chart.states.map(({ path }) => [path, 0]));
  const count = (counts: Map<string, number>, key: string): void => void counts.set(key, (counts.get(key) ?? 0) + 1);
  for (const test of tests) {
    for (const step of test.steps) for (const id of step.taken) count(taken, id);
    for (const { states } of [test.first, ...test.steps.map(({ expect }) => expect)]) {
      for (const path of new Set(states.flatMap(withAncestors))) count(visited, path);
    }
    // A transient state is in no step's final configuration, but it is covered too.
    for (const id of test.covers) {
      const path = id.startsWith("state ") ? id.slice("state ".length) : "";
      if (path !== "" && visited.get(path) === 0) visited.set(path, 1);
    }
  }
  return {
    machine: model.name,
    tests: tests.length,
    steps,
    transitions: graph.chart.transitions.length,
    names: Object.fromEntries(names),
    explored: {
      states: [...graph.nodes.values()].filter(({ edges }) => edges !== undefined).length,
      steps: graph.stepper.count,
      complete: coverage.complete,
    },
    criteria: coverage.criteria,
    ...(coverage.unreached !== undefined && { unreached: coverage.unreached }),
    uncovered: coverage.items
      .filter(({ covered }) => !covered)
      .map(({ id, criterion, unreachable, reason }) => ({ id, criterion, unreachable, reason })),
    cuts: coverage.cuts,
    notices: coverage.notices,
    lint: coverage.lint,
    failures: coverage.failures.map(({ configuration, input, message }) => ({ configuration, input, message })),
    wrongClaims: coverage.wrongClaims,
    taken: Object.fromEntries(taken),
    visited: Object.fromEntries(visited),
    run: run === undefined ? null : { tests: run.tests.length, failed: run.failed, steps: run.steps, left: run.left },
    mutation: mutation ?? null,
    written: null,
    stubbed: stubbedItems(plan),
    ...(plan.invariants && { invariants: invariantReport(plan.invariants, graph.chart.actors) }),
  };
}

export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;
/** A written file splits long tests and adds those of the start, so its count takes the place of the plan's. */
export const sizeOf = ({ tests, steps, transitions, explored, written }: Report): string =>
  `${counted(written?.passed === true ? written.tests : tests, "test")}, ${counted(steps, "step")} for ${counted(transitions, "transition definition")} ` +
  `(${counted(explored.states, "state")} explored in ${counted(explored.steps, "step")})`;

/**
 * Lists the uncovered items with their reasons, beginning with those that the user can act on. The guard results of an
 * uncovered transition are omitted, because they have the same cause.
 */
export function listed({ uncovered }: Report, isUnreachable: boolean): (readonly [string, string])[] {
  const missing = uncovered.flatMap(({ id, criterion }) =>
    criterion === "transitions" ? [id.slice("transition".length)] : [],
  );
  const isImplied = (id: string): boolean =>
    missing.some((one) => id.startsWith(`guard${one} `) || id.startsWith(`condition${one} `));
  const rank = ({ criterion, reason }: Report["uncovered"][number]): number =>
    criterion === "transitions" && !reason.startsWith("its state") ? 0 : 1;
  return uncovered
    .filter(({ id, unreachable }) => unreachable === isUnreachable && !isImplied(id))
    .sort((a, b) => rank(a) - rank(b))
    .map(({ id, reason }) => [id, reason]);
}

/** Lists the states and transitions that were reached only through a stub. */
export const listedStubbed = ({ stubbed = [] }: Report): string[] =>
  stubbed.filter((id) => /^(state|transition) /.test(id));

/** Returns the words that follow a criterion's count if its total is incomplete, or if stubs have contributed to it. */
export function caveatsOf({ stubbed = [], unreached = 0, criteria }: Report, criterion: string): string {
  const count = stubbed.filter((id) => criterionOf(id) === criterion).length;
  const isPartial = unreached > 0 || criteria.some((one) => one.criterion === "transitions" && one.ratio < 1);
  // The chart declares all items of these criteria. The search finds some or all of the others.
  const isDeclared = /^(states|transitions|guards)$/.test(criterion);
  return (isPartial && !isDeclared ? ", of those found" : "") + (count === 0 ? "" : `, ${count} only through stubs`);
}

/** Formats the mutation score both with and without the equivalent mutants. */
export function scoreText({ killed, mutants, equivalent, score }: MutationReport): string {
  const all = `${killed} of ${mutants} killed`;
  return equivalent.length === 0
    ? `${all}, ${percent(score)}`
    : `${all} (${percent(mutants === 0 ? 1 : killed / mutants)}), equivalent: ${equivalent.length}; of the other ${mutants - equivalent.length} ${percent(score)}`;
}

export function percent(ratio: number): string {
  // Rounding down ensures that only complete coverage is shown as 100%.
  return `${(Math.floor(ratio * 1000) / 10).toFixed(1)}%`;
}
