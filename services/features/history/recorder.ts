/** Adds the revisions of a commit to that commit, so that a change of a key and its revision take effect together (H1). */
import type { StoredObject } from "#protocol/consensus/object";
import type { CommitWrite } from "#protocol/operations/commit";
import { valueIn } from "#protocol/operations/expiry";
import { internalGet, type Operation } from "../../consensus/leader/operation.ts";
import { type Result, unavailable } from "../../consensus/leader/results.ts";
import type { Additions, Commits } from "../transactions/commits.ts";
import { comingVersion, type HistoryEdit, type NewRevision, noValue, unrecorded } from "./history-edit.ts";
import { HistoryHolds, type HoldPorts } from "./history-holds.ts";

export interface RecorderPorts extends HoldPorts {
  readonly commits: Pick<Commits, "run">;
  wallMs(): number;
  /** Returns when a key has expired, if this leader has seen that, and has not recorded it yet. */
  expiredAtMs(key: string): number | null;
}

/** A held key's object before a commit. It is undefined if that is damaged. */
export type Before = StoredObject | null | undefined;

interface Change {
  readonly operation: Operation;
  readonly write: CommitWrite;
  readonly before: Before;
  readonly purges: boolean;
}

export class Recorder {
  readonly #ports: RecorderPorts;

  constructor(ports: RecorderPorts) {
    this.#ports = ports;
  }

  /** Holds what the revisions of these writes need. The caller holds their keys. */
  record(
    operation: Operation,
    writes: readonly CommitWrite[],
    beforeOf: (key: string) => Before,
    then: (additions: Additions | Result) => void,
  ): void {
    const purges = operation.request.op === "purge";
    const edits: (HistoryEdit | null)[] = [];
    const all: HistoryHolds[] = [];
    let failure: Result | undefined;
    let missing = writes.length;
    const release = (): void => all.forEach((holds) => holds.release());
    const ended = (): void => {
      if ((missing -= 1) > 0) return undefined;
      if (failure !== undefined) return (release(), then(failure));
      const drafts = edits.flatMap((edit) => edit?.drafts() ?? []);
      const complete: Additions["complete"] = (written) =>
        edits.flatMap((edit, at) => edit?.writes(written[at]?.version) ?? []);
      return then({ drafts, complete, release });
    };
    const fail = (failed: Result): void => ((failure = failed), ended());
    for (const [at, write] of writes.entries()) {
      if (!this.#ports.hasHistory(write.key)) ended();
      else
        this.#edit({ operation, write, before: beforeOf(write.key), purges }, fail, (edit, holds) => {
          edits[at] = edit;
          all.push(holds);
          ended();
        });
    }
  }

  /**
   * Opens the history of a held key. What it lacks or has in surplus is first mended in a commit of its own, so that a
   * commit of many keys stays as small as its request.
   */
  openMended(
    operation: Operation,
    key: string,
    before: Before,
    fail: (failed: Result) => void,
    then: (edit: HistoryEdit, holds: HistoryHolds) => void,
  ): void {
    const holds = new HistoryHolds(this.#ports, operation, fail);
    holds.open(key, (edit) => {
      const missed = before === undefined ? null : unrecorded(edit.head, before, this.#ports.expiredAtMs(key));
      if (missed !== null) edit.append(missed);
      if (edit.isEmpty) return then(edit, holds);
      const respond = (result: Result): void => {
        if (result.code === "ok") return this.openMended(operation, key, before, fail, then);
        return fail(result.code === "UNKNOWN_OUTCOME" ? unavailable("the write was not begun; ask again") : result);
      };
      const request = { ...internalGet, op: "commit", key, timeoutMs: operation.request.timeoutMs } as const;
      return this.store({ request, deadline: operation.deadline, respond }, edit, holds);
    });
  }

  /** Commits an edit by itself, and releases the holds. */
  store(operation: Operation, edit: HistoryEdit, holds: HistoryHolds): void {
    const { objects, release } = holds;
    holds.hold(edit.slotKeys, () =>
      this.#ports.commits.run({ operation, commit: { checks: [], writes: edit.writes() }, objects, release }),
    );
  }

  /** `then` gets null if the write changes nothing. */
  #edit(
    { operation, write: { key, value }, before, purges }: Change,
    fail: (failed: Result) => void,
    then: (edit: HistoryEdit | null, holds: HistoryHolds) => void,
  ): void {
    const add = (edit: HistoryEdit, holds: HistoryHolds): void => {
      const wasAbsent = before !== undefined && (before?.value ?? null) === null;
      if (purges) edit.erase();
      if (value === null && wasAbsent && edit.isEmpty) return then(null, holds);
      const stamp = { atMs: Math.floor(this.#ports.wallMs()), user: operation.user ?? null };
      const revision: NewRevision =
        value === null
          ? { type: purges ? "purge" : "delete", version: "", value: noValue, ...stamp }
          : { type: "put", version: comingVersion, value: valueIn(value), ...stamp };
      edit.append(revision);
      return holds.hold(edit.slotKeys, () => then(edit, holds));
    };
    if (!purges) return this.openMended(operation, key, before, fail, add);
    const holds = new HistoryHolds(this.#ports, operation, fail);
    return holds.open(key, (edit) => add(edit, holds));
  }
}
