/**
 * Computes one step of one peer with the chart's pure transition, and applies the effects as its host would.
 *
 * In services/consensus/peer-host and services/runtime/outbox, the writes of a turn are durable before its messages
 * leave. So a step is atomic: a crash before its flush equals a crash before the step, with the message lost.
 */
import { createActor } from "quorate-xstate";
import { inertScope } from "#common/xstate-internals";
import type { AnswerParams, AskParams, ExchangeParams, PeerContext, PeerEvent } from "#machines/peer/types";
import type { PeerMachine } from "#machines/peer/machine";
import { invariant } from "#common/errors";
import type { PeerRecord } from "#protocol/consensus/fact";
import type { ReplyBody } from "#protocol/messages";
import { defaultSettings, type Settings } from "#protocol/settings";
import { blankPacket, nameOf, type Packet } from "./packets.ts";
import {
  canonicalContext,
  canonicalRecord,
  fixedFact,
  names,
  type HostState,
  type PeerSnapshot,
  type PeerState,
  type RunningExchange,
} from "./peer-states.ts";
import { localIndex, localNames } from "./positions.ts";

/** An effect as the pure transition returns it. */
interface StepEffect {
  readonly type: string;
  readonly info: { readonly context: PeerContext };
  readonly params: unknown;
}

type Save = (next: PeerRecord, before: PeerRecord) => PeerRecord;

/** A step before it is made canonical and judged. */
export interface RawStep {
  readonly value: PeerSnapshot["value"];
  readonly context: PeerContext;
  readonly host: HostState;
  readonly sent: readonly Packet[];
  /** The epoch whose leadership began, 0 when none did. */
  readonly began: number;
  /** Whether the peer still awaits the round that it awaited before the step, or awaited none. */
  readonly keepsRound: boolean;
}

export interface StepOptions {
  readonly machine: PeerMachine;
  /** Computes the record on disk after a step saves `next` over `before`. That is `next`, unless a fault is planted. */
  readonly save?: Save;
}

export const settings: Settings = { ...defaultSettings };
/** The time of an event that arrives after the peer's leader has been silent for too long. */
const longAfter = settings.followerTimeoutMs * 1000;

export class PeerStepper {
  readonly #options: StepOptions;
  readonly #effects: StepEffect[] = [];
  readonly #scope: never;
  readonly #fresh: PeerSnapshot;
  /** Steps of the chart that were computed. */
  computed = 0;

  constructor(options: StepOptions) {
    this.#options = options;
    const input = { self: localNames[0], settings, firstReq: names.next, seed: names.seed };
    const self = createActor(options.machine, { input });
    // XState's `transition` creates such a scope for each step. Reusing one takes a fifth of the time.
    this.#scope = inertScope(self, (effect) => this.#effects.push(effect as StepEffect));
    this.#fresh = self.getSnapshot();
  }

