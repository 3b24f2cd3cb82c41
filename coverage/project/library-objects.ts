/** Keeps the fields of libraries' objects out of the tests, because any update of a library may change them. */
import { existsSync, readFileSync } from "node:fs";
import type { Expectation, SearchedPlan } from "../plan/plan.ts";
import { anything, isMap, isRecord, isSet, serializedFormOf } from "../engine/values.ts";

/** Lists the names of an object's class and of its base classes. esbuild puts an underscore before some. */
function classesOf(value: object): string[] {
  const prototype = Reflect.getPrototypeOf(value);
  if (prototype === null || Reflect.getPrototypeOf(prototype) === null) return [];
  return [String(prototype.constructor?.name).replace(/^_/, ""), ...classesOf(prototype)];
}

/** Returns a plan that expects no fields of the instances of classes that the user's `files` do not declare. */
export function withoutLibraryFields(
  plan: SearchedPlan,
  files: readonly string[],
): { plan: SearchedPlan; notices: string[] } {
  const texts = files
    .filter((file) => /\.[cm]?[jt]sx?$/.test(file) && existsSync(file))
    .map((file) => readFileSync(file, "utf8"));
  const own = new Set(
    texts.flatMap((text) => text.match(/(?<=\b(?:class|function) _?)[\w$]+|\b[\w$]+(?= = class\b)/g) ?? []),
  );
  const hidden = new Set<string>();
  const results = new Map<unknown, unknown>();
  const convert = (value: object): unknown => {
    if (isMap(value) || isSet(value)) {
      if ([...value].every((one) => hide(one) === one)) return value;
      return isMap(value) ? new Map([[anything, anything]]) : anything;
    }
    if (!isRecord(value) && !Array.isArray(value)) return value;
    // An element of React, as in the `meta` of a state, holds its line in the source.
    if (Object.hasOwn(value, "$$typeof")) return anything;
    const classes = isRecord(value) ? classesOf(value) : [];
    if (classes.some((name) => !own.has(name))) {
      const form = serializedFormOf(value);
      if (form === undefined) hidden.add(classes[0] || "an anonymous class");
      return form ?? anything;
    }
    const entries = Object.entries(value).map(([key, one]) => [key, hide(one), one] as const);
    if (entries.every(([, now, old]) => Object.is(now, old))) return value;
    return Array.isArray(value) ? value.map(hide) : Object.fromEntries(entries);
  };
  const hide = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null) return value;
    // The first entry ends the descent into a cycle.
    if (!results.has(value)) results.set(value, value).set(value, convert(value));
    return results.get(value);
  };
  const tests = plan.tests.map((test) => ({
    ...test,
    first: hide(test.first) as Expectation,
    steps: test.steps.map((step) => ({ ...step, expect: hide(step.expect) as Expectation })),
  }));
  const notices = [...hidden].map((name) => `instances of ${name} have the fields of a library: they are not compared`);
  return { plan: { ...plan, tests }, notices };
}
