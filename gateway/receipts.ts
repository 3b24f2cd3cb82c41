/**
 * Finds out what has become of a message, through its reply subject. The NATS server answers there with the status 503
 * if nobody subscribes to the message, and another gateway with an empty message if it takes over a request.
 */
import type { Msg } from "@nats-io/transport-node";
import type { Clock, Random } from "#protocol/ports";
import { drawId } from "#services/runtime/draw-id";

export type Delivery = "taken" | "undelivered" | "unknown";

/** The time after which a delivery is unknown. */
const receiptMs = 2000;

export interface ReceiptPorts {
  readonly clock: Clock;
  readonly random: Random;
  subjectOf(id: string): string;
}

export class Receipts {
  readonly #ports: ReceiptPorts;
  readonly #awaited = new Map<string, (delivery: Delivery) => void>();

  constructor(ports: ReceiptPorts) {
    this.#ports = ports;
  }

  /** @param publish sends the message with this reply subject. It is random, because a receipt can release a lock. */
  track(publish: (reply: string) => void): Promise<Delivery> {
    const { clock, random, subjectOf } = this.#ports;
    const subject = subjectOf(drawId(random, 22));
    return new Promise((resolve) => {
      const end = (delivery: Delivery): void => {
        this.#awaited.delete(subject);
        clock.clearTimer(timer);
        resolve(delivery);
      };
      const timer = clock.setTimer(() => end("unknown"), receiptMs);
      this.#awaited.set(subject, end);
      publish(subject);
    });
  }

  receive({ subject, headers }: Msg): void {
    this.#awaited.get(subject)?.(headers?.code === 503 ? "undelivered" : "taken");
  }

  close(): void {
    for (const end of this.#awaited.values()) end("unknown");
  }
}
