/**
 * Reads all revisions of a NATS KV bucket from the leader of its stream, with `STREAM.MSG.GET`, which no other replica
 * answers.
 *
 * The other ways to read do not give current data: the server puts a consumer on any replica, even one that is catching
 * up, and any replica answers a direct get. Consumers are also subject to limits of the account.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { AckPolicy, DeliverPolicy, type JetStreamManager, type StoredMsg, type StreamInfo } from "@nats-io/jetstream";
import type { BucketConnection } from "./bucket-connection.ts";

/** The sequence numbers from `first` to `last`, both included. */
interface Range {
  readonly first: number;
  readonly last: number;
}

const maxRequests = 128;
/**
 * The bytes that one round of requests is expected to bring. A server does not tell its `max_pending`, which can be as
 * low as its `max_payload`.
 */
const roundBytes = 2 ** 19;
/**
 * The bytes that one round brings if every message has the largest possible size. In base64, they stay below the
 * default `max_pending` of 64 MiB.
 */
const worstRoundBytes = 40 * 2 ** 20;
/** How many new revisions are read one by one, before the reader asks how far the writers have come. */
const tailRequests = 32;
const pollMs = 100;

export class BucketReader {
  readonly #connection: BucketConnection;
  readonly #stream: string;

  constructor(connection: BucketConnection) {
    this.#connection = connection;
    this.#stream = `KV_${connection.address.bucket}`;
  }

