/** Keeps each election once, with what the peers report of its cause, and with the fault that was in force. */
import { type LeaderChange, maxLeaderChanges, witnessOf } from "#protocol/consensus/leader-change";
import { causeOfEnd } from "../cluster/leadership-end.ts";
import { groupOf } from "../history/active-state.ts";
import type { LogEntry, NoteEntry } from "../history/stream.ts";
import type { Election } from "./chronicle-view.ts";
import { beginsWay, spanText, tookText } from "./episode.ts";
import type { EpisodeStore } from "./episode-store.ts";

export interface Report {
  readonly change: LeaderChange;
  /** What turns a time of the reporting node into one of the inspector. */
  readonly offsetMs: number;
}

export interface KeptElection {
  told: Election;
  /** One for each node that has reported it. */
  reports: readonly Report[];
}

const maxEnsembles = 5000;
const maxNotes = 200;

/** What has happened to the previous leader, by the kind of the cause. */
const fates = new Map([
  ["silence", "stopped answering"],
  ["handover", "stepped down"],
  ["quorum", "lost its majority"],
  ["members", "was removed from the members"],
  ["connection", "was out of reach without NATS"],
]);

export class Elections {
  /** Counts the changes. */
  revision = 0;
  /** Each list is ordered by epoch, and the ensemble with the latest news comes last. */
  readonly #byEnsemble = new Map<string, KeptElection[]>();
  #notes: readonly NoteEntry[] = [];
  readonly #episodes: EpisodeStore;
  readonly #membersOf: (ensemble: string) => readonly string[];

  constructor(episodes: EpisodeStore, membersOf: (ensemble: string) => readonly string[]) {
    this.#episodes = episodes;
    this.#membersOf = membersOf;
  }

