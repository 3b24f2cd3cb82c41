/** Finds the episodes of one ensemble's peers: elections, returns to the leader, and changes of members. */
import { nodeOf } from "#protocol/identifiers";
import { grouped } from "../chart/boxes.ts";
import { groupOf, isAbdication, isElection, isMove, placeOf, viewsOf } from "../history/active-state.ts";
import { membersStageOf } from "../history/milestones.ts";
import { causeOfEnd } from "../cluster/leadership-end.ts";
import type { LogEntry, StreamEntry } from "../history/stream.ts";
import { type Episode, type Run, runsOf, textsIn, tookText } from "./episode.ts";

/** Nodes publish in batches, so the steps of voters can arrive this long after the winner's. */
const maxLateMs = 1000;
/** Nothing that lies further before the winner's first move belongs to an election. */
const maxCauseMs = 30_000;
/** A follower that finds its leader again sooner has only probed. */
const minAbsenceMs = 1000;

const from = ({ record }: LogEntry): string => placeOf(record.before);
const to = ({ record }: LogEntry): string => placeOf(record.after);
const epochOf = ({ record }: LogEntry): number => Number(record.context["epoch"]);

/** @param notes the commands of the page's controls, and the faults. */
export function peerEpisodes(entries: readonly LogEntry[], notes: readonly StreamEntry[]): Episode[] {
  const moves = entries.filter(({ record }) => record.kind === "step" && isMove(record));
  const untold = new Map<string, readonly LogEntry[]>(grouped(moves, ({ record }) => record.actor));
  const episodes: Episode[] = [];
  let since = 0;
  for (const end of moves.filter(({ record }) => isElection(record))) {
    const [start = end] = wayTo(untold.get(end.record.actor) ?? [], end);
    const steps = [...untold].flatMap(([actor, own]) => {
      const last = actor === end.record.actor ? end : lastStepIn(own, start, end);
      if (last === undefined) return [];
      const way = wayTo(own, last);
      episodes.push(...returnsIn(own.slice(0, own.indexOf(way[0] ?? last))));
      untold.set(actor, own.slice(own.indexOf(last) + 1));
      return way;
    });
    const old = formerLeaderOf(start, moves);
    episodes.push(electionOf({ start, end, steps }, old, causeOfEnd(old, end, moves, notes, since)?.fate));
    since = end.serial;
  }
  return [...episodes, ...[...untold.values()].flatMap(returnsIn), ...memberChangesIn(entries)];
}

/** Returns a peer's moves up to `last`, since it last followed, led or started. */
function wayTo(own: readonly LogEntry[], last: LogEntry): LogEntry[] {
  const earlier = own.slice(0, own.indexOf(last) + 1).filter(({ record }) => record.boot === last.record.boot);
  return earlier.slice(
    Math.max(
      0,
      earlier.findLastIndex((one) => ["following", "leading", "setup"].includes(from(one))),
    ),
  );
}

/** Returns the last move that a peer other than the winner has made in an election. */
function lastStepIn(own: readonly LogEntry[], start: LogEntry, end: LogEntry): LogEntry | undefined {
  const near = own.filter(
    (one) => one.time > start.time - maxCauseMs && one.time <= end.time + maxLateMs && epochOf(one) <= epochOf(end),
  );
  const arrival = near.find((one) => to(one) === "following" && epochOf(one) === epochOf(end));
  const last = near.at(-1);
  return arrival ?? (last === undefined || ["following", "leading"].includes(to(last)) ? undefined : last);
}

/** Returns the node that led when a candidate made its first move, or an empty text. */
function formerLeaderOf(start: LogEntry, moves: readonly LogEntry[]): string {
  const { node, actor, boot, n, context } = start.record;
  if (from(start) !== "following") return from(start) === "leading" ? node : "";
  const fact = Object(context["fact"]) as { readonly leader?: unknown; readonly epoch?: unknown };
  const arrival = moves.findLast(({ record }) => record.actor === actor && record.boot === boot && record.n < n);
  // Until the first heartbeat of a new leader, a follower's fact names the leader before that one.
  const isOutdated = arrival !== undefined && epochOf(arrival) > Number(fact.epoch);
  const [leader = ""] = textsIn([isOutdated ? arrival.record.context["candidate"] : fact.leader]).map(nodeOf);
  return leader === node ? "" : leader;
}

