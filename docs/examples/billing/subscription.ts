/** A monthly subscription. It orders a debit, waits for the bank's webhook, and sends reminders if the debit fails. */
import { at } from "quorate/actors";
import { assign, fromPromise, setup } from "xstate";

export interface Plan {
  customer: string;
  cents: number;
  /** The first month is billed at this time, in milliseconds since 1970. */
  startsAt: number;
}

interface Context extends Plan {
  /** The debits that have paid for a month each. */
  paid: number[];
  /** The number of debits that have failed for the current month. */
  failures: number;
  /** The number of debits so far, by which a webhook names its own. */
  debit: number;
  isCancelled: boolean;
}

export interface Debit extends Plan {
  debit: number;
}

export type Verdict = { type: "SETTLED"; debit: number } | { type: "RETURNED"; debit: number };

const day = 86_400_000;

/** A subscription from 31 January is renewed on the last day of February, and then on 31 March. */
export function addMonths(time: number, months: number): Date {
  const date = new Date(time);
  const lastDay = new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + months + 1, 0)).getUTCDate();
  date.setUTCMonth(date.getUTCMonth() + months, Math.min(date.getUTCDate(), lastDay));
  return date;
}

export const subscription = setup({
  types: { input: {} as Plan, context: {} as Context, events: {} as Verdict | { type: "CANCEL" } },
  // billing.ts provides both effects.
  actors: { charge: fromPromise<void, Debit>(() => Promise.reject(new Error("no bank was provided"))) },
  actions: { remind: (_, _params: { customer: string }) => {} },
  guards: {
    isThisDebit: ({ context, event }) => "debit" in event && event.debit === context.debit,
    isCancelled: ({ context }) => context.isCancelled,
    hasFailedThrice: ({ context }) => context.failures >= 3,
  },
  delays: {
    renewal: at(({ context }) => addMonths(context.startsAt, context.paid.length)),
    grace: 3 * day,
  },
}).createMachine({
  id: "subscription",
  context: ({ input }) => ({ ...input, paid: [], failures: 0, debit: 0, isCancelled: false }),
  initial: "active",
  // A debit that is under way is seen through, so a cancellation only sets a flag.
  on: { CANCEL: { actions: assign({ isCancelled: true }) } },
  states: {
    active: {
      always: { guard: "isCancelled", target: "cancelled" },
      after: { renewal: "collecting" },
    },
    collecting: {
      entry: assign({ debit: ({ context }) => context.debit + 1 }),
      // The webhook can be faster than the bank's answer, so both substates take it.
      on: {
        SETTLED: {
          guard: "isThisDebit",
          target: "active",
          actions: assign({ paid: ({ context }) => [...context.paid, context.debit], failures: 0 }),
        },
        RETURNED: { guard: "isThisDebit", target: "dunning" },
      },
      initial: "ordering",
      states: {
        ordering: {
          invoke: {
            src: "charge",
            input: ({ context: { customer, cents, startsAt, debit } }) => ({ customer, cents, startsAt, debit }),
            onDone: "pending",
            onError: "#subscription.dunning",
          },
        },
        pending: {},
      },
    },
    dunning: {
      entry: [
        assign({ failures: ({ context }) => context.failures + 1 }),
        { type: "remind", params: ({ context }) => ({ customer: context.customer }) },
      ],
      always: [
        { guard: "isCancelled", target: "cancelled" },
        { guard: "hasFailedThrice", target: "suspended" },
      ],
      after: { grace: "collecting" },
    },
    suspended: { type: "final" },
    cancelled: { type: "final" },
  },
});
