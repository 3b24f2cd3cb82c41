/** Calls a gateway as a program in another language would: with JSON, and with or without NATS in between. */
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import { QuorateError, type ErrorCode } from "#common/errors";
import { Dispatcher, type DispatcherPorts } from "#gateway/dispatcher";
import { callSchemas, errorSchema, isCallName } from "#gateway/schema";
import { validate } from "#gateway/validate";
import { patience } from "#test/support/test-cluster";

// oxlint-disable-next-line typescript/no-explicit-any -- A reply is parsed JSON, which `replyOf` holds to its schema.
export type Json = any;

/** Resolves with the reply, also if that is an error. A string or bytes are sent as they are. */
export type Ask = (call: string, fields: object | string) => Promise<Json>;

export function bodyOf(ensemble: string, fields: object | string): Uint8Array {
  if (fields instanceof Uint8Array) return fields;
  return Buffer.from(typeof fields === "string" ? fields : JSON.stringify({ ensemble, ...fields }));
}

/** Parses a reply, and checks it against the schema that the reference page shows. */
export function replyOf(call: string, text: string): Json {
  const reply: Json = JSON.parse(text);
  validate("error" in reply || !isCallName(call) ? errorSchema : callSchemas[call].reply, reply);
  return reply;
}

/** Makes an error reply reject. */
export async function orThrow(asked: Promise<Json>): Promise<Json> {
  const reply = await asked;
  if (reply.error !== undefined) throw new QuorateError(reply.error.code as ErrorCode, reply.error.message as string);
  return reply;
}

export function dispatcherOf(connectAs: DispatcherPorts["connect"]): Dispatcher {
  return new Dispatcher({
    connect: connectAs,
    clock: systemClock,
    random: systemRandom,
    log: { write: () => undefined },
  });
}

export function askDirectly(dispatcher: Dispatcher, ensemble: string, user = "any", maxPayload = 2 ** 20): Ask {
  return async (call, fields) => {
    const { body } = await dispatcher.answer(user, call, bodyOf(ensemble, fields), maxPayload);
    if (Buffer.byteLength(body) > maxPayload) throw new Error(`the reply to ${call} exceeds max_payload`);
    return replyOf(call, body);
  };
}

export interface Caller {
  readonly connection: NatsConnection;
  readonly ask: Ask;
}

export interface CallerOptions {
  readonly servers: string;
  readonly cluster: string;
  readonly ensemble?: string;
  /** Without a login, the caller is the user `any`, and has the default inbox. */
  readonly login?: { readonly user: string; readonly pass: string };
  readonly timeoutMs?: number;
}

/** Connects with the plain NATS client. */
export async function connectCaller(options: CallerOptions): Promise<Caller> {
  const { servers, cluster, ensemble = "demo", login, timeoutMs: timeout = patience.timeout } = options;
  const inbox = login && { ...login, inboxPrefix: `quorate.${cluster}.inbox.${login.user}` };
  const connection = await connect({ servers, ...inbox });
  const ask: Ask = async (call, fields) => {
    const subject = `quorate.${cluster}.api.${login?.user ?? "any"}.${call}`;
    return replyOf(call, (await connection.request(subject, bodyOf(ensemble, fields), { timeout })).string());
  };
  return { connection, ask };
}

/** A caller's copy of a prefix, which it keeps with `changes`. It fails if a key goes back to a lower number. */
export class Follower {
  readonly copy = new Map<string, unknown>();
  readonly events: Json[] = [];
  cursor: string | null = null;
  isSynced = false;
  readonly #prefix: string;
  readonly #highest = new Map<string, number>();

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** @returns the events of one call. */
  async step(ask: Ask, more: object = {}): Promise<Json[]> {
    const { events, cursor } = await orThrow(ask("changes", { prefix: this.#prefix, cursor: this.cursor, ...more }));
    for (const event of events) {
      if (event.type === "put") this.#put(event.entry);
      else if (event.type === "delete") this.copy.delete(event.key);
      else this.isSynced = event.type === "synced";
      if (event.type === "reset") this.copy.clear();
      this.events.push(event);
    }
    this.cursor = cursor;
    return events;
  }

  /** Calls until the copy is complete, and there is no further event. */
  async catchUp(ask: Ask): Promise<void> {
    while ((await this.step(ask)).length > 0 || !this.isSynced);
  }

  #put({ key, value }: { key: string; value: unknown }): void {
    this.copy.set(key, value);
    if (typeof value !== "number") return;
    if (value < (this.#highest.get(key) ?? -Infinity)) throw new Error(`${key} went back to ${value}`);
    this.#highest.set(key, value);
  }
}
