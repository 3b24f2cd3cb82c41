/**
 * Sessions of a client. All of them are renewed together: one message in each interval to each node that leads, whatever they hold.
 *
 * A session counts from the moment at which a renewal was sent, and ends on this side before the leader may give its locks to others.
 */
import type { Actor } from "xstate";
import { sessionMachine } from "#machines/session/machine";
import { coversKey } from "#machines/protocol/access";
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import {
  fromJsonBytes,
  lockKey,
  minSessionMs,
  revokedGraceMs,
  writeRenewal,
  type LockGranted,
  type Renewed,
  type Token,
} from "#machines/protocol/lock";
import type { Random, TimerHandle } from "#machines/protocol/ports";
import { countedLeaseMs, defaultSettings } from "#machines/protocol/settings";
import { drawId } from "../../../runtime/draw-id.ts";
import { elapsedMs, type Instant, readInstant } from "../../../runtime/instant.ts";
import { hosted, makeChart } from "../../../runtime/actors.ts";
import { closed } from "../../../rpc/call-errors.ts";
import { commandOf, throwFailure } from "../../../rpc/command.ts";
import type { CallOptions, Session } from "#machines/protocol/public-types";
import type { Requests } from "../../../rpc/requests.ts";
import { optionsIn, type WaitPorts } from "./waits.ts";

export interface SessionPorts extends WaitPorts {
  readonly requests: Requests;
  readonly random: Random;
  /** How long a call may take unless it says otherwise. */
  readonly timeoutMs: number;
}

/** A claim of this session. */
export interface SessionClaim {
  /** Of its lock. */
  readonly name: string;
  granted(token: Token): void;
  /** A waiting claim must ask the leader again. */
  leaderChanged(): void;
  /** @param refusal FORBIDDEN, with the missing right. */
  revoked(refusal: QuorateError, graceMs: number): void;
  sessionEnded(): void;
}

/** Between two renewals: a third of the shortest session. */
const renewIntervalMs = minSessionMs / 3;
/** Leaders end sessions by themselves, so a client that closes does not wait long to tell them. */
const endTimeoutMs = 1000;

export class OpenSession implements Session {
  readonly id: string;
  readonly ensemble: EnsembleName;
  readonly ttlMs: number;
  readonly #ports: SessionPorts;
  readonly #controller = new AbortController();
  readonly #actor: Actor<typeof sessionMachine>;
  readonly #claims = new Map<string, SessionClaim>();
  /** Grants that the leader need not send again. */
  #knownGrants: string[] = [];
  #renewedAt: Instant | null = null;
  #renewing: Promise<void> | null = null;
  #epoch = 0;
  #refusal: QuorateError | null = null;

  constructor(ensemble: EnsembleName, ttlMs: number, ports: SessionPorts) {
    this.id = drawId(ports.random, 16);
    this.ensemble = ensemble;
    this.ttlMs = ttlMs;
    this.#ports = ports;
    const machine = hosted(sessionMachine, {
      actions: { giveSignal: () => this.#abortSignal(), askForEnd: () => void this.#sendEnd({}) },
    });
    this.#actor = makeChart(machine, {
      id: `session:${ensemble}/${this.id}`,
      clock: ports.clock,
      ended: () => this.#endClaims(),
      crashed: () => this.#endClaims(),
    });
    this.#actor.start();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Why the leader has stopped renewing it: FORBIDDEN. Null if it has not. */
  get refusal(): QuorateError | null {
    return this.#refusal;
  }

  /** Whether nothing is left to tell the leader. A revoked session has aborted its signal before. */
  get isOver(): boolean {
    return this.#actor.getSnapshot().status !== "active";
  }

