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
 * longer get its replies stops at once. Requests share their steps (services/ring/request-steps.ts), so the chart may
 * depend on the order of stamps, but not on their contents or on values.
 */
import { assign, enqueueActions, setup } from "quorate-xstate";
import { invariant } from "#common/errors";
import { ignore } from "../ignore.ts";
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
  meta: {
    purpose: "A request of the ring needs no leader: it asks all replicas of a key, and waits for a quorum of replies.",
  },
  context: ({ input }) => start(input),
  initial: "init",
  states: {
    /** The caller's arguments are there, and whoever wants to watch watches. */
    init: {
      meta: { purpose: "The request has its arguments, and waits to begin." },
      on: { begin: { target: "prepare", description: "A client has asked for a key of the ring." } },
    },
    prepare: {
      meta: { purpose: "The request looks up which vnodes hold the key." },
      entry: ["choosePreferenceList"],
      always: { target: "execute", description: "It knows the key's vnodes, and sends the request to all of them." },
    },
    execute: {
      meta: { purpose: "The request goes out to all of the key's vnodes." },
      entry: [{ type: "send", params: ({ context }) => ({ req: context.req, to: askedPlacements(context) }) }],
      always: { target: "waiting", description: "Everything is sent, so it waits for replies." },
    },
    waiting: {
      meta: { purpose: "The request counts replies until it has its quorum." },
      after: {
        requestTimeout: {
          target: "timeout",
          actions: ["noteTimeout"],
          description: "Too few vnodes have replied in time.",
        },
      },
      always: [
        {
          guard: "isReadMet",
          target: "repair",
          actions: ["noteMet"],
          description: "The read has its quorum, so it answers the client.",
        },
        {
          guard: "isNoneRemaining",
          target: "stop",
          actions: ["noteMet"],
          description: "The write has its quorum, so it answers the client.",
        },
        {
          guard: "isOutOfReach",
          target: "stop",
          actions: ["noteOutOfReach"],
          description: "Too few vnodes are left for a quorum, so it fails at once.",
        },
      ],
      on: {
        // Without re-entering: the time that is left goes on.
        reply: [
          {
            guard: "isAwaited",
            target: "waiting",
            actions: ["noteReply"],
            description: "It notes a vnode's reply, and checks whether it has its quorum.",
          },
          ignore,
        ],
        nodeGone: {
          target: "waiting",
          actions: ["askFallbacks"],
          description: "A node is gone, so it asks a fallback instead.",
        },
      },
    },
    repair: {
      meta: { purpose: "The read waits for the other replies, to update replicas that are behind." },
      entry: [{ type: "respond", params: ({ context }) => ({ context }) }],
      exit: ["repairLaggards"],
      after: {
        lateReplies: {
          target: "stop",
          description: "It waits no longer, and updates any replica that has replied with an old value.",
        },
      },
      always: {
        guard: "hasAllReplies",
        target: "stop",
        description: "All vnodes have replied, and it updates any that is behind.",
      },
      on: {
        reply: [{ guard: "isAwaited", actions: ["noteReply"], description: "A further reply has arrived." }, ignore],
      },
    },
    stop: { meta: { purpose: "The request has ended." }, type: "final" },
    timeout: { meta: { purpose: "The request has ended without its quorum." }, type: "final" },
  },
});

export type RequestMachine = typeof requestMachine;
