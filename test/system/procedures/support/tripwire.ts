/** A relay between a process and its NATS server, with which a test interrupts that process at an exact message. */
import { createConnection, type Socket } from "node:net";
import { type Listener, listen } from "#test/support/gate";

export interface Tripwire extends Listener {
  /** Whether a message has matched. That message was not passed on, and none after it will be. */
  hasTripped(): boolean;
}

/** The operations of the NATS protocol that have a payload. Their last field is its length. */
const withPayload = /^H?(?:PUB|MSG) .* (\d+)$/;

/** @param trips sees the payload of each message, in both directions. */
export async function tripwireTo(natsUrl: string, trips: (payload: Buffer) => boolean): Promise<Tripwire> {
  let hasTripped = false;
  const pass = (from: Socket, to: Socket): void => {
    let pending = Buffer.alloc(0);
    from.on("error", () => to.destroy()).on("close", () => to.destroy());
    from.on("data", (chunk: Buffer) => {
      pending = Buffer.concat([pending, chunk]);
      for (let end = pending.indexOf("\r\n"); end >= 0 && !hasTripped; end = pending.indexOf("\r\n")) {
        const payloadBytes = withPayload.exec(pending.toString("latin1", 0, end))?.[1];
        const length = end + 2 + (payloadBytes === undefined ? 0 : Number(payloadBytes) + 2);
        if (pending.length < length) return;
        hasTripped = payloadBytes !== undefined && trips(pending.subarray(end + 2, length - 2));
        if (!hasTripped) to.write(pending.subarray(0, length));
        pending = pending.subarray(length);
      }
    });
  };
  const listener = await listen((client) => {
    const server = createConnection(Number(new URL(natsUrl).port), "127.0.0.1");
    pass(client, server);
    pass(server, client);
  });
  return { ...listener, hasTripped: () => hasTripped };
}
