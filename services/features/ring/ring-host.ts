/**
 * A node's part of the ring: it serves its vnodes, and coordinates quorum requests for clients.
 *
 * The supervisor starts the requests and then the vnodes, with the strategy rest-for-one. Any node can coordinate any request. Commands and replies
 * between nodes use the peer channel.
 */
import type { NodeName } from "#machines/protocol/identifiers";
import type {
  RingEnd,
  RingReply,
  RingRequest,
  RingResponse,
  VnodeCommand,
  VnodeReply,
} from "#machines/protocol/ring-messages";
import { valueTooLarge } from "#machines/protocol/object";
import type { Bus, Clock, Log, Random } from "#machines/protocol/ports";
import { firstPartition, ownersOf, type Ring } from "#machines/protocol/ring";
import type { Settings } from "#machines/protocol/settings";
import type { VnodeStore } from "#machines/protocol/vnode-store";
import { Supervisor } from "../../runtime/supervision.ts";
import type { Tracer } from "../../runtime/tracer.ts";
import { hashOf } from "./key-hash.ts";
import { FailureDetector } from "./failure-detector.ts";
import { type RequestResult, RequestSupervisor } from "./requests.ts";
import { RingOutbox, type VnodeMessage } from "./ring-outbox.ts";
import { Vnodes } from "./vnodes.ts";

export interface RingHostOptions {
  readonly name: NodeName;
  readonly store: VnodeStore;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly tracer: Tracer;
  settings(): Settings;
  /** Returns the ring as this node currently knows it. */
  ring(): Ring;
}

const reqsPerBoot = 2 ** 40;
/** An upper bound for the encoded size of a reply without its value. */
const replyOverheadBytes = 256;
/** The failure detector's pings use this request id, which no request has. */
const pingReq = 0;

export class RingHost {
  readonly #options: RingHostOptions;
  readonly #outbox: RingOutbox;
  readonly #failureDetector: FailureDetector;
  readonly #vnodes: Vnodes;
  readonly #supervisor: Supervisor;
  #requests: RequestSupervisor | null = null;
  readonly #waiting: (() => void)[] = [];

