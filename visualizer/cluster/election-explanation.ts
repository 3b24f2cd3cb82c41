/** Explains an election in sentences: how the previous leadership ended, and each state change of the winning peer. */
import { Causes, isMessageRecord } from "./causes.ts";
import { groupOf, isAbdication, isElection, isMove, placeOf } from "../history/active-state.ts";
import type { ChartTransition } from "../chart/definition.ts";
import type { StreamEntry, LogEntry, NodeEntry } from "../history/stream.ts";
import { causeOfEnd } from "./leadership-end.ts";
import { reasonFor } from "./transition-reasons.ts";

export interface ExplanationLine {
  readonly entry: StreamEntry;
  readonly text: string;
  /** `end`: the end of the previous leadership. `way`: a state change of the candidate. `lead`: the candidate became leader. */
  readonly part: "end" | "way" | "lead";
  /** How long the candidate was in the state that this line leaves. Absent if its previous move is not among the lines. */
  readonly durationMs?: number;
}

export interface ElectionExplanation {
  readonly election: LogEntry;
  readonly group: string;
  readonly title: string;
  /** The node of the previous leader, or an empty string if it is unknown. */
  readonly old: string;
  readonly lines: readonly ExplanationLine[];
  /** The time from the candidate's first move until it led. */
  readonly durationMs: number;
}

/** Returns the elections of an ensemble, newest first. An empty `group` selects all ensembles. */
export function elections(entries: readonly StreamEntry[], group: string): LogEntry[] {
  return entries
    .filter((entry): entry is LogEntry => entry.what === "record" && isElection(entry.record))
    .filter(({ record }) => group === "" || groupOf(record.actor) === group)
    .reverse();
}

export type FindTransition = (machine: string, id: string) => ChartTransition | undefined;

/** The inspector detects a killed node by its silence, so the `gone` entry can follow the election by up to this long. */
const maxDetectionMs = 10_000;
/** Senders are searched only this far back from the candidate's first move. A longer search would have to index all entries. */
const maxDeliveryMs = 2000;

export function explainElection(
  election: LogEntry,
  entries: readonly StreamEntry[],
  find: FindTransition,
): ElectionExplanation {
  const group = groupOf(election.record.actor);
  const before = entries.filter(({ serial }) => serial <= election.serial);
  const previous = elections(before, group).find(({ serial }) => serial < election.serial);
  const since = previous?.serial ?? 0;
  const way = candidateMoves(election, before, since);
  const earliest = (way[0] ?? election).time - maxDeliveryMs;
  const causes = new Causes(
    before.filter((entry) =>
      entry.time < earliest
        ? entry.what === "record" && entry.record.actor === election.record.actor
        : !isMessageRecord(entry),
    ),
  );
  // Other elections may have happened since `previous`, while no page was open.
  const followed = previouslyFollowed(way[0], causes);
  const old =
    followed !== "" && placeOf(way[0]?.record.before ?? []) === "following"
      ? followed
      : (previous?.record.node ?? (followed || lastAbdicated(before, group)));
  const ends =
    old === ""
      ? []
      : leadershipEnd(
          old,
          group,
          entries.filter(({ serial }) => serial > since),
          election,
          way[0] ?? election,
        );
  const cause = old === "" ? undefined : causeOfEnd(old, election, before, before, since);
  const lines: ExplanationLine[] = [
    ...(cause === undefined ? [] : [{ entry: cause.note, part: "end", text: cause.sentence } as const]),
    ...ends.map((entry): ExplanationLine => ({ entry, part: "end", text: describeEnd(entry, old, find) })),
    ...[...way, election].map((entry, at): ExplanationLine => {
      const previous = way[at - 1]?.record;
      const hasGap = previous !== undefined && placeOf(previous.after) !== placeOf(entry.record.before);
      return {
        entry,
        part: entry === election ? "lead" : "way",
        text: `${hasGap ? "Some steps are missing here. " : ""}${describeStep(entry, causes, find)}`,
        ...(previous !== undefined && !hasGap && { durationMs: entry.record.at - previous.at }),
      };
    }),
  ];
  const { node, context } = election.record;
  const epoch = context["epoch"];
  const from = old === "" || old === node ? "" : ` after ${old}`;
  return {
    election,
    group,
    old,
    title: `${node} leads ${group}${typeof epoch === "number" ? ` in epoch ${epoch}` : ""}${from}`,
    lines,
    durationMs: election.record.at - (way[0] ?? election).record.at,
  };
}

/** Returns the node that has left `leading` last. Such a move is kept longer than the heartbeats that name a leader. */
function lastAbdicated(entries: readonly StreamEntry[], group: string): string {
  const last = entries.findLast(
    (entry): entry is LogEntry =>
      entry.what === "record" && groupOf(entry.record.actor) === group && isAbdication(entry.record),
  );
  return last?.record.node ?? "";
}

