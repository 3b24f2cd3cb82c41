/** Turns an episode into what its replay shows: one scene before it, and one for each beat. */
import { nodeOf } from "#protocol/identifiers";
import { grouped } from "../chart/boxes.ts";
import { receivedKind, sentBy, type SentMessage } from "../cluster/causes.ts";
import { listText } from "../cluster/faults.ts";
import { causalOrder } from "../cluster/sequence.ts";
import { placeOf } from "../history/active-state.ts";
import type { ActorNow, LogEntry } from "../history/stream.ts";
import { beatsOf } from "./beats.ts";
import { copiedKeys, type Episode, textsIn } from "./episode.ts";
import { getScenes } from "./get-episode.ts";
import { putScenes } from "./put-scenes.ts";
import { tallyAfter } from "./tally.ts";
import type { Scene, StepMessage } from "./scene.ts";

export function scenesOf(episode: Episode): Scene[] {
  const { kind, steps: records, formerLeader, put } = episode;
  if (put?.op === "get" && put.code === "ok") return getScenes(episode);
  if (put !== undefined) return putScenes(episode, put);
  // The nodes' clocks decide only where no message does, and within a millisecond the order of arrival.
  const ordered =
    kind === "election"
      ? (causalOrder(records.toSorted((a, b) => a.record.at - b.record.at || a.serial - b.serial)) as LogEntry[])
      : records;
  const actors = new Map<string, ActorNow>();
  for (const [actor, [{ record }]] of grouped(ordered, (entry) => entry.record.actor))
    actors.set(actor, {
      actor,
      machine: record.machine,
      node: record.node,
      at: record.before,
      context: {},
      lastMove: null,
      lastStep: null,
    });
  // A log does not tell when an actor has died, so its replay shows only the actor that moves.
  const opening = [...actors.values()].slice(0, kind === "log" ? 1 : undefined);
  // A killed leader takes no step, so it has a marker only in the opening scene.
  if (formerLeader !== undefined && opening[0] !== undefined && !opening.some(({ node }) => node === formerLeader))
    opening.push({ ...opening[0], actor: formerLeader, node: formerLeader, at: ["leading"] });
  const counts = { compared: 0, fetched: 0 };
  const scenes: Scene[] = [{ step: null, steps: [], actors: opening, messages: [], ...counts }];
  const taken = ordered.filter(({ record }) => record.kind === "step");
  for (const { steps, isRepeat } of beatsOf(episode, taken)) {
    const step = steps.at(-1)!;
    const at = ordered.indexOf(step);
    if (kind === "exchange") {
      counts.compared += steps.filter(isComparison).length;
      // An exchange traces its context as it was before the event, so the count appears with the next event.
      counts.fetched = copiedKeys(ordered.slice(at).find(({ record }) => record.event !== step.record.event) ?? step);
    }
    if (kind === "log") actors.clear();
    for (const { record } of steps) {
      const { actor, machine, node, after, context } = record;
      actors.set(actor, { actor, machine, node, at: after, context, lastMove: null, lastStep: null });
    }
    const isFolded = isRepeat && steps.length > 1;
    scenes.push({
      step,
      steps,
      actors: [...actors.values()].map((one) =>
        one.actor === step.record.actor ? { ...one, lastMove: step, lastStep: step } : one,
      ),
      messages: (isFolded ? [step] : steps).flatMap(messagesOf),
      tally: tallyAfter(ordered.slice(0, at + 1)),
      ...counts,
      ...(isFolded && { caption: captionOfRepeats(steps) }),
    });
  }
  return scenes;
}

function isComparison({ record: { before, event } }: LogEntry): boolean {
  return before[0] === "comparing.reading" && event === "pagesRead";
}

function captionOfRepeats(steps: readonly LogEntry[]): NonNullable<Scene["caption"]> {
  const nodes = [...new Set(steps.map(({ record }) => record.node))].sort();
  const states = [...new Set(steps.map(({ record }) => placeOf(record.after)))];
  return {
    heading: `${listText(nodes)} ${nodes.length === 1 ? "repeats" : "repeat"} ${steps.length} steps`,
    text: `These steps lead through ${listText(states)} again, for the same reasons.`,
  };
}

/** Returns the messages that a node's step has received and sent. */
function messagesOf(step: LogEntry): StepMessage[] {
  const { node, data, transitions } = step.record;
  const nodesOf = (peers: readonly string[]): string[] => [...new Set(peers.map(nodeOf))];
  // An eventless transition repeats the event of the step before it.
  const senders = transitions[0]?.includes("||") === true ? [] : textsIn(data["replies"] ?? [data["from"]]);
  const received: StepMessage = {
    channel: "peer",
    from: nodesOf(senders),
    to: [node],
    kind: "replies" in data ? "reply" : receivedKind(step.record),
    missed: [],
  };
  const sent = [...grouped([...sentBy(step), ...impliedBy(step)], ({ kind }) => kind)].map(
    ([kind, all]): StepMessage => ({
      channel: kind === "join" ? "root" : all[0].to === "" ? "gossip" : "peer",
      from: [node],
      to: nodesOf(all.map(({ to }) => to)),
      kind,
      isAnswer: senders.length > 0,
    }),
  );
  return senders.length > 0 ? [received, ...sent] : sent;
}

/** Requests and managers do not list what they send, but their records name the recipients. */
function impliedBy({ record: { machine, effects, after, data, context } }: LogEntry): Omit<SentMessage, "req">[] {
  const { preferenceList, op } = context;
  if (machine === "request" && after[0] === "execute" && Array.isArray(preferenceList) && typeof op === "string")
    return textsIn(preferenceList.map((one) => (Object(one) as { readonly node?: unknown }).node)).map((to) => ({
      to,
      kind: op,
    }));
  if (machine !== "manager") return [];
  if (effects.includes("askRoot")) return [{ to: "root", kind: "join" }];
  return effects.includes("askCluster") ? textsIn([data["target"]]).map((to) => ({ to, kind: "which cluster?" })) : [];
}