  /**
   * Returns the state of the stream from a leader that a majority has answered since this call began. A leader that is
   * cut off keeps its role for some seconds, while another one accepts writes.
   */
  async currentInfo(): Promise<StreamInfo> {
    const startMs = performance.now();
    for (;;) {
      const elapsedMs = performance.now() - startMs;
      const info = await this.#info();
      const doubt = doubtAbout(info, elapsedMs);
      if (doubt === undefined) return info;
      if (elapsedMs > this.#connection.address.timeoutMs) throw this.#connection.failure("UNAVAILABLE", doubt);
      await sleep(pollMs);
    }
  }

  /** Returns the server's wall clock in milliseconds, or undefined if the server does not tell it. */
  async serverTime(): Promise<number | undefined> {
    const { ts } = (await this.#info()) as { readonly ts?: string };
    if (ts !== undefined) return Date.parse(ts);
    // Before version 2.10, a server shows its time only in what it creates.
    return this.#connection.call(async ({ consumers }) => {
      const config = { ack_policy: AckPolicy.None, deliver_policy: DeliverPolicy.New, num_replicas: 1 };
      const info = await consumers.add(this.#stream, { ...config, mem_storage: true }).catch(() => undefined);
      // The server removes the consumer by itself too, because it is ephemeral.
      if (info !== undefined) await consumers.delete(this.#stream, info.name).catch(() => undefined);
      return info && Date.parse(info.created);
    });
  }

  /**
   * Yields each message once, in no particular order. It ends when the leader has no later message, because an update
   * removes the revision that it replaces: a reader that stopped earlier could miss a key altogether.
   * @param start the result of `currentInfo`.
   * @throws QuorateError CONFIG, FORBIDDEN, UNAVAILABLE
   */
  async *messages(start: StreamInfo): AsyncGenerator<StoredMsg> {
    let info = start;
    let readUpTo = 0;
    let count = 0;
    let untilMs: number | undefined;
    for (;;) {
      for await (const message of this.#range(Math.max(readUpTo + 1, info.state.first_seq), info)) {
        count += 1;
        yield message;
      }
      readUpTo = Math.max(readUpTo, info.state.last_seq);
      let isAtEnd = false;
      for (let step = 0; step < tailRequests && !isAtEnd; step += 1) {
        const first = readUpTo + 1;
        const message = await this.#connection.call((manager) => this.#next(manager, first));
        isAtEnd = message === null;
        if (message === null) continue;
        readUpTo = message.seq;
        count = count + 1;
        yield message;
      }
      const after = await this.#info();
      const isSameLeader = after.cluster?.leader === info.cluster?.leader;
      if (isSameLeader && after.created !== info.created)
        throw this.#connection.failure("UNAVAILABLE", "it was created anew during the import");
      info = isSameLeader ? after : await this.currentInfo();
      if (isAtEnd && isSameLeader) return this.#checkComplete(after, readUpTo, count);
      untilMs ??= performance.now() + this.#connection.address.timeoutMs;
      if (performance.now() > untilMs)
        throw this.#connection.failure("UNAVAILABLE", "it changes faster than it is read, so stop its writers");
    }
  }

  /** The server answers "no message found" also if its store fails, so the end counts only if the numbers agree. */
  #checkComplete({ state }: StreamInfo, readUpTo: number, count: number): void {
    const expected = state.messages - (state.last_seq - readUpTo);
    if (state.last_seq < readUpTo)
      throw this.#connection.failure("UNAVAILABLE", `it has lost the revisions after ${state.last_seq}`);
    if (count < expected)
      throw this.#connection.failure("UNAVAILABLE", `the server gave only ${count} of its ${expected} revisions`);
  }

  /**
   * A request gives the next message that exists, and most numbers may be unused. So requests can overlap only if each
   * walks a part of its own.
   */
  async *#range(first: number, info: StreamInfo): AsyncGenerator<StoredMsg> {
    const { state } = info;
    if (state.messages === 0 || first > state.last_seq) return;
    let ranges: readonly Range[] = [{ first, last: state.last_seq }];
    while (ranges.length > 0) {
      const open = ranges;
      const { parts, messages } = await this.#connection.call(async (manager) => {
        const width = this.#width(info);
        const split = splitInto(open, width);
        const requests = split.slice(0, width).map((part) => this.#next(manager, part.first));
        return { parts: split, messages: await Promise.all(requests) };
      });
      const rest = parts.slice(messages.length);
      for (const [index, message] of messages.entries()) {
        const { last } = parts[index] as Range;
        if (message === null || message.seq > last) continue;
        if (message.seq < last) rest.push({ first: message.seq + 1, last });
        yield message;
      }
      ranges = rest;
    }
  }

  /**
   * Returns how many requests may be in flight. A server closes a connection whose replies exceed its `max_pending`, so
   * each drop halves that number.
   */
  #width({ config, state }: StreamInfo): number {
    const { drops, maxPayload } = this.#connection;
    const largest = Math.min(maxPayload, config.max_msg_size > 0 ? config.max_msg_size : Infinity);
    const width = Math.min(maxRequests, worstRoundBytes / largest, roundBytes / (state.bytes / state.messages));
    return Math.max(1, Math.floor(width / 2 ** drops));
  }

  #next(manager: JetStreamManager, first: number): Promise<StoredMsg | null> {
    const request = { seq: first, next_by_subj: ">" };
    return manager.streams.getMessage(this.#stream, request);
  }

  #info(): Promise<StreamInfo> {
    return this.#connection.call((manager) => manager.streams.info(this.#stream));
  }
}

/**
 * Returns why the stream's data may be stale, or undefined. `active` is the time since a replica last answered, in
 * nanoseconds, and 0 for never.
 */
function doubtAbout({ cluster, mirror, sources = [] }: StreamInfo, elapsedMs: number): string | undefined {
  const { leader, replicas = [] } = cluster ?? {};
  const answered = replicas.filter(({ active }) => active > 0 && active / 1e6 < elapsedMs).length;
  if (replicas.length > 0 && !leader) return "it has no leader";
  if (2 * (answered + 1) <= replicas.length + 1)
    return `its leader ${leader} reaches only ${answered} of the ${replicas.length} other replicas, so its data may be stale`;
  const behind = [mirror ?? [], sources].flat().find(({ lag }) => lag > 0);
  return behind && `it is a copy of the stream ${behind.name}, and ${behind.lag} revisions behind`;
}

/** Halves the longest ranges, until there are `count` of them or each is one number. */
function splitInto(ranges: readonly Range[], count: number): Range[] {
  const parts = [...ranges];
  while (parts.length < count) {
    parts.sort((one, other) => other.last - other.first - (one.last - one.first));
    const { first, last } = parts[0] as Range;
    if (first === last) break;
    const middle = first + Math.floor((last - first) / 2);
    parts.splice(0, 1, { first, last: middle }, { first: middle + 1, last });
  }
  return parts;
}
