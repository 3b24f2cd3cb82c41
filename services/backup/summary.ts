/** Says what a backup file of any release holds and lacks, without a cluster. */
import { isAuxiliary } from "#protocol/operations/saved-locks";
import { allOmissions, type BackupLine, type Reading, scanBackup } from "./file-format.ts";
import { isMark } from "./restore-mark.ts";

export interface BackupSummary {
  readonly cluster: string;
  /** When the backup was made, in ISO 8601. */
  readonly time: string;
  readonly sha256: string;
  /** The entries and counters of each ensemble and keyspace. */
  readonly ensembles: readonly { readonly name: string; readonly entries: number }[];
  /** The sum of those, as in `BackupReport`. */
  readonly entries: number;
  readonly ringEntries: number;
  /** The users whose rules the file has. It is absent if the rules were not saved. */
  readonly accessRules?: readonly string[];
  readonly omits: readonly string[];
  readonly lacks: readonly string[];
  /** The ensembles that have the mark of a restore. Files of early releases do not name them in `lacks`. */
  readonly unfinished: readonly string[];
}

/** Counts the lines of a backup. */
export class Tally {
  readonly #stores = new Map<string, { readonly name: string; entries: number }>();
  readonly #unfinished = new Set<string>();
  #store = { name: "", entries: 0 };
  #ringEntries = 0;

  add(line: BackupLine): void {
    if ("ensemble" in line) {
      const name = line.keyspace ?? line.ensemble;
      this.#store = this.#stores.get(name) ?? { name, entries: 0 };
      this.#stores.set(name, this.#store);
    } else if ("ring" in line) this.#ringEntries += 1;
    else if (!isAuxiliary(line)) this.#store.entries += 1;
    // A file's hash is checked only at its end, so a damaged line can have fields of any type.
    if ("key" in line && typeof line.key === "string" && typeof line.value === "string" && isMark(line))
      this.#unfinished.add(this.#store.name);
  }

  counts(): Pick<BackupSummary, "ensembles" | "entries" | "ringEntries" | "unfinished"> {
    const ensembles = [...this.#stores.values()];
    const entries = ensembles.reduce((sum, one) => sum + one.entries, 0);
    return { ensembles, entries, ringEntries: this.#ringEntries, unfinished: [...this.#unfinished] };
  }
}

/** @throws QuorateError CORRUPT, CONFIG (another version has made the file, or it is no backup). */
export async function summarize(path: string, reading: Reading = {}): Promise<BackupSummary> {
  const tally = new Tally();
  const { head, end } = await scanBackup(path, reading, (line) => tally.add(line));
  const { cluster = "", time = "", omits = allOmissions, access } = head;
  const { sha256, lacks = [] } = end;
  return {
    cluster,
    time,
    sha256,
    ...tally.counts(),
    ...(access && { accessRules: Object.keys(access) }),
    omits,
    lacks,
  };
}
