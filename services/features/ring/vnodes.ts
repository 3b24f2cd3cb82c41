/**
 * A node's vnodes execute commands on the partitions that it serves as a primary or a fallback. Source: riak_core "Quorum Requests",
 * `handle_command`.
 *
 * The writes of a turn are fsynced as one batch. A reply that depends on the batch waits for it, and reads of other keys do not. Of two writes of a
 * key, the one with the higher timestamp wins, so a delayed or repeated command changes nothing.
 */
import type { VnodeBody, VnodeCommand } from "#machines/protocol/ring-messages";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import { compareStamps, maxStampAheadMs } from "#machines/protocol/ring-stamp";
import type { VnodeEntry, VnodeRead, VnodeStore, VnodeWrite } from "#machines/protocol/vnode-store";
import { keyText } from "./key-hash.ts";

export interface VnodesOptions {
  readonly store: VnodeStore;
  readonly clock: Clock;
  settings(): Settings;
  partitions(): number;
  /** Called when the store has failed. The vnodes refuse all commands until they are started again. */
  failed(error: unknown): void;
}

type VnodeResponder = (body: VnodeBody) => void;

interface VnodeTurn {
  /** The latest write of each key in this batch. */
  readonly writes: Map<string, VnodeWrite>;
  /** The replies that wait for this batch. Each is called with whether the batch has become durable. */
  readonly responses: ((isDurable: boolean) => void)[];
}

const emptyTurn = (): VnodeTurn => ({ writes: new Map(), responses: [] });
const refusal = (reason: Extract<VnodeBody, { kind: "error" }>["reason"]): VnodeBody => ({
  kind: "error",
  reason,
  stamp: null,
});

/** At most this many commands wait while the store is opening. Further ones are refused. */
const maxWaiting = 1000;
/** The interval of the search for old tombstones, and the most that one search removes. */
const reapEveryMs = 3_600_000;
const reapedAtOnce = 1000;

export class Vnodes {
  readonly #options: VnodesOptions;
  #turn = emptyTurn();
  /** The batch that the store is writing. */
  #writing: VnodeTurn | null = null;
  #scheduled = false;
  #open = false;
  /** The commands that arrived before the store was open; null after the first start or stop. */
  #early: (() => void)[] | null = [];
  #reapTimer: TimerHandle | undefined;

  constructor(options: VnodesOptions) {
    this.#options = options;
  }

  /** Opens the store, and runs the commands that have waited. @throws QuorateError LOCKED, CONFIG. */
  async start(): Promise<void> {
    await this.#options.store.open();
    this.#turn = emptyTurn();
    this.#writing = null;
    this.#open = true;
    this.#armReaper();
    const early = this.#early ?? [];
    this.#early = null;
    for (const execute of early) execute();
  }

