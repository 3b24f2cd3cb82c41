/**
 * Deduplicates clients' writes within one boot, because the bus can deliver a frame twice or late (PROTOCOL R9, P20). A repeated request gets
 * the stored response. A request below its client's _floor_, the lowest id that the client still waits for, is ignored.
 *
 * Each request echoes the _node time_ (seconds on this node's monotonic clock) from the client's last response, which bounds the request's age. A
 * write that is older than `clientMemoryMs` is not run, so a client that has been silent for that long can be evicted. With more than `maxClients`
 * clients, the longest silent ones are evicted earlier. After an eviction, a write from an unknown client runs only if its node time is later than
 * the evicted clients' last activity, because it could otherwise be a duplicate.
 *
 * Each user has a separate table, so that a user with many clients does not evict those of others.
 */
import { decodeCommit } from "#protocol/operations/commit";
import type { ClientRequest, ClientResponse } from "#protocol/messages";
import type { Clock } from "#protocol/ports";
import { maxUsers } from "../runtime/quota.ts";
import { InFlight } from "../runtime/in-flight.ts";

interface ClientMemory {
  floor: number;
  /** The response for each request id; null while the request runs, or if the response is too large to keep. */
  readonly responses: InFlight<number, ClientResponse | null>;
  /** For each ensemble and key, the id of the latest `settle`. Writes of that key with a lower id are never run. */
  readonly settled: Map<string, number>;
  /**
   * The node time, in seconds, of the latest activity of any client that was evicted before this record was created. This client may have been one of
   * them, so its requests up to that time could be duplicates and are never run.
   */
  readonly forgottenAt: number;
  /** The node time, in seconds, up to which this client's requests were refused for lack of capacity. They are never run. */
  refusedAt: number;
  seenAt: number;
  /** Whether the client has sent more than one request. A flood of one-time clients does not evict such a client. */
  hasReturned: boolean;
}

/** The most requests of one user that may be running or unacknowledged at one node. */
export const maxOpenWrites = 500_000;
/** A response with a larger value is not kept, so a duplicate of its request gets no response. */
const maxKeptBytes = 256;
/**
 * A client that was active within this time is not evicted early, because its next write would carry a node time from before the eviction, and would
 * be ignored as a possible duplicate.
 */
const recentMs = 2000;
/** The table may grow to this many times `maxClients` while all its clients are recently active. */
const burst = 10;

export type Admission =
  | { readonly kind: "run" }
  /** The request is a duplicate of one that has ended, and gets the same response. */
  | { readonly kind: "answered"; readonly response: ClientResponse }
  /** The request is still running, or too old. It gets no response, and the client reports an unknown outcome. */
  | { readonly kind: "ignore" }
  /** The table is full. The request was not run, and never will be. */
  | { readonly kind: "refused" };

/** Returns the node time: whole seconds on the node's monotonic clock. */
export function nodeTimeOf(clock: Clock): number {
  return Math.floor(clock.now() / 1000);
}

type MemoryLimits = () => { readonly maxClients: number; readonly clientMemoryMs: number };

/** The deduplication tables of all users. Users beyond `maxUsers` share one table. */
export class RequestMemories {
  readonly #users = new Map<string, RequestDedup>();
  readonly #make: () => RequestDedup;
  #shared: RequestDedup | undefined;
  /** The node time of the latest write in any evicted table. */
  #forgottenAt = -Infinity;

  constructor(make: () => RequestDedup) {
    this.#make = make;
  }

