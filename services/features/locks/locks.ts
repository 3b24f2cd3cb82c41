/**
 * The locks of one leader. What is stored of a lock is who holds it. Who waits for it is known by the leader alone: a client names its place again
 * to the next leader. So waiting costs no write, and a release writes the next holder in the place of the last one.
 *
 * Made when a client first asks for a lock, and gone with the leader's epoch.
 */
import { allKeys, coversKey, type Prefixes } from "#machines/protocol/access";
import type { Ballot } from "#machines/protocol/ballot";
import { QuorateError } from "#machines/protocol/errors";
import type { Token } from "#machines/protocol/fencing-token";
import {
  fromJsonBytes,
  kindOfLock,
  lockPermits,
  nameOfLock,
  otherPermits,
  toJsonBytes,
  type Claim,
  type LockCommand,
  type LockHolders,
  type LockOutcome,
  type SessionRenewal,
  type Renewed,
  type ShownHolder,
} from "#machines/protocol/lock";
import type { LocksReport } from "#machines/protocol/trace";
import { LockSessions, type LockSession, type SessionTime, type Waiter } from "./lock-sessions.ts";
import { PerUserLimit } from "../../runtime/per-user-limit.ts";
import { ElectionHistory } from "./election-history.ts";

interface Holder {
  readonly session: string;
  readonly id: string;
  readonly ttlMs: number;
  readonly weight: number;
  readonly token: Token;
  readonly value: string;
}

/** What is stored. */
interface LockRecord {
  readonly permits: number;
  readonly holders: readonly Holder[];
}

/** What a command comes to. */
export interface LockDecision {
  readonly outcome: LockOutcome;
  /** To be written before the outcome is told; null removes the object; undefined writes nothing. */
  readonly value?: Uint8Array | null;
  /** Called once the write has ended. */
  written?(isDone: boolean): void;
}

export interface LockPorts extends SessionTime {
  readonly epoch: number;
  /** What is stored of a lock has to fit into a message. */
  maxBytes(): number;
  /** Has the lock of this key looked at, in its turn: a `sweep`. */
  sweep(key: string): void;
}

/** Places in queues, of one user. */
const maxWaiting = 100_000;
/** Places that a leader gives are higher than those of all before it. */
const placesOfEpoch = 2 ** 21;
/** What a holder takes beside what it publishes. */
const holderBytes = 300;
/** Locks that nobody waits for, whose ended holders are removed in one step. */
const maxSweeps = 128;

function shown({ token, weight, value }: Holder): ShownHolder {
  return { token, weight, value };
}

/** What a report names at most, so that it fits one trace record. */
const reported = { locks: 50, claims: 12, nameLength: 100, sessionLength: 6 };

function sizeOf(holders: readonly { readonly value: string }[]): number {
  return holders.reduce((sum, { value }) => sum + holderBytes + value.length, 0);
}
const freeLock: LockRecord = { permits: 0, holders: [] };

export class Locks {
  readonly #ports: LockPorts;
  readonly #sessions: LockSessions;
  /** As they were written last in this epoch, or read. */
  readonly #records = new Map<string, LockRecord>();
  /** Locks whose last write is in doubt: who holds them is not known until they are read again. */
  readonly #doubtful = new Set<string>();
  /** By lock, in order of their tickets. The sessions of all who wait are alive. */
  readonly #queues = new Map<string, Waiter[]>();
  readonly #places = new PerUserLimit(maxWaiting);
  readonly #terms: ElectionHistory;
  /** The keys of held locks by session. Built on demand, and kept for one step of the sessions' clock. */
  #heldKeys: Map<string, string[]> | null = null;

  constructor(ports: LockPorts) {
    this.#ports = ports;
    this.#terms = new ElectionHistory(ports.epoch);
    this.#sessions = new LockSessions(
      ports,
      () => {
        this.#heldKeys = null;
        this.#sweepQueues();
        this.#sweepEnded();
      },
      ({ places }) => {
        for (const waiter of places.values()) {
          this.#leave(waiter);
          if (this.#queues.has(waiter.key)) ports.sweep(waiter.key);
        }
      },
    );
  }

  close(): void {
    this.#sessions.close();
  }

  renew(
    session: string,
    renewal: SessionRenewal,
    sendGrant: LockSession["notify"],
    user: string,
    writable?: () => Prefixes,
  ): Renewed | null {
    const renewed = this.#sessions.renew(session, renewal, sendGrant, user, writable);
    if (renewal.ttlMs === 0) this.#sweepQueues();
    return renewed;
  }

