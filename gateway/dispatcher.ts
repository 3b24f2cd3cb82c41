/** Turns the bytes of a request into its reply. It knows nothing of NATS. Start here to read this folder. */
import { Records } from "#actors/storage/records";
import { invariant, QuorateError, requestError } from "#common/errors";
import { messageOf } from "#common/realms";
import { anyUser, nodesUser } from "#protocol/identifiers";
import type { Clock, Log, Random } from "#protocol/ports";
import { internalsOf } from "#services/cluster/client-internals";
import { formatArgument, invalid } from "#services/rpc/arguments";
import type { QuorateClient } from "#services/types/public-types";
import { succeedsWithin } from "#transport/nats/link";
import { handlers, type Request, timeoutOf } from "./calls.ts";
import { maxMessageBytes, maxWaitingCalls } from "./limits.ts";
import { endOfOutage, endsClient, probeMs } from "./outage.ts";
import { PageSlots } from "./page-slots.ts";
import { readJson } from "./read-json.ts";
import { busy, errorReply, type Reply, stopping, tooLarge, withWarnings } from "./replies.ts";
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
  /** The size limit of a reply whose request has no `maxReplyBytes`. */
  readonly maxReplyBytes?: number | undefined;
  /** Called when `isServing` has changed. */
  readonly onServing?: (isServing: boolean) => void;
}

/** A valid request. */
interface Admitted {
  readonly user: string;
  readonly call: CallName;
  readonly request: Request;
  /** The size limit of the reply. */
  readonly maxBytes: number;
  /** The time at which the request reached its first gateway. */
  readonly startMs: number;
}

/** How long a stopping gateway lets the calls in progress run. */
const stopGraceMs = 3000;
/** The most kinds of actors whose records are cached for one user. */
const maxCachedKinds = 64;

export class Dispatcher {
  readonly #ports: DispatcherPorts;
  readonly #users: Users;
  readonly #stopping = new AbortController();
  readonly #slots: PageSlots;
  #outage: { readonly cause: QuorateError; readonly ended: Promise<void> } | undefined;
  #open = 0;
  #onIdle: () => void = () => undefined;

  constructor(ports: DispatcherPorts) {
    this.#ports = ports;
    this.#users = new Users(ports.connect, ports.clock);
    this.#slots = new PageSlots(ports.clock);
  }

  /** It is false during an outage (outage.ts). Requests should then go to other gateways, because this one refuses them. */
  get isServing(): boolean {
    return this.#outage === undefined;
  }

  get openCalls(): number {
    return this.#open;
  }

  /** Asks the nodes, and returns why calls would fail now. */
  async problems(): Promise<string[]> {
    try {
      await this.#runAs(anyUser, 0, async ({ client }) => internalsOf(await client).ping({ timeoutMs: probeMs / 2 }));
      return [];
    } catch (error) {
      return [messageOf(error)];
    }
  }

