/**
 * The results file of `quorate simulate --results` has one line for each seed, so that a long run can be stopped and
 * resumed. A line counts only for the build and the flags that produced it.
 */
import { execFileSync } from "node:child_process";
import { appendFileSync, createReadStream, existsSync, statSync, truncateSync } from "node:fs";
import { dirname } from "node:path";
import { buffer, text as textIn } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { UsageError } from "#common/coded-error";
import { maxLineLength, readLines } from "#common/input/lines";
import type { SeedFlags, SeedRun } from "#api/simulation-seed";

interface ResultLine {
  readonly build: string;
  readonly flags: string;
  readonly run: SeedRun;
}

const lineStart = '{"build":"';

/**
 * Names the build by its git commit, with `+changes` for uncommitted changes. Outside a checkout it returns the
 * version.
 */
export function buildName(version: string): string {
  const git = (...args: readonly string[]): string =>
    execFileSync("git", args, {
      cwd: fileURLToPath(new URL(".", import.meta.url)),
      stdio: ["ignore", "pipe", "ignore"],
    })
      .toString()
      .trim();
  try {
    const commit = git("rev-parse", "--short=12", "HEAD");
    return git("status", "--porcelain", "--untracked-files=no") === "" ? commit : `${commit}+changes`;
  } catch {
    return version;
  }
}

export class Results {
  readonly #path: string;
  readonly #build: string;
  readonly #flags: string;

  constructor(path: string, build: string, flags: SeedFlags) {
    this.#path = path;
    this.#build = build;
    this.#flags = JSON.stringify(flags);
  }

  /**
   * What this build has found with these flags. A last line that was cut off by a kill does not count.
   * @throws UsageError when it is no results file.
   */
  async read(): Promise<SeedRun[]> {
    if (!existsSync(dirname(this.#path))) throw new UsageError(`the folder of ${this.#path} does not exist`);
    if (!existsSync(this.#path)) return [];
    const runs = new Map<string, SeedRun>();
    const whole = await lengthOfWholeLines(this.#path);
    let number = 0;
    const lines = whole === 0 ? [] : readLines(this.#path, createReadStream(this.#path, { end: whole - 1 }));
    for await (const text of lines) {
      number += 1;
      if (text === "") continue;
      const line = parse(text);
      if (line === undefined)
        throw new UsageError(`${this.#path} is no results file: line ${number} is not one of a seed`);
      if (line.build === this.#build && line.flags === this.#flags) runs.set(String(line.run.seed), line.run);
    }
    // A kill may have left half a line.
    const rest = await textIn(createReadStream(this.#path, { start: whole, end: whole + lineStart.length - 1 }));
    if (!lineStart.startsWith(rest))
      throw new UsageError(`${this.#path} is no results file: it does not end with a line of one`);
    if (rest !== "") truncateSync(this.#path, whole);
    return [...runs.values()];
  }

  add(run: SeedRun): void {
    const line: ResultLine = { build: this.#build, flags: this.#flags, run };
    appendFileSync(this.#path, `${JSON.stringify(line)}\n`);
  }
}

/**
 * Returns the position after the last line end. If the last line is too long, it returns the file's size, and
 * `readLines` refuses that line.
 */
async function lengthOfWholeLines(path: string): Promise<number> {
  const { size } = statSync(path);
  if (size === 0) return 0;
  const start = Math.max(0, size - maxLineLength);
  const at = (await buffer(createReadStream(path, { start, end: size - 1 }))).lastIndexOf(10);
  return at === -1 && start > 0 ? size : start + at + 1;
}

function parse(text: string): ResultLine | undefined {
  try {
    const line = JSON.parse(text) as Partial<ResultLine> | null;
    const isLine = typeof line?.build === "string" && typeof line.flags === "string" && line.run?.stats !== undefined;
    return isLine ? (line as ResultLine) : undefined;
  } catch {
    return undefined;
  }
}
