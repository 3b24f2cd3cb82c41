/** Finds the fault or the command that has ended a leadership. Episodes and the tab "Why" both name it. */
import { groupOf, isMove, placeOf } from "../history/active-state.ts";
import type { LogEntry, NoteEntry, StreamEntry } from "../history/stream.ts";
import { viewsIn } from "../episodes/tally.ts";
import { areConnected, faultless, type Faults, faultsText } from "./faults.ts";

export interface EndCause {
  readonly note: NoteEntry;
  readonly sentence: string;
  /** What was done to the leader itself, such as `was paused`. */
  readonly fate?: string;
}

/** A command that lies further before the first sign of the end has not caused it. */
const maxCauseMs = 30_000;

/**
 * @param moves the moves of peers since the previous election of the ensemble, in the order of their arrival.
 * @param entries has all notes that are known, also those from before the previous election.
 * @param since the serial of the previous election.
 */
export function causeOfEnd(
  old: string,
  election: LogEntry,
  moves: readonly StreamEntry[],
  entries: readonly StreamEntry[],
  since: number,
): EndCause | undefined {
  const group = groupOf(election.record.actor);
  const notes = entries.filter((one): one is NoteEntry => one.what === "note" && one.serial < election.serial);
  const departures = lastDepartures(moves, group, since, election.serial);
  const own = departures.find(({ record }) => record.node === old && placeOf(record.before) === "leading");
  const last = own ?? departures.at(-1) ?? election;
  const done = notes.filter(
    ({ kind, text, serial }) =>
      kind === "command" && !notes.some((later) => later.serial > serial && later.text === `failed: ${text}`),
  );
  const byControls = (note: NoteEntry, fate: string): EndCause => ({
    note,
    sentence: `${note.text}, by the controls of this page.`,
    fate,
  });
  // These commands end a leadership for good, unless it has ended before them.
  const ending = done.findLast(
    ({ text, serial, time }) =>
      serial > since &&
      serial < last.serial &&
      time > last.time - maxCauseMs &&
      ["killed", "restarted", "wiped", `told to step down as leader of ${group}`].some(
        (did) => text === `${old} was ${did}`,
      ),
  );
  if (ending !== undefined)
    return byControls(ending, ending.text.includes(" told ") ? "stepped down" : ending.text.slice(old.length + 1));
  if (own?.record.event === "stepDown") return undefined;
  const members = viewsIn(last.record.context["views"])[0] ?? [];
  // Any other fault counts only if it was in force when a member gave up the leadership for good.
  for (const { serial } of departures.filter((one) => one.serial <= last.serial).reverse()) {
    const note = notes.findLast((one) => one.faults !== undefined && one.serial < serial);
    const harm = note?.faults && harmTo(old, members, note.faults);
    if (note === undefined || harm === undefined) continue;
    const fate = harm.paused.includes(old) ? "was paused" : harm.cuts.flat().includes(old) ? "was cut off" : "";
    const command = done.findLast((one) => one.serial < serial && one.text === `${old} ${fate}`);
    if (command !== undefined) return byControls(command, fate);
    return { note, sentence: `These faults were in force: ${faultsText(harm)}.`, ...(fate && { fate }) };
  }
  return undefined;
}

/** Returns each member's last move out of `following` or `leading`, oldest first. */
function lastDepartures(moves: readonly StreamEntry[], group: string, from: number, to: number): LogEntry[] {
  const byNode = new Map<string, LogEntry>();
  for (const entry of moves) {
    if (entry.what !== "record" || entry.serial <= from || entry.serial >= to) continue;
    const { record } = entry;
    if (record.machine !== "peer" || !isMove(record) || groupOf(record.actor) !== group) continue;
    if (["following", "leading"].includes(placeOf(record.before))) byNode.set(record.node, entry);
  }
  return [...byNode.values()].sort((a, b) => a.serial - b.serial);
}

/** Returns the faults that keep a leader from its majority, or else those that may. */
function harmTo(old: string, members: readonly string[], faults: Faults): Faults | undefined {
  const { dead, paused, cuts, delayMs, dropPercent } = faults;
  const among = (nodes: readonly string[]): string[] => nodes.filter((node) => node === old || members.includes(node));
  if (paused.includes(old)) return { ...faultless, paused: [old] };
  if (dead.includes(old)) return { ...faultless, dead: [old] };
  const reached = members.filter((node) => ![...dead, ...paused].includes(node) && areConnected(faults, old, node));
  if (members.length > 0 && 2 * reached.length <= members.length)
    return {
      ...faultless,
      dead: among(dead),
      paused: among(paused),
      cuts: cuts.map(among).filter(({ length }) => length > 0),
    };
  return delayMs + dropPercent > 0 ? { ...faultless, delayMs, dropPercent } : undefined;
}
