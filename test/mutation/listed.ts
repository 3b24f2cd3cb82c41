/** The rare plants as mutants. `--listed` shows that random seeds find each of them. */
import { readFileSync } from "node:fs";
import { rare } from "../planted/plants/rare.ts";
import { type Mutant, mutantsOf } from "./sites.ts";

export const listedNames: readonly string[] = rare.map(({ name }) => name);

export function listedMutant(name: string): Mutant {
  const [planted] = rare.find((plant) => plant.name === name)?.edits ?? [];
  if (planted === undefined) throw new Error(`no plant has the name ${name}`);
  const [file, before, text] = planted;
  const source = readFileSync(file, "utf8");
  const start = source.indexOf(before);
  // The bug shares the probe of the next ordinary mutant.
  const [next] = mutantsOf(file, source)
    .filter(({ edit }) => edit.end > start)
    .sort((a, b) => a.edit.end - b.edit.end || b.edit.start - a.edit.start);
  if (start === -1 || next === undefined) throw new Error(`${file} no longer has the place of ${name}: ${before}`);
  const edit = { start, end: start + before.length, text };
  return { ...next, id: `${file}:${name}`, edit, change: `${before}  =>  ${text}` };
}
