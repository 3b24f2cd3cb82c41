/**
 * One copy of the ticket service. With `quorate up` running, start any number: `node server.ts PORT BANK_URL`.
 * It takes `POST /hold?id=1&seat=12A&guest=ann`, `/rename` and `/buy`. Node.js before 22.18 needs it compiled first.
 */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { connect } from "quorate";
import { openTickets, type Seat } from "./tickets.ts";

const [port = "8001", bankUrl = "http://127.0.0.1:9000"] = process.argv.slice(2);
const store = (await connect({ cluster: process.env["QUORATE_CLUSTER"] ?? "demo" })).ensemble<Seat>("demo");
const tickets = openTickets(store, async (booking) => {
  const { ok, status } = await fetch(bankUrl, { method: "POST", body: JSON.stringify(booking) });
  if (!ok) throw Object.assign(new Error(`the bank has answered ${status}`), { status });
});
void tickets.orders.work({ signal: new AbortController().signal });

const server = createServer((request, response) => {
  const [path, query] = (request.url ?? "").split("?");
  const { id, seat, guest = "" } = Object.fromEntries(new URLSearchParams(query));
  const call = (["hold", "rename", "buy"] as const).find((name) => path === `/${name}`);
  if (request.method !== "POST" || call === undefined || !id || !seat) return void response.writeHead(400).end();
  tickets[call](id, seat, guest).then(
    (result) => response.end(result),
    ({ code }: { code?: string }) => response.writeHead(code === "INVALID_ARGUMENT" ? 400 : 503).end(),
  );
});
server.listen(Number(port), "127.0.0.1", () =>
  process.stdout.write(`http://127.0.0.1:${(server.address() as AddressInfo).port}\n`),
);