function electionOf(run: Run, old: string, fate: string | undefined): Episode {
  const { end, steps } = run;
  const { node, actor } = end.record;
  const cause = old === "" ? "Nobody led" : `${old} ${fate ?? fateOf(old, steps)}`;
  const result = old === node ? "was elected again" : `${node} was elected`;
  return {
    kind: "election",
    end,
    steps,
    title: `${node} was elected to lead ${groupOf(actor)}`,
    sentence: `${cause}, and ${result} to lead ${groupOf(actor)} after a search of ${tookText(run)}.`,
    ...(old !== "" && { formerLeader: old }),
  };
}

function fateOf(old: string, steps: readonly LogEntry[]): string {
  const own = steps.find(({ record }) => record.node === old && isAbdication(record))?.record;
  if (own?.event === "stepDown" || steps.some(({ record }) => record.event === "handover")) return "stepped down";
  if (own === undefined) return steps.some(({ record }) => record.node === old) ? "no longer led" : "stopped answering";
  return own.event === "timeout" || own.event === "leaseLost" ? "lost its majority" : "stopped leading";
}

function returnsIn(own: readonly LogEntry[]): Episode[] {
  return runsOf(own, (one) => to(one) === "following").flatMap(({ steps: all, end }): Episode[] => {
    const steps = wayTo(all, end);
    const [start = end] = steps;
    const { node, actor, context } = end.record;
    const isNewMember = steps.some((one) => from(one) === "pending");
    if (isNewMember || (from(start) === "following" && end.time - start.time < minAbsenceMs)) return [];
    const [leader = "the leader"] = textsIn([context["leader"]]).map(nodeOf);
    const result = `follows ${leader} in ${groupOf(actor)}`;
    const cause = from(start) === "setup" ? "has started" : "is in contact again";
    return [{ kind: "return", end, steps, title: `${node} ${result}`, sentence: `${node} ${cause}, and ${result}.` }];
  });
}

function memberChangesIn(entries: readonly LogEntry[]): Episode[] {
  const isChanging = (paths: readonly string[]): boolean => membersStageOf(paths)?.endsWith(".stable") === false;
  const changing = entries.filter(
    ({ record }) => record.kind === "step" && (isChanging(record.before) || isChanging(record.after)),
  );
  return [...grouped(changing, ({ record }) => `${record.actor} ${record.boot}`).values()]
    .flatMap((own) => runsOf(own, ({ record }) => !isChanging(record.after)))
    .map(memberChangeOf);
}

function memberChangeOf(run: Run): Episode {
  const { start, end, steps } = run;
  const { node, actor, before } = end.record;
  const ensemble = groupOf(actor);
  const old = textsIn(viewsOf([start.record.context]).at(-1));
  const now = textsIn(viewsOf([end.record.context])[0]);
  const only = (some: string[], others: string[]): string =>
    some
      .filter((id) => !others.includes(id))
      .map(nodeOf)
      .join(", ");
  const added = only(now, old);
  const removed = only(old, now);
  const stage = membersStageOf(before) ?? "";
  const isDone = stage.endsWith(".leaving") || (stage.endsWith(".settling") && to(end) === "leading");
  const title = isDone ? `The members of ${ensemble} changed` : `A change of ${ensemble} was not finished`;
  const what = isDone
    ? `${changeText(added, removed)} ${ensemble} in`
    : `gave up changing the members of ${ensemble} after`;
  return { kind: "members", end, steps, title, sentence: `The leader ${node} ${what} ${tookText(run)}.` };
}

function changeText(added: string, removed: string): string {
  if (added === "") return removed === "" ? "finished a change of the members of" : `removed ${removed} from`;
  if (removed === "") return `added ${added} to`;
  return added === removed ? `replaced ${added}'s lost replica of` : `replaced ${removed} by ${added} as a member of`;
}
