/**
 * Reads and changes the stored actors of one kind. Each change is one commit, which checks the version of the actor's
 * record and keeps its other keys in step with it (A1). Nothing here needs the machine.
 */
import { QuorateError } from "#common/errors";
import type { Clock, Random } from "#machines/protocol/ports";
import { formatArgument, invalid } from "#services/rpc/arguments";
import type { Atomic, EnsembleClient, Entry } from "#services/types/public-types";
import { type Call, within } from "./call.ts";
import { describeActor, hasCode, isTransient, NewerActorError } from "./errors.ts";
import { type Address, addressIn, Keys } from "./keys.ts";
import {
  type ActionPayload,
  type ActorRecord,
  format,
  historyLength,
  type HistoryRecord,
  nextStepJob,
  runnableEffects,
  startExpiry,
  wakeTime,
} from "./record.ts";

/** The calls of an ensemble that durable actors use. */
export type ActorStore = Pick<
  EnsembleClient<unknown>,
  "get" | "settle" | "put" | "safeDelete" | "atomic" | "list" | "watch" | "session"
>;

export interface Change {
  /** The record to store. Null deletes the actor. */
  readonly record: ActorRecord | null;
  readonly history?: HistoryRecord | undefined;
  readonly payloads?: ReadonlyMap<number, ActionPayload>;
  /** Adds further checks and writes to the commit. */
  readonly also?: ((commit: Atomic) => void) | undefined;
  /** Is called once, if the commit is known to be stored. */
  readonly committed?: () => void;
  /** Asks for another decision after this commit, before any other call of this process changes the actor. */
  readonly again?: boolean;
}

/** Makes other changes of the actor first, while the call keeps its place in the queue. The decision is then repeated. */
export interface Detour {
  first(update: (decide: Decide) => Promise<unknown>): Promise<void>;
}

export type Decision = Change | Detour | undefined;

/** Decides on a change. It may alter the record that it gets, and is called again after a conflict. */
export type Decide = (record: ActorRecord | undefined) => Decision | Promise<Decision>;

/** A commit with an unknown outcome is recognised until this many other processes have changed the actor. */
const maxWriters = 64;
const maxConflictPauseMs = 64;
const settlePauseMs = 20;

export class Records {
  readonly store: ActorStore;
  readonly keys: Keys;
  readonly clock: Clock;
  readonly random: Random;
  readonly #writer: string;
  #commits = 0;
  /** The end of the queue of each actor that this process is changing. */
  readonly #queues = new Map<Address, Promise<unknown>>();

  constructor(store: ActorStore, name: string, clock: Clock, random: Random) {
    this.store = store;
    this.keys = new Keys(name);
    this.clock = clock;
    this.random = random;
    this.#writer = this.drawName();
  }

  /** Returns 16 random letters and digits, which have 80 bits. */
  drawName(): string {
    const half = (): string =>
      this.random
        .below(2 ** 40)
        .toString(32)
        .padStart(8, "0");
    return half() + half();
  }

  async read(address: Address, call: Call): Promise<ActorRecord | undefined> {
    return recordOf(await this.store.get(this.keys.actor(address), call.next()));
  }

  async *list(prefix: string): AsyncGenerator<{ readonly address: Address; readonly record: ActorRecord }> {
    for await (const entry of this.store.list({ prefix }))
      yield { address: addressIn(entry.key), record: recordOf(entry) as ActorRecord };
  }

  /** Returns the kept steps of an actor, oldest first. */
  async history(address: Address, { life }: ActorRecord): Promise<HistoryRecord[]> {
    const entries = await this.store.list({ prefix: this.keys.history(address) }).toArray();
    const steps = entries.map(({ value }) => value as HistoryRecord).filter((step) => step.life === life);
    const last = Math.max(...steps.map(({ step }) => step));
    // The pages of a list are from different times, so an early page can have a step that was replaced since.
    return steps.filter(({ step }) => step > last - historyLength).sort((a, b) => a.step - b.step);
  }

