/**
 * Nodes introduce themselves to each other, so that no two processes take part as one node, and no old copy of a data directory does.
 * See docs/decisions/0016-identity.md.
 *
 *   before a start counts    hello to all known nodes and to the own name; each answers with its own hello
 *   once it is durable       hello again: everybody remembers this start, and from now on listens to no other one
 *   a frame of an unknown start is dropped, and its sender gets a hello, which it answers
 *
 * Whoever knows a start of a directory that the directory itself has not seen says so (`staleStart`). That directory is an old copy, or
 * a copy of it runs: its node stops.
 */
import { QuorateError } from "#machines/protocol/errors";
import type { NodeName } from "#machines/protocol/identifiers";
import type { Hello, Message, StaleStart } from "#machines/protocol/messages";
import type { Batch, Bus, Channel, Clock, Subscription } from "#machines/protocol/ports";
import type { Versions } from "#machines/protocol/features";
import { hasSeen, type NodeRecord } from "./node-record.ts";

export interface HandshakePorts {
  readonly node: NodeName;
  readonly boot: string;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly record: NodeRecord;
  readonly versions: Versions;
  /** The nodes that this one knows; itself may be among them. */
  others(): readonly NodeName[];
  /** How long nodes have to answer the first hello. */
  timeoutMs(): number;
  /** This node must not go on. */
  refused(error: QuorateError): void;
}

/** Pause before somebody who does not answer gets another hello. */
const againMs = 100;
const maxKnown = 10_000;

interface Known {
  readonly boot: string;
  readonly versions: Versions;
}

export class Handshake {
  readonly #ports: HandshakePorts;
  readonly #subscriptions: readonly Subscription[];
  /** Whose messages count, by node. */
  readonly #known = new Map<NodeName, Known>();
  readonly #greetedAt = new Map<NodeName, number>();
  /** Nodes that have not answered the first hello yet. */
  readonly #silent = new Set<NodeName>();
  #end: ((error: QuorateError | null) => void) | null = null;

