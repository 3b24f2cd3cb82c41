/**
 * Who leads which ensemble. Nodes are asked on the discover channel and answer what their own peers are; the peer that
 * says it serves, with the highest epoch, is the leader, and the boot of the frame that said so is the leader's boot.
 *
 * A search runs only while somebody seeks. One search serves every waiter of an ensemble, and repeats with growing
 * pauses, since the bus may lose both question and answer.
 */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName, NodeName } from "#machines/protocol/identifiers";
import type { Located } from "#machines/protocol/messages";
import type { Batch, Bus, Clock, Random } from "#machines/protocol/ports";
import { type Instant, readInstant } from "../../runtime/instant.ts";
import type { Deadline, Deadlines } from "../timeouts/deadlines.ts";
import type { StoreFailures } from "./store-failures.ts";

/** What a node does while its peer does not serve, by the state of the peer's chart. */
const stateDescriptions = new Map([
  ["", "holds no peer"],
  ["setup", "is starting"],
  ["probe", "looks for a leader"],
  ["pending", "waits to become a member"],
  ["election", "waits for an election"],
  ["prepare", "asks for votes"],
  ["prelead", "has won an election"],
  ["prefollow", "has voted"],
  ["following", "follows a leader"],
  ["leading", "leads, but is not ready"],
  ["repair", "checks its data"],
  ["exchange", "waits for a leader to copy from"],
  ["stopped", "has stopped its peer"],
]);

/** First pause of a search; doubles up to `maxPauseMs`. Up to half of it again is added at random. */
export const minPauseMs = 20;
export const maxPauseMs = 250;
/** The longest pause while hundreds of searches run. */
const maxBusyPauseMs = 600;
/** How long nodes must have answered without naming the ensemble, and how many rounds, before it is said not to exist. */
const unknownAfterMs = 250;
const unknownAfterRounds = 2;

export interface KnownLeader {
  readonly node: NodeName;
  readonly boot: string;
  readonly epoch: number;
  readonly time: NodeTime;
}

/** The leader's clock, as it was told last, and when. */
export interface NodeTime {
  seconds: number;
  receivedAt: Instant;
}

/** Somebody who waits for a leader: told once, and no longer a waiter then. */
export interface LeaderWaiter {
  found(leader: KnownLeader): void;
  noSuchEnsemble(error: QuorateError): void;
}

interface EnsembleEntry {
  readonly ensemble: EnsembleName;
  leader: KnownLeader | undefined;
  /** Some node has named this ensemble since the client began: it exists, whatever a node that just started says. */
  isKnownToExist: boolean;
  readonly waiters: Set<LeaderWaiter>;
  search: LeaderSearch | undefined;
}

interface LeaderSearch {
  /** Ids of its questions. */
  readonly locateIds: Set<number>;
  readonly firstId: number;
  pauseMs: number;
  timer: Deadline | undefined;
  /** Node -> what its peer said of itself; empty when it holds none. */
  readonly peerStates: Map<NodeName, string>;
  readonly repliedIds: Set<number>;
  firstReplyAtMs: number;
}

export interface LocatorPorts {
  readonly cluster: string;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly random: Random;
  readonly deadlines: Deadlines;
  readonly failures: StoreFailures;
  /** Ids of `locate` messages, shared with the surveys. */
  nextId(): number;
}

export class Locator {
  readonly #ports: LocatorPorts;
  readonly #entries = new Map<EnsembleName, EnsembleEntry>();
  /** Those that have a search. */
  readonly #searching = new Set<EnsembleEntry>();
  #connected = true;

  constructor(ports: LocatorPorts) {
    this.#ports = ports;
  }

  leaderOf(ensemble: EnsembleName): KnownLeader | undefined {
    return this.#entries.get(ensemble)?.leader;
  }

  /** Tells `waiter` when a leader is known: at once when one is. */
  waitForLeader(ensemble: EnsembleName, waiter: LeaderWaiter): void {
    const entry = this.#entry(ensemble);
    if (entry.leader !== undefined && this.#connected) {
      waiter.found(entry.leader);
      return;
    }
    entry.waiters.add(waiter);
    if (entry.search === undefined) this.#startSearch(entry);
  }

  stopWaiting(ensemble: EnsembleName, waiter: LeaderWaiter): void {
    const entry = this.#entries.get(ensemble);
    if (entry === undefined || !entry.waiters.delete(waiter) || entry.waiters.size > 0) return;
    this.#endSearch(entry);
  }

  /** `leader` refused, did not answer or is not there: the next request looks again. Does nothing when another is known by now. */
  invalidateLeader(ensemble: EnsembleName, leader: KnownLeader): void {
    const entry = this.#entries.get(ensemble);
    const known = entry?.leader;
    if (known === undefined || known.node !== leader.node || known.boot !== leader.boot || known.epoch !== leader.epoch)
      return;
    if (entry !== undefined) entry.leader = undefined;
  }

