/**
 * How a run of vitest gets its mutant, or its probes. The sources change in memory only, so a child process runs the
 * original code.
 */
import { readFileSync } from "node:fs";
import { relative, sep } from "node:path";
import type { Plugin } from "vitest/config";
import { applyEdits, type Edit } from "./sites.ts";

export interface Job {
  /** The edits of each source file. */
  readonly edits: Readonly<Record<string, readonly Edit[]>>;
  /** The test files in the order in which they run, each with the numbers of the tests to run. */
  readonly tests: Readonly<Record<string, readonly number[] | "all">>;
}

const path = process.env["QUORATE_MUTATION"];

/** Undefined, unless `npm run test:mutants` has started this process. */
export const job = path === undefined ? undefined : (JSON.parse(readFileSync(path, "utf8")) as Job);

/** The path of a module as jobs name it. */
export const nameOf = (id: string): string => relative(process.cwd(), id).replaceAll(sep, "/");

export const mutationPlugin: Plugin = {
  name: "mutation",
  enforce: "pre",
  // Each run would otherwise compile all modules again. The changed ones must stay out of the cache.
  configureVitest({ experimental_defineCacheKeyGenerator: defineKey }) {
    defineKey(({ id }) => (job?.edits[nameOf(id)] === undefined ? undefined : false));
  },
  transform(source, id) {
    const edits = job?.edits[nameOf(id)];
    return edits === undefined ? null : { code: applyEdits(source, edits), map: null };
  },
};