  constructor(ports: HandshakePorts) {
    this.#ports = ports;
    const { bus } = ports;
    this.#subscriptions = [
      bus.subscribe({ kind: "reply", id: bus.address }, (batch) => {
        for (const message of batch.messages)
          if (message.type === "hello" || message.type === "staleStart") this.receive(batch, message);
      }),
      bus.listen({ undelivered: (channel) => this.#undelivered(channel) }),
    ];
  }

  close(): void {
    for (const subscription of this.#subscriptions) subscription.close();
    this.#end?.(null);
  }

  /** What other nodes have said of themselves. */
  versions(): ReadonlyMap<NodeName, Versions> {
    return new Map([...this.#known].map(([node, { versions }]) => [node, versions]));
  }

  /**
   * Before this start counts, and before the node listens to others: resolves when nobody has anything against it.
   * @throws QuorateError DUPLICATE_NODE, STALE_DATA
   */
  async ask(): Promise<void> {
    const { node, clock } = this.#ports;
    this.#silent.clear();
    for (const other of [node, ...this.#ports.others()]) this.#silent.add(other);
    const untilMs = clock.now() + this.#ports.timeoutMs();
    await new Promise<void>((resolve, reject) => {
      const end = (error: QuorateError | null): void => {
        this.#end = null;
        if (error === null) resolve();
        else reject(error);
      };
      const send = (): void => {
        if (this.#end !== end) return;
        if (this.#silent.size === 0 || clock.now() >= untilMs) return end(null);
        for (const other of this.#silent) this.#send(other, this.#hello({ isBeginning: true }));
        clock.setTimer(send, againMs);
      };
      this.#end = end;
      send();
    });
  }

  /** This start is durable, at its present age. */
  announce(wantsAnswer: boolean): void {
    for (const other of new Set([this.#ports.node, ...this.#ports.others()]))
      this.#send(other, this.#hello({ wantsAnswer }));
  }

  /** Whether a frame is of the start that counts for its sender. Else the sender is asked who it is. */
  isCurrent({ sender, boot }: Batch): boolean {
    if (sender === this.#ports.node) return boot === this.#ports.boot;
    if (this.#known.get(sender)?.boot === boot) return true;
    const now = this.#ports.clock.now();
    if (now - (this.#greetedAt.get(sender) ?? -Infinity) >= againMs) {
      this.#greetedAt.set(sender, now);
      this.#send(sender, this.#hello());
    }
    return false;
  }

  receive(batch: Batch, message: Hello | StaleStart): void {
    if (batch.boot === this.#ports.boot) return;
    if (message.type === "staleStart") this.#beRefused(message);
    else if (batch.sender === this.#ports.node) this.#meetTwin(batch, message);
    else this.#meet(batch, message);
  }

  #meet({ sender, boot, replyTo }: Batch, hello: Hello): void {
    const { record } = this.#ports;
    const { instance, starts, isBeginning, wantsAnswer, versions } = hello;
    const known = record.lastStartOf(instance);
    const answers: Message[] = [];
    if (known !== undefined && !hasSeen(starts, known)) {
      answers.push({ type: "staleStart", instance, start: known });
    } else if (!isBeginning) {
      const last = starts.at(-1);
      // Names come from strangers too; whoever is forgotten is asked again.
      if (this.#known.size >= maxKnown) this.#known.clear();
      this.#known.set(sender, { boot, versions });
      if (last !== undefined && (known === undefined || known.age < last.age)) record.remember(instance, last);
    }
    if (wantsAnswer) answers.push(this.#hello({ wantsAnswer: false }));
    // An answer names no address. Its sender runs, and hears what comes under its name.
    const to: Channel = replyTo === "" ? { kind: "peer", node: sender } : { kind: "reply", id: replyTo };
    if (answers.length > 0) this.#ports.bus.publish(to, answers);
    this.#noteNode(sender);
  }

  /** Another process has this node's name. One of the two ends. */
  #meetTwin({ boot, replyTo }: Batch, hello: Hello): void {
    const { node } = this.#ports;
    if (!this.#outranks(boot, hello))
      return this.#refuse(
        new QuorateError(
          "DUPLICATE_NODE",
          `another process runs as node ${node} (boot ${boot}): a copy of its data directory, or a second node of that name. Stop one of them`,
        ),
      );
    if (hello.wantsAnswer && replyTo !== "")
      this.#ports.bus.publish({ kind: "reply", id: replyTo }, [this.#hello({ wantsAnswer: false })]);
  }

  /** Whether this process stays. The first rule that tells the two apart decides. */
  #outranks(boot: string, twin: Hello): boolean {
    const { instance, incarnation, starts } = this.#ports.record;
    const newer = twin.instance === instance ? 0 : incarnation - (twin.incarnation ?? incarnation);
    // The cluster has replaced one directory by the other.
    if (newer !== 0 && incarnation > 0 && twin.incarnation !== 0) return newer > 0;
    // The one that runs stays.
    if (this.#end !== null || twin.isBeginning) return this.#end === null;
    // An empty directory must not take the place of a full one.
    const more = newer || (starts.at(-1)?.age ?? 0) - (twin.starts.at(-1)?.age ?? 0);
    return more === 0 ? this.#ports.boot < boot : more > 0;
  }

  #beRefused({ instance, start }: StaleStart): void {
    const { record, node } = this.#ports;
    if (instance !== record.instance || hasSeen(record.starts, start)) return;
    this.#refuse(
      new QuorateError(
        "STALE_DATA",
        `the data directory of ${node} is an old copy, or a copy of it has been started since. ` +
          `Other nodes have seen ${node} run with newer data. Put the newest directory back, or start ${node} with an empty one`,
      ),
    );
  }

  #refuse(error: QuorateError): void {
    if (this.#end === null) this.#ports.refused(error);
    else this.#end(error);
  }

  /** Nobody subscribes there. */
  #undelivered(channel: Channel): void {
    if (channel.kind === "peer") this.#noteNode(channel.node);
  }

  #noteNode(node: NodeName): void {
    if (this.#silent.delete(node) && this.#silent.size === 0) this.#end?.(null);
  }

  #hello(parts: Partial<Hello> = {}): Hello {
    const { record, versions } = this.#ports;
    const { instance, starts, incarnation } = record;
    return { type: "hello", instance, starts, isBeginning: false, wantsAnswer: true, versions, incarnation, ...parts };
  }

  #send(node: NodeName, message: Message): void {
    this.#ports.bus.publish({ kind: "peer", node }, [message]);
  }
}
