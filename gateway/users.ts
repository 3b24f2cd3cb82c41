/** Keeps a client for each user, so that the nodes apply that user's rights and quotas, and limits its calls. */
import type { Records } from "#actors/records";
import { type QuorateError, requestError } from "#common/errors";
import type { QuorateClient } from "#services/types/public-types";
import { callBytes, maxTotalBytes, maxUserBytes, maxUsers, maxWaitingCalls } from "./limits.ts";

export interface User {
  readonly client: Promise<QuorateClient>;
  /** The actors' records by ensemble and kind. An actor remembers only its last writers, and each of these is one. */
  readonly records: Map<string, Records>;
  bytes: number;
  waiting: number;
}

export class Users {
  readonly #connect: (user: string) => Promise<QuorateClient>;
  /** The user whose last call began first comes first. */
  readonly #users = new Map<string, User>();
  readonly #closing = new Set<Promise<void>>();
  #last: User | undefined;
  #bytes = 0;

  constructor(connect: (user: string) => Promise<QuorateClient>) {
    this.#connect = connect;
  }

  /**
   * Runs a call within the limits.
   * @throws QuorateError UNAVAILABLE above a limit.
   */
  async run<T>(name: string, requestBytes: number, waits: boolean, work: (user: User) => Promise<T>): Promise<T> {
    const [bytes, waiting] = [requestBytes + callBytes, waits ? 1 : 0];
    if (this.#bytes + bytes > maxTotalBytes) throw busy(`at most ${maxTotalBytes} bytes of requests in progress`);
    const user = this.#userOf(name);
    if (user.bytes + bytes > maxUserBytes)
      throw busy(`at most ${maxUserBytes} bytes of one user's requests in progress`);
    if (user.waiting + waiting > maxWaitingCalls) throw busy(`at most ${maxWaitingCalls} waiting calls of one user`);
    this.#count(user, bytes, waiting);
    try {
      return await work(user);
    } finally {
      this.#count(user, -bytes, -waiting);
    }
  }

  async close(): Promise<void> {
    for (const [name, user] of this.#users) this.#remove(name, user);
    await Promise.all(this.#closing);
  }

  #count(user: User, bytes: number, waiting: number): void {
    this.#bytes += bytes;
    user.bytes += bytes;
    user.waiting += waiting;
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
    const user: User = { client: this.#connect(name), records: new Map(), bytes: 0, waiting: 0 };
    // The next call of this user connects again.
    user.client.catch(() => this.#users.get(name) === user && this.#users.delete(name));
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

function busy(limit: string): QuorateError {
  return requestError("UNAVAILABLE", `a gateway has ${limit}; the call was not applied: ask again later`);
}