  constructor(options: RingHostOptions) {
    const { name, clock, log, tracer, settings, store, bus } = options;
    this.#options = options;
    this.#outbox = new RingOutbox({
      self: name,
      bus,
      clock,
      toSelf: (message) => this.receive(name, message),
      onRefused: (_channel, message, error) =>
        log.write("error", "the bus refused a message", { type: message.type, error: String(error) }),
    });
    this.#failureDetector = new FailureDetector({
      self: name,
      clock,
      settings,
      nodes: () => ownersOf(options.ring()),
      ping: (node) => this.#outbox.send(node, pingCommand),
    });
    const vnodes = `vnodes:${name}`;
    this.#vnodes = new Vnodes({
      store,
      clock,
      settings,
      partitions: () => options.ring().partitions,
      failed: (error) => this.#supervisor.failed(vnodes, error),
    });
    this.#supervisor = new Supervisor({
      id: `supervisor:${name}/ring`,
      clock,
      log,
      tracer,
      settings,
      changed: (state) => {
        if (state === "running" || state === "backOff") for (const resolve of this.#waiting.splice(0)) resolve();
      },
      children: [
        { name: `requests:${name}`, start: async () => this.#startRequests(), stop: async () => this.#stopRequests() },
        { name: vnodes, start: () => this.#vnodes.start(), stop: () => this.#vnodes.stop() },
      ],
    });
  }

  /** The number of requests that this node is coordinating. */
  get requests(): number {
    return this.#requests?.size ?? 0;
  }

  /** Resolves when the vnodes have started, or have failed once. The node then runs without them, and the supervisor retries. */
  async start(): Promise<void> {
    const started = new Promise<void>((resolve) => this.#waiting.push(resolve));
    this.#supervisor.start();
    await started;
  }

  async stop(): Promise<void> {
    this.#failureDetector.stop();
    await this.#supervisor.stop();
    this.#outbox.close();
  }

  noteContact(node: NodeName): void {
    this.#failureDetector.noteContact(node);
  }

  /** Handles the bus's report that a frame to `node` had no subscriber. */
  undelivered(node: NodeName, frame: number): void {
    const messages = this.#outbox.takeUndelivered(node, frame);
    if (messages.length === 0) return;
    this.#failureDetector.gone(node);
    this.#requests?.undelivered(node, messages.filter(isCommand));
  }

  receive(sender: NodeName, message: VnodeMessage): void {
    if (message.type === "vnodeReply") {
      this.#requests?.receive(sender, message);
      return;
    }
    const { req, partition } = message;
    this.#vnodes.execute(message, (body) =>
      this.#outbox.send(sender, { type: "vnodeReply", req, partition, body } satisfies VnodeReply),
    );
  }

  /** Coordinates a client's request. @param forbidden the reason why access control refuses the request, or null if it is allowed. */
  request(client: string, message: RingRequest, forbidden: string | null = null): void {
    const refusal =
      forbidden === null ? this.#rejectReason(message) : ({ end: "FORBIDDEN", message: forbidden } as const);
    if (refusal !== null) return this.#respond(client, message, { ...nothing, ...refusal });
    this.#failureDetector.needed();
    const { n, required, primaries, timeoutMs } = message;
    const ring = this.#options.ring();
    const first = firstPartition(hashOf(message), ring.partitions);
    const input = { ring, first, n, required, primaries, timeoutMs, down: this.#failureDetector.down };
    this.#requests?.begin(message, input, `${client}:${message.id}`, (result) =>
      this.#respond(client, message, result),
    );
    return undefined;
  }

  // ------------------------------------------------------------------------------------------------------------- inside

  #startRequests(): void {
    const { name, clock, log, tracer, random } = this.#options;
    this.#requests = new RequestSupervisor({
      self: name,
      clock,
      log,
      tracer,
      // The first id is random, so that replies to an earlier boot match no open request.
      firstReq: 1 + random.below(2 ** 12) * reqsPerBoot + random.below(2 ** 36),
      send: (node, command) => this.#outbox.send(node, command),
    });
  }

  #stopRequests(): void {
    this.#requests?.stop();
    this.#requests = null;
  }

  #rejectReason(message: RingRequest): { readonly end: RingEnd; readonly message: string } | null {
    const { op, n, required, primaries, value, stamp } = message;
    const ring = this.#options.ring();
    const { partitions } = ring;
    const { maxRingRequests, maxValueBytes } = this.#options.settings();
    const refuse = (end: RingEnd, why: string) => ({ end, message: why });
    if (n > partitions) return refuse("N_VAL_VIOLATION", `n is ${n}, but the ring has ${partitions} partitions`);
    if (required > n) return refuse("N_VAL_VIOLATION", `${required} replies are asked for, but only ${n} vnodes (n)`);
    if (n < 1 || required < 1 || primaries > required)
      return refuse("INVALID_ARGUMENT", `n ${n}, replies ${required}, of primaries ${primaries}`);
    if (op === "put" && value === null) return refuse("INVALID_ARGUMENT", "a put without a value");
    if ((op === "put" || op === "delete") && stamp === null)
      return refuse("INVALID_ARGUMENT", "a write without a stamp");
    if (value !== null && value.length > maxValueBytes)
      return refuse("INVALID_ARGUMENT", valueTooLarge(value.length, maxValueBytes));
    if (ownersOf(ring).length === 0) return refuse("UNAVAILABLE", "the ring has no nodes");
    if (this.#requests === null) return refuse("UNAVAILABLE", "the ring does not run here now");
    if (this.#requests.size >= maxRingRequests)
      return refuse("UNAVAILABLE", `${maxRingRequests} ring requests run on ${this.#options.name} already`);
    return null;
  }

  #respond(client: string, { id }: RingRequest, { end, replies, missing, message }: RequestResult): void {
    const { partitions } = this.#options.ring();
    const parts = inParts(replies, this.#options.bus.maxFrameBytes / 2);
    parts.forEach((some, index) => {
      const part = index + 1;
      const response: RingResponse = {
        ...{ type: "ringResponse", id, end, part, parts: parts.length, partitions },
        ...{ replies: some, missing, message },
      };
      this.#outbox.reply(client, response);
    });
  }
}

const nothing = { replies: [], missing: [] } as const;

const pingCommand: VnodeCommand = {
  ...{ type: "vnodeCommand", req: pingReq, partition: 0, op: "ping", bucket: "ping", key: "ping" },
  ...{ value: null, stamp: null },
};

function isCommand(message: VnodeMessage): message is VnodeCommand {
  return message.type === "vnodeCommand" && message.req !== pingReq;
}

/** Splits replies, in order, into parts of at most `maxBytes`. There is always at least one part. */
function inParts(replies: readonly RingReply[], maxBytes: number): (readonly RingReply[])[] {
  const parts: RingReply[][] = [[]];
  let bytes = 0;
  for (const reply of replies) {
    const size = replyOverheadBytes + (reply.body.kind === "found" ? reply.body.value.length : 0);
    if (bytes + size > maxBytes && bytes > 0) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)?.push(reply);
    bytes += size;
  }
  return parts;
}
