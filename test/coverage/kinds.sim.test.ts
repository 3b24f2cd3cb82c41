// @module-tag isolated
// @module-tag repeats
/**
 * Machines of the kinds that applications have, with nothing given: payloads are found, the written tests pass, and faults that
 * people make are caught. `node test/coverage/table.mjs` measures any folder of machines the same way.
 */
import { cp, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { AnyStateMachine } from "xstate";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { loadModel, type LoadedModel } from "#coverage/project/load";
import { runWritten } from "#coverage/project/written";
import { chartSut, runPlan } from "#coverage/coverage";
import { emit } from "#coverage/suite/emit";
import { findModel } from "#coverage/infer/infer-model";
import { planWithSearch } from "#coverage/check/plan-tests";
import { steadyPlan } from "#coverage/run/steady";
import type { KeptTest } from "#coverage/engine/inputs";
import { keptTests, readSuite } from "#coverage/suite/suite";
import type { SearchedPlan } from "#coverage/plan/plan";
import { bugs } from "./bugs.ts";
import { compared, listedFileOf } from "./chart-source.ts";
import { makeProject } from "./project.ts";

const names = Object.keys(bugs);
interface Planned {
  readonly plan: SearchedPlan;
  readonly loaded: LoadedModel;
  readonly routes: readonly KeptTest[];
  /** Of the same file, loaded again. */
  readonly machine: AnyStateMachine;
}
const plans = new Map<string, Planned>();
let dir: string;

const quiet = (): void => void vi.spyOn(console, "log").mockImplementation(() => undefined);
beforeEach(quiet);
beforeAll(async () => {
  quiet();
  dir = await makeProject();
  await cp(join(import.meta.dirname, "kinds"), dir, { recursive: true });
  for (const name of names) {
    const loaded = await loadModel(`${name}.mjs`, { cwd: dir });
    const { model, routes } = findModel(loaded.model.machine, { source: loaded.text });
    // What is taken from the clock when the file is loaded differs the second time.
    const { machine } = (await loadModel(`${name}.mjs`, { cwd: dir, isAgain: true })).model;
    const { plan } = steadyPlan(planWithSearch(model, { routes, maxSteps: 10 }), machine);
    plans.set(name, { plan, loaded, routes, machine });
  }
});
afterAll(() => rm(dir, { recursive: true, force: true }));

const planOf = (name: string): Planned => plans.get(name) as Planned;

it.each(names)("%s: at least 85 of 100 transitions are taken", (name) => {
  const items = planOf(name).plan.coverage.items.filter(({ criterion }) => criterion === "transitions");
  const missing = items.filter(({ covered }) => !covered).map(({ id, reason }) => `${id}: ${reason}`);
  expect({ missing, isEnough: missing.length / items.length <= 0.15 }).toMatchObject({ isEnough: true });
});

it.each(names)("%s: a new file has no gap", async (name) => {
  const { plan } = planOf(name);
  expect(await compared(listedFileOf(plan), plan)).toMatchObject({ differences: [], gaps: [] });
});

it("the written tests pass, each is short, and they stay as they are", async () => {
  await mkdir(join(dir, "written"));
  for (const [name, { plan, loaded, routes, machine }] of plans) {
    const options = { runner: "vitest", from: { ...loaded.from, path: `../${name}.mjs` } } as const;
    const text = emit(plan, options);
    // Planned again from its own file, it is the same.
    const again = steadyPlan(
      planWithSearch(plan.model, { keep: keptTests(readSuite(text)), routes, maxSteps: 10 }),
      machine,
    );
    expect(emit(again.plan, options)).toBe(text);
    await writeFile(join(dir, "written", `${name}.test.mjs`), text);
    const lengths = text
      .split(/^ {2}it\(/m)
      .slice(1)
      .map((test) => test.split("\n").length);
    expect(Math.max(...lengths)).toBeLessThanOrEqual(41);
  }
  expect(await runWritten(join(dir, "written"), "vitest", dir)).toMatchObject({ message: "", passed: true });
});

describe("faults that people make", () => {
  const missed: string[] = [];

  it.each(names)("%s", async (name) => {
    const source = await readFile(join(dir, `${name}.mjs`), "utf8");
    for (const [at, [right, wrong]] of (bugs[name] ?? []).entries()) {
      expect(source).toContain(right);
      const file = `${name}.bug${at}.mjs`;
      await writeFile(join(dir, file), source.replace(right, wrong));
      const { model } = await loadModel(file, { cwd: dir });
      const { plan } = planOf(name);
      const { passed } = await runPlan(plan, chartSut({ ...plan.model, machine: model.machine }));
      if (passed) missed.push(`${name}: ${right} => ${wrong}`);
    }
  });

  it("are caught, at least 85 of 100", () => {
    const all = Object.values(bugs).flat().length;
    expect({ missed, isEnough: missed.length / all <= 0.15 }).toMatchObject({ isEnough: true });
  });
});
