/** What the nodes' picture shows: the displayed moment, or else the current scene of a replay. */
import { nodeOf } from "#protocol/identifiers";
import { grouped } from "../../chart/boxes.ts";
import { areConnected, isRunning, type NodeCondition } from "../../cluster/faults.ts";
import { theClient } from "../../cluster/traffic.ts";
import { circumstancesAt } from "../../episodes/circumstances.ts";
import { countText, type Episode, textsIn } from "../../episodes/episode.ts";
import type { Scene, StepMessage } from "../../episodes/scene.ts";
import { type Tally, tallyOf, viewsIn } from "../../episodes/tally.ts";
import { groupOf, placeOf } from "../../history/active-state.ts";
import { position, replayed, scene, scenes } from "../replay/replay.ts";
import { keyCounts } from "../state/key-counts.ts";
import { members, nodeNames } from "../state/members.ts";
import { hello, isCutOff, knowledge, marks, nodeCondition, phase } from "../state/model.ts";
import { actors as allActors, chosenEnsemble, leaders } from "../state/selection.ts";
import { steady } from "../widgets/memo.ts";

export interface CastNode {
  readonly name: string;
  readonly condition: NodeCondition;
  /** The top-level state of its actor, if that is known. */
  readonly state: string;
  /** How many keys it has, or in an exchange how many it has fetched. The text is empty if that is not known. */
  readonly keys: string;
  readonly isActing: boolean;
  readonly hasVoted: boolean;
}

/** The messages of one kind on one subject. */
export interface Flight {
  readonly from: readonly string[];
  readonly to: string;
  readonly kind: string;
  readonly subject: string;
  readonly isLost: boolean;
  /** Whether it leaves only after the step's incoming message has arrived. */
  readonly isAnswer: boolean;
}

interface Cast {
  readonly nodes: readonly CastNode[];
  /** How many nodes have no room. */
  readonly omitted: number;
  readonly flights: readonly Flight[];
  readonly tally?: Tally | undefined;
}

const maxNodes = 9;

export const cast = steady<Cast>(() =>
  replayed.value === null || scene.value === undefined ? liveCast() : sceneCast(replayed.value, scene.value),
);

/** Keeps the first names, and sorts them, so that a node has the same place in each picture. */
function seated(wanted: readonly string[], describe: (name: string) => CastNode): Pick<Cast, "nodes" | "omitted"> {
  const all = [...new Set(wanted)].filter((name) => name !== "" && name !== theClient);
  const names = all.slice(0, maxNodes).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  return { nodes: names.map(describe), omitted: all.length - names.length };
}

function liveCast(): Cast {
  if (isCutOff.value || phase.value !== "open") return { nodes: [], omitted: 0, flights: [] };
  const own = members.value.get(chosenEnsemble.value) ?? [];
  const leader = leaders.value.get(chosenEnsemble.value)?.node;
  const running = own.filter((node) => isRunning(nodeCondition(node)));
  const peers = allActors.value.filter((one) => one.machine === "peer" && groupOf(one.actor) === chosenEnsemble.value);
  const describe = (name: string): CastNode => {
    const place = placeOf(peers.find(({ node }) => node === name)?.at ?? []);
    const absence = own.includes(name) ? "" : "no replica";
    // A leader that is cut off may not yet know of its successor.
    const state = place === "leading" && name !== leader ? "deposed" : place || absence;
    const count = running.includes(name) ? keyCounts.value.get(chosenEnsemble.value)?.get(name) : undefined;
    const keys = count === undefined ? "" : countText(count, "key");
    return { name, condition: nodeCondition(name), state, keys, isActing: false, hasVoted: false };
  };
  const voters = knowledge.value.voters(chosenEnsemble.value);
  const tally = voters && tallyOf([own], voters, "can vote");
  return { ...seated([...own, ...nodeNames.value], describe), flights: [], tally };
}

