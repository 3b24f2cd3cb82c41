/** Loopback TCP proxies between the members of a system. They add a delay, and share one limited bandwidth. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";

/** Connections take turns on a narrow link in pieces of this size, as packets do. */
const pieceBytes = 8192;
/** A connection may book the link this far ahead, so that the coarse timers of Node.js waste no bandwidth. */
const aheadMs = 4;

export class Links {
  roundTripMs = 0;
  /** The bandwidth of all connections and both directions together. */
  mbit = Infinity;
  readonly #servers: Server[] = [];
  #freeAtMs = 0;

  /** Returns the port of a new proxy in front of `port`. */
  async proxy(port: number): Promise<number> {
    const server = createServer({ noDelay: true, allowHalfOpen: true }, (near) => {
      const far = connect({ host: "127.0.0.1", port, noDelay: true, allowHalfOpen: true });
      void this.#forward(near, far);
      void this.#forward(far, near);
    });
    this.#servers.push(server);
    await once(server.listen(0, "127.0.0.1"), "listening");
    return (server.address() as AddressInfo).port;
  }

  /** Stops listening. The connections end with the members. */
  close(): void {
    for (const server of this.#servers) server.close();
  }

  async #forward(source: Socket, sink: Socket): Promise<void> {
    let delivered = Promise.resolve();
    sink.on("error", () => source.destroy());
    try {
      for await (const chunk of source as AsyncIterable<Buffer>) {
        const step = this.mbit === Infinity ? chunk.length : pieceBytes;
        for (let at = 0; at < chunk.length; at += step) {
          const piece = chunk.subarray(at, at + step);
          this.#freeAtMs = Math.max(this.#freeAtMs, performance.now()) + piece.length / (125 * this.mbit);
          const arrivalMs = this.#freeAtMs + this.roundTripMs / 2;
          delivered = delivered.then(() => until(arrivalMs)).then(() => void sink.write(piece));
          await until(this.#freeAtMs - aheadMs);
        }
      }
    } catch {
      // A member that has not started yet, or was killed, ends its connections with an error.
    }
    await delivered;
    sink.destroySoon();
  }
}

async function until(atMs: number): Promise<void> {
  const waitMs = Math.round(atMs - performance.now());
  if (waitMs > 0) await delay(waitMs);
}
