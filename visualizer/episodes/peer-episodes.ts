/** Makes episodes of the steps of peers as they arrive: elections, returns to the leader, and changes of members. */
import { type LeaderChange, lossBy } from "#protocol/consensus/leader-change";
import { nodeOf } from "#protocol/identifiers";
import { groupOf, isElection, isMove, placeOf, viewsOf } from "../history/active-state.ts";
import { membersStageOf } from "../history/milestones.ts";
import type { ActorNow, LogEntry } from "../history/stream.ts";
import type { Elections, Report } from "./elections.ts";
import { beginsWay, type KeptEpisode, type Run, textsIn, tookText } from "./episode.ts";
import type { EpisodeStore } from "./episode-store.ts";
import { OpenRuns } from "./open-runs.ts";

/** Nodes publish in batches, so the steps of voters can arrive this long before or after the winner's. */
const maxLateMs = 1000;
/** Nothing that lies further before the winner's first move belongs to an election. */
const maxCauseMs = 30_000;
/** A follower that finds its leader again sooner has only probed. */
const minAbsenceMs = 1000;

const from = ({ record }: LogEntry): string => placeOf(record.before);
const to = ({ record }: LogEntry): string => placeOf(record.after);
const epochOf = ({ record }: LogEntry): number => Number(record.context["epoch"] ?? 0);

/** The last steps of an ensemble's peers that a later step can still belong to. */
interface Recent {
  /** The id of its last election's episode. */
  election?: number;
  /** Each peer's last way that has ended in `following`, or an empty one. */
  readonly arrivals: Map<string, readonly LogEntry[]>;
}

export class PeerEpisodes {
  /** Each peer's moves since it last followed, led or started, as far as no episode has them. */
  readonly #ways = new OpenRuns();
  readonly #memberChanges = new OpenRuns();
  readonly #recent = new Map<string, Recent>();
  /** The leader that a peer has lost in a step. */
  readonly #lost = new WeakMap<LogEntry, string>();
  readonly #episodes: EpisodeStore;
  readonly #elections: Elections;

  constructor(episodes: EpisodeStore, elections: Elections) {
    this.#episodes = episodes;
    this.#elections = elections;
  }

  /** Ends the runs of a node whose trace has a hole, or those of all nodes. */
  forget(node?: string): void {
    this.#ways.forget(node);
    this.#memberChanges.forget(node);
    if (node === undefined) this.#recent.clear();
  }

  /** Takes a milestone. @param before its peer until then. */
  take(entry: LogEntry, before: ActorNow | undefined): void {
    const { actor, node, kind } = entry.record;
    if (kind !== "step") return void this.#ways.close(actor);
    this.#takeMemberChange(entry);
    if (!isMove(entry.record)) return undefined;
    const recent: Recent = this.#recent.get(groupOf(actor)) ?? { arrivals: new Map() };
    this.#recent.set(groupOf(actor), recent);
    if (!recent.arrivals.has(actor)) recent.arrivals.set(actor, []);
    const [followed = ""] = textsIn([before?.context["leader"]]).map(nodeOf);
    if (from(entry) === "leading") this.#lost.set(entry, node);
    else if (from(entry) === "following" && followed !== "") this.#lost.set(entry, followed);
    const last = this.#ways.stepsOf(actor).at(-1);
    if (beginsWay(entry) || (last !== undefined && to(last) !== from(entry))) this.#ways.close(actor);
    this.#ways.add(entry);
    if (isElection(entry.record)) return this.#takeElection(entry, recent);
    const election = this.#episodes.get(recent.election);
    if (election !== undefined && isLateStep(entry, election)) return this.#addSteps(election, this.#ways.close(actor));
    if (to(entry) !== "following") return undefined;
    const way = this.#ways.close(actor);
    recent.arrivals.set(actor, way);
    const episode = returnOf(way, entry);
    return episode && this.#episodes.keep(episode);
  }

