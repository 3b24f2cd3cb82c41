/** The options of `quorate coverage FILE...`, and the work on one of its machines. */
import type { Criterion } from "../engine/criteria.ts";
import type { EmitOptions } from "../suite/emit.ts";
import type { Progress } from "./search.ts";
import type { Target } from "./targets.ts";
import type { Outcome } from "./written.ts";

export interface GenerateOptions {
  readonly criterion?: readonly Criterion[];
  readonly maxSteps?: number;
  readonly seed?: number;
  /** The folder of the test files. With true, each file goes where the runner finds it. */
  readonly out?: string | true;
  readonly check?: true;
  readonly strict?: true;
  /** Overwrites a test file even if it is current, or was edited by hand. */
  readonly force?: true;
  readonly allowSideEffects?: true;
  readonly effort?: number;
  /** The seconds that one run of the test runner may take. */
  readonly timeout?: number;
  readonly runner: NonNullable<EmitOptions["runner"]>;
  readonly mutate?: true;
  readonly threshold?: number;
  readonly minScore?: number;
  readonly conditions?: readonly string[];
}

/** Without a runner, the project's own is taken. */
export type GivenOptions = Omit<GenerateOptions, "runner"> & Partial<Pick<GenerateOptions, "runner">>;

export interface Job {
  readonly target: Target;
  /** The path of the test file, or null without `--out`. A new file moves if the runner does not find it. */
  readonly path: string | null;
  /** Whether a file of this run has tried a side effect while it loaded. Node.js loads a shared import only once. */
  readonly isLoadImpure: () => boolean;
  /** The command that the test file names in its first line. */
  readonly command: string;
  readonly options: GenerateOptions;
  /** Receives one line of progress, or a notice. It may hold control characters of the user's names. */
  readonly note: (line: string) => void;
  readonly progress: Progress;
  /** Runs the test files of all jobs once, where that is possible, and lists those that have passed. */
  readonly runTogether: () => Promise<readonly Outcome[]>;
  /** Closes the servers that the user's files have opened. */
  readonly closeServers: () => void;
}
