/**
 * The election model: a world is the state of three peers and the messages between them. This file computes its
 * successors.
 *
 * The network loses, reorders and optionally repeats messages. A loss needs no step of its own, because a message may
 * simply never be delivered. Messages are dropped only if they exceed the limit, and then any of them may be the lost
 * one. Two kinds are also dropped because they can have no effect: a reply that nobody awaits, and a late request below
 * its receiver's durable promise, if the chart's step confirms that it does nothing (`prune`).
 *
 * Time is not modelled. A lease promise may end whenever its timer runs. All earlier grants of that peer then expire,
 * both in leases and in transit. A lease is valid until then or until its leader steps down, which is its longest
 * possible duration.
 */
import { invariant } from "#common/errors";
import { Ghosts, type Budgets } from "./ghost.ts";
import { describePacket } from "./packets.ts";
import { type LocalEvent, type Peers, type PeerTransition } from "./peers.ts";
import { describeState } from "./peer-states.ts";
import { isMirror, localIndex, noPeerAt, peerCount, renamings, toPosition, viewFrom } from "./positions.ts";
import type { PeerBreach, Rule } from "./rules.ts";
import type { SearchModel, Visitor } from "../search/search.ts";

export interface WorldOptions extends Budgets {
  readonly epochs: number;
  /**
   * The limit for messages in flight, of which each is delivered once. With 0 there is no limit, and each may be
   * delivered any number of times, at any time. That includes the behaviour under every limit.
   */
  readonly inFlight: number;
  /** Whether states that differ only by the peers' names are merged. */
  readonly symmetry: boolean;
  /** Whether late requests without any effect are dropped, and replies with the same effect are merged. */
  readonly prune: boolean;
}

/** A move of the model. Its description is built only on request. */
export interface WorldMove {
  readonly position: number;
  readonly packet: number;
  readonly isLate: boolean;
  readonly event: LocalEvent | null;
}

export interface WorldCounts {
  transitions: number;
  /** The number of steps that were not followed, because they exceed the bound on epochs. */
  aboveEpochs: number;
  /** The number of steps that exceeded the limit for messages. Each way to lose the excess gives one successor. */
  overflows: number;
  maxInFlight: number;
}

const ghostWord = peerCount;
const firstPacketWord = peerCount + 1;
/** The capacity for messages, if no option limits them. An assertion fails if it is too small. */
const maxCapacity = 36;
/** The number of words in a state before its messages. */
const headWords = firstPacketWord;

export class PeerModel implements SearchModel<WorldMove, Rule> {
  readonly words: number;
  readonly headWords = headWords;
  readonly #capacity: number;
  readonly counts: WorldCounts = { transitions: 0, aboveEpochs: 0, overflows: 0, maxInFlight: 0 };
  /** The move that led to the state which the visitor is being shown. */
  move: WorldMove = { position: 0, packet: -1, isLate: false, event: null };
  readonly #peers: Peers;
  readonly #options: WorldOptions;
  readonly #ghosts: Ghosts;
  readonly #rules: ReadonlySet<Rule>;
  readonly #at: number[] = [0, 0, 0];
  #ghost = 0;
  #packets: number[] = [];
  readonly #raw: Int32Array;
  readonly #candidate: Int32Array;
  readonly #kept: Int32Array;
  readonly #sorted: number[] = [];

