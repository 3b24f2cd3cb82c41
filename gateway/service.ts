/** Takes the requests from NATS, decides where a reply may go, and publishes it. */
import { headers, type Msg } from "@nats-io/transport-node";
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import { localBytes } from "#machines/protocol/msgpack";
import { drawId } from "#services/runtime/draw-id";
import { ApiSubjects, discoverySubjects, isDefaultInbox, verbIn } from "#transport/api-subjects";
import { drainMs, type Link, succeedsWithin } from "#transport/nats/link";
import type { SubjectSubscription } from "#transport/nats/subscriptions";
import { Discovery, queueGroup, serviceName } from "./discovery.ts";
import { Dispatcher, type DispatcherPorts } from "./dispatcher.ts";
import type { Reply } from "./replies.ts";

const logEveryMs = 60_000;
/** The most kinds of warnings in that time. Callers choose their user, so it has no bound of its own. */
const maxLoggedKinds = 32;
/** How long a start waits for the server to confirm the subscription. */
const confirmMs = 5000;

export class Service {
  readonly #ports: DispatcherPorts;
  readonly #link: Link;
  readonly #id: string;
  readonly #subjects: ApiSubjects;
  readonly #dispatcher: Dispatcher;
  readonly #discovery: Discovery;
  readonly #subscriptions: SubjectSubscription[] = [];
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
    this.#dispatcher = new Dispatcher(ports);
    this.#discovery = new Discovery(this.#id, cluster, this.#subjects, ports.clock);
  }

  /** @throws QuorateError FORBIDDEN if the login may not take the requests, UNAVAILABLE if the server is silent. */
  async start(): Promise<void> {
    const link = this.#link;
    link.start({
      status: (status, server) => this.#ports.log.write("warn", `the gateway's connection is ${status}`, { server }),
      moved: () => undefined,
      error: ({ message }) => {
        // Discovery is optional, and a shared connection also reports the errors of the application.
        if (!link.isShared && !message.includes("$SRV"))
          this.#warn("the NATS server reports an error", { message }, "");
      },
    });
    let isRefused = false;
    const { requests } = this.#subjects;
    const onRefusal = (): boolean => (isRefused = true);
    this.#subscriptions.push(
      link.subscriptions.add(requests, (message) => this.#onRequest(message), { queue: queueGroup, onRefusal }),
      ...discoverySubjects(serviceName, this.#id).map((subject) =>
        link.subscriptions.add(subject, (message) => this.#onDiscovery(message), { onRefusal: () => false }),
      ),
    );
    const isConfirmed = await succeedsWithin(this.#ports.clock, confirmMs, link.connection.flush());
    if (isConfirmed && !isRefused) return;
    await this.stop();
    throw isRefused
      ? new QuorateError("FORBIDDEN", `the gateway may not subscribe to ${requests}: give it the login of the nodes`)
      : new QuorateError("UNAVAILABLE", "the NATS server has not confirmed the gateway's subscription");
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    const { clock } = this.#ports;
    // After the drain, the server gives new requests to the other gateways, or reports that there are no responders.
    await succeedsWithin(clock, drainMs, Promise.all(this.#subscriptions.map((one) => one.drain())));
    for (const subscription of this.#subscriptions) subscription.close();
    await this.#dispatcher.stop();
    // The last replies are published in this turn.
    await new Promise<void>((resolve) => clock.defer(resolve));
    if (this.#link.isShared) await succeedsWithin(clock, drainMs, this.#link.connection.flush());
    await this.#link.close();
  }

  #onRequest({ subject, reply = "", data }: Msg): void {
    const { clock } = this.#ports;
    const request = this.#subjects.parse(subject);
    if (request === null) return this.#warn("a request was dropped, because its user is not a name", {}, "");
    const { user, call } = request;
    // The server does not check a reply subject, and the gateway may publish where the caller may not.
    if (!this.#subjects.isInbox(user, reply)) {
      const why = "a request was dropped, because its reply subject is not in its user's inbox: set the inbox prefix";
      return this.#warn(why, { user, inboxPrefix: this.#subjects.inboxPrefix(user) }, user);
    }
    const startMs = clock.now();
    this.#maxPayload = this.#link.connection.info?.max_payload ?? this.#maxPayload;
    return void this.#dispatcher.answer(user, call, data, this.#maxPayload).then((result) => {
      this.#publish(reply, result);
      return this.#discovery.record(call, result, clock.now() - startMs);
    });
  }

  #onDiscovery({ subject, reply = "" }: Msg): void {
    // The subject names no user, so no user's inbox may get the reply.
    const result = isDefaultInbox(reply) ? this.#discovery.answer(verbIn(subject)) : undefined;
    if (result !== undefined) this.#publish(reply, result);
  }

  #publish(subject: string, { body, error }: Reply): void {
    try {
      this.#link.connection.publish(subject, localBytes(Buffer.from(body)), error && { headers: headersOf(error) });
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

function headersOf({ status, text }: NonNullable<Reply["error"]>): ReturnType<typeof headers> {
  const result = headers();
  result.set("Nats-Service-Error", text);
  result.set("Nats-Service-Error-Code", String(status));
  return result;
}
