/**
 * A node's vnodes execute commands on the partitions that it serves as a primary or a fallback. Source: riak_core
 * "Quorum Requests", `handle_command`.
 *
 * A reply that depends on a pending write waits for its fsync, and reads of other keys do not. Of two writes of a key,
 * the one with the higher timestamp wins, so a delayed or repeated command changes nothing.
 */
import { refusal, type VnodeBody, type VnodeCommand } from "#protocol/ring/ring-messages";
import type { Clock } from "#protocol/ports";
import type { Settings } from "#protocol/settings";
import { compareStamps, maxStampAheadMs } from "#protocol/ring/ring-stamp";
import type { VnodeRead, VnodeStore } from "#protocol/ring/vnode-store";
import { type DiskSpace, diskBytesOf } from "../storage/space/disk-space.ts";
import { keyText } from "./key-hash.ts";
import { defaultReplicas } from "./replica/layout.ts";
import { Replica } from "./replica/replica.ts";
import type { DiskReports } from "./replica/write-batches.ts";

export interface VnodesOptions {
  readonly disk?: DiskReports;
  readonly store: VnodeStore;
  /** If it is undefined, the disk has room for every value. */
  readonly space?: DiskSpace | undefined;
  readonly clock: Clock;
  settings(): Settings;
  partitions(): number;
  /** Called when the store has opened, before any command runs on it. */
  opened?(replica: Replica): void;
  /** Called when the store has failed. The vnodes refuse all commands until they are started again. */
  failed(error: unknown): void;
}

export type VnodeResponder = (body: VnodeBody) => void;

const ok: VnodeBody = { kind: "ok" };

/** At most this many commands wait while the store is opening. Further ones are refused. */
const maxWaiting = 1000;

export class Vnodes {
  readonly #options: VnodesOptions;
  #replica: Replica | undefined;
  /** The commands that arrived before the store was open; null after the first start or stop. */
  #early: (() => void)[] | null = [];

  constructor(options: VnodesOptions) {
    this.#options = options;
  }

  /** The data of the latest start. */
  get replica(): Replica | undefined {
    return this.#replica;
  }

  /** Opens the store, and runs the commands that have waited. @throws QuorateError LOCKED, CONFIG. */
  async start(): Promise<void> {
    await this.#options.store.open();
    this.#replica = new Replica(this.#options);
    this.#options.opened?.(this.#replica);
    this.#runEarly();
  }

  async stop(): Promise<void> {
    this.#replica?.close();
    this.#runEarly();
    await this.#options.store.close();
  }

  /** Executes a command. `respond` is called once, and never before the state that it reports is durable. */
  execute(command: VnodeCommand, respond: VnodeResponder): void {
    const replica = this.#replica;
    if (replica?.isOpen !== true) {
      if (this.#early === null || this.#early.length >= maxWaiting) return respond(refusal("storage"));
      return void this.#early.push(() => this.execute(command, respond));
    }
    if (command.partition >= this.#options.partitions()) return respond(refusal("partition"));
    if (command.op === "ping") return respond(ok);
    const fault = command.op === "get" ? null : this.#faultOf(command);
    if (fault !== null) return respond(fault);
    const { isBacklogged } = replica;
    if (isBacklogged && command.op !== "get") return respond(refusal("storage"));
    let result: VnodeResult;
    try {
      result = apply(replica, command, this.#options.space);
    } catch (error) {
      replica.fail(error);
      return respond(refusal("storage"));
    }
    if (!result.isPending) return respond(result.body);
    if (isBacklogged) return respond(refusal("storage"));
    const heldBytes = result.isWritten === true ? 0 : (command.value?.length ?? 0);
    return replica.whenDurable((isDurable) => respond(isDurable ? result.body : refusal("storage")), heldBytes);
  }

  #runEarly(): void {
    const early = this.#early ?? [];
    this.#early = null;
    for (const execute of early) execute();
  }

  #faultOf({ op, value, stamp }: VnodeCommand): VnodeBody | null {
    const { clock, settings } = this.#options;
    if (stamp === null || (op === "put" && value === null)) return refusal("malformed");
    if ((value?.length ?? 0) > settings().maxValueBytes) return refusal("tooLarge");
    return stamp.ms > clock.wall() + maxStampAheadMs ? refusal("clock") : null;
  }
}

interface VnodeResult {
  readonly body: VnodeBody;
  readonly isPending: boolean;
  readonly isWritten?: true;
}

function apply(replica: Replica, command: VnodeCommand, space: DiskSpace | undefined): VnodeResult {
  const { op, partition, value, stamp, n = defaultReplicas } = command;
  const key = keyText(command);
  const read = replica.read(partition, key);
  const { found, isPending } = read;
  if (op === "get" || stamp === null) return { body: bodyOf(found), isPending };
  if (found.kind === "found") {
    const order = compareStamps(stamp, found.entry.stamp);
    const addsReplicas = n > (found.entry.n ?? n);
    if (order < 0 && command.mayLose === true) {
      if (addsReplicas) replica.write(partition, key, { ...found.entry, n }, read);
      return { body: { kind: "superseded", stamp: found.entry.stamp }, isPending: isPending || addsReplicas };
    }
    if (order < 0) return { body: { kind: "error", reason: "stale", stamp: found.entry.stamp }, isPending: false };
    // An equal timestamp means a repeated command. It is acknowledged again, once the first one is durable.
    if (order === 0 && !addsReplicas) return { body: ok, isPending };
  }
  if (op === "put" && space?.admit(diskBytesOf(key, value), "usual") === false)
    return { body: refusal("storage"), isPending: false };
  replica.write(partition, key, { value: op === "put" ? value : null, stamp, n }, read);
  return { body: ok, isPending: true, isWritten: true };
}

function bodyOf(read: VnodeRead): VnodeBody {
  if (read.kind === "damaged") return refusal("damaged");
  if (read.kind === "absent") return { kind: "notFound", stamp: null };
  const { value, stamp } = read.entry;
  return value === null ? { kind: "notFound", stamp } : { kind: "found", value, stamp };
}