  get all(): KeptElection[] {
    return [...this.#byEnsemble.values()].flat();
  }

  /** Takes a command of the controls, or a change of the faults. */
  note(note: NoteEntry): void {
    this.#notes = [...this.#notes, note].slice(-maxNotes);
  }

  /** Takes the changes of leader that a node remembers. Each such report repeats the earlier ones. */
  report(changes: unknown, { serial, offsetMs }: { readonly serial: number; readonly offsetMs: number }): void {
    for (const change of Array.isArray(changes) ? changes.filter(isChange) : []) {
      const { ensemble, epoch, leader, seenBy, previous, electedAtMs } = change;
      const kept =
        this.#find(ensemble, epoch) ??
        this.add({
          told: { ensemble, epoch, leader, serial, time: electedAtMs + offsetMs, previous, account: "" },
          reports: [],
        });
      const known = kept.reports.find((one) => one.change.seenBy === seenBy)?.change;
      // Nodes up to 0.10.0 report no kind, but their step tells it.
      const kind = change.kind ?? (known?.previous === previous ? known.kind : undefined);
      const next = { ...change, ...(kind !== undefined && { kind }) };
      if (JSON.stringify(next) === JSON.stringify(known)) continue;
      kept.reports = [...kept.reports.filter((one) => one.change !== known), { change: next, offsetMs }];
      this.#tell(kept);
    }
  }

  /** Takes the step in which a peer has won, with what the steps of its episode tell of the cause. */
  trace({ serial, time, record }: LogEntry, reports: readonly Report[]): void {
    const ensemble = groupOf(record.actor);
    const epoch = Number(record.context["epoch"] ?? 0);
    const traced = { ensemble, epoch, leader: record.node, serial, time, episode: serial };
    const known = this.#find(ensemble, epoch);
    const isSame = known !== undefined && (known.told.episode ?? serial) === serial;
    const kept = isSame ? known : this.add({ told: { ...traced, previous: "", account: "" }, reports: [] });
    kept.told = { ...kept.told, ...traced };
    for (const report of reports)
      if (!kept.reports.some(({ change }) => change.seenBy === report.change.seenBy))
        kept.reports = [...kept.reports, report];
    this.#tell(kept);
  }

  add(kept: KeptElection): KeptElection {
    const { ensemble } = kept.told;
    const own = [...(this.#byEnsemble.get(ensemble) ?? []), kept].sort((a, b) => a.told.epoch - b.told.epoch);
    this.#byEnsemble.delete(ensemble);
    this.#byEnsemble.set(ensemble, own.slice(-maxLeaderChanges));
    const [oldest = ""] = this.#byEnsemble.keys();
    if (this.#byEnsemble.size > maxEnsembles) this.#byEnsemble.delete(oldest);
    return kept;
  }

  #find(ensemble: string, epoch: number): KeptElection | undefined {
    return this.#byEnsemble.get(ensemble)?.findLast(({ told }) => told.epoch === epoch);
  }

  #tell(kept: KeptElection): void {
    const { reports, told } = kept;
    const witness = reports.length === 0 ? undefined : witnessOf(reports.map(({ change }) => change));
    const previous = witness?.previous ?? "";
    const report = reports.find(({ change }) => change === witness);
    const fault = (report && this.#faultOf(report)) ?? (previous === told.previous ? told.fault : undefined);
    kept.told = { ...told, previous, fault, account: accountOf(told.leader, witness, reports) };
    this.revision += 1;
    const episode = this.#episodes.get(told.episode);
    if (episode === undefined) return;
    const { end, steps } = episode;
    const start = steps.find((step) => step.record.actor === end.record.actor && beginsWay(step));
    const fate = fault?.fate ?? fates.get(witness?.kind ?? "") ?? "stopped leading";
    const cause = witness === undefined ? "" : previous === "" ? "Nobody led, and " : `${previous} ${fate}, and `;
    const result = previous === told.leader ? "was elected again" : `${told.leader} was elected`;
    const search = start === undefined ? "" : ` after a search of ${tookText({ start, end })}`;
    const sentence = `${cause}${result} to lead ${told.ensemble}${search}.`;
    this.#episodes.keep({ ...episode, sentence, formerLeader: previous || undefined });
  }

  #faultOf({ change, offsetMs }: Report): Election["fault"] {
    const { ensemble, epoch, previous: leader, kind, lostAtMs, heardAtMs } = change;
    if (lostAtMs === null) return undefined;
    const since = this.#byEnsemble.get(ensemble)?.findLast(({ told }) => told.epoch < epoch)?.told.time ?? 0;
    const times = { since, heardAt: (heardAtMs ?? lostAtMs) + offsetMs, lostAt: lostAtMs + offsetMs };
    return causeOfEnd({ ensemble, leader, kind, ...times, members: () => this.#membersOf(ensemble) }, this.#notes);
  }
}

/** Words what the peers know of the cause. */
function accountOf(leader: string, witness: LeaderChange | undefined, reports: readonly Report[]): string {
  if (witness === undefined) return "No node has told the cause.";
  const { previous, kind, cause, seenBy, heardAtMs, lostAtMs } = witness;
  if (lostAtMs === null) return `${seenBy} had found no leader since its start, and only a leader can order writes.`;
  const silence = heardAtMs === undefined ? "" : ` for ${spanText(lostAtMs - heardAtMs)}`;
  const end =
    kind === "silence"
      ? `${previous}, which led, fell silent: ${seenBy} heard nothing from it${silence}.`
      : `The leadership of ${previous} ended: ${cause}.`;
  const own = reports.find(({ change }) => change.seenBy === leader && change.previous === previous)?.change;
  if (own === undefined || own.lostAtMs === null || own.kind === "unseen") return end;
  return `${end} ${leader} led ${spanText(own.electedAtMs - own.lostAtMs)} after that was noticed.`;
}

/** A trace may hold anything in the place of a change. */
function isChange(one: unknown): one is LeaderChange {
  const { ensemble, leader, previous, cause, seenBy, epoch, electedAtMs, lostAtMs } = Object(
    one,
  ) as Partial<LeaderChange>;
  return (
    [ensemble, leader, previous, cause, seenBy].every((text) => typeof text === "string") &&
    [epoch, electedAtMs, lostAtMs ?? 0].every(Number.isFinite)
  );
}
