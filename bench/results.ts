/** The file of raw results. It holds all that the tables need, so they can be written again without a run. */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";

/** The name under which the checkout of `--against` appears among the systems. */
export const otherCheckout = "against";

export interface Figure {
  readonly table: string;
  readonly row: string;
  readonly value: number;
}

export interface TurnResult {
  readonly system: string;
  readonly round: number;
  readonly figures: Figure[];
  failedOperations: number;
  seconds: number;
  /** The reason why the turn is incomplete, or null once it has succeeded. */
  failure: string | null;
}

export interface PartResult {
  readonly part: string;
  readonly at: string;
  readonly commit: string;
  readonly loadAverage: number;
  readonly hardware: string;
  readonly versions: readonly string[];
  /** The median time of an append with fdatasync, just before the part. */
  readonly syncMs: number;
  readonly rounds: number;
  readonly ms: number;
  readonly methods: Readonly<Record<string, string>>;
  /** The columns' titles, by system. */
  readonly titles: Readonly<Record<string, string>>;
  readonly turns: readonly TurnResult[];
}

/** Returns every saved run of every part, oldest first. A missing file, or one of an earlier release, has none. */
export function readResults(path: string): PartResult[] {
  const text = existsSync(path) ? readFileSync(path, "utf8") : "";
  try {
    return text === "" ? [] : [...((JSON.parse(text) as { readonly runs?: PartResult[] }).runs ?? [])];
  } catch (cause) {
    throw new Error(`--out: ${path} is not a file of results`, { cause });
  }
}

/** Replaces the file atomically, so that an interrupted run leaves it readable. */
export function saveResults(path: string, runs: readonly PartResult[]): void {
  writeFileSync(`${path}.tmp`, `${JSON.stringify({ runs }, null, 2)}\n`);
  renameSync(`${path}.tmp`, path);
}

/** Returns the last run of each part. */
export function latest(runs: readonly PartResult[]): PartResult[] {
  return [...new Map(runs.map((run) => [run.part, run])).values()];
}

/** The manual shows only complete parts, and nothing of the other checkout. */
export function publishable(runs: readonly PartResult[]): PartResult[] {
  return latest(runs)
    .map((run) => ({ ...run, turns: run.turns.filter(({ system }) => system !== otherCheckout) }))
    .filter(({ turns }) => turns.every(({ failure }) => failure === null));
}
