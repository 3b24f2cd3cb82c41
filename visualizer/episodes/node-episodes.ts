/** Makes episodes of the steps of managers, exchanges and the ring's requests, as those steps arrive. */
import { nodeOf } from "#protocol/identifiers";
import { groupOf, ownerOf, placeOf } from "../history/active-state.ts";
import type { LogEntry } from "../history/stream.ts";
import { copiedKeys, countText, type Episode, type KeptEpisode, type Run, textsIn, tookText } from "./episode.ts";
import { type OpenRun, OpenRuns } from "./open-runs.ts";

export class NodeEpisodes {
  readonly runs = new OpenRuns();
  /** For each node that has started without data: that boot, and the replicas that it has copied since. */
  readonly #newNodes = new Map<string, { readonly boot: string; readonly copied: Set<string> }>();

  /** Takes a milestone. @returns the episode that it ends. */
  take(entry: LogEntry): KeptEpisode | undefined {
    const { machine, actor, kind } = entry.record;
    if (machine === "manager") return this.#takeManager(entry);
    if (machine !== "exchange" && machine !== "request") return undefined;
    const run = this.runs.add(entry);
    if (kind !== "stopped") return undefined;
    this.runs.close(actor);
    return machine === "request" ? requestEpisode(run) : exchangeEpisode(run, this.#isFirstCopy(entry));
  }

  #takeManager(entry: LogEntry): KeptEpisode | undefined {
    const { node, boot, actor, kind, before, after } = entry.record;
    const from = placeOf(before);
    const to = placeOf(after);
    if (kind !== "step" || to === "stopped") return undefined;
    const isOutside = !["loading", "enabled", "leaving", "removed"].includes(from);
    if (isOutside && this.#newNodes.get(node)?.boot !== boot) this.#newNodes.set(node, { boot, copied: new Set() });
    const run = this.runs.add(entry);
    const steps = [...run.steps];
    const told = (what: Episode["kind"], title: string, sentence: string): KeptEpisode => ({
      ...{ id: run.start.serial, kind: what, end: entry, steps },
      ...{ title: `${node} ${title}`, sentence: `${node} ${sentence}.` },
    });
    // A removed node exits at once, so its last step may never be published.
    if (to === "leaving" && from !== "loading")
      return told("leave", "was told to leave", "was told to leave, and began to give up its replicas");
    if (to !== "enabled" && to !== "removed") return undefined;
    this.runs.close(actor);
    if (from === "loading") return undefined;
    if (to === "removed") return { ...told("leave", "", ""), ...removalOf(node) };
    if (from === "leaving") return told("leave", "stays in the cluster", "stays, because its removal was cancelled");
    const result = from === "enabling" ? "created the cluster" : "joined the cluster";
    return isOutside ? told("join", result, `started without data, and ${result} in ${tookText(run)}`) : undefined;
  }

  #isFirstCopy({ record: { node, boot, actor, after } }: LogEntry): boolean {
    const fresh = this.#newNodes.get(node);
    if (fresh?.boot !== boot || fresh.copied.has(actor) || placeOf(after) !== "complete") return false;
    fresh.copied.add(actor);
    return true;
  }
}

export function removalOf(node: string): Pick<Episode, "title" | "sentence"> {
  return {
    title: `${node} left the cluster`,
    sentence: `${node} was told to leave, and the root ensemble removed it.`,
  };
}

/** An exchange that has copied nothing is routine, unless it is the first one after the loss of a disk. */
function exchangeEpisode(run: OpenRun, isNew: boolean): KeptEpisode | undefined {
  const { end, steps, omitted } = run;
  const { node, actor, context, after } = end.record;
  const pulled = copiedKeys(end);
  // The peer of a node's second data directory is named like `n3#2`.
  const hadLostDisk = isNew && ownerOf(actor) !== node;
  if (steps.length < 2 || (pulled === 0 && !hadLostDisk)) return undefined;
  const sources = new Set(steps.flatMap(({ record }) => textsIn(record.context["peers"]).map(nodeOf)));
  const usualCause = context["sync"] === true ? "was elected" : isNew ? "is a new member" : "compared its data";
  const result = `copied ${countText(pulled, "key")} of ${groupOf(actor)}`;
  const ending = placeOf(after) === "complete" ? `in ${tookText(run)}` : "before the exchange broke off";
  const cut = omitted === 0 ? "" : ` The replay leaves out ${countText(omitted, "step")} in the middle.`;
  const sentence = `${node} ${hadLostDisk ? "had lost its disk" : usualCause}, and ${result} from ${[...sources].join(" and ")} ${ending}.${cut}`;
  return { id: end.serial, kind: "exchange", end, steps, title: `${node} ${result}`, sentence };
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

function requestEpisode(run: Run): KeptEpisode {
  const { end, steps } = run;
  const { node, context } = end.record;
  const [op = "request"] = textsIn([context["op"]]);
  const quorum = `its quorum of ${countText(Number(context["required"]), "reply", "replies")}`;
  const result = context["remaining"] === 0 ? `got ${quorum} in` : `missed ${quorum} after`;
  const sentence = `A client sent a ${op} to the ring, and ${node} ${result} ${tookText(run)}.${quorumNote(end)}`;
  return { id: end.serial, kind: "request", end, steps, title: `${node} ran a ${op} on the ring`, sentence };
}
