/** Takes the requests from NATS, decides where a reply may go, and publishes it. */
import { headers, type Msg, type MsgHdrs, type NatsConnection, type PublishOptions } from "@nats-io/transport-node";
import { invariant, QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import { localBytes } from "#protocol/msgpack";
import { overLimitAdvice } from "#protocol/ports";
import { drawId } from "#services/runtime/draw-id";
import { counter, gauge } from "#services/runtime/prometheus";
import { ApiSubjects, discoverySubjects, verbIn } from "#transport/api-subjects";
import { drainMs, type Link, succeedsWithin } from "#transport/nats/link";
import { heardFrom, type SubjectSubscription } from "#transport/nats/subscriptions";
import { Discovery, queueGroup, serviceName } from "./discovery.ts";
import { Dispatcher, type DispatcherPorts } from "./dispatcher.ts";
import { maxWaitMs, pageBytes } from "./limits.ts";
import { Receipts } from "./receipts.ts";
import { type Reply, statuses } from "./replies.ts";
import { UnsentReplies } from "./unsent-replies.ts";

const logEveryMs = 60_000;
/** The most kinds of warnings in that time. Callers choose their user, so it has no bound of its own. */
const maxLoggedKinds = 32;
/** How long a start waits for the server to confirm the subscription. */
const confirmMs = 5000;
/** A request that a stopping gateway passes on has these headers: the caller's reply subject, and its wait so far. */
const inboxHeader = "Quorate-Inbox";
const waitedHeader = "Quorate-Waited-Ms";
const noBytes = new Uint8Array();

/** Where a reply goes. */
interface Caller {
  readonly inbox: string;
  /** The connection on which the request has arrived. Behind a cut, no other one reaches the caller. */
  readonly arrival: NatsConnection;
}

interface Incoming extends Caller {
  readonly user: string;
  readonly call: string;
  readonly data: Uint8Array;
  readonly waitedMs: number;
}

export class Service {
  readonly #ports: DispatcherPorts;
  readonly #link: Link;
  readonly #id: string;
  readonly #subjects: ApiSubjects;
  readonly #dispatcher: Dispatcher;
  readonly #discovery: Discovery;
  readonly #subscriptions: SubjectSubscription[] = [];
  readonly #receipts: Receipts;
  readonly #unsent: UnsentReplies;
  /** The requests that are being passed on. */
  readonly #passing: Promise<unknown>[] = [];
  /** The membership in the queue group. */
  #requests: SubjectSubscription | undefined;
  #isConnected = true;
  #dropped = 0;
  readonly #logged = new Set<string>();
  #loggedSinceMs = -Infinity;
  #maxPayload = 2 ** 20;
  #stopping: Promise<void> | undefined;

  /** The service owns the link, and `stop` closes it. */
  constructor(cluster: string, link: Link, ports: DispatcherPorts) {
    this.#ports = ports;
    this.#link = link;
    this.#id = drawId(ports.random, 22);
    this.#subjects = new ApiSubjects(cluster);
    this.#dispatcher = new Dispatcher({
      ...ports,
      onServing: (isServing) => (isServing ? this.#join() : void this.#leave()),
    });
    this.#receipts = new Receipts({ ...ports, subjectOf: (id) => this.#subjects.ofReceipt(this.#id, id) });
    this.#unsent = new UnsentReplies(() => link.connection.flush());
    this.#discovery = new Discovery(this.#id, cluster, this.#subjects, ports.clock);
  }

  /** @throws QuorateError FORBIDDEN if the server denies a subscription, UNAVAILABLE if the server is silent. */
  async start(): Promise<void> {
    const link = this.#link;
    link.start({
      status: (status, server) => {
        this.#isConnected = status === "connected";
        this.#ports.log.write("warn", `the gateway's connection is ${status}`, { server });
      },
      moved: (from, server, why) => {
        if (why === "cut off")
          this.#ports.log.write("warn", "the gateway also listens at a NATS server that reaches more nodes", {
            from,
            server,
          });
      },
      error: ({ message }) => {
        // Discovery is optional, and a shared connection also reports the errors of the application.
        if (!link.isShared && !message.includes("$SRV"))
          this.#warn("the NATS server reports an error", { message }, "");
      },
    });
    this.#join();
    this.#subscriptions.push(
      link.subscriptions.add(this.#subjects.ofReceipt(this.#id, "*"), (message) => this.#receipts.receive(message)),
      ...discoverySubjects(serviceName, this.#id).map((subject) =>
        link.subscriptions.add(subject, (message, arrival) => this.#onDiscovery(message, arrival), {
          onRefusal: () => false,
        }),
      ),
    );
    const isConfirmed = await succeedsWithin(
      this.#ports.clock,
      confirmMs,
      heardFrom(link.connection, this.#ports.clock),
    );
    const [denial] = this.#denials();
    if (isConfirmed && denial === undefined) return;
    await this.stop();
    throw denial === undefined
      ? new QuorateError("UNAVAILABLE", "the NATS server has not confirmed the gateway's subscription")
      : new QuorateError("FORBIDDEN", denial);
  }

  /** Returns why the gateway is not ready. */
  async problems(): Promise<string[]> {
    if (this.#stopping !== undefined) return ["the gateway stops"];
    if (!this.#isConnected) return ["the gateway has no connection to NATS"];
    return [...this.#denials(), ...(await this.#dispatcher.problems())];
  }

  #denials(): string[] {
    const texts = this.#link.subscriptions.denied.map(({ subject, isOverLimit }) =>
      isOverLimit ? `all its subjects: ${overLimitAdvice}` : `${subject}: give it the login of the nodes`,
    );
    return [...new Set(texts)].map((text) => `the gateway may not subscribe to ${text}`);
  }

  async metrics(): Promise<string> {
    const isReady = (await this.problems()).length === 0;
    return (
      gauge("quorate_gateway_ready", "Whether the gateway takes requests, and a node answers it.", Number(isReady)) +
      gauge("quorate_gateway_open_calls", "Calls in progress, with those that wait.", this.#dispatcher.openCalls) +
      counter(
        "quorate_gateway_dropped_total",
        "Requests whose reply subject is not in their user's inbox.",
        this.#dropped,
      ) +
      this.#discovery.metrics()
    );
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    const { clock } = this.#ports;
    await this.#leave();
    await this.#dispatcher.stop();
    // The last replies are published in this turn.
    await new Promise<void>((resolve) => clock.defer(resolve));
    await Promise.all(this.#passing);
    this.#receipts.close();
    for (const subscription of this.#subscriptions) subscription.close();
    if (this.#link.isShared) await succeedsWithin(clock, drainMs, this.#link.connection.flush());
    await this.#link.close();
  }

  #join(): void {
    if (this.#stopping !== undefined) return;
    invariant(this.#requests === undefined, "a gateway is in the queue group once");
    this.#requests = this.#link.subscriptions.add(
      this.#subjects.requests,
      (message, arrival) => this.#onRequest(message, arrival),
      { queue: queueGroup },
    );
  }

  /** Afterwards, the server gives new requests to the other gateways, or reports that there are no responders. */
  async #leave(): Promise<void> {
    const requests = this.#requests;
    if (requests === undefined) return;
    this.#requests = undefined;
    await succeedsWithin(this.#ports.clock, drainMs, requests.drain());
    requests.close();
  }

  #onRequest(message: Msg, arrival: NatsConnection): void {
    const { subject, reply = "", data } = message;
    const request = this.#subjects.parse(subject);
    if (request === null) return this.#warn("a request was dropped, because its user is not a name", {}, "");
    const { user, call } = request;
    const passed = call === "acquire" && this.#subjects.isReceipt(reply) ? message.headers : undefined;
    const inbox = passed?.get(inboxHeader) ?? reply;
    // The server does not check a reply subject, and the gateway may publish where the caller may not.
    if (!this.#subjects.isInbox(user, inbox)) {
      this.#dropped += 1;
      const why = "a request was dropped, because its reply subject is not in its user's inbox: set the inbox prefix";
      return this.#warn(why, { user, inboxPrefix: this.#subjects.inboxPrefix(user) }, user);
    }
    if (passed !== undefined) this.#publish({ inbox: reply, arrival }, noBytes);
    const waitedMs = Math.min(Math.max(0, Number(passed?.get(waitedHeader)) || 0), maxWaitMs);
    return void this.#serve({ user, call, data, inbox, arrival, waitedMs });
  }

  async #serve(incoming: Incoming): Promise<void> {
    const { user, call, data, arrival, waitedMs } = incoming;
    const { clock } = this.#ports;
    const startMs = clock.now();
    this.#maxPayload = this.#link.returnPath(arrival).info?.max_payload ?? this.#maxPayload;
    const result = await this.#dispatcher.answer(user, call, data, this.#maxPayload, waitedMs);
    const durationMs = clock.now() - startMs;
    if (this.#stopping !== undefined && call === "acquire" && result.error?.status === statuses.UNAVAILABLE)
      return void this.#passing.push(this.#passOn({ ...incoming, waitedMs: waitedMs + durationMs }, result));
    // A released program does not look for warnings in a reply.
    for (const warning of result.warnings ?? []) this.#warn(warning, { user, call }, user);
    const flush = (): Promise<void> => this.#link.returnPath(arrival).flush();
    const sent = this.#unsent.send(call, result, (reply) => this.#reply(incoming, reply), flush);
    return this.#discovery.record(call, sent, durationMs);
  }

  /** Lets another gateway go on with a wait for a lock. If none confirms that, the caller gets the refusal. */
  async #passOn({ user, call, data, inbox, arrival, waitedMs }: Incoming, refusal: Reply): Promise<void> {
    const passed = headersOf({ [inboxHeader]: inbox, [waitedHeader]: String(Math.floor(waitedMs)) });
    const delivery = await this.#receipts.track((reply) =>
      this.#publish({ inbox: this.#subjects.ofCall(user, call), arrival }, data, { reply, headers: passed }),
    );
    if (delivery !== "taken") this.#reply({ inbox, arrival }, refusal);
  }

  #onDiscovery({ subject, reply = "" }: Msg, arrival: NatsConnection): void {
    const result = this.#subjects.isAnyInbox(reply) ? this.#discovery.answer(verbIn(subject)) : undefined;
    if (result !== undefined) this.#reply({ inbox: reply, arrival }, result);
  }

  #reply(caller: Caller, { body, error, undelivered }: Reply): void {
    invariant(error === undefined || undelivered === undefined, "an error grants nothing");
    const bytes = Buffer.from(body);
    if (bytes.length > pageBytes && this.#ports.maxReplyBytes === undefined)
      this.#warn(
        "a reply exceeds 1 MiB, which cuts the link to a leaf node with a lower max_payload: set QUORATE_MAX_REPLY_BYTES",
        {},
        "",
      );
    if (undelivered !== undefined)
      return void this.#receipts
        .track((reply) => this.#publish(caller, bytes, { reply }))
        .then((delivery) => delivery === "undelivered" && undelivered());
    const fields = error && { "Nats-Service-Error": error.text, "Nats-Service-Error-Code": String(error.status) };
    return this.#publish(caller, bytes, fields && { headers: headersOf(fields) });
  }

  #publish({ inbox, arrival }: Caller, bytes: Uint8Array, options?: PublishOptions): void {
    try {
      this.#link.returnPath(arrival).publish(inbox, localBytes(bytes), options);
    } catch (thrown) {
      this.#warn("a reply could not be sent", { error: messageOf(thrown) }, "");
    }
  }

  /** Logs each message at most once a minute for each user. */
  #warn(message: string, fields: Readonly<Record<string, unknown>>, user: string): void {
    const nowMs = this.#ports.clock.now();
    if (nowMs - this.#loggedSinceMs >= logEveryMs) {
      this.#logged.clear();
      this.#loggedSinceMs = nowMs;
    }
    const kind = `${user} ${message}`;
    if (this.#logged.has(kind) || this.#logged.size >= maxLoggedKinds) return;
    this.#logged.add(kind);
    this.#ports.log.write("warn", message, fields);
  }
}

function headersOf(fields: Readonly<Record<string, string>>): MsgHdrs {
  const result = headers();
  for (const [name, value] of Object.entries(fields)) result.set(name, value);
  return result;
}
