/**
 * The last resort of `quorate up` on a machine without nats-server: core NATS on loopback, with wildcards, queue groups,
 * headers and the "no responders" status. It has no authentication, TLS, clustering or JetStream.
 */
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { maxPayloadBytes, type Message, type Operation, OperationParser, ProtocolError } from "./parser.ts";

const host = "127.0.0.1";
const maxConnections = 256;
/** The limit is for all connections together, because each message is compared with every subscription. */
const maxSubscriptions = 10_000;
/** A client that leaves more than this unread is disconnected, as by nats-server. */
const maxPendingBytes = 64 * 2 ** 20;
const noResponders = Buffer.from("NATS/1.0 503\r\n\r\n");

interface Client {
  readonly socket: Socket;
  readonly subscriptions: Map<string, Subscription>;
  /** The fields of the client's CONNECT. */
  options: Readonly<Record<string, unknown>>;
}

interface Subscription {
  readonly client: Client;
  readonly sid: string;
  readonly pattern: readonly string[];
  readonly queue: string | undefined;
  delivered: number;
  maxMessages: number;
}

type Clients = ReadonlySet<Client>;

export function serveNats(port: number, name: string): Server {
  const clients = new Set<Client>();
  // Clients derive features from the version. 2.2.0 is the first one with headers and "no responders".
  const info = { server_id: name, server_name: name, version: "2.2.0", proto: 1, headers: true, host };
  const server = createServer({ noDelay: true }, (socket) => {
    const client: Client = { socket, subscriptions: new Map(), options: {} };
    const parser = new OperationParser();
    // A failed socket also emits "close", which does the cleanup.
    socket.on("error", () => undefined).on("close", () => clients.delete(client));
    const address = server.address() as AddressInfo;
    send(client, `INFO ${JSON.stringify({ ...info, port: address.port, max_payload: maxPayloadBytes })}`);
    if (clients.size >= maxConnections) return disconnect(client, "Maximum Connections Exceeded");
    clients.add(client);
    socket.on("data", (chunk: Buffer) => {
      try {
        for (const operation of parser.read(chunk)) perform(operation, client, clients);
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
        disconnect(client, error.message);
      }
    });
  });
  return server.listen(port, host);
}

function perform(operation: Operation, client: Client, clients: Clients): void {
  switch (operation.type) {
    case "PING":
      return send(client, "PONG");
    case "PONG":
      return;
    case "CONNECT":
      client.options = operation.options;
      return acknowledge(client);
    case "SUB":
      return subscribe(operation, client, clients);
    case "UNSUB": {
      const subscription = client.subscriptions.get(operation.sid);
      if (subscription !== undefined && subscription.delivered < operation.maxMessages)
        subscription.maxMessages = operation.maxMessages;
      else client.subscriptions.delete(operation.sid);
      return acknowledge(client);
    }
    case "PUB":
      acknowledge(client);
      return publish(operation.message, client, clients);
  }
}

function subscribe({ subject, queue, sid }: Operation & { type: "SUB" }, client: Client, clients: Clients): void {
  const pattern = subject.split(".");
  if (pattern.includes("") || pattern.slice(0, -1).includes(">")) return send(client, "-ERR 'Invalid Subject'");
  const count = [...clients].reduce((sum, { subscriptions }) => sum + subscriptions.size, 0);
  if (count >= maxSubscriptions) return send(client, "-ERR 'Maximum Subscriptions Exceeded'");
  if (!client.subscriptions.has(sid))
    client.subscriptions.set(sid, { client, sid, pattern, queue, delivered: 0, maxMessages: Infinity });
  acknowledge(client);
}

function publish(message: Message, sender: Client, clients: Clients): void {
  const listeners = [...clients].filter((client) => client !== sender || sender.options["echo"] !== false);
  const found = subscriptionsTo(message.subject, listeners);
  for (const queue of new Set(found.map((subscription) => subscription.queue))) {
    const group = found.filter((subscription) => subscription.queue === queue);
    const receivers = queue === undefined ? group : group.splice(Math.floor(Math.random() * group.length), 1);
    for (const subscription of receivers) deliver(message, subscription);
  }
  if (found.length > 0 || message.reply === undefined || sender.options["no_responders"] !== true) return;
  const [inbox] = subscriptionsTo(message.reply, [sender]);
  if (inbox !== undefined)
    deliver({ subject: message.reply, reply: undefined, headerBytes: noResponders.length, bytes: noResponders }, inbox);
}

function subscriptionsTo(subject: string, clients: readonly Client[]): Subscription[] {
  const tokens = subject.split(".");
  if (tokens.includes("")) return [];
  const matches = ({ pattern }: Subscription): boolean =>
    (pattern.at(-1) === ">" ? tokens.length >= pattern.length : tokens.length === pattern.length) &&
    pattern.every((token, at) => token === tokens[at] || token === "*" || token === ">");
  return clients.flatMap(({ subscriptions }) => [...subscriptions.values()].filter(matches));
}

function deliver({ subject, reply, headerBytes, bytes }: Message, subscription: Subscription): void {
  const { client, sid } = subscription;
  const address = reply === undefined ? `${subject} ${sid}` : `${subject} ${sid} ${reply}`;
  if (headerBytes > 0 && client.options["headers"] === true)
    send(client, `HMSG ${address} ${headerBytes} ${bytes.length}`, bytes);
  else send(client, `MSG ${address} ${bytes.length - headerBytes}`, bytes.subarray(headerBytes));
  subscription.delivered += 1;
  if (subscription.delivered >= subscription.maxMessages) client.subscriptions.delete(sid);
}

function acknowledge(client: Client): void {
  if (client.options["verbose"] !== false) send(client, "+OK");
}

function send({ socket }: Client, line: string, payload?: Buffer): void {
  if (!socket.writable) return;
  const head = Buffer.from(`${line}\r\n`, "latin1");
  socket.write(payload === undefined ? head : Buffer.concat([head, payload, Buffer.from("\r\n")]));
  if (socket.writableLength > maxPendingBytes) socket.destroy();
}

function disconnect(client: Client, reason: string): void {
  send(client, `-ERR '${reason}'`);
  client.subscriptions.clear();
  client.socket.removeAllListeners("data").end(() => client.socket.destroy());
}
