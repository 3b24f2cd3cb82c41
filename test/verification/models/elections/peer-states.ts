/**
 * The state of one explored peer is its chart's snapshot, its durable record, and its host's state (the deadline of the
 * lease promise, the running exchange, the lease). States that behave identically are merged:
 * - Request ids, job numbers, the ids of lease promises and the jitter's seed become constants (`names` below).
 * - `epochSeen` is used as the highest known epoch, so it is raised to the epochs of the promise and the fact.
 * - `probedFact` only names the peers to ask, and the views are fixed. `reason` and `successor` are only displayed.
 * - Time is not modelled: each timeout may fire whenever its state is active.
 */
import type { SnapshotFrom } from "xstate";
import { initialLeadership } from "#machines/peer/members";
import type { PeerContext } from "#machines/peer/types";
import type { PeerMachine } from "#machines/peer/machine";
import { initialFact, type Fact, type PeerRecord, type Promised } from "#protocol/consensus/fact";
import { invariant } from "#common/errors";
import type { ReplyBody } from "#protocol/messages";
import type { Round } from "#protocol/consensus/quorum";
import { localIndex, localNames, noPeerAt } from "./positions.ts";

export type PeerSnapshot = SnapshotFrom<PeerMachine>;

/** The constants that replace ids which are only compared for equality. */
export const names = { round: 1, job: 2, leasePromise: 3, oldLeasePromise: 4, next: 10, seed: 1 } as const;

/** Every peer may have granted a lease before it stopped. */
export const longestWaitMs = 1000;

export interface RunningExchange {
  readonly epoch: number;
  readonly sync: boolean;
}

/** What a host keeps for its peer's chart. */
export interface HostState {
  readonly durable: PeerRecord;
  /** Whether the timer of a lease promise is running. */
  readonly hasLeasePromise: boolean;
  readonly exchange: RunningExchange | null;
  /**
   * The peers whose grants support this leader's lease, as a bit mask of local names. It is 0 without a valid lease.
   */
  readonly lease: number;
}

export interface PeerState extends HostState {
  readonly snapshot: PeerSnapshot;
}

/** The properties of a peer's state that the search reads often, cached as numbers. */
export interface PeerFacts {
  /** The epoch that this peer leads, 0 when it does not. */
  readonly leads: number;
  readonly promise: number;
  readonly durablePromise: number;
  /** The candidate of the durable promise, by its local name. */
  readonly durableCandidate: number;
  readonly durableFact: number;
  readonly lease: number;
}

const views = initialFact([...localNames]).views;

export function fixedFact(epoch: number, seq: number, leader: string): Fact {
  return { ...initialFact([]), epoch, seq, leader, views };
}

function canonicalFact({ epoch, seq, leader }: Fact): Fact {
  return fixedFact(epoch, seq, leader);
}

function canonicalRound(round: Round<ReplyBody> | null): Round<ReplyBody> | null {
  return round === null ? null : { ...round, req: names.round };
}

export function canonicalContext(context: PeerContext, newestLeasePromise: number | null): PeerContext {
  const { promised, fact, leasePromise, round } = context;
  return {
    ...context,
    promised: { epoch: promised.epoch, candidate: promised.candidate },
    fact: canonicalFact(fact),
    probedFact: null,
    epochSeen: Math.max(context.epochSeen, promised.epoch, fact.epoch),
    leaderContactAt: 0,
    leasePromise:
      leasePromise === null
        ? null
        : {
            to: leasePromise.to,
            id: leasePromise.id === newestLeasePromise ? names.leasePromise : names.oldLeasePromise,
          },
    round: canonicalRound(round),
    expectedReplyKind: round === null ? "probed" : context.expectedReplyKind,
    job: names.job,
    nextReq: names.next,
    seed: names.seed,
    // These fields are reset, because only a membership change uses them.
    leadership: { ...initialLeadership, askedReq: names.round },
    restartWaitMs: longestWaitMs,
    copy: { runningSeq: 0, completeSeq: 0 },
  };
}

export function canonicalRecord({ promised, fact, trusted }: PeerRecord): PeerRecord {
  return {
    promised: { epoch: promised.epoch, candidate: promised.candidate },
    fact: canonicalFact(fact),
    trusted,
    restartWaitMs: longestWaitMs,
  };
}

const recordKey = ({ promised, fact, trusted }: Omit<PeerRecord, "restartWaitMs">): string =>
  `${promised.epoch}${promised.candidate}.${fact.epoch}.${fact.seq}${fact.leader}${trusted ? "t" : "u"}`;

function keyOf(state: PeerState): string {
  const { snapshot, durable, hasLeasePromise, exchange, lease } = state;
  const { context } = snapshot;
  const round = context.round === null ? 0 : [context.expectedReplyKind, context.round.valid, context.round.nacks];
  return JSON.stringify([
    ...[
      snapshot.value,
      recordKey(context),
      recordKey(durable),
      context.epochSeen,
      context.leader,
      context.leasePromise,
    ],
    ...[round, context.round?.replies ?? 0, hasLeasePromise, exchange, lease],
  ]);
}

/** The top-level state. */
export function stateName(snapshot: PeerSnapshot): string {
  const { value } = snapshot;
  return typeof value === "string" ? value : (Object.keys(value)[0] ?? "");
}

