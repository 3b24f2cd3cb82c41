/** Knows how many revisions an ensemble keeps, and keeps the core from writing a key past its history. */
import type { ClientRequest } from "#protocol/messages";
import { historyKey, maxRevisions } from "#protocol/operations/history";
import { fromJsonBytes } from "#protocol/operations/lock";
import type { ClientOp } from "#protocol/operations/operations";
import { isInternalKey } from "#protocol/operations/stored-key";
import { redirected, type Result } from "../../consensus/leader/results.ts";
import type { PeerObjects } from "../../consensus/objects.ts";

/** No client gets this result. The router submits the write again, as the operation `revise`. */
export const needsRevision: Result = redirected("the ensemble keeps histories");

/** `touch` and `settle` change neither the value nor the version of an entry. */
const changingOps: readonly ClientOp[] = ["put", "create", "update", "delete", "safeDelete", "modify", "guarded"];

export class HistorySetting {
  readonly hasHistory: (key: string) => boolean;
  readonly #objects: Pick<PeerObjects, "read">;
  #kept: number | undefined;

  /** @param isMark says whether a key is the mark of a restore. */
  constructor(objects: Pick<PeerObjects, "read">, isMark: (key: string) => boolean) {
    this.hasHistory = (key) => !isInternalKey(key) && !isMark(key);
    this.#objects = objects;
  }

  changed(key: string): void {
    if (key === historyKey) this.#kept = undefined;
  }

  /** The number of revisions, or 0. A damaged setting counts as the largest, so that no revision is lost. */
  get kept(): number {
    if (this.#kept !== undefined) return this.#kept;
    const read = this.#objects.read(historyKey);
    if (read.kind === "damaged") return maxRevisions;
    return (this.#kept = read.kind === "found" ? Number(fromJsonBytes(read.object.value) ?? 0) : 0);
  }

  refusal({ op, key }: ClientRequest): Result | null {
    return changingOps.includes(op) && this.kept > 0 && this.hasHistory(key) ? needsRevision : null;
  }
}
