/** The default module of applications.sim.test.ts: a subscription with a trial, monthly charges and reminders. */
import { assign, fromPromise, setup } from "xstate";

const day = 86_400_000;

const refuse = (): never => {
  throw new Error("the comparison has not replaced this effect");
};

export const machine = setup({
  types: { input: {} as { plan: string }, context: {} as { plan: string; invoices: unknown[] } },
  actors: { charge: fromPromise(refuse) },
  actions: { remind: refuse },
}).createMachine({
  id: "subscription",
  context: ({ input }) => ({ plan: input.plan, invoices: [] }),
  initial: "trial",
  on: { CHANGE: { actions: assign({ plan: ({ event }) => (event["plan"] as string).toLowerCase() }) } },
  states: {
    trial: { on: { SUBSCRIBE: "charging" }, after: { [14 * day]: "charging" } },
    charging: {
      invoke: {
        src: "charge",
        input: ({ context }) => context.plan,
        onDone: {
          target: "paid",
          actions: assign({ invoices: ({ context, event }) => [...context.invoices, event.output] }),
        },
        onError: "overdue",
      },
    },
    paid: { on: { CANCEL: "ended" }, after: { [30 * day]: "charging" } },
    overdue: { entry: "remind", on: { SUBSCRIBE: "charging" }, after: { [7 * day]: "ended" } },
    ended: { type: "final" },
  },
});

export const input = { plan: "small" };
export const events = [{ type: "SUBSCRIBE" }, { type: "CANCEL" }, { type: "CHANGE", plan: "Large" }];
export const results = { charge: [{ number: 1, at: new Date(0) }] };
/** No sum of these is near a delay, so the real time that passes during a run decides nothing. */
export const jumpsMs = [4.01 * day, 31 * day];
