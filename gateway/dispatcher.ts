/** Turns the bytes of a request into its reply. It knows nothing of NATS. Start here to read this folder. */
import { Records } from "#actors/records";
import { QuorateError, requestError } from "#common/errors";
import { messageOf } from "#common/realms";
import { nodesUser } from "#machines/protocol/identifiers";
import type { Clock, Log, Random } from "#machines/protocol/ports";
import { internalsOf } from "#services/cluster/client-internals";
import { formatArgument, invalid } from "#services/rpc/arguments";
import type { QuorateClient } from "#services/types/public-types";
import { succeedsWithin } from "#transport/nats/link";
import { handlers, type Request, timeoutOf } from "./calls.ts";
import { maxMessageBytes } from "./limits.ts";
import { readJson } from "./read-json.ts";
import { errorReply, type Reply, stopping, tooLarge } from "./replies.ts";
import { type CallName, callNames, callSchemas, isCallName } from "./schema.ts";
import { openStore } from "./store.ts";
import { type User, Users } from "./users.ts";
import { hintFor, validate } from "./validate.ts";

export interface DispatcherPorts {
  /** Connects a client that speaks as this user. */
  readonly connect: (user: string) => Promise<QuorateClient>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** How long a stopping gateway lets the calls in progress run. */
const stopGraceMs = 3000;
/** The most kinds of actors whose records are cached for one user. */
const maxCachedKinds = 64;

export class Dispatcher {
  readonly #ports: DispatcherPorts;
  readonly #users: Users;
  readonly #stopping = new AbortController();
  #open = 0;
  #onIdle: () => void = () => undefined;

  constructor(ports: DispatcherPorts) {
    this.#ports = ports;
    this.#users = new Users(ports.connect);
  }

  /**
   * Executes a request as `user`. It never rejects.
   * @param maxPayload the server's limit for the reply.
   */
  async answer(user: string, call: string, body: Uint8Array, maxPayload: number): Promise<Reply> {
    const maxBytes = Math.min(maxPayload, maxMessageBytes);
    this.#open += 1;
    try {
      if (this.#stopping.signal.aborted) throw stopping();
      if (user === nodesUser)
        throw requestError("FORBIDDEN", `the gateway never acts as ${nodesUser}: use the subject of another user`);
      if (!isCallName(call)) throw unknownCall(call);
      if (body.length > maxMessageBytes) throw invalid(`a request has at most ${maxMessageBytes} bytes`);
      const request = readJson(body) as Request;
      validate(callSchemas[call].request, request);
      const text = await this.#users.run(user, body.length, (request.waitMs ?? 0) > 0, (state) =>
        this.#execute(user, state, call, request, maxBytes),
      );
      if (3 * text.length > maxBytes && Buffer.byteLength(text) > maxBytes) throw tooLarge("the result", maxBytes);
      return { body: text };
    } catch (error) {
      return errorReply(error instanceof QuorateError ? error : this.#unexpected(call, error), maxBytes);
    } finally {
      if ((this.#open -= 1) === 0) this.#onIdle();
    }
  }

  /** Ends the waits, gives the other calls some time, and closes the clients. Afterwards every call has its reply. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    const idle = new Promise<void>((resolve) => (this.#open === 0 ? resolve() : (this.#onIdle = resolve)));
    await succeedsWithin(this.#ports.clock, stopGraceMs, idle);
    await this.#users.close();
    await succeedsWithin(this.#ports.clock, stopGraceMs, idle);
  }

  async #execute(user: string, state: User, call: CallName, request: Request, maxBytes: number): Promise<string> {
    const { clock, random } = this.#ports;
    const store = await openStore(await state.client, request.ensemble, timeoutOf(request));
    const recordsOf = (kind: string): Records => {
      // A deleted ensemble can come back as a keyspace, or the other way round.
      const name = `${internalsOf(store.data).kind} ${request.ensemble}/${kind}`;
      const records = state.records.get(name) ?? new Records(store.data, kind, clock, random);
      if (state.records.size >= maxCachedKinds && !state.records.has(name)) state.records.clear();
      state.records.set(name, records);
      return records;
    };
    const context = { user, store, maxBytes, clock, random, stopping: this.#stopping.signal, recordsOf };
    return handlers[call](request as never, context);
  }

  /** Nothing is known of a call that a bug has ended. */
  #unexpected(call: string, error: unknown): QuorateError {
    this.#ports.log.write("error", "a call of the gateway has failed unexpectedly", { call, error: messageOf(error) });
    return requestError("UNKNOWN_OUTCOME", "the gateway has failed unexpectedly, and its log has the cause");
  }
}

function unknownCall(call: string): QuorateError {
  return invalid(
    `there is no call ${formatArgument(call)}; the calls are ${callNames.join(", ")}${hintFor(call, callNames)}`,
  );
}