  async stop(): Promise<void> {
    this.#open = false;
    const early = this.#early ?? [];
    this.#early = null;
    for (const execute of early) execute();
    if (this.#reapTimer !== undefined) this.#options.clock.clearTimer(this.#reapTimer);
    this.#reapTimer = undefined;
    this.#refuse(this.#turn);
    await this.#options.store.close();
  }

  /** Executes a command. `respond` is called once, and never before the state that it reports is durable. */
  execute(command: VnodeCommand, respond: VnodeResponder): void {
    if (!this.#open) {
      if (this.#early === null || this.#early.length >= maxWaiting) return respond(refusal("storage"));
      return void this.#early.push(() => this.execute(command, respond));
    }
    if (command.partition >= this.#options.partitions()) return respond(refusal("partition"));
    if (command.op === "ping") return respond({ kind: "ok" });
    const key = keyText(command);
    const name = `${command.partition} ${key}`;
    try {
      if (command.op === "get") this.#get(command.partition, key, name, respond);
      else this.#write(command, key, name, respond);
    } catch (error) {
      respond(refusal("storage"));
      this.#fail(error);
    }
    return undefined;
  }

  #get(partition: number, key: string, name: string, respond: VnodeResponder): void {
    const body = bodyOf(this.#read(partition, key, name));
    if (this.#isPending(name)) this.#respondLater(body, respond);
    else respond(body);
  }

  #write(command: VnodeCommand, key: string, name: string, respond: VnodeResponder): void {
    const { op, partition, value, stamp } = command;
    const { clock, settings } = this.#options;
    if (stamp === null || (op === "put" && value === null)) return respond(refusal("malformed"));
    if ((value?.length ?? 0) > settings().maxValueBytes) return respond(refusal("tooLarge"));
    if (stamp.ms > clock.wall() + maxStampAheadMs) return respond(refusal("clock"));
    const there = this.#read(partition, key, name);
    if (there.kind === "found") {
      const order = compareStamps(stamp, there.entry.stamp);
      if (order < 0) return respond({ kind: "error", reason: "stale", stamp: there.entry.stamp });
      // An equal timestamp means a repeated command. It is acknowledged again, once the first one is durable.
      if (order === 0)
        return this.#isPending(name) ? this.#respondLater({ kind: "ok" }, respond) : respond({ kind: "ok" });
    }
    const entry: VnodeEntry = { value: op === "put" ? value : null, stamp };
    this.#turn.writes.set(name, { partition, key, entry });
    return this.#respondLater({ kind: "ok" }, respond);
  }

  #read(partition: number, key: string, name: string): VnodeRead {
    const write = this.#turn.writes.get(name);
    if (write === undefined) return this.#options.store.read(partition, key);
    return write.entry === null ? { kind: "absent" } : { kind: "found", entry: write.entry };
  }

  #isPending(name: string): boolean {
    return this.#turn.writes.has(name) || this.#writing?.writes.has(name) === true;
  }

  #respondLater(body: VnodeBody, respond: VnodeResponder): void {
    this.#turn.responses.push((isDurable) => respond(isDurable ? body : refusal("storage")));
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#options.clock.defer(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#writing !== null || !this.#open) return;
    const turn = this.#turn;
    if (turn.responses.length === 0 && turn.writes.size === 0) return;
    this.#turn = emptyTurn();
    this.#writing = turn;
    this.#commit(turn).then(
      () => {
        if (this.#writing !== turn) return this.#refuse(turn);
        this.#writing = null;
        for (const respond of turn.responses) respond(true);
        return this.#flush();
      },
      (error: unknown) => {
        this.#refuse(turn);
        if (this.#writing === turn) this.#fail(error);
      },
    );
  }

  /** Writes the batch. The method is async so that a synchronous exception of the store becomes a rejection. */
  async #commit(turn: VnodeTurn): Promise<void> {
    if (turn.writes.size > 0) await this.#options.store.commit([...turn.writes.values()]);
  }

  #fail(error: unknown): void {
    if (!this.#open) return;
    this.#open = false;
    this.#writing = null;
    this.#refuse(this.#turn);
    this.#options.failed(error);
  }

  #refuse(turn: VnodeTurn): void {
    for (const respond of turn.responses.splice(0)) respond(false);
  }

  // ----------------------------------------------------------------------------------------------------------- reaping

  #armReaper(): void {
    const { clock } = this.#options;
    this.#reapTimer = clock.setTimer(() => {
      this.#reap().catch((error: unknown) => this.#fail(error));
    }, reapEveryMs);
  }

  async #reap(): Promise<void> {
    const { store, clock, settings } = this.#options;
    const beforeMs = clock.wall() - settings().ringTombstoneMs;
    const found = await store.tombstones(beforeMs, reapedAtOnce);
    if (!this.#open) return;
    for (const { partition, key } of found) {
      const name = `${partition} ${key}`;
      const there = this.#read(partition, key, name);
      // The key may have been written again during the search.
      if (this.#isPending(name) || there.kind !== "found") continue;
      if (there.entry.value !== null || there.entry.stamp.ms >= beforeMs) continue;
      this.#turn.writes.set(name, { partition, key, entry: null });
    }
    this.#flush();
    this.#armReaper();
  }
}

function bodyOf(read: VnodeRead): VnodeBody {
  if (read.kind === "damaged") return refusal("damaged");
  if (read.kind === "absent") return { kind: "notFound", stamp: null };
  const { value, stamp } = read.entry;
  return value === null ? { kind: "notFound", stamp } : { kind: "found", value, stamp };
}
