/**
 * A quorum request: asks the first N vnodes of a key's preference list and waits for W (or R) of them. Source: riak_core "Quorum
 * Requests", whose drawing this is.
 *
 *   init      -> prepare
 *   prepare   the preference list -> execute
 *   execute   sends to all of it -> waiting
 *   waiting   each valid reply lessens what remains; while something does it stays, at 0 -> stop; time is up -> timeout
 *   repair    a read has its answer; when the other replies are in, replicas that are behind get the newest write -> stop
 *   stop, timeout   ended; the host answers whoever asked
 *
 * Unlike in riak_core, a node found to be gone is replaced by a fallback while waiting, and a request that can no
 * longer get its replies stops at once. One actor a request: nothing of another can reach it.
 */
import { assign, enqueueActions, setup } from "quorate-xstate";
import { invariant } from "#common/errors";
import {
  afterNodeGone,
  askedPlacements,
  awaitedPlacement,
  chosenLists,
  isOutOfReach,
  openPlacements,
  remainingOf,
  repairOf,
  withReply,
} from "./counting.ts";
import type { RequestContext, RequestEvent, RequestInput, RequestRepair, RequestSend } from "./types.ts";

/** How long a read that has its answer waits for the other replies, before it repairs the replicas that have replied. */
const lateReplyMs = 500;

function start(input: RequestInput): RequestContext {
  const { n, required, primaries, ring } = input;
  invariant(n >= 1 && n <= ring.partitions, `${n} vnodes of ${ring.partitions}`);
  invariant(required >= 1 && required <= n && primaries <= required, `${required} (${primaries}) replies of ${n}`);
  return { ...input, list: [], formerList: [], replies: [], outcome: "open" };
}

export const requestMachine = setup({
  types: { context: {} as RequestContext, events: {} as RequestEvent, input: {} as RequestInput },
  delays: { requestTimeout: ({ context }) => context.timeoutMs, lateReplies: lateReplyMs },
  guards: {
    isAwaited: ({ context, event }) => event.type === "reply" && awaitedPlacement(context, event) !== undefined,
    isNoneRemaining: ({ context }) => remainingOf(context) === 0,
    isReadMet: ({ context }) => context.op === "get" && remainingOf(context) === 0,
    hasAllReplies: ({ context }) => openPlacements(context).length === 0,
    isOutOfReach: ({ context }) => isOutOfReach(context),
  },
  actions: {
    // effects: carried out by the host
    send: (_: unknown, _params: RequestSend) => {},
    respond: (_: unknown, _params: { readonly context: RequestContext }) => {},
    repair: (_: unknown, _params: RequestRepair) => {},

    // changes
    choosePreferenceList: assign(({ context }) => chosenLists(context)),
    noteReply: assign({
      replies: ({ context, event }) => (event.type === "reply" ? withReply(context, event) : context.replies),
    }),
    askFallbacks: enqueueActions(({ context, event, enqueue }) => {
      if (event.type !== "nodeGone") return;
      const { asked, ...change } = afterNodeGone(context, event);
      enqueue.assign(change);
      if (asked.length > 0) enqueue({ type: "send", params: { req: context.req, to: asked } });
    }),
    repairLaggards: enqueueActions(({ context, enqueue }) => {
      const repair = repairOf(context);
      if (repair !== null)
        enqueue({ type: "repair", params: { req: context.req, to: repair.to, body: repair.newest.body } });
    }),
    noteMet: assign({ outcome: "met" }),
    noteOutOfReach: assign({ outcome: "outOfReach" }),
    noteTimeout: assign({ outcome: "timeout" }),
  },
}).createMachine({
  id: "request",
  context: ({ input }) => start(input),
  initial: "init",
  states: {
    /** The caller's arguments are there, and whoever wants to watch watches. */
    init: { on: { begin: { target: "prepare" } } },
    prepare: { entry: ["choosePreferenceList"], always: { target: "execute" } },
    execute: {
      entry: [{ type: "send", params: ({ context }) => ({ req: context.req, to: askedPlacements(context) }) }],
      always: { target: "waiting" },
    },
    waiting: {
      after: { requestTimeout: { target: "timeout", actions: ["noteTimeout"] } },
      always: [
        { guard: "isReadMet", target: "repair", actions: ["noteMet"] },
        { guard: "isNoneRemaining", target: "stop", actions: ["noteMet"] },
        { guard: "isOutOfReach", target: "stop", actions: ["noteOutOfReach"] },
      ],
      on: {
        // Without re-entering: the time that is left goes on.
        reply: [{ guard: "isAwaited", target: "waiting", actions: ["noteReply"] }, { actions: [] }],
        nodeGone: { target: "waiting", actions: ["askFallbacks"] },
      },
    },
    repair: {
      entry: [{ type: "respond", params: ({ context }) => ({ context }) }],
      exit: ["repairLaggards"],
      after: { lateReplies: { target: "stop" } },
      always: { guard: "hasAllReplies", target: "stop" },
      on: { reply: [{ guard: "isAwaited", actions: ["noteReply"] }, { actions: [] }] },
    },
    stop: { type: "final" },
    timeout: { type: "final" },
  },
});

export type RequestMachine = typeof requestMachine;
