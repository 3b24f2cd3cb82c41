/**
 * The chronicle of a cluster: its episodes, its elections with their causes, and the losses of its nodes. The server
 * writes it as the entries arrive, so it does not change when the log rolls over, and every page is told the same.
 */
import { faultless } from "../cluster/faults.ts";
import { Knowledge } from "../cluster/knowledge.ts";
import { leaderChangesPrefix, membersPrefix, messageMachine } from "../history/active-state.ts";
import { isMilestone } from "../history/milestones.ts";
import type { AskChronicle, LogEntry, StreamEntry, TimelineMark, WorldData } from "../history/stream.ts";
import type { InspectedState } from "../history/world.ts";
import type { ChronicleView, Election } from "./chronicle-view.ts";
import { Elections, type KeptElection } from "./elections.ts";
import { type KeptEpisode, textsIn, versionOf } from "./episode.ts";
import { EpisodeStore, maxListed, sameCauseMs } from "./episode-store.ts";
import { LastRuns, type ReplicaRuns } from "./last-runs.ts";
import { NodeEpisodes, removalOf } from "./node-episodes.ts";
import { type KeptLoss, NodeLosses } from "./node-losses.ts";
import { PeerEpisodes } from "./peer-episodes.ts";
import { putEpisode } from "./put-episode.ts";

/** A chronicle as a recording holds it. */
export interface ChronicleData {
  readonly episodes: readonly KeptEpisode[];
  readonly hasForgotten: boolean;
  readonly elections: readonly KeptElection[];
  readonly losses: readonly KeptLoss[];
  readonly runs: readonly (readonly [actor: string, runs: ReplicaRuns])[];
}

/** A node follows one put or get at a time, and its messages are few. */
const maxFollowed = 500;

export class Chronicle {
  readonly episodes = new EpisodeStore();
  readonly #elections = new Elections(this.episodes, (ensemble) => this.#membersOf(ensemble));
  readonly #peers = new PeerEpisodes(this.episodes, this.#elections);
  readonly #nodes = new NodeEpisodes();
  readonly #losses = new NodeLosses();
  readonly #runs = new LastRuns();
  #followed: readonly LogEntry[] = [];
  readonly #world: InspectedState;
  readonly #marks: () => readonly TimelineMark[];

  /** @param world the world before each entry. @param marks the marks up to each entry, with its own. */
  constructor(world: InspectedState, marks: () => readonly TimelineMark[]) {
    this.#world = world;
    this.#marks = marks;
  }

  /** Rises with each change. */
  get revision(): number {
    return this.episodes.revision + this.#elections.revision + this.#losses.revision + this.#runs.revision;
  }

  /** Takes the elections that the nodes had reported before the first entry of a recording. */
  begin({ actors, remembered = [] }: WorldData): void {
    for (const { actor, context } of [...actors, ...remembered])
      if (actor.startsWith(leaderChangesPrefix)) this.#elections.report(context["changes"], { serial: 0, offsetMs: 0 });
  }

  take(entry: StreamEntry): void {
    this.#losses.take(entry);
    if (entry.what === "record") return this.#takeRecord(entry);
    if (entry.what === "node") {
      if (entry.node.state === "gone") this.#noteRemovals();
      return this.#forgetRuns(entry.node.node);
    }
    if (entry.what !== "note") return undefined;
    if (entry.kind === "lapse") return this.#forgetRuns();
    return entry.put === undefined ? this.#elections.note(entry) : this.#tellPut(entry.put.key);
  }

