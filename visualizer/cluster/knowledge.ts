/**
 * Decides what is known of a cluster at one moment. Each statement of the page on leaders, votes and locks comes from
 * here, so that no pane takes the lack of a report for a report of nothing.
 */
import { nodeOf } from "#protocol/identifiers";
import type { LocksReport } from "#protocol/trace";
import { groupOf, locksMachine, membersPrefix, nameOf, placeOf, viewsOf } from "../history/active-state.ts";
import { current, type Known, unknown } from "../history/known.ts";
import type { ActorNow, NodeNow } from "../history/stream.ts";
import { conditionOf, type Faults, faultsText, faultless, isRunning, largestGroup } from "./faults.ts";

/** What has been heard of a cluster. */
export interface Sight {
  readonly nodes: ReadonlyMap<string, NodeNow>;
  readonly actors: ReadonlyMap<string, ActorNow>;
  readonly remembered: readonly ActorNow[];
  readonly faults: Faults;
  /** What the page lacks to hear any node: `NATS`, `the inspector`, or an empty text. */
  readonly lacks: string;
  /** Whether every node that runs has had the time to answer. */
  readonly isSettled: boolean;
  /** Whether actors are missing, because there are more than the page can hold. */
  readonly isCut?: boolean;
}

export type Leadership =
  | { readonly kind: "led"; readonly peer: ActorNow }
  | { readonly kind: "none" }
  /** `why` can follow "is not known". */
  | { readonly kind: "unknown"; readonly why: string };

/** `unknown` is a sentence. */
export type KnownLocks = LocksReport | { readonly unknown: string };

const amongTooMany = "among so many replicas";

const epochOf = ({ context }: ActorNow): number => Number(context["epoch"]);

export class Knowledge {
  /** The nodes of each ensemble. The list is empty if they are not known. */
  readonly members = new Map<string, readonly string[]>();
  /** The peer that leads each ensemble for which one is known. */
  readonly leaders = new Map<string, ActorNow>();
  readonly #sight: Sight;
  readonly #peers = new Map<string, ActorNow[]>();

  constructor(sight: Sight) {
    this.#sight = sight;
    for (const one of sight.actors.values())
      if (one.machine === "peer") this.#peers.set(groupOf(one.actor), [...this.peersOf(groupOf(one.actor)), one]);
    for (const line of this.reported("lines") ?? []) {
      const [name = "", ...own] = String(line).split(" ");
      this.members.set(name, own);
    }
    for (const [name, peers] of this.#peers) {
      if (!this.members.get(name)?.length)
        this.members.set(name, viewsOf(peers.map(({ context }) => context))[0]?.map(nodeOf) ?? []);
      const leader = this.#leaderAmong(peers, this.members.get(name)?.length || peers.length);
      if (leader !== undefined && sight.lacks === "") this.leaders.set(name, leader);
    }
  }

  peersOf(ensemble: string): readonly ActorNow[] {
    return this.#peers.get(ensemble) ?? [];
  }

  /** Reads a list from the cluster state of the root ensemble's leader, else from that of any node, else from the last. */
  reported(field: "lines" | "removed"): readonly unknown[] | undefined {
    const { actors, nodes, remembered } = this.#sight;
    const leading = this.peersOf("root").filter(({ at }) => placeOf(at) === "leading");
    const current = [...leading, ...nodes.values()].map(({ node }) => actors.get(membersPrefix + node));
    return [...current, ...remembered].map((one) => one?.context[field]).find(Array.isArray);
  }

  leadership(ensemble: string): Leadership {
    const { lacks, isSettled, isCut, nodes } = this.#sight;
    const peer = this.leaders.get(ensemble);
    if (peer !== undefined) return { kind: "led", peer };
    if (lacks !== "") return { kind: "unknown", why: `without ${lacks}` };
    const own = this.members.get(ensemble) ?? [];
    const hasTold = (node: string): boolean =>
      nodes.get(node)?.state === "gone" || this.peersOf(ensemble).some((one) => one.node === node);
    if (own.length > 0 && own.every(hasTold)) return { kind: "none" };
    if (isCut === true) return { kind: "unknown", why: amongTooMany };
    return isSettled ? { kind: "none" } : { kind: "unknown", why: "yet" };
  }

