/**
 * The client's side of gets in one round trip (PROTOCOL R35, decision 0046). With a frame of gets, the client asks
 * _witnesses_ whether they follow the leader, and names them to that leader, which may then skip its epoch check. So a
 * result counts only after a yes of each named witness. Time decides only whom to ask, and when to give up.
 */
import { ensembleNameOf } from "#protocol/cluster/ensemble-id";
import type {
  NamedWitnesses,
  Witness,
  WitnessAnswer,
  WitnessOffer,
  WitnessQuestion,
} from "#protocol/consensus/witnesses";
import { type EnsembleName, type NodeName, nodeOf } from "#protocol/identifiers";
import type { Batch, Bus, Clock } from "#protocol/ports";
import { InFlight } from "../../runtime/in-flight.ts";
import { push } from "../../runtime/publish.ts";
import type { Command } from "../command.ts";
import type { KnownLeader, Locator } from "../discovery/locator.ts";
import type { Deadline, Deadlines } from "../timeouts/deadlines.ts";

/** A witness may take twice as long as the leader or as its own last answer, and this much longer. */
const patienceMs = 4;
/** A slower answer tells of a hang, and not of the distance. */
const maxDelayMs = 300;
/** At this interval, the gets of an ensemble fetch a new offer, and measure the round trip to each candidate. */
const refreshMs = 1000;

export interface WitnessPorts {
  readonly bus: Bus;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly locator: Pick<Locator, "leaderOf">;
}

/** What `ask` reads of a `ClientOperation`. */
interface Call {
  readonly command: Command;
  readonly hasLostWitness: boolean;
}

interface Candidate {
  readonly witness: Witness;
  readonly node: NodeName;
  /** The round trip of its last answer, in whole milliseconds: 0 before the first one, and Infinity after a no or silence. */
  delayMs: number;
}

/** The last offer of an ensemble's leader, whose frame had this `cluster` and `boot`. */
interface Panel extends Pick<Batch, "cluster" | "boot"> {
  readonly offer: WitnessOffer | null;
  /** The candidates, the nearest first. */
  readonly candidates: Candidate[];
  refreshAtMs: number;
}

/** The question about the gets of one ensemble in one frame. */
export interface Question {
  readonly id: number;
  readonly name: EnsembleName;
  readonly cluster: string;
  readonly askedAtMs: number;
  /** The named witnesses that have not said yes. */
  readonly missing: Candidate[];
  /** The gets of an outdated question are repeated with the witnesses of the new offer, and those of a failed one with none. */
  state: "open" | "confirmed" | "outdated" | "failed";
  readonly held: (() => void)[];
  timer: Deadline | undefined;
}

/** The messages that precede the requests in the leader's frame, and the question of each ensemble that has one. */
export interface Asked {
  readonly named: NamedWitnesses[];
  readonly questions: Map<EnsembleName, Question | undefined>;
}

export class Witnesses {
  readonly #ports: WitnessPorts;
  readonly #panels = new Map<EnsembleName, Panel>();
  readonly #open = new InFlight<number, Question>();
  #nextId = 1;

  constructor(ports: WitnessPorts) {
    this.#ports = ports;
  }

  /** Asks the witnesses for a batch. A question covers all gets of its ensemble, because the leader applies it to all. */
  ask(operations: readonly Call[], leaders: readonly KnownLeader[], nowMs: number): Asked | undefined {
    let asked: Asked | undefined;
    for (const { command, hasLostWitness } of operations) {
      if (command.op !== "get") continue;
      asked ??= { named: [], questions: new Map() };
      if (hasLostWitness) asked.questions.set(command.ensemble, undefined);
    }
    if (asked === undefined) return undefined;
    const toNodes = new Map<NodeName, WitnessQuestion[]>();
    for (let at = 0; at < operations.length; at += 1) {
      const { op, ensemble } = (operations[at] as Call).command;
      const leader = leaders[at] as KnownLeader;
      if (op === "get" && !asked.questions.has(ensemble))
        asked.questions.set(ensemble, this.#askAbout(ensemble, leader, nowMs, asked.named, toNodes));
    }
    for (const [node, messages] of toNodes) this.#ports.bus.publish({ kind: "client", node }, messages);
    return asked;
  }

  #askAbout(
    name: EnsembleName,
    { boot }: KnownLeader,
    nowMs: number,
    named: NamedWitnesses[],
    toNodes: Map<NodeName, WitnessQuestion[]>,
  ): Question | undefined {
    let panel = this.#panels.get(name);
    if (panel?.boot !== boot)
      this.#panels.set(name, (panel = { cluster: "", boot, offer: null, candidates: [], refreshAtMs: nowMs }));
    const { offer, candidates, cluster } = panel;
    const wantsOffer = nowMs >= panel.refreshAtMs;
    if (wantsOffer) panel.refreshAtMs = nowMs + refreshMs;
    const needed = offer?.needed ?? 0;
    const missing = (candidates[needed - 1]?.delayMs ?? Infinity) < Infinity ? candidates.slice(0, needed) : [];
    if (missing.length === 0 && !wantsOffer) return undefined;
    const witnesses = missing.map(({ witness }) => witness);
    named.push({
      type: "witnesses",
      ensemble: offer?.ensemble ?? name,
      epoch: offer?.epoch ?? 0,
      witnesses,
      wantsOffer,
    });
    if (offer === null) return undefined;
    const { ensemble, epoch, leader } = offer;
    const id = this.#nextId++;
    const askedAtMs = Math.max(0, Math.floor(nowMs));
    for (const { node, witness } of wantsOffer ? candidates : missing) {
      const to = witness.peer;
      push(toNodes, node, { type: "witnessQuestion", id, ensemble, epoch, leader, leaderBoot: boot, to, askedAtMs });
    }
    if (missing.length === 0) return undefined;
    const question: Question = {
      id,
      name,
      cluster,
      askedAtMs: nowMs,
      missing,
      state: "open",
      held: [],
      timer: undefined,
    };
    this.#open.set(id, question);
    return question;
  }

