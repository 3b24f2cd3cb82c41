/** Runs the real flow control on a simulated bus. Its signals, and the parts of a held message, are frames without messages. */
import { nodesUser } from "#protocol/identifiers";
import type { Message } from "#protocol/messages";
import type { Batch, Bus, BusEvents, Channel, Clock } from "#protocol/ports";
import { ConnectionWindows, type DirectChannel, FlowControl } from "#transport/room/flow-control";
import type { Frames } from "#transport/room/parcel";
import type { Answer, Ask } from "#transport/room/signals";
import { bytesOf } from "./connection.ts";

/** What a frame of the flow control has beside its batch. */
export interface FlowFrame {
  /** Its size on the wire. */
  readonly bytes: number;
  /** Takes the frame in place of its subscriber. */
  readonly receive?: (by: FlowFrames, batch: Batch) => void;
  /** Takes the report that nobody subscribes, in place of the bus's listeners. */
  readonly undelivered?: () => void;
}

export const flowFrames = new WeakMap<Batch, FlowFrame>();

/** The virtual time at which a held message was published. To the protocol, its wait is a delay of the network. */
export const heldSinceMs = new WeakMap<Message, number>();

export interface FlowFramePorts extends Pick<BusEvents, "undelivered" | "sendingHeld" | "withheld"> {
  nowMs(): number;
  drawTicket(): number;
  /** Numbers frames, and returns the first number. */
  takeFrames(count: number): number;
  send(channel: Channel, frame: number, messages: readonly Message[], extra?: FlowFrame): void;
}

interface FlowBus extends Pick<Bus, "address" | "flush"> {
  readonly clock: Clock;
  readonly isConnected: boolean;
}

const signalBytes = 200;

export class FlowFrames {
  readonly control: FlowControl;
  readonly windows: ConnectionWindows;
  readonly #bus: FlowBus;
  readonly #ports: FlowFramePorts;

  /** @param windows those of the bus whose connection this one shares. */
  constructor(bus: FlowBus, ports: FlowFramePorts, windows = new ConnectionWindows(bus.clock, () => bus.flush())) {
    this.#bus = bus;
    this.#ports = ports;
    this.windows = windows;
    this.control = new FlowControl(
      {
        ...ports,
        clock: bus.clock,
        random: { below: () => ports.drawTicket() },
        isConnected: () => bus.isConnected,
        send: (channel, messages) => ports.send(channel, ports.takeFrames(1), messages),
        split: (channel, messages, maxFrameBytes) => this.#split(channel, messages, maxFrameBytes),
        ask: (channel, ask) => this.#ask(channel, ask),
      },
      windows,
    );
  }

  #split(channel: DirectChannel, messages: readonly Message[], maxFrameBytes: number): Frames {
    const count = Math.max(1, Math.ceil(bytesOf(messages) / maxFrameBytes));
    const first = this.#ports.takeFrames(count);
    const bytes = Math.ceil(bytesOf(messages) / count) + signalBytes;
    for (const message of messages) heldSinceMs.set(message, this.#ports.nowMs());
    let content = messages;
    const send = (index: number, changed?: readonly Message[]): void => {
      content = changed ?? content;
      if (index === count - 1) this.#ports.send(channel, first + index, content, count > 1 ? { bytes } : undefined);
      else this.#ports.send(channel, first + index, [], { bytes, receive: (by, from) => by.#notePart(from) });
    };
    return { first, count, send };
  }

  #notePart(from: Batch): void {
    this.windows.room.notePart(this.#idOf(from));
  }

  #idOf({ replyTo }: Batch): string {
    return `${replyTo} ${this.#bus.address}`;
  }

  #ask(channel: DirectChannel, ask: Ask): void {
    this.#ports.send(channel.kind === "reply" ? channel : { kind: "client", node: channel.node }, 0, [], {
      bytes: signalBytes,
      receive: (by, from) => by.#asked(from, ask),
      undelivered: () => this.control.absent(ask.ticket),
    });
  }

  #asked(from: Batch, ask: Ask): void {
    const { room } = this.windows;
    const home: Channel =
      from.user === nodesUser ? { kind: "client", node: from.sender } : { kind: "reply", id: from.replyTo };
    room.request({ user: from.user, id: this.#idOf(from) }, ask, (answer: Answer, isProbe: boolean) =>
      this.#ports.send(home, 0, [], {
        bytes: signalBytes / 2,
        receive: (by) => by.control.answered(answer),
        undelivered: () => isProbe && room.gone(answer.ticket),
      }),
    );
  }
}
