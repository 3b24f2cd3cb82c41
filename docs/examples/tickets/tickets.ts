/** A ticket service: holds that expire, a rate limit, a durable order, and a sale that runs once. */
import type { EnsembleClient } from "quorate";
import { currentEffect, durable } from "quorate/actors";
import { fromPromise } from "xstate";
import { type Order, order } from "./order.ts";

export interface Seat {
  readonly order: string;
  readonly guest: string;
  readonly isSold: boolean;
}

/** Books an amount once for each key. It rejects with the status 402 if the card is declined. */
export type Bank = (booking: { key: string | undefined; order: string; cents: number }) => Promise<void>;

export const holdMs = 600_000;
const priceCents = 5000;

export function openTickets(store: EnsembleClient<Seat>, bank: Bank) {
  // A repeated attempt gets the result of the first, also if the first has died after its commit.
  const sell = ({ id, seat }: Order): Promise<boolean> =>
    store.transaction(
      async (tx) => {
        const hold = await tx.get(`seats/${seat}`);
        if (hold?.value.order !== id) return false;
        tx.put(hold.key, { ...hold.value, isSold: true }, { keepTtl: false });
        return true;
      },
      { once: `sell/${id}` },
    );
  const book = (sign: 1 | -1) =>
    fromPromise<void, Order>((args) =>
      bank({ key: currentEffect(args)?.id, order: args.input.id, cents: sign * args.input.cents }),
    );
  const actors = { charge: book(1), refund: book(-1), sell: fromPromise<boolean, Order>(({ input }) => sell(input)) };
  const orders = durable(order.provide({ actors }), {
    store,
    effects: {
      "*": { attempts: Infinity, timeoutMs: 30_000 },
      charge: { retryIf: (error) => (error as { status?: number }).status !== 402 },
    },
  });

  // Each call is safe to repeat with the same id.
  return {
    orders,
    async hold(id: string, seat: string, guest: string): Promise<string> {
      if ((await store.counter(`rate/${guest}`).add(1, { ttlMs: 60_000 })) > 5) return "too many requests";
      const held = await store.transaction(
        async (tx) => {
          if ((await tx.get(`seats/${seat}`)) !== undefined) return null;
          tx.put(`seats/${seat}`, { order: id, guest, isSold: false }, { ttlMs: holdMs });
          return seat;
        },
        { once: `hold/${id}` },
      );
      return held === seat ? "held" : "taken";
    },
    /** Gives a held or sold seat to another guest. A hold does not last longer for that. */
    rename: (id: string, seat: string, guest: string): Promise<string> =>
      store.transaction(async (tx) => {
        const entry = await tx.get(`seats/${seat}`);
        if (entry?.value.order !== id) return "not held";
        tx.put(entry.key, { ...entry.value, guest }, { keepTtl: true });
        return "renamed";
      }),
    async buy(id: string, seat: string): Promise<string> {
      if ((await store.get(`seats/${seat}`))?.value.order === id)
        await orders.start(id, { input: { id, seat, cents: priceCents } });
      else if ((await orders.get(id)) === undefined) return "not held";
      return (await orders.waitFor(id, ({ status }) => status === "done")).value;
    },
  };
}