  /** By the clocks, not by a timer: right in the first turn after a pause of the process. */
  get isAlive(): boolean {
    if (this.signal.aborted || this.#renewedAt === null) return false;
    return elapsedMs(this.#ports.clock, this.#renewedAt) < countedLeaseMs(this.ttlMs, defaultSettings.clockDrift);
  }

  /**
   * Ends it as soon as one of the clocks says that its time is over: after a machine was suspended, its timer fires much later. Otherwise claims would go on
   * with a session that the leader believes in, and nobody here.
   */
  endIfOver(): void {
    if (this.#renewedAt !== null && !this.signal.aborted && !this.isAlive) void this.end();
  }

  /** Of the leader that confirmed the last renewal. */
  get epoch(): number {
    return this.#epoch;
  }

  add(id: string, claim: SessionClaim): void {
    this.#claims.set(id, claim);
  }

  remove(id: string): void {
    this.#claims.delete(id);
  }

  granted(id: string, token: Token): void {
    this.#knownGrants.push(id);
    this.#claims.get(id)?.granted(token);
  }

  /** Only one question at a time. */
  renew(options: CallOptions = {}): Promise<void> {
    this.#renewing ??= this.#renew(options).finally(() => (this.#renewing = null));
    return this.#renewing;
  }

  async #renew(options: CallOptions): Promise<void> {
    this.endIfOver();
    this.signal.throwIfAborted();
    const sentAt = readInstant(this.#ports.clock);
    const knownGrants = [...this.#knownGrants];
    // The answer also tells of grants, and of another leader: one that was lost must not be waited for as long as the session lives.
    const call = { timeoutMs: 3 * renewIntervalMs, ...options };
    // A later claim may rest on a later right than the answer knows.
    const claims = [...this.#claims.values()];
    const { epoch, renewed } = await this.#sendRenewal(this.ttlMs, knownGrants, call);
    // Its time was over meanwhile: an answer cannot bring it back.
    this.endIfOver();
    if (this.signal.aborted) return;
    const leftMs = countedLeaseMs(this.ttlMs, defaultSettings.clockDrift) - elapsedMs(this.#ports.clock, sentAt);
    if (leftMs <= 0) return;
    this.#renewedAt = sentAt;
    const reported = new Set(knownGrants);
    this.#knownGrants = this.#knownGrants.filter((id) => !reported.has(id));
    this.#actor.send({ type: "renewed", leftMs });
    const { granted, writable, oversized = [] } = renewed;
    for (const claim of writable === undefined ? [] : claims.filter(({ name }) => !coversKey(writable, name))) {
      const why = `the right to write ${JSON.stringify(`${this.ensemble}/${claim.name}`)} was taken away`;
      claim.revoked(new QuorateError("FORBIDDEN", why), this.#graceMs);
    }
    for (const { id, token } of granted) this.granted(id, token);
    for (const id of oversized) this.#claims.get(id)?.leaderChanged();
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    for (const claim of [...this.#claims.values()]) claim.leaderChanged();
  }

  /** Renews it until it lives: the first answer can come after its time. */
  async open(options: CallOptions): Promise<void> {
    const { clock } = this.#ports;
    const deadlineMs = clock.now() + (options.timeoutMs ?? this.#ports.timeoutMs);
    do await this.renew({ ...options, timeoutMs: Math.max(1, deadlineMs - clock.now()) });
    while (!this.isAlive && !this.signal.aborted);
  }

  async end(options?: CallOptions): Promise<void> {
    const call = optionsIn(options);
    if (this.isOver) return;
    this.#actor.send({ type: "end" });
    await this.#sendEnd(call);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end();
  }

  get #graceMs(): number {
    return Math.min(this.ttlMs, revokedGraceMs);
  }

  /** The leader ends the session by itself if this does not arrive. */
  async #sendEnd(options: CallOptions): Promise<void> {
    await this.#sendRenewal(0, [], options).catch(() => undefined);
  }

  #revoke(refusal: QuorateError): void {
    if (this.signal.aborted || this.#renewedAt === null) return;
    this.#refusal = refusal;
    for (const claim of [...this.#claims.values()]) claim.revoked(refusal, this.#graceMs);
    if (!this.isOver) this.#actor.send({ type: "revoked", graceMs: this.#graceMs });
  }

  #sendRenewal(
    ttlMs: number,
    knownGrants: readonly string[],
    options: CallOptions,
  ): Promise<{ readonly epoch: number; readonly renewed: Renewed }> {
    const value = writeRenewal({ ttlMs, knownGrants, checksRights: true });
    const command = commandOf(this.ensemble, "renew", lockKey("session", this.id), { value });
    return this.#ports.requests.call(command, options, (response) => {
      if (response.code === "FORBIDDEN") this.#revoke(new QuorateError("FORBIDDEN", response.message));
      throwFailure(response);
      return { epoch: response.epoch, renewed: fromJsonBytes(response.value) as Renewed };
    });
  }

  #abortSignal(): void {
    if (this.signal.aborted) return;
    const why = `the session ${this.id} of ensemble ${this.ensemble} has ended: its locks are lost`;
    const cause = this.#refusal;
    this.#controller.abort(
      cause === null
        ? new QuorateError("LOCK_LOST", why)
        : new QuorateError("LOCK_LOST", `${why}; ${cause.message}`, { cause }),
    );
  }

  #endClaims(): void {
    this.#abortSignal();
    for (const claim of [...this.#claims.values()]) claim.sessionEnded();
  }
}

export class Sessions {
  readonly #ports: SessionPorts;
  readonly #open = new Map<string, OpenSession>();
  /** Of locks that name no session, by ensemble. */
  readonly #shared = new Map<EnsembleName, Promise<OpenSession>>();
  #timer: TimerHandle | null = null;
  #isClosed = false;

  constructor(ports: SessionPorts) {
    this.#ports = ports;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  async open(ensemble: EnsembleName, ttlMs: number, options: CallOptions): Promise<OpenSession> {
    if (this.#isClosed) throw closed();
    const session = new OpenSession(ensemble, ttlMs, this.#ports);
    await session.open(options);
    if (this.#isClosed) {
      await session.end({ timeoutMs: endTimeoutMs });
      throw closed();
    }
    this.#open.set(session.id, session);
    this.#arm();
    return session;
  }

  /** The client's own session in this ensemble. Many calls wait for it, so no call's time or signal ends its opening. */
  shared(ensemble: EnsembleName, ttlMs: number): Promise<OpenSession> {
    const known = this.#shared.get(ensemble);
    if (known !== undefined) return known;
    const opening = this.open(ensemble, ttlMs, { timeoutMs: ttlMs });
    this.#shared.set(ensemble, opening);
    const remove = (): void => void (this.#shared.get(ensemble) === opening && this.#shared.delete(ensemble));
    opening.then((session) => session.signal.addEventListener("abort", remove, { once: true }), remove);
    return opening;
  }

  receive({ session: name, id, epoch, seq }: LockGranted): void {
    this.#open.get(name)?.granted(id, [epoch, seq]);
  }

  /** Leaders end the sessions of a client that does not come back. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    await Promise.all([...this.#open.values()].map((session) => session.end({ timeoutMs: endTimeoutMs })));
  }

  #arm(): void {
    if (this.#timer !== null || this.#open.size === 0 || this.#isClosed) return;
    this.#timer = this.#ports.clock.setTimer(() => {
      this.#timer = null;
      // What fails is tried again in the next interval, while there is time.
      for (const session of this.#open.values()) {
        if (session.isOver) this.#open.delete(session.id);
        else session.renew().catch(() => undefined);
      }
      this.#arm();
    }, renewIntervalMs);
  }
}
