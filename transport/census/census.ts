/**
 * Moves a client away from a NATS server that answers, but is cut off from the nodes. Start here to read this folder.
 *
 * Neither silence, nor a 503, nor a lost route says on which side of a cut a client is, or whether the nodes have
 * stopped. So these only start a census, which counts the nodes that answer through each listed server. See
 * docs/internals/decisions/0030-nats-connections.md.
 */
import type { NatsConnection } from "@nats-io/transport-node";
import { pause } from "#common/waits";
import type { Message } from "#protocol/messages";
import type { Batch } from "#protocol/ports";
import type { Link } from "../nats/link.ts";
import { Demand, type Sought } from "./demand.ts";
import type { Reach } from "./reach.ts";
import { type Caller, RollCall } from "./roll-call.ts";

export class Census {
  readonly #link: Link;
  readonly #caller: Caller;
  readonly #demand: Demand;
  readonly #closing = new AbortController();
  /** Resolves with whether the link has moved. */
  #running: Promise<boolean> | undefined;
  #doubts = 0;

  /** Returns undefined if the link has no other server to go to. */
  static of(link: Link, caller: Caller): Census | undefined {
    return link.hasChoice ? new Census(link, caller) : undefined;
  }

  private constructor(link: Link, caller: Caller) {
    this.#link = link;
    this.#caller = caller;
    this.#demand = new Demand(caller.clock, caller.random);
  }

  /** Takes what the client sends to all nodes. */
  asked(messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.type !== "locate") continue;
      this.#demand.asked(message);
      this.#startIfDue(message.ensemble);
    }
  }

  /** Takes a batch of the client's reply channel. */
  hear(batch: Batch): void {
    this.#demand.hear(batch);
    // A client of the ring does not search while any node answers.
    if (batch.messages[0]?.type === "ringResponse") this.#startIfDue(null);
  }

  /** Implements `Bus.leaveMinority`. */
  async leaveMinority(sought: Sought): Promise<boolean> {
    if (!this.#demand.lacksMajority(sought)) return false;
    return this.#running ?? (this.#demand.waitMs(sought, 0) <= 0 && this.#start(sought, true));
  }

  /** For a process that only listens, and so never searches: checks its server whenever that lacks a route. */
  followRoutes(): void {
    this.#link.onLostRoute(() => this.doubt());
    if (this.#link.lostRoutes() !== undefined) this.doubt();
  }

  /** Takes censuses until the link reaches a majority of the nodes. */
  doubt(): void {
    this.#doubts += 1;
    if (this.#doubts === 1) void this.#settleDoubts();
  }

  close(): void {
    this.#closing.abort();
  }

  async #settleDoubts(): Promise<void> {
    const { signal } = this.#closing;
    const demand = this.#demand;
    // A server loses its routes one by one, so a doubt that comes during a census needs another one.
    while (this.#doubts > 0 && !signal.aborted) {
      demand.seek(null);
      await pause(this.#caller.clock, Math.max(0, demand.waitMs(null)), signal);
      const doubts = this.#doubts;
      await (this.#running ?? this.#start(null, true));
      if (!demand.isSought(null) && doubts === this.#doubts) this.#doubts = 0;
    }
  }

  #startIfDue(sought: Sought): void {
    if (this.#running === undefined && this.#demand.waitMs(sought) <= 0) void this.#start(sought, sought === null);
  }

  #start(sought: Sought, isMajorityEnough: boolean): Promise<boolean> {
    this.#demand.censusBegan(sought);
    this.#running = this.#take(sought, isMajorityEnough).then((hasMoved) => {
      this.#running = undefined;
      this.#demand.censusEnded(hasMoved);
      return hasMoved;
    });
    return this.#running;
  }

  async #take(sought: Sought, isMajorityEnough: boolean): Promise<boolean> {
    const { signal } = this.#closing;
    const demand = this.#demand;
    const connection = this.#link.connection;
    let own = demand.cluster;
    const callOn = (one: NatsConnection): RollCall =>
      new RollCall(one, this.#caller, (cluster) => cluster === "" || cluster === (own ||= cluster));
    const home = callOn(connection);
    const stays = (): boolean =>
      !demand.isSought(sought) ||
      connection !== this.#link.connection ||
      (isMajorityEnough ? home.reach.isMajority : home.reach.isComplete);
    // A client never leaves a node that serves it, which may be all that a ring or a local ensemble needs.
    const isBetter = ({ nodes }: Reach): boolean =>
      !stays() &&
      nodes.size > home.reach.nodes.size &&
      [...home.reach.nodes].every((node) => nodes.has(node) || !demand.hasServed(node));
    const test = async (candidate: NatsConnection, attempt: AbortSignal): Promise<boolean> => {
      const other = callOn(candidate);
      // A server that reaches only a minority waits out its time, so that a better one can overtake it.
      await other.ask(attempt, () => other.reach.isMajority && isBetter(other.reach));
      // Nodes that have just started, or were busy, answer through every server by now.
      if (isBetter(other.reach)) await home.ask(attempt, stays);
      other.close();
      return isBetter(other.reach);
    };
    await home.ask(signal, stays);
    const hasMoved = !stays() && (await this.#link.leaveFor(test, signal));
    home.close();
    if (sought === null && home.reach.isMajority) demand.found(null);
    return hasMoved;
  }
}
