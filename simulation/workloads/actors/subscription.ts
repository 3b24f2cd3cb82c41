/** The second application of the workload `actors`: a subscription that is charged at each of its dates. */
import { assign, fromPromise, setup } from "quorate-xstate";
import type { AnyStateMachine } from "xstate";
import { delayUntil } from "#actors/step/at";
import { currentEffect } from "#actors/current-effect";
import type { Effect } from "#actors/types";
import type { Clock } from "#protocol/ports";

export interface SubscriptionContext {
  /** The dates that are still to come. */
  readonly dates: readonly number[];
  /** The ids of the charges that it has booked, and of the coupons that it has taken. */
  readonly taken: readonly string[];
}

export const patienceMs = 3000;

/** It takes a coupon only while it waits, and gives a slow charge up. Both cause drops. */
export function subscriptionMachine(clock: Clock, charge: (effect: Effect) => Promise<string>): AnyStateMachine {
  return setup({
    types: {
      input: {} as readonly number[],
      context: {} as SubscriptionContext,
      events: {} as { type: "COUPON"; id: string },
    },
    actors: { charge: fromPromise<string>((args) => charge(currentEffect(args) as Effect)) },
    delays: { renewal: delayUntil(({ context }) => context.dates[0] ?? Infinity, clock) },
  }).createMachine({
    id: "subscription",
    context: ({ input }) => ({ dates: input, taken: [] }),
    initial: "waiting",
    states: {
      waiting: {
        always: { guard: ({ context }) => context.dates.length === 0, target: "ended" },
        after: { renewal: "charging" },
        on: { COUPON: { actions: assign({ taken: ({ context, event }) => [...context.taken, event.id] }) } },
      },
      charging: {
        entry: assign({ dates: ({ context }) => context.dates.slice(1) }),
        invoke: {
          src: "charge",
          onDone: {
            target: "waiting",
            actions: assign({ taken: ({ context, event }) => [...context.taken, event.output] }),
          },
          onError: "waiting",
        },
        // The last charge has no timeout, so a job that never gets its turn keeps the subscription from ending.
        after: { [patienceMs]: { guard: ({ context }) => context.dates.length > 0, target: "waiting" } },
      },
      ended: { type: "final" },
    },
  });
}
