/** Generates test titles from the states that each test visits. */
import type { PlanStep, PlanTest } from "../plan/plan.ts";

type TestPath = Pick<PlanTest, "first" | "steps">;

/** Converts a state's key to words: `waitingForPayment` becomes `waiting for payment`. */
function words(path: string): string {
  const name = path.split(".").at(-1) ?? path;
  return name
    .replaceAll(/([a-z\d])([A-Z])/g, "$1 $2")
    .replaceAll(/[^\p{L}\p{N}]+/gu, " ")
    .trim()
    .toLowerCase();
}

function list(parts: readonly string[]): string {
  return parts.length < 2 ? parts.join("") : `${parts.slice(0, -1).join(", ")} and ${parts.at(-1) ?? ""}`;
}

/** Lists the states that each step of a test enters, at most two per step. */
function enteredStates({ first, steps }: TestPath): string[][] {
  const entered: string[][] = [];
  let before = first.states;
  for (const { expect } of steps) {
    const added = expect.states.filter((path) => !before.includes(path)).map(words);
    if (added.length > 0) entered.push([...new Set(added)].slice(0, 2));
    before = expect.states;
  }
  return entered;
}

function nameOfStep(step: PlanStep): string {
  if (step.kind === "advance") return `${step.ms} ms`;
  return step.kind === "send" ? step.label.replace(":", " ") : step.label.replace(/^.*=/, "");
}

function titleOf(test: TestPath): string {
  const entered = enteredStates(test);
  const last = entered.pop();
  const home = list([...new Set(test.first.states.map(words))].slice(0, 2));
  if (last === undefined) return `stays in ${home}`;
  const through = [...new Set(entered.flat())].filter((name) => !last.includes(name));
  const middle = through.length <= 2 ? through : [through[0] ?? "", through.at(-1) ?? ""];
  return `${list(last) === home ? "returns to" : "reaches"} ${list(last)}${middle.length === 0 ? "" : ` through ${list(middle)}`}`;
}

/** Returns a unique title for each test. Equal titles are distinguished by an event, or else by a number. */
export function titlesOf(tests: readonly TestPath[]): string[] {
  const used = new Set<string>();
  const shared = new Map<string, number>();
  for (const test of tests) shared.set(titleOf(test), (shared.get(titleOf(test)) ?? 0) + 1);
  return tests.map((test) => {
    const plain = titleOf(test);
    const events = test.steps.filter((step) => step.kind !== "send" || !step.ignored).map(nameOfStep);
    const options = [
      ...(shared.get(plain) === 1 ? [plain] : []),
      ...events.toReversed().map((event) => `${plain} after ${event}`),
    ];
    let title = options.find((option) => !used.has(option));
    for (let at = 2; title === undefined; at += 1) if (!used.has(`${plain} (${at})`)) title = `${plain} (${at})`;
    used.add(title);
    return title;
  });
}
