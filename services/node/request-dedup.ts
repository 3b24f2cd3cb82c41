/**
 * What clients have asked in this boot (PROTOCOL R9, HAZARDS P20): a bus may deliver a frame twice, or late, and a write
 * must not run twice. A repeated request is answered from here; one below the client's floor was answered long ago.
 *
 * Each request names the node's time as its client last heard it. A write that is older than `clientMemoryMs` is not run. So a silent client can
 * be forgotten after that time. If more than `maxClients` come meanwhile, those that were silent for longest are forgotten earlier. From then on
 * no write runs that an unknown client may have sent before.
 *
 * Each user has a memory of its own, so that one with many clients costs the others nothing.
 */
import type { ClientRequest, ClientResponse } from "#machines/protocol/messages";
import type { Clock } from "#machines/protocol/ports";
import { sharedName } from "../runtime/quota.ts";
import { InFlight } from "../runtime/in-flight.ts";

interface ClientMemory {
  floor: number;
  /** null while it runs, and when the answer is too large to be kept. */
  readonly answers: InFlight<number, ClientResponse | null>;
  /** By ensemble and key: requests with a lower id are never run any more. */
  readonly settled: Map<string, number>;
  /** In the node's time, seconds: the client may have been forgotten then. What it sent until then is never run. */
  readonly forgottenAt: number;
  /** The same of requests that were refused for want of room. */
  refusedAt: number;
  seenAt: number;
  /** It has come again: a flood of clients that write once does not drive it out. */
  hasReturned: boolean;
}

/** Most requests of one user that may be open or unacknowledged at one node. */
const maxOpen = 500_000;
/** Values above this are not kept to be answered again. */
const maxKeptBytes = 256;
/** A client that was heard within this time is not forgotten: its next write is likely to name an old time. */
const recentMs = 2000;
/** So many times `maxClients` may be remembered when all of them were heard lately. */
const burst = 10;

export type Admission =
  | { readonly kind: "run" }
  /** Seen before and answered: send this again. */
  | { readonly kind: "answered"; readonly response: ClientResponse }
  /** Running, or too late: say nothing, the client ends it as unknown. */
  | { readonly kind: "ignore" }
  /** There is no room. It was not run, and never will be. */
  | { readonly kind: "refused" };

/** Seconds on a node's clock. */
export function nodeTimeOf(clock: Clock): number {
  return Math.floor(clock.now() / 1000);
}

type MemoryLimits = () => { readonly maxClients: number; readonly clientMemoryMs: number };

export class RequestMemories {
  readonly #users = new Map<string, RequestDedup>();
  readonly #make: () => RequestDedup;

  constructor(make: () => RequestDedup) {
    this.#make = make;
  }

  of(user: string): RequestDedup {
    const name = sharedName(this.#users, user);
    let memory = this.#users.get(name);
    if (memory === undefined) {
      memory = this.#make();
      this.#users.set(name, memory);
    }
    return memory;
  }
}

/** The first number of clients at which silent ones are looked for. */
const firstSweep = 256;

/** Of one user. */
export class RequestDedup {
  #sweepAt: number;
  #sweptAt = -Infinity;
  #forgottenAt = -Infinity;
  /** When clients were last refused for want of room. What they sent until then was not run, and never is. */
  #refusedAt = -Infinity;
  /** Requests that are remembered, of all clients. */
  #open = 0;
  readonly #clients = new Map<string, ClientMemory>();
  readonly #clock: Clock;
  readonly #limits: MemoryLimits;

  constructor(clock: Clock, limits: MemoryLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#sweepAt = Math.min(firstSweep, limits().maxClients);
  }