  /** Calls `then` when the open question is confirmed or has failed. */
  hold(question: Question, then: () => void): void {
    const { clock, deadlines } = this.#ports;
    const { name, askedAtMs, missing, held } = question;
    if (held.push(then) > 1) return;
    let expectedMs = clock.now() - askedAtMs;
    for (const { delayMs } of missing) if (delayMs < maxDelayMs) expectedMs = Math.max(expectedMs, delayMs);
    question.timer = deadlines.set(askedAtMs + 2 * expectedMs + patienceMs, () => {
      for (const witness of missing) witness.delayMs = Infinity;
      rank(this.#panels.get(name)?.candidates ?? []);
      this.#end(question, "failed");
    });
  }

  /** Forgets the questions of a batch whose requests have all ended. */
  drop(asked: Asked | undefined): void {
    if (asked === undefined || this.#open.size === 0) return;
    for (const question of asked.questions.values()) if (question?.state === "open") this.#end(question, "failed");
  }

  receive(batch: Batch, message: WitnessOffer | WitnessAnswer): void {
    if (message.type === "witnessOffer") return this.#takeOffer(batch, message);
    const { sender, boot, cluster } = batch;
    this.#measure(batch, message);
    const question = this.#open.get(message.id);
    const at = question?.missing.findIndex(({ node }) => node === sender) ?? -1;
    if (question === undefined || at === -1) return undefined;
    // Another process of that name may run on a directory that has forgotten its promises.
    const isNamed = boot === question.missing[at]?.witness.boot && cluster === question.cluster;
    if (!isNamed || !message.follows) return this.#end(question, "failed");
    question.missing.splice(at, 1);
    return question.missing.length === 0 ? this.#end(question, "confirmed") : undefined;
  }

  #measure({ sender, boot }: Batch, { ensemble, askedAtMs, follows }: WitnessAnswer): void {
    const candidates = this.#panels.get(ensembleNameOf(ensemble))?.candidates ?? [];
    const candidate = candidates.find(({ node }) => node === sender);
    const isYes = follows && boot === candidate?.witness.boot;
    const delayMs = isYes ? Math.floor(this.#ports.clock.now()) - askedAtMs : Infinity;
    if (candidate === undefined || candidate.delayMs === delayMs) return;
    candidate.delayMs = delayMs;
    rank(candidates);
  }

  #takeOffer({ sender, boot, cluster }: Batch, offer: WitnessOffer): void {
    const name = ensembleNameOf(offer.ensemble);
    const leader = this.#ports.locator.leaderOf(name);
    if (leader?.node !== sender || leader.boot !== boot) return;
    const before = this.#panels.get(name);
    const known = before?.offer?.epoch === offer.epoch ? before.candidates : [];
    const candidates = offer.candidates.map(
      (witness): Candidate =>
        known.find((one) => one.witness.boot === witness.boot && one.witness.peer === witness.peer) ?? {
          witness,
          node: nodeOf(witness.peer),
          delayMs: 0,
        },
    );
    rank(candidates);
    // The next get measures the new candidates.
    const isNew = candidates.some((one) => !known.includes(one));
    const refreshAtMs = this.#ports.clock.now() + (isNew ? 0 : refreshMs);
    this.#panels.set(name, { cluster, boot, offer, candidates, refreshAtMs });
    // The leader leaves out a silent member, so no get waits for that one. An empty offer says nothing about members.
    const isLeftOut = ({ node }: Candidate): boolean => !candidates.some((one) => one.node === node);
    for (const question of [...this.#open.values()])
      if (question.name === name && candidates.length > 0 && question.missing.some(isLeftOut))
        this.#end(question, "outdated");
  }

  #end(question: Question, state: Exclude<Question["state"], "open">): void {
    question.state = state;
    this.#open.delete(question.id);
    this.#ports.deadlines.cancel(question.timer);
    for (const then of question.held) then();
  }
}

function rank(candidates: Candidate[]): void {
  candidates.sort((a, b) => (a.delayMs === b.delayMs ? 0 : a.delayMs < b.delayMs ? -1 : 1));
}
