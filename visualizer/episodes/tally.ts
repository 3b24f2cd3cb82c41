/** Counts the votes of a quorum round, as far as a replay has come. */
import { nodeOf } from "#protocol/identifiers";
import { sentBy } from "../cluster/causes.ts";
import { placeOf } from "../history/active-state.ts";
import type { LogEntry } from "../history/stream.ts";
import { textsIn } from "./episode.ts";

export interface Tally {
  /** The node of each vote. */
  readonly voters: readonly string[];
  readonly of: number;
  readonly needed: number;
  readonly isMet: boolean;
  /** What the voters did, as it reads after "2 of 3". */
  readonly what: string;
}

/** The nodes whose votes count. During a change of members there are two views, and each needs a majority. */
export type NodeViews = readonly (readonly string[])[];

export function viewsIn(traced: unknown): NodeViews {
  return Array.isArray(traced) ? traced.map((view) => textsIn(view).map(nodeOf)) : [];
}

/** The numbers are those of the first view that lacks a majority, or else those of the newest. */
export function tallyOf(views: NodeViews, votes: Iterable<string>, what: string): Tally | undefined {
  const distinct = [...new Set(votes)];
  const tallies = views
    .filter((view) => view.length > 0)
    .map((view): Tally => {
      const voters = distinct.filter((node) => view.includes(node));
      const needed = (view.length >> 1) + 1;
      return { voters, of: view.length, needed, isMet: voters.length >= needed, what };
    });
  return tallies.find(({ isMet }) => !isMet) ?? tallies[0];
}

/** The rounds of an election, by the state that waits for them. */
const rounds = [
  { state: "prepare", question: "prepare", vote: "promise", what: "voted for" },
  { state: "prelead", question: "newEpoch", vote: "ok", what: "accepted" },
];

/** Returns the tally of the round in which the last of these steps takes part. */
export function tallyAfter(steps: readonly LogEntry[]): Tally | undefined {
  const step = steps.at(-1);
  if (step?.record.machine === "request") return ringTally(step);
  if (step?.record.machine !== "peer") return undefined;
  const { node, event, data, before, context } = step.record;
  const views = viewsIn(context["views"]);
  if (event === "quorumMet" && "replies" in data) {
    const round = rounds.find(({ state }) => state === placeOf(before));
    return tallyOf(views, [node, ...textsIn(data["replies"]).map(nodeOf)], `${round?.what ?? "answered"} ${node}`);
  }
  for (const { question, vote, what } of rounds) {
    const sent = sentBy(step).find(({ kind }) => kind === question || (kind === vote && event === question));
    if (sent === undefined) continue;
    const candidate = sent.kind === vote ? nodeOf(sent.to) : node;
    const voting = steps.filter((one) =>
      sentBy(one).some(({ kind, to, req }) => kind === vote && req === sent.req && nodeOf(to) === candidate),
    );
    return tallyOf(views, [candidate, ...voting.map(({ record }) => record.node)], `${what} ${candidate}`);
  }
  return undefined;
}

function ringTally({ record: { context } }: LogEntry): Tally | undefined {
  const { preferenceList: asked, replies, required, remaining } = context;
  if (!Array.isArray(asked) || asked.length === 0 || !Array.isArray(replies)) return undefined;
  const field = (one: unknown, name: string): unknown => (Object(one) as Record<string, unknown>)[name];
  const replied = replies.filter((reply) => field(reply, "kind") !== "error");
  const voters = textsIn(replied.map((one) => field(one, "node")));
  return { voters, of: asked.length, needed: Number(required), isMet: remaining === 0, what: "replied" };
}