  /** Returns the actors of a machine that have this owner. */
  actorsOf(machine: string, group: string): Known<readonly ActorNow[]> {
    const { lacks, isSettled, isCut, nodes, actors } = this.#sight;
    if (lacks !== "") return unknown(`without ${lacks}`);
    const own = [...actors.values()].filter((one) => one.machine === machine && groupOf(one.actor) === group);
    if (own.length === 0 && isCut === true) return unknown(amongTooMany);
    const isHeard = isSettled || [...nodes.values()].some(({ state }) => state === "live");
    return own.length > 0 || isHeard ? current(own) : unknown("yet");
  }

  /** Returns the most members that run and reach each other, or undefined if that says nothing about their votes. */
  voters(ensemble: string): readonly string[] | undefined {
    const { faults } = this.#sight;
    const { kind } = this.leadership(ensemble);
    if (kind === "unknown" || faults.dropPercent > 0 || (faults.delayMs > 0 && kind === "none")) return undefined;
    const own = this.members.get(ensemble) ?? [];
    if (!this.#sight.isSettled && own.some((node) => !this.#sight.nodes.has(node))) return undefined;
    return largestGroup(
      faults,
      own.filter((node) => this.#runs(node)),
    );
  }

  /** Says why an ensemble does not serve, as far as the traces tell. */
  outage(ensemble: string): string | undefined {
    const { faults, nodes } = this.#sight;
    const leadership = this.leadership(ensemble);
    if (leadership.kind === "unknown") return `The state of ${ensemble} is not known ${leadership.why}.`;
    const own = this.members.get(ensemble) ?? [];
    const silent = own.filter((node) => !this.#runs(node) && (this.#sight.isSettled || nodes.has(node)));
    const cut = own.filter((node) => !silent.includes(node) && faults.cuts.flat().includes(node));
    const network = faultsText({ ...faultless, delayMs: faults.delayMs, dropPercent: faults.dropPercent });
    const reachable = largestGroup(
      faults,
      own.filter((node) => !silent.includes(node)),
    );
    const isStuck = leadership.kind === "none" && own.length > 0 && 2 * reachable.length <= own.length;
    const sentences = [
      silent.length > 0 && `No answer from ${silent.join(", ")}.`,
      cut.length > 0 && `Cut off: ${cut.join(", ")}.`,
      network !== "" && `Between the nodes, ${network}.`,
      isStuck && `${ensemble} can elect no leader until a majority of its members is back.`,
    ];
    return sentences.filter(Boolean).join(" ") || undefined;
  }

  /** Returns the locks of an ensemble, or of all shards of a keyspace. Only their leaders know them. */
  locks(ensembles: readonly string[]): KnownLocks {
    let all: LocksReport = { sessions: 0, held: 0, locks: [] };
    for (const ensemble of ensembles) {
      const leadership = this.leadership(ensemble);
      if (leadership.kind === "unknown") return { unknown: `The locks are not known ${leadership.why}.` };
      if (leadership.kind === "none")
        return { unknown: `${ensemble} has no leader, and only a leader knows its locks.` };
      const report = this.#sight.actors.get(`${locksMachine}:${nameOf(leadership.peer.actor)}`)?.context;
      if (report?.["locks"] === undefined) return { unknown: `The leader of ${ensemble} has reported no locks yet.` };
      const { sessions, held, locks } = report as LocksReport;
      all = { sessions: all.sessions + sessions, held: all.held + held, locks: [...all.locks, ...locks] };
    }
    return { ...all, locks: all.locks.toSorted((a, b) => a.name.localeCompare(b.name)) };
  }

  #runs(node: string): boolean {
    const { faults, nodes } = this.#sight;
    return isRunning(conditionOf(faults, node, nodes.get(node)?.state === "live"));
  }

  /** A leader that is paused or cut off may not know that a majority has promised a newer epoch. */
  #leaderAmong(peers: readonly ActorNow[], size: number): ActorNow | undefined {
    const leading = peers.filter(
      ({ at, node }) => placeOf(at) === "leading" && !this.#sight.faults.paused.includes(node),
    );
    const newest = leading.sort((a, b) => epochOf(a) - epochOf(b)).at(-1);
    return newest && 2 * peers.filter((one) => epochOf(one) > epochOf(newest)).length <= size ? newest : undefined;
  }
}
