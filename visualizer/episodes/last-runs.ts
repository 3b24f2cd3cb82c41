/** Keeps where the last exchanges of each ensemble have ended. */
import { groupOf, placeOf } from "../history/active-state.ts";
import type { LogEntry } from "../history/stream.ts";
import type { ChronicleView, LastRun } from "./chronicle-view.ts";
import { copiedKeys } from "./episode.ts";

/** The last few runs of each replica are kept, so that a recent moment of the past has its runs too. */
const maxOfReplica = 4;
const maxReplicas = 4096;

export interface ReplicaRuns {
  /** Oldest first. */
  readonly runs: readonly LastRun[];
  readonly repair?: LogEntry | undefined;
}

export class LastRuns {
  /** Counts the changes. */
  revision = 0;
  /** By actor. The one that has run last comes last. */
  readonly byReplica = new Map<string, ReplicaRuns>();

  /** Takes a milestone of an exchange. */
  take(entry: LogEntry): void {
    const { actor, machine, node, kind, before, after: at, context, transitions } = entry.record;
    const { runs = [], repair } = this.byReplica.get(actor) ?? {};
    const isNew = placeOf(before) === "asking";
    const taken = [...new Set([...(isNew ? [] : (runs.at(-1)?.taken ?? [])), ...transitions])];
    const run = { actor, machine, node, at, context, lastMove: entry, lastStep: entry, taken };
    this.byReplica.delete(actor);
    this.byReplica.set(actor, {
      runs: kind === "step" ? [...(isNew ? runs : runs.slice(0, -1)), run].slice(-maxOfReplica) : runs,
      repair: copiedKeys(entry) > 0 ? entry : repair,
    });
    const [oldest = ""] = this.byReplica.keys();
    if (this.byReplica.size > maxReplicas) this.byReplica.delete(oldest);
    this.revision += 1;
  }

  view(ensemble: string, upTo: number): Pick<ChronicleView, "runs" | "repair"> {
    const own = [...this.byReplica].flatMap(([actor, kept]) => (groupOf(actor) === ensemble ? kept : []));
    const runs = own
      .flatMap((one) => one.runs.findLast(({ lastStep }) => lastStep.serial <= upTo) ?? [])
      .sort((a, b) => b.lastStep.serial - a.lastStep.serial);
    const repairs = own.flatMap(({ repair }) => (repair !== undefined && repair.serial <= upTo ? repair : []));
    return {
      // A wiped node has had another replica before.
      runs: runs.filter((run) => runs.find(({ node }) => node === run.node) === run),
      repair: repairs.sort((a, b) => b.serial - a.serial)[0],
    };
  }
}
