/** Skips the tests that a job leaves out, and records the CPU time of each test and the mutants that it reaches. */
import { afterEach, beforeAll, beforeEach, expect, type RunnerTask } from "vitest";
import { job, nameOf } from "./plugin.ts";
import type { Reach } from "./vitest-run.ts";

/** What a file reaches outside its tests, as in `beforeAll`, counts for each later test. */
const shared = new Set<number>();
let reached = shared;
const lefts: unknown[] = [];

Reflect.set(globalThis, "quorateProbes", {
  reached: (index: number) => reached.add(index),
  truthy: (index: number, value: unknown) => Boolean(value) && reached.add(index),
  left: (index: number, value: unknown) => (lefts[index] = value),
  right(index: number, value: unknown) {
    if (value === lefts[index]) reached.add(index);
    return value;
  },
});

const file = nameOf(expect.getState().testPath ?? "");
const chosen = job?.tests[file] ?? "all";
const testsOf = (task: RunnerTask): RunnerTask[] => (task.type === "test" ? [task] : task.tasks.flatMap(testsOf));
let began = process.cpuUsage();

// oxlint-disable-next-line no-empty-pattern -- Vitest requires a pattern for the fixtures.
beforeAll(({}, suite) => {
  for (const [number, test] of testsOf(suite).entries())
    if (chosen !== "all" && !chosen.includes(number)) test.mode = "skip";
});

beforeEach(() => {
  reached = new Set(shared);
  began = process.cpuUsage();
});

afterEach(({ task }) => {
  const { user, system } = process.cpuUsage(began);
  const number = testsOf(task.file).indexOf(task);
  const reach: Reach = { file, number, cpuMs: (user + system) / 1000, mutants: [...reached] };
  Object.assign(task.meta, { reach });
  reached = shared;
});
