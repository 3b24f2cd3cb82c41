/** The watching process of bench/lists.ts. Arguments: URL of NATS, ensemble, number of clients. */
import { subscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { connect, type QuorateClient, type Watch } from "#api/quorate";
import { untilTrue } from "./systems/system.ts";

/** Opens so many watches, lists all keys, or waits until so many changes were read. Keys of the load do not count. */
export type WatcherTask = { readonly watches: number } | { readonly list: true } | { readonly changes: number };

const sockets: Socket[] = [];
subscribe("net.client.socket", (message) => void sockets.push((message as { readonly socket: Socket }).socket));
const traffic = (): number => sockets.reduce((sum, socket) => sum + socket.bytesRead + socket.bytesWritten, 0);

const [servers = "", ensemble = "", clientCount] = process.argv.slice(2);
const clients: QuorateClient[] = [];
while (clients.length < Number(clientCount))
  clients.push(await connect({ cluster: "bench", servers, timeoutMs: 60_000 }));
const storeOf = (n: number) => (clients[n % clients.length] as QuorateClient).ensemble(ensemble);
const selector = { prefix: "list." };
let watches: Watch<unknown>[] = [];
let changes = 0;

function untilSynced(watch: Watch<unknown>): Promise<void> {
  return new Promise((synced, failed) => {
    const read = async (): Promise<void> => {
      for await (const event of watch)
        if (event.type === "synced") synced();
        else if (event.type === "put" && !event.entry.key.startsWith("list.load")) changes += 1;
    };
    read().catch(failed);
  });
}

async function open(count: number): Promise<void> {
  await Promise.all(watches.map((watch) => watch.close()));
  watches = Array.from({ length: count }, (_, n) => storeOf(n).watch(selector));
  await Promise.all(watches.map(untilSynced));
  // This one is never read.
  if (count > 1) watches.push(storeOf(0).watch(selector, { changes: "every" }));
}

async function answer(task: WatcherTask): Promise<void> {
  const [bytes, began] = [traffic(), performance.now()];
  if ("watches" in task) await open(task.watches);
  else if ("list" in task) await storeOf(0).list(selector).toArray();
  else await untilTrue("the changes have arrived", async () => changes === task.changes, 1);
  changes = 0;
  process.send?.({ bytes: traffic() - bytes, ms: Math.round(performance.now() - began) });
}

process.on("message", (task: WatcherTask) => void answer(task));
process.once("disconnect", () => void open(0).then(() => Promise.all(clients.map((client) => client.close()))));
process.send?.("connected");
