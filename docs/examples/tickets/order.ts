/**
 * The purchase of a held seat. CI checks that stored orders survive each change of this file:
 * `quorate actors check order.ts --samples order.samples`. At a release, add `--update`.
 */
import { fromPromise, setup } from "xstate";

export interface Order {
  readonly id: string;
  readonly seat: string;
  readonly cents: number;
}

export const order = setup({
  types: { context: {} as Order, input: {} as Order },
  // tickets.ts provides these.
  actors: {
    charge: fromPromise<void, Order>(() => Promise.resolve()),
    sell: fromPromise<boolean, Order>(() => Promise.resolve(true)),
    refund: fromPromise<void, Order>(() => Promise.resolve()),
  },
}).createMachine({
  id: "order",
  context: ({ input }) => ({ id: input.id, seat: input.seat, cents: input.cents }),
  initial: "charging",
  states: {
    charging: { invoke: { src: "charge", input: ({ context }) => context, onDone: "selling", onError: "declined" } },
    selling: {
      invoke: {
        src: "sell",
        input: ({ context }) => context,
        // The hold can have expired during the charge.
        onDone: [{ guard: ({ event }) => event.output, target: "confirmed" }, "refunding"],
      },
    },
    refunding: { invoke: { src: "refund", input: ({ context }) => context, onDone: "refunded" } },
    confirmed: { type: "final" },
    declined: { type: "final" },
    refunded: { type: "final" },
  },
});