  /** @param ttlMs of a session that this leader has not heard of yet. */
  isSessionAlive(session: string, ttlMs: number): boolean {
    return this.#sessions.isAlive(session, ttlMs);
  }

  /** The keys of the locks that a session waits for, or holds as far as this leader has read them. */
  claimedBy(session: string): string[] {
    if (this.#heldKeys === null) {
      this.#heldKeys = new Map();
      for (const [key, { holders }] of this.#records)
        for (const holder of holders) {
          const keys = this.#heldKeys.get(holder.session) ?? [];
          if (keys.push(key) === 1) this.#heldKeys.set(holder.session, keys);
        }
    }
    const places = this.#sessions.get(session)?.places.values() ?? [];
    return [...(this.#heldKeys.get(session) ?? []), ...Array.from(places, ({ key }) => key)];
  }

  /** Whether this claim holds the lock or waits for it. @param value what is stored. */
  isClaimed(key: string, value: Uint8Array | null, { session, id }: Claim): boolean {
    const isHolder = this.#read(key, value).holders.some((holder) => holder.id === id && holder.session === session);
    return isHolder || this.#sessions.get(session)?.places.get(id)?.key === key;
  }

  /** Whether this claim holds the lock; undefined when that has to be read first. */
  isHeldBy(key: string, id: string): boolean | undefined {
    return this.#records.get(key)?.holders.some((holder) => holder.id === id && this.#isAlive(holder));
  }

  /** Whether nobody knows who holds it, since a write is in doubt. */
  isDoubtful(key: string): boolean {
    return this.#doubtful.has(key);
  }

  /** @param cursor of an earlier answer; empty for none. */
  holdersOf(key: string, value: Uint8Array | null, cursor = ""): LockHolders {
    const record = this.#read(key, value);
    return {
      permits: record.permits,
      holders: this.#living(record).map(shown),
      waiting: this.#queues.get(key)?.length ?? 0,
      cursor: this.#terms.cursor,
      missed: cursor === "" ? [] : this.#terms.since(key, cursor, this.#ports.maxBytes() / 2),
    };
  }

  /** The write that removes ended holders, if there are any. Without it, the next leader would give them time again. */
  removeEnded(key: string): Omit<LockDecision, "outcome"> {
    const record = this.#records.get(key) ?? freeLock;
    const holders = this.#living(record);
    if (holders.length === record.holders.length) return {};
    return this.#write(key, { ...record, holders }, { state: "released" });
  }

  /** For inspectors; changes nothing. Locks with a queue come first. */
  report(): LocksReport {
    const keys = new Set<string>();
    for (const known of [this.#queues, this.#records]) {
      for (const key of known.keys()) {
        if (keys.size >= reported.locks) break;
        keys.add(key);
      }
    }
    const named = (claims: readonly Claim[]): string[] =>
      claims.slice(0, reported.claims).map(({ session }) => session.slice(0, reported.sessionLength));
    const locks = [...keys].map((key) => {
      const holders = this.#living(this.#records.get(key) ?? freeLock);
      const queue = this.#queues.get(key) ?? [];
      return {
        ...{ kind: kindOfLock(key) ?? "", name: nameOfLock(key).slice(0, reported.nameLength) },
        ...{ holders: named(holders), holding: holders.length, queue: named(queue), waiting: queue.length },
      };
    });
    return { sessions: this.#sessions.size, held: this.#records.size, locks };
  }

  /** @param value what is stored. @param ballot what a write in this turn will have. */
  decide(
    key: string,
    value: Uint8Array | null,
    command: Exclude<LockCommand, { do: "add" }>,
    ballot: Ballot,
  ): LockDecision {
    const record = this.#read(key, value);
    const isOwn = ({ id, session }: Holder): boolean =>
      "id" in command && id === command.id && session === command.session;
    const own = record.holders.find((holder) => isOwn(holder) && this.#isAlive(holder));
    switch (command.do) {
      case "sweep":
        return this.#next(key, record, ballot, { state: "released" });
      case "resize":
        return this.#resize(key, { ...record, permits: command.permits }, ballot);
      case "announce": {
        if (own === undefined) return { outcome: { state: "lost" } };
        const holders = record.holders.map((one) => (one === own ? { ...own, value: command.value } : one));
        if (sizeOf(holders) > this.#ports.maxBytes())
          throw new QuorateError("INVALID_ARGUMENT", "the holders of this lock publish too much together");
        return this.#write(key, { ...record, holders }, { state: "granted", token: own.token });
      }
      case "release": {
        const place = this.#placeOf(key, command);
        this.#sessions.closeClaim(command.session, command.id);
        if (place !== undefined) this.#leave(place);
        const holders = record.holders.filter((holder) => holder !== own);
        // If nothing is stored here, another member may still have a grant in doubt. A tombstone keeps it from appearing.
        const isChanged = own !== undefined || value === null;
        // Also when it only waited: it may have been in the way of others.
        return this.#next(key, { ...record, holders }, ballot, { state: "released" }, { isChanged });
      }
      case "acquire": {
        if (own !== undefined) return { outcome: { state: "granted", token: own.token } };
        const session = this.#sessions.get(command.session);
        if (session === undefined) return { outcome: { state: "unknownSession" } };
        if (this.#sessions.isClosed(session, command.id)) return { outcome: { state: "released" } };
        const permits = this.#permitsFor(key, record, command);
        const place = this.#placeOf(key, command) ?? this.#join(key, { ...command, permits }, session);
        const waiting: LockOutcome = { state: "waiting", ticket: place.ticket };
        const decision = this.#next(key, record, ballot, waiting, { asker: place });
        if (decision.outcome.state === "waiting" && !command.waits) {
          this.#leave(place);
          return { ...decision, outcome: { state: "taken" } };
        }
        return decision;
      }
    }
  }

  // ------------------------------------------------------------------------------------------------------- semaphores

  /** Holders keep their permits, and waiters their places. */
  #resize(key: string, record: LockRecord, ballot: Ballot): LockDecision {
    const decision = this.#next(key, record, ballot, { state: "resized" }, { isChanged: true });
    return {
      ...decision,
      written: (isDone) => {
        if (isDone) for (const waiter of this.#queues.get(key) ?? []) waiter.permits = record.permits;
        decision.written?.(isDone);
      },
    };
  }

  /** The number of permits that counts for a claim. @throws QuorateError INVALID_ARGUMENT if the claim does not fit it. */
  #permitsFor(key: string, { permits }: LockRecord, command: LockCommand & { do: "acquire" }): number {
    if (permits === 0 || permits === command.permits) return command.permits;
    const place = this.#placeOf(key, command);
    // A claim that was queued before a resize still names the earlier number.
    const wasQueued = place !== undefined || command.ticket > 0;
    if (wasQueued && command.weight <= permits) return permits;
    if (place !== undefined) this.#leave(place);
    throw new QuorateError(
      "INVALID_ARGUMENT",
      wasQueued
        ? `the semaphore was resized to ${permits} permits, fewer than the weight ${command.weight}`
        : otherPermits(permits, command.permits),
    );
  }

  // ------------------------------------------------------------------------------------------------------------ queue

  #placeOf(key: string, { session, id }: Claim): Waiter | undefined {
    const place = this.#sessions.get(session)?.places.get(id);
    if (place !== undefined && place.key !== key)
      throw new QuorateError("INVALID_ARGUMENT", "this claim waits for another lock");
    return place;
  }

  #join(key: string, command: LockCommand & { do: "acquire" }, { places, user }: LockSession): Waiter {
    if (!this.#places.acquire(user))
      throw new QuorateError("UNAVAILABLE", "too many wait for locks here; ask again later");
    const { session, id, ttlMs, permits, weight, value, ticket: earlier } = command;
    const queue = this.#queues.get(key) ?? [];
    const first = this.#ports.epoch * placesOfEpoch;
    // Places of an earlier leader come first, in their order. That is the client's word, so it counts for a short time only.
    const isEarlier = earlier > 0 && earlier < first && this.#sessions.mayReturn;
    const ticket = isEarlier ? earlier : Math.max(first, (queue.at(-1)?.ticket ?? 0) + 1);
    const waiter: Waiter = { key, session, user, id, ttlMs, permits, weight, value, ticket };
    let at = queue.length;
    while (at > 0 && (queue[at - 1]?.ticket ?? 0) > ticket) at -= 1;
    queue.splice(at, 0, waiter);
    this.#queues.set(key, queue);
    places.set(id, waiter);
    return waiter;
  }

  #leave(waiter: Waiter): void {
    this.#sessions.get(waiter.session)?.places.delete(waiter.id);
    const queue = this.#queues.get(waiter.key);
    const at = queue?.indexOf(waiter) ?? -1;
    if (queue === undefined || at === -1) return;
    queue.splice(at, 1);
    this.#places.release(waiter.user);
    if (queue.length === 0) this.#queues.delete(waiter.key);
  }

  /** A grant with an unknown outcome may be stored. Then a waiting claim has the lock, and must be notified. */
  #notifyStored(key: string, { holders }: LockRecord): void {
    for (const { session, id, token } of holders) {
      const place = this.#sessions.get(session)?.places.get(id);
      if (place?.key !== key) continue;
      this.#leave(place);
      this.#notifyGrant(place, token);
    }
  }

  /** Grants the lock to the first who waits, if it is free: one in each write, so that each grant has a token of its own. */
  #next(
    key: string,
    record: LockRecord,
    ballot: Ballot,
    otherwise: LockOutcome,
    { asker, isChanged = false }: { readonly asker?: Waiter; readonly isChanged?: boolean } = {},
  ): LockDecision {
    const holders = this.#living(record);
    const first = this.#nextHolder(key, record);
    if (first === undefined) {
      const isSame = !isChanged && holders.length === record.holders.length;
      return isSame ? { outcome: otherwise } : this.#write(key, { ...record, holders }, otherwise);
    }
    const permits = record.permits || first.permits;
    const { session, id, ttlMs, weight, value } = first;
    const token: Token = [ballot.epoch, ballot.seq];
    const isAsker = first === asker;
    const outcome: LockOutcome = isAsker ? { state: "granted", token } : otherwise;
    const granted = { permits, holders: [...holders, { session, id, ttlMs, weight, value, token }] };
    const decision = this.#write(key, granted, outcome);
    return {
      ...decision,
      written: (isDone) => {
        decision.written?.(isDone);
        if (!isDone) return;
        this.#leave(first);
        if (!isAsker) this.#notifyGrant(first, token);
        // Others may share it.
        if (this.#nextHolder(key, granted) !== undefined) this.#ports.sweep(key);
      },
    };
  }

  /** The first who waits, if the lock has room for it. A waiter without the right, or heavier than the semaphore, blocks nobody. */
  #nextHolder(key: string, record: LockRecord): Waiter | undefined {
    const first = this.#queues.get(key)?.find(({ session, weight, permits }) => {
      const writable = this.#sessions.get(session)?.writable() ?? allKeys;
      return weight <= (record.permits || permits) && coversKey(writable, nameOfLock(key));
    });
    if (first === undefined) return undefined;
    const holders = [...this.#living(record), first];
    const taken = holders.reduce((sum, { weight }) => sum + weight, 0);
    return taken <= (record.permits || first.permits) && sizeOf(holders) <= this.#ports.maxBytes() ? first : undefined;
  }

  #notifyGrant({ session: name, id }: Waiter, token: Token): void {
    const session = this.#sessions.get(name);
    if (session === undefined) return;
    session.granted.set(id, token);
    session.notify({ type: "lockGranted", session: name, id, epoch: token[0], seq: token[1] });
  }

  // ---------------------------------------------------------------------------------------------------------- records

  #write(key: string, record: LockRecord, outcome: LockOutcome): LockDecision {
    const isGone = record.holders.length === 0 && (record.permits === lockPermits || record.permits === 0);
    this.#keep(key, record);
    return {
      outcome,
      value: isGone ? null : toJsonBytes(record),
      written: (isDone) => {
        if (isDone && kindOfLock(key) === "election") this.#terms.add(key, record.holders.map(shown)[0] ?? null);
        if (isDone) return;
        // Nobody knows what is stored: the next one who asks reads it.
        this.#records.delete(key);
        this.#doubtful.add(key);
        this.#ports.sweep(key);
      },
    };
  }

