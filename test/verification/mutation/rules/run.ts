/** `npm run test:mutants -- --rules REGEXP` runs each break of those rules against its test file. */
import { editedSources } from "../../planted/plant.ts";
import type { Verdict } from "../hunt.ts";
import { runVitest } from "../vitest-run.ts";
import type { Break } from "./break.ts";
import { breaks } from "./table.ts";

const limits = { testMs: 90_000, cpuSeconds: 600 };

/** An edit is not type-checked, and one that uses a name which is gone must not count as caught. */
const outdatedEdit = /is not (defined|a function)/;

async function judge({ edit, test }: Break): Promise<Verdict> {
  const end = Number.MAX_SAFE_INTEGER;
  const edits = Object.fromEntries([...editedSources([edit])].map(([file, text]) => [file, [{ start: 0, end, text }]]));
  const { failure, errors } = await runVitest({ edits, tests: { [test]: "all" } }, limits);
  if (failure === undefined) return { verdict: "SURVIVED", detail: `${test} passes` };
  if (failure.at === undefined) return { verdict: "UNJUDGED", detail: failure.text };
  const outdated = errors.find((error) => outdatedEdit.test(error));
  if (outdated !== undefined) return { verdict: "UNJUDGED", detail: outdated };
  return { verdict: "caught", detail: `by ${failure.text}` };
}

/** Returns whether every break is caught. `pattern` must match the whole number of a rule. */
export async function breakRules(pattern: string): Promise<boolean> {
  const chosen = breaks.filter(({ rule }) => new RegExp(`^(?:${pattern})$`).test(rule));
  if (chosen.length === 0) throw new Error(`no rule matches ${pattern}`);
  const tests = Object.fromEntries(chosen.map(({ test }) => [test, "all" as const]));
  const { failure } = await runVitest({ edits: {}, tests }, limits);
  if (failure !== undefined) throw new Error(`the tests fail without a break: ${failure.text}`);
  let caught = 0;
  for (const one of chosen) {
    const { verdict, detail } = await judge(one);
    if (verdict === "caught") caught += 1;
    console.log(`${verdict} ${one.rule}: ${one.what}\n    ${detail}`);
  }
  console.log(`${caught} of ${chosen.length} caught`);
  return caught === chosen.length;
}
