/**
 * Gossip between the managers of one cluster. Source: riak_ensemble_manager `send_gossip`, which periodically sends the
 * whole state to ten random nodes. Here a round sends only differences:
 * 1. A sends a summary, which is a hash of its state.
 * 2. If B's summary differs, B replies with a digest of its versions.
 * 3. A sends the entries that B lacks, and its own digest if B has entries that A lacks.
 * 4. B sends those entries.
 *
 * A node also pushes its own changes at once. Frames may be lost or repeated, because each message merges
 * independently.
 */
import { hash } from "node:crypto";
import {
  digestOf,
  ensembleNamed,
  hasNews,
  memberNamed,
  membersIn,
  deltaSince,
  splitState,
  placesOf,
  rootEnsemble,
  type ClusterState,
} from "#protocol/cluster/cluster-state";
import { nodeOf, type NodeName } from "#protocol/identifiers";
import type { Gossip, Message } from "#protocol/messages";
import type { Random } from "#protocol/ports";
import { encodeState } from "./state-codec.ts";

/** The number of random nodes that receive each round of gossip. */
const sampleSize = 10;
/** The maximum number of ensembles in one message. Each takes a few hundred bytes, so the message fits into a frame. */
const ensemblesPerMessage = 500;

export interface GossipPorts {
  readonly self: NodeName;
  readonly random: Random;
  /** Whether this node is short of disk space. */
  isShort(): boolean;
  send(node: NodeName, message: Message): void;
}

export class Gossiper {
  readonly #ports: GossipPorts;
  #summarized: ClusterState | null = null;
  #summary = "";

  constructor(ports: GossipPorts) {
    this.#ports = ports;
  }

  /**
   * Starts a round of gossip by sending the summary to a random sample of nodes. The sample always has the leader of
   * the root ensemble, which learns from it that this node is up.
   */
  round(state: ClusterState): void {
    const sample = this.#sample(state);
    const leader = nodeOf(ensembleNamed(state, rootEnsemble)?.leader ?? "");
    const lacksLeader =
      leader !== this.#ports.self && memberNamed(state, leader) !== undefined && !sample.includes(leader);
    for (const node of lacksLeader ? sample.with(0, leader) : sample) this.#send(node, state, {});
  }

  /** Pushes `news`, a part of `state`, to a random sample of nodes, to the nodes of the ensembles in `news`, and to leaving or removed nodes. A deleted entry names no nodes, so all of them get it. */
  spread(state: ClusterState, news: ClusterState): void {
    const concerned = new Set<NodeName>(this.#sample(state));
    for (const info of news.ensembles) for (const peer of placesOf(state, info)) concerned.add(nodeOf(peer));
    if (news.ensembles.some(({ deleted }) => deleted)) for (const { name } of membersIn(state)) concerned.add(name);
    for (const { name } of news.removed) concerned.add(name);
    for (const { name, leaving } of news.members.nodes) if (leaving) concerned.add(name);
    concerned.delete(this.#ports.self);
    for (const node of concerned) this.sendTo(node, state, news);
  }

  sendTo(node: NodeName, state: ClusterState, news: ClusterState): void {
    for (const piece of splitState(news, ensemblesPerMessage)) this.#send(node, state, { news: piece });
  }

  /** Responds to a gossip message. The caller has already merged the message's entries into `state`. */
  respond(state: ClusterState, message: Gossip): void {
    const { node, digest, news } = message;
    if (digest !== null) {
      const lacking = deltaSince(state, digest);
      const wanted = hasNews(digest, state) ? digestOf(state) : null;
      if (lacking !== null) this.sendTo(node, state, lacking);
      if (wanted !== null) this.#send(node, state, { digest: wanted });
    } else if (news === null && message.summary !== this.#summaryOf(state)) {
      this.#send(node, state, { digest: digestOf(state) });
    }
  }

  #send(to: NodeName, state: ClusterState, parts: Partial<Gossip>): void {
    const message: Gossip = {
      type: "gossip",
      node: this.#ports.self,
      cluster: state.id,
      summary: this.#summaryOf(state),
      digest: null,
      news: null,
      ...(this.#ports.isShort() && { isShort: true }),
      ...parts,
    };
    this.#ports.send(to, message);
  }

  #summaryOf(state: ClusterState): string {
    if (this.#summarized !== state) {
      this.#summarized = state;
      this.#summary = hash("sha256", encodeState(state), "hex").slice(0, 32);
    }
    return this.#summary;
  }

  #sample(state: ClusterState): readonly NodeName[] {
    const { random, self } = this.#ports;
    const others = membersIn(state)
      .map(({ name }) => name)
      .filter((name) => name !== self);
    if (others.length <= sampleSize) return others;
    for (let at = 0; at < sampleSize; at += 1) {
      const other = at + random.below(others.length - at);
      [others[at], others[other]] = [others[other] as NodeName, others[at] as NodeName];
    }
    return others.slice(0, sampleSize);
  }
}