/** Returns the leader that the candidate followed before its first move. */
function previouslyFollowed(start: LogEntry | undefined, causes: Causes): string {
  const leader = start === undefined ? undefined : (causes.before(start) ?? start).record.context["leader"];
  return typeof leader === "string" ? (leader.split("#", 1)[0] ?? "") : "";
}

/**
 * Returns the signs that the previous leadership ended: a follower that misses the
 * leader, the peer leaving `leading`, or its node going silent. If a node restarts quickly, the restart is the only trace of its crash.
 */
function leadershipEnd(
  old: string,
  group: string,
  since: readonly StreamEntry[],
  election: LogEntry,
  start: LogEntry,
): (LogEntry | NodeEntry)[] {
  const signs = since.filter((entry): entry is LogEntry | NodeEntry => {
    // If the same node was re-elected, entries after that election belong to its new term.
    if (old === election.record.node && entry.serial > election.serial) return false;
    if (entry.what === "node")
      return (
        entry.node.node === old &&
        (entry.node.state === "gone" || entry.serial > start.serial) &&
        entry.time < election.time + maxDetectionMs
      );
    if (entry.what !== "record" || entry.serial > election.serial) return false;
    const { record } = entry;
    return record.node === old && groupOf(record.actor) === group && isAbdication(record);
  });
  // A node that has reported its own abdication has outlived any earlier silence.
  const own = signs.find(({ what }) => what === "record") ?? signs[0];
  const missed = own?.what === "node" ? undefined : firstToMiss(old, since, election, start);
  // A leader that stood still learns of its end afterwards, and what it then reports is only a consequence.
  const isCause =
    own?.what !== "record" || (own.record.data["reason"] === undefined && (missed?.record.at ?? 0) <= own.record.at);
  return [isCause ? missed : undefined, own].filter((entry) => entry !== undefined);
}

/** Returns the first move by which a follower gave up a silent leader, around the candidate's first move. */
function firstToMiss(
  old: string,
  since: readonly StreamEntry[],
  election: LogEntry,
  start: LogEntry,
): LogEntry | undefined {
  const moves = since.filter((entry): entry is LogEntry => {
    if (entry.what !== "record" || entry.serial > election.serial) return false;
    const { machine, actor, node, before, event, at } = entry.record;
    return (
      machine === "peer" &&
      groupOf(actor) === groupOf(election.record.actor) &&
      node !== old &&
      at > start.record.at - maxDeliveryMs &&
      placeOf(before) === "following" &&
      isMove(entry.record) &&
      /^leaderGone$|^xstate\.after\.followerTimeout\./.test(event)
    );
  });
  return moves.sort((a, b) => a.record.at - b.record.at)[0];
}

/** Returns the new leader's top-level state changes since it last left `following` or `setup`. */
function candidateMoves(election: LogEntry, before: readonly StreamEntry[], sinceSerial: number): LogEntry[] {
  const { actor, boot } = election.record;
  const moves = before.filter(
    (entry): entry is LogEntry =>
      entry.what === "record" &&
      entry.record.actor === actor &&
      entry.record.boot === boot &&
      isMove(entry.record) &&
      entry.serial < election.serial &&
      entry.serial > sinceSerial,
  );
  const start = moves.findLastIndex(
    ({ record }) => placeOf(record.before) === "following" || placeOf(record.before) === "setup",
  );
  return moves.slice(Math.max(0, start));
}

function describeEnd(entry: LogEntry | NodeEntry, old: string, find: FindTransition): string {
  switch (entry.what) {
    case "node":
      return entry.node.state === "gone"
        ? `${entry.node.node}, which led, fell silent: it was stopped, killed or cut off.`
        : `${entry.node.node}, which led, ended and was started again.`;
    case "record": {
      const { record } = entry;
      if (record.node !== old)
        return `${old}, which led, fell silent: ${record.node} heard nothing from it. It stood still, ended or was cut off.`;
      const reason = record.data["reason"];
      const why = typeof reason === "string" && reason !== "" ? reason : eventText(entry, find);
      const to = record.kind === "stopped" ? "stopped" : `went to ${placeOf(record.after)}`;
      return `${record.node}, which led, ${to}: ${why}.`;
    }
  }
}

function describeStep(entry: LogEntry, causes: Causes, find: FindTransition): string {
  const { record } = entry;
  const text = eventText(entry, find);
  const { replies } = record.data;
  const from = Array.isArray(replies) && replies.length > 0 ? ` (answers: ${(replies as string[]).join(", ")})` : "";
  const cause = causes.causeOf(entry);
  const by = cause?.how === "message" && from === "" ? `, sent by ${cause.entry.record.node}` : "";
  const to = record.kind === "stopped" ? "stopped" : placeOf(record.after);
  return `${record.node}: ${placeOf(record.before)} → ${to}, as ${text}${from}${by}.`;
}

function eventText({ record }: LogEntry, find: FindTransition): string {
  const transition = find(record.machine, record.transitions[0] ?? "");
  const label = transition?.label ?? record.event;
  return reasonFor(placeOf(record.before), label, transition?.guard ?? "") ?? `the event "${label}" had occurred`;
}