export function describeState(state: PeerState, name: (local: number) => string): string {
  const { context, value } = state.snapshot;
  const called = (local: string) => (localIndex(local) === noPeerAt ? "?" : name(localIndex(local)));
  const regions = typeof value === "string" ? value : flatten(value as Readonly<Record<string, unknown>>);
  const parts = [regions];
  if (context.promised.epoch > 0)
    parts.push(`promised ${context.promised.epoch} to ${called(context.promised.candidate)}`);
  if (context.fact.epoch > 0) parts.push(`fact ${context.fact.epoch} of ${called(context.fact.leader)}`);
  if (context.leader !== "") parts.push(`leader ${called(context.leader)}`);
  if (context.leasePromise !== null) parts.push(`promised a lease to ${called(context.leasePromise.to)}`);
  if (!context.trusted) parts.push("untrusted");
  if (state.lease !== 0) parts.push("lease valid");
  return parts.join(", ");
}

function flatten(value: Readonly<Record<string, unknown>>): string {
  const parts = Object.entries(value).map(([key, inner]) => {
    if (typeof inner === "string") return `${key}.${inner}`;
    return `${key}.${flatten(inner as Readonly<Record<string, unknown>>)}`;
  });
  return parts.join("+");
}

function factsOf(state: PeerState): PeerFacts {
  const { snapshot, durable, lease } = state;
  return {
    leads: stateName(snapshot) === "leading" ? snapshot.context.promised.epoch : 0,
    promise: snapshot.context.promised.epoch,
    durablePromise: durable.promised.epoch,
    durableCandidate: localIndex(durable.promised.candidate),
    durableFact: durable.fact.epoch,
    lease,
  };
}

export class PeerStates {
  readonly all: PeerState[] = [];
  readonly facts: PeerFacts[] = [];
  readonly #machine: PeerMachine;
  readonly #byKey = new Map<string, number>();
  readonly #mirrored: number[] = [];

  constructor(machine: PeerMachine) {
    this.#machine = machine;
  }

  of(id: number): PeerState {
    const state = this.all[id];
    invariant(state !== undefined, "a peer state that was met");
    return state;
  }

  /** Interns the state with the chart's `value` and `context`. The context is stored in its canonical form. */
  intern(value: PeerSnapshot["value"], context: PeerContext, host: HostState): number {
    const snapshot = this.#machine.resolveState({ value, context });
    const state: PeerState = { snapshot, ...host };
    const key = keyOf(state);
    const known = this.#byKey.get(key);
    if (known !== undefined) return known;
    const id = this.all.push(state) - 1;
    this.#byKey.set(key, id);
    this.facts.push(factsOf(state));
    return id;
  }

  /** Returns the same state with the names `b` and `c` swapped. */
  mirrored(id: number): number {
    const known = this.#mirrored[id];
    if (known !== undefined) return known;
    const { snapshot, durable, hasLeasePromise, exchange, lease } = this.of(id);
    const made = this.intern(snapshot.value, mirrorContext(snapshot.context), {
      durable: mirrorRecord(durable),
      hasLeasePromise,
      exchange,
      lease: mirrorBits(lease),
    });
    this.#mirrored[id] = made;
    this.#mirrored[made] = id;
    return made;
  }

  /** Returns the same state after a lease that depends on the grant of `local` has expired. */
  withoutLeaseOf(id: number, local: number): number {
    const state = this.of(id);
    if ((state.lease & (1 << local)) === 0) return id;
    const { snapshot, durable, hasLeasePromise, exchange } = state;
    return this.intern(snapshot.value, snapshot.context, { durable, hasLeasePromise, exchange, lease: 0 });
  }
}

const mirrorName = (name: string): string => (name === "b" ? "c" : name === "c" ? "b" : name);
const mirrorBits = (bits: number): number => (bits & 1) | ((bits & 2) << 1) | ((bits & 4) >> 1);
const mirrorPromise = ({ epoch, candidate }: Promised): Promised => ({ epoch, candidate: mirrorName(candidate) });
const mirrorFact = ({ epoch, seq, leader }: Fact): Fact => fixedFact(epoch, seq, mirrorName(leader));

function mirrorRecord({ promised, fact, ...rest }: PeerRecord): PeerRecord {
  return { ...rest, promised: mirrorPromise(promised), fact: mirrorFact(fact) };
}

function mirrorBody(body: ReplyBody): ReplyBody {
  if (body.kind === "promise") return { ...body, fact: mirrorFact(body.fact) };
  if (body.kind === "probed") return { ...body, fact: mirrorFact(body.fact), leader: mirrorName(body.leader) };
  return body;
}

function mirrorContext(context: PeerContext): PeerContext {
  const { promised, fact, leasePromise, round, leader } = context;
  return {
    ...context,
    promised: mirrorPromise(promised),
    fact: mirrorFact(fact),
    leader: mirrorName(leader),
    leasePromise: leasePromise === null ? null : { ...leasePromise, to: mirrorName(leasePromise.to) },
    round:
      round === null
        ? null
        : {
            ...round,
            valid: mirrorBits(round.valid),
            nacks: mirrorBits(round.nacks),
            replies: round.replies.map((reply) => ({
              ...reply,
              from: mirrorName(reply.from),
              body: mirrorBody(reply.body),
            })),
          },
  };
}
