/** Makes an episode of each put and get of the page's buttons, from the messages that the nodes have traced for it. */
import { nodeOf } from "#protocol/identifiers";
import { areConnected, faultsText, isRunning, listText } from "../cluster/faults.ts";
import type { LogEntry, PutOutcome, TimelineMark } from "../history/stream.ts";
import { type Circumstances, circumstancesAt } from "./circumstances.ts";
import { type KeptEpisode, spanText, textsIn } from "./episode.ts";
import { getSentence, stepsOfGet } from "./get-episode.ts";
import { tallyOf, viewsIn } from "./tally.ts";

/** @returns undefined until the trace has the call's messages. */
export function putEpisode(
  mark: TimelineMark,
  messages: readonly LogEntry[],
  marks: readonly TimelineMark[],
  membersOf: (ensemble: string) => readonly string[],
): KeptEpisode | undefined {
  const { put, serial: id } = mark;
  if (put === undefined) return undefined;
  const own = messages.filter(({ record }) => record.data["followed"] === put.key);
  const isGet = put.op === "get";
  const steps = !isGet ? lastAttempt(own) : put.code === "ok" ? stepsOfGet(own) : [];
  const round = steps.find(({ record }) => record.event === (isGet ? "witnesses" : "replicate"));
  const views = round === undefined ? [membersOf(put.ensemble)] : viewsIn(round.record.data["views"]);
  const told = (title: string, sentence: string, reason = ""): KeptEpisode => ({
    ...{ id, kind: "put", end: outcomeEntry(mark, put, views), steps },
    ...{ title, sentence, put: { ...put, reason } },
  });
  if (put.code !== "ok") {
    const reason = failureReason(put, views[0] ?? [], round?.record.node, circumstancesAt(marks, mark.serial));
    const title = `A ${isGet ? "get from" : "put to"} ${put.ensemble} ${put.code === "UNKNOWN_OUTCOME" ? "was not confirmed" : "failed"}`;
    return told(title, `${title}: ${reason}.`, reason);
  }
  if (isGet) return round && told(`A get from ${put.ensemble}`, getSentence(put.ensemble, put.tookMs, steps));
  const response = steps.findIndex(({ record }) => record.event === "response" && record.data["code"] === "ok");
  const tally = tallyOf(views, steps.slice(0, response).flatMap(voterIn), "");
  if (response === -1 || round === undefined || tally === undefined) return undefined;
  const sentence = `A put to ${put.ensemble} was confirmed in ${spanText(put.tookMs)}, once ${tally.voters.length} of ${tally.of} had it on disk.`;
  return told(`A put to ${put.ensemble} reached its quorum`, sentence);
}

/** Returns the node whose vote a leader's record counts, if it counts one. */
export function voterIn({ record: { event, data } }: LogEntry): string[] {
  return event === "fsync" || event === "reply" ? textsIn([data["from"]]).map(nodeOf) : [];
}

/**
 * A client tries nodes until one leads. This returns the records of the attempt that was replicated, or else of the
 * last one, in that node's own order. The followers' receipts of their copies come last.
 */
function lastAttempt(all: readonly LogEntry[]): LogEntry[] {
  const last = (event: string): LogEntry | undefined => all.findLast(({ record }) => record.event === event);
  const anchor = (last("replicate") ?? last("request"))?.record;
  if (anchor === undefined) return [];
  const own = all.filter(
    ({ record }) => record.node === anchor.node && record.boot === anchor.boot && record.event !== "put",
  );
  const start = own.findLastIndex(({ record }) => record.event === "request" && record.n <= anchor.n);
  const copies = all.filter(({ record }) => record.event === "put" && record.data["req"] === anchor.data["req"]);
  // A message that was sent again is told once.
  const told = new Map<string, LogEntry>();
  for (const entry of [...own.slice(Math.max(0, start)), ...copies]) {
    const name = `${entry.record.node} ${entry.record.event} ${voterIn(entry).join()}`;
    if (!told.has(name)) told.set(name, entry);
  }
  return [...told.values()];
}

/** The page says that no majority was there only if the faults prove it. Otherwise it quotes the client's error. */
function failureReason(
  put: PutOutcome,
  members: readonly string[],
  leader: string | undefined,
  { faults, conditionOf }: Circumstances,
): string {
  const running = members.filter((node) => isRunning(conditionOf(node)));
  const hasMajority = (node: string): boolean =>
    2 * running.filter((other) => areConnected(faults, node, other)).length > members.length;
  if (members.length === 0 || (leader === undefined ? running : [leader]).some(hasMajority)) return put.message;
  const silent = members.filter((node) => conditionOf(node) === "gone").map((node) => `${node} is silent`);
  const causes = listText([faultsText(faults), ...silent].filter(Boolean));
  return `${causes}, so ${leader === undefined ? "no node has a" : `${leader} has no`} majority`;
}

/** Clients are not traced, and a put may reach no node. So the note of its outcome stands in for its last record. */
function outcomeEntry(
  { serial, time }: TimelineMark,
  put: PutOutcome,
  views: readonly (readonly string[])[],
): LogEntry {
  const record: LogEntry["record"] = {
    node: "",
    boot: "",
    n: serial,
    at: time,
    actor: `peer:${put.ensemble}/`,
    machine: "peer",
    kind: "step",
    event: put.code,
    data: {},
    transitions: [],
    before: [],
    after: [],
    effects: [],
    cause: "",
    context: { views },
  };
  return { what: "record", serial, time, record };
}