  /** Called once for each arriving write; `run` means that `answer` will be called for it. */
  admit(client: string, request: ClientRequest): Admission {
    const ageMs = (nodeTimeOf(this.#clock) - request.nodeTime) * 1000;
    if (ageMs > this.#limits().clientMemoryMs) return { kind: "ignore" };
    // What is not run needs no memory.
    if (!this.#clients.has(client) && request.nodeTime <= Math.max(this.#forgottenAt, this.#refusedAt))
      return { kind: request.nodeTime <= this.#forgottenAt ? "ignore" : "refused" };
    const memory = this.#recall(client, request);
    if (memory === null) return this.#refuseUnknown(request);
    if (request.id < memory.floor || request.id < (memory.settled.get(placeOf(request)) ?? 0))
      return { kind: "ignore" };
    const known = memory.answers.get(request.id);
    if (known === null) return { kind: "ignore" };
    if (known !== undefined) return { kind: "answered", response: known };
    if (request.nodeTime <= memory.forgottenAt) return { kind: "ignore" };
    if (request.nodeTime <= memory.refusedAt || this.#open >= maxOpen) {
      memory.refusedAt = Math.max(memory.refusedAt, request.nodeTime);
      return { kind: "refused" };
    }
    memory.answers.set(request.id, null);
    this.#open += 1;
    return { kind: "run" };
  }

  /** No earlier request of this client for the key will run, even if it is still on its way. */
  settle(client: string, request: ClientRequest): void {
    const memory = this.#recall(client, request);
    if (memory === null) return void this.#refuseUnknown(request);
    const place = placeOf(request);
    if (request.id > (memory.settled.get(place) ?? 0)) memory.settled.set(place, request.id);
    return undefined;
  }

  answer(client: string, response: ClientResponse): void {
    const memory = this.#clients.get(client);
    // Dropped by the floor, or with its client.
    if (memory?.answers.has(response.id) !== true) return;
    if ((response.value?.length ?? 0) <= maxKeptBytes) memory.answers.set(response.id, response);
  }

  get size(): number {
    return this.#clients.size;
  }

  /** A client that is not remembered must not run later what is refused now. */
  #refuseUnknown({ nodeTime }: ClientRequest): Admission {
    if (nodeTime <= this.#forgottenAt) return { kind: "ignore" };
    this.#refusedAt = Math.max(this.#refusedAt, Math.min(nodeTime, nodeTimeOf(this.#clock)));
    return { kind: "refused" };
  }

  /** What is known of a client, from now on at the latest. Null when there is no room for another one. */
  #recall(client: string, request: ClientRequest): ClientMemory | null {
    const seenAt = this.#clock.now();
    let memory = this.#clients.get(client);
    if (memory === undefined) {
      if (!this.#hasCapacity(seenAt)) return null;
      memory = {
        ...{ floor: 0, answers: new InFlight(), settled: new Map() },
        ...{ forgottenAt: this.#forgottenAt, refusedAt: this.#refusedAt, seenAt, hasReturned: false },
      };
      this.#clients.set(client, memory);
    } else memory.hasReturned = true;
    memory.seenAt = seenAt;
    this.#raiseFloor(memory, request.floor);
    return memory;
  }

  #hasCapacity(now: number): boolean {
    const most = burst * this.#limits().maxClients;
    const isDue = this.#clients.size >= this.#sweepAt;
    if (isDue || (this.#clients.size >= most && now - this.#sweptAt >= recentMs / 2)) this.#evict(now);
    return this.#clients.size < most;
  }

  /** Once for as many clients as are there: cheap, however many come. */
  #evict(now: number): void {
    this.#sweptAt = now;
    const { maxClients, clientMemoryMs } = this.#limits();
    // A second more, as the node's time is told in whole ones.
    this.#forget(now - clientMemoryMs - 1000, () => true);
    this.#forgetEarly(now, maxClients, (memory) => !memory.hasReturned);
    this.#forgetEarly(now, maxClients, (memory) => memory.hasReturned);
    const { size } = this.#clients;
    this.#sweepAt = size < maxClients ? Math.min(maxClients, Math.max(firstSweep, 2 * size)) : size + maxClients;
  }

  /** Of too many such clients, those that were silent for longest. */
  #forgetEarly(now: number, most: number, isSuch: (memory: ClientMemory) => boolean): void {
    const times = [...this.#clients.values()].filter(isSuch).map(({ seenAt }) => seenAt);
    if (times.length < most) return;
    times.sort((a, b) => a - b);
    this.#forget(Math.min(times[times.length >> 1] ?? 0, now - recentMs), isSuch);
  }

  #forget(silentSince: number, isSuch: (memory: ClientMemory) => boolean): void {
    for (const [name, memory] of this.#clients) {
      if (memory.seenAt > silentSince || !isSuch(memory)) continue;
      this.#clients.delete(name);
      this.#open -= memory.answers.size;
      // Also where it is too old anyway: `clientMemoryMs` may be raised.
      this.#forgottenAt = Math.max(this.#forgottenAt, Math.floor(memory.seenAt / 1000));
    }
  }

  #raiseFloor(memory: ClientMemory, floor: number): void {
    if (floor <= memory.floor) return;
    const before = memory.answers.size;
    // Ids were added in rising order but for reordered frames: look at all only when the way is longer than the list.
    if (floor - memory.floor > memory.answers.size) {
      for (const id of memory.answers.keys()) if (id < floor) memory.answers.delete(id);
    } else {
      for (let id = memory.floor; id < floor; id += 1) memory.answers.delete(id);
    }
    this.#open -= before - memory.answers.size;
    memory.floor = floor;
    for (const [place, id] of memory.settled) if (id <= floor) memory.settled.delete(place);
  }
}

function placeOf({ ensemble, key }: ClientRequest): string {
  return `${ensemble}/${key}`;
}