  #takeElection(end: LogEntry, recent: Recent): void {
    const own = this.#ways.close(end.record.actor);
    const since = (own[0] ?? end).time - maxCauseMs;
    const others = [...recent.arrivals].flatMap(([actor, arrival]) => {
      const arrived = arrival.at(-1);
      if (arrived !== undefined && epochOf(arrived) === epochOf(end) && isNear(arrived, end)) {
        this.#episodes.drop(arrived.serial);
        recent.arrivals.set(actor, []);
        return arrival;
      }
      const last = this.#ways.stepsOf(actor).at(-1);
      return last !== undefined && last.time > since && epochOf(last) <= epochOf(end) ? this.#ways.close(actor) : [];
    });
    const title = `${end.record.node} was elected to lead ${groupOf(end.record.actor)}`;
    recent.election = end.serial;
    this.#addSteps({ id: end.serial, kind: "election", end, steps: [], title, sentence: "" }, [...own, ...others]);
  }

  #addSteps(episode: KeptEpisode, steps: readonly LogEntry[]): void {
    this.#episodes.keep({ ...episode, steps: [...episode.steps, ...steps] });
    this.#elections.trace(
      episode.end,
      steps.flatMap((step) => this.#reportOf(step, episode.end) ?? []),
    );
  }

  /** A peer's own step stands in for its report, which comes up to a second later, and which some recordings lack. */
  #reportOf(step: LogEntry, end: LogEntry): Report | undefined {
    const previous = from(step) === "setup" ? "" : this.#lost.get(step);
    if (previous === undefined) return undefined;
    const { node, at, event, data, actor } = step.record;
    const offsetMs = step.time - at;
    const loss = { ...lossBy({ type: event, reason: data["reason"] }, previous === node), lostAtMs: at };
    const change: LeaderChange = {
      ...{ ensemble: groupOf(actor), leader: end.record.node, epoch: epochOf(end), previous, seenBy: node },
      electedAtMs: node === end.record.node ? end.record.at : end.time - offsetMs,
      ...(previous === "" ? { cause: "", lostAtMs: null } : loss),
    };
    return { change, offsetMs };
  }

  #takeMemberChange(entry: LogEntry): void {
    const { actor, before, after } = entry.record;
    const isChanging = (paths: readonly string[]): boolean => membersStageOf(paths)?.endsWith(".stable") === false;
    if (!isChanging(before) && !isChanging(after)) return;
    const run = this.#memberChanges.add(entry);
    if (isChanging(after)) return;
    this.#memberChanges.close(actor);
    this.#episodes.keep(memberChangeOf(run));
  }
}

/** A vote for the winner belongs to its election however late it is heard of. */
function isNear(step: LogEntry, end: LogEntry): boolean {
  return Math.abs(step.time - end.time) <= maxLateMs || (from(step) === "prefollow" && to(step) === "following");
}

/** Whether a step of a peer that does not follow the winner yet belongs to an election that has ended. */
function isLateStep(step: LogEntry, { end, steps }: KeptEpisode): boolean {
  const hasArrived = (one: LogEntry): boolean =>
    one.record.actor === step.record.actor && epochOf(one) === epochOf(end) && (one === end || to(one) === "following");
  return epochOf(step) <= epochOf(end) && isNear(step, end) && !steps.some(hasArrived);
}

function returnOf(steps: readonly LogEntry[], end: LogEntry): KeptEpisode | undefined {
  const [start = end] = steps;
  const { node, actor, context } = end.record;
  const isNewMember = steps.some((one) => from(one) === "pending");
  const hasOnlyProbed = from(start) === "following" && end.time - start.time < minAbsenceMs;
  if (isNewMember || hasOnlyProbed || from(end) === "prefollow") return undefined;
  const [leader = "the leader"] = textsIn([context["leader"]]).map(nodeOf);
  const result = `follows ${leader} in ${groupOf(actor)}`;
  const cause = from(start) === "setup" ? "has started" : "is in contact again";
  return {
    id: end.serial,
    kind: "return",
    end,
    steps,
    title: `${node} ${result}`,
    sentence: `${node} ${cause}, and ${result}.`,
  };
}

function memberChangeOf(run: Run): KeptEpisode {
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
  return {
    id: end.serial,
    kind: "members",
    end,
    steps,
    title,
    sentence: `The leader ${node} ${what} ${tookText(run)}.`,
  };
}

function changeText(added: string, removed: string): string {
  if (added === "") return removed === "" ? "finished a change of the members of" : `removed ${removed} from`;
  if (removed === "") return `added ${added} to`;
  return added === removed ? `replaced ${added}'s lost replica of` : `replaced ${removed} by ${added} as a member of`;
}
