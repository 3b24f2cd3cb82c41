/** Finds the episodes in a cluster's milestones, and chooses those that are worth listing. */
import { nodeOf } from "#protocol/identifiers";
import { grouped } from "../chart/boxes.ts";
import { groupOf, messageMachine, ownerOf, placeOf } from "../history/active-state.ts";
import type { LogEntry, TimelineMark } from "../history/stream.ts";
import { entryOf } from "../history/world.ts";
import { copiedKeys, countText, type Episode, type Run, runsOf, textsIn, tookText } from "./episode.ts";
import { peerEpisodes } from "./peer-episodes.ts";
import { putEpisodes } from "./put-episode.ts";

const maxListed = 30;
const maxListedRequests = 2;
/** Episodes of one kind within this interval usually share one cause, such as a killed node. */
export const sameCauseMs = 5000;

/**
 * Returns the finished episodes, newest first.
 * @param membersOf names the nodes of an ensemble, for a put that has reached none of them.
 */
export function findEpisodes(
  milestones: readonly LogEntry[],
  marks: readonly TimelineMark[],
  membersOf: (ensemble: string) => readonly string[] = () => [],
): Episode[] {
  const byMachine = grouped(milestones, ({ record }) => record.machine);
  const actorsOf = (machine: string): LogEntry[][] => [
    ...grouped(byMachine.get(machine) ?? [], ({ record }) => `${record.actor} ${record.boot}`).values(),
  ];
  const notes = marks.filter(({ kind }) => kind === "command" || kind === "faults").flatMap(entryOf);
  const ensembles = grouped(byMachine.get("peer") ?? [], ({ record }) => groupOf(record.actor));
  const ofManagers = actorsOf("manager").flatMap(managerEpisodes);
  const joinedBoots = new Set(ofManagers.filter(({ kind }) => kind === "join").map(({ end }) => end.record.boot));
  return [
    ...[...ensembles.values()].flatMap((own) => peerEpisodes(own, notes)),
    ...ofManagers,
    ...putEpisodes(byMachine.get(messageMachine) ?? [], marks, membersOf),
    ...actorsOf("exchange").flatMap((own) => exchangeEpisodes(own, joinedBoots)),
    ...actorsOf("request")
      .flatMap((own) => runsOf(own, isStop))
      .map(requestEpisode),
  ].sort((a, b) => b.end.serial - a.end.serial);
}

/**
 * One killed node can cause a thousand elections. So an episode of another ensemble than the chosen one is listed only
 * if no similar one is, and of the root ensemble only an election.
 */
export function worthListing(episodes: readonly Episode[], ensemble: string): Episode[] {
  const isNear = ({ kind, end }: Episode): boolean =>
    kind === "put" || ["", ensemble].includes(groupOf(end.record.actor));
  const listed = [
    ...episodes.filter((one) => one.kind !== "request" && isNear(one)).slice(0, maxListed),
    ...episodes.filter(({ kind }) => kind === "request").slice(0, maxListedRequests),
  ];
  for (const one of episodes) {
    if (isNear(one) || (groupOf(one.end.record.actor) === "root" && one.kind !== "election")) continue;
    if (!listed.some(({ kind, end }) => kind === one.kind && Math.abs(end.time - one.end.time) < sameCauseMs))
      listed.push(one);
  }
  return listed.sort((a, b) => b.end.serial - a.end.serial).slice(0, maxListed);
}

function isStop({ record }: LogEntry): boolean {
  return record.kind === "stopped";
}

function managerEpisodes(own: readonly LogEntry[]): Episode[] {
  const steps = own.filter(({ record }) => record.kind === "step" && placeOf(record.after) !== "stopped");
  // A removed node exits at once, so its last step may never be published.
  const hasEnded = (entry: LogEntry): boolean =>
    ["enabled", "removed"].includes(placeOf(entry.record.after)) ||
    (entry === steps.at(-1) && placeOf(entry.record.after) === "leaving");
  return runsOf(steps, hasEnded).flatMap((run): Episode[] => {
    const { node, before, after } = run.end.record;
    const from = placeOf(before);
    const to = placeOf(after);
    const told = (kind: Episode["kind"], title: string, sentence: string): Episode[] => [
      { kind, end: run.end, steps: run.steps, title: `${node} ${title}`, sentence: `${node} ${sentence}.` },
    ];
    if (from === "loading") return [];
    if (to === "removed")
      return told("leave", "left the cluster", "was told to leave, and the root ensemble removed it");
    if (to === "leaving")
      return told("leave", "was told to leave", "was told to leave, and began to give up its replicas");
    if (from === "leaving") return told("leave", "stays in the cluster", "stays, because its removal was cancelled");
    const result = from === "enabling" ? "created the cluster" : "joined the cluster";
    return told("join", result, `started without data, and ${result} in ${tookText(run)}`);
  });
}

/** An exchange that has copied nothing is routine, unless it is the first one after the loss of a disk. */
function exchangeEpisodes(own: readonly LogEntry[], joinedBoots: ReadonlySet<string>): Episode[] {
  const runs = runsOf(own, isStop);
  const firstComplete = runs.findIndex(({ end }) => placeOf(end.record.after) === "complete");
  return runs.flatMap((run, at): Episode[] => {
    const { end, steps } = run;
    const { node, boot, actor, context, after } = end.record;
    const pulled = copiedKeys(end);
    const isNew = at === firstComplete && joinedBoots.has(boot);
    // The peer of a node's second data directory is named like `n3#2`.
    const hadLostDisk = isNew && ownerOf(actor) !== node;
    if (steps.length < 2 || (pulled === 0 && !hadLostDisk)) return [];
    const sources = new Set(steps.flatMap(({ record }) => textsIn(record.context["peers"]).map(nodeOf)));
    const usualCause = context["sync"] === true ? "was elected" : isNew ? "is a new member" : "compared its data";
    const result = `copied ${countText(pulled, "key")} of ${groupOf(actor)}`;
    const ending = placeOf(after) === "complete" ? `in ${tookText(run)}` : "before the exchange broke off";
    const sentence = `${node} ${hadLostDisk ? "had lost its disk" : usualCause}, and ${result} from ${[...sources].join(" and ")} ${ending}.`;
    return [{ kind: "exchange", end, steps, title: `${node} ${result}`, sentence }];
  });
}

/** Explains why a request has asked more vnodes than a key has, or has awaited more replies than its quorum. */
function quorumNote({ record: { context } }: LogEntry): string {
  const { preferenceList: asked, replies, n, required, remaining, op } = context;
  if (Array.isArray(asked) && asked.length > Number(n))
    return ` The key was moving, so it asked ${asked.length} vnodes, and needed that quorum among both the old and the new owners.`;
  // A read also collects the replies that follow its quorum.
  if (op !== "get" && remaining === 0 && Array.isArray(replies) && replies.length > Number(required))
    return ` That took ${replies.length} replies, because not all of them counted.`;
  return "";
}

function requestEpisode(run: Run): Episode {
  const { end, steps } = run;
  const { node, context } = end.record;
  const [op = "request"] = textsIn([context["op"]]);
  const quorum = `its quorum of ${countText(Number(context["required"]), "reply", "replies")}`;
  const result = context["remaining"] === 0 ? `got ${quorum} in` : `missed ${quorum} after`;
  const sentence = `A client sent a ${op} to the ring, and ${node} ${result} ${tookText(run)}.${quorumNote(end)}`;
  return { kind: "request", end, steps, title: `${node} ran a ${op} on the ring`, sentence };
}
