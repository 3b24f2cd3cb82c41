/** Generates test titles that say what happens: which events lead through which states, or what they change. */
import type { PlanStep, PlanTest } from "../plan/plan.ts";
import { formatStubs, specOf } from "../engine/step.ts";

/** One `it` block of a generated file. */
export interface TestPart extends Pick<PlanTest, "start" | "first" | "steps"> {
  /** The steps that lead to the test's first state. The test replays them without assertions. */
  readonly before: readonly PlanStep[];
}

/** The display names of states by path, and of actors by id. */
export interface Names {
  readonly states: ReadonlyMap<string, string>;
  readonly actors: ReadonlyMap<string, string>;
}

export const isIgnored = (step: PlanStep): boolean => step.kind === "send" && step.ignored;

function list(parts: readonly string[]): string {
  return parts.length < 2 ? parts.join("") : `${parts.slice(0, -1).join(", ")} and ${parts.at(-1) ?? ""}`;
}

/** Lists the distinct parts. Of more than `most`, it leaves out those before the last. */
function few(all: readonly string[], most: number): string {
  const parts = [...new Set(all)];
  return list(parts.length > most ? [...parts.slice(0, most - 1), ...parts.slice(-1)] : parts);
}

/** Names a step without its payload: `SAVE`, `500 ms`, `fetchUser's error`. */
export function causeOf(step: PlanStep, { actors }: Names): string {
  if (step.kind === "advance") return `${step.ms} ms`;
  if (step.kind === "send") return step.event.type;
  const end = "error" in step.outcome ? "error" : "snapshot" in step.outcome ? "snapshot" : "result";
  return `${actors.get(step.child) ?? step.child}'s ${end}`;
}

/** Names a step with its payload and its stubbed guards: `SAVE (no name) if isOnline`. */
function detailOf(step: PlanStep, names: Names): string {
  const payload = step.kind === "advance" ? "" : specOf(step).case;
  const isPlain = payload === "" || (step.kind === "settle" && /^(done|error|snapshot)$/.test(payload));
  return `${causeOf(step, names)}${isPlain ? "" : ` (${payload})`}${formatStubs(step.guards)}`;
}

/** Lists steps in order, and counts repetitions: `JOIN 3 times and START`. */
function sequence(steps: readonly PlanStep[], names: Names): string {
  const runs: [string, number][] = [];
  for (const text of steps.map((step) => detailOf(step, names))) {
    const last = runs.at(-1);
    if (last?.[0] === text) last[1] += 1;
    else runs.push([text, 1]);
  }
  return list(
    runs.map(([text, times]) => (times === 1 ? text : `${text} ${times === 2 ? "twice" : `${times} times`}`)),
  );
}

/** A longer summary leaves out its least important part. */
const maxSummary = 100;
const shorter = (whole: string, brief: string): string => (whole.length <= maxSummary ? whole : brief);

function summaryOf({ first, steps }: TestPart, names: Names): string {
  const named = (paths: readonly string[]): string[] => paths.map((path) => names.states.get(path) ?? path);
  const causes = (some: readonly PlanStep[]): string =>
    few(
      some.map((step) => causeOf(step, names)),
      3,
    );
  const moves = steps.flatMap((step, at) => {
    const old = (steps[at - 1]?.expect ?? first).states;
    const now = step.expect.states;
    const left = old.filter((one) => !now.includes(one));
    const entered = now.filter((one) => !old.includes(one));
    return entered.length === 0 ? [] : [{ step, left: named(left), entered: named(entered) }];
  });
  const firstMove = moves[0];
  const lastMove = moves.at(-1);
  if (firstMove !== undefined && lastMove !== undefined) {
    const from = few(firstMove.left, 2);
    const to = few(lastMove.entered, 2);
    const ends = new Set([...firstMove.left, ...lastMove.entered]);
    const between = moves.flatMap(({ entered }) => entered).filter((name) => !ends.has(name));
    const through = between.length === 0 ? "" : ` through ${few(between, 2)}`;
    const way = (by: string): string => (from === to ? `returns to ${to}${by}` : `goes from ${from}${by} to ${to}`);
    const on = ` on ${causes(moves.map(({ step }) => step))}`;
    return shorter(way(through) + on, way("") + on);
  }
  const place = first.states.length === 0 ? "" : ` in ${few(named(first.states), 2)}`;
  const handled = steps.filter((step) => !isIgnored(step));
  if (handled.length === 0) return `ignores ${causes(steps)}${place}`;
  const changing = handled.filter(({ expect }) => Object.keys(expect.changes).length > 0);
  const fields = changing.flatMap(({ expect }) => Object.keys(expect.changes));
  if (fields.length === 0) return `stays${place} on ${causes(handled)}`;
  const changes = `changes ${few(fields, 2)} on ${causes(changing)}`;
  return shorter(changes + place, changes);
}

/** Lists the titles that a test can have, from the shortest to one that names every step. */
function candidatesOf(test: TestPart, names: Names): string[] {
  const summary = summaryOf(test, names);
  const before = test.before.filter((step) => !isIgnored(step));
  const own = test.steps.filter((step) => !isIgnored(step)).map((step) => `, with ${detailOf(step, names)}`);
  const start = test.start === "" ? "" : `, given ${test.start}`;
  const after = (count: number): string =>
    before.length === 0 ? "" : `, after ${sequence(before.slice(-count), names)}`;
  const details = ["", ...own.toReversed(), start, after(1), after(2), after(3)];
  const whole = `, with ${sequence(test.steps, names)}${after(before.length)}${start}`;
  return [...new Set([...details, ...own.map((one) => one + after(1)), whole])].map((detail) => summary + detail);
}

/** Returns a unique title for each test. Tests with the same summary also name a step in which they differ. */
export function titlesOf(tests: readonly TestPart[], names: Names): string[] {
  const all = tests.map((test) => candidatesOf(test, names));
  const counts = new Map<string, number>();
  for (const title of all.flat()) counts.set(title, (counts.get(title) ?? 0) + 1);
  const used = new Set<string>();
  return all.map((candidates) => {
    const free = candidates.filter((one) => !used.has(one));
    const telling = free.find((one) => counts.get(one) === 1 && one !== candidates.at(-1));
    let title = telling ?? free[0] ?? candidates.at(-1) ?? "";
    while (used.has(title)) title += ", again";
    used.add(title);
    return title;
  });
}