  /**
   * Applies a decision exactly once (A2). The calls of this process for one actor take effect in their order.
   * @returns the record as it is stored afterwards.
   * @throws QuorateError UNKNOWN_OUTCOME only if the outcome could not be found in time; the errors of `decide`.
   */
  async update(address: Address, call: Call, decide: Decide): Promise<ActorRecord | undefined> {
    const before = this.#queues.get(address);
    let leave!: () => void;
    const own = new Promise<void>((resolve) => (leave = resolve));
    const end = before === undefined ? own : before.then(() => own);
    this.#queues.set(address, end);
    void end.then(() => this.#queues.get(address) === end && this.#queues.delete(address));
    try {
      if (before !== undefined) await call.wait(before);
      return await this.#update(address, call, decide);
    } finally {
      leave();
    }
  }

  async #update(address: Address, call: Call, decide: Decide): Promise<ActorRecord | undefined> {
    for (let pauseMs = 1; ;) {
      const entry = await this.store.get(this.keys.actor(address), call.next());
      const record = recordOf(entry);
      const owned = this.keysOf(address, record);
      const { life, steps = 0 } = record ?? {};
      const change = await decide(record);
      if (change === undefined) return record;
      if ("first" in change) {
        await change.first((other) => this.#update(address, call, other));
        continue;
      }
      const commit = this.store.atomic().check(this.keys.actor(address), entry?.version);
      if (change.record?.life !== life) this.#deleteHistory(commit, address, steps, change);
      this.#write(commit, address, owned, change);
      if (await this.#commit(commit, address, entry, change, call)) {
        change.committed?.();
        if (change.again !== true) return change.record ?? undefined;
        continue;
      }
      if (call.leftMs <= pauseMs)
        throw new QuorateError("PRECONDITION_FAILED", `others kept changing ${describeActor(address)}: not applied`);
      if (pauseMs > 1) await within(this.clock, this.random.below(pauseMs), call.signal);
      pauseMs = Math.min(maxConflictPauseMs, pauseMs * 2);
    }
  }

  /** Returns the keys that follow from a record: those that wake workers, and those of actions and failures. */
  keysOf(address: Address, record: ActorRecord | null | undefined): Set<string> {
    const { keys } = this;
    const owned = new Set<string>();
    if (record === undefined || record === null) return owned;
    const next = nextStepJob(record);
    const due = next === undefined ? record.expiresAt : wakeTime(next);
    if (due !== undefined) owned.add(keys.wake("steps", due, address));
    for (const job of runnableEffects(record)) owned.add(keys.wake("effects", wakeTime(job), address, job.seq));
    for (const job of record.jobs) {
      if (job.kind === "action") owned.add(keys.action(address, job.seq));
      if (job.failure !== undefined) owned.add(keys.failing(address));
    }
    return owned;
  }

  #deleteHistory(commit: Atomic, address: Address, steps: number, { history }: Change): void {
    for (let step = 1; step <= Math.min(steps, historyLength); step += 1)
      if (step !== history?.step) commit.delete(this.keys.history(address, step % historyLength));
  }

  #write(commit: Atomic, address: Address, before: ReadonlySet<string>, change: Change): void {
    const { keys } = this;
    const { record, history, payloads } = change;
    if (history !== undefined) commit.put(keys.history(address, history.step % historyLength), history);
    if (record === null) commit.delete(keys.actor(address));
    else {
      startExpiry(record, this.clock.wall());
      record.rev += 1;
      this.#commits += 1;
      const others = record.writers.filter(([writer]) => writer !== this.#writer).slice(1 - maxWriters);
      record.writers = [...others, [this.#writer, this.#commits, record.rev]];
      commit.put(keys.actor(address), record);
    }
    const after = this.keysOf(address, record);
    const values = new Map(Array.from(payloads ?? [], ([seq, payload]) => [keys.action(address, seq), payload]));
    for (const key of before) if (!after.has(key)) commit.delete(key);
    for (const key of after) if (!before.has(key)) commit.put(key, values.get(key) ?? null);
    change.also?.(commit);
  }

  /** Returns whether the commit is stored. If it is not, it never will be. */
  async #commit(commit: Atomic, address: Address, read: Entry<unknown> | undefined, change: Change, call: Call) {
    try {
      await commit.commit(call.next());
      return true;
    } catch (error) {
      if (hasCode(error, "PRECONDITION_FAILED")) return false;
      if (hasCode(error, "INVALID_ARGUMENT")) throw unstorable(address, error);
      if (!hasCode(error, "UNKNOWN_OUTCOME")) throw error;
      const settled = await this.#settle(address, call, error);
      if (settled !== undefined && settled.version === read?.version) return false;
      // A deletion is decided again, which is harmless.
      if (change.record === null) return false;
      const found = findCommit(recordOf(settled), change.record);
      if (found === undefined && read !== undefined) throw error;
      return found ?? false;
    }
  }

  async #settle(address: Address, call: Call, unknown: QuorateError): Promise<Entry<unknown> | undefined> {
    for (;;) {
      try {
        return await this.store.settle(this.keys.actor(address), call.next());
      } catch (error) {
        if (hasCode(error, "CANCELLED")) throw new QuorateError("CANCELLED", unknown.message, { cause: unknown });
        if (!isTransient(error) || !call.hasTimeout || call.leftMs <= 0) throw unknown;
        await within(this.clock, settlePauseMs, call.signal);
      }
    }
  }
}

/** Returns whether `written` is among the commits that have led to `stored`, or undefined if that cannot be told. */
function findCommit(stored: ActorRecord | undefined, written: ActorRecord): boolean | undefined {
  if (stored?.life !== written.life) return undefined;
  const [writer, commit] = written.writers.at(-1) ?? [];
  const own = stored.writers.find(([name]) => name === writer);
  if (own !== undefined) return own[1] === commit;
  const oldestRev = stored.writers[0]?.[2] ?? 0;
  return stored.writers.length < maxWriters || oldestRev <= written.rev ? false : undefined;
}

function unstorable(address: Address, cause: QuorateError): QuorateError {
  const message = `the step of ${describeActor(address)} cannot be stored: ${cause.message.replace(/\bvalue\.(?=\w)/, "")}`;
  return Object.assign(invalid(message), { cause });
}

/** @throws QuorateError CORRUPT if another program has written the key; ACTOR_MISMATCH for a later format. */
export function recordOf(entry: Entry<unknown> | undefined): ActorRecord | undefined {
  if (entry === undefined) return undefined;
  const record = Object(entry.value) as ActorRecord;
  if (record.format > format)
    throw new NewerActorError(addressIn(entry.key), record, "was stored by a later release of Quorate");
  if (record.format !== format || !Array.isArray(record.jobs))
    throw new QuorateError("CORRUPT", `the key ${formatArgument(entry.key)} holds no durable actor: delete it`);
  return record;
}
