/** The durable actors of the picture of the tab "Actors". */
import { createMachine, fromPromise, setup } from "xstate";
import { durable } from "#api/actors";
import { forEachOf } from "#cli/bench/load";
import type { QuorateClient } from "#services/types/public-types";

export const orderCount = 240;
const failing = 1007;

const order = setup({
  types: { input: {} as { number: number }, context: {} as { number: number } },
  actors: {
    charge: fromPromise(() => Promise.resolve()),
    parcel: createMachine({
      id: "parcel",
      initial: "packing",
      states: { packing: { on: { PACKED: "sent" } }, sent: { type: "final" } },
    }),
  },
  actions: {
    mailReceipt: ({ context }) => {
      if (context.number === failing) throw new Error("the mail server does not answer");
    },
  },
}).createMachine({
  id: "order",
  context: ({ input }) => input,
  initial: "waiting",
  states: {
    waiting: { on: { PAY: "charging", CANCEL: "cancelled" } },
    charging: { invoke: { src: "charge", onDone: "shipping", onError: "waiting" } },
    shipping: { entry: "mailReceipt", invoke: { src: "parcel", onDone: "closed" } },
    closed: { type: "final" },
    cancelled: { type: "final" },
  },
});

/** Starts the orders, and a worker that runs until `signal` aborts. */
export async function startOrders(client: QuorateClient, signal: AbortSignal): Promise<void> {
  const effects = { mailReceipt: { delayMs: 600_000 } };
  const orders = durable(order, { store: client.ensemble("demo"), effects, onError: () => undefined });
  void orders.work({ signal });
  await forEachOf(0, orderCount, 4, async (n) => {
    const id = `A-${1000 + n}`;
    await orders.start(id, { input: { number: 1000 + n } });
    if (n % 3 === 1) await orders.send(id, { type: "PAY" });
    else if (n % 20 === 0) await orders.send(id, { type: "CANCEL" });
  });
}