  /** Starts a peer from its durable record. */
  start(durable: PeerRecord): RawStep {
    const host: HostState = { durable, hasLeasePromise: false, exchange: null, lease: 0 };
    const step = this.step({ snapshot: this.#fresh, ...host }, { type: "ready", record: durable });
    // A restarted peer awaits no round from before the crash.
    return { ...step, keepsRound: false };
  }

  /** @throws what the chart throws. */
  step(state: PeerState, event: PeerEvent | { readonly type: string }): RawStep {
    const { snapshot } = state;
    this.computed += 1;
    this.#effects.length = 0;
    const next = this.#options.machine.transition(snapshot, event as PeerEvent, this.#scope) as PeerSnapshot;
    invariant(next.status === "active", `the chart goes on, instead of ${next.status}`);
    const host = new HostStep(state, event as PeerEvent, next.context, this.#options.save ?? ((record) => record));
    for (const effect of this.#effects) host.carryOut(effect);
    return {
      value: next.value,
      context: canonicalContext(next.context, host.newestLeasePromise),
      host: host.end(event as PeerEvent),
      sent: host.sent,
      began: host.began,
      keepsRound: snapshot.context.round === null || next.context.round?.req === names.round,
    };
  }
  /** Returns the replies that the chart would send for `event`. */
  answers(state: PeerState, event: PeerEvent): AnswerParams[] {
    this.computed += 1;
    this.#effects.length = 0;
    this.#options.machine.transition(state.snapshot, event, this.#scope);
    return this.#effects.filter(({ type }) => type === "answer").map(({ params }) => params as AnswerParams);
  }
}

/** Carries out one step's effects, as services/consensus/peer-host does. */
class HostStep {
  readonly sent: Packet[] = [];
  began = 0;
  newestLeasePromise: number | null;
  readonly #event: PeerEvent;
  readonly #before: PeerState;
  readonly #after: PeerContext;
  readonly #save: Save;
  #durable: PeerRecord;
  #hasLeasePromise: boolean;
  #exchange: RunningExchange | null;
  #lease: number;

  constructor(before: PeerState, event: PeerEvent, after: PeerContext, save: Save) {
    this.#before = before;
    this.#event = event;
    this.#after = after;
    this.#save = save;
    this.#durable = before.durable;
    this.#hasLeasePromise = before.hasLeasePromise;
    this.#exchange = before.exchange;
    this.#lease = before.lease;
    this.newestLeasePromise = before.hasLeasePromise ? names.leasePromise : null;
  }

  carryOut({ type, params, info }: StepEffect): void {
    switch (type) {
      case "saveRecord": {
        const { promised, fact, trusted, restartWaitMs } = info.context;
        this.#durable = canonicalRecord(this.#save({ promised, fact, trusted, restartWaitMs }, this.#durable));
        return;
      }
      case "ask":
        return this.#ask(params as AskParams);
      case "answer":
        return this.#answer(params as AnswerParams);
      case "promiseLease": {
        const { id, ms } = params as { readonly id: number; readonly ms: number };
        if (ms <= 0) return;
        this.#hasLeasePromise = true;
        this.newestLeasePromise = id;
        return;
      }
      case "startExchange": {
        const { epoch, sync } = params as ExchangeParams;
        this.#exchange = { epoch, sync };
        return;
      }
      case "cancelExchange":
        this.#exchange = null;
        return;
      case "lead":
        this.began = (params as { readonly epoch: number }).epoch;
        return;
      case "resign":
        this.#lease = 0;
        return;
      case "renewLease":
        if ((params as { readonly grantMs: number }).grantMs > 0) this.#lease = this.#grantors();
        return;
      case "handOver": {
        const { epoch, successor } = params as { readonly epoch: number; readonly successor: string };
        for (const to of [1, 2]) this.#send({ kind: "handover", to, epoch, named: localIndex(successor) });
        return;
      }
      case "open":
      case "close":
      case "startRepair":
      // Views are fixed in this model, so no membership change is requested.
      case "answerChange":
      case "xstate.raise":
      case "xstate.cancel":
        return;
      default:
        invariant(false, `the explorer knows the effect ${type}`);
    }
  }

  /** Returns the host's state after the step. An event that reports the end of an exchange clears that exchange. */
  end(event: PeerEvent): HostState {
    const isOver = event.type === "exchangeComplete" || event.type === "exchangeFailed";
    const isSame = this.#exchange === this.#before.exchange;
    return {
      durable: this.#durable,
      hasLeasePromise: this.#hasLeasePromise && event.type !== "leasePromiseEnded",
      exchange: isOver && isSame ? null : this.#exchange,
      lease: this.#lease,
    };
  }

  #send(packet: Partial<Packet> & Pick<Packet, "kind" | "to">): void {
    this.sent.push({ ...blankPacket, ...packet, from: 0 });
  }

  #ask({ req, to, ask }: AskParams): void {
    const awaited = this.#after.round?.req === req;
    for (const peer of to) {
      const packet = { to: localIndex(peer), awaited };
      if (ask.type === "commit") this.#send({ kind: "commit", ...packet, epoch: ask.fact.epoch, ...factOf(ask.fact) });
      else if (ask.type !== "probe") this.#send({ kind: ask.type, ...packet, epoch: ask.epoch });
      // A probe that nobody awaits is not sent, because its reply would change nothing.
      else if (awaited) this.#send({ kind: "probe", ...packet });
    }
  }

  #answer({ to, req, epoch, body }: AnswerParams): void {
    if (req !== names.round) return;
    const packet = { to: localIndex(to), epoch, awaited: true };
    if (body.kind === "promise") this.#send({ kind: "promise", ...packet, ...factOf(body.fact) });
    else if (body.kind === "granted") this.#send({ kind: "granted", ...packet, grants: body.leaseMs > 0 });
    else if (body.kind === "probed") this.#send({ kind: "probed", ...packet, named: localIndex(freshLeader(body)) });
    else if (body.kind === "ok" || body.kind === "nack") this.#send({ kind: body.kind, ...packet });
    else invariant(body.kind === "exchanging", `the explorer knows the answer ${body.kind}`);
  }

  /** Returns the peers that granted a lease in the ending round: the earlier voters, and the sender of this reply. */
  #grantors(): number {
    const event = this.#event;
    const { round } = this.#before.snapshot.context;
    let bits = event.type === "reply" ? 1 << localIndex(event.from) : 0;
    for (const { from } of round?.replies ?? []) bits |= 1 << localIndex(from);
    return bits;
  }
}

function factOf(fact: { readonly epoch: number; readonly seq: number; readonly leader: string }) {
  return { factEpoch: fact.epoch, factSeq: fact.seq, factLeader: localIndex(fact.leader) };
}

/** Mirrors the guard `leaderIn`, which ignores a leader that was not heard recently. */
function freshLeader({ leader, leaderAgeMs }: Extract<ReplyBody, { kind: "probed" }>): string {
  return leaderAgeMs * 2 <= settings.followerTimeoutMs ? leader : "";
}

/**
 * Converts a packet into the chart's event, in local names. With `late`, the peer has not heard its leader for a while.
 */
export function eventOf(packet: Packet, late: boolean): PeerEvent {
  const from = nameOf(packet.from === 0 ? 1 : packet.from);
  const req = packet.awaited ? names.round : names.round - 1;
  const at = late ? longAfter : 0;
  const fact = fixedFact(packet.factEpoch, packet.factSeq, nameOf(packet.factLeader));
  const reply = (body: ReplyBody): PeerEvent => ({ type: "reply", from, req, epoch: packet.epoch, body, at });
  switch (packet.kind) {
    case "probe":
      return { type: "probe", from, req, at, contactAt: 0 };
    case "prepare":
    case "newEpoch":
      return { type: packet.kind, from, req, at, epoch: packet.epoch };
    case "commit":
      return { type: "commit", from, req, at, fact };
    case "handover":
      return { type: "handover", from, epoch: packet.epoch, successor: nameOf(packet.named) };
    case "nack":
      return reply({ kind: "nack", reason: "epoch" });
    case "probed":
      return reply({ kind: "probed", fact, leader: nameOf(packet.named), leaderAgeMs: 0, trusted: true });
    case "promise":
      return reply({ kind: "promise", fact });
    case "ok":
      return reply({ kind: "ok" });
    case "granted":
      return reply({ kind: "granted", leaseMs: packet.grants ? settings.leaseMs : 0, seq: 1, copied: 0 });
  }
}