  /**
   * Executes a request as `user`. It never rejects.
   * @param maxPayload the server's limit for the reply.
   * @param waitedMs the time that the request has spent in a gateway that has stopped.
   */
  async answer(user: string, call: string, body: Uint8Array, maxPayload: number, waitedMs = 0): Promise<Reply> {
    const startMs = this.#ports.clock.now() - waitedMs;
    const serverBytes = Math.min(maxPayload, maxMessageBytes);
    let maxBytes = Math.min(serverBytes, this.#ports.maxReplyBytes ?? Infinity);
    this.#open += 1;
    try {
      if (user === nodesUser)
        throw requestError("FORBIDDEN", `the gateway never acts as ${nodesUser}: use the subject of another user`);
      if (!isCallName(call)) throw unknownCall(call);
      if (body.length > maxMessageBytes) throw invalid(`a request has at most ${maxMessageBytes} bytes`);
      const request = readJson(body) as Request;
      validate(callSchemas[call].request, request);
      maxBytes = Math.min(serverBytes, request.maxReplyBytes ?? maxBytes);
      const admitted = { user, call, request, maxBytes, startMs };
      const result = await this.#runAs(user, body.length, (state) =>
        (request.waitMs ?? 0) > 0
          ? this.#wait(admitted, state, body.length)
          : this.#execute(admitted, state, this.#stopping.signal),
      );
      const reply = typeof result === "string" ? { body: result } : result;
      if (3 * reply.body.length <= maxBytes || Buffer.byteLength(reply.body) <= maxBytes) return reply;
      reply.undelivered?.();
      throw tooLarge("the result", maxBytes);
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
    await succeedsWithin(this.#ports.clock, stopGraceMs, Promise.all([idle, this.#outage?.ended]));
  }

  /** Runs `work` within the user's limits, and begins an outage if its error shows one. */
  #runAs<T>(user: string, bytes: number, work: (state: User) => Promise<T>): Promise<T> {
    if (this.#stopping.signal.aborted) throw stopping();
    if (this.#outage !== undefined) throw this.#outage.cause;
    return this.#users.run(user, bytes, (state) =>
      work(state).catch((error: unknown) => {
        if (!(error instanceof QuorateError)) throw error;
        const isBroken = endsClient(error) && this.#users.isCurrent(user, state);
        if (isBroken || (state.hasFailed && this.#users.size === 0)) this.#beginOutage(error);
        throw error;
      }),
    );
  }

  #beginOutage(cause: QuorateError): void {
    const { log, onServing } = this.#ports;
    const { signal } = this.#stopping;
    if (this.#outage !== undefined || signal.aborted) return;
    log.write("warn", "the gateway takes no requests until a new client finds one cluster", { error: cause.message });
    const outlast = async (): Promise<void> => {
      await Promise.all([this.#users.close(), endOfOutage(this.#ports, signal)]);
      if (signal.aborted) return;
      invariant(this.#users.size === 0, "no client from before an outage serves after it");
      this.#outage = undefined;
      log.write("warn", "the gateway takes requests again, for the cluster that answers now", {});
      onServing?.(true);
    };
    this.#outage = { cause, ended: outlast() };
    onServing?.(false);
  }

  async #wait(admitted: Admitted, state: User, bytes: number): Promise<string | Reply> {
    const { signal } = this.#stopping;
    try {
      return await state.waits.run(admitted.call === "acquire", bytes, signal, (ended) =>
        this.#execute(admitted, state, ended),
      );
    } catch (error) {
      const isDisplaced = error instanceof QuorateError && error.code === "CANCELLED" && !signal.aborted;
      throw isDisplaced
        ? busy(`at most ${maxWaitingCalls} waiting calls of one user, and has ended the oldest`)
        : error;
    }
  }

  async #execute(
    { user, call, request, maxBytes, startMs }: Admitted,
    state: User,
    signal: AbortSignal,
  ): Promise<string | Reply> {
    const { clock, random } = this.#ports;
    const client = await state.client;
    const store = await openStore(client, request.ensemble, timeoutOf(remainderOf(request, clock.now() - startMs)));
    const recordsOf = (kind: string): Records => {
      // A deleted ensemble can come back as a keyspace, or the other way round.
      const name = `${internalsOf(store.data).kind} ${request.ensemble}/${kind}`;
      const records = state.records.get(name) ?? new Records(store.data, kind, clock, random);
      if (state.records.size >= maxCachedKinds && !state.records.has(name)) state.records.clear();
      state.records.set(name, records);
      return records;
    };
    const deadlineMs = startMs + (request.waitMs ?? 0) + (request.timeoutMs ?? internalsOf(client).ports.timeoutMs);
    const isPaged = call === "list" || call === "history" || call === "changes" || call === "actor-list";
    const freeSlot = isPaged ? await this.#slots.take(user, request.ensemble, deadlineMs) : (): void => undefined;
    const waitedMs = clock.now() - startMs;
    const warnings = new Set<string>();
    const warn = (text: string): void => void warnings.add(text);
    const context = { user, store, maxBytes, clock, random, stopping: signal, waitedMs, freeSlot, warn, recordsOf };
    try {
      const result = await handlers[call](remainderOf(request, waitedMs) as never, context);
      return warnings.size > 0 && typeof result === "string" ? withWarnings(result, [...warnings], maxBytes) : result;
    } finally {
      freeSlot();
    }
  }

  /** Nothing is known of a call that a bug has ended. */
  #unexpected(call: string, error: unknown): QuorateError {
    this.#ports.log.write("error", "a call of the gateway has failed unexpectedly", { call, error: messageOf(error) });
    return requestError("UNKNOWN_OUTCOME", "the gateway has failed unexpectedly, and its log has the cause");
  }
}

/** Takes the time that has passed from a request's `waitMs`, and the rest from its `timeoutMs`. */
function remainderOf(request: Request, passedMs: number): Request {
  if (passedMs < 1) return request;
  const { waitMs = 0, timeoutMs } = request;
  const waitLeftMs = waitMs - Math.floor(passedMs);
  return {
    ...request,
    ...(waitMs > 0 && { waitMs: Math.max(0, waitLeftMs) }),
    ...(timeoutMs !== undefined && { timeoutMs: Math.max(1, timeoutMs + Math.min(0, waitLeftMs)) }),
  };
}

function unknownCall(call: string): QuorateError {
  return invalid(
    `there is no call ${formatArgument(call)}; the calls are ${callNames.join(", ")}${hintFor(call, callNames)}`,
  );
}