  #read(key: string, value: Uint8Array | null): LockRecord {
    const record = value === null ? freeLock : (fromJsonBytes(value) as LockRecord);
    this.#doubtful.delete(key);
    this.#keep(key, record);
    this.#notifyStored(key, record);
    return record;
  }

  #keep(key: string, record: LockRecord): void {
    if (record.holders.length === 0) this.#records.delete(key);
    else this.#records.set(key, record);
  }

  #isAlive({ session, ttlMs }: Holder): boolean {
    return this.#sessions.isAlive(session, ttlMs);
  }

  #living({ holders }: LockRecord): Holder[] {
    return holders.filter((holder) => this.#isAlive(holder));
  }

  /** Where somebody waits who could have the lock. This also repeats sweeps that have failed. */
  #sweepQueues(): void {
    for (const key of this.#queues.keys())
      if (this.#nextHolder(key, this.#records.get(key) ?? freeLock) !== undefined) this.#ports.sweep(key);
  }

  /** Where the session of a holder has ended. */
  #sweepEnded(): void {
    let left = maxSweeps;
    for (const [key, { holders }] of this.#records) {
      if (holders.every((holder) => this.#isAlive(holder))) continue;
      this.#ports.sweep(key);
      left -= 1;
      if (left === 0) return;
    }
  }
}
