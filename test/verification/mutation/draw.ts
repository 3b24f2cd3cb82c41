/** Lists the mutants of the parts, and draws samples of them. */
import { createHash } from "node:crypto";
import { readdirSync } from "node:fs";
import { sep } from "node:path";
import { parts, weights } from "./parts.ts";
import { type Mutant, mutantsOf } from "./sites.ts";

export interface Candidate extends Mutant {
  /** The key of `weights` under which it is drawn. */
  readonly group: string;
  readonly nearestTests: readonly string[];
  /** A name without the line, so that an edit elsewhere in the file leaves a sample as it is. */
  readonly name: string;
}

export const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex");

export function filesOf(starts: readonly string[], suffix: string): string[] {
  const folders = new Set(starts.map((start) => start.split("/")[0] ?? ""));
  return [...folders]
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true }).map((name) => `${folder}/${String(name).replaceAll(sep, "/")}`),
    )
    .filter((file) => file.endsWith(suffix) && starts.some((start) => file.startsWith(start)))
    .toSorted();
}

export function allMutants(): Candidate[] {
  const seen = new Map<string, number>();
  return Object.entries(parts).flatMap(([part, { sources, tests }]) =>
    filesOf(sources, ".ts")
      .flatMap((file) => mutantsOf(file))
      .map((mutant) => {
        const text = `${mutant.file} ${mutant.change}`;
        const count = (seen.get(text) ?? 0) + 1;
        seen.set(text, count);
        return { ...mutant, group: part in weights ? part : "rest", nearestTests: tests, name: `${text} ${count}` };
      }),
  );
}

/** Takes from each group the mutants with the lowest hashes of seed and name. */
export function sample(mutants: readonly Candidate[], seed: string, count: number): Candidate[] {
  const ranked = mutants
    .map((mutant) => ({ mutant, rank: hashOf(`${seed} ${mutant.name}`) }))
    .toSorted((a, b) => (a.rank < b.rank ? -1 : 1))
    .map(({ mutant }) => mutant);
  const groups = Object.entries(weights).filter(([name]) => mutants.some(({ group }) => group === name));
  let weightLeft = groups.reduce((sum, [, weight]) => sum + weight, 0);
  const drawn: Candidate[] = [];
  for (const [name, weight] of groups) {
    const share = Math.round(((count - drawn.length) * weight) / weightLeft);
    drawn.push(...ranked.filter(({ group }) => group === name).slice(0, share));
    weightLeft -= weight;
  }
  return drawn;
}