function sceneCast(episode: Episode, { steps: acting, actors, messages, tally, fetched }: Scene): Cast {
  const { kind, steps, end, formerLeader } = episode;
  // The steps are in causal order, which is not always the order of their arrival.
  const serials = scenes.value
    .slice(1, Math.max(1, position.value) + 1)
    .flatMap((one) => one.steps.map(({ serial }) => serial));
  const then = circumstancesAt(marks.value, Math.max(...serials, 0));
  const isActive = (name: string): boolean => steps.some(({ record }) => record.node === name);
  const conditionOf = (name: string): NodeCondition => {
    const known = then.conditionOf(name);
    // The inspector learns of a crash by silence, which takes longer than the election.
    if (known === "live" && name === formerLeader && !isActive(name))
      return then.faults.dead.includes(name) ? "dead" : "gone";
    return known;
  };
  const leader = leaderIn(episode);
  const voting = viewsIn(end.record.context["views"]).flat();
  const describe = (name: string): CastNode => {
    const role = name === leader ? "leading" : kind === "put" && leader !== undefined ? "following" : "";
    return {
      name,
      condition: conditionOf(name),
      state: placeOf(actors.find(({ node }) => node === name)?.at ?? []) || role,
      keys: kind === "exchange" && name === end.record.node ? `+${countText(fetched, "key")}` : "",
      isActing: acting.some(({ record }) => record.node === name) && kind !== "put",
      hasVoted: tally?.voters.includes(name) === true,
    };
  };
  const present = nodeNames.value.filter((node) => then.conditionOf(node) !== "gone");
  const talking = scenes.value.flatMap((one) =>
    one.messages.flatMap(({ from, to, channel }) => (channel === "root" ? from : [...from, ...to])),
  );
  const shown = seated(
    [...steps.map(({ record }) => record.node), ...voting, ...talking, ...(kind === "put" ? [] : present)],
    describe,
  );
  const flights = messages.flatMap((message) =>
    recipientsOf(message, present, end.serial).map((to): Flight => {
      const { from, missed, channel } = message;
      const isBlocked = !isRunning(conditionOf(to)) || !areConnected(then.faults, from[0] ?? "", to);
      return {
        from: from.filter((name) => name !== to),
        to,
        kind: message.kind,
        subject: subjectOf(channel, to),
        isLost: missed?.includes(to) ?? (channel === "peer" && isBlocked),
        isAnswer: message.isAnswer === true,
      };
    }),
  );
  const alike = grouped(
    flights.filter(({ from }) => from.length > 0),
    ({ kind: what, to, isLost }) => `${what} ${to} ${isLost}`,
  );
  const merged = [...alike.values()].map((same) => ({ ...same[0], from: same.flatMap(({ from }) => from) }));
  return { ...shown, flights: merged, tally };
}

/** Returns the node that leads throughout an episode, if its steps name one. */
function leaderIn({ kind, steps, end }: Episode): string | undefined {
  if (kind === "put") return steps.find(({ record }) => ["replicate", "witnesses"].includes(record.event))?.record.node;
  return kind === "return" ? textsIn([end.record.context["leader"]]).map(nodeOf)[0] : undefined;
}

function recipientsOf({ channel, to }: StepMessage, everybody: readonly string[], serial: number): readonly string[] {
  if (channel !== "root") return channel === "gossip" ? everybody : to;
  const elections = marks.value.filter(({ kind, group }) => kind === "leader" && group === "root");
  if (elections.length === 0) return textsIn([leaders.value.get("root")?.node]);
  // The text of such a mark begins with the winner's name.
  return elections.findLast((mark) => mark.serial <= serial)?.text.split(" ", 1) ?? [];
}

/** The text is empty if the nodes use no NATS. */
export function subjectOf(channel: StepMessage["channel"], to: string): string {
  return hello.value.subjects?.[channel].replace("<node>", () => to) ?? "";
}
