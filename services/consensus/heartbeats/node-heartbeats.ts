/**
 * Liveness between pairs of nodes: one message between two nodes stands for the commits of all idle ensembles between them, so that these cost
 * nothing. PROTOCOL R22; docs/decisions/0018 says why that is safe.
 *
 *   beat       each tick, to each node that holds a member of an ensemble that is led here: sums over those commits
 *   beatReply  which sums equal those of what is followed there; each peer in such a bucket grants its leader a lease
 *
 * A leader sends commits of its own for whatever a beat does not stand for.
 */
import type { Actor } from "xstate";
import { livenessMachine } from "#machines/liveness/machine";
import type { Fact } from "#machines/protocol/fact";
import { nodeOf, type EnsembleName, type NodeName, type PeerId } from "#machines/protocol/identifiers";
import type { Beat, BeatReply, Message } from "#machines/protocol/messages";
import type { Batch, Clock, TimerHandle } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import { newestView, stageOf } from "#machines/protocol/views";
import { hosted, makeChart } from "../../runtime/actors.ts";
import { commonGrant, type Grant } from "../lease/lease.ts";
import { readInstant } from "../../runtime/instant.ts";
import type { Outbox } from "../../runtime/outbox.ts";
import { guardedClock } from "../guarded-clock.ts";
import { pauseUntilTick } from "../ticks.ts";
import type { Tracer } from "../../runtime/tracer.ts";
import type { CarriedCommit } from "./commit-sums.ts";
import { FollowedEnsembles, type Contact, type Follower } from "./followed-ensembles.ts";
import { LedEnsembles, maxDue, type CarriedLeader } from "./led-ensembles.ts";

export interface LivenessOptions {
  readonly name: NodeName;
  readonly boot: string;
  readonly clock: Clock;
  readonly tracer: Tracer;
  settings(): Settings;
  /** Null while the store is closed. */
  outbox(): Outbox | null;
  crashed(error: unknown): void;
}

/** What this node and another one have to do with each other. */
interface Pair {
  readonly node: NodeName;
  readonly led: LedEnsembles;
  readonly followed: FollowedEnsembles;
  readonly actor: Actor<typeof livenessMachine>;
  readonly unfollow: () => void;
  /** The number of the last beat that was sent before an answer came. A node that answers late is not silent. */
  answered: number;
}

/** So many beats in a row may stay without an answer. */
const maxUnanswered = 2;
/** A beat is late after so many ticks. */
const lateTicks = 1.2;
/** Each later tick notifies this many leaders that a node is silent or back. Elections are more urgent. */
const noticesPerTick = 4;

export class NodeHeartbeats {
  readonly #options: LivenessOptions;
  readonly #clock: Clock;
  readonly #pairs = new Map<NodeName, Pair>();
  /** The present start of each other node. */
  readonly #boots = new Map<NodeName, string>();
  /** These leaders do not know yet that a node is silent or back. */
  readonly #leadersToNotify = new Map<EnsembleName, CarriedLeader>();
  #timer: TimerHandle | null = null;
  /** Of the last beat. */
  #number = 0;

  constructor(options: LivenessOptions) {
    this.#options = options;
    this.#clock = guardedClock(options.clock, (run) => this.#guard(run));
  }

  open(): void {
    this.#arm();
  }

