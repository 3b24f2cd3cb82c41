/** Implements `loseNextReply`: it keeps the acknowledgement of a write from the client that has sent it. */
import type { Message } from "#protocol/messages";
import { isWriteOp } from "#protocol/operations/operations";
import type { Bus } from "#protocol/ports";

export class LostReplies {
  /** Each call that still waits for its reply: the bus of its client, or undefined for any. */
  readonly #wanted: (Bus | undefined)[] = [];

  loseNext(bus: Bus | undefined): void {
    this.#wanted.push(bus);
  }

  /** Changes the bus of a client, so that it can lose replies. */
  attach(bus: Bus): Bus {
    const publish = bus.publish.bind(bus);
    const subscribe = bus.subscribe.bind(bus);
    const writes = new Set<number>();
    const indexOfCall = (): number => this.#wanted.findIndex((one) => (one ?? bus) === bus);
    const isLost = (message: Message): boolean => {
      if (message.type !== "response" || !writes.delete(message.id) || message.code !== "ok") return false;
      const at = indexOfCall();
      if (at !== -1) this.#wanted.splice(at, 1);
      return at !== -1;
    };
    bus.publish = (channel, messages) => {
      for (const one of indexOfCall() === -1 ? [] : messages)
        if (one.type === "request" && isWriteOp(one.op)) writes.add(one.id);
      return publish(channel, messages);
    };
    bus.subscribe = (channel, onBatch) =>
      subscribe(channel, (batch) =>
        onBatch(writes.size === 0 ? batch : { ...batch, messages: batch.messages.filter((one) => !isLost(one)) }),
      );
    return bus;
  }
}
