/**
 * The sessions that users open in keyspaces. Such a session has a _part_ in each shard that it uses: an ordinary session
 * with the same id. It ends as soon as one of its parts does.
 */
import { forwardAbort, onAbort, throwIfAborted } from "#common/waits";
import { invariant, QuorateError } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import type { Random } from "#protocol/ports";
import type { LockAccess } from "../../features/locks/client/calls.ts";
import { checkOptions } from "../../rpc/arguments.ts";
import { closed } from "../../rpc/call-errors.ts";
import type { Locator } from "../../rpc/discovery/locator.ts";
import { drawId } from "../../runtime/draw-id.ts";
import type { CallOptions, Session } from "../../types/public-types.ts";
import { type AttemptPorts, SharedAttempts } from "./shared-attempt.ts";

export interface KeyspaceSessionPorts extends AttemptPorts {
  readonly locks: LockAccess;
  readonly locator: Locator;
  readonly random: Random;
}

export class KeyspaceSession implements Session {
  readonly id: string;
  /** The name of the keyspace. A write compares it with its own, as for the session of an ensemble. */
  readonly ensemble: string;
  readonly ttlMs: number;
  readonly #ports: KeyspaceSessionPorts;
  readonly #controller = new AbortController();
  readonly #parts = new Map<EnsembleName, Session>();
  readonly #openings: SharedAttempts<Session>;
  #ending: Promise<unknown> | undefined;

  constructor(keyspace: string, ttlMs: number, ports: KeyspaceSessionPorts) {
    this.id = drawId(ports.random, 16);
    this.ensemble = keyspace;
    this.ttlMs = ttlMs;
    this.#ports = ports;
    this.#openings = new SharedAttempts(ports);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Returns the part in this shard, which is opened at its first use. @throws QuorateError LOCK_LOST, UNAVAILABLE */
  async partIn(shard: EnsembleName, options: CallOptions | undefined): Promise<Session> {
    const run = (call: CallOptions): Promise<Session> => this.#open(shard, call);
    const explain = (): string => this.#ports.locator.explain(shard);
    const what = `the session ${this.id} was not opened in ${shard}`;
    if (!this.#parts.has(shard) && !this.signal.aborted)
      await this.#openings.join(shard, { what, run, explain }, options);
    // A part that has ended names the cause itself, such as FORBIDDEN.
    const part = this.#parts.get(shard);
    if (part?.signal.aborted !== true) throwIfAborted(this.signal);
    invariant(part?.id === this.id, "a session has the same id in all its shards");
    return part;
  }

  async end(options?: CallOptions): Promise<void> {
    if (typeof options === "object" && options !== null) checkOptions(options, 1);
    const why = `the session ${this.id} of keyspace ${this.ensemble} has ended: its locks are lost`;
    await this.#end(new QuorateError("LOCK_LOST", why), options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end();
  }

  async #open(shard: EnsembleName, call: CallOptions): Promise<Session> {
    const { sessions } = await this.#ports.locks.get();
    const opening = new AbortController();
    const forgetSignals = forwardAbort([this.signal, call.signal], opening);
    const part = await sessions
      .open(shard, this.ttlMs, { ...call, signal: opening.signal }, this.id)
      .finally(forgetSignals)
      .catch((error: unknown) => {
        throw this.signal.aborted ? this.signal.reason : error;
      });
    this.#parts.set(shard, part);
    if (this.signal.aborted) await part.end();
    else if (part.signal.aborted) await this.#end(part.signal.reason);
    else onAbort(part.signal, () => void this.#end(part.signal.reason));
    return part;
  }

  /** The signal aborts first, so that its holder stops before any shard gives a lock to another client. */
  #end(reason: unknown, options?: CallOptions): Promise<unknown> | undefined {
    if (this.signal.aborted) return this.#ending;
    this.#controller.abort(reason);
    // A part whose signal has aborted is ending by itself, perhaps after a grace period for its holders.
    const alive = [...this.#parts.values()].filter((part) => !part.signal.aborted);
    this.#ending = Promise.all(alive.map((part) => part.end(options)));
    return this.#ending;
  }
}

export class KeyspaceSessions {
  readonly #ports: KeyspaceSessionPorts;
  readonly #open = new Map<string, KeyspaceSession>();
  #isClosed = false;

  constructor(ports: KeyspaceSessionPorts) {
    this.#ports = ports;
  }

  open(keyspace: string, ttlMs: number): Session {
    if (this.#isClosed) throw closed();
    const session = new KeyspaceSession(keyspace, ttlMs, this.#ports);
    this.#open.set(session.id, session);
    onAbort(session.signal, () => void this.#open.delete(session.id));
    return session;
  }

  /** Opens a session's part in a shard, before an entry is written there. @throws QuorateError LOCK_LOST, UNAVAILABLE */
  async partOf(id: string, shard: EnsembleName, options: CallOptions | undefined): Promise<void> {
    if ((await this.#open.get(id)?.partIn(shard, options))?.signal.aborted === false) return;
    throw new QuorateError("LOCK_LOST", `the session ${id} has ended, or is another client's: nothing was written`);
  }

  /** Ends the sessions that are left after the client has ended all parts. */
  close(): void {
    this.#isClosed = true;
    for (const session of this.#open.values()) void session.end();
  }
}
