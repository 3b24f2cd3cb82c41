/** Finds the fault or the command that has ended a leadership. No peer can know that, but the server has caused it. */
import type { NoteEntry } from "../history/stream.ts";
import { areConnected, faultless, type Faults, faultsText } from "./faults.ts";

export interface EndCause {
  /** The serial of its note. */
  readonly serial: number;
  readonly sentence: string;
  /** What was done to the leader itself, such as `was paused`. */
  readonly fate?: string;
}

/** The end of a leadership, as a peer has reported it. The times are those of the inspector. */
export interface Ending {
  readonly ensemble: string;
  readonly leader: string;
  /** See `LeaderChange.kind`. */
  readonly kind: string | undefined;
  /** The time of the election before. */
  readonly since: number;
  /** The leadership has ended between these two times. */
  readonly heardAt: number;
  readonly lostAt: number;
  members(): readonly string[];
}

/** A command that lies further before the last sign of the leader has not ended it. */
const maxCauseMs = 30_000;
/** No control causes these kinds of end. */
const explained = ["connection", "members", "fault", "unseen"];

/** @param all the commands of the controls and the changes of the faults, oldest first. */
export function causeOfEnd(ending: Ending, all: readonly NoteEntry[]): EndCause | undefined {
  const { ensemble, leader, kind = "", since, heardAt, lostAt } = ending;
  if (explained.includes(kind)) return undefined;
  const notes = all.filter(({ time }) => time <= lostAt);
  const done = notes.filter(
    ({ text, serial }) => !all.some((later) => later.serial > serial && later.text === `failed: ${text}`),
  );
  const byControls = ({ serial, text }: NoteEntry, fate: string): EndCause => ({
    serial,
    sentence: `${text}, by the controls of this page.`,
    fate,
  });
  const deeds = ["killed", "restarted", "wiped", `told to step down as leader of ${ensemble}`];
  const command = done.findLast(
    ({ text, time }) =>
      time > Math.max(since, heardAt - maxCauseMs) && deeds.some((did) => text === `${leader} was ${did}`),
  );
  const changes = kind === "handover" ? [] : notes.filter(({ faults }) => faults !== undefined);
  const inForce = changes.filter((_, at) => (changes[at + 1]?.time ?? Infinity) > heardAt);
  const harms = inForce.flatMap(({ serial, faults = faultless }) => {
    const harm = harmTo(leader, ending.members(), faults);
    return harm === undefined ? [] : [{ serial, harm }];
  });
  // Late or lost messages need not end a leadership, so any other cause comes before them.
  const certain = harms.find(({ harm }) => harm.delayMs + harm.dropPercent === 0);
  if (
    command !== undefined &&
    (certain === undefined || certain.serial > command.serial || certain.harm.dead.includes(leader))
  )
    return byControls(
      command,
      command.text.includes(" told ") ? "stepped down" : command.text.slice(leader.length + 1),
    );
  const first = certain ?? harms[0];
  if (first === undefined) return undefined;
  const { serial, harm } = first;
  const fate = harm.paused.includes(leader) ? "was paused" : harm.cuts.flat().includes(leader) ? "was cut off" : "";
  const control = done.findLast(({ text }) => text === `${leader} ${fate}`);
  if (control !== undefined) return byControls(control, fate);
  return { serial, sentence: `These faults were in force: ${faultsText(harm)}.`, ...(fate && { fate }) };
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