  close(): void {
    if (this.#timer !== null) this.#options.clock.clearTimer(this.#timer);
    this.#timer = null;
    for (const { actor, unfollow } of this.#pairs.values()) {
      actor.stop();
      unfollow();
    }
    this.#pairs.clear();
    this.#leadersToNotify.clear();
  }

  // ---------------------------------------------------------------------------------------------------- of leaders here

  /** @param acked the members that have acknowledged exactly this fact, and nothing is changing. */
  lead(leader: CarriedLeader, self: PeerId, fact: Fact, acked: readonly PeerId[]): void {
    const { ensemble } = leader;
    const others = new Map(newestView(fact).map((peer) => [nodeOf(peer), peer]));
    others.delete(this.#options.name);
    for (const pair of this.#pairs.values()) if (!others.has(pair.node)) pair.led.remove(ensemble);
    for (const [node, member] of others) {
      const commit: CarriedCommit = { ensemble, leader: self, member, ballot: fact };
      this.#pair(node).led.set(leader, acked.includes(member) ? commit : null, this.#number + 1);
    }
  }

  /** It leads no more. */
  resign(ensemble: EnsembleName): void {
    for (const { led } of this.#pairs.values()) led.remove(ensemble);
  }

  /** Nodes that answer no beats. */
  silentNodes(): readonly NodeName[] {
    return [...this.#pairs.values()].filter((pair) => isIn(pair, "silent")).map(({ node }) => node);
  }

  /**
   * What a quorum has granted the leader of `fact` by beats; null without one. Beats stand for no commit while the members change: only then
   * may the leader be no member of the newest view.
   */
  grantOf(ensemble: EnsembleName, fact: Fact): Grant | null {
    if (stageOf(fact) !== "stable") return null;
    const { clock, name, settings } = this.#options;
    const view = newestView(fact);
    const grants = view
      .filter((peer) => nodeOf(peer) !== name)
      .map((peer) => this.#pairs.get(nodeOf(peer))?.led.grantOf(ensemble) ?? null)
      .filter((grant) => grant !== null);
    const own = { sent: readInstant(clock), leaseMs: settings().leaseMs };
    return commonGrant(own, grants, Math.floor(view.length / 2));
  }

  // -------------------------------------------------------------------------------------------------- of followers here

  /** It has accepted this commit, and beats may stand for the next ones. */
  follow(follower: Follower, commit: CarriedCommit): void {
    this.#pair(nodeOf(commit.leader)).followed.add(follower, commit);
  }

  /** Beats do not stand for its leader's commits any more. */
  unfollow(ensemble: EnsembleName): void {
    for (const { followed } of this.#pairs.values()) followed.remove(ensemble);
  }

  /** Of the ensemble's leader, by beats; null while they do not stand for its commits. */
  contactOf(ensemble: EnsembleName): Contact | null {
    for (const { followed } of this.#pairs.values()) {
      const contact = followed.contactOf(ensemble);
      if (contact !== null) return contact;
    }
    return null;
  }

  /** The leaders at a node that peers here follow by its beats. */
  leadersAt(node: NodeName): Iterable<PeerId> {
    return this.#pairs.get(node)?.followed.leaders() ?? [];
  }

  // --------------------------------------------------------------------------------------------------------- other nodes

  /** Something came from this start of a node: what an earlier one led is led no more. */
  seen({ sender, boot }: Pick<Batch, "sender" | "boot">): void {
    if (this.#boots.get(sender) === boot) return;
    this.#boots.set(sender, boot);
    this.#pairs.get(sender)?.followed.lose();
  }

  receive(batch: Batch, message: Beat | BeatReply): void {
    // Without peers nothing is led or followed here.
    if (this.#timer === null) return;
    this.#guard(() => (message.type === "beat" ? this.#answer(batch, message) : this.#answered(batch, message)));
  }

  #answer({ sender, boot }: Batch, { number, sums }: Beat): void {
    const { leaseMs } = this.#options.settings();
    const equal = this.#pair(sender).followed.compare(sums, this.#clock.now(), leaseMs);
    // Whole milliseconds travel; the peers promise at least as much.
    this.#send(sender, { type: "beatReply", boot, number, leaseMs: Math.floor(leaseMs), equal });
  }

  #answered({ sender }: Batch, { boot, number, leaseMs, equal }: BeatReply): void {
    // Numbers begin anew with each start of this node.
    const pair = this.#pairs.get(sender);
    if (boot !== this.#options.boot || pair === undefined) return;
    pair.answered = this.#number;
    if (isIn(pair, "silent")) pair.actor.send({ type: "answered" });
    for (const leader of pair.led.answered(number, leaseMs, equal)) leader.commitDue();
  }

  /** Nobody listens at that node. */
  undelivered(node: NodeName): void {
    const pair = this.#pairs.get(node);
    if (pair === undefined) return;
    pair.actor.send({ type: "undelivered" });
    pair.followed.lose();
  }

  #pair(node: NodeName): Pair {
    const known = this.#pairs.get(node);
    if (known !== undefined) return known;
    const { name, clock, tracer, crashed } = this.#options;
    const led = new LedEnsembles(clock);
    const machine = hosted(livenessMachine, {
      actions: {
        // Not within the chart's own step: the leaders ask who is silent.
        notifyLeaders: () =>
          this.#clock.defer(() => {
            for (const leader of led.leaders()) this.#leadersToNotify.set(leader.ensemble, leader);
            this.#notifySome(maxDue);
          }),
      },
    });
    const id = `liveness:${node}/${name}`;
    const actor = makeChart(machine, { id, clock, crashed });
    const unfollow = tracer.follow(id, "liveness", actor, () => ({ node }));
    const pair: Pair = { node, led, followed: new FollowedEnsembles(), actor, unfollow, answered: 0 };
    this.#pairs.set(node, pair);
    actor.start();
    return pair;
  }

  /** What fails here is no single peer's: all peers of the node start again. */
  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#options.crashed(error);
    }
  }

  #arm(): void {
    const pauseMs = pauseUntilTick(this.#clock.now(), this.#options.settings().tickMs);
    this.#timer = this.#clock.setTimer(() => this.#tick(), pauseMs);
  }

  #tick(): void {
    const { followerTimeoutMs } = this.#options.settings();
    this.#arm();
    this.#number += 1;
    for (const pair of this.#pairs.values()) this.#beat(pair);
    // After a pause of this node, beats that have waited are read first.
    this.#clock.defer(() => {
      for (const { followed } of this.#pairs.values()) followed.sweep(this.#clock.now(), followerTimeoutMs);
      if (this.#leadersToNotify.size > 0) this.#notifySome(noticesPerTick);
    });
  }

  #notifySome(most: number): void {
    for (const leader of [...this.#leadersToNotify.values()].slice(0, most)) {
      this.#leadersToNotify.delete(leader.ensemble);
      leader.commitDue("if silence is news");
    }
  }

  #beat(pair: Pair): void {
    const { node, led, actor } = pair;
    const number = this.#number;
    if (led.isEmpty) {
      if (!isIn(pair, "unused")) actor.send({ type: "ended" });
      // If that node is gone, the bus says so at once. Then its followers need not wait for their timeout.
      if (pair.followed.missesBeat(this.#clock.now() - lateTicks * this.#options.settings().tickMs))
        this.#send(node, { type: "beat", number, sums: led.beat(number) });
      return;
    }
    if (isIn(pair, "unused")) {
      pair.answered = number - 1;
      actor.send({ type: "began" });
    }
    if (isIn(pair, "answering") && number - pair.answered > maxUnanswered) actor.send({ type: "unanswered" });
    this.#send(node, { type: "beat", number, sums: led.beat(number) });
  }

  /** Once all that was written before is durable: an answer may promise what is in there, and a node with a hung disk falls silent. */
  #send(node: NodeName, message: Message): void {
    this.#options.outbox()?.publish({ kind: "peer", node }, message);
  }
}

function isIn({ actor }: Pair, state: "unused" | "answering" | "silent"): boolean {
  return actor.getSnapshot().value === state;
}