  constructor(peers: Peers, options: WorldOptions, rules: ReadonlySet<Rule>) {
    this.#peers = peers;
    this.#options = options;
    this.#rules = rules;
    this.#ghosts = new Ghosts(options.epochs);
    this.#capacity = options.inFlight === 0 ? maxCapacity : options.inFlight;
    this.words = firstPacketWord + Math.ceil(this.#capacity / 2);
    this.#raw = new Int32Array(this.words);
    this.#candidate = new Int32Array(this.words);
    this.#kept = new Int32Array(this.words);
  }

  /** Returns the initial state, in which all three peers have just started and no message is in flight. */
  begin(peer: number): Int32Array {
    const state = this.#raw;
    state.fill(0);
    for (let position = 0; position < peerCount; position += 1) state[position] = peer;
    state[ghostWord] = this.#ghosts.make(this.#options);
    return state;
  }

  /** Calls `visitor` for every world one step after `state`. */
  expand(state: Int32Array, visitor: Visitor<Rule>): void {
    this.#load(state);
    for (let position = 0; position < peerCount; position += 1) {
      const id = this.#at[position] ?? 0;
      for (const event of this.#peers.events(id)) this.#happen(position, event, visitor);
      for (const breach of this.#peers.stuck(id)) this.#breach(visitor, breach);
    }
    const packets = this.#packets;
    for (let index = 0; index < packets.length; index += 1) {
      const packet = packets[index] ?? 0;
      if (packet === packets[index - 1]) continue;
      const { to } = this.#peers.packets.of(packet);
      const id = this.#at[to] ?? 0;
      const seen = this.#peers.packets.renamed(packet, viewFrom(to));
      this.move = { position: to, packet, isLate: false, event: null };
      this.#follow(to, this.#peers.deliver(id, seen, false), index, this.#ghost, visitor);
      if (!this.#peers.isTimed(id, seen)) continue;
      this.move = { position: to, packet, isLate: true, event: null };
      this.#follow(to, this.#peers.deliver(id, seen, true), index, this.#ghost, visitor);
    }
  }

  describe(state: Int32Array): string[] {
    this.#load(state);
    const lines = this.#at.map((id, position) => {
      const name = (local: number) => peerName(toPosition(position, local));
      return `${peerName(position)}: ${describeState(this.#peers.states.of(id), name)}`;
    });
    const flying = this.#packets.map((packet) => describePacket(this.#peers.packets.of(packet), peerName));
    return flying.length === 0 ? lines : [...lines, `in flight: ${flying.join("; ")}`];
  }

  describeMove({ position, packet, isLate, event }: WorldMove): string {
    if (event !== null) return `${peerName(position)}: ${event.name}`;
    const what = describePacket(this.#peers.packets.of(packet), peerName);
    return `${peerName(position)} takes ${what}${isLate ? ", its leader not heard lately" : ""}`;
  }

  #load(state: Int32Array): void {
    for (let position = 0; position < peerCount; position += 1) this.#at[position] = state[position] ?? 0;
    this.#ghost = state[ghostWord] ?? 0;
    this.#packets = unpack(state, this.words);
  }

  #happen(position: number, event: LocalEvent, visitor: Visitor<Rule>): void {
    const ghosts = this.#ghosts;
    let ghost = this.#ghost;
    switch (event.kind) {
      case "crash":
      case "stepDown":
      case "treeCorrupted": {
        const budget = ({ crash: "crashes", stepDown: "stepDowns", treeCorrupted: "damages" } as const)[event.kind];
        if (ghosts.left(ghost, budget) === 0) return;
        ghost = ghosts.spend(ghost, budget);
        break;
      }
      case "exchangeComplete":
        if (!this.#mayComplete(position)) return;
        break;
      case "timeout":
      case "leasePromiseEnded":
      case "exchangeFailed":
      case "repairComplete":
      case "leaseLost":
        break;
    }
    this.move = { position, packet: -1, isLate: false, event };
    this.#follow(position, event.step, -1, ghost, visitor);
  }

  /** docs/internals/decisions/0015: a leader reads a quorum, itself counted; a follower copies its leader. */
  #mayComplete(position: number): boolean {
    const { exchange, snapshot } = this.#peers.states.of(this.#at[position] ?? 0);
    if (exchange === null) return false;
    const leader = localIndex(snapshot.context.leader);
    for (let local = 1; local < peerCount; local += 1) {
      const id = this.#at[toPosition(position, local)] ?? 0;
      const isAsked = exchange.sync || leader === local;
      if (isAsked && this.#peers.mayRead(id, peerCount - local, exchange.epoch, exchange.sync)) return true;
    }
    return false;
  }

  #breach(visitor: Visitor<Rule>, breach: PeerBreach): void {
    if (this.#rules.has(breach.rule)) visitor.breached(breach);
  }

  #follow(position: number, step: PeerTransition, taken: number, ghostBefore: number, visitor: Visitor<Rule>): void {
    this.counts.transitions += 1;
    for (const breach of step.breaches) this.#breach(visitor, breach);
    if (step.next === -1) return;
    const { states } = this.#peers;
    if ((states.facts[step.next]?.promise ?? 0) > this.#options.epochs) {
      this.counts.aboveEpochs += 1;
      return;
    }
    const isPaid = this.move.event?.kind === "leasePromiseEnded";
    const isAnswer = taken !== -1 && step.next === this.#at[position] && step.keepsRound;
    // The replies to this packet are in flight already: see `#answerAll`.
    if (isAnswer && this.#options.inFlight === 0) return;
    const before = [...this.#at];
    this.#at[position] = step.next;
    if (isPaid) this.#runOut(position);
    let ghost = ghostBefore;
    if (step.began > 0) {
      this.#judgeBeginning(position, step.began, before[position] ?? 0, visitor);
      ghost = this.#ghosts.withLeader(ghost, step.began, position);
    }
    this.#judgeLeases(visitor);
    const flying = this.#flyOn(position, step, taken, isPaid);
    this.#lose(flying, ghost, visitor);
    for (let each = 0; each < peerCount; each += 1) this.#at[each] = before[each] ?? 0;
  }

  /** Computes the messages in flight after a step of the peer at `position`. */
  #flyOn(position: number, step: PeerTransition, taken: number, isPaid: boolean): number[] {
    const { packets } = this.#peers;
    const flying: number[] = [];
    for (let index = 0; index < this.#packets.length; index += 1) {
      if (index === taken && this.#options.inFlight > 0) continue;
      let packet = this.#packets[index] ?? 0;
      const { from, to, awaited, grants } = packets.of(packet);
      if (to === position) {
        if (packets.isReply[packet] === true && !step.keepsRound) continue;
        this.#launch(packet, flying);
        continue;
      }
      if (from === position && awaited && !step.keepsRound && packets.isReply[packet] !== true) {
        packet = packets.unawaited(packet);
        if (this.#isSpent(packet)) continue;
      } else if (from === position && isPaid && grants) packet = packets.expired(packet);
      // The state of the packet's receiver has not changed.
      if (this.#options.inFlight > 0 || !flying.includes(packet)) flying.push(packet);
    }
    const carried = flying.length;
    for (const local of step.sent) this.#launch(packets.renamed(local, position), flying);
    if (this.#options.inFlight === 0) this.#answerAll(flying, position, carried);
    return flying;
  }

  #launch(packet: number, flying: number[]): void {
    const { packets } = this.#peers;
    if (this.#isSpent(packet)) return;
    const settled = this.#options.prune && packets.isReply[packet] === true ? this.#settle(packet) : packet;
    if (this.#options.inFlight > 0 || !flying.includes(settled)) flying.push(settled);
  }

  #settle(packet: number): number {
    const { packets } = this.#peers;
    const { to } = packets.of(packet);
    const seen = packets.renamed(packet, viewFrom(to));
    return packets.renamed(this.#peers.settled(this.#at[to] ?? 0, seen), to);
  }

  /**
   * Adds the replies of all deliveries that change no peer. If messages stay in flight, the state after such a delivery
   * subsumes the state before it.
   */
  #answerAll(flying: number[], changed: number, carried: number): void {
    const { packets } = this.#peers;
    // The list grows during the loop. A packet that was carried over to an unchanged peer has its replies already.
    for (let index = 0; index < flying.length; index += 1) {
      const packet = flying[index] ?? 0;
      const { to } = packets.of(packet);
      if (index < carried && to !== changed) continue;
      const id = this.#at[to] ?? 0;
      const seen = packets.renamed(packet, viewFrom(to));
      for (const isLate of this.#peers.isTimed(id, seen) ? [false, true] : [false]) {
        const step = this.#peers.deliver(id, seen, isLate);
        if (step.next !== id || !step.keepsRound) continue;
        for (const local of step.sent) this.#launch(packets.renamed(local, to), flying);
      }
    }
  }

  /** Expires all leases that this peer has granted. */
  #runOut(position: number): void {
    for (let local = 1; local < peerCount; local += 1) {
      const leader = toPosition(position, local);
      this.#at[leader] = this.#peers.states.withoutLeaseOf(this.#at[leader] ?? 0, peerCount - local);
    }
  }

  /** Whether the packet is a late request that can never have an effect. */
  #isSpent(packet: number): boolean {
    const { packets, states } = this.#peers;
    const { kind, awaited, to, epoch } = packets.of(packet);
    if (awaited) return false;
    if (kind === "probe") return true;
    const id = this.#at[to] ?? 0;
    if (!this.#options.prune || epoch >= (states.facts[id]?.durablePromise ?? 0)) return false;
    const step = this.#peers.deliver(id, packets.renamed(packet, viewFrom(to)), false);
    return step.next === id && step.sent.length === 0;
  }

  /** Visits each way to drop the messages that exceed the limit. */
  #lose(flying: number[], ghost: number, visitor: Visitor<Rule>): void {
    flying.sort((a, b) => a - b);
    const surplus = flying.length - this.#capacity;
    invariant(surplus <= 0 || this.#options.inFlight > 0, "there is room for messages that are not bounded");
    if (surplus > 0) this.counts.overflows += 1;
    this.counts.maxInFlight = Math.max(this.counts.maxInFlight, Math.min(flying.length, this.#capacity));
    this.#choose(flying, 0, [], Math.max(0, surplus), ghost, visitor);
  }

  #choose(
    flying: readonly number[],
    from: number,
    kept: number[],
    toLose: number,
    ghost: number,
    visitor: Visitor<Rule>,
  ): void {
    if (toLose === 0) {
      const all = from === 0 ? flying : [...kept, ...flying.slice(from)];
      return this.#reach(all, ghost, visitor);
    }
    if (flying.length - from < toLose) return;
    // Equal packets are interchangeable, so only one of them is tried.
    if (from === 0 || flying[from] !== flying[from - 1] || kept.at(-1) !== flying[from])
      this.#choose(flying, from + 1, kept, toLose - 1, ghost, visitor);
    this.#choose(flying, from + 1, [...kept, flying[from] ?? 0], toLose, ghost, visitor);
  }

  #reach(flying: readonly number[], ghost: number, visitor: Visitor<Rule>): void {
    const raw = this.#raw;
    for (let position = 0; position < peerCount; position += 1) raw[position] = this.#at[position] ?? 0;
    raw[ghostWord] = ghost;
    pack(flying, raw, this.words);
    if (!this.#options.symmetry) return visitor.reached(raw, raw);
    const kept = this.#kept;
    kept.set(raw);
    for (let renaming = 1; renaming < renamings.length; renaming += 1) {
      if (this.#rename(renaming, ghost, flying)) kept.set(this.#candidate);
    }
    visitor.reached(raw, kept);
  }

  /** Writes the current state under a renaming into `#candidate`. @returns whether it is the smallest one so far. */
  #rename(renaming: number, ghost: number, flying: readonly number[]): boolean {
    const best = this.#kept;
    const { states, packets } = this.#peers;
    const to = renamings[renaming] ?? [];
    const candidate = this.#candidate;
    for (let position = 0; position < peerCount; position += 1) {
      const id = this.#at[position] ?? 0;
      candidate[to[position] ?? 0] = isMirror(renaming) ? states.mirrored(id) : id;
    }
    let order = 0;
    for (let word = 0; word < peerCount && order === 0; word += 1) order = (candidate[word] ?? 0) - (best[word] ?? 0);
    if (order > 0) return false;
    candidate[ghostWord] = this.#ghosts.renamed(ghost, renaming);
    const renamed = this.#sorted;
    renamed.length = 0;
    for (const packet of flying) renamed.push(packets.renamed(packet, renaming));
    if (renamed.length > 1) renamed.sort((a, b) => a - b);
    pack(renamed, candidate, this.words);
    for (let word = ghostWord; word < this.words && order === 0; word += 1)
      order = (candidate[word] ?? 0) - (best[word] ?? 0);
    return order < 0;
  }

  // ------------------------------------------------------------------------------------------- rules between the peers

  #judgeBeginning(position: number, epoch: number, before: number, visitor: Visitor<Rule>): void {
    const { states } = this.#peers;
    const name = peerName(position);
    const former = this.#ghosts.leaderOf(this.#ghost, epoch);
    if (former !== noPeerAt)
      this.#breach(visitor, {
        rule: "oneLeader",
        what: `epoch ${epoch} begins under ${name}, and began under ${peerName(former)}`,
      });
    const adopted = states.of(before).snapshot.context.fact.epoch;
    if (adopted >= epoch)
      this.#breach(visitor, { rule: "newestFact", what: `${name} leads ${epoch} from a fact of ${adopted}` });
    let promises = 0;
    const accepted: number[] = [];
    for (let local = 0; local < peerCount; local += 1) {
      const other = this.#at[toPosition(position, local)] ?? 0;
      const facts = states.facts[local === 0 ? before : other];
      if (facts === undefined) continue;
      const isForMe = facts.durablePromise === epoch && facts.durableCandidate === (peerCount - local) % peerCount;
      if (isForMe || facts.durablePromise > epoch) promises += 1;
      // A peer with a higher promise may have adopted its fact in a later candidacy, so no quorum need have accepted
      // that fact.
      if (facts.durablePromise <= epoch) accepted.push(facts.durableFact);
    }
    const quorum = (peerCount >> 1) + 1;
    if (promises < quorum)
      this.#breach(visitor, { rule: "quorumOfPromises", what: `${name} leads ${epoch} with ${promises} promises` });
    const chosen = accepted.sort((a, b) => b - a)[quorum - 1] ?? 0;
    if (adopted < chosen)
      this.#breach(visitor, {
        rule: "newestFact",
        what: `${name} leads ${epoch} from a fact of ${adopted}: a quorum holds one of ${chosen}`,
      });
  }

  #judgeLeases(visitor: Visitor<Rule>): void {
    const { facts } = this.#peers.states;
    for (let one = 0; one < peerCount; one += 1) {
      const holder = facts[this.#at[one] ?? 0];
      if (holder === undefined || holder.lease === 0 || holder.leads === 0) continue;
      for (let other = 0; other < peerCount; other += 1) {
        const leads = facts[this.#at[other] ?? 0]?.leads ?? 0;
        if (leads <= holder.leads) continue;
        this.#breach(visitor, {
          rule: "lease",
          what: `${peerName(one)} holds a valid lease of epoch ${holder.leads} while ${peerName(other)} leads ${leads}`,
        });
      }
    }
  }
}

function peerName(position: number): string {
  return position === noPeerAt ? "nobody" : `p${position + 1}`;
}

/** Packs two packets into each word, each as its id plus one. A 0 means no packet. */
function pack(packets: readonly number[], into: Int32Array, words: number): void {
  for (let word = firstPacketWord; word < words; word += 1) {
    const at = (word - firstPacketWord) * 2;
    into[word] = ((packets[at] ?? -1) + 1) | (((packets[at + 1] ?? -1) + 1) << 16);
  }
}

function unpack(state: Int32Array, words: number): number[] {
  const packets: number[] = [];
  for (let word = firstPacketWord; word < words; word += 1) {
    const pair = state[word] ?? 0;
    const low = pair & 0xffff;
    const high = pair >>> 16;
    if (low !== 0) packets.push(low - 1);
    if (high !== 0) packets.push(high - 1);
  }
  return packets;
}
