/**
 * Tells from a client's own traffic whether it is being served, and paces the censuses while it is not. It sends
 * nothing and sets no timer, because a client that lacks a leader repeats its `locate` anyway.
 */
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import type { Locate, Located, Message } from "#protocol/messages";
import type { Batch, Clock, Random } from "#protocol/ports";
import type { RingEnd } from "#protocol/ring/ring-messages";
import { Reach } from "./reach.ts";

/** A search that is younger than this starts no census. Most elections end before a census logs in anywhere. */
const patienceMs = 500;
/** The pause after a census. It triples while the client is not served, because each census logs in at all servers. */
const minRestMs = 1000;
const maxRestMs = 30_000;
/** Callers choose the names of ensembles, so the memory of them is bounded. */
const maxRemembered = 10_000;

/** The ensemble whose leader is sought, or null for a majority of the nodes. */
export type Sought = EnsembleName | null;

interface Search {
  readonly sought: Sought;
  readonly sinceMs: number;
  readonly reach: Reach;
  readonly locateIds: Set<number>;
}

export class Demand {
  /** As in `ClusterPin`, a client belongs to the first cluster that has answered it. */
  cluster = "";
  readonly #clock: Pick<Clock, "now">;
  readonly #random: Random;
  readonly #searches = new Map<Sought, Search>();
  readonly #byLocateId = new Map<number, Search>();
  /** The ensembles that the client uses, each with the node at which it has found the leader. */
  readonly #leaders = new Map<EnsembleName, NodeName>();
  readonly #servedAtMs = new Map<NodeName, number>();
  #censusAtMs = -Infinity;
  #isServedSinceCensus = true;
  #restMs = minRestMs;
  #restsUntilMs = -Infinity;

  constructor(clock: Pick<Clock, "now">, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Takes a `locate` that the client sends. */
  asked({ id, ensemble }: Locate): void {
    if (this.#byLocateId.size >= maxRemembered) this.#forgetLocates();
    const search = this.seek(ensemble);
    search.locateIds.add(id);
    this.#byLocateId.set(id, search);
  }

  /** Notes that something is sought, unless it is already. */
  seek(sought: Sought): Search {
    const known = this.#searches.get(sought);
    if (known !== undefined) return known;
    if (this.#searches.size >= maxRemembered) this.#searches.clear();
    // A leader behind a cut serves until its lease ends, which is no reason to stay with it.
    if (sought !== null) this.#servedAtMs.delete(this.#leaders.get(sought) ?? "");
    const search = { sought, sinceMs: this.#clock.now(), reach: new Reach(), locateIds: new Set<number>() };
    this.#searches.set(sought, search);
    return search;
  }

  /** Takes a batch of the client's reply channel. */
  hear({ cluster, sender, messages }: Batch): void {
    this.cluster ||= cluster;
    if (cluster !== this.cluster && cluster !== "") return;
    let isServed = false;
    for (const message of messages) {
      if (message.type === "located") this.#located(message);
      else if (isResult(message)) isServed = true;
      else if (message.type === "ringResponse" && unreachedEnds.includes(message.end)) this.seek(null);
    }
    if (!isServed) return;
    this.#servedAtMs.set(sender, this.#clock.now());
    this.#isServedSinceCensus = true;
    this.found(null);
  }

  /** Ends a search. */
  found(sought: Sought): void {
    const search = this.#searches.get(sought);
    if (search === undefined) return;
    this.#searches.delete(sought);
    for (const id of search.locateIds) this.#byLocateId.delete(id);
    this.#isServedSinceCensus = true;
  }

  isSought(sought: Sought): boolean {
    return this.#searches.has(sought);
  }

  /** Whether the search is open, and no majority of the nodes has answered it. */
  lacksMajority(sought: Sought): boolean {
    return this.#searches.get(sought)?.reach.isMajority === false;
  }

  /** Whether the node has served the client since shortly before the last census began. */
  hasServed(node: NodeName): boolean {
    return (this.#servedAtMs.get(node) ?? -Infinity) > this.#censusAtMs - patienceMs;
  }

  /** Returns the time until the search may start a census, which is 0 or less if it may now. */
  waitMs(sought: Sought, minAgeMs = patienceMs): number {
    const search = this.#searches.get(sought);
    if (search === undefined) return Infinity;
    const dueMs = Math.max(search.sinceMs + minAgeMs, this.#isNews(search) ? -Infinity : this.#restsUntilMs);
    return dueMs - this.#clock.now();
  }

  censusBegan(sought: Sought): void {
    const search = this.#searches.get(sought);
    if (search !== undefined && this.#isNews(search)) this.#restMs = minRestMs;
    this.#censusAtMs = this.#clock.now();
    this.#isServedSinceCensus = false;
  }

  censusEnded(hasMoved: boolean): void {
    if (hasMoved) this.#restMs = minRestMs;
    this.#restsUntilMs = this.#clock.now() + this.#restMs / 2 + this.#random.below(this.#restMs / 2);
    this.#restMs = Math.min(maxRestMs, 3 * this.#restMs);
  }

  /** The pause after an ensemble's long outage must not cost the client its locks in another one. */
  #isNews({ sinceMs }: Search): boolean {
    return this.#isServedSinceCensus && sinceMs >= this.#censusAtMs;
  }

  #located(located: Located): void {
    for (const { ensemble, serving } of located.peers) {
      if (!serving || !(this.#searches.has(ensemble) || this.#leaders.has(ensemble))) continue;
      if (this.#leaders.size >= maxRemembered) this.#leaders.clear();
      this.#leaders.set(ensemble, located.node);
      this.found(ensemble);
      this.found(null);
    }
    const search = this.#byLocateId.get(located.id);
    if (search === undefined) return;
    const { sought, reach } = search;
    reach.add(located);
    const hasLeaderToFind =
      sought !== null && (located.peers.length > 0 || located.membership?.ensembles.includes(sought) === true);
    // Nodes that know of no other node, as before a cluster is enabled, give no reason to look elsewhere. A node that
    // waits for its cluster adds its findings to a reply about one ensemble.
    const isAll = reach.isUnbounded && (sought === null || located.findings === undefined);
    if (!hasLeaderToFind && (reach.isMajority || isAll)) this.found(sought);
  }

  #forgetLocates(): void {
    for (const { locateIds } of this.#byLocateId.values()) locateIds.clear();
    this.#byLocateId.clear();
  }
}

const unreachedEnds: readonly RingEnd[] = ["outOfReach", "timeout", "UNAVAILABLE"];
const unservedCodes: readonly string[] = ["redirect", "UNAVAILABLE", "UNKNOWN_OUTCOME", "TIMEOUT"];

/** Whether a node has done what the client asked of it. A refusal of the call itself, as of a stale version, counts. */
function isResult(message: Message): boolean {
  if (message.type === "response") return !unservedCodes.includes(message.code);
  if (message.type === "ringResponse") return message.end === "met";
  return message.type === "change" || message.type === "ringPage";
}
