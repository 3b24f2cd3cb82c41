/** A proxy for NATS that loses the large messages to its clients. A node behind it answers, but cannot copy data. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";

export async function startLossyProxy(url: string, maxBytes: number): Promise<{ url: string; close(): void }> {
  const server = createServer((client) => {
    const upstream = connect(Number(new URL(url).port), "127.0.0.1");
    let rest = Buffer.alloc(0);
    client.on("error", () => upstream.destroy()).pipe(upstream);
    upstream.on("error", () => client.destroy()).on("close", () => client.destroy());
    upstream.on("data", (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      for (let end = rest.indexOf("\r\n"); end !== -1; end = rest.indexOf("\r\n")) {
        const size = /^H?MSG .* (\d+)$/.exec(rest.toString("latin1", 0, end))?.[1];
        const length = end + 2 + (size === undefined ? 0 : Number(size) + 2);
        if (rest.length < length) return;
        if (length <= maxBytes) client.write(rest.subarray(0, length));
        rest = rest.subarray(length);
      }
    });
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return { url: `nats://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => void server.close() };
}
