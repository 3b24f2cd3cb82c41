/**
 * Collects what a backup or a dump lacks. Each gap is a warning now, a part of the report, and again a warning when the
 * file is restored.
 */
import type { BackupReport } from "../types/public-types.ts";
import type { BackupLine } from "./file-format.ts";
import type { Job } from "./job.ts";
import { Tally } from "./summary.ts";

/**
 * The file and the report list at most this many gaps, because all of them stand in one line. The warnings name every
 * gap.
 */
const maxListed = 1000;

export class Gaps {
  readonly #job: Pick<Job, "warn" | "wording">;
  readonly #listed: string[] = [];
  /** Counts the lines that `notingMarks` has passed on. */
  readonly tally = new Tally();
  #count = 0;

  constructor(job: Pick<Job, "warn" | "wording">) {
    this.#job = job;
  }

  /** @param label introduces the text in place of the word "warning". */
  add(text: string, label = "warning"): void {
    this.#count += 1;
    if (this.#count <= maxListed) this.#listed.push(label === "warning" ? text : `${label}: ${text}`);
    this.#job.warn(text, label);
  }

  readonly list = (): readonly string[] =>
    this.#count > maxListed ? [...this.#listed, `there are ${this.#count - maxListed} more gaps`] : this.#listed;

  /**
   * Passes all lines on, and notes each ensemble that has the mark of a restore. One such ensemble must not stop the
   * backups of all others.
   */
  async *notingMarks(lines: AsyncIterable<BackupLine>): AsyncGenerator<BackupLine> {
    for await (const line of lines) {
      this.tally.add(line);
      yield line;
    }
    for (const name of this.tally.counts().unfinished)
      this.add(
        `the restore of ${name} is not finished, so this file may have only a part of its data. ` +
          `Finish it with ${this.#job.wording.continuedRestore}, and make a new backup`,
      );
  }

  report(): Pick<BackupReport, "lacks" | "unfinished"> {
    const { unfinished } = this.tally.counts();
    return {
      ...(this.#count > 0 && { lacks: this.list() }),
      ...(unfinished.length > 0 && { unfinished }),
    };
  }
}