  #takeRecord(entry: LogEntry): void {
    const { serial, time, record } = entry;
    const { actor, machine, context, data, at } = record;
    if (actor.startsWith(leaderChangesPrefix))
      this.#elections.report(context["changes"], { serial, offsetMs: time - at });
    if (actor.startsWith(membersPrefix) && "removed" in context) {
      this.#losses.takeRemoved(textsIn(context["removed"]));
      this.#noteRemovals();
    }
    if (!isMilestone(entry)) return;
    if (machine === "peer") this.#peers.take(entry, this.#world.actors.get(actor));
    if (machine === "exchange") this.#runs.take(entry);
    if (machine === messageMachine) {
      this.#followed = [...this.#followed, entry].slice(-maxFollowed);
      this.#tellPut(data["followed"]);
    }
    const episode = this.#nodes.take(entry);
    if (episode !== undefined) this.episodes.keep(episode);
  }

  #forgetRuns(node?: string): void {
    this.#peers.forget(node);
    this.#nodes.runs.forget(node);
  }

  /** The client has its response before the inspector has all messages, so each of these tells the put again. */
  #tellPut(key: unknown): void {
    const marks = this.#marks();
    const mark = marks.findLast(({ put }) => put !== undefined && put.key === key);
    const episode = mark && putEpisode(mark, this.#followed, marks, (ensemble) => this.#membersOf(ensemble));
    if (episode !== undefined) this.episodes.keep(episode);
  }

  /** A removed node may exit before it has published its last step, but the other managers know. */
  #noteRemovals(): void {
    for (const { node, isRemoved, until } of this.#losses.all) {
      const episode = isRemoved && until === undefined ? this.#leaveOf(node) : undefined;
      if (episode !== undefined && episode.title !== removalOf(node).title)
        this.episodes.keep({ ...episode, ...removalOf(node) });
    }
  }

  #leaveOf(node: string, upTo = Infinity): KeptEpisode | undefined {
    const last = this.episodes.all.findLast(
      ({ end }) => end.record.machine === "manager" && end.record.node === node && end.serial <= upTo,
    );
    return last?.kind === "leave" ? last : undefined;
  }

  #membersOf(ensemble: string): readonly string[] {
    const { nodes, actors, remembered } = this.#world;
    return (
      new Knowledge({ nodes, actors, remembered, faults: faultless, lacks: "", isSettled: false }).members.get(
        ensemble,
      ) ?? []
    );
  }

  view({ ensemble, upTo = Infinity, have }: Omit<AskChronicle, "type" | "id">): ChronicleView {
    const all = this.#elections.all.map(({ told }) => told);
    const elections = all.filter((one) => one.ensemble === ensemble).reverse();
    const worthy = this.episodes.worthListing(ensemble);
    const listed = worthy.slice(0, maxListed).map(({ id }) => id);
    const past = all.filter(({ serial }) => serial <= upTo);
    const election = lastElection(past, ensemble);
    const since = election?.time ?? 0;
    const lost = this.#losses.last(upTo, past);
    const left = lost?.isRemoved === true ? this.#leaveOf(lost.node, upTo)?.id : undefined;
    const loss = lost !== undefined && lost.time >= since ? { ...lost, episode: left } : undefined;
    // A request or a put changes nothing in the cluster.
    const newest = worthy.find(({ kind, end }) => kind !== "request" && kind !== "put" && end.serial <= upTo);
    const isLast =
      newest !== undefined && newest.kind !== "election" && newest.end.time > Math.max(since, loss?.time ?? 0);
    const last = { election, loss, episode: isLast ? newest.id : undefined };
    const named = new Set([...listed, ...elections.map(({ episode }) => episode), last.episode, left]);
    const episodes = [...named].flatMap((id) => this.episodes.get(id) ?? []);
    return {
      ...{ ensemble, listed, isCut: worthy.length > maxListed || this.episodes.hasForgotten, elections, last },
      ...this.#runs.view(ensemble, upTo),
      episodes: episodes.map((one) => (have.includes(versionOf(one)) ? one.id : one)),
    };
  }

  data(): ChronicleData {
    const { all: episodes, hasForgotten } = this.episodes;
    return {
      episodes,
      hasForgotten,
      elections: this.#elections.all,
      losses: this.#losses.all,
      runs: [...this.#runs.byReplica],
    };
  }

  /** Fills an empty chronicle with that of a recording. */
  restore({ episodes, hasForgotten, elections, losses, runs }: ChronicleData): void {
    for (const episode of episodes) this.episodes.keep(episode);
    this.episodes.hasForgotten = hasForgotten;
    for (const election of elections) this.#elections.add(election);
    this.#losses.all = [...losses];
    for (const [actor, own] of runs) this.#runs.byReplica.set(actor, own);
  }
}

/** Among the last elections of the ensembles within `sameCauseMs`, that of the chosen one is preferred. */
function lastElection(all: readonly Election[], ensemble: string): Election | undefined {
  const current = [...new Map(all.map((one) => [one.ensemble, one])).values()].sort((a, b) => a.time - b.time);
  const since = (current.at(-1)?.time ?? 0) - sameCauseMs;
  return current.find((one) => one.ensemble === ensemble && one.time > since) ?? current.at(-1);
}
