/**
 * A web server with an embedded node. It allows each path five requests an hour, across all three servers.
 * With NATS running, start it three times: `node server.ts n1 8001`, `node server.ts n2 8002`, `node server.ts n3 8003`.
 * Node.js before 22.18 needs it compiled first.
 */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { connect, startNode } from "quorate";
import { attemptHandler, isAllowed } from "./limiter.ts";

const [name = "n1", port = "8001"] = process.argv.slice(2);
const target = { cluster: "limiter", servers: process.env["NATS_URL"] ?? "nats://127.0.0.1:4222" };

await startNode({
  ...target,
  name,
  dataDir: `data/${name}`,
  members: ["n1", "n2", "n3"],
  vnodeCommands: { attempt: attemptHandler(5, 3_600_000) },
});
const limits = (await connect(target)).ring<number>("limits");

const server = createServer((request, response) => {
  isAllowed(limits, request.url ?? "/").then(
    (allowed) => response.writeHead(allowed ? 200 : 429).end(),
    () => response.writeHead(503).end(),
  );
});
server.listen(Number(port), "127.0.0.1", () =>
  process.stdout.write(`http://127.0.0.1:${(server.address() as AddressInfo).port}\n`),
);
