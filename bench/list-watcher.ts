/** The watching process of bench/lists.ts. Arguments: URL of NATS, ensemble, number of watches. */
import { subscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { connect } from "#cli/quorate";
import { untilTrue } from "./systems/system.ts";

const sockets: Socket[] = [];
subscribe("net.client.socket", (message) => void sockets.push((message as { readonly socket: Socket }).socket));
const traffic = (): number => sockets.reduce((sum, socket) => sum + socket.bytesRead + socket.bytesWritten, 0);

const [servers = "", ensemble = "", count] = process.argv.slice(2);
const client = await connect({ cluster: "bench", servers, timeoutMs: 60_000 });
const store = client.ensemble(ensemble);
const selector = { prefix: "list." };
const watches = Array.from({ length: Number(count) }, () => store.watch(selector));
let changes = 0;

await Promise.all(
  watches.map(
    (watch) =>
      new Promise<void>((synced, failed) => {
        const read = async (): Promise<void> => {
          for await (const { type } of watch)
            if (type === "synced") synced();
            else changes += 1;
        };
        read().catch(failed);
      }),
  ),
);
// This one is never read.
if (watches.length > 1) watches.push(store.watch(selector, { changes: "every" }));

async function answer(question: { readonly changes?: number }): Promise<void> {
  const [bytes, began] = [traffic(), performance.now()];
  if (question.changes === undefined) await store.list(selector).toArray();
  else await untilTrue("the changes have arrived", async () => changes === question.changes, 1);
  changes = 0;
  process.send?.({ bytes: traffic() - bytes, ms: Math.round(performance.now() - began) });
}

process.on("message", (question: object) => void answer(question));
process.once("disconnect", () => void Promise.all(watches.map((watch) => watch.close())).then(() => client.close()));
process.send?.("synced");