  of(user: string): RequestDedup {
    const own = this.#users.get(user);
    if (own !== undefined) return own;
    // The shared table may hold writes of this user, whose duplicates a table of its own would run again.
    if (this.#shared?.isIdle === false) return this.#shared;
    if (this.#users.size >= maxUsers) this.#evictIdle();
    const memory = this.#make();
    memory.ignoreUpTo(this.#forgottenAt);
    if (this.#users.size >= maxUsers) this.#shared = memory;
    else this.#users.set(user, memory);
    return memory;
  }

  #evictIdle(): void {
    this.#forgottenAt = Math.max(this.#forgottenAt, this.#shared?.lastWriteAt ?? -Infinity);
    this.#shared = undefined;
    for (const [user, memory] of this.#users) {
      if (!memory.isIdle) continue;
      this.#forgottenAt = Math.max(this.#forgottenAt, memory.lastWriteAt);
      this.#users.delete(user);
    }
  }
}

/** The first eviction of silent clients runs when the table reaches this size. */
const firstSweep = 256;

/** The deduplication table for the clients of one user. */
export class RequestDedup {
  #sweepAt: number;
  #lastWriteAt: number;
  #sweptAt = -Infinity;
  #forgottenAt = -Infinity;
  /** The node time up to which unknown clients were refused for lack of capacity. Their requests up to that time are never run. */
  #refusedAt = -Infinity;
  /** The number of remembered requests of all clients. */
  #open = 0;
  readonly #clients = new Map<string, ClientMemory>();
  readonly #clock: Clock;
  readonly #limits: MemoryLimits;

  constructor(clock: Clock, limits: MemoryLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#sweepAt = Math.min(firstSweep, limits().maxClients);
    this.#lastWriteAt = nodeTimeOf(clock);
  }

  /** The node time at which the last write or `settle` arrived, or else at which the table was created. */
  get lastWriteAt(): number {
    return this.#lastWriteAt;
  }

  /** Whether the duplicates of all writes in this table are too old to run. */
  get isIdle(): boolean {
    return (nodeTimeOf(this.#clock) - this.#lastWriteAt) * 1000 > this.#limits().clientMemoryMs;
  }

  /** Makes a new table ignore the writes up to this node time, which an evicted table may have admitted. */
  ignoreUpTo(nodeTime: number): void {
    this.#forgottenAt = nodeTime;
  }

  /** Decides whether an arriving write may run. After `run`, the caller must pass the write's response to `record`. */
  admit(client: string, request: ClientRequest): Admission {
    this.#lastWriteAt = nodeTimeOf(this.#clock);
    const ageMs = (this.#lastWriteAt - request.nodeTime) * 1000;
    if (ageMs > this.#limits().clientMemoryMs) return { kind: "ignore" };
    // An unknown client's request from before the last eviction or refusal can never run, so no record is created for that client.
    if (!this.#clients.has(client) && request.nodeTime <= Math.max(this.#forgottenAt, this.#refusedAt))
      return { kind: request.nodeTime <= this.#forgottenAt ? "ignore" : "refused" };
    const memory = this.#recordOf(client, request);
    if (memory === null) return this.#refuseUnknown(request);
    if (request.id < memory.floor || isSettledBefore(memory, request)) return { kind: "ignore" };
    const known = memory.responses.get(request.id);
    if (known === null) return { kind: "ignore" };
    if (known !== undefined) return { kind: "answered", response: known };
    if (request.nodeTime <= memory.forgottenAt) return { kind: "ignore" };
    if (request.nodeTime <= memory.refusedAt || this.#open >= maxOpenWrites) {
      memory.refusedAt = Math.max(memory.refusedAt, request.nodeTime);
      return { kind: "refused" };
    }
    memory.responses.set(request.id, null);
    this.#open += 1;
    return { kind: "run" };
  }

  /** Blocks all earlier writes of this client to the request's key, including those that are still in the network. */
  settle(client: string, request: ClientRequest): void {
    this.#lastWriteAt = nodeTimeOf(this.#clock);
    const memory = this.#recordOf(client, request);
    if (memory === null) return void this.#refuseUnknown(request);
    const place = placeOf(request);
    if (request.id > (memory.settled.get(place) ?? 0)) memory.settled.set(place, request.id);
    return undefined;
  }

  record(client: string, response: ClientResponse): void {
    const memory = this.#clients.get(client);
    // The request has dropped below the floor, or its client was evicted.
    if (memory?.responses.has(response.id) !== true) return;
    if ((response.value?.length ?? 0) <= maxKeptBytes) memory.responses.set(response.id, response);
  }

  get size(): number {
    return this.#clients.size;
  }

  /** Refuses a client without a record, and remembers the time, so that a duplicate of this request cannot run later. */
  #refuseUnknown({ nodeTime }: ClientRequest): Admission {
    if (nodeTime <= this.#forgottenAt) return { kind: "ignore" };
    this.#refusedAt = Math.max(this.#refusedAt, Math.min(nodeTime, nodeTimeOf(this.#clock)));
    return { kind: "refused" };
  }

  /** Returns the client's record, and creates it if needed. The result is null if the table is full. */
  #recordOf(client: string, request: ClientRequest): ClientMemory | null {
    const seenAt = this.#clock.now();
    let memory = this.#clients.get(client);
    if (memory === undefined) {
      if (!this.#hasCapacity(seenAt)) return null;
      memory = {
        floor: 0,
        responses: new InFlight(),
        settled: new Map(),
        forgottenAt: this.#forgottenAt,
        refusedAt: this.#refusedAt,
        seenAt,
        hasReturned: false,
      };
      this.#clients.set(client, memory);
    } else memory.hasReturned = true;
    memory.seenAt = seenAt;
    this.#raiseFloor(memory, request.floor);
    return memory;
  }

  #hasCapacity(now: number): boolean {
    const limit = burst * this.#limits().maxClients;
    const isDue = this.#clients.size >= this.#sweepAt;
    if (isDue || (this.#clients.size >= limit && now - this.#sweptAt >= recentMs / 2)) this.#evict(now);
    return this.#clients.size < limit;
  }

  /** Evicts silent clients. It runs again only after the table has grown considerably, so its cost for each client is constant. */
  #evict(now: number): void {
    this.#sweptAt = now;
    const { maxClients, clientMemoryMs } = this.#limits();
    // The extra second allows for the rounding of the node time.
    this.#forget(now - clientMemoryMs - 1000, () => true);
    this.#forgetEarly(now, maxClients, (memory) => !memory.hasReturned);
    this.#forgetEarly(now, maxClients, (memory) => memory.hasReturned);
    const { size } = this.#clients;
    this.#sweepAt = size < maxClients ? Math.min(maxClients, Math.max(firstSweep, 2 * size)) : size + maxClients;
  }

  /** If at least `limit` clients match, evicts the half of them that has been silent for longest. */
  #forgetEarly(now: number, limit: number, matches: (memory: ClientMemory) => boolean): void {
    const times = [...this.#clients.values()].filter(matches).map(({ seenAt }) => seenAt);
    if (times.length < limit) return;
    times.sort((a, b) => a - b);
    this.#forget(Math.min(times[times.length >> 1] ?? 0, now - recentMs), matches);
  }

  #forget(silentSince: number, matches: (memory: ClientMemory) => boolean): void {
    for (const [name, memory] of this.#clients) {
      if (memory.seenAt > silentSince || !matches(memory)) continue;
      this.#clients.delete(name);
      this.#open -= memory.responses.size;
      // `#forgottenAt` is updated even if the age limit already excludes this client's requests, because `clientMemoryMs` may be raised later.
      this.#forgottenAt = Math.max(this.#forgottenAt, Math.floor(memory.seenAt / 1000));
    }
  }

  #raiseFloor(memory: ClientMemory, floor: number): void {
    if (floor <= memory.floor) return;
    const before = memory.responses.size;
    // The cheaper of two loops is used: over the stored ids, or over the ids between the old and the new floor.
    if (floor - memory.floor > memory.responses.size) {
      for (const id of memory.responses.keys()) if (id < floor) memory.responses.delete(id);
    } else {
      for (let id = memory.floor; id < floor; id += 1) memory.responses.delete(id);
    }
    this.#open -= before - memory.responses.size;
    memory.floor = floor;
    for (const [place, id] of memory.settled) if (id <= floor) memory.settled.delete(place);
  }
}

/**
 * Whether the client has called `settle` on a key of this write after sending the write, which must then not run. For a commit, any written key
 * counts (X4).
 */
function isSettledBefore({ settled }: ClientMemory, request: ClientRequest): boolean {
  if (settled.size === 0) return false;
  const { op, ensemble, id, value } = request;
  const writes = op === "commit" ? (decodeCommit(value)?.writes ?? []) : [request];
  return writes.some(({ key }) => id < (settled.get(placeOf({ ensemble, key })) ?? 0));
}

function placeOf({ ensemble, key }: Pick<ClientRequest, "ensemble" | "key">): string {
  return `${ensemble}/${key}`;
}