  /** An answer to any `locate`, a survey's too. */
  receive(batch: Batch, located: Located): void {
    const time: NodeTime = { seconds: located.nodeTime, receivedAt: readInstant(this.#ports.clock) };
    for (const status of located.peers) {
      const entry = this.#entries.get(status.ensemble);
      if (entry === undefined) continue;
      entry.isKnownToExist = true;
      entry.search?.peerStates.set(located.node, status.state);
      // An answer from before the doubt that began this search would bring the same leader back.
      const isOld = entry.search !== undefined && located.id < entry.search.firstId;
      const isNewer = entry.leader === undefined || status.epoch > entry.leader.epoch;
      if (status.serving && isNewer && !isOld)
        this.#setLeader(entry, { node: located.node, boot: batch.boot, epoch: status.epoch, time });
    }
    for (const ensemble of located.membership?.ensembles ?? []) {
      const entry = this.#entries.get(ensemble);
      if (entry !== undefined) entry.isKnownToExist = true;
    }
    for (const { search } of this.#searching) {
      if (search === undefined || !search.locateIds.has(located.id)) continue;
      if (search.repliedIds.size === 0) search.firstReplyAtMs = this.#ports.clock.now();
      search.repliedIds.add(located.id);
      if (!search.peerStates.has(located.node)) search.peerStates.set(located.node, "");
    }
  }

  /** Why no leader is known, for an error message. */
  explain(ensemble: EnsembleName): string {
    const { cluster } = this.#ports;
    if (!this.#connected) return "the connection to NATS is down: check the server and its URL";
    const peerStates = this.#entries.get(ensemble)?.search?.peerStates;
    const failed = this.#ports.failures.describe();
    if (peerStates === undefined || peerStates.size === 0) {
      return (
        failed ??
        `no node of cluster ${cluster} answered: check that its nodes run and that the cluster's name is right`
      );
    }
    const states = [...peerStates].map(
      ([node, state]) => `${node} ${stateDescriptions.get(state) ?? `is in the state "${state}"`}`,
    );
    return `no peer of ensemble ${ensemble} serves (${states.join(", ")}): ${failed ?? "check that a majority of its nodes runs"}`;
  }

  /** What is known may be wrong after a time without a connection, so every leader is asked for again. */
  connection(connected: boolean): void {
    this.#connected = connected;
    if (!connected) return;
    for (const entry of this.#entries.values()) {
      entry.leader = undefined;
      if (entry.waiters.size > 0) this.#startSearch(entry);
    }
  }

  close(): void {
    for (const entry of this.#entries.values()) this.#endSearch(entry);
    this.#entries.clear();
  }

  #entry(ensemble: EnsembleName): EnsembleEntry {
    let entry = this.#entries.get(ensemble);
    if (entry === undefined) {
      entry = { ensemble, leader: undefined, isKnownToExist: false, waiters: new Set(), search: undefined };
      this.#entries.set(ensemble, entry);
    }
    return entry;
  }

  #startSearch(entry: EnsembleEntry): void {
    this.#endSearch(entry);
    const firstId = this.#ports.nextId();
    const search: LeaderSearch = {
      locateIds: new Set(),
      firstId,
      pauseMs: minPauseMs,
      timer: undefined,
      peerStates: new Map(),
      repliedIds: new Set(),
      firstReplyAtMs: 0,
    };
    entry.search = search;
    this.#searching.add(entry);
    this.#sendLocate(entry, search, firstId);
  }

  #endSearch(entry: EnsembleEntry): void {
    this.#ports.deadlines.cancel(entry.search?.timer);
    entry.search = undefined;
    this.#searching.delete(entry);
  }

  #sendLocate(entry: EnsembleEntry, search: LeaderSearch, id: number): void {
    const { bus, clock, random, deadlines } = this.#ports;
    search.locateIds.add(id);
    if (this.#connected) bus.publish({ kind: "discover" }, [{ type: "locate", id, ensemble: entry.ensemble }]);
    // A node answers again when it begins to serve. So many searches can ask seldom, and leave the nodes time for their elections.
    const minMs = Math.max(search.pauseMs, Math.min(2 * this.#searching.size, maxBusyPauseMs));
    const pauseMs = minMs + random.below(Math.ceil(minMs / 2) + 1);
    search.pauseMs = Math.min(maxPauseMs, search.pauseMs * 2);
    search.timer = deadlines.set(clock.now() + pauseMs, () => this.#retry(entry, search));
  }

  #retry(entry: EnsembleEntry, search: LeaderSearch): void {
    const waitedMs = this.#ports.clock.now() - search.firstReplyAtMs;
    // A node whose store has failed may be the only one that knows the ensemble.
    const isUnknown = !entry.isKnownToExist && this.#ports.failures.describe() === null;
    if (isUnknown && search.repliedIds.size >= unknownAfterRounds && waitedMs >= unknownAfterMs) {
      const nodes = [...search.peerStates.keys()].join(", ");
      const message = `no node that answered (${nodes}) knows an ensemble named ${entry.ensemble}: check the name, or create it`;
      const waiters = this.#takeWaiters(entry);
      this.#entries.delete(entry.ensemble);
      for (const waiter of waiters) waiter.noSuchEnsemble(new QuorateError("NO_SUCH_ENSEMBLE", message));
      return;
    }
    this.#sendLocate(entry, search, this.#ports.nextId());
  }

  #setLeader(entry: EnsembleEntry, leader: KnownLeader): void {
    entry.leader = leader;
    for (const waiter of this.#takeWaiters(entry)) waiter.found(leader);
  }

  #takeWaiters(entry: EnsembleEntry): LeaderWaiter[] {
    const waiters = [...entry.waiters];
    entry.waiters.clear();
    this.#endSearch(entry);
    return waiters;
  }
}
