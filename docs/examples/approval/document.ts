/** A document that each of its reviewers must approve before a deadline. A reviewer is reminded a day before it. */
import { at, eventTime } from "quorate/actors";
import { assign, enqueueActions, sendParent, sendTo, setup } from "xstate";

const day = 86_400_000;

export interface Decision {
  reviewer: string;
  approves: boolean;
}
type Move = { type: "MOVE"; dueAt: number };
type Decide = { type: "DECIDE" } & Decision;

const review = setup({
  types: {
    input: {} as { reviewer: string; dueAt: number },
    context: {} as { reviewer: string; dueAt: number },
    events: {} as Decide | Move,
  },
  delays: { dayBefore: at(({ context }) => context.dueAt - day) },
}).createMachine({
  id: "review",
  context: ({ input }) => input,
  initial: "asked",
  on: {
    MOVE: { target: ".asked", actions: assign({ dueAt: ({ event }) => event.dueAt }) },
    DECIDE: { target: ".decided", actions: sendParent(({ event }) => ({ ...event, type: "DECIDED" })) },
  },
  states: {
    // The reminder leads to another state. Back in this one, its date would have passed, and it would fire again.
    asked: { after: { dayBefore: "reminded" } },
    reminded: { entry: sendParent(({ context }) => ({ type: "OVERDUE", reviewer: context.reviewer })) },
    decided: { type: "final" },
  },
});

const reviewOf = (reviewer: string): string => `review of ${reviewer}`;

export const document = setup({
  types: {
    input: {} as { reviewers: string[]; dueAt: number },
    context: {} as { waitingFor: string[]; dueAt: number; log: (Decision & { at: number })[] },
    events: {} as Decide | Move | ({ type: "DECIDED" } & Decision) | { type: "OVERDUE"; reviewer: string },
  },
  actors: { review },
  actions: { remind: (_, _params: { reviewer: string }) => undefined },
  delays: { due: at(({ context }) => context.dueAt) },
  guards: {
    isAwaited: ({ context, event }) => "reviewer" in event && context.waitingFor.includes(event.reviewer),
    isRejected: ({ context }) => context.log.some(({ approves }) => !approves),
    isComplete: ({ context }) => context.waitingFor.length === 0,
  },
}).createMachine({
  id: "document",
  context: ({ input }) => ({ waitingFor: [...new Set(input.reviewers)], dueAt: input.dueAt, log: [] }),
  initial: "open",
  states: {
    open: {
      entry: enqueueActions(({ context: { waitingFor, dueAt }, enqueue }) => {
        for (const reviewer of waitingFor)
          enqueue.spawnChild("review", { id: reviewOf(reviewer), input: { reviewer, dueAt } });
      }),
      always: [
        { guard: "isRejected", target: "rejected" },
        { guard: "isComplete", target: "approved" },
      ],
      on: {
        DECIDE: {
          guard: "isAwaited",
          actions: sendTo(
            ({ event }) => reviewOf(event.reviewer),
            ({ event }) => event,
          ),
        },
        DECIDED: {
          guard: "isAwaited",
          actions: assign(({ context, event: { reviewer, approves } }) => ({
            waitingFor: context.waitingFor.filter((other) => other !== reviewer),
            log: [...context.log, { reviewer, approves, at: eventTime() }],
          })),
        },
        OVERDUE: { guard: "isAwaited", actions: { type: "remind", params: ({ event }) => event } },
      },
      initial: "waiting",
      states: {
        // The deadline has a state of its own. Entering it again moves the timer, and spawns no second review.
        waiting: {
          after: { due: "#document.expired" },
          on: {
            MOVE: {
              target: "waiting",
              reenter: true,
              actions: enqueueActions(({ context, event, enqueue }) => {
                enqueue.assign({ dueAt: event.dueAt });
                for (const reviewer of context.waitingFor) enqueue.sendTo(reviewOf(reviewer), event);
              }),
            },
          },
        },
      },
    },
    approved: { type: "final" },
    rejected: { type: "final" },
    expired: { type: "final" },
  },
});
