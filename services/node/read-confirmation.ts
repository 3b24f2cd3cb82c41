/**
 * A node's part in the confirmation of gets (PROTOCOL R19, R35, decision 0046). As a leader, it counts the witnesses that
 * a frame names, or begins an epoch check. As a follower, it answers the question of a client.
 */
import { ensembleNameOf } from "#protocol/cluster/ensemble-id";
import { newestView, stageOf } from "#protocol/consensus/views";
import type { NamedWitnesses, Witness, WitnessOffer, WitnessQuestion } from "#protocol/consensus/witnesses";
import { nodeOf, type PeerId } from "#protocol/identifiers";
import type { ClientRequest, Message } from "#protocol/messages";
import type { Batch, Clock } from "#protocol/ports";
import { followedKeyPrefix } from "#protocol/trace";
import { rejectLeaderReason } from "../consensus/gate.ts";
import type { NodeHeartbeats } from "../consensus/heartbeats/node-heartbeats.ts";
import type { PeerHost } from "../consensus/peer-host.ts";
import type { Outbox } from "../runtime/outbox.ts";
import type { Tracer } from "../runtime/tracer.ts";
import { Crowding } from "./crowding.ts";
import type { PeerSet } from "./peer-set.ts";

export interface ReadConfirmationPorts {
  readonly clock: Clock;
  readonly peers: Pick<PeerSet, "get" | "withId">;
  readonly liveness: Pick<NodeHeartbeats, "silentNodes" | "roundTrips" | "nearestMs">;
  readonly tracer: Pick<Tracer, "counted" | "witnessed">;
  outbox(): Outbox | null;
  /** Returns the only boot from which this node takes that peer's messages, or undefined if it takes none. */
  bootOf(peer: PeerId): string | undefined;
  /** Whether this node trusts no lease. */
  usesWitnesses(): boolean;
}

export class ReadConfirmation {
  readonly #ports: ReadConfirmationPorts;
  readonly #crowding: Crowding;

  constructor(ports: ReadConfirmationPorts) {
    this.#ports = ports;
    this.#crowding = new Crowding(ports.clock, () => ports.liveness.nearestMs());
  }

  /** Takes a client's frame before its requests run. The checks leave first, so that followers answer while leaders read. */
  receive({ messages, replyTo, sender }: Batch, arrival: number): void {
    const { peers, tracer } = this.#ports;
    let last = "";
    let hasBegun = false;
    for (const message of messages) {
      if (message.type === "witnessQuestion") tracer.witnessed(sender, message, this.#answer(replyTo, message));
      else if (message.type === "witnesses") this.#count(replyTo, message, arrival);
      if (message.type !== "request" || message.op !== "get") continue;
      if (message.key.startsWith(followedKeyPrefix)) this.#trace(message, messages, arrival);
      if (message.ensemble === last) continue;
      last = message.ensemble;
      if (peers.get(last)?.expectReads(arrival) === true) hasBegun = true;
    }
    if (last !== "") this.#crowding.arrived(replyTo);
    if (hasBegun) this.#ports.outbox()?.sendEarlyNow();
  }

  /** Tells a client that has just found this leader about its witnesses, if there are any. */
  introduce(address: string, peer: PeerHost | undefined): void {
    const offer = peer?.gate.serving === true ? this.#offerOf(peer) : undefined;
    if (offer !== undefined && offer.candidates.length > 0) this.#ports.outbox()?.replyEarly(address, offer);
  }

  /** A witness says yes to the leader whose epoch check it would confirm. */
  #answer(address: string, { id, ensemble, epoch, leader, leaderBoot, to, askedAtMs }: WitnessQuestion): boolean {
    const peer = this.#ports.peers.withId(ensemble);
    const follows =
      peer?.self === to &&
      rejectLeaderReason(peer.gate, leader, epoch) === null &&
      this.#ports.bootOf(leader) === leaderBoot;
    this.#ports.outbox()?.replyEarly(address, { type: "witnessed", id, ensemble, askedAtMs, follows });
    return follows;
  }

  /** A leader counts the witnesses whose replies to an epoch check it would count. */
  #count(address: string, { ensemble, epoch, witnesses, wantsOffer }: NamedWitnesses, arrival: number): void {
    const leader = this.#ports.peers.get(ensembleNameOf(ensemble));
    if (leader?.gate.serving !== true) return;
    const current: PeerId[] = [];
    for (const { peer, boot } of witnesses) if (this.#ports.bootOf(peer) === boot) current.push(peer);
    const isCounted = leader.id === ensemble && leader.gate.epoch === epoch && leader.countWitnesses(current, arrival);
    if (wantsOffer || !isCounted || this.#crowding.isCrowded)
      this.#ports.outbox()?.replyEarly(address, this.#offerOf(leader));
  }

  #trace(get: ClientRequest, messages: readonly Message[], arrival: number): void {
    const leader = this.#ports.peers.get(get.ensemble);
    if (leader?.gate.serving !== true) return;
    const named = messages.flatMap((one) =>
      one.type === "witnesses" && one.ensemble === leader.id ? one.witnesses : [],
    );
    const counted = leader.isWitnessed(get, arrival) ? named.map(({ peer }) => peer) : [];
    this.#ports.tracer.counted(get, counted, leader.context.fact.views);
  }

  #offerOf({ id, self, gate, context: { fact } }: PeerHost): WitnessOffer {
    const view = newestView(fact);
    const needed = view.length >> 1;
    const silent = this.#ports.liveness.silentNodes();
    const candidates = view.flatMap((peer): Witness | [] => {
      const boot = peer === self || silent.includes(nodeOf(peer)) ? undefined : this.#ports.bootOf(peer);
      return boot === undefined ? [] : { peer, boot };
    });
    const trips = new Map(this.#ports.liveness.roundTrips().map(({ node, ms }) => [node, ms]));
    // A client begins in this order, and then goes by its own round trips.
    candidates.sort((a, b) => (trips.get(nodeOf(a.peer)) ?? 0) - (trips.get(nodeOf(b.peer)) ?? 0));
    const isUseful = this.#ports.usesWitnesses() && stageOf(fact) === "stable" && !this.#crowding.isCrowded;
    const offer = { type: "witnessOffer", ensemble: id, epoch: gate.epoch, leader: self, needed } as const;
    return { ...offer, candidates: isUseful && candidates.length >= needed ? candidates : [] };
  }
}
