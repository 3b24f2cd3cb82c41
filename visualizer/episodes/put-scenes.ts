/** Tells a put step by step: the request, the copies, each acknowledgement, and the response. No chart moves in it. */
import { listText } from "../cluster/faults.ts";
import { theClient } from "../cluster/traffic.ts";
import type { LogEntry } from "../history/stream.ts";
import { type Episode, spanText, textsIn } from "./episode.ts";
import { voterIn } from "./put-episode.ts";
import type { Scene, StepMessage } from "./scene.ts";
import { type Tally, tallyOf, viewsIn } from "./tally.ts";

interface Telling {
  readonly heading: string;
  readonly text: string;
  readonly messages: readonly StepMessage[];
}

export function putScenes({ steps, end }: Episode, put: NonNullable<Episode["put"]>): Scene[] {
  const views = viewsIn(end.record.context["views"]);
  const own = steps.filter(({ record }) => record.event !== "put");
  const tallyAt = (count: number): Tally | undefined =>
    tallyOf(views, own.slice(0, count).flatMap(voterIn), "stored it");
  const blank = { actors: [], compared: 0, fetched: 0 };
  const scenes: Scene[] = [{ ...blank, step: null, steps: [], messages: [], tally: tallyAt(0) }];
  const add = (step: LogEntry, { messages, ...caption }: Telling, count: number): void =>
    void scenes.push({ ...blank, step, steps: [step], messages, caption, tally: tallyAt(count) });
  const isReplicated = own.some(({ record }) => record.event === "replicate");
  for (const [at, step] of own.entries()) {
    const { event, node } = step.record;
    if (event === "request") add(step, request(node, isReplicated), at);
    else if (event === "replicate") add(step, copies(node, [...new Set(views.flat())], steps), at);
    else if (event === "response") add(step, response(step), at);
    else add(step, vote(step, tallyAt(at), tallyAt(at + 1)), at + 1);
  }
  if (own.length === 0 && put.op !== "get") add(end, search, 0);
  if (put.code !== "ok") add(end, failure(put), own.length);
  return scenes;
}

const search: Telling = {
  heading: "The client looks for a leader",
  text: "Only a leader takes writes, and it needs the votes of a majority. No leader reports this put.",
  messages: [],
};

function request(node: string, isLeader: boolean): Telling {
  return {
    heading: `The client asks ${node}`,
    text: isLeader
      ? `The client publishes its put on the subject of ${node}, the leader, which orders all writes.`
      : `The client looks for a leader that takes its put. Its last try goes to ${node}.`,
    messages: [{ from: [theClient], to: [node], kind: "put", channel: "client" }],
  };
}

function copies(leader: string, members: readonly string[], steps: readonly LogEntry[]): Telling {
  const to = members.filter((node) => node !== leader);
  if (to.length === 0)
    return { heading: `${leader} writes`, text: `${leader} is the only member, so it sends no copy.`, messages: [] };
  const reached = steps.flatMap((step) => [step.record.node, ...voterIn(step)]);
  const missed = to.filter((node) => !reached.includes(node));
  const loss =
    missed.length === 0 ? "" : ` ${listText(missed)} ${missed.length === 1 ? "has" : "have"} not received it.`;
  return {
    heading: `${leader} sends copies`,
    text: `${leader} sends a copy to each follower, and writes to its own disk meanwhile.${loss}`,
    messages: [{ from: [leader], to, kind: "copy", channel: "peer", missed }],
  };
}

function vote(step: LogEntry, before: Tally | undefined, after: Tally | undefined): Telling {
  const { node, event } = step.record;
  const [voter = ""] = voterIn(step);
  const count = `That is ${after?.voters.length} of ${after?.of}`;
  const verdict = before?.isMet
    ? `${count}, and the quorum did not need this one.`
    : `${count}: ${after?.isMet ? "a majority, so the write is safe" : "not enough yet"}.`;
  if (event === "fsync")
    return { heading: `${node} stores it`, text: `The leader's own disk has the key. ${verdict}`, messages: [] };
  return {
    heading: `${voter} acknowledges`,
    text: `${voter} has the copy on disk, and tells the leader. ${verdict}`,
    messages: [{ from: [voter], to: [node], kind: "stored", channel: "peer" }],
  };
}

function response({ record: { node, data } }: LogEntry): Telling {
  const [code = ""] = textsIn([data["code"]]);
  const refusal = code === "redirect" ? "that it does not serve as leader" : `with ${code}`;
  return {
    heading: `${node} responds`,
    text:
      code === "ok"
        ? `${node} confirms the put. Any two majorities share a node, so every later leader finds this key.`
        : `${node} responds ${refusal}.`,
    messages: [
      { from: [node], to: [theClient], kind: code === "ok" || code === "redirect" ? code : "error", channel: "reply" },
    ],
  };
}

function failure({ op, code, reason, tookMs }: NonNullable<Episode["put"]>): Telling {
  const effect =
    op === "get"
      ? "It takes no value that a majority has not confirmed."
      : code === "UNKNOWN_OUTCOME"
        ? "The write may still take effect."
        : "Nothing was written.";
  return {
    heading: `The client gets ${code}`,
    text: `The client gives up after ${spanText(tookMs)}: ${reason}. ${effect}`,
    messages: [],
  };
}
