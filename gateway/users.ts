/** Keeps a client for each user, so that the nodes apply that user's rights and quotas, and limits its calls. */
import type { Records } from "#actors/storage/records";
import { invariant } from "#common/errors";
import type { Clock } from "#protocol/ports";
import type { QuorateClient } from "#services/types/public-types";
import { callBytes, maxTotalBytes, maxUserBytes, maxUsers } from "./limits.ts";
import { busy } from "./replies.ts";
import { Waits } from "./waits.ts";

export interface User {
  readonly client: Promise<QuorateClient>;
  /** The actors' records by ensemble and kind. An actor remembers only its last writers, and each of these is one. */
  readonly records: Map<string, Records>;
  readonly waits: Waits;
  bytes: number;
  /** Whether the client could not connect. */
  hasFailed: boolean;
}

export class Users {
  readonly #connect: (user: string) => Promise<QuorateClient>;
  readonly #clock: Clock;
  /** The user whose last call began first comes first. */
  readonly #users = new Map<string, User>();
  readonly #closing = new Set<Promise<void>>();
  #last: User | undefined;
  #bytes = 0;

  constructor(connect: (user: string) => Promise<QuorateClient>, clock: Clock) {
    this.#connect = connect;
    this.#clock = clock;
  }

  /** The number of users whose client is connected or connecting. */
  get size(): number {
    return this.#users.size;
  }

  /** Whether the user's client has been neither closed nor replaced. */
  isCurrent(name: string, user: User): boolean {
    return this.#users.get(name) === user;
  }

  /**
   * Runs a call within the limits.
   * @throws QuorateError UNAVAILABLE above a limit.
   */
  async run<T>(name: string, requestBytes: number, work: (user: User) => Promise<T>): Promise<T> {
    const bytes = requestBytes + callBytes;
    if (this.#bytes + bytes > maxTotalBytes) throw busy(`at most ${maxTotalBytes} bytes of requests in progress`);
    const user = this.#userOf(name);
    if (user.bytes + bytes > maxUserBytes)
      throw busy(`at most ${maxUserBytes} bytes of one user's requests in progress`);
    this.#count(user, bytes);
    try {
      return await work(user);
    } finally {
      this.#count(user, -bytes);
    }
  }

  /** Closes all clients. A later call connects again. */
  async close(): Promise<void> {
    for (const [name, user] of this.#users) this.#remove(name, user);
    await Promise.all(this.#closing);
  }

  #count(user: User, bytes: number): void {
    this.#bytes += bytes;
    user.bytes += bytes;
    invariant(user.bytes >= 0 && user.bytes <= this.#bytes, "a call returns the bytes that it has taken");
  }

  #userOf(name: string): User {
    const user = this.#users.get(name) ?? this.#open(name);
    if (user !== this.#last) {
      this.#users.delete(name);
      this.#users.set(name, user);
      this.#last = user;
    }
    return user;
  }

  #open(name: string): User {
    if (this.#users.size >= maxUsers) {
      const idle = [...this.#users].find(([, { bytes }]) => bytes === 0);
      if (idle === undefined) throw busy(`at most ${maxUsers} users with calls in progress`);
      this.#remove(...idle);
    }
    invariant(this.#users.size < maxUsers, "the connections of a gateway are bounded");
    const user: User = {
      client: this.#connect(name),
      records: new Map(),
      waits: new Waits(this.#clock),
      bytes: 0,
      hasFailed: false,
    };
    // The next call of this user connects again.
    user.client.catch(() => {
      user.hasFailed = true;
      if (this.isCurrent(name, user)) this.#users.delete(name);
    });
    return user;
  }

  #remove(name: string, { client }: User): void {
    this.#users.delete(name);
    const closing = client
      .then((open) => open.close())
      .catch(() => undefined)
      .finally(() => this.#closing.delete(closing));
    this.#closing.add(closing);
  }
}
